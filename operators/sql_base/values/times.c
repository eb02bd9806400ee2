/* SPDX-License-Identifier: Apache-2.0 */
#include "times.h"

#include "calendar.h"
#include "record/time/time_text.h"

#include <math.h>

/* Takes 10:00, 10:00:00 or 10:00:00.25. What is finer than a microsecond is cut off. */
static bool take_clock(struct time_text *text, int64_t *time_us)
{
    int hour = 0, minute = 0, second = 0, us = 0;
    if (!text_take_digits(text, 1, 2, &hour) || !text_take(text, ':') ||
        !text_take_digits(text, 1, 2, &minute)) {
        return false;
    }
    if (text_take(text, ':')) {
        if (!text_take_digits(text, 1, 2, &second)) {
            return false;
        }
        if ((text_take(text, '.') || text_take(text, ',')) && !leat_text_take_fraction(text, &us)) {
            return false;
        }
    }
    *time_us += ((hour * 60 + minute) * 60 + second) * SQL_SECOND_US + us;
    return hour < 24 && minute < 60 && second <= 60;
}

static bool is_at_end(struct time_text *text)
{
    return text->at == text->end || (leat_text_take_blanks(text) && text->at == text->end);
}

bool sql_clock_read(leat_bytes text, int64_t *clock_us)
{
    struct time_text rest = {text.data, (const char *)text.data + text.size};
    *clock_us = 0;
    (void)leat_text_take_blanks(&rest);
    return take_clock(&rest, clock_us) && is_at_end(&rest);
}

/* This is stricter than leat_date_read_standard, since it decides whether any text is a time. */
bool sql_time_read(leat_bytes text, struct sql_value *time)
{
    struct time_text rest = {text.data, (const char *)text.data + text.size};
    int year = 0, month = 0, day = 0, offset = 0;
    (void)leat_text_take_blanks(&rest);
    if (!text_take_digits(&rest, 4, 4, &year)) {
        return false;
    }
    char separator = text_peek(&rest, 0) == '/' ? '/' : '-';
    if (!text_take(&rest, separator) || !text_take_digits(&rest, 1, 2, &month) ||
        !text_take(&rest, separator) || !text_take_digits(&rest, 1, 2, &day) ||
        !sql_date_exists(year, month, day)) {
        return false;
    }
    struct sql_value read = {KIND_DATE, .time_us = calendar_day(year, month, day) * SQL_DAY_US};
    if (!is_at_end(&rest)) {
        bool separated = rest.at[-1] == ' ' || text_take(&rest, 'T') || text_take(&rest, 't');
        if (!separated || !take_clock(&rest, &read.time_us)) {
            return false;
        }
        read.kind = KIND_TIMESTAMP;
    }
    if (!is_at_end(&rest) && leat_text_take_offset(&rest, &offset)) {
        read.kind = KIND_INSTANT;
        read.time_us -= offset * SQL_SECOND_US;
    }
    if (!is_at_end(&rest) || !sql_time_in_range(read.time_us)) {
        return false;
    }
    *time = read;
    return true;
}

bool sql_time_of_ms(const struct sql_value *number, struct sql_value *time)
{
    double ms = sql_double(number);
    /* 10^15 ms lie beyond the year 9999, and their microseconds still fit 64 bits. A number from
       10^9 to 10^10 is more likely a time from 2001 to 2286 in seconds than one of 1970 in ms. */
    if (fabs(ms) > 1e15 || (ms >= 1e9 && ms <= 1e10)) {
        return false;
    }
    int64_t whole = (int64_t)ms, time_us = whole * 1000 + llround((ms - (double)whole) * 1000);
    if (!sql_time_in_range(time_us)) {
        return false;
    }
    *time = (struct sql_value){KIND_INSTANT, .time_us = time_us};
    return true;
}

static inline char *write_pair(char *at, unsigned number)
{
    at[0] = (char)('0' + number / 10);
    at[1] = (char)('0' + number % 10);
    return at + 2;
}

static inline char *write_part(char *at, char separator, unsigned number)
{
    *at = separator;
    return write_pair(at + 1, number);
}

size_t sql_time_write(const struct sql_value *value, char text[SQL_TIME_SIZE])
{
    if (value->kind == KIND_INTERVAL) {
        return sql_interval_write(value->interval, text);
    }
    struct sql_date date = sql_date_of(value->time_us);
    char *at = write_pair(write_pair(text, (unsigned)date.year / 100), (unsigned)date.year % 100);
    at = write_part(write_part(at, '-', (unsigned)date.month), '-', (unsigned)date.day);
    if (value->kind == KIND_DATE) {
        return (size_t)(at - text);
    }
    unsigned seconds = (unsigned)(date.clock_us / SQL_SECOND_US);
    unsigned us = (unsigned)(date.clock_us % SQL_SECOND_US);
    at = write_part(write_part(at, 'T', seconds / 3600), ':', seconds / 60 % 60);
    at = write_part(at, ':', seconds % 60);
    if (us != 0) {
        at = write_pair(write_pair(write_part(at, '.', us / 10000), us / 100 % 100), us % 100);
        at -= us % 1000 == 0 ? 3 : 0;
    }
    if (value->kind == KIND_INSTANT) {
        *at++ = 'Z';
    }
    return (size_t)(at - text);
}

bool sql_time_add(struct sql_value *time, struct sql_interval interval)
{
    __int128 sum = time->time_us;
    if (interval.months != 0) {
        struct sql_date date = sql_date_of(time->time_us);
        int64_t months = date.year * INT64_C(12) + date.month - 1 + interval.months;
        int64_t year = calendar_divide(months, 12);
        int month = (int)(months - year * 12) + 1, last = sql_month_size(year, month);
        sum = calendar_day(year, month, date.day < last ? date.day : last);
        sum = sum * SQL_DAY_US + date.clock_us;
    }
    sum += (__int128)interval.days * SQL_DAY_US + interval.us;
    if (!sql_time_in_range(sum)) {
        return false;
    }
    time->kind = time->kind == KIND_DATE ? KIND_TIMESTAMP : time->kind;
    time->time_us = (int64_t)sum;
    return true;
}

static int64_t days_since_new_year(int64_t day)
{
    return day - calendar_day(calendar_year(day), 1, 1);
}

static int64_t week_number(int64_t day, char letter)
{
    int since_sunday = calendar_weekday(day), since_monday = (since_sunday + 6) % 7;
    int64_t thursday = day - since_monday + 3; /* An ISO week belongs to the year of this day. */
    switch (letter) {
    case 'w':
        return since_sunday;
    case 'u':
        return since_monday + 1;
    case 'N':
        return since_sunday + 1;
    case 'K':
        return days_since_new_year(day) / 7 + 1;
    case 'G':
        return calendar_year(thursday);
    case 'g':
        return calendar_year(thursday) % 100;
    case 'i':
        return days_since_new_year(thursday) / 7 * 7 + since_monday + 1;
    case 'V':
        return days_since_new_year(thursday) / 7 + 1;
    default:
        return (days_since_new_year(day) + 7 - (letter == 'U' ? since_sunday : since_monday)) / 7;
    }
}

int64_t sql_date_number(const struct sql_date *date, char letter)
{
    enum { JULIAN_DAY_OF_1970 = 2440588 };
    switch (letter) {
    case 'Y':
        return date->year;
    case 'y':
        return date->year % 100;
    case 'v':
        return date->year % 1000;
    case 'o':
        return date->year % 10;
    case 'x':
        return date->year / 10;
    case 'O':
        return (date->year + 99) / 100;
    case 'L':
        return (date->day + 6) / 7;
    case 'J':
        return date->epoch_day + JULIAN_DAY_OF_1970;
    case 'Q':
        return date->clock_us / SQL_SECOND_US;
    case 'q':
        return (date->month + 2) / 3;
    case 'm':
        return date->month;
    case 'd':
        return date->day;
    case 'j':
        return days_since_new_year(date->epoch_day) + 1;
    case 'H':
        return date->clock_us / SQL_HOUR_US;
    case 'I':
        return (date->clock_us / SQL_HOUR_US + 11) % 12 + 1;
    case 'M':
        return date->clock_us / SQL_MINUTE_US % 60;
    case 'S':
        return date->clock_us / SQL_SECOND_US % 60;
    case 's':
        return date->epoch_day * CALENDAR_DAY_S + date->clock_us / SQL_SECOND_US;
    default:
        return week_number(date->epoch_day, letter);
    }
}
