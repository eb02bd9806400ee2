/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the functions on times read beside their arguments: time zones and the present time.
 *
 * At a site with a zone, a text without an offset is an instant of that zone, and the calendar of
 * an instant is the zone's. KIND_TIMESTAMP is then only what AT TIME ZONE gives, and stays local.
 * Without a zone, all times have the calendar of UTC.
 */
#ifndef LEAT_SQL_ZONES_H
#define LEAT_SQL_ZONES_H

#include "call.h"

/** Returns the zone of that name from the site's cache, or NULL after an error. */
const leat_zone *sql_zone_get(struct sql_call *call, leat_bytes name);
/** For `check`: fails if that argument is a constant which names no zone. */
bool sql_zone_check(struct sql_call *call, int index);
/** Returns how far the zone's clocks are ahead of UTC at an instant. */
int64_t sql_zone_offset_us(const leat_zone *zone, int64_t instant_us);
/** Returns the instant of a local time. If the clocks show it twice, Java picks the earlier one,
 *  and PostgreSQL and DuckDB pick the later. */
int64_t sql_zone_instant_us(const leat_zone *zone, int64_t local_us, bool picks_later);

#define FOREIGN_TIME_PROBLEM                                                                       \
    "has no offset, but its source names another zone than the job's time_zone; write timestamp "  \
    "for the source's time, or parse_timestamp(x, pattern, zone)"

/** Returns whether the value is a text that lacks the offset which it needs at this site. */
bool sql_zone_is_foreign(const struct sql_call *call, const struct sql_value *value);
/** Makes an instant of a date or a local time, if the site has a zone. */
void sql_zone_place(const struct sql_call *call, struct sql_value *time);
/** Does so with one of two times, if the other is an instant. */
void sql_zone_meet(const struct sql_call *call, struct sql_value *one, struct sql_value *other);
/** Returns what the clocks of the site's zone show at a time. */
static inline int64_t sql_local_us(const struct sql_call *call, const struct sql_value *time)
{
    return call->site->zone == NULL || time->kind != KIND_INSTANT
               ? time->time_us
               : time->time_us + sql_zone_offset_us(call->site->zone, time->time_us);
}
/** As sql_time_add, but the days and months are those of the site's zone. */
bool sql_zone_add(const struct sql_call *call, struct sql_value *time,
                  struct sql_interval interval);
/** Replaces an instant by its text with the zone's offset: that of ISO 8601, or else that of
 *  PostgreSQL. Leaves other values alone, and takes a NULL zone. Returns false after an error. */
bool sql_zone_write(struct sql_context *context, const leat_zone *zone, bool is_iso,
                    struct sql_value *value);
/** Returns the record's timestamp, which may be out of the range of times. */
__int128 sql_now_us(struct sql_context *context);

#endif
