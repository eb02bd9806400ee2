/* SPDX-License-Identifier: Apache-2.0 */
#include "codec/csv_rows.h"

#include "base/try.h"
#include "record/ascii.h"

#include <stdlib.h>

enum state {
    CELL_BEGIN,   /* only blanks so far, so a quote would open the cell */
    UNQUOTED,     /* within a cell without quotes around it */
    QUOTED,       /* within quotes */
    AFTER_QUOTE,  /* That quote closes the cell unless a second one follows. */
    AFTER_CLOSING /* blanks after the closing quote */
};

struct csv_rows {
    char separator;
    bool after_cr; /* The last row ended with CR, so an LF that follows belongs to that row. */
    struct csv_cell *cells;
    size_t capacity;
    /* The row at the front of the window, as far as it has been scanned. */
    size_t count, scanned;
    uint64_t lines, quote_line;
    enum state state;
    struct csv_cell cell;
};

struct csv_rows *csv_rows_create(char separator)
{
    struct csv_rows *rows = memory_allocate(sizeof *rows);
    rows->separator = separator;
    return rows;
}

void csv_rows_destroy(struct csv_rows *rows)
{
    if (rows != NULL) {
        free(rows->cells);
        free(rows);
    }
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

struct bytes csv_cell_trimmed(const struct csv_row *row, size_t index)
{
    ensure(index < row->count);
    const char *begin = row->text + row->cells[index].begin;
    const char *end = begin + row->cells[index].size;
    while (begin < end && is_blank(*begin)) {
        begin++;
    }
    while (begin < end && is_blank(end[-1])) {
        end--;
    }
    return (struct bytes){begin, (size_t)(end - begin)};
}

static enum status end_cell(struct csv_rows *rows, const struct window *window, size_t at,
                            struct error *error)
{
    if (rows->count == CSV_COLUMNS_MOST) {
        return line_error(error, window->line, "the row has more than %d cells", CSV_COLUMNS_MOST);
    }
    if (rows->count == rows->capacity) {
        rows->capacity = rows->capacity == 0 ? 32 : 2 * rows->capacity;
        rows->cells = memory_resize(rows->cells, rows->capacity * sizeof *rows->cells);
    }
    if (!rows->cell.quoted) {
        rows->cell.size = at - rows->cell.begin;
    }
    rows->cells[rows->count++] = rows->cell;
    rows->cell = (struct csv_cell){.begin = at + 1};
    rows->state = CELL_BEGIN;
    return STATUS_OK;
}

/* Takes a character that ends no cell. Returns false for text after a closing quote. */
static bool take_character(struct csv_rows *rows, const struct window *window, size_t at)
{
    char c = window->text[at];
    switch (rows->state) {
    case CELL_BEGIN:
        if (c == '"') {
            rows->cell = (struct csv_cell){.begin = at + 1, .quoted = true};
            rows->quote_line = window->line + rows->lines;
            rows->state = QUOTED;
        } else if (!is_blank(c)) {
            rows->state = UNQUOTED;
        }
        return true;
    case UNQUOTED:
        rows->cell.has_quote = rows->cell.has_quote || c == '"';
        return true;
    case QUOTED:
        if (c == '"') {
            rows->cell.size = at - rows->cell.begin;
            rows->state = AFTER_QUOTE;
        } else if (c == '\r' || (c == '\n' && window->text[at - 1] != '\r')) {
            rows->lines++;
        }
        return true;
    case AFTER_QUOTE:
        if (c == '"') {
            rows->cell.has_quote = true;
            rows->state = QUOTED;
            return true;
        }
        break;
    case AFTER_CLOSING:
        break;
    }
    rows->state = AFTER_CLOSING;
    return is_blank(c);
}

/* Returns where the next character stands that matters in a cell without quotes. */
static size_t skip_plain(const char *text, size_t at, size_t end, char separator)
{
    while (at < end && text[at] != separator &&
           (text[at] > '"' || (text[at] != '"' && text[at] != '\n' && text[at] != '\r'))) {
        at++;
    }
    return at;
}

/* Scans up to the end of the row or of the window, whichever comes first. */
static enum status scan(struct csv_rows *rows, const struct window *window, struct error *error)
{
    size_t end = window->size > CSV_ROW_MOST ? CSV_ROW_MOST + 1 : window->size;
    size_t at = rows->scanned;
    for (; at < end; at++) {
        char c = window->text[at];
        if (rows->state != QUOTED && (c == '\n' || c == '\r')) {
            break;
        }
        if (rows->state != QUOTED && c == rows->separator) {
            TRY(end_cell(rows, window, at, error));
        } else if (!take_character(rows, window, at)) {
            return line_error(error, window->line + rows->lines,
                              "cell %zu goes on after its closing quote (it opens on line %" PRIu64
                              "); within quotes, a quote is written twice",
                              rows->count + 1, rows->quote_line);
        } else if (rows->state == UNQUOTED) {
            at = skip_plain(window->text, at + 1, end, rows->separator) - 1;
        }
    }
    rows->scanned = at;
    if (at > CSV_ROW_MOST) {
        return line_error(error, window->line, "the row is longer than %d bytes (%d MiB)%s",
                          CSV_ROW_MOST, CSV_ROW_MOST >> 20,
                          rows->state == QUOTED ? "; is a closing quote missing?" : "");
    }
    return STATUS_OK;
}

enum status csv_rows_next(struct csv_rows *rows, struct window *window, struct csv_row *row,
                          struct error *error)
{
    if (rows->after_cr && window->size > 0) {
        window_take(window, *window->text == '\n' ? 1 : 0, 0);
        rows->after_cr = false;
    }
    TRY(scan(rows, window, error));
    size_t size = rows->scanned;
    bool line_end = size < window->size;
    if (!line_end && !window->ended) {
        return STATUS_RETRY;
    }
    if (window->size == 0) {
        return STATUS_NOT_FOUND;
    }
    if (rows->state == QUOTED) {
        return line_error(error, rows->quote_line, "the quote that opens cell %zu is never closed",
                          rows->count + 1);
    }
    TRY(end_cell(rows, window, size, error));
    *row =
        (struct csv_row){window->text, size, window->line, rows->cells, rows->count, rows->count};
    while (row->filled > 0 && csv_cell_trimmed(row, row->filled - 1).size == 0) {
        row->filled--;
    }
    rows->after_cr = line_end && window->text[size] == '\r';
    window_take(window, size + (line_end ? 1 : 0), rows->lines + 1);
    rows->count = 0;
    rows->scanned = 0;
    rows->lines = 0;
    rows->cell.begin = 0;
    return STATUS_OK;
}

struct bytes csv_cell_unquoted(const struct csv_cell *cell, struct bytes text, struct buffer *room)
{
    if (!cell->quoted || !cell->has_quote) {
        return text;
    }
    const uint8_t *at = text.data;
    room->size = 0;
    uint8_t *to = buffer_extend(room, text.size);
    size_t size = 0;
    for (size_t i = 0; i < text.size; i += at[i] == '"' ? 2 : 1) {
        to[size++] = at[i];
    }
    return (struct bytes){to, size};
}

size_t csv_thousands_points(struct bytes text)
{
    if (text.size < sizeof "1.300" - 1) {
        return 0;
    }
    const char *first = text.data;
    const char *end = first + text.size;
    first += *first == '-';
    const char *at = ascii_skip_digits(first, first + 3);
    if (at == first || *first == '0') {
        return 0;
    }
    size_t points = 0;
    for (; end - at >= 4 && *at == '.' && ascii_skip_digits(at + 1, at + 4) == at + 4; at += 4) {
        points++;
    }
    return points > 0 && (at == end ||
                          (*at == ',' && at + 1 < end && ascii_skip_digits(at + 1, end) == end))
               ? points
               : 0;
}
