/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/declare/stated.h"

#include "base/bounds.h"
#include "record/bytes.h"
#include "record/json/json.h"
#include "record/json/path.h"

enum { DEPTH_MOST = 64, STEPS_MOST = 50000, BIGINT_DIGITS = 19 };

struct reading {
    leat_json_field root;
    const void
        *open[DEPTH_MOST]; /* These schemas are being read, so a reference to one is a cycle. */
    size_t depth, steps;
};

static const struct {
    const char *type, *format; /* A row without a format takes any other. */
    enum kind kind;
    const char *remark;
} forms[] = {{"boolean", NULL, KIND_BOOLEAN},
             {"integer", NULL, KIND_BIGINT},
             {"number", "decimal", KIND_DECIMAL},
             {"number", NULL, KIND_DOUBLE},
             {"string", "date", KIND_DATE},
             {"string", "local-date-time", KIND_TIMESTAMP},
             {"string", "date-time", KIND_INSTANT},
             {"string", "time", KIND_CLOCK},
             {"string", "bytes", KIND_TEXT, "bytes in base64"},
             {"string", "hours", KIND_TEXT, "a duration in hours, minutes and seconds"},
             {"string", "json", KIND_TEXT, "JSON in a text; cast it to JSON for its fields"},
             {"string", NULL, KIND_TEXT},
             {"object", NULL, KIND_ROW},
             {"array", NULL, KIND_ARRAY},
             {"any", NULL, KIND_JSON}};

static leat_json_field member(const leat_json_field *object, const char *name)
{
    return object->kind == LEAT_JSON_OBJECT
               ? leat_json_member(*object, (leat_bytes){name, strlen(name)}, false)
               : (leat_json_field){0};
}

static int count_of(const leat_json_field *schema, const char *name, int absent)
{
    const leat_json_field value = member(schema, name);
    int64_t count = 0;
    return value.kind == LEAT_JSON_NUMBER && leat_json_integer(value.text, 0, &count, NULL) &&
                   count >= 0 && count <= INT16_MAX
               ? (int)count
               : absent;
}

/* ---- Types ---- */

static bool is_number(enum kind kind)
{
    return kind >= KIND_BIGINT && kind <= KIND_DOUBLE;
}

static void widen(struct shape *shape, struct column_type type)
{
    struct column_type *stated = &shape->stated;
    if (stated->kind == KIND_UNKNOWN) {
        *stated = type;
    } else if (is_number(stated->kind) && is_number(type.kind)) {
        stated->kind = stated->kind > type.kind ? stated->kind : type.kind;
        stated->digits = (int)larger(stated->digits, type.digits);
        stated->places = stated->places == ANY_PLACES || type.places == ANY_PLACES
                             ? ANY_PLACES
                             : (int)larger(stated->places, type.places);
    } else if (stated->kind != type.kind) {
        stated->kind = KIND_JSON;
        shape->stated_remark = "the schemas allow several types";
    }
}

static struct column_type type_of(enum kind kind, const leat_json_field *schema)
{
    if (kind == KIND_DECIMAL) {
        int places = count_of(schema, "scale", ANY_PLACES);
        int digits = count_of(schema, "precision", DECIMAL_DIGITS_MOST) - places;
        return (struct column_type){kind, (int)larger(digits, 0), places};
    }
    bool is_map = kind == KIND_ROW && member(schema, "properties").kind == LEAT_JSON_ABSENT &&
                  member(schema, "additionalProperties").kind == LEAT_JSON_OBJECT;
    return (struct column_type){is_map ? KIND_MAP : kind, kind == KIND_BIGINT ? BIGINT_DIGITS : 0};
}

static void add_type(struct shape *shape, const leat_json_field *schema,
                     const leat_json_field *type)
{
    const leat_json_field format = member(schema, "format");
    for (size_t i = 0; type->kind == LEAT_JSON_STRING && i < sizeof forms / sizeof *forms; i++) {
        if (leat_bytes_are(type->text, forms[i].type) &&
            (forms[i].format == NULL ||
             (format.kind == LEAT_JSON_STRING && leat_bytes_are(format.text, forms[i].format)))) {
            shape->stated_remark = forms[i].remark == NULL ? shape->stated_remark : forms[i].remark;
            widen(shape, type_of(forms[i].kind, schema));
            return;
        }
    }
}

/* ---- Walking ---- */

/* Only a reference within the document is followed. Samples must stand in for any other. */
static leat_json_field resolve(const struct reading *reading, const leat_json_field *reference)
{
    const char *at = reference->text.data;
    if (reference->kind != LEAT_JSON_STRING || reference->text.size == 0 || *at != '#') {
        return (leat_json_field){0};
    }
    const char *end = at + reference->text.size;
    leat_json_field target = reading->root;
    for (at++; at < end && target.kind == LEAT_JSON_OBJECT;) {
        const char *step = at + 1;
        at = memchr(step, '/', (size_t)(end - step));
        at = at == NULL ? end : at;
        target = leat_json_member(target, (leat_bytes){step, (size_t)(at - step)}, false);
    }
    return target;
}

static void add_schema(struct reading *reading, struct shape *shape, const leat_json_field *schema);

static void add_parts(struct reading *reading, struct shape *shape, const leat_json_field *schema)
{
    const leat_json_field properties = member(schema, "properties");
    leat_json_field name;
    leat_json_field part;
    for (size_t at = 0; properties.kind == LEAT_JSON_OBJECT &&
                        leat_json_next(properties.text, &at, &name, &part);) {
        add_schema(reading, shape_field(shape, &name), &part);
    }
    part = member(schema, shape->stated.kind == KIND_MAP ? "additionalProperties" : "items");
    if (part.kind == LEAT_JSON_OBJECT) {
        add_schema(reading, shape_item(shape), &part);
    }
}

static void add_branches(struct reading *reading, struct shape *shape,
                         const leat_json_field *schema)
{
    static const char *const lists[] = {"allOf", "anyOf", "oneOf"};
    leat_json_field none;
    leat_json_field branch = member(schema, "$ref");
    branch = resolve(reading, &branch);
    add_schema(reading, shape, &branch);
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        const leat_json_field list = member(schema, lists[i]);
        for (size_t at = 0;
             list.kind == LEAT_JSON_ARRAY && leat_json_next(list.text, &at, &none, &branch);) {
            add_schema(reading, shape, &branch);
        }
    }
}

static void add_schema(struct reading *reading, struct shape *shape, const leat_json_field *schema)
{
    if (shape == NULL || schema->kind != LEAT_JSON_OBJECT) {
        return;
    }
    bool is_endless = reading->depth == DEPTH_MOST || ++reading->steps > STEPS_MOST;
    for (size_t i = 0; i < reading->depth; i++) {
        is_endless |= reading->open[i] == schema->text.data;
    }
    if (is_endless) {
        shape->stated.kind = KIND_JSON;
        return;
    }
    reading->open[reading->depth++] = schema->text.data;
    const leat_json_field types = member(schema, "type");
    leat_json_field none;
    leat_json_field type;
    add_type(shape, schema, &types);
    for (size_t at = 0;
         types.kind == LEAT_JSON_ARRAY && leat_json_next(types.text, &at, &none, &type);) {
        add_type(shape, schema, &type);
    }
    add_parts(reading, shape, schema);
    add_branches(reading, shape, schema);
    reading->depth--;
}

/* ---- Documents ---- */

static leat_json_field root_of(struct bytes schema)
{
    return schema.size == 0 ? (leat_json_field){0}
                            : leat_json_root((leat_bytes){schema.data, schema.size});
}

bool stated_has_changes(struct bytes schema)
{
    const leat_json_field root = root_of(schema);
    const leat_json_field properties = member(&root, "properties");
    return member(&properties, "op").kind != LEAT_JSON_ABSENT &&
           member(&properties, "after").kind != LEAT_JSON_ABSENT &&
           member(&properties, "source").kind != LEAT_JSON_ABSENT;
}

void stated_add(struct shape *shape, struct bytes schema, bool unwraps)
{
    struct reading reading = {root_of(schema)};
    const leat_json_field properties = member(&reading.root, "properties");
    const leat_json_field row = unwraps ? member(&properties, "after") : reading.root;
    add_schema(&reading, shape, &row);
}
