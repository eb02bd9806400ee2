/* SPDX-License-Identifier: Apache-2.0 */
/* What the functions on times read beside their arguments: time zones and the present time. */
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
/** Returns the record's timestamp, which may be out of the range of times. */
__int128 sql_now_us(struct sql_context *context);

#endif
