/* SPDX-License-Identifier: Apache-2.0 */
#include "codec/columns.h"

#include "record/ascii.h"

static enum status mark_text_columns(const struct format_options *options, struct type *columns,
                                     struct error *error)
{
    static const struct type string = {TYPE_STRING};
    for (size_t i = 0; i < options->text_column_count; i++) {
        const struct type_field *column =
            type_find_name(columns, text_of(options->text_columns[i]));
        if (column == NULL) {
            return schema_error(error,
                                "expected in \"text\" names of \"columns\", found \"%.100s\"",
                                options->text_columns[i]);
        }
        columns->fields[column - columns->fields].type = &string;
    }
    return STATUS_OK;
}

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
    return status == STATUS_OK ? mark_text_columns(options, type, error)
                               : error_prefix(error, "expected distinct names");
}

/* A program that writes neither a point nor a sign has one digit before a small e, and at most
   three after it. */
bool number_is_code(const char *number, size_t size)
{
    const char *end = number + size;
    const char *letter = ascii_skip_digits(number, end);
    if (letter == end || (*letter != 'e' && *letter != 'E') || !ascii_is_digit(letter[1])) {
        return false;
    }
    return *letter == 'E' || letter - number > 1 || size > sizeof "1e308" - 1 ||
           (*number == '0' && end[-1] != '0');
}

bool print_cell(struct walk *walk, const struct type_field *column, leat_bytes text,
                bool decimal_comma)
{
    if (text.size == 0) {
        put_text(walk, "null");
        return true;
    }
    uint8_t first = *(const uint8_t *)text.data;
    if (column->type != NULL || first > '9') { /* No number begins with a letter. */
        return print_string(walk, text);
    }
    uint8_t *copy = memcpy(extend(&walk->out, text.size), text.data, text.size);
    uint8_t *comma = decimal_comma ? memchr(copy, ',', text.size) : NULL;
    if (comma != NULL) {
        *comma = '.';
    }
    if (leat_json_is_number((leat_bytes){copy, text.size}) &&
        !number_is_code(text.data, text.size)) {
        return true;
    }
    walk->out.size -= text.size;
    return print_string(walk, text);
}

/* ---- The types that a schema gives to cells ---- */

void format_take_cells(struct format *format, struct format *source)
{
    if (format->cells != CELLS_REWRITTEN) {
        format->cells = source == NULL ? CELLS_REWRITTEN : CELLS_UNCHANGED;
    }
    if (source != NULL) {
        buffer_append(&source->writers, &format, sizeof(struct format *));
    }
}

static enum cell_type cell_type_of(const struct type *type)
{
    if (type->logical == LOGICAL_WRAPPER) {
        return cell_type_of(type->fields[0].type);
    }
    if (type->kind != TYPE_UNION) {
        bool text = type->kind >= TYPE_STRING && type->kind <= TYPE_FIXED &&
                    type->logical != LOGICAL_DECIMAL;
        return text ? CELL_TEXT : type->logical == LOGICAL_VALUE ? CELL_ANY : CELL_CONVERTED;
    }
    bool text = false;
    bool converted = false;
    for (size_t i = 0; i < type->count; i++) {
        const struct type *branch = type->fields[i].type;
        /* Null and Avro's symbols never compete for a number. */
        if (branch->kind != TYPE_NULL && branch->kind != TYPE_ENUM) {
            *(cell_type_of(branch) == CELL_TEXT ? &text : &converted) = true;
        }
    }
    return !text ? CELL_CONVERTED : converted ? CELL_ANY : CELL_TEXT;
}

enum cell_type format_cell_type(const struct format *format, leat_bytes name)
{
    const struct type *record = format->type;
    if (record == NULL || record->kind != TYPE_RECORD || record->logical != LOGICAL_NONE) {
        return CELL_ANY;
    }
    const struct type_field *field = type_find_name(record, name);
    field = field != NULL ? field : type_find_json_name(record, name);
    if (field != NULL && field->type != NULL) {
        return cell_type_of(field->type);
    }
    return format->options.decimal == DECIMAL_COMMA ? CELL_DECIMAL_COMMA : CELL_ANY;
}

bool columns_written_as_text(const struct format *source, leat_bytes name)
{
    const struct format *const *writers = (const void *)source->writers.data;
    for (size_t i = 0; i < source->writers.size / sizeof(struct format *); i++) {
        if (format_cell_type(writers[i], name) == CELL_TEXT) {
            return true;
        }
    }
    return false;
}
