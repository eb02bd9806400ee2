/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/try/table.h"

#include "base/text.h"
#include "base/value.h"
#include "record/json/json.h"
#include "record/utf8.h"

#include <inttypes.h>
#include <locale.h>
#include <wchar.h>

enum { ROWS_SHOWN = 40, COLUMNS_SHOWN = 100, CELL_WIDTH = 80, GAP = 2 };

struct cell {
    const char *text; /* NULL: the record lacks the field. */
    size_t width;
};

struct column {
    struct bytes name;
    bool is_field; /* The others are the key, the topic, and a value that is no object. */
    bool has_text; /* Otherwise it has numbers, which are aligned to the right. */
    size_t width;
    struct cell heading, cells[ROWS_SHOWN];
};

struct table {
    struct arena arena;
    locale_t utf8; /* It knows the widths of characters, and may be 0. */
    struct column columns[COLUMNS_SHOWN];
    size_t column_count;
    bool lacks_columns;
    uint64_t count;
};

struct table *table_create(void)
{
    struct table *table = memory_allocate(sizeof *table);
    arena_init(&table->arena, 0);
    table->utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    return table;
}

void table_destroy(struct table *table)
{
    if (table->utf8 != (locale_t)0) {
        freelocale(table->utf8);
    }
    arena_finish(&table->arena);
    free(table);
}

/* ---- Cells ---- */

/* Escapes the bytes, and cuts what is too wide. JSON has escapes of its own, so it keeps its
   backslashes. */
static struct cell make_cell(struct table *table, struct bytes bytes, bool is_json)
{
    AUTO(buffer_finish) struct buffer text = {0};
    locale_t before = uselocale(table->utf8);
    const uint8_t *at = bytes.data;
    size_t left = bytes.size;
    size_t width = 0;
    while (left > 0 && width < CELL_WIDTH) {
        uint32_t point = 0;
        size_t size = leat_utf8_decode(at, left, &point);
        size_t begin = text.size;
        size = size == 0 ? 1 : size;
        if (is_json && *at == '\\') {
            buffer_append(&text, at, 1);
        } else {
            text_print(&text, (struct bytes){at, size});
        }
        int own = text.size - begin == size ? wcwidth((wchar_t)point) : (int)(text.size - begin);
        width += own < 0 ? 1 : (size_t)own;
        at += size;
        left -= size;
    }
    (void)uselocale(before);
    const char *more = left > 0 ? "..." : "";
    buffer_append(&text, more, strlen(more) + 1);
    return (struct cell){arena_copy(&table->arena, text.data, text.size), width + strlen(more)};
}

/* NULL if there is no room for it. */
static struct column *find_column(struct table *table, struct bytes name, bool is_field)
{
    for (size_t i = 0; i < table->column_count; i++) {
        if (table->columns[i].is_field == is_field && bytes_equal(table->columns[i].name, name)) {
            return &table->columns[i];
        }
    }
    if (table->column_count == COLUMNS_SHOWN) {
        table->lacks_columns = true;
        return NULL;
    }
    struct column *column = &table->columns[table->column_count++];
    column->name = (struct bytes){arena_copy(&table->arena, name.data, name.size), name.size};
    column->is_field = is_field;
    column->heading = make_cell(table, name, false);
    column->width = column->heading.width;
    return column;
}

/* Of a name that occurs twice the first counts, as in the operators. */
static void set_cell(struct table *table, struct column *column, struct bytes text,
                     leat_json_kind kind)
{
    if (column == NULL || column->cells[table->count].text != NULL) {
        return;
    }
    struct cell cell = make_cell(table, text, kind != LEAT_JSON_STRING);
    column->cells[table->count] = cell;
    column->width = cell.width > column->width ? cell.width : column->width;
    column->has_text |= kind != LEAT_JSON_NUMBER && kind != LEAT_JSON_NULL;
}

static void set_own_cell(struct table *table, const char *name, struct bytes text)
{
    bool is_number = text.size > 0 && leat_json_is_number((leat_bytes){text.data, text.size});
    set_cell(table, find_column(table, bytes_of(name), false),
             text.data == NULL ? bytes_of("null") : text,
             is_number ? LEAT_JSON_NUMBER : LEAT_JSON_STRING);
}

static struct bytes text_of(const leat_json_field *field, struct buffer *scratch)
{
    scratch->size = 0;
    if (field->kind == LEAT_JSON_OBJECT || field->kind == LEAT_JSON_ARRAY) {
        text_compact_json(scratch, (struct bytes){field->text.data, field->text.size});
    } else if (field->escaped) {
        scratch->size = leat_json_unescape(field->text, text_room(scratch, field->text.size));
    } else {
        buffer_append(scratch, field->text.data, field->text.size);
    }
    return (struct bytes){scratch->data, scratch->size};
}

/* Replaces the milliseconds in `text` by their time in UTC. */
static bool print_time(struct buffer *text)
{
    int64_t ms = 0;
    if (!value_parse_integer(buffer_text(text), &ms)) {
        return false;
    }
    text->size = 0;
    text_print_time(text, ms);
    return true;
}

static void set_fields(struct table *table, leat_bytes object)
{
    AUTO(buffer_finish) struct buffer scratch = {0};
    leat_json_field name;
    leat_json_field value;
    for (size_t at = 0; leat_json_next(object, &at, &name, &value);) {
        struct bytes heading = text_of(&name, &scratch);
        bool is_bound = bytes_equal(heading, bytes_of("window_start")) ||
                        bytes_equal(heading, bytes_of("window_end"));
        struct column *column = find_column(table, heading, true);
        (void)text_of(&value, &scratch);
        bool is_time = is_bound && value.kind == LEAT_JSON_NUMBER && print_time(&scratch);
        set_cell(table, column, (struct bytes){scratch.data, scratch.size},
                 is_time ? LEAT_JSON_STRING : value.kind);
    }
}

void table_add(struct table *table, const struct record_input *record, const char *topic)
{
    if (table->count < ROWS_SHOWN) {
        if (topic != NULL) {
            set_own_cell(table, "topic", bytes_of(topic));
        }
        set_own_cell(table, "key", record->key);
        leat_json_field root;
        size_t at = 0;
        const leat_bytes value = {record->value.data, record->value.size};
        if (value.data != NULL && leat_json_check(value, &root, &at) == NULL &&
            root.kind == LEAT_JSON_OBJECT) {
            set_fields(table, root.text);
        } else {
            set_own_cell(table, "value", record->value);
        }
    }
    table->count += 1;
}

/* ---- Printing ---- */

/* The row ROWS_SHOWN is that of the headings. No line ends with a blank. */
static void print_row(const struct table *table, size_t row, struct buffer *out)
{
    size_t blanks = 0;
    for (size_t i = 0; i < table->column_count; i++) {
        const struct column *column = &table->columns[i];
        const struct cell *cell = row == ROWS_SHOWN ? &column->heading : &column->cells[row];
        size_t padding = column->width - cell->width;
        blanks += column->has_text ? 0 : padding;
        if (cell->text != NULL && *cell->text != 0) {
            buffer_format(out, "%*s%s", (int)blanks, "", cell->text);
            blanks = 0;
        }
        blanks += GAP + (column->has_text ? padding : 0);
    }
    buffer_append_text(out, "\n");
}

void table_print(const struct table *table, const char *node, struct buffer *out)
{
    buffer_format(out, "%s: %" PRIu64 " row%s\n", node, table->count, table->count == 1 ? "" : "s");
    if (table->count > 0) {
        print_row(table, ROWS_SHOWN, out);
    }
    for (size_t row = 0; row < table->count && row < ROWS_SHOWN; row++) {
        print_row(table, row, out);
    }
    if (table->count > ROWS_SHOWN) {
        buffer_format(out, "... and %" PRIu64 " more; --output csv or json prints all\n",
                      table->count - ROWS_SHOWN);
    }
    if (table->lacks_columns) {
        buffer_append_text(out, "... and more columns; --output json prints all\n");
    }
}
