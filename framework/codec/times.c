/* SPDX-License-Identifier: Apache-2.0 */
/* Dates, times of day and timestamps as JSON, down to nanoseconds. See walk.h. */
#include "codec/walk.h"

#include "record/number.h"
#include "record/time_calendar.h"
#include "record/time_text.h"

enum { FIRST_DAY = -719162, END_DAY = 2932897 }; /* 0001-01-01 and 10000-01-01 */

static int64_t units_per_second(const struct type *type)
{
    return type->scale == 3 ? 1000 : type->scale == 6 ? 1000000 : 1000000000;
}

static bool has_text(const struct type *type, __int128 stored)
{
    if (type->logical == LOGICAL_DATE) {
        return stored >= FIRST_DAY && stored < END_DAY;
    }
    __int128 day = CALENDAR_DAY_S * units_per_second(type);
    if (type->logical == LOGICAL_TIME) {
        return stored >= 0 && stored < day;
    }
    return stored >= FIRST_DAY * day && stored < END_DAY * day;
}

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
    at = type->logical == LOGICAL_TIME ? at : write_date(at, day);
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

void print_time(struct walk *walk, const struct type *type, __int128 stored)
{
    if (!has_text(type, stored)) {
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

/* Takes a time of day in the type's units. Finer parts are cut off. */
static bool take_clock(struct time_text *text, const struct type *type, bool strict, int64_t *units)
{
    int hour = 0;
    int minute = 0;
    int second = 0;
    if (!text_take_digits(text, 2, 2, &hour) || !text_take(text, ':') ||
        !text_take_digits(text, 2, 2, &minute) || !text_take(text, ':') ||
        !text_take_digits(text, 2, 2, &second) || hour > 23 || minute > 59 || second > 60) {
        return false;
    }
    /* A leap second counts as the second before it, as in Java. */
    *units = hour * CALENDAR_HOUR_S + minute * 60 + (second == 60 ? 59 : second);
    bool point = text_take(text, '.');
    int places = 0;
    for (; point && text_is_digit(text_peek(text, 0)); text->at++) {
        *units = places++ < type->scale ? *units * 10 + (*text->at - '0') : *units;
    }
    for (int i = places; i < type->scale; i++) {
        *units *= 10;
    }
    return strict ? places == type->scale : point == (places > 0);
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
    if (type->logical != LOGICAL_DATE && type->logical != LOGICAL_TIME) {
        return take_timestamp(text, type, strict, stored);
    }
    int64_t number = 0;
    bool taken = type->logical == LOGICAL_DATE ? take_date(text, &number)
                                               : take_clock(text, type, strict, &number);
    *stored = number;
    return taken;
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
        if (leat_json_is_number(text) && leat_number_round(text, 0, stored) == LEAT_NUMBER_EXACT &&
            !has_text(type, *stored)) {
            return true;
        }
    }
    if (type->logical == LOGICAL_DATE) {
        return walk_expected(walk, "a date such as \"2024-05-01\"", value);
    }
    if (type->logical == LOGICAL_TIME) {
        return walk_expected(walk, "a time of day such as \"12:00:00.250\"", value);
    }
    if (!walk->strict && leat_json_is_number(text) && from_milliseconds(text, type, stored)) {
        return check_years(walk, type, text, *stored);
    }
    return walk_expected(walk, "a timestamp such as \"2024-05-01T12:00:00Z\", or milliseconds",
                         value);
}
