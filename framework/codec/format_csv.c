/* SPDX-License-Identifier: Apache-2.0 */
/* The format csv: one row with named columns. */
#include "base/wording.h"
#include "codec/columns.h"
#include "codec/csv_rows.h"
#include "record/utf8.h"

#include <stdlib.h>

/* How the numbers of a column are written. */
enum notation {
    NOTATION_POINT,
    NOTATION_EITHER, /* A point or a comma is the decimal sign, so 1.300 fails. */
    NOTATION_COMMA   /* Points group thousands. */
};

struct reader {
    struct csv_rows *rows;
    enum notation *notations;
};

static leat_bytes cell_text(struct walk *walk, const struct csv_row *row, size_t index)
{
    const struct csv_cell *cell = &row->cells[index];
    struct bytes text =
        csv_cell_unquoted(cell, (struct bytes){row->text + cell->begin, cell->size}, &walk->text);
    return (leat_bytes){text.data, text.size};
}

static void finish_reader(void *state)
{
    struct reader *reader = state;
    csv_rows_destroy(reader->rows);
    free(reader->notations);
}

static enum notation notation_of(const struct format *format, const struct type_field *column)
{
    const struct format_options *options = &format->options;
    /* With the point, a number has the text of its cell. */
    if (column->type != NULL || options->decimal == DECIMAL_POINT ||
        columns_written_as_text(format, column->name)) {
        return NOTATION_POINT;
    }
    if (options->decimal == DECIMAL_COMMA) {
        return NOTATION_COMMA;
    }
    return options->separator == ';' ? NOTATION_EITHER : NOTATION_POINT;
}

static struct reader *open_reader(struct codec *codec, const struct format *format)
{
    struct reader *reader = codec_state(codec, format, sizeof *reader, finish_reader);
    if (reader->rows == NULL) {
        reader->rows = csv_rows_create(format->options.separator);
    }
    if (reader->notations == NULL) {
        reader->notations = memory_allocate((format->type->count + 1) * sizeof *reader->notations);
        for (size_t i = 0; i < format->type->count; i++) {
            reader->notations[i] = notation_of(format, &format->type->fields[i]);
        }
    }
    return reader;
}

static bool print_with_comma(struct walk *walk, const struct type_field *column, leat_bytes cell)
{
    const char *text = cell.data;
    if (csv_thousands_points((struct bytes){text, cell.size}) == 0) {
        return cell.size > 0 && memchr(text, '.', cell.size) != NULL
                   ? print_string(walk, cell)
                   : print_cell(walk, column, cell, true);
    }
    for (size_t i = 0; i < cell.size; i++) {
        if (text[i] != '.') {
            put_byte(walk, text[i] == ',' ? '.' : text[i]);
        }
    }
    return true;
}

/* The first two tests spare most cells the call. Three points are more likely an IP address. */
static bool may_have_thousands(leat_bytes cell)
{
    size_t points = cell.size > 4 && *(const uint8_t *)cell.data <= '9'
                        ? csv_thousands_points((struct bytes){cell.data, cell.size})
                        : 0;
    return points > 0 && points < 3;
}

static bool print_column(struct walk *walk, const struct type_field *column, leat_bytes cell,
                         enum notation notation)
{
    if (notation == NOTATION_COMMA) {
        return print_with_comma(walk, column, cell);
    }
    if (notation == NOTATION_EITHER && may_have_thousands(cell)) {
        return walk_fail(
            walk, "the point of %s may group thousands; %s",
            leat_utf8_excerpt(cell.data, cell.size).text,
            wording_either(
                "set \"decimal\" in the source's format to \"comma\" if it does, and else to "
                "\"point\"",
                "give the source format.decimal = 'comma' if it does, and else 'point'"));
    }
    return print_cell(walk, column, cell, notation == NOTATION_EITHER);
}

static bool decode(struct codec *codec, const struct format *format, const struct type *columns,
                   leat_bytes line)
{
    struct walk *walk = &codec->walk;
    if (format_is_reordered_header(format, line)) {
        return walk_fail(walk,
                         "it is a header with another order of the columns, so the next rows would "
                         "be misread; if all later rows have it, %s in the order of %s",
                         wording_either("list \"columns\"", "list format.columns"),
                         leat_utf8_excerpt(line.data, line.size).text);
    }
    struct reader *reader = open_reader(codec, format);
    const char *text = line.data;
    line.size -= line.size > 0 && text[line.size - 1] == '\n';
    line.size -= line.size > 0 && text[line.size - 1] == '\r';
    size_t mark = mark_size(text, line.size);
    struct window window = {text + mark, line.size - mark, .line = 1, .ended = true};
    struct csv_row row = {text, .cells = &(struct csv_cell){0}, .count = 1};
    struct error error;
    enum status status = csv_rows_next(reader->rows, &window, &row, &error);
    if (status == STATUS_BAD_RECORD || mark + row.size < line.size) {
        csv_rows_destroy(reader->rows);
        reader->rows = NULL;
        return walk_fail(walk, "%s",
                         status == STATUS_BAD_RECORD ? error.text : "it has more than one row");
    }
    if (row.count != columns->count) {
        return walk_fail(walk, "the row has %zu cell%s, but %s names %zu", row.count,
                         row.count == 1 ? "" : "s", wording_either("\"columns\"", "the source"),
                         columns->count);
    }
    put_byte(walk, '{');
    for (size_t i = 0; i < row.count; i++) {
        put_label(walk, &columns->fields[i], i == 0);
        if (!print_column(walk, &columns->fields[i], cell_text(walk, &row, i),
                          reader->notations[i])) {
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

static leat_bytes with_comma(struct walk *walk, leat_bytes number)
{
    walk->text.size = 0;
    char *copy = memcpy(extend(&walk->text, number.size), number.data, number.size);
    char *point = memchr(copy, '.', number.size);
    if (point != NULL) {
        *point = ',';
    }
    return (leat_bytes){copy, number.size};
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
        } else if (format->options.decimal == DECIMAL_COMMA && member.kind == LEAT_JSON_NUMBER &&
                   columns->fields[i].type == NULL) {
            text = with_comma(walk, text);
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
