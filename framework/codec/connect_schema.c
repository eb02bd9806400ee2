/* SPDX-License-Identifier: Apache-2.0 */
/* Compiles a schema as Kafka Connect's JsonConverter writes it. */
#include "base/try.h"
#include "codec/type.h"

#include "record/utf8.h"

#include <string.h>

static const struct {
    const char *name;
    enum type_kind kind;
    int bits;
} kinds[] = {{"boolean", TYPE_BOOLEAN},   {"int8", TYPE_INTEGER, 8},   {"int16", TYPE_INTEGER, 16},
             {"int32", TYPE_INTEGER, 32}, {"int64", TYPE_INTEGER, 64}, {"float", TYPE_FLOAT},
             {"double", TYPE_DOUBLE},     {"string", TYPE_STRING},     {"bytes", TYPE_BYTES},
             {"array", TYPE_ARRAY},       {"map", TYPE_MAP},           {"struct", TYPE_RECORD}};

static enum status compile(struct schema *schema, const leat_json_field *object,
                           const struct type **compiled, struct error *error);

static enum status compile_fields(struct schema *schema, struct type *type,
                                  const leat_json_field *list, struct error *error)
{
    if (list->kind != LEAT_JSON_ARRAY) {
        return schema_error(error, "expected a list of \"fields\" in a struct");
    }
    struct buffer fields = {0};
    enum status status = STATUS_OK;
    leat_json_field none;
    leat_json_field item;
    int32_t count = 0;
    for (size_t at = 0; status == STATUS_OK && leat_json_next(list->text, &at, &none, &item);) {
        leat_json_field members[] = {{"field"}, {"default"}};
        json_members(&item, members, 2);
        const char *name = schema_string(schema, &members[0]);
        struct type_field field = {text_of(name), .fallback = members[1], .number = count++};
        if (name == NULL) {
            status = schema_error(error, "expected the name of a field in \"field\", found %s",
                                  leat_utf8_excerpt(item.text.data, item.text.size).text);
        } else if (compile(schema, &item, &field.type, error) != STATUS_OK) {
            status = strlen(error->text) < 300 ? error_prefix(error, "field %.60s", name)
                                               : error->status;
        }
        buffer_append(&fields, &field, sizeof field);
    }
    if (status == STATUS_OK) {
        status = type_set_fields(schema, type, &fields, error);
    }
    buffer_finish(&fields);
    return status;
}

static enum status compile(struct schema *schema, const leat_json_field *object,
                           const struct type **compiled, struct error *error)
{
    enum { KIND, OPTIONAL, NAME, PARAMETERS, FIELDS, ITEMS, KEYS, VALUES, MEMBERS };
    leat_json_field members[MEMBERS] = {{"type"},   {"optional"}, {"name"}, {"parameters"},
                                        {"fields"}, {"items"},    {"keys"}, {"values"}};
    json_members(object, members, MEMBERS);
    size_t i = 0;
    while (i < sizeof kinds / sizeof *kinds && !json_is(&members[KIND], kinds[i].name)) {
        i++;
    }
    if (i == sizeof kinds / sizeof *kinds) {
        return schema_error(error, "expected a \"type\" of Kafka Connect, found %s",
                            object->kind == LEAT_JSON_ABSENT
                                ? "none"
                                : leat_utf8_excerpt(object->text.data, object->text.size).text);
    }
    struct type *type = type_create(schema, kinds[i].kind);
    *compiled = type;
    type->bits = kinds[i].bits;
    type->optional = members[OPTIONAL].kind == LEAT_JSON_TRUE;
    type->name = schema_string(schema, &members[NAME]);
    enum status status = STATUS_OK;
    if (type->kind == TYPE_RECORD) {
        status = compile_fields(schema, type, &members[FIELDS], error);
    } else if (type->kind == TYPE_ARRAY) {
        status = compile(schema, &members[ITEMS], &type->item, error);
    } else if (type->kind == TYPE_MAP) {
        status = compile(schema, &members[KEYS], &type->key, error);
        if (status == STATUS_OK) {
            status = compile(schema, &members[VALUES], &type->item, error);
        }
    }
    return status == STATUS_OK
               ? connect_apply_name(type, &members[NAME], &members[PARAMETERS], error)
               : status;
}

enum status connect_compile(struct schema *schema, leat_bytes text, struct error *error)
{
    leat_json_field value;
    TRY(schema_open_json(schema, text, &value, error));
    struct buffer compact = {0};
    json_compact(&compact, &value);
    schema->text = text_of(schema_copy(schema, (leat_bytes){compact.data, compact.size}));
    buffer_finish(&compact);
    return compile(schema, &value, &schema->root, error);
}
