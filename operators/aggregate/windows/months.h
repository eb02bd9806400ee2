/* SPDX-License-Identifier: Apache-2.0 */
/* Months: calendar months, counted from January 1970. Times are in ms, on any one clock. */
#ifndef LEAT_AGGREGATE_MONTHS_H
#define LEAT_AGGREGATE_MONTHS_H

#include "record/time/time_calendar.h"

enum { MONTHS_DAY_MS = CALENDAR_DAY_S * 1000 };

static inline int64_t months_start(int64_t month)
{
    int64_t years = calendar_divide(month, 12);
    return calendar_day(1970 + years, (int)(month - 12 * years) + 1, 1) * MONTHS_DAY_MS;
}

/** The month that the time lies in. */
static inline int64_t months_of(int64_t time)
{
    int64_t day = calendar_divide(time, MONTHS_DAY_MS), year = calendar_year(day);
    return 12 * (year - 1970) + calendar_month(day, year) - 1;
}

#endif
