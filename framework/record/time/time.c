/* SPDX-License-Identifier: Apache-2.0 */
/* Times: from a number, or from the parts of a date, to milliseconds since 1970. */
#include "leat/json.h"
#include "record/time/time_calendar.h"
#include "record/time/time_date.h"
#include "record/time/zone.h"

enum { ESCAPED_SIZE = 512 }; /* of a string with escapes; any date fits, were all of it escaped */

/* False if the calendar has no such day. */
static bool day_of(const struct date *date, int64_t *day)
{
    if (date->kind == DATE_MONTH) {
        if (date->month < 1 || date->month > 12 || date->day < 1) {
            return false;
        }
        *day = calendar_day(date->year, date->month, date->day);
        return date->day <= 28 || *day < calendar_day(date->year, date->month + 1, 1);
    }
    int64_t first = calendar_day(date->year, 1, 1);
    int64_t weeks = (date->week - 1) * INT64_C(7);
    if (date->kind == DATE_ISO_WEEK) {
        /* A week belongs to the year of its Thursday. */
        int64_t thursday = calendar_next_weekday(first, 4) + weeks;
        *day = calendar_next_weekday(thursday - 3, date->weekday);
        return calendar_year(thursday) == date->year;
    }
    if (date->kind == DATE_ORDINAL) {
        *day = first + date->day - 1;
    } else {
        int64_t start = calendar_next_weekday(first, date->kind == DATE_MONDAY_WEEK) + weeks;
        *day = calendar_next_weekday(start, date->weekday);
    }
    return calendar_year(*day) == date->year;
}

/* The zones of North America, which RFC 5322 defines for mail. Elsewhere CST may be China's. */
static bool mail_offset(leat_bytes abbreviation, int *offset_s)
{
    static const char *const names[] = {"edt", "est", "cdt", "cst", "mdt", "mst", "pdt", "pst"};
    for (int i = 0; i < 8 && abbreviation.size == 3; i++) {
        struct time_text text = {abbreviation.data, (const char *)abbreviation.data + 3};
        if (leat_text_take_word(&text, names[i])) {
            *offset_s = -(4 + (i + 1) / 2) * CALENDAR_HOUR_S;
            return true;
        }
    }
    return false;
}

static bool offset_of(const struct date *date, const leat_zone *zone, int64_t local_s,
                      int *offset_s)
{
    if (date->has_offset) {
        *offset_s = date->offset_s;
        return true;
    }
    if (zone != NULL && date->abbreviation.size == 0) {
        *offset_s = leat_zone_local_offset(zone, local_s);
        return true;
    }
    if (zone != NULL && leat_zone_named_offset(zone, local_s, date->abbreviation, offset_s)) {
        return true;
    }
    return date->mail && mail_offset(date->abbreviation, offset_s);
}

leat_time_result leat_date_instant(const struct date *date, const leat_zone *zone, int64_t *ms)
{
    if (date->kind == DATE_EPOCH) {
        *ms = date->epoch_s * 1000 + date->us / 1000;
        return LEAT_TIME_DATE;
    }
    int64_t day = 0;
    /* A leap second is read as the second behind it. */
    if (date->hour > 23 || date->minute > 59 || date->second > 60 || !day_of(date, &day)) {
        return LEAT_TIME_INVALID;
    }
    int64_t local_s = ((day * 24 + date->hour) * 60 + date->minute) * 60 + date->second;
    int offset_s = 0;
    if (!offset_of(date, zone, local_s, &offset_s)) {
        return LEAT_TIME_NEEDS_ZONE;
    }
    *ms = (local_s - offset_s) * 1000 + date->us / 1000;
    return LEAT_TIME_DATE;
}

static leat_time_result parse_number(leat_bytes text, leat_time_unit unit, int64_t *ms)
{
    int places = unit == LEAT_TIME_S    ? 3
                 : unit == LEAT_TIME_US ? -3
                 : unit == LEAT_TIME_NS ? -6
                                        : 0;
    const char *digits = text.data;
    if (text.size > 1 && digits[text.size - 1] == '.' && ascii_is_digit(digits[text.size - 2])) {
        text.size--; /* Some programs write a whole number as "12.". */
    }
    if (leat_json_integer(text, places, ms, NULL)) {
        return LEAT_TIME_NUMBER;
    }
    return leat_json_is_number(text) ? LEAT_TIME_OUT_OF_RANGE : LEAT_TIME_INVALID;
}

leat_time_result leat_time_parse(leat_bytes text, const leat_time_options *options, int64_t *ms)
{
    if (text.size == 0) {
        return LEAT_TIME_INVALID;
    }
    struct time_text cursor = {text.data, (const char *)text.data + text.size};
    struct date date;
    if (options->format != NULL) {
        leat_time_result result = LEAT_TIME_INVALID;
        if (leat_date_read_format(cursor, options->format, &date)) {
            result = leat_date_instant(&date, options->zone, ms);
        }
        if (result == LEAT_TIME_INVALID && options->unit != LEAT_TIME_NO_UNIT) {
            return parse_number(text, options->unit, ms);
        }
        return result;
    }
    /* Numbers come first, so 20240501 is no day. The commonest dates are spared the attempt. */
    if (text_peek(&cursor, 4) != '-' || text_peek(&cursor, 7) != '-') {
        leat_time_result result = parse_number(text, options->unit, ms);
        if (result != LEAT_TIME_INVALID) {
            return result;
        }
    }
    if (!leat_date_read_standard(cursor, &date)) {
        return LEAT_TIME_INVALID;
    }
    return leat_date_instant(&date, options->zone, ms);
}

leat_time_result leat_json_time(const leat_json_field *field, const leat_time_options *options,
                                int64_t *ms)
{
    if (field->kind != LEAT_JSON_NUMBER && field->kind != LEAT_JSON_STRING) {
        return LEAT_TIME_INVALID;
    }
    if (!field->escaped) {
        return leat_time_parse(field->text, options, ms);
    }
    char text[ESCAPED_SIZE];
    if (field->text.size > sizeof text) {
        return LEAT_TIME_INVALID;
    }
    return leat_time_parse((leat_bytes){text, leat_json_unescape(field->text, text)}, options, ms);
}
