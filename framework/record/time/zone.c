/* SPDX-License-Identifier: Apache-2.0 */
#include "record/time/zone.h"

#include "record/time/time_calendar.h"

#include <string.h>

/* What holds at an instant, and until when at least. */
struct span {
    const struct zone_type *type;
    int64_t end_s;
};

static int64_t change_day(const struct zone_change *change, int64_t year)
{
    if (change->kind == 'M') {
        int64_t first = calendar_next_weekday(calendar_day(year, change->month, 1), change->day);
        int64_t day = first + (change->week - 1) * INT64_C(7);
        /* Week 5 means the last one. */
        return day < calendar_day(year, change->month + 1, 1) ? day : day - 7;
    }
    if (change->kind == 'J' && change->day >= 60) {
        return calendar_day(year, 3, 1) + change->day - 60;
    }
    return calendar_day(year, 1, 1) + change->day - (change->kind == 'J');
}

/* A change may fall up to a week outside its year, so the neighbouring years count too. Of two
   changes at one instant the later year's wins, which is how a rule says "daylight all year". */
static struct span span_by_rule(const struct zone_rule *rule, int64_t utc_s)
{
    int64_t year = calendar_year(calendar_divide(utc_s, CALENDAR_DAY_S));
    int64_t latest_s = INT64_MIN;
    struct span span = {&rule->standard, calendar_day(year + 1, 1, 1) * CALENDAR_DAY_S};
    for (int i = 0; i < 6; i++) {
        bool starts = i % 2 == 0;
        const struct zone_change *change = starts ? &rule->start : &rule->end;
        int64_t change_s = change_day(change, year - 1 + i / 2) * CALENDAR_DAY_S + change->time_s -
                           (starts ? rule->standard.offset_s : rule->daylight.offset_s);
        if (change_s > utc_s) {
            span.end_s = change_s < span.end_s ? change_s : span.end_s;
        } else if (change_s >= latest_s) {
            latest_s = change_s;
            span.type = starts ? &rule->daylight : &rule->standard;
        }
    }
    return span;
}

static struct span span_at(const leat_zone *zone, int64_t utc_s)
{
    size_t low = 0;
    size_t high = zone->period_count;
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;
        if (zone->periods[middle].start_s <= utc_s) {
            low = middle;
        } else {
            high = middle;
        }
    }
    if (high < zone->period_count) {
        return (struct span){&zone->periods[low].type, zone->periods[high].start_s};
    }
    if (zone->has_rule) {
        return span_by_rule(&zone->rule, utc_s);
    }
    return (struct span){&zone->periods[low].type, INT64_MAX};
}

/* In a fold and in a gap alike, the answer is the offset from before the change. */
int leat_zone_local_offset(const leat_zone *zone, int64_t local_s)
{
    struct span span = span_at(zone, local_s - ZONE_OFFSET_LIMIT_S);
    while (local_s - span.type->offset_s >= span.end_s) {
        struct span next = span_at(zone, span.end_s);
        if (local_s - next.type->offset_s < span.end_s) {
            break;
        }
        span = next;
    }
    return span.type->offset_s;
}

bool leat_zone_named_offset(const leat_zone *zone, int64_t local_s, leat_bytes abbreviation,
                            int *offset_s)
{
    bool found = false;
    for (int64_t utc_s = local_s - ZONE_OFFSET_LIMIT_S; utc_s < local_s + ZONE_OFFSET_LIMIT_S;) {
        struct span span = span_at(zone, utc_s);
        const char *name = span.type->abbreviation;
        if (strlen(name) == abbreviation.size &&
            memcmp(name, abbreviation.data, abbreviation.size) == 0) {
            *offset_s = span.type->offset_s;
            found = true;
            /* A zone may keep its abbreviation when its offset changes. */
            if (local_s - *offset_s < span.end_s) {
                break;
            }
        }
        utc_s = span.end_s;
    }
    return found;
}

int64_t leat_zone_to_local(const leat_zone *zone, int64_t ms)
{
    return ms + span_at(zone, calendar_divide(ms, 1000)).type->offset_s * INT64_C(1000);
}

int64_t leat_zone_to_utc(const leat_zone *zone, int64_t local_ms)
{
    return local_ms - leat_zone_local_offset(zone, calendar_divide(local_ms, 1000)) * INT64_C(1000);
}
