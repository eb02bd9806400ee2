/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Time zones. The C library keeps one zone for the whole process, in TZ, so nodes with different
 * zones cannot use it. zone_file.c makes a zone, and zone.c looks times up in it.
 *
 * A zone is a list of *periods* in which its offset is constant. The last one never ends, unless a
 * *rule* changes between standard and daylight saving time in every year from its start on.
 */
#ifndef LEAT_RECORD_ZONE_H
#define LEAT_RECORD_ZONE_H

#include "leat/json.h"

enum { ZONE_OFFSET_LIMIT_S = 26 * 3600 }; /* Every offset is nearer to UTC than this. */

struct zone_type {
    int offset_s;          /* east of Greenwich */
    char abbreviation[12]; /* cut if it is longer */
};

struct zone_period {
    int64_t start_s; /* ascending; INT64_MIN in the first */
    struct zone_type type;
};

/** When the clocks change in each year, in the notation of POSIX's TZ. */
struct zone_change {
    char kind; /* 'M': weekday `day` of `week` in `month`; 'J': `day` of a year without its leap
                  day, from 1; 0: `day` of the year, from 0 */
    int month, week, day;
    int time_s; /* from the start of that day, on the clock before the change */
};

struct zone_rule {
    struct zone_type standard, daylight;
    struct zone_change start, end; /* of daylight saving time */
};

struct leat_zone {
    bool has_rule;
    struct zone_rule rule;
    size_t period_count; /* at least 1 */
    struct zone_period periods[];
};

static inline bool leat_zone_is_utc(const leat_zone *zone)
{
    return zone->period_count == 1 && !zone->has_rule && zone->periods->type.offset_s == 0;
}

/** Makes a zone of the bytes of a TZif file. Returns NULL, or what is wrong. */
const char *leat_zone_parse(leat_bytes file, leat_zone **zone);

/** The offset that makes an instant of a local time, by the rules of leat_zone_to_utc. */
int leat_zone_local_offset(const leat_zone *zone, int64_t local_s);
/** The offset that the zone calls by this abbreviation around a local time. False if none is. */
bool leat_zone_named_offset(const leat_zone *zone, int64_t local_s, leat_bytes abbreviation,
                            int *offset_s);

#endif
