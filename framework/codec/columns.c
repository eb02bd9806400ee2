/* SPDX-License-Identifier: Apache-2.0 */
#include "codec/columns.h"

enum status columns_bind(struct format *format, struct error *error)
{
    const struct format_options *options = &format->options;
    ensure(format->schema == NULL);
    format->schema = schema_create(SCHEMA_JSON);
    struct type *type = type_create(format->schema, TYPE_RECORD);
    type->name = "\"columns\"";
    format->type = type;
    struct buffer fields = {0};
    for (size_t i = 0; i < options->column_count; i++) {
        struct type_field field = {text_of(options->columns[i]), .number = (int32_t)i + 1};
        if (field.name.size > 0 || options->pattern == NULL) {
            buffer_append(&fields, &field, sizeof field);
        }
    }
    enum status status = type_set_fields(format->schema, type, &fields, error);
    buffer_finish(&fields);
    return status == STATUS_OK ? status : error_prefix(error, "expected distinct names");
}

bool print_cell(struct walk *walk, leat_bytes text, bool decimal_comma)
{
    if (text.size == 0) {
        put_text(walk, "null");
        return true;
    }
    uint8_t *copy = memcpy(extend(&walk->out, text.size), text.data, text.size);
    uint8_t *comma = decimal_comma ? memchr(copy, ',', text.size) : NULL;
    if (comma != NULL) {
        *comma = '.';
    }
    if (leat_json_is_number((leat_bytes){copy, text.size})) {
        return true;
    }
    walk->out.size -= text.size;
    return print_string(walk, text);
}
