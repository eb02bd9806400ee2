/* SPDX-License-Identifier: Apache-2.0 */
/* The calendar date of a time in microseconds, and the range of such times. */
#ifndef LEAT_SQL_CALENDAR_H
#define LEAT_SQL_CALENDAR_H

#include "record/time/time_calendar.h"
#include "value.h"

#define SQL_MINUTE_US (60 * SQL_SECOND_US)
#define SQL_HOUR_US (3600 * SQL_SECOND_US)

struct sql_date {
    int year, month, day;
    int64_t epoch_day;
    int64_t clock_us; /* It counts from midnight. */
};

static inline bool sql_time_in_range(__int128 time_us)
{
    return time_us >= calendar_day(0, 1, 1) * SQL_DAY_US &&
           time_us < calendar_day(10000, 1, 1) * SQL_DAY_US;
}

static inline struct sql_date sql_date_of(int64_t time_us)
{
    int64_t day = calendar_divide(time_us, SQL_DAY_US), year = calendar_year(day);
    int month = calendar_month(day, year);
    return (struct sql_date){(int)year, month, (int)(day - calendar_day(year, month, 1)) + 1, day,
                             time_us - day * SQL_DAY_US};
}

static inline int sql_month_size(int64_t year, int month)
{
    return (int)(calendar_day(year, month + 1, 1) - calendar_day(year, month, 1));
}

static inline bool sql_date_exists(int64_t year, int64_t month, int64_t day)
{
    return year >= 0 && year <= 9999 && month >= 1 && month <= 12 && day >= 1 &&
           (day <= 28 || day <= sql_month_size(year, (int)month));
}

/** Returns a number of the date, which is named by its letter in strftime: `m` is the month. The
 *  decade is x. Further letters stand for patterns of PostgreSQL: q (Q), K (WW), L (W), N (D),
 *  i (IDDD), J (J), O (CC), v (YYY), o (Y) and Q (SSSS). */
int64_t sql_date_number(const struct sql_date *date, char letter);
/** Does the work of sql_time_write for an interval. */
size_t sql_interval_write(struct sql_interval interval, char text[SQL_TIME_SIZE]);

#endif
