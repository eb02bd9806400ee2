/* SPDX-License-Identifier: Apache-2.0 */
/* Dates, times of day, durations and timestamps as JSON, down to nanoseconds. See walk.h. */
#include "codec/walk.h"

#include "record/json/number.h"
#include "record/time/time_calendar.h"
#include "record/time/time_text.h"

#include <inttypes.h>

enum { FIRST_DAY = -719162, END_DAY = 2932897 }; /* 0001-01-01 and 10000-01-01 */

static int64_t units_per_second(const struct type *type)
{
    return type->scale == 3 ? 1000 : type->scale == 6 ? 1000000 : 1000000000;
}

static bool is_clock(const struct type *type)
{
    return type->logical == LOGICAL_TIME || type->logical == LOGICAL_DURATION;
}

static bool has_text(const struct type *type, __int128 stored)
{
    if (type->logical == LOGICAL_DATE) {
        return stored >= FIRST_DAY && stored < END_DAY;
    }
    __int128 day = CALENDAR_DAY_S * units_per_second(type);
    if (is_clock(type)) {
        return stored >= 0 && stored < day;
    }
    return stored >= FIRST_DAY * day && stored < END_DAY * day;
}

/* ---- Infinity ---- */

/* The numbers by which versions of Debezium send infinity. Of each sign the first is written. */
static const struct {
    enum type_logical logical;
    int scale; /* 0 is any. */
    int64_t stored;
    bool negative;
} infinities[] = {{LOGICAL_DATE, 0, 2146033979},
                  {LOGICAL_DATE, 0, -2147472692},
                  {LOGICAL_DATE, 0, -2147472691, true},
                  {LOGICAL_TIMESTAMP, 0, 9223372036825200000},
                  {LOGICAL_TIMESTAMP, 0, -9223372036832400000, true},
                  {LOGICAL_TIMESTAMP, 0, INT64_MAX},
                  {LOGICAL_TIMESTAMP, 0, INT64_MIN, true},
                  {LOGICAL_TIMESTAMP, 3, 9223372036825200},
                  {LOGICAL_TIMESTAMP, 3, -9223372036832400, true},
                  {LOGICAL_DURATION, 0, INT64_MAX},
                  {LOGICAL_DURATION, 0, INT64_MIN, true}};

enum { INFINITY_COUNT = sizeof infinities / sizeof *infinities };

static const char *infinity_text(const struct type *type, size_t index)
{
    bool fits = type->of_database && type->logical == infinities[index].logical &&
                (infinities[index].scale == 0 || infinities[index].scale == type->scale);
    return !fits ? NULL : infinities[index].negative ? "-infinity" : "infinity";
}

static bool print_infinity(struct walk *walk, const struct type *type, __int128 stored)
{
    for (size_t i = 0; i < INFINITY_COUNT; i++) {
        if (stored == infinities[i].stored && infinity_text(type, i) != NULL) {
            buffer_format(&walk->out, "\"%s\"", infinity_text(type, i));
            return true;
        }
    }
    return false;
}

static bool parse_infinity(leat_bytes text, const struct type *type, __int128 *stored)
{
    for (size_t i = 0; i < INFINITY_COUNT; i++) {
        if (infinity_text(type, i) != NULL && leat_bytes_are(text, infinity_text(type, i))) {
            *stored = infinities[i].stored;
            return true;
        }
    }
    return false;
}

/* ---- Printing ---- */

static inline char *write_pair(char *at, uint32_t number, char behind)
{
    at[0] = (char)('0' + number / 10);
    at[1] = (char)('0' + number % 10);
    at[2] = behind;
    return at + 3;
}

/* The years here begin in March, so that the leap day is their last. */
static char *write_date(char *at, int64_t since_1970)
{
    uint32_t days = (uint32_t)(since_1970 + 719468);
    uint32_t century = (4 * days + 3) / 146097;
    uint32_t of_century = (4 * days + 3) % 146097 / 4;
    uint32_t of_year = (4 * of_century + 3) % 1461 / 4;
    uint32_t month = (5 * of_year + 2) / 153;
    uint32_t year = 100 * century + (4 * of_century + 3) / 1461 + (month >= 10);
    at = write_pair(at, year / 100, 0) - 1;
    at = write_pair(at, year % 100, '-');
    at = write_pair(at, month >= 10 ? month - 9 : month + 3, '-');
    return write_pair(at, of_year - (153 * month + 2) / 5 + 1, 'T');
}

static void print_seconds(struct walk *walk, const struct type *type, int64_t seconds,
                          uint32_t fraction)
{
    enum { ROOM = 40 };
    char *start = (char *)extend(&walk->out, ROOM);
    char *at = start;
    *at++ = '"';
    int64_t day = calendar_divide(seconds, CALENDAR_DAY_S);
    uint32_t of_day = (uint32_t)(seconds - day * CALENDAR_DAY_S);
    at = is_clock(type) ? at : write_date(at, day);
    if (type->logical != LOGICAL_DATE) {
        at = write_pair(at, of_day / CALENDAR_HOUR_S, ':');
        at = write_pair(at, of_day / 60 % 60, ':');
        at = write_pair(at, of_day % 60, '.');
        for (int i = type->scale; i > 0; i -= 3, fraction /= 1000) {
            (void)write_pair(at + i - 3, fraction % 1000 / 10, (char)('0' + fraction % 10));
        }
        at += type->scale;
        *at++ = 'Z';
        at += type->logical == LOGICAL_TIMESTAMP;
    }
    at[-1] = '"';
    walk->out.size -= (size_t)(start + ROOM - at);
}

/* PostgreSQL's interval and MySQL's TIME both read a sign and any number of hours. */
static void print_hours(struct walk *walk, const struct type *type, int64_t stored)
{
    uint64_t units = stored < 0 ? -(uint64_t)stored : (uint64_t)stored;
    uint64_t unit = (uint64_t)units_per_second(type);
    uint64_t seconds = units / unit;
    buffer_format(&walk->out, "\"%s%02" PRIu64 ":%02d:%02d.%0*" PRIu64 "\"", stored < 0 ? "-" : "",
                  seconds / CALENDAR_HOUR_S, (int)(seconds / 60 % 60), (int)(seconds % 60),
                  type->scale, units % unit);
}

void print_time(struct walk *walk, const struct type *type, __int128 stored)
{
    bool usual = has_text(type, stored);
    /* In nanoseconds, the numbers for infinity lie within the years that have a text. */
    if ((!usual || type->scale == 9) && print_infinity(walk, type, stored)) {
        return;
    }
    if (!usual && type->of_database && is_clock(type)) {
        print_hours(walk, type, (int64_t)stored);
    } else if (!usual) {
        put_byte(walk, '"');
        print_whole(walk, stored);
        put_byte(walk, '"');
    } else if (type->logical == LOGICAL_DATE) {
        print_seconds(walk, type, (int64_t)stored * CALENDAR_DAY_S, 0);
    } else {
        int64_t unit = units_per_second(type);
        int64_t seconds =
            stored == (int64_t)stored ? (int64_t)stored / unit : (int64_t)(stored / unit);
        int64_t rest = (int64_t)(stored - (__int128)seconds * unit);
        print_seconds(walk, type, seconds - (rest < 0), (uint32_t)(rest < 0 ? rest + unit : rest));
    }
}

/* ---- Parsing ---- */

static bool take_date(struct time_text *text, int64_t *days)
{
    int year = 0;
    int month = 0;
    int day = 0;
    if (!text_take_digits(text, 4, 4, &year) || !text_take(text, '-') ||
        !text_take_digits(text, 2, 2, &month) || !text_take(text, '-') ||
        !text_take_digits(text, 2, 2, &day) || month < 1 || month > 12 || day < 1) {
        return false;
    }
    *days = calendar_day(year, month, day);
    return *days < calendar_day(year, month + 1, 1);
}

/* Takes what follows the hours, in the type's units. Finer parts are cut off. */
static bool take_minutes(struct time_text *text, const struct type *type, bool strict,
                         int64_t *units)
{
    int minute = 0;
    int second = 0;
    if (!text_take(text, ':') || !text_take_digits(text, 2, 2, &minute) || !text_take(text, ':') ||
        !text_take_digits(text, 2, 2, &second) || minute > 59 || second > 60) {
        return false;
    }
    /* A leap second counts as the second before it, as in Java. */
    *units = minute * 60 + (second == 60 ? 59 : second);
    bool point = text_take(text, '.');
    int places = 0;
    for (; point && ascii_is_digit(text_peek(text, 0)); text->at++) {
        *units = places++ < type->scale ? *units * 10 + (*text->at - '0') : *units;
    }
    for (int i = places; i < type->scale; i++) {
        *units *= 10;
    }
    return strict ? places == type->scale : point == (places > 0);
}

static bool take_clock(struct time_text *text, const struct type *type, bool strict, int64_t *units)
{
    int hour = 0;
    if (!text_take_digits(text, 2, 2, &hour) || hour > 23 ||
        !take_minutes(text, type, strict, units)) {
        return false;
    }
    *units += (int64_t)hour * CALENDAR_HOUR_S * units_per_second(type);
    return true;
}

/* Takes what print_hours writes. */
static bool take_hours(struct time_text *text, const struct type *type, bool strict,
                       __int128 *stored)
{
    bool negative = text_take(text, '-');
    int64_t hours = 0;
    int count = 0;
    for (; count < 12 && ascii_is_digit(text_peek(text, 0)); count++) {
        hours = hours * 10 + (*text->at++ - '0');
    }
    int64_t units = 0;
    if (count < 2 || !take_minutes(text, type, strict, &units)) {
        return false;
    }
    *stored = (__int128)hours * CALENDAR_HOUR_S * units_per_second(type) + units;
    *stored = negative ? -*stored : *stored;
    return true;
}

static bool take_timestamp(struct time_text *text, const struct type *type, bool strict,
                           __int128 *stored)
{
    int64_t day = 0;
    int64_t units = 0;
    if (!take_date(text, &day) ||
        !(text_take(text, 'T') || (!strict && (text_take(text, 't') || text_take(text, ' ')))) ||
        !take_clock(text, type, strict, &units)) {
        return false;
    }
    int offset_s = 0;
    bool local = type->logical == LOGICAL_LOCAL_TIMESTAMP;
    bool zoned = text_take(text, 'Z') || (!strict && leat_text_take_offset(text, &offset_s));
    *stored = (__int128)(day * CALENDAR_DAY_S - offset_s) * units_per_second(type) + units;
    return local ? !(strict && zoned) : zoned;
}

static bool take_time(struct time_text *text, const struct type *type, bool strict,
                      __int128 *stored)
{
    if (type->logical != LOGICAL_DATE && !is_clock(type)) {
        return take_timestamp(text, type, strict, stored);
    }
    if (type->of_database && is_clock(type)) {
        return take_hours(text, type, strict, stored);
    }
    int64_t number = 0;
    bool taken = type->logical == LOGICAL_DATE ? take_date(text, &number)
                                               : take_clock(text, type, strict, &number);
    *stored = number;
    return taken;
}

/* Reads a time without an offset, or a date as its midnight. */
static bool parse_as_utc(leat_bytes text, const struct type *type, __int128 *stored)
{
    struct time_text cursor = {text.data, (const char *)text.data + text.size};
    int64_t day = 0;
    int64_t units = 0;
    if (!take_date(&cursor, &day) || ((text_take(&cursor, 'T') || text_take(&cursor, ' ')) &&
                                      !take_clock(&cursor, type, false, &units))) {
        return false;
    }
    *stored = (__int128)day * CALENDAR_DAY_S * units_per_second(type) + units;
    return cursor.at == cursor.end;
}

/* Converts milliseconds to the type's units, and rounds down. */
static bool from_milliseconds(leat_bytes number, const struct type *type, __int128 *stored)
{
    int64_t units = 0;
    bool fits = leat_json_integer(number, type->scale - 3, &units, NULL);
    *stored = units;
    /* Protobuf's timestamp is wider than 64 bits. */
    return fits || leat_number_round(number, type->scale - 3, stored) <= LEAT_NUMBER_COARSE;
}

/* Such a number most likely counts the type's own finer unit. A day's margin lets the end of the
   year 9999 pass in every zone, as it stands for "never". */
static bool check_years(struct walk *walk, const struct type *type, leat_bytes number,
                        __int128 stored)
{
    __int128 day = CALENDAR_DAY_S * units_per_second(type);
    return type->scale == 3 || (stored >= (FIRST_DAY - 1) * day && stored < (END_DAY + 1) * day) ||
           walk_fail(walk,
                     "the number %.*s counts as milliseconds, and so is out of the range of the "
                     "years 1 to 9999; divide microseconds by 1000.0, or give the time as text",
                     number.size < 40 ? (int)number.size : 40, (const char *)number.data);
}

bool parse_time(struct walk *walk, const struct type *type, const leat_json_field *value,
                __int128 *stored)
{
    leat_bytes text = value->text;
    if (value->kind == LEAT_JSON_STRING) {
        (void)parse_string(walk, value, &text);
        struct time_text cursor = {text.data, (const char *)text.data + text.size};
        if (take_time(&cursor, type, walk->strict, stored) && cursor.at == cursor.end) {
            return true;
        }
        if (walk->utc && !walk->strict && type->logical == LOGICAL_TIMESTAMP &&
            parse_as_utc(text, type, stored)) {
            return true;
        }
        if (leat_json_is_number(text) && leat_number_round(text, 0, stored) == LEAT_NUMBER_EXACT &&
            !has_text(type, *stored)) {
            return true;
        }
        if (parse_infinity(text, type, stored)) {
            return true;
        }
    }
    /* Release 0.2.0 showed these types as numbers of their own unit, so jobs give them so. */
    bool counted = type->logical == LOGICAL_DURATION || (is_clock(type) && type->scale == 9);
    if (counted && !walk->strict && leat_json_is_number(text) &&
        leat_number_round(text, 0, stored) == LEAT_NUMBER_EXACT) {
        return true;
    }
    if (type->logical == LOGICAL_DATE) {
        return walk_expected(walk, "a date such as \"2024-05-01\"", value);
    }
    if (is_clock(type)) {
        return walk_expected(walk, "a time of day such as \"12:00:00.250\"", value);
    }
    if (!walk->strict && leat_json_is_number(text) && from_milliseconds(text, type, stored)) {
        return check_years(walk, type, text, *stored);
    }
    return walk_expected(walk, "a timestamp such as \"2024-05-01T12:00:00Z\", or milliseconds",
                         value);
}
