/* SPDX-License-Identifier: Apache-2.0 */
/* Times and intervals: their texts and their arithmetic. */
#ifndef LEAT_SQL_TIMES_H
#define LEAT_SQL_TIMES_H

#include "value.h"

/** Rules out most texts that are no time, at little cost. It does not allow for blanks in front. */
static inline bool sql_may_be_time(leat_bytes text)
{
    const char *at = text.data;
    return text.size >= sizeof "YYYY-M-D" - 1 && (at[4] == '-' || at[4] == '/');
}

/** Reads all of an ISO 8601 text, blanks aside: a date, a local timestamp, or with an offset an
 *  instant. Leading zeros may be missing, and the date may have slashes. Returns false,
 *  and sets nothing, for others. */
bool sql_time_read(leat_bytes text, struct sql_value *time);
/** Reads all of a time of day, such as 9:30 or 09:30:00.25, as the time since midnight. */
bool sql_clock_read(leat_bytes text, int64_t *clock_us);
/** Makes an instant of a number of epoch ms. Returns false, and sets nothing, if it is out of range
 *  or lies from 10^9 to 10^10, where it looks like seconds. The two may be the same value. */
bool sql_time_of_ms(const struct sql_value *number, struct sql_value *time);
/** Writes a time or an interval in ISO 8601, without a NUL, and returns the size. */
size_t sql_time_write(const struct sql_value *value, char text[SQL_TIME_SIZE]);
/** Adds months, then days, then microseconds; a date becomes a local timestamp. Returns false, and
 *  changes nothing, if the sum is out of range. */
bool sql_time_add(struct sql_value *time, struct sql_interval interval);

/** Reads `1 day 2 hours`, `1.5 h`, `1 day 02:00:00` or `P1DT2H`. A number alone is no interval. */
bool sql_interval_read(leat_bytes text, struct sql_interval *interval);
/** Reads only the last of these forms, in which results are written. */
bool sql_interval_read_iso(leat_bytes text, struct sql_interval *interval);
/** Gives the interval of one unit, such as `day` or `HOURS`. Returns false for other words. */
bool sql_interval_of_unit(leat_bytes unit, struct sql_interval *interval);
/** These two return false, and change nothing, at an overflow. */
bool sql_interval_add(struct sql_interval *sum, struct sql_interval more);
bool sql_interval_multiply(struct sql_interval *product, double factor);
/** Returns the length by which intervals are compared: a month counts as 30 days. */
__int128 sql_interval_length_us(struct sql_interval interval);

#endif
