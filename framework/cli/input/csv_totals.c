/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input/csv_totals.h"

#include "cli/input/csv_names.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The notation may not be known yet, so each column is summed with both decimal signs. */
enum { BY_POINT, BY_COMMA, READINGS };

/* Each point of evidence makes chance about ten times less likely. */
enum { EVIDENCE_NEEDED = 3, DIGITS_MOST = 18 };

struct amount {
    uint64_t digits; /* It is 0 for a cell that is no number. */
    double value[READINGS];
    double unit[READINGS]; /* This is the worth of the last digit. */
};

struct column_sum {
    struct amount latest;
    double sum[READINGS], first[READINGS];
    uint64_t terms; /* Zeros do not count. */
    bool has_negative;
};

/* Blanks, apostrophes and signs of currencies are passed over. */
static void read_amount(struct bytes text, struct amount *amount)
{
    const char *end = (const char *)text.data + text.size;
    uint64_t digits = 0;
    int count = 0;
    double sign = 1, unit[READINGS] = {1, 1}, step[READINGS] = {1, 1};
    amount->digits = 0;
    for (const char *at = text.data; at < end; at++) {
        if (*at >= '0' && *at <= '9' && count++ < DIGITS_MOST) {
            digits = 10 * digits + (uint64_t)(*at - '0');
            unit[BY_POINT] *= step[BY_POINT];
            unit[BY_COMMA] *= step[BY_COMMA];
        } else if (*at == '.' || *at == ',') {
            step[*at == '.' ? BY_POINT : BY_COMMA] = 0.1;
        } else if (*at == '-' && count == 0) {
            sign = -1;
        } else if ((uint8_t)*at < 0x80 && *at != ' ' && *at != '\'' && *at != '$') {
            return;
        }
    }
    double whole = sign * (double)digits;
    *amount = (struct amount){
        digits, {whole * unit[BY_POINT], whole * unit[BY_COMMA]}, {unit[BY_POINT], unit[BY_COMMA]}};
}

/* A spreadsheet adds the fractions before it rounds them. */
static bool is_sum(const struct column_sum *column, int reading)
{
    double sum = column->sum[reading], unit = column->latest.unit[reading];
    double off = fabs(column->latest.value[reading] - sum);
    return off <= fabs(sum) * 1e-13 ||
           (unit < 1 && off <= fabs(sum) / 1000 && off <= unit * (double)(column->terms + 1) / 2);
}

/* Each significant digit of a sum is evidence, and so is each term past the second, unless terms
   may cancel each other. Steps such as 125, 250, 375 are none. */
static int64_t weigh(const struct column_sum *column, int reading)
{
    double first = column->first[reading];
    if (column->terms < 2 ||
        (column->terms == 2 && fabs(column->sum[reading] - 3 * first) <= fabs(first) * 1e-9)) {
        return 0;
    }
    int64_t evidence = column->has_negative ? 0 : (int64_t)column->terms - 2;
    bool is_significant = false;
    for (uint64_t rest = column->latest.digits; rest > 0; rest /= 10) {
        is_significant |= rest % 10 != 0;
        evidence += is_significant;
    }
    return evidence;
}

static bool has_label_of_total(const struct csv_totals *totals, const struct csv_row *row)
{
    return csv_mentions_total(row) || (!totals->lacks_label && csv_cell_trimmed(row, 0).size == 0);
}

enum total_verdict csv_totals_judge(struct csv_totals *totals, const struct csv_row *row,
                                    bool is_expected)
{
    if (totals->columns == NULL) {
        totals->columns = memory_allocate(row->count * sizeof *totals->columns);
        totals->count = row->count;
    }
    int64_t evidence = 0;
    bool has_sum = false, has_real_sum = false, has_other = false, has_own_number = false;
    for (size_t i = 0; i < totals->count; i++) {
        struct column_sum *column = &totals->columns[i];
        const struct csv_cell *cell = &row->cells[i < row->count ? i : 0];
        read_amount((struct bytes){row->text + cell->begin, i < row->count ? cell->size : 0},
                    &column->latest);
        if (column->latest.digits == 0) {
            continue;
        }
        int reading = is_sum(column, BY_POINT) ? BY_POINT : BY_COMMA;
        bool fits = is_sum(column, reading);
        evidence += fits ? weigh(column, reading) : -1;
        has_sum |= fits;
        has_real_sum |= fits && column->terms > 1;
        has_other |= !fits;
        has_own_number |= !fits && i == 0 && column->terms > 0; /* It has an id or a year. */
    }
    if (has_real_sum && has_label_of_total(totals, row)) {
        return TOTAL_LIKELY;
    }
    if (!has_own_number &&
        (is_expected ? has_real_sum || (has_sum && !has_other) : evidence >= EVIDENCE_NEEDED)) {
        return TOTAL_LIKELY;
    }
    return is_expected && has_label_of_total(totals, row) ? TOTAL_DISPUTED : TOTAL_UNLIKELY;
}

void csv_totals_add(struct csv_totals *totals, const struct csv_row *row)
{
    totals->lacks_label |= csv_cell_trimmed(row, 0).size == 0;
    for (size_t i = 0; i < totals->count; i++) {
        struct column_sum *column = &totals->columns[i];
        if (column->latest.digits == 0) {
            continue;
        }
        if (column->terms++ == 0) {
            memcpy(column->first, column->latest.value, sizeof column->first);
        }
        column->sum[BY_POINT] += column->latest.value[BY_POINT];
        column->sum[BY_COMMA] += column->latest.value[BY_COMMA];
        column->has_negative |= column->latest.value[BY_POINT] < 0;
    }
}

void csv_totals_finish(struct csv_totals *totals)
{
    free(totals->columns);
    *totals = (struct csv_totals){0};
}
