/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/declared_input.h"

#include "base/text.h"
#include "leat/json.h"
#include "topology/sql_facts.h"

#include <string.h>

static bool is_cast(const struct sql_facts *facts, const char *source, const char *column)
{
    for (const struct sql_cast_text *cast = facts == NULL ? NULL : facts->cast_texts; cast != NULL;
         cast = cast->next) {
        if (strcmp(cast->source, source) == 0 && strcmp(cast->column, column) == 0) {
            return true;
        }
    }
    return false;
}

void declared_input_add(struct declared_input *input, const struct config *config,
                        const struct config_source *source)
{
    const struct config_row *row = &source->row;
    for (size_t i = 0; i < row->columns.count; i++) {
        const struct config_column *column = &row->columns.items[i];
        const struct declared_cell cell = {
            column->name, column->kind == COLUMN_TEXT, column->kind == COLUMN_BOOLEAN,
            column->kind == COLUMN_TEXT && is_cast(config->sql, source->name, column->name)};
        buffer_append(&input->cells, &cell, sizeof cell);
    }
    input->has_other_readers |= row->columns.count == 0 || row->except_count > 0;
    for (size_t i = 0; i < config->sink_count; i++) {
        for (size_t f = 0; f < config->sinks[i].from.count; f++) {
            input->has_other_readers |= strcmp(config->sinks[i].from.names[f], source->name) == 0;
        }
    }
    input->table = input->table == NULL && row->key.count > 0 ? source : input->table;
}

void declared_input_finish(struct declared_input *input)
{
    buffer_finish(&input->cells);
    buffer_finish(&input->key);
}

struct cell_types declared_input_types(const struct declared_input *input,
                                       const struct format *format)
{
    size_t count = input->cells.size / sizeof(struct declared_cell);
    return (struct cell_types){format, (const void *)input->cells.data, count,
                               count > 0 && !input->has_other_readers};
}

/* A deletion has only its old row. */
static leat_bytes row_of_event(leat_bytes event)
{
    leat_json_field rows[] = {
        {"after"}, {"before"}, {"payload.after", true}, {"payload.before", true}};
    size_t count = sizeof rows / sizeof *rows;
    bool is_json = leat_json_scan(event, rows, count, &(size_t){0}) == NULL;
    for (size_t i = 0; is_json && i < count; i++) {
        if (rows[i].kind == LEAT_JSON_OBJECT) {
            return rows[i].text;
        }
    }
    return event;
}

struct bytes declared_input_key(struct declared_input *input, struct bytes value, bool bare)
{
    const struct config_columns *columns = &input->table->row.key;
    struct buffer *key = &input->key;
    leat_bytes row = {value.data, value.size};
    row = input->table->formats.value.options.unwrap ? row_of_event(row) : row;
    key->size = 0;
    for (size_t i = 0; i < columns->count; i++) {
        leat_json_field field = {columns->items[i].name};
        if (leat_json_scan(row, &field, 1, &(size_t){0}) != NULL ||
            field.kind == LEAT_JSON_ABSENT || field.kind == LEAT_JSON_NULL) {
            return (struct bytes){0};
        }
        const char *text = field.text.data;
        /* A bare value that begins with a brace would be read as the object. */
        if (bare && columns->count == 1 && *text != '{' && field.kind != LEAT_JSON_ARRAY) {
            char *plain = (char *)buffer_extend(key, field.text.size + 1);
            return (struct bytes){plain, leat_json_unescape(field.text, plain)};
        }
        size_t quote = field.kind == LEAT_JSON_STRING;
        buffer_append_text(key, i == 0 ? "{" : ",");
        text_print_json(key, bytes_of(field.name));
        buffer_append_text(key, ":");
        buffer_append(key, text - quote, field.text.size + 2 * quote);
    }
    buffer_append_text(key, "}");
    return (struct bytes){key->data, key->size};
}
