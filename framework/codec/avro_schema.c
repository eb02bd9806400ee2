/* SPDX-License-Identifier: Apache-2.0 */
/* Compiles an Avro schema. A default is checked only when it is used, as registries hold many
 * schemas with wrong ones. */
#include "base/try.h"
#include "codec/walk.h"

#include "record/utf8.h"

struct compiler {
    struct schema *schema;
    struct error *error;
    const struct type *primitives[8]; /* They are shared, unless they have attributes. */
};

enum {
    KIND,
    NAME,
    NAMESPACE,
    FIELDS,
    SYMBOLS,
    ITEMS,
    VALUES,
    SIZE,
    LOGICAL,
    PRECISION,
    SCALE,
    CONNECT_NAME,
    CONNECT_PARAMETERS,
    ATTRIBUTES
};

static const struct {
    const char *name;
    enum type_kind kind;
    int bits;
} primitives[] = {{"null", TYPE_NULL},        {"boolean", TYPE_BOOLEAN}, {"int", TYPE_INTEGER, 32},
                  {"long", TYPE_INTEGER, 64}, {"float", TYPE_FLOAT},     {"double", TYPE_DOUBLE},
                  {"string", TYPE_STRING},    {"bytes", TYPE_BYTES}};

static const struct {
    const char *name;
    int bits;
    enum type_logical logical;
    int scale;
} times[] = {{"date", 32, LOGICAL_DATE},
             {"time-millis", 32, LOGICAL_TIME, 3},
             {"time-micros", 64, LOGICAL_TIME, 6},
             {"timestamp-millis", 64, LOGICAL_TIMESTAMP, 3},
             {"timestamp-micros", 64, LOGICAL_TIMESTAMP, 6},
             {"timestamp-nanos", 64, LOGICAL_TIMESTAMP, 9},
             {"local-timestamp-millis", 64, LOGICAL_LOCAL_TIMESTAMP, 3},
             {"local-timestamp-micros", 64, LOGICAL_LOCAL_TIMESTAMP, 6},
             {"local-timestamp-nanos", 64, LOGICAL_LOCAL_TIMESTAMP, 9}};

/* This and the functions below return NULL when they have set the error. */
static const struct type *compile(struct compiler *compiler, const leat_json_field *value,
                                  leat_bytes space);

static void *refuse(const struct compiler *compiler, const char *expected,
                    const leat_json_field *found)
{
    bool absent = found->kind == LEAT_JSON_ABSENT;
    const char *quote = found->kind == LEAT_JSON_STRING ? "\"" : "";
    (void)schema_error(compiler->error, "expected %s, found %s%s%s", expected, quote,
                       absent ? "none" : leat_utf8_excerpt(found->text.data, found->text.size).text,
                       quote);
    return NULL;
}

/* Returns -1 unless the value is an integer from 0 on. */
static int count_of(const leat_json_field *value)
{
    int64_t number = 0;
    bool exact = false;
    return value->kind == LEAT_JSON_NUMBER && leat_json_integer(value->text, 0, &number, &exact) &&
                   exact && number >= 0 && number <= INT32_MAX
               ? (int)number
               : -1;
}

/* The specification says to ignore a logical type that does not fit. */
static void apply_logical(struct type *type, const leat_json_field *attributes)
{
    const leat_json_field *logical = &attributes[LOGICAL];
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        if (type->bits == times[i].bits && json_is(logical, times[i].name)) {
            type->logical = times[i].logical;
            type->scale = times[i].scale;
        }
    }
    if (type->kind == TYPE_FIXED && type->size == 16 && json_is(logical, "uuid")) {
        type->logical = LOGICAL_UUID;
    }
    int precision = count_of(&attributes[PRECISION]);
    int scale = attributes[SCALE].kind == LEAT_JSON_ABSENT ? 0 : count_of(&attributes[SCALE]);
    if ((type->kind == TYPE_BYTES || type->kind == TYPE_FIXED) && json_is(logical, "decimal") &&
        precision > 0 && scale >= 0 && scale <= precision) {
        type->logical = LOGICAL_DECIMAL;
        type->precision = precision;
        type->scale = scale;
    }
}

static const struct type *find_named(struct compiler *compiler, const leat_json_field *value,
                                     leat_bytes space)
{
    for (size_t i = 0; i < sizeof primitives / sizeof *primitives; i++) {
        if (!json_is(value, primitives[i].name)) {
            continue;
        }
        if (compiler->primitives[i] == NULL) {
            struct type *type = type_create(compiler->schema, primitives[i].kind);
            type->bits = primitives[i].bits;
            compiler->primitives[i] = type;
        }
        return compiler->primitives[i];
    }
    const char *name = schema_string(compiler->schema, value);
    const struct type *type = NULL;
    if (name != NULL && strchr(name, '.') == NULL) {
        struct buffer full = {0};
        buffer_format(&full, "%.*s.%s", (int)space.size, (const char *)space.data, name);
        type = schema_find(compiler->schema, (leat_bytes){full.data, full.size});
        buffer_finish(&full);
    }
    if (name != NULL && type == NULL) {
        type = schema_find(compiler->schema, text_of(name + (*name == '.')));
    }
    return type != NULL ? type : refuse(compiler, "a type, or a name defined before it", value);
}

/* Sets `*space` to the namespace of what the type contains. */
static struct type *define(struct compiler *compiler, enum type_kind kind,
                           const leat_json_field *attributes, leat_bytes *space)
{
    const char *name = schema_string(compiler->schema, &attributes[NAME]);
    const char *own_space = schema_string(compiler->schema, &attributes[NAMESPACE]);
    if (name == NULL || *name == 0) {
        return refuse(compiler, "a \"name\"", &attributes[NAME]);
    }
    const char *dot = strrchr(name, '.');
    if (dot != NULL) {
        *space = (leat_bytes){name, (size_t)(dot - name)};
    } else if (own_space != NULL) {
        *space = text_of(own_space);
    }
    if (space->size + strlen(name) > SCHEMA_NAME_LIMIT) {
        return refuse(compiler, "a full name of at most 1,000 bytes", &attributes[NAME]);
    }
    struct type *type = type_create(compiler->schema, kind);
    type->name = schema_join(compiler->schema, *space, text_of(dot == NULL ? name : dot + 1));
    const struct type *earlier = schema_find(compiler->schema, text_of(type->name));
    if (earlier != NULL && !earlier->linked) {
        (void)schema_error(compiler->error, "%.100s is defined twice", type->name);
        return NULL;
    }
    schema_define(compiler->schema, type);
    return type;
}

static bool read_field(struct compiler *compiler, const leat_json_field *item, leat_bytes space,
                       struct type_field *field)
{
    leat_json_field parts[] = {{.name = "name"}, {.name = "type"}, {.name = "default"}};
    json_members(item, parts, 3);
    const char *name = schema_string(compiler->schema, &parts[0]);
    if (name == NULL) {
        return refuse(compiler, "a field with a \"name\"", item) != NULL;
    }
    field->name = text_of(name);
    field->fallback = parts[2];
    field->type = compile(compiler, &parts[1], space);
    if (field->type == NULL && strlen(compiler->error->text) < 300) {
        (void)error_prefix(compiler->error, "field %.60s", name);
    }
    return field->type != NULL;
}

static bool read_item(struct compiler *compiler, const struct type *type,
                      const leat_json_field *item, leat_bytes space, struct type_field *field)
{
    if (type->kind == TYPE_RECORD) {
        return read_field(compiler, item, space, field);
    }
    if (type->kind == TYPE_ENUM) {
        field->name = text_of(schema_string(compiler->schema, item));
        return field->name.data != NULL || refuse(compiler, "a symbol", item) != NULL;
    }
    field->type = item->kind == LEAT_JSON_ARRAY
                      ? refuse(compiler, "no union directly within a union", item)
                      : compile(compiler, item, space);
    if (field->type != NULL && field->type->kind == TYPE_UNION) {
        field->type = refuse(compiler, "no union directly within a union", item);
    }
    return field->type != NULL;
}

/* Reads the fields, symbols or branches. */
static struct type *read_list(struct compiler *compiler, struct type *type,
                              const leat_json_field *list, leat_bytes space)
{
    if (list->kind != LEAT_JSON_ARRAY) {
        return refuse(compiler,
                      type->kind == TYPE_ENUM ? "a list of \"symbols\"" : "a list of \"fields\"",
                      list);
    }
    struct buffer fields = {0};
    leat_json_field name;
    leat_json_field item;
    bool good = true;
    int32_t count = 0;
    for (size_t at = 0; good && leat_json_next(list->text, &at, &name, &item);) {
        struct type_field field = {.number = count++};
        good = read_item(compiler, type, &item, space, &field);
        buffer_append(&fields, &field, sizeof field);
    }
    good = good && type_set_fields(compiler->schema, type, &fields, compiler->error) == STATUS_OK;
    buffer_finish(&fields);
    return good ? type : NULL;
}

static const struct type *compile_union(struct compiler *compiler, const leat_json_field *list,
                                        leat_bytes space)
{
    struct type *type = read_list(compiler, type_create(compiler->schema, TYPE_UNION), list, space);
    size_t records = 0;
    for (size_t i = 0; type != NULL && i < type->count; i++) {
        const struct type *branch = type->fields[i].type;
        records += branch->kind == TYPE_RECORD && branch->logical == LOGICAL_NONE;
        type->tagged = records > 1;
    }
    return type;
}

static struct type *compile_named(struct compiler *compiler, enum type_kind kind,
                                  const leat_json_field *attributes, leat_bytes space)
{
    struct type *type = define(compiler, kind, attributes, &space);
    if (type == NULL) {
        return NULL;
    }
    if (kind != TYPE_FIXED) {
        return read_list(compiler, type, &attributes[kind == TYPE_ENUM ? SYMBOLS : FIELDS], space);
    }
    int size = count_of(&attributes[SIZE]);
    if (size < 0 || size > VALUE_SIZE_LIMIT) {
        return refuse(compiler, "a \"size\" of at most 16 MiB", &attributes[SIZE]);
    }
    type->size = (size_t)size;
    return type;
}

static const struct type *compile_object(struct compiler *compiler, const leat_json_field *object,
                                         leat_bytes space)
{
    leat_json_field attributes[ATTRIBUTES] = {{"type"},
                                              {"name"},
                                              {"namespace"},
                                              {"fields"},
                                              {"symbols"},
                                              {"items"},
                                              {"values"},
                                              {"size"},
                                              {"logicalType"},
                                              {"precision"},
                                              {"scale"},
                                              {"connect.name"},
                                              {"connect.parameters"}};
    json_members(object, attributes, ATTRIBUTES);
    const leat_json_field *kind = &attributes[KIND];
    struct type *type = NULL;
    if (json_is(kind, "array") || json_is(kind, "map")) {
        bool array = json_is(kind, "array");
        type = type_create(compiler->schema, array ? TYPE_ARRAY : TYPE_MAP);
        type->item = compile(compiler, &attributes[array ? ITEMS : VALUES], space);
        return type->item == NULL ? NULL : type;
    }
    if (json_is(kind, "record") || json_is(kind, "error")) {
        type = compile_named(compiler, TYPE_RECORD, attributes, space);
    } else if (json_is(kind, "enum")) {
        type = compile_named(compiler, TYPE_ENUM, attributes, space);
    } else if (json_is(kind, "fixed")) {
        type = compile_named(compiler, TYPE_FIXED, attributes, space);
    } else {
        const struct type *inner = compile(compiler, kind, space);
        if (inner == NULL || inner->kind > TYPE_BYTES) {
            return inner;
        }
        type = arena_copy(&compiler->schema->arena, inner, sizeof *inner);
    }
    if (type == NULL) {
        return NULL;
    }
    apply_logical(type, attributes);
    enum status status = connect_apply_name(type, &attributes[CONNECT_NAME],
                                            &attributes[CONNECT_PARAMETERS], compiler->error);
    return status == STATUS_OK ? type : NULL;
}

static const struct type *compile(struct compiler *compiler, const leat_json_field *value,
                                  leat_bytes space)
{
    if (value->kind == LEAT_JSON_ARRAY) {
        return compile_union(compiler, value, space);
    }
    if (value->kind == LEAT_JSON_OBJECT) {
        return compile_object(compiler, value, space);
    }
    return find_named(compiler, value, space);
}

static enum status compile_text(struct compiler *compiler, leat_bytes text)
{
    struct schema *schema = compiler->schema;
    leat_json_field value;
    TRY(schema_open_json(schema, text, &value, compiler->error));
    /* A schema may repeat a definition of the schemas that it refers to. */
    for (size_t i = 0; i < schema->name_capacity; i++) {
        if (schema->names[i] != NULL) {
            schema->names[i]->linked = true;
        }
    }
    schema->root = compile(compiler, &value, text_of(""));
    return schema->root == NULL ? STATUS_BAD_CONFIG : STATUS_OK;
}

enum status avro_compile(struct schema *schema, const struct schema_source *source,
                         struct error *error)
{
    struct compiler compiler = {.schema = schema, .error = error};
    for (size_t i = 0; i < source->reference_count; i++) {
        if (compile_text(&compiler, source->references[i].text) != STATUS_OK) {
            return error_prefix(error, "reference %.100s", source->references[i].name);
        }
    }
    return compile_text(&compiler, source->text);
}
