/* SPDX-License-Identifier: Apache-2.0 */
/* The guessing of a CSV's layout grows no further. A new doubt gets a message that names the
 * option. */
#include "cli/input/csv.h"

#include "base/log.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/input/csv_columns.h"
#include "cli/input/csv_layout.h"
#include "cli/input/csv_names.h"
#include "cli/input/csv_totals.h"
#include "leat/json.h"
#include "record/utf8.h"

#include <stdlib.h>

struct csv {
    struct csv_options options;
    size_t sampled; /* the size of the window in which the layout was last looked for */
    struct csv_layout layout;
    struct csv_rows *rows; /* NULL until the layout is known */
    size_t titles;         /* skipped so far */
    size_t head_size;      /* bytes of the rows up to the header */
    struct csv_columns columns;
    bool has_head;
    struct buffer header; /* as it was written */
    bool padded;          /* The header has blanks after its separators, as in "a, b". */
    bool is_part_padded;  /* So has its latest repetition. */
    bool is_header_open; /* Nothing confirms the header, so the first record is compared with it. */
    struct csv_survey *survey, own_survey;
    uint64_t surveyed_rows, surveyed_size;
    struct csv_row row; /* the latest */
    struct csv_totals totals;
    uint64_t last_line; /* of the latest row, or 0 if that is no record */
    bool is_skipped, has_doubt, has_given_row;
    bool differs_from_untyped; /* The latest object may, so csv_untyped must make its own. */
    struct error doubt;
    struct buffer object, untyped, scratch;
};

#define warn(csv, line, format, ...)                                                               \
    ((csv)->options.name == NULL ? (void)0                                                         \
                                 : log_warn("produce", "%s: line %" PRIu64 ": " format,            \
                                            (csv)->options.name, (line), __VA_ARGS__))

/* Notes the first reason why only the user can tell how the row is read. */
#define doubt(csv, line, ...)                                                                      \
    ((csv)->has_doubt                                                                              \
         ? (void)0                                                                                 \
         : ((csv)->has_doubt = true, (void)line_error(&(csv)->doubt, (line), __VA_ARGS__)))

struct csv *csv_create(const struct csv_options *options)
{
    struct csv *csv = memory_allocate(sizeof *csv);
    csv->options = *options;
    csv->options.choices.decimal =
        options->choices.has_decimal ? options->choices.decimal : NOTATION_UNKNOWN;
    csv->survey = options->survey != NULL ? options->survey : &csv->own_survey;
    return csv;
}

void csv_destroy(struct csv *csv)
{
    if (csv == NULL) {
        return;
    }
    free(csv->own_survey.columns);
    csv_columns_finish(&csv->columns);
    csv_rows_destroy(csv->rows);
    csv_totals_finish(&csv->totals);
    buffer_finish(&csv->header);
    buffer_finish(&csv->object);
    buffer_finish(&csv->untyped);
    buffer_finish(&csv->scratch);
    free(csv);
}

/* ---- Cells ---- */

static void append_string(struct csv *csv, const struct csv_cell *cell, struct bytes text,
                          struct buffer *out)
{
    text_print_json(out, csv_cell_unquoted(cell, text, &csv->scratch));
}

/* A text loses its blanks only if the header shows that they belong to the separator. */
static struct bytes cell_text(const struct csv *csv, const struct csv_row *row, size_t index,
                              bool trims)
{
    const struct csv_cell *cell = &row->cells[index];
    return !cell->quoted && (csv->padded || trims)
               ? csv_cell_trimmed(row, index)
               : (struct bytes){row->text + cell->begin, cell->size};
}

static struct bytes value_text(const struct csv *csv, size_t index)
{
    return cell_text(csv, &csv->row, index, csv->columns.items[index].trims || csv->is_part_padded);
}

static void decide_notation(const struct csv *csv, struct column *column)
{
    const struct column_survey *survey = &csv->survey->columns[column - csv->columns.items];
    column->notation = column_survey_decide(survey, column->use, csv->options.choices.decimal,
                                            csv->layout.separator);
    column->numbers =
        notation_numerals(column->notation == NOTATION_UNKNOWN ? NOTATION_PLAIN : column->notation);
    column->has_ambiguous = (survey->numerals & NUMERALS_AMBIGUOUS) != 0;
    /* Among other text, 192.168.100.200 is an address and 555 123 456 a telephone number. */
    if (survey->has_text && column->use < USE_TYPED) {
        column->numbers &= ~(unsigned)NUMERALS_OF_GROUPS;
    }
}

/* Without a complete survey, a cell may show that the records before it were wrong. */
static void learn_from_cell(struct csv *csv, struct column *column, struct bytes text,
                            enum numeral kind)
{
    struct column_survey *survey = &csv->survey->columns[column - csv->columns.items];
    unsigned given = survey->numerals & column->numbers;
    bool had_comma = column->notation == NOTATION_COMMA;
    column_survey_note(survey, text, kind, csv->row.line);
    decide_notation(csv, column);
    bool changes = column->notation == NOTATION_TEXT
                       ? given != 0
                       : column->notation != NOTATION_UNKNOWN &&
                             (given & NUMERALS_AMBIGUOUS) != 0 &&
                             had_comma != (column->notation == NOTATION_COMMA);
    if (changes && column->use != USE_IGNORED) {
        doubt(csv, csv->row.line,
              "column %.80s has \"%s\", which gives its earlier numbers another meaning; name the "
              "file, or - for standard input, so that all of it is read first",
              column->name, leat_utf8_excerpt(text.data, text.size).text);
    }
}

static void doubt_numeral(struct csv *csv, const struct column *column, struct bytes text)
{
    doubt(csv, csv->row.line,
          "column %.80s has \"%s\", %s; give --decimal comma for numbers like 1.300,5, "
          "--decimal point for 1,300.5, or --decimal plain to leave commas and groups as they are",
          column->name, leat_utf8_excerpt(text.data, text.size).text,
          column->use == USE_CAST ? "which is declared as TEXT and cast to a number"
                                  : "and its other cells do not tell what that means");
}

static void append_value(struct csv *csv, size_t index)
{
    struct column *column = &csv->columns.items[index];
    const struct bytes text = value_text(csv, index);
    csv->differs_from_untyped |= column->declared != NULL || column->use > USE_IGNORED;
    if (text.size == 0) {
        buffer_append_text(&csv->object, "null");
        return;
    }
    enum numeral kind = column->use == USE_TEXT ? NUMERAL_NONE : numeral_of(text);
    if (!csv->survey->is_complete && column->use != USE_TEXT) {
        learn_from_cell(csv, column, text, kind);
    }
    if (column->notation == NOTATION_UNKNOWN && !csv->is_skipped &&
        (kind & ~(unsigned)(NUMERAL_WHOLE | NUMERAL_POINT)) != 0) {
        doubt_numeral(csv, column, text);
    }
    csv->differs_from_untyped |=
        kind != NUMERAL_NONE && (kind & column->numbers & (NUMERAL_WHOLE | NUMERAL_POINT)) == 0;
    if ((kind & column->numbers) != 0) {
        size_t quotes = column->use == USE_CAST;
        buffer_append(&csv->object, "\"", quotes);
        numeral_append(text, kind, column->notation, &csv->object);
        buffer_append(&csv->object, "\"", quotes);
    } else if (column->has_booleans && (csv_is_word(text, "true") || csv_is_word(text, "false"))) {
        buffer_append_text(&csv->object, csv_is_word(text, "true") ? "true" : "false");
    } else {
        append_string(csv, &csv->row.cells[index], text, &csv->object);
    }
}

/* Only a single comma in a file with semicolons is read as a decimal sign here. */
static void append_untyped(struct csv *csv, size_t index)
{
    const struct csv_cell *cell = &csv->row.cells[index];
    struct buffer *out = &csv->untyped;
    enum cell_type type = csv->columns.items[index].header_type;
    const struct bytes bare = cell_text(csv, &csv->row, index, false);
    if (bare.size == 0) {
        buffer_append_text(out, "null");
        return;
    }
    uint8_t *copy = memcpy(buffer_extend(out, bare.size), bare.data, bare.size);
    uint8_t *comma = csv->layout.separator == ';' ? memchr(copy, ',', bare.size) : NULL;
    if (comma != NULL) {
        *comma = '.';
    }
    if (type == CELL_TEXT || !leat_json_is_number((leat_bytes){copy, bare.size})) {
        out->size -= bare.size;
        append_string(
            csv, cell,
            type == CELL_CONVERTED ? bare : (struct bytes){csv->row.text + cell->begin, cell->size},
            out);
    }
}

/* These are hints: the cells are passed on as they are written. */
static void warn_at_end(const struct csv *csv)
{
    if (csv->options.choices.total == TOTAL_SKIP && csv->last_line != 0) {
        warn(csv, csv->last_line, "%s",
             "--total skip keeps the last row, since its numbers are not the sums of those above");
    }
    for (size_t i = 0; i < csv->columns.count; i++) {
        const struct column *column = &csv->columns.items[i];
        const struct column_survey *survey = &csv->survey->columns[i];
        if (column->use == USE_ANY && (survey->numerals & column->numbers) != 0 &&
            survey->missing != NULL) {
            warn(csv, survey->missing_line,
                 "column %.80s has numbers, but \"%s\" stays text; if it means a missing value, "
                 "empty those cells, or write nullif(value.%.80s, '%s') in SQL",
                 column->name, survey->missing, column->name, survey->missing);
        }
        if (column->use == USE_ANY && survey->truth_line != 0 && !survey->has_other_words &&
            survey->numerals == 0 && survey->missing == NULL) {
            warn(csv, survey->truth_line,
                 "column %.80s has only true and false, which stay text; they work as a "
                 "condition, and for a JSON boolean write value.%.80s::boolean in SQL",
                 column->name, column->name);
        }
    }
}

/* ---- The header ---- */

static bool has_own_header(const struct csv *csv)
{
    return csv->options.choices.header == NULL || strcmp(csv->options.choices.header, "yes") == 0;
}

static bool is_padded(const struct csv_row *row)
{
    for (size_t i = 1; i < row->count; i++) {
        size_t begin = row->cells[i].begin - (row->cells[i].quoted ? 2 : 0);
        if (csv_cell_trimmed(row, i).size > 0 && row->text[begin] == ' ') {
            return true;
        }
    }
    return false;
}

static void doubt_header(struct csv *csv, const struct csv_row *row)
{
    size_t declared = 0;
    for (size_t i = 0; i < csv->columns.count; i++) {
        declared += csv->columns.items[i].declared != NULL;
    }
    const struct cell_types *types = &csv->options.types;
    if (csv->options.choices.header != NULL || declared > 0) {
        return;
    }
    csv->is_header_open = true;
    if (types->ignores_others) {
        doubt(csv, row->line,
              "\"%s\" names no declared column, such as \"%.80s\"; if this row is data, give "
              "--header no, or the names as in --header a,b,c. If it is the header, declare its "
              "names",
              leat_utf8_excerpt(row->text, row->size).text, types->declared[0].name);
    } else if (csv_looks_like_data(row)) {
        doubt(csv, row->line,
              "\"%s\" looks like data; if the file has no header, give the names as in --header "
              "a,b,c, and else --header yes",
              leat_utf8_excerpt(row->text, row->size).text);
    }
}

static void doubt_first_record(struct csv *csv)
{
    const struct csv_row *row = &csv->row;
    if (csv_has_years_below_years(&csv->columns, row)) {
        doubt(csv, row->line,
              "\"%s\" has years as the row above it does; if the file has no header, give the "
              "names as in --header a,b,c, and else --header yes",
              leat_utf8_excerpt(row->text, row->size).text);
    } else if (csv_looks_like_units(&csv->columns, csv->survey, row)) {
        doubt(csv, row->line,
              "\"%s\" looks like the units of the header; remove the row, or give --header yes "
              "if it is data",
              leat_utf8_excerpt(row->text, row->size).text);
    }
}

/* `row` is the header, or else the first row. */
static enum status read_header(struct csv *csv, const struct csv_row *row, struct error *error)
{
    if (has_own_header(csv)) {
        for (size_t i = 0; i < row->count; i++) {
            csv_columns_add(
                &csv->columns,
                csv_cell_unquoted(&row->cells[i], csv_cell_trimmed(row, i), &csv->scratch));
        }
        buffer_append(&csv->header, row->text, row->size);
    }
    csv->padded = is_padded(row);
    if (csv->layout.rival != 0) {
        warn(csv, row->line, "the separator is taken to be %s; if it is %s, give --separator",
             csv_separator_name(csv->layout.separator).text,
             csv_separator_name(csv->layout.rival).text);
    }
    TRY(csv_columns_bind(&csv->columns, row->line, error));
    if (csv->survey->columns == NULL) {
        csv->survey->columns = memory_allocate(csv->columns.count * sizeof *csv->survey->columns);
        csv->survey->count = csv->columns.count;
    }
    if (csv->survey->count != csv->columns.count) {
        return line_error(error, row->line, "the header changed after it was checked");
    }
    for (size_t i = 0; i < csv->columns.count; i++) {
        decide_notation(csv, &csv->columns.items[i]);
    }
    doubt_header(csv, row);
    return STATUS_OK;
}

const struct csv_columns *csv_columns_of(const struct csv *csv)
{
    return &csv->columns;
}

const char *csv_declared_name(const struct csv *csv, const char *name)
{
    for (size_t i = 0; i < csv->columns.count; i++) {
        if (csv->columns.items[i].declared != NULL &&
            strcmp(csv->columns.items[i].written, name) == 0) {
            return csv->columns.items[i].declared->name;
        }
    }
    return NULL;
}

/* ---- Rows ---- */

static enum status check_encoding(const struct csv *csv, const struct csv_row *row,
                                  struct error *error)
{
    size_t good = leat_utf8_prefix(row->text, row->size);
    /* UTF-16 without a mark passes as UTF-8 with a NUL in every other byte. */
    if (!csv->has_head && memchr(row->text, 0, good) != NULL) {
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

/* Spreadsheets add empty columns without a name; pandas adds one for its index. */
static bool is_left_out(const struct csv *csv, size_t index)
{
    return csv->columns.items[index].name_size == 0 && csv_cell_trimmed(&csv->row, index).size == 0;
}

static enum status check_cells(const struct csv *csv, struct error *error)
{
    const struct csv_row *row = &csv->row;
    if (row->count != csv->columns.count && csv->columns.count == 1 && !has_own_header(csv)) {
        return line_error(error, row->line,
                          "the row has %zu cells, but only the column %.80s is named; --header "
                          "expects yes, no, or all names as in a,b,c",
                          row->count, csv->columns.items[0].name);
    }
    if (row->count > 1 && row->count < csv->columns.count) {
        return line_error(error, row->line,
                          "the row has %zu cells, but %s has %zu; if the last ones are empty, end "
                          "the row with a %s for each of them",
                          row->count, has_own_header(csv) ? "the header" : "--header",
                          csv->columns.count, csv_separator_name(csv->layout.separator).text);
    }
    if (row->count != csv->columns.count) {
        return line_error(error, row->line,
                          "the row has %zu cell%s, but %s has %zu; the separator is %s "
                          "(--separator), and a cell that holds it needs quotes",
                          row->count, row->count == 1 ? "" : "s",
                          has_own_header(csv) ? "the header" : "--header", csv->columns.count,
                          csv_separator_name(csv->layout.separator).text);
    }
    for (size_t i = 0; csv->columns.unnamed_count > 1 && i < row->count; i++) {
        if (csv->columns.items[i].name_size == 0 && !is_left_out(csv, i)) {
            return line_error(error, row->line,
                              "cell %zu is filled, but the header gives its column no name", i + 1);
        }
    }
    return STATUS_OK;
}

static void survey_row(struct csv *csv)
{
    for (size_t i = 0; !csv->is_skipped && i < csv->columns.count; i++) {
        const struct column *column = &csv->columns.items[i];
        const struct bytes text = value_text(csv, i);
        if (text.size > 0 && column->use != USE_TEXT) {
            column_survey_note(&csv->survey->columns[i], text, numeral_of(text), csv->row.line);
        }
    }
}

static struct bytes make_object(struct csv *csv)
{
    csv->object.size = 0;
    csv->differs_from_untyped = csv->padded || csv->is_part_padded;
    for (size_t i = 0; i < csv->columns.count; i++) {
        if (!is_left_out(csv, i)) {
            buffer_append(&csv->object, csv->object.size == 0 ? "{" : ",", 1);
            buffer_append_text(&csv->object, csv->columns.items[i].label);
            append_value(csv, i);
        }
    }
    buffer_append(&csv->object, "}", 1);
    return (struct bytes){csv->object.data, csv->object.size};
}

struct bytes csv_untyped(struct csv *csv)
{
    if (!csv->differs_from_untyped) {
        return (struct bytes){csv->object.data, csv->object.size};
    }
    csv->untyped.size = 0;
    for (size_t i = 0; i < csv->columns.count; i++) {
        if (!is_left_out(csv, i)) {
            buffer_append(&csv->untyped, csv->untyped.size == 0 ? "{" : ",", 1);
            buffer_append_text(&csv->untyped, csv->columns.items[i].name);
            buffer_append(&csv->untyped, ":", 1);
            append_untyped(csv, i);
        }
    }
    buffer_append(&csv->untyped, "}", 1);
    return (struct bytes){csv->untyped.data, csv->untyped.size};
}

/* ---- Rows that are no records ---- */

/* Files that were joined repeat the header, perhaps after a byte order mark or with other quotes.
   The names of --header count as one. With one column, the row may as well be a value. */
static bool repeats_header(const struct csv *csv, const struct csv_row *row)
{
    size_t mark = mark_size(row->text, row->size);
    if (csv->columns.count == 1 || row->count != csv->columns.count) {
        return false;
    }
    if (bytes_equal((struct bytes){row->text + mark, row->size - mark},
                    (struct bytes){csv->header.data, csv->header.size})) {
        return true;
    }
    for (size_t i = 0; i < row->count; i++) {
        struct bytes name = csv_cell_trimmed(row, i);
        mark = mark_size(name.data, name.size);
        if (name.size - mark != csv->columns.items[i].name_size ||
            strncmp((const char *)name.data + mark, csv->columns.items[i].written,
                    name.size - mark) != 0) {
            return false;
        }
    }
    return true;
}

/* Looks ahead, past rows that fill at most their first cell, for the end or a repeated header.
   STATUS_NOT_FOUND: more data follows. */
static enum status find_end_of_table(const struct csv *csv, struct window rest)
{
    struct csv_rows *rows = csv_rows_create(csv->layout.separator);
    struct csv_row row;
    rest.ended = rest.ended && rest.size <= CSV_HEADER_MOST;
    bool is_full = rest.size > CSV_HEADER_MOST;
    rest.size = is_full ? CSV_HEADER_MOST : rest.size;
    enum status status = STATUS_OK;
    do {
        status = csv_rows_next(rows, &rest, &row, &(struct error){0});
    } while (status == STATUS_OK && row.filled <= (csv->columns.count > 1));
    bool ends = status == STATUS_NOT_FOUND || (status == STATUS_OK && repeats_header(csv, &row));
    csv_rows_destroy(rows);
    return ends ? STATUS_OK : status == STATUS_RETRY && !is_full ? STATUS_RETRY : STATUS_NOT_FOUND;
}

/* Puts a row that has just been taken back into the window. */
static void put_back(struct window *window, const struct csv_row *row)
{
    window->size += (size_t)(window->text - row->text);
    window->text = row->text;
    window->line = row->line;
}

/* Sets `is_skipped` for the latest row. */
static enum status find_role(struct csv *csv, struct window *window)
{
    const struct csv_row *row = &csv->row;
    const enum csv_total choice = csv->options.choices.total;
    csv->is_skipped = repeats_header(csv, row);
    csv->is_part_padded = csv->is_skipped ? is_padded(row) : csv->is_part_padded;
    if (csv->is_skipped || choice == TOTAL_KEEP) {
        csv_totals_finish(&csv->totals);
        return STATUS_OK;
    }
    enum total_verdict verdict = csv_totals_judge(&csv->totals, row, choice == TOTAL_SKIP);
    verdict = csv->columns.count > 1 && csv_looks_like_total(row) ? TOTAL_LIKELY : verdict;
    enum status status =
        verdict == TOTAL_UNLIKELY ? STATUS_NOT_FOUND : find_end_of_table(csv, *window);
    if (status == STATUS_RETRY) {
        put_back(window, row);
        return status;
    }
    csv_totals_add(&csv->totals, row);
    csv->is_skipped = status == STATUS_OK && verdict == TOTAL_LIKELY;
    csv->last_line = csv->is_skipped ? 0 : row->line;
    if (status == STATUS_OK && verdict == TOTAL_DISPUTED) {
        doubt(csv, row->line,
              "the last row \"%s\" looks like a total, but does not have the sums of the rows "
              "above; remove it, or give --total keep if it is data",
              leat_utf8_excerpt(row->text, row->size).text);
    } else if (csv->is_skipped && choice == TOTAL_UNKNOWN) {
        doubt(
            csv, row->line,
            "the last row \"%s\" looks like a total; give --total skip to leave it out, or --total "
            "keep if it is data",
            leat_utf8_excerpt(row->text, row->size).text);
    }
    return STATUS_OK;
}

/* ---- The input ---- */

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
        csv->columns = (struct csv_columns){&csv->options, csv->layout.separator};
    }
    return status;
}

/* Reads up to the end of the header. The limit includes what stands above the header, because the
 * layout was found within that much text. */
static enum status read_head(struct csv *csv, struct window *window, struct error *error)
{
    while (!csv->has_head) {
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
        bool is_data = !has_own_header(csv);
        TRY(is_data && csv->columns.count == 0
                ? csv_columns_add_given(&csv->columns, row.line, error)
                : STATUS_OK);
        csv->has_head = row.filled > 0 &&
                        (csv->titles == csv->layout.titles || row.count == csv->columns.count);
        if (csv->has_head && is_data) {
            put_back(window, &row);
        }
        if (csv->has_head) {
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
    return row->filled == 0 &&
           !(csv->columns.count == 1 && row->count == 1 && row->cells[0].quoted);
}

static enum status refuse_doubt(const struct csv *csv, struct error *error)
{
    *error = csv->doubt;
    return STATUS_BAD_RECORD;
}

/* Reads the next row that is not blank, and is a record unless all rows are wanted. A total with
   another count of cells is none of those either. */
static enum status read_row(struct csv *csv, struct window *window, struct error *error)
{
    bool gives_all = csv->options.gives_all_rows;
    for (;;) {
        TRY(csv_rows_next(csv->rows, window, &csv->row, error));
        if (is_blank(csv, &csv->row)) {
            continue;
        }
        TRY(check_encoding(csv, &csv->row, error));
        TRY(find_role(csv, window));
        if (csv->has_doubt && !gives_all) {
            return refuse_doubt(csv, error);
        }
        if (!csv->is_skipped || (gives_all && csv->row.count == csv->columns.count)) {
            return check_cells(csv, error);
        }
    }
}

enum status csv_next(struct csv *csv, struct window *window, struct parsed *object,
                     struct error *error)
{
    TRY(csv->rows == NULL ? find_layout(csv, window, error) : STATUS_OK);
    TRY(read_head(csv, window, error));
    bool surveys = csv->options.survey != NULL && !csv->survey->is_complete;
    /* A doubt about the header lasts until a row is given with it. */
    csv->has_doubt = csv->has_doubt && !csv->has_given_row;
    csv->has_given_row = false;
    enum status status = read_row(csv, window, error);
    for (; surveys && status == STATUS_OK; status = read_row(csv, window, error)) {
        survey_row(csv);
        csv->surveyed_rows += !csv->is_skipped;
        csv->surveyed_size += csv->row.size;
        if (csv->survey->row_most != 0 && (csv->surveyed_rows >= csv->survey->row_most ||
                                           csv->surveyed_size >= csv->survey->size_most)) {
            return STATUS_NOT_FOUND;
        }
    }
    if (status == STATUS_NOT_FOUND) {
        warn_at_end(csv);
        return csv->has_doubt && !surveys ? refuse_doubt(csv, error) : status;
    }
    TRY(status);
    if (csv->is_header_open && !csv->is_skipped) {
        csv->is_header_open = false;
        doubt_first_record(csv);
    }
    *object = (struct parsed){make_object(csv), csv->row.line};
    csv->has_given_row = true;
    return csv->has_doubt && !csv->options.gives_all_rows ? refuse_doubt(csv, error) : STATUS_OK;
}

bool csv_is_skipped(const struct csv *csv)
{
    return csv->is_skipped;
}

const struct error *csv_doubt(const struct csv *csv)
{
    return csv->has_doubt ? &csv->doubt : NULL;
}
