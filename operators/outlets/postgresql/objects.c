/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the JSON objects that Debezium sends for hstore, point, line and circle as their text. */
#include "types.h"

#include <string.h>

enum { MOST_NUMBERS = 3 };

/* Each ? of a form stands for the next field. */
static const struct geometry {
    Oid oid;
    const char *form;
    size_t count;
    const char *fields[MOST_NUMBERS];
} geometries[] = {{TYPE_POINT, "(?,?)", 2, {"x", "y"}},
                  {TYPE_LINE, "{?,?,?}", 3, {"a", "b", "c"}},
                  {TYPE_CIRCLE, "<(?,?),?>", 3, {"center.x", "center.y", "radius"}}};

static leat_bytes encode_geometry(const struct geometry *geometry, leat_context *ctx,
                                  leat_bytes object)
{
    leat_json_field fields[MOST_NUMBERS] = {0};
    size_t at = 0;
    for (size_t i = 0; i < geometry->count; i++) {
        fields[i] = (leat_json_field){.name = geometry->fields[i], .path = true};
    }
    if (leat_json_scan(object, fields, geometry->count, &at) != NULL) {
        return object;
    }
    char *text = leat_scratch(ctx, object.size + strlen(geometry->form));
    char *end = text;
    const leat_json_field *field = fields;
    for (const char *sign = geometry->form; *sign != 0; sign++) {
        if (*sign != '?') {
            *end++ = *sign;
        } else if (field->kind == LEAT_JSON_NUMBER || field->kind == LEAT_JSON_STRING) {
            end = mempcpy(end, field->text.data, field->text.size); /* "NaN" is a string. */
            field++;
        } else {
            return object;
        }
    }
    return (leat_bytes){text, (size_t)(end - text)};
}

static char *put_quoted(char *end, leat_bytes text)
{
    if (text.data == NULL) {
        return stpcpy(end, "NULL");
    }
    *end++ = '"';
    for (const char *at = text.data; at < (const char *)text.data + text.size; at++) {
        if (*at == '"' || *at == '\\') {
            *end++ = '\\';
        }
        *end++ = *at;
    }
    *end++ = '"';
    return end;
}

static leat_bytes encode_hstore(leat_context *ctx, leat_bytes object)
{
    leat_json_field name;
    leat_json_field value;
    size_t at = 0;
    if (leat_json_scan(object, NULL, 0, &at) != NULL) {
        return object;
    }
    char *text = leat_scratch(ctx, 3 * object.size);
    char *end = text;
    for (at = 0; leat_json_next(object, &at, &name, &value);) {
        end = put_quoted(stpcpy(end, end == text ? "" : ","), leat_json_bytes(ctx, &name));
        end = put_quoted(stpcpy(end, "=>"), leat_json_bytes(ctx, &value));
    }
    return (leat_bytes){text, (size_t)(end - text)};
}

leat_bytes objects_encode(const struct type *type, leat_context *ctx, leat_bytes text)
{
    for (size_t i = 0; i < sizeof geometries / sizeof *geometries; i++) {
        if (type->base == geometries[i].oid) {
            return encode_geometry(&geometries[i], ctx, text);
        }
    }
    return type->hstore ? encode_hstore(ctx, text) : text;
}
