/* SPDX-License-Identifier: Apache-2.0 */
/* The guessing of a CSV's layout grows no further. A new doubt gets a message that names the
 * option. */
#include "cli/input/csv.h"

#include "base/log.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/input/csv_layout.h"
#include "codec/csv_rows.h"
#include "leat/json.h"
#include "record/ascii.h"
#include "record/utf8.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

struct column {
    char *name;       /* as a JSON string, with its quotes */
    size_t name_size; /* 0 = the header's cell is blank */
    enum cell_type type;
    const struct declared_cell *declared; /* It may be NULL, and then so is the next. */
    char *declared_name;                  /* as a JSON string */
    /* The first lines with numbers like 12,5 and like 1.234; 0 = none so far. */
    uint64_t comma_line, point_line;
    bool has_fraction;     /* One of those points cannot group thousands. */
    uint64_t grouped_line; /* the first with text like 1,234.50 */
    bool has_number, warned_grouped;
    const char *missing; /* the first cell like NA; NULL = none */
    uint64_t missing_line;
    bool warned_missing;
    uint64_t code_line; /* the first with a number like 0E8 */
    uint64_t zero_line; /* the first of those that is 0 with an exponent, as no number is written */
    bool has_text, warned_code;
    /* Bit N says that there is a number of N digits, or a text of N digits like 00501. */
    uint32_t number_widths, padded_widths;
    bool warned_widths;
    uint64_t truth_line; /* the first with true or false */
    bool has_other;      /* A filled cell is neither of the two. */
};

struct csv {
    struct csv_options options;
    size_t sampled; /* the size of the window in which the layout was last looked for */
    struct csv_layout layout;
    struct csv_rows *rows;  /* NULL until the layout is known */
    size_t titles;          /* skipped so far */
    size_t head_size;       /* bytes of the rows up to the header */
    struct column *columns; /* NULL until the header is read */
    size_t column_count, unnamed_count;
    struct buffer header; /* as it was written */
    bool padded;          /* The header has blanks after its separators, as in "a, b". */
    bool warned_padded, warned_repeated;
    uint64_t total_line; /* of the latest row if it looks like a sum of the others; else 0 */
    struct csv_row row;  /* the latest */
    bool is_untyped;     /* csv_untyped reads that row again, without warnings. */
    struct buffer object, untyped, scratch;
};

#define warn(csv, line, format, ...)                                                               \
    ((csv)->options.name == NULL || (csv)->is_untyped                                              \
         ? (void)0                                                                                 \
         : log_warn("produce", "%s: line %" PRIu64 ": " format, (csv)->options.name, (line),       \
                    __VA_ARGS__))

struct csv *csv_create(const struct csv_options *options)
{
    struct csv *csv = memory_allocate(sizeof *csv);
    csv->options = *options;
    return csv;
}

void csv_destroy(struct csv *csv)
{
    if (csv == NULL) {
        return;
    }
    for (size_t i = 0; i < csv->column_count; i++) {
        free(csv->columns[i].name);
        free(csv->columns[i].declared_name);
    }
    free(csv->columns);
    csv_rows_destroy(csv->rows);
    buffer_finish(&csv->header);
    buffer_finish(&csv->object);
    buffer_finish(&csv->untyped);
    buffer_finish(&csv->scratch);
    free(csv);
}

/* ---- Cells ---- */

static bool is_number(struct bytes text)
{
    return leat_json_is_number((leat_bytes){text.data, text.size});
}

static void append_string(struct csv *csv, const struct csv_cell *cell, struct bytes text,
                          struct buffer *out)
{
    text_print_json(out, csv_cell_unquoted(cell, text, &csv->scratch));
}

static bool is_ignored(const struct csv *csv, const struct column *column)
{
    return column->declared == NULL && csv->options.types.ignores_others;
}

/* Where the comma is the decimal sign, the point groups thousands, so 1.234 may mean 1234. */
static void note_decimal_sign(struct csv *csv, struct column *column, uint64_t *first,
                              uint64_t line)
{
    if (*first != 0 || csv->is_untyped || is_ignored(csv, column)) {
        return;
    }
    *first = line;
    if (column->comma_line != 0 && column->point_line != 0) {
        warn(csv, line,
             "column %.80s has a decimal comma on line %" PRIu64 " and a point on line %" PRIu64
             "; both are read as the decimal sign, so remove points that group thousands",
             column->name, column->comma_line, column->point_line);
    }
}

/* Appends the cell if it is a number. */
static bool append_number(struct csv *csv, struct column *column, struct bytes text, uint64_t line)
{
    bool semicolons = csv->layout.separator == ';';
    if (is_number(text)) {
        if (semicolons && memchr(text.data, '.', text.size) != NULL) {
            note_decimal_sign(csv, column, &column->point_line, line);
            column->has_fraction = column->has_fraction || csv_thousands_points(text) == 0;
        }
        buffer_append(&csv->object, text.data, text.size);
        return true;
    }
    const char *comma = semicolons ? memchr(text.data, ',', text.size) : NULL;
    if (comma == NULL) {
        return false;
    }
    uint8_t *copy = memcpy(buffer_extend(&csv->object, text.size), text.data, text.size);
    copy[comma - (const char *)text.data] = '.';
    if (!is_number((struct bytes){copy, text.size})) {
        csv->object.size -= text.size;
        return false;
    }
    note_decimal_sign(csv, column, &column->comma_line, line);
    return true;
}

/* Whether the text begins like 1,234 or 1.234 or 1 234, and has only digits and such signs. */
static bool is_grouped(struct bytes text)
{
    const char *at = text.data;
    const char *end = at + text.size;
    at += *at == '-' ? 1 : 0;
    for (size_t group = 0;; group++) {
        size_t digits = ascii_count_digits(at, end);
        if (digits == 0 || (group == 0 && digits > 3) || (group == 1 && digits != 3)) {
            return false;
        }
        at += digits;
        if (at == end) {
            return group > 0;
        }
        bool no_break_space = end - at >= 2 && memcmp(at, "\xc2\xa0", 2) == 0;
        if (!no_break_space && *at != ',' && *at != '.' && *at != ' ' && *at != '\'') {
            return false;
        }
        at += no_break_space ? 2 : 1;
    }
}

/* A spreadsheet that groups thousands turns only the large numbers of a column into text. */
static void note_grouping(struct csv *csv, struct column *column, struct bytes text, bool number,
                          uint64_t line)
{
    column->has_number = column->has_number || number;
    if (!number && column->grouped_line == 0 && is_grouped(text)) {
        column->grouped_line = line;
    }
    if (column->has_number && column->grouped_line != 0 && !column->warned_grouped) {
        column->warned_grouped = true;
        warn(csv, column->grouped_line,
             "column %.80s has numbers, but those with grouped thousands stay text; save the file "
             "without the grouping",
             column->name);
    }
}

/* R, pandas and spreadsheets write these for a missing number. SQL takes any text for larger than
   every number, so a filter would pass such rows. */
static const char *missing_mark(struct bytes text)
{
    static const char *const marks[] = {"NA", "N/A", "n/a", "#N/A", "NaN", "nan", "NULL", "\\N"};
    for (size_t i = 0; text.size <= 4 && i < sizeof marks / sizeof *marks; i++) {
        if (bytes_equal(text, bytes_of(marks[i]))) {
            return marks[i];
        }
    }
    return NULL;
}

static void note_missing(struct csv *csv, struct column *column, struct bytes text, uint64_t line)
{
    if (column->missing == NULL && text.size > 0) {
        column->missing = missing_mark(text);
        column->missing_line = line;
    }
    if (column->has_number && column->missing != NULL && !column->warned_missing) {
        column->warned_missing = true;
        warn(csv, column->missing_line,
             "column %.80s has numbers, but \"%s\" stays text; if it means a missing value, empty "
             "those cells, or write nullif(value.%.80s, '%s') in SQL",
             column->name, column->missing, column->name, column->missing);
    }
}

/* Among text, a cell like 0E8 is more likely a code than a number with an exponent. */
static void note_code(struct csv *csv, struct column *column, struct bytes text, bool number,
                      uint64_t line)
{
    const char *at = text.data;
    size_t digits = number ? ascii_count_digits(at, at + text.size) : 0;
    bool code = digits > 0 && digits < text.size && tolower(at[digits]) == 'e' &&
                isdigit((unsigned char)at[digits + 1]) != 0;
    column->has_text =
        column->has_text || (!number && missing_mark(text) == NULL && !is_grouped(text));
    if (code && column->code_line == 0) {
        column->code_line = line;
    }
    if (code && column->zero_line == 0 && at[0] == '0' && at[text.size - 1] != '0') {
        column->zero_line = line;
    }
    if (column->has_text && column->code_line != 0 && !column->warned_code) {
        column->warned_code = true;
        warn(csv, column->code_line,
             "column %.80s has text, but a cell like 0E8 becomes a number; if it is a code, load "
             "the data as JSON",
             column->name);
    }
}

/* Of codes with a fixed width, such as ZIP codes, only those that begin with 0 stay text. */
static void note_width(struct csv *csv, struct column *column, struct bytes text, bool number,
                       uint64_t line)
{
    const char *at = text.data;
    if (column->warned_widths || text.size >= 32 ||
        ascii_count_digits(at, at + text.size) != text.size) {
        return;
    }
    *(number ? &column->number_widths : &column->padded_widths) |= UINT32_C(1) << text.size;
    if ((column->number_widths & column->padded_widths) != 0) {
        column->warned_widths = true;
        warn(csv, line,
             "column %.80s has codes that stay text because they begin with 0, and others that "
             "become numbers; to make all of them text, write value.%.80s::text in SQL",
             column->name, column->name);
    }
}

static bool is_word(struct bytes text, const char *word)
{
    return text.size == strlen(word) && strncasecmp(text.data, word, text.size) == 0;
}

/* Notes a column of true and false, since results would have them as strings. */
static void note_truth(struct column *column, struct bytes text, uint64_t line)
{
    column->has_other = column->has_other || !(is_word(text, "true") || is_word(text, "false"));
    if (!column->has_other && column->truth_line == 0) {
        column->truth_line = line;
    }
}

/* What can be told only when all rows are read. */
static void warn_at_end(const struct csv *csv)
{
    for (size_t i = 0; i < csv->column_count; i++) {
        const struct column *column = &csv->columns[i];
        if (column->zero_line != 0 && !column->warned_code) {
            warn(csv, column->zero_line,
                 "column %.80s has a cell like 0E8, which becomes the number 0; if it is a code, "
                 "load the data as JSON",
                 column->name);
        }
        if (column->point_line != 0 && column->comma_line == 0 && !column->has_fraction) {
            warn(csv, column->point_line,
                 "column %.80s has three digits after each point, as in 1.300; the point is read "
                 "as the decimal sign, so remove points that group thousands",
                 column->name);
        }
        if (column->truth_line != 0 && !column->has_other) {
            warn(csv, column->truth_line,
                 "column %.80s has only true and false, which stay text; they work as a "
                 "condition, and for a JSON boolean write value.%.80s::boolean in SQL",
                 column->name, column->name);
        }
    }
    if (csv->total_line != 0) {
        warn(csv, csv->total_line, "%s",
             "the last row looks like a total and becomes a record; remove it if it is one");
    }
}

/* A text loses its blanks only if the header shows that they belong to the separator. */
static void append_declared(struct csv *csv, const struct csv_row *row, size_t index)
{
    const struct csv_cell *cell = &row->cells[index];
    struct column *column = &csv->columns[index];
    bool is_text = column->type == CELL_ANY ? column->declared->is_text : column->type == CELL_TEXT;
    struct bytes text = !cell->quoted && (csv->padded || !is_text)
                            ? csv_cell_trimmed(row, index)
                            : (struct bytes){row->text + cell->begin, cell->size};
    bool is_boolean = column->type == CELL_ANY && column->declared->is_boolean;
    if (text.size == 0) {
        buffer_append_text(&csv->object, "null");
    } else if (is_boolean && (is_word(text, "true") || is_word(text, "false"))) {
        buffer_append_text(&csv->object, is_word(text, "true") ? "true" : "false");
    } else if (is_text || !append_number(csv, column, text, row->line)) {
        append_string(csv, cell, text, &csv->object);
    }
}

static void append_value(struct csv *csv, const struct csv_row *row, size_t index)
{
    const struct csv_cell *cell = &row->cells[index];
    struct bytes text = {row->text + cell->begin, cell->size};
    struct bytes bare = csv->padded && !cell->quoted ? csv_cell_trimmed(row, index) : text;
    if (bare.size == 0) {
        buffer_append_text(&csv->object, "null");
        return;
    }
    struct column *column = &csv->columns[index];
    bool number = column->type != CELL_TEXT && append_number(csv, column, bare, row->line);
    bool warns = !csv->is_untyped && !is_ignored(csv, column);
    if (column->type == CELL_ANY && warns) {
        note_grouping(csv, column, bare, number, row->line);
        note_code(csv, column, bare, number, row->line);
        note_width(csv, column, bare, number, row->line);
        note_truth(column, bare, row->line);
        note_missing(csv, column, number ? (struct bytes){0} : bare, row->line);
    }
    text = column->type == CELL_CONVERTED ? bare : text;
    if (number) {
        return;
    }
    if (bare.size != text.size && warns && !csv->warned_padded) {
        csv->warned_padded = true;
        warn(csv, row->line,
             "the blanks around \"%s\" stay part of the text, as in all such cells; remove them or "
             "put the text in quotes",
             leat_utf8_excerpt(bare.data, bare.size).text);
    }
    append_string(csv, cell, text, &csv->object);
}

/* ---- The header ---- */

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct column *)a)->name, ((const struct column *)b)->name);
}

static enum status check_names(const struct csv *csv, uint64_t line, struct error *error)
{
    enum status status = STATUS_OK;
    struct column *sorted = memory_copy(csv->columns, csv->column_count * sizeof *sorted);
    qsort(sorted, csv->column_count, sizeof *sorted, compare_names);
    for (size_t i = 1; i < csv->column_count && status == STATUS_OK; i++) {
        if (sorted[i].name_size > 0 && compare_names(&sorted[i - 1], &sorted[i]) == 0) {
            status = line_error(error, line,
                                "the header has the name %s twice; rename one of the columns, or "
                                "add a header if this row is data",
                                leat_utf8_excerpt(sorted[i].name, strlen(sorted[i].name)).text);
        }
    }
    free(sorted);
    return status;
}

/* Years are common names of later columns, so only some numbers raise the suspicion. */
static bool looks_like_data(const struct csv_row *row)
{
    for (size_t i = 0; i < row->count; i++) {
        struct bytes name = csv_cell_trimmed(row, i);
        if (is_number(name) && (i == 0 || memchr(name.data, '.', name.size) != NULL)) {
            return true;
        }
    }
    return false;
}

static enum cell_type type_of_column(struct csv *csv, const struct csv_cell *cell,
                                     struct bytes name)
{
    if (csv->options.types.format == NULL) {
        return CELL_ANY;
    }
    name = csv_cell_unquoted(cell, name, &csv->scratch);
    enum cell_type type =
        format_cell_type(csv->options.types.format, (leat_bytes){name.data, name.size});
    if (type ==
        CELL_DECIMAL_COMMA) { /* With semicolons the file writes numbers as the topic does. */
        return csv->layout.separator == ';' ? CELL_TEXT : CELL_ANY;
    }
    return type;
}

/* Returns the column of this name, or else the only one that differs from it in case, or NULL. */
static struct column *find_column(const struct csv *csv, const char *name)
{
    struct column *similar = NULL;
    size_t count = 0;
    for (struct column *column = csv->columns; column < csv->columns + csv->column_count;
         column++) {
        if (strcmp(column->name, name) == 0) {
            return column;
        }
        if (strcasecmp(column->name, name) == 0) {
            similar = column;
            count += 1;
        }
    }
    return count == 1 ? similar : NULL;
}

/* Of two sources that declare a column, the one with the header's spelling counts, and then the one
   with a text, which the other can still convert. */
static void find_declared(struct csv *csv)
{
    static const struct declared_cell any = {.is_boolean = true};
    for (size_t i = 0; csv->options.types.declares_all && i < csv->column_count; i++) {
        csv->columns[i].declared = &any;
        csv->columns[i].declared_name = memory_text(csv->columns[i].name);
    }
    for (size_t i = 0; i < csv->options.types.declared_count; i++) {
        const struct declared_cell *declared = &csv->options.types.declared[i];
        csv->scratch.size = 0;
        text_print_json(&csv->scratch, bytes_of(declared->name));
        const char *name = buffer_text(&csv->scratch);
        struct column *column = find_column(csv, name);
        if (column == NULL) {
            continue;
        }
        bool is_exact = strcmp(column->name, name) == 0;
        if (column->declared == NULL                   ? is_exact || column->type == CELL_ANY
            : strcmp(column->declared_name, name) == 0 ? declared->is_text
                                                       : is_exact) {
            free(column->declared_name);
            column->declared_name = memory_text(name);
            column->declared = declared;
        }
    }
}

static enum status read_header(struct csv *csv, const struct csv_row *row, struct error *error)
{
    csv->columns = memory_allocate(row->count * sizeof *csv->columns);
    csv->column_count = row->count;
    for (size_t i = 0; i < row->count; i++) {
        struct bytes name = csv_cell_trimmed(row, i);
        csv->object.size = 0;
        append_string(csv, &row->cells[i], name, &csv->object);
        csv->columns[i].name = memory_text(buffer_text(&csv->object));
        csv->columns[i].name_size = name.size;
        csv->columns[i].type = type_of_column(csv, &row->cells[i], name);
        csv->unnamed_count += name.size == 0 ? 1 : 0;
        size_t begin = i == 0 ? 0 : row->cells[i].begin - (row->cells[i].quoted ? 2 : 0);
        csv->padded = csv->padded || (i > 0 && name.size > 0 && row->text[begin] == ' ');
    }
    find_declared(csv);
    buffer_append(&csv->header, row->text, row->size);
    if (csv->layout.rival != 0) {
        warn(csv, row->line, "the separator is taken to be %s; if it is %s, give --separator",
             csv_separator_name(csv->layout.separator).text,
             csv_separator_name(csv->layout.rival).text);
    }
    if (looks_like_data(row)) {
        warn(csv, row->line, "\"%s\" is taken as the header; if it is data, add a header above it",
             leat_utf8_excerpt(row->text, row->size).text);
    }
    return check_names(csv, row->line, error);
}

/* ---- Rows ---- */

static enum status check_encoding(const struct csv *csv, const struct csv_row *row,
                                  struct error *error)
{
    size_t good = leat_utf8_prefix(row->text, row->size);
    /* UTF-16 without a mark passes as UTF-8 with a NUL in every other byte. */
    if (csv->columns == NULL && memchr(row->text, 0, good) != NULL) {
        return line_error(error, row->line,
                          "the text has NUL bytes; name its encoding with --encoding, as in "
                          "--encoding UTF-16LE");
    }
    if (good == row->size) {
        return STATUS_OK;
    }
    struct window text = {.text = row->text, .line = row->line};
    return line_error(error, window_line_at(&text, good),
                      "the text is not UTF-8 at \"%s\"; name its encoding with --encoding, as in "
                      "--encoding windows-1252",
                      leat_utf8_excerpt(row->text + good, row->size - good).text);
}

static enum status read_object(struct csv *csv, const struct csv_row *row, struct error *error)
{
    if (row->count != csv->column_count) {
        return line_error(error, row->line,
                          "the row has %zu cell%s, but the header has %zu; the separator is %s "
                          "(--separator), and a cell that holds it needs quotes",
                          row->count, row->count == 1 ? "" : "s", csv->column_count,
                          csv_separator_name(csv->layout.separator).text);
    }
    csv->object.size = 0;
    for (size_t i = 0; i < row->count; i++) {
        const struct column *column = &csv->columns[i];
        /* Spreadsheets add empty columns without a name; pandas adds one for its index. */
        if (column->name_size == 0 && csv_cell_trimmed(row, i).size == 0) {
            continue;
        }
        if (column->name_size == 0 && csv->unnamed_count > 1) {
            return line_error(error, row->line,
                              "cell %zu is filled, but the header gives its column no name", i + 1);
        }
        buffer_append(&csv->object, csv->object.size == 0 ? "{" : ",", 1);
        bool is_declared = column->declared != NULL && !csv->is_untyped;
        buffer_append_text(&csv->object, is_declared ? column->declared_name : column->name);
        buffer_append(&csv->object, ":", 1);
        (is_declared ? append_declared : append_value)(csv, row, i);
    }
    buffer_append(&csv->object, "}", 1);
    return STATUS_OK;
}

static void warn_if_header(struct csv *csv, const struct csv_row *row)
{
    size_t mark = mark_size(row->text, row->size);
    if (!csv->warned_repeated && csv->column_count > 1 &&
        bytes_equal((struct bytes){row->text + mark, row->size - mark},
                    (struct bytes){csv->header.data, csv->header.size})) {
        csv->warned_repeated = true;
        warn(csv, row->line, "%s",
             "the row repeats the header and becomes a record; give joined files one by one");
    }
}

static bool looks_like_total(const struct csv_row *row)
{
    static const char *const words[] = {"total", "totals", "grand total", "sum", "summe", "gesamt"};
    struct bytes cell = csv_cell_trimmed(row, 0);
    for (size_t i = 0; i < sizeof words / sizeof *words && row->count > 1; i++) {
        if (is_word(cell, words[i])) {
            return true;
        }
    }
    return false;
}

/* The attempts are spaced by doubling, so a text that trickles in costs linear time. */
static enum status find_layout(struct csv *csv, const struct window *window, struct error *error)
{
    if (window->size < 2 * csv->sampled && window->size <= CSV_HEADER_MOST && !window->ended &&
        !window->paused) {
        return STATUS_RETRY;
    }
    csv->sampled = window->size;
    enum status status = csv_layout_find(window, csv->options.separator, csv->options.tabs_expected,
                                         &csv->layout, error);
    if (status == STATUS_OK) {
        csv->rows = csv_rows_create(csv->layout.separator);
    }
    return status;
}

/* Reads up to the end of the header. The limit includes what stands above the header, because the
 * layout was found within that much text. */
static enum status read_head(struct csv *csv, struct window *window, struct error *error)
{
    while (csv->columns == NULL) {
        struct csv_row row;
        size_t before = window->size;
        enum status status = csv_rows_next(csv->rows, window, &row, error);
        csv->head_size += before - window->size;
        size_t size = csv->head_size + (status == STATUS_RETRY ? window->size : 0);
        if (size > CSV_HEADER_MOST) {
            return line_error(error, status == STATUS_OK ? row.line : window->line,
                              "the header does not end within the first %d bytes (%d MiB)",
                              CSV_HEADER_MOST, CSV_HEADER_MOST >> 20);
        }
        if (status != STATUS_OK) {
            return status;
        }
        TRY(check_encoding(csv, &row, error));
        if (row.filled > 0 && csv->titles == csv->layout.titles) {
            return read_header(csv, &row, error);
        }
        if (row.filled > 0) {
            struct bytes title = csv_cell_trimmed(&row, 0);
            csv->titles++;
            warn(csv, row.line, "skipped \"%s\" as a title above the header",
                 leat_utf8_excerpt(title.data, title.size).text);
        }
    }
    return STATUS_OK;
}

/* With one column, writers quote an empty cell to tell it from a blank line. */
static bool is_blank(const struct csv *csv, const struct csv_row *row)
{
    return row->filled == 0 && !(csv->column_count == 1 && row->count == 1 && row->cells[0].quoted);
}

enum status csv_next(struct csv *csv, struct window *window, struct parsed *object,
                     struct error *error)
{
    TRY(csv->rows == NULL ? find_layout(csv, window, error) : STATUS_OK);
    TRY(read_head(csv, window, error));
    struct csv_row row;
    enum status status = STATUS_OK;
    do {
        status = csv_rows_next(csv->rows, window, &row, error);
        if (status == STATUS_NOT_FOUND) {
            warn_at_end(csv);
        }
        if (status != STATUS_OK) {
            return status;
        }
    } while (is_blank(csv, &row));
    TRY(check_encoding(csv, &row, error));
    csv->row = row;
    warn_if_header(csv, &row);
    csv->total_line = looks_like_total(&row) ? row.line : 0;
    status = read_object(csv, &row, error);
    *object = (struct parsed){{csv->object.data, csv->object.size}, row.line};
    return status;
}

struct bytes csv_untyped(struct csv *csv)
{
    const struct buffer typed = csv->object;
    csv->object = csv->untyped;
    csv->is_untyped = true;
    ensure(read_object(csv, &csv->row, &(struct error){0}) == STATUS_OK);
    csv->is_untyped = false;
    csv->untyped = csv->object;
    csv->object = typed;
    return (struct bytes){csv->untyped.data, csv->untyped.size};
}
