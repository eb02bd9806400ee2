/* SPDX-License-Identifier: Apache-2.0 */
/* The format csv: one row with named columns. */
#include "codec/columns.h"
#include "codec/csv_rows.h"

static leat_bytes cell_text(struct walk *walk, const struct csv_row *row, size_t index)
{
    const struct csv_cell *cell = &row->cells[index];
    struct bytes text =
        csv_cell_unquoted(cell, (struct bytes){row->text + cell->begin, cell->size}, &walk->text);
    return (leat_bytes){text.data, text.size};
}

static void finish_rows(void *state)
{
    csv_rows_destroy(*(struct csv_rows **)state);
}

static bool decode(struct codec *codec, const struct format *format, const struct type *columns,
                   leat_bytes line)
{
    struct walk *walk = &codec->walk;
    char separator = format->options.separator;
    struct csv_rows **rows = codec_state(codec, format, sizeof(struct csv_rows *), finish_rows);
    if (*rows == NULL) {
        *rows = csv_rows_create(separator);
    }
    const char *text = line.data;
    line.size -= line.size > 0 && text[line.size - 1] == '\n';
    line.size -= line.size > 0 && text[line.size - 1] == '\r';
    size_t mark = mark_size(text, line.size);
    struct window window = {text + mark, line.size - mark, .line = 1, .ended = true};
    struct csv_row row = {text, .cells = &(struct csv_cell){0}, .count = 1};
    struct error error;
    enum status status = csv_rows_next(*rows, &window, &row, &error);
    if (status == STATUS_BAD_RECORD || mark + row.size < line.size) {
        csv_rows_destroy(*rows);
        *rows = NULL;
        return walk_fail(walk, "%s",
                         status == STATUS_BAD_RECORD ? error.text : "it has more than one row");
    }
    if (row.count != columns->count) {
        return walk_fail(walk, "the row has %zu cell%s, but \"columns\" names %zu", row.count,
                         row.count == 1 ? "" : "s", columns->count);
    }
    put_byte(walk, '{');
    for (size_t i = 0; i < row.count; i++) {
        put_label(walk, &columns->fields[i], i == 0);
        if (!print_cell(walk, cell_text(walk, &row, i), separator == ';')) {
            return walk_in_field(walk, columns->fields[i].name);
        }
    }
    put_byte(walk, '}');
    return true;
}

static void put_cell(struct walk *walk, leat_bytes cell, char separator)
{
    const char *text = cell.data;
    bool quoted = false;
    for (size_t i = 0; i < cell.size && !quoted; i++) {
        quoted = text[i] == separator || text[i] == '"' || text[i] == '\r' || text[i] == '\n';
    }
    put_text(walk, quoted ? "\"" : "");
    for (size_t i = 0; i < cell.size; i++) {
        put_text(walk, text[i] == '"' ? "\"" : "");
        put_byte(walk, text[i]);
    }
    put_text(walk, quoted ? "\"" : "");
}

static bool encode_value(struct walk *walk, const struct format *format,
                         const leat_json_field *value)
{
    const struct type *columns = format->type;
    char separator = format->options.separator;
    size_t frame = 0;
    if (!walk_enter_record(walk, columns, value, &frame)) {
        return false;
    }
    for (size_t i = 0; i < columns->count; i++) {
        leat_json_field member = walk_member(walk, frame, i);
        if (i > 0) {
            put_byte(walk, separator);
        }
        if (member.kind == LEAT_JSON_ABSENT || member.kind == LEAT_JSON_NULL) {
            continue;
        }
        leat_bytes text = member.text;
        if (member.kind == LEAT_JSON_STRING) {
            (void)parse_string(walk, &member, &text);
        }
        put_cell(walk, text, separator);
    }
    /* Readers skip an empty line. */
    put_text(walk, walk->out.size == 0 ? "\"\"" : "");
    return true;
}

const struct format_kind format_csv = {"CSV",
                                       TAKES_COLUMNS | TAKES_SEPARATOR,
                                       .bind = columns_bind,
                                       .decode = decode,
                                       .encode = encode_by_type,
                                       .encode_value = encode_value};
