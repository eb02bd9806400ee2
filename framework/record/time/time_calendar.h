/* SPDX-License-Identifier: Apache-2.0 */
/* The proleptic Gregorian calendar. A day is counted from 1970-01-01, and is negative before it. */
#ifndef LEAT_RECORD_TIME_CALENDAR_H
#define LEAT_RECORD_TIME_CALENDAR_H

#include <stdint.h>

enum { CALENDAR_HOUR_S = 3600, CALENDAR_DAY_S = 86400 };

/** Divides by a positive number and rounds down, also below zero. */
static inline int64_t calendar_divide(int64_t number, int64_t by)
{
    return number / by - (number % by < 0);
}

/** `month` is 1 to 13, where 13 is January of the next year. */
static inline int64_t calendar_day(int64_t year, int month, int day)
{
    /* These years begin in March, so that the leap day is their last. */
    year -= month <= 2;
    int months = month + (month > 2 ? -3 : 9);
    int64_t leap_days =
        calendar_divide(year, 4) - calendar_divide(year, 100) + calendar_divide(year, 400);
    return year * 365 + leap_days + (153 * months + 2) / 5 + day - 1 - 719468;
}

static inline int64_t calendar_year(int64_t day)
{
    /* The mean year of 146097 / 400 days is off by less than three days. */
    int64_t year = 1970 + calendar_divide((day + 3) * 400, 146097);
    return calendar_day(year, 1, 1) > day ? year - 1 : year;
}

/** Sunday is 0. */
static inline int calendar_weekday(int64_t day)
{
    return (int)(day + 4 - calendar_divide(day + 4, 7) * 7);
}

/** The first day from `day` on that has the weekday. */
static inline int64_t calendar_next_weekday(int64_t day, int weekday)
{
    return day + (weekday + 7 - calendar_weekday(day)) % 7;
}

/** The month, from 1 on, of a day that lies in that year. */
static inline int calendar_month(int64_t day, int64_t year)
{
    /* No month has more than 31 days, so this is the month or the one before it. */
    int month = (int)((day - calendar_day(year, 1, 1)) / 31) + 1;
    return month + (month < 12 && calendar_day(year, month + 1, 1) <= day);
}

#endif
