/* SPDX-License-Identifier: Apache-2.0 */
/* A conversion returns NULL if the value fits. Otherwise it returns the end of the message. */
#include "outlets/files/parquet/cell.h"

#include "record/extensions/time_zone.h"
#include "record/extensions/wording.h"
#include "record/time/time_date.h"
#include "record/utf8.h"

#include <float.h>
#include <locale.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DAY_US INT64_C(86400000000)
/* About 290,000 years. DuckDB takes the very ends of 64 bits for infinity, or refuses them. */
#define TIME_MOST_US INT64_C(9200000000000000000)
#define NO_ADVICE ""
#define CAST_ADVICE "; convert it with CAST in \"select\", or change the type"

static int64_t power_of_ten(int exponent)
{
    int64_t power = 1;
    while (exponent-- > 0) {
        power *= 10;
    }
    return power;
}

static leat_bytes json_of(const leat_json_field *field)
{
    size_t quote = field->kind == LEAT_JSON_STRING ? 1 : 0;
    return (leat_bytes){(const char *)field->text.data - quote, field->text.size + 2 * quote};
}

/* ---- Numbers ---- */

static const char *to_integer(const struct column *column, leat_bytes text, int64_t *integer)
{
    bool exact = false;
    if (!leat_json_integer(text, column->scale, integer, &exact)) {
        return NO_ADVICE;
    }
    int64_t bound = power_of_ten(column->precision);
    if (column->type == COLUMN_DECIMAL && (*integer >= bound || *integer <= -bound)) {
        return NO_ADVICE;
    }
    return exact ? NULL : "; round it in \"select\", or change the type";
}

/* Up to 15 digits and their power of ten are exact doubles, so one division rounds as strtod
 * does. */
static bool read_short_double(leat_bytes text, double *real)
{
    const char *at = text.data;
    int64_t digits = 0;
    size_t places = 0;
    if (text.size > DBL_DIG) {
        return false;
    }
    for (size_t i = *at == '-' ? 1 : 0; i < text.size; i++) {
        if (ascii_is_digit(at[i])) {
            digits = digits * 10 + (at[i] - '0');
        } else if (at[i] == '.') {
            places = text.size - i - 1;
        } else {
            return false;
        }
    }
    double magnitude = (double)digits / (double)power_of_ten((int)places);
    *real = *at == '-' ? -magnitude : magnitude;
    return true;
}

/* Counts the digits from the first to the last that is not zero. */
static int significant_digits(leat_bytes text)
{
    const char *at = text.data;
    int seen = 0;
    int count = 0;
    for (size_t i = 0; i < text.size && at[i] != 'e' && at[i] != 'E'; i++) {
        if (ascii_is_digit(at[i]) && (seen > 0 || at[i] != '0')) {
            seen += 1;
            count = at[i] == '0' ? count : seen;
        }
    }
    return count;
}

/* Whether a number would read back with other digits. Its last zeros do not count, because
 * JavaScript pads large doubles with them. */
static bool loses_digits(leat_bytes text, double real)
{
    enum { MOST_DIGITS = 767 }; /* No double has more. */
    int digits = significant_digits(text);
    if (digits == 0 || (digits <= DBL_DIG && isnormal(real))) {
        return false;
    }
    if (digits > MOST_DIGITS) {
        return true;
    }
    char printed[MOST_DIGITS + sizeof "-.e-308"];
    locale_t before = uselocale(newlocale(LC_ALL_MASK, "C", (locale_t)0));
    int size = snprintf(printed, sizeof printed, "%.*e", digits - 1, real);
    freelocale(uselocale(before));
    int order = 0;
    return !leat_json_compare(text, (leat_bytes){printed, (size_t)size}, &order) || order != 0;
}

/* The number lies within a valid object, so a character follows that ends it for strtod. */
static const char *to_double(const struct column *column, leat_bytes text, double *real)
{
    if (read_short_double(text, real)) {
        return NULL;
    }
    locale_t plain = newlocale(LC_ALL_MASK, "C", (locale_t)0); /* This locale needs no memory. */
    *real = strtod_l(text.data, NULL, plain);
    freelocale(plain);
    int sign = 0;
    bool vanished = *real == 0 && leat_json_compare(text, (leat_bytes){"0", 1}, &sign) && sign != 0;
    if (vanished || isinf(*real)) {
        return NO_ADVICE;
    }
    return column->rounds || !loses_digits(text, *real)
               ? NULL
               : "; it would lose digits, so choose long, decimal or json to keep them, or "
                 "double(round) for the nearest double";
}

/* ---- Times ---- */

static const char *number_to_us(const struct column *column, leat_bytes text, int64_t *us)
{
    static const int places[] = {
        [UNIT_S] = 6, [UNIT_MS] = 3, [UNIT_US] = 0, [UNIT_NS] = -3, [UNIT_DAYS] = 0};
    if (column->unit == UNIT_NONE) {
        return column->type == COLUMN_DATE
                   ? "; name the unit of a number, as in date(days) or date(ms)"
                   : "; name the unit of a number, as in timestamp(ms)";
    }
    bool exact = false;
    if (!leat_json_integer(text, places[column->unit], us, &exact) ||
        __builtin_mul_overflow(*us, column->unit == UNIT_DAYS ? DAY_US : 1, us) ||
        *us > TIME_MOST_US || *us < -TIME_MOST_US) {
        return NO_ADVICE;
    }
    return exact ? NULL : "; it would lose digits, so round it in \"select\"";
}

static const char *text_to_us(leat_context *ctx, const struct column *column, leat_bytes text,
                              int64_t *us)
{
    static const char form[] = "; expected ISO 8601, as in 2024-05-01 or 2024-05-01T12:00:00Z";
    struct date date;
    if (text.size == 0 ||
        !leat_date_read_standard((struct time_text){text.data, (const char *)text.data + text.size},
                                 &date)) {
        return form;
    }
    if (column->type == COLUMN_DATE) { /* A date is the day that is written, in whatever zone. */
        date.has_offset = true;
        date.offset_s = 0;
    }
    int64_t ms = 0;
    leat_time_result result =
        leat_date_instant(&date, date.has_offset ? NULL : leat_time_zone(ctx).rules, &ms);
    if (result != LEAT_TIME_DATE) {
        return result == LEAT_TIME_NEEDS_ZONE
                   ? "; it needs a zone, so give the job a time_zone, or if it is UTC, write "
                     "CAST(NAME AS TIMESTAMPTZ) in \"select\""
                   : form;
    }
    *us = ms * 1000 + date.us % 1000;
    return date.finer_than_us ? "; it has digits below a microsecond, which CAST(NAME AS "
                                "TIMESTAMPTZ) in \"select\" removes"
                              : NULL;
}

static const char *to_time(leat_context *ctx, const struct column *column,
                           const leat_json_field *field, int64_t *time)
{
    const char *wrong = NO_ADVICE;
    if (field->kind == LEAT_JSON_NUMBER) {
        wrong = number_to_us(column, field->text, time);
    } else if (field->kind == LEAT_JSON_STRING) {
        wrong = text_to_us(ctx, column, leat_json_bytes(ctx, field), time);
    }
    if (wrong != NULL || column->type == COLUMN_TIMESTAMP) {
        return wrong;
    }
    if (*time % DAY_US != 0) {
        return "; it has a time of day, so choose timestamp, or take its date in \"select\"";
    }
    *time /= DAY_US;
    return NULL;
}

/* ---- Any type ---- */

static const char *to_text(leat_bytes text, struct cell *cell)
{
    cell->text = text.data;
    cell->size = (uint32_t)text.size;
    return NULL;
}

static const char *convert(leat_context *ctx, const struct column *column,
                           const leat_json_field *field, struct cell *cell)
{
    leat_json_kind kind = field->kind;
    if (kind == LEAT_JSON_OBJECT || kind == LEAT_JSON_ARRAY) {
        return column->type == COLUMN_JSON || column->type == COLUMN_TEXT
                   ? to_text(field->text, cell)
                   : "; choose json, or take its parts in \"select\"";
    }
    bool is_boolean = kind == LEAT_JSON_TRUE || kind == LEAT_JSON_FALSE;
    bool is_number = is_boolean || kind == LEAT_JSON_NUMBER;
    leat_bytes digits =
        is_boolean ? (leat_bytes){kind == LEAT_JSON_TRUE ? "1" : "0", 1} : field->text;
    switch (column->type) {
    case COLUMN_BOOLEAN:
        cell->integer = kind == LEAT_JSON_TRUE ? 1 : 0;
        return is_boolean ? NULL : CAST_ADVICE;
    case COLUMN_LONG:
    case COLUMN_DECIMAL:
        return is_number ? to_integer(column, digits, &cell->integer) : CAST_ADVICE;
    case COLUMN_DOUBLE:
        return is_number ? to_double(column, digits, &cell->real) : CAST_ADVICE;
    case COLUMN_TEXT:
        return kind == LEAT_JSON_STRING ? to_text(leat_json_bytes(ctx, field), cell) : CAST_ADVICE;
    case COLUMN_JSON:
        return to_text(json_of(field), cell);
    default:
        return to_time(ctx, column, field, &cell->integer);
    }
}

leat_status cell_convert(leat_context *ctx, const struct column *column,
                         const leat_json_field *field, struct cell *cell)
{
    const char *wrong = convert(ctx, column, field, cell);
    if (wrong == NULL) {
        return LEAT_OK;
    }
    leat_bytes json = json_of(field);
    /* A job in SQL has a view in the place of that key. */
    static const char key[] = "\"select\"";
    const char *place = leat_wording(ctx) == NULL ? NULL : strstr(wrong, key);
    return leat_fail(ctx, LEAT_ERR_RECORD, "column \"%s\": %s does not fit %s%.*s%s%s",
                     column->name, leat_utf8_excerpt(json.data, json.size).text, column->type_text,
                     (int)(place == NULL ? strlen(wrong) : (size_t)(place - wrong)), wrong,
                     place == NULL ? "" : "the view", place == NULL ? "" : place + strlen(key));
}
