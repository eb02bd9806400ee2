/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Periods: time cut into parts of one length, as the bounds of windows cut it. A bound is a local
 * time in ms, so that every day has 24 hours.
 */
#ifndef LEAT_BASE_PERIODS_H
#define LEAT_BASE_PERIODS_H

#include "leat/json.h"
#include "record/time/time_calendar.h"

enum { PERIODS_DAY_MS = CALENDAR_DAY_S * 1000 };

struct periods {
    int64_t length;
    bool months; /* Lengths count calendar months, and not ms. */
    int64_t offset_ms;
    const leat_zone *zone; /* It is NULL for UTC. */
};

/** Months are counted from January 1970. */
static inline int64_t periods_month_start(int64_t month)
{
    int64_t years = calendar_divide(month, 12);
    return calendar_day(1970 + years, (int)(month - 12 * years) + 1, 1) * PERIODS_DAY_MS;
}

static inline int64_t periods_month_of(int64_t time)
{
    int64_t day = calendar_divide(time, PERIODS_DAY_MS), year = calendar_year(day);
    return 12 * (year - 1970) + calendar_month(day, year) - 1;
}

static inline int64_t periods_instant(struct periods periods, int64_t local)
{
    return periods.zone == NULL ? local : leat_zone_to_utc(periods.zone, local);
}

/** Returns the bound that is `length` after this one. */
static inline int64_t periods_plus(struct periods periods, int64_t bound, int64_t length)
{
    return periods.months
               ? periods_month_start(periods_month_of(bound - periods.offset_ms) + length) +
                     periods.offset_ms
               : bound + length;
}

/** Returns the start of the period that a local time lies in. It may be before 1970. */
static inline int64_t periods_local_start(struct periods periods, int64_t time)
{
    int64_t length = periods.length, start = time - periods.offset_ms;
    start = periods.months
                ? periods_month_start(calendar_divide(periods_month_of(start), length) * length)
                : calendar_divide(start, length) * length;
    return start + periods.offset_ms;
}

/** Does the same for a timestamp. */
static inline int64_t periods_start(struct periods periods, int64_t time)
{
    int64_t start = periods_local_start(periods, time);
    if (periods.zone == NULL) {
        return start;
    }
    while (periods_instant(periods, start) > time) {
        start = periods_plus(periods, start, -periods.length);
    }
    while (periods_instant(periods, periods_plus(periods, start, periods.length)) <= time) {
        start = periods_plus(periods, start, periods.length);
    }
    return start;
}

#endif
