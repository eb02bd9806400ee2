/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input/csv_names.h"

#include "base/try.h"
#include "cli/input/csv_survey.h"
#include "record/ascii.h"
#include "record/utf8.h"

#include <locale.h>
#include <stdlib.h>
#include <wctype.h>

enum { FIRST_YEAR = 1800, LAST_YEAR = 2200, YEARS_APART = 10 };

/* Whether the text begins like 2024-05-01, 1.5.2024 or 5/1/24. */
static bool begins_with_date(struct bytes text)
{
    const char *end = (const char *)text.data + text.size;
    const char *first = ascii_skip_digits(text.data, end);
    if (first == text.data || first == end || (*first != '-' && *first != '.' && *first != '/')) {
        return false;
    }
    const char *second = ascii_skip_digits(first + 1, end);
    return second > first + 1 && second < end && *second == *first &&
           ascii_count_digits(second + 1, end) > 0;
}

/* Returns 0 if the text is no year. */
static int year_of(struct bytes text)
{
    const char *at = text.data;
    int year = 0;
    for (size_t i = 0; text.size == 4 && i < 4 && ascii_count_digits(at, at + 4) == 4; i++) {
        year = 10 * year + at[i] - '0';
    }
    return year >= FIRST_YEAR && year <= LAST_YEAR ? year : 0;
}

bool csv_is_year(struct bytes text)
{
    return year_of(text) != 0;
}

static bool has_run_of_years(const struct csv_row *row)
{
    for (size_t i = 2; i < row->count; i++) {
        int year = year_of(csv_cell_trimmed(row, i));
        if (year != 0 && abs(year - year_of(csv_cell_trimmed(row, i - 1))) <= YEARS_APART) {
            return true;
        }
    }
    return false;
}

bool csv_looks_like_data(const struct csv_row *row)
{
    bool years_are_names = has_run_of_years(row);
    for (size_t i = 0; i < row->count; i++) {
        const struct bytes name = csv_cell_trimmed(row, i);
        const char *at = name.data;
        if (name.size > 0 && !(years_are_names && i > 0 && csv_is_year(name)) &&
            (numeral_of(name) != NUMERAL_NONE || begins_with_date(name) ||
             ascii_count_digits(at, at + name.size) == name.size)) {
            return true;
        }
    }
    return false;
}

static struct bytes label_of(const struct csv_row *row)
{
    struct bytes cell = {0};
    for (size_t i = 0; i < row->filled && cell.size == 0; i++) {
        cell = csv_cell_trimmed(row, i);
    }
    return cell;
}

bool csv_mentions_total(const struct csv_row *row)
{
    static const char *const stems[] = {"total", "sum", "gesamt"};
    const struct bytes label = label_of(row);
    for (size_t i = 0; i < sizeof stems / sizeof *stems; i++) {
        size_t size = strlen(stems[i]);
        for (size_t at = 0; at + size <= label.size; at++) {
            const char *part = (const char *)label.data + at;
            if ((*part | ' ') == *stems[i] && csv_is_word((struct bytes){part, size}, stems[i])) {
                return true;
            }
        }
    }
    return false;
}

bool csv_looks_like_total(const struct csv_row *row)
{
    static const char *const words[] = {"total", "totals", "grand total", "sum",
                                        "summe", "gesamt", "gesamtsumme"};
    struct bytes cell = label_of(row);
    if (cell.size == 0 || !ascii_is_letter(*(const char *)cell.data)) {
        return false;
    }
    cell.size -= ((const char *)cell.data)[cell.size - 1] == ':';
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (csv_is_word(cell, words[i])) {
            return true;
        }
    }
    return false;
}

char *csv_fold_name(const char *name)
{
    enum { NO_BREAK_SPACE = 0xa0, EN_DASH = 0x2013 };
    locale_t unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    AUTO(buffer_finish) struct buffer folded = {0};
    const uint8_t *at = (const uint8_t *)name;
    for (size_t left = strlen(name), size; left > 0; at += size, left -= size) {
        uint32_t point = *at;
        size = leat_utf8_decode(at, left, &point);
        size = size == 0 ? 1 : size;
        if (point != ' ' && point != '-' && point != '_' && point != NO_BREAK_SPACE &&
            point != EN_DASH) {
            buffer_format(&folded, "%x ",
                          unicode != (locale_t)0 ? towlower_l(point, unicode) : towlower(point));
        }
    }
    if (unicode != (locale_t)0) {
        freelocale(unicode);
    }
    return memory_text(buffer_text(&folded));
}
