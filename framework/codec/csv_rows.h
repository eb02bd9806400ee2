/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Splits text into rows and cells by RFC 4180. Like spreadsheets, it also takes LF or CR alone as
 * the end of a row, and a quote within an unquoted cell as text. Blanks around a quoted cell are
 * dropped. See window.h.
 */
#ifndef LEAT_CODEC_CSV_ROWS_H
#define LEAT_CODEC_CSV_ROWS_H

#include "codec/window.h"

enum {
    CSV_ROW_MOST = 16 << 20,  /* bytes */
    CSV_COLUMNS_MOST = 16384, /* as many as a spreadsheet has */
};

struct csv_cell {
    size_t begin, size; /* within the row's text, without the outer quotes */
    bool quoted;
    bool has_quote; /* If the cell is quoted, each quote in it is doubled. */
};

struct csv_row {
    const char *text;
    size_t size;
    uint64_t line;
    const struct csv_cell *cells;
    size_t count;  /* at least 1 */
    size_t filled; /* All cells from this index on are blank, so a blank row has 0. */
};

struct csv_rows;

struct csv_rows *csv_rows_create(char separator);
void csv_rows_destroy(struct csv_rows *rows);
enum status csv_rows_next(struct csv_rows *rows, struct window *window, struct csv_row *row,
                          struct error *error);
/** The text of a cell without the blanks around it. Quotes in it are still doubled. */
struct bytes csv_cell_trimmed(const struct csv_row *row, size_t index);
/** The text of a cell with its doubled quotes undone. It may lie in `room`. */
struct bytes csv_cell_unquoted(const struct csv_cell *cell, struct bytes text, struct buffer *room);
/** How many points the text has if it is a number like 1.300 or -12.345.678,9, and else 0. */
size_t csv_thousands_points(struct bytes text);

#endif
