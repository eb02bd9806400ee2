/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each candidate separator splits a sample of rows. Under a candidate, the header is the first row
 * that fills more than its first cell, and the rows above it are titles. The candidate under which
 * most rows have the header's count of cells wins. Counting characters in the first line would fail
 * on titles, quoted cells and decimal commas.
 *
 * If no candidate finds a header, the file has one column and no titles.
 *
 * The guessing of a CSV's layout grows no further. A new doubt gets a message that names the
 * option.
 */
#include "cli/input/csv_layout.h"

#include "codec/csv_rows.h"
#include "leat/json.h"

enum { SAMPLE_ROWS = 100 };

struct fit {
    char separator;
    bool complete;  /* More text would not change the figures below. */
    bool broken;    /* The first row cannot be split. */
    size_t columns; /* of the header; 0 = none was found */
    size_t titles;
    uint64_t header_line;
    size_t matching;     /* rows with the header's count of cells, the header included */
    size_t ragged;       /* rows below the header with another count */
    size_t single;       /* rows below the header with only one cell */
    size_t stray_quotes; /* unquoted cells with a quote, as a wrong separator makes them */
};

struct csv_separator_name csv_separator_name(char separator)
{
    return separator == '\t' ? (struct csv_separator_name){"tab"}
                             : (struct csv_separator_name){{'\'', separator, '\''}};
}

/* Returns false if the candidate needs no further row. */
static bool count_row(struct fit *fit, const struct csv_row *row)
{
    if (fit->columns == 0 && row->filled == 1) {
        fit->titles++;
        return true;
    }
    if (fit->columns == 0) {
        /* "amount" above "12,5" is the header of one column, not a title above two columns. */
        struct bytes first = csv_cell_trimmed(row, 0);
        if (fit->titles > 0 && leat_json_is_number((leat_bytes){first.data, first.size})) {
            return false;
        }
        fit->columns = row->count;
        fit->header_line = row->line;
    }
    fit->matching += row->count == fit->columns ? 1 : 0;
    fit->ragged += row->count == fit->columns ? 0 : 1;
    fit->single += row->count == 1 ? 1 : 0;
    for (size_t i = 0; i < row->count; i++) {
        fit->stray_quotes += row->cells[i].has_quote && !row->cells[i].quoted ? 1 : 0;
    }
    return true;
}

static struct fit try_separator(struct window sample, char separator)
{
    struct fit fit = {.separator = separator};
    struct csv_rows *rows = csv_rows_create(separator);
    enum status status = STATUS_OK;
    for (size_t count = 0; count < SAMPLE_ROWS;) {
        struct csv_row row;
        struct error ignored; /* The parser meets it again if this separator wins. */
        status = csv_rows_next(rows, &sample, &row, &ignored);
        if (status != STATUS_OK || (row.filled > 0 && !count_row(&fit, &row))) {
            break;
        }
        count += row.filled > 0 ? 1 : 0;
    }
    csv_rows_destroy(rows);
    fit.complete = status != STATUS_RETRY;
    fit.broken = status == STATUS_BAD_RECORD && fit.titles == 0 && fit.columns == 0;
    /* One column, in which some cell happens to hold the separator, has no header in its middle. */
    if (fit.titles > 0 && fit.single >= fit.matching) {
        fit.columns = 0;
        fit.matching = 0;
    }
    return fit;
}

/* A wrong separator splits quoted cells of several lines into rows, of which many may match. */
static bool is_cleaner(const struct fit *a, const struct fit *b)
{
    bool fewer_quotes = a->stray_quotes < b->stray_quotes && a->titles <= b->titles;
    bool even = a->stray_quotes == 0 && b->ragged > 0 && a->titles < b->titles;
    return a->matching > 1 && a->ragged == 0 && (fewer_quotes || even);
}

/* Positive if `a` explains the sample better than `b`, and 0 if both do equally well. */
static int compare(const struct fit *a, const struct fit *b)
{
    if (is_cleaner(a, b) || is_cleaner(b, a)) {
        return is_cleaner(a, b) ? 1 : -1;
    }
    if (a->matching != b->matching) {
        return a->matching > b->matching ? 1 : -1;
    }
    if (a->titles != b->titles) {
        return a->titles < b->titles ? 1 : -1;
    }
    if (a->stray_quotes != b->stray_quotes) {
        return a->stray_quotes < b->stray_quotes ? 1 : -1;
    }
    return 0;
}

static enum status choose(const struct fit *fits, size_t count, bool tabs_expected,
                          struct csv_layout *layout, struct error *error)
{
    const struct fit *best = &fits[0];
    const struct fit *rival = NULL;
    for (const struct fit *fit = fits + 1; fit < fits + count; fit++) {
        int order = fit->columns == 0 ? -1 : compare(fit, best);
        if (order > 0) {
            best = fit;
            rival = NULL;
        } else if (order == 0 && fit->columns > best->columns) {
            rival = best;
            best = fit;
        } else if (order == 0 && (rival == NULL || fit->columns > rival->columns)) {
            rival = fit;
        }
    }
    /* The name of the file settles a tie. A comma in one column of a .tsv is text, too. */
    if (tabs_expected &&
        (compare(&fits[0], best) == 0 || (fits[0].columns == 0 && best->titles > 0))) {
        best = &fits[0];
        rival = NULL;
    }
    /* A header that is broken under its real separator must not pass as one column. */
    for (size_t i = 0; i < count && best->columns == 0 && !best->broken; i++) {
        best = fits[i].broken ? &fits[i] : best;
    }
    *layout = (struct csv_layout){.separator = best->separator,
                                  .titles = best->columns > 0 ? best->titles : 0};
    if (rival == NULL) {
        return STATUS_OK;
    }
    if (rival->columns == best->columns) {
        return line_error(error, best->header_line,
                          "both %s and %s could be the separator; name it with --separator",
                          csv_separator_name(best->separator).text,
                          csv_separator_name(rival->separator).text);
    }
    layout->rival = rival->separator;
    return STATUS_OK;
}

enum status csv_layout_find(const struct window *window, char separator, bool tabs_expected,
                            struct csv_layout *layout, struct error *error)
{
    const char given[] = {separator, 0};
    const char *candidates = tabs_expected ? "\t,;|" : ",;\t|";
    struct window sample = *window;
    bool full = sample.size > CSV_HEADER_MOST;
    if (full) {
        sample.size = CSV_HEADER_MOST;
        sample.ended = false;
    }
    struct fit fits[4] = {0};
    size_t count = 0;
    bool complete = true;
    bool confirmed = false;
    for (const char *at = separator != 0 ? given : candidates; *at != 0; at++) {
        const struct fit *fit = &fits[count];
        fits[count++] = try_separator(sample, *at);
        complete = complete && fit->complete;
        confirmed = confirmed || fit->matching > 1;
    }
    /* A slow pipe must not hold back its first rows until the sample is full. */
    if (!complete && !full && !(window->paused && confirmed)) {
        return STATUS_RETRY;
    }
    return choose(fits, count, tabs_expected, layout, error);
}
