/* SPDX-License-Identifier: Apache-2.0 */
#include "zones.h"

#include "cache.h"
#include "record/time/zone.h"
#include "record/utf8.h"
#include "sql_base/values/calendar.h"
#include "sql_base/values/times.h"

#include <stdlib.h>
#include <string.h>

static bool init_zone(struct sql_call *call, leat_bytes name, unsigned variant, void *object)
{
    (void)variant;
    const char *wrong =
        strlen(name.data) < name.size ? "it has a NUL" : leat_zone_open(name.data, object);
    return wrong == NULL ||
           sql_call_fail(call, "time zone \"%s\": %s; a zone is written like 'Europe/Berlin'",
                         leat_utf8_excerpt(name.data, name.size).text, wrong);
}

static void finish_zone(void *object)
{
    leat_zone_close(*(leat_zone **)object);
}

const leat_zone *sql_zone_get(struct sql_call *call, leat_bytes name)
{
    static const struct sql_cache_type type = {sizeof(leat_zone *), init_zone, finish_zone};
    leat_zone **zone = sql_cache_get(call, &type, name, 0);
    return zone == NULL ? NULL : *zone;
}

bool sql_zone_check(struct sql_call *call, int index)
{
    return index >= call->count || call->arguments[index].kind != KIND_TEXT ||
           sql_zone_get(call, call->arguments[index].text) != NULL;
}

int64_t sql_zone_offset_us(const leat_zone *zone, int64_t instant_us)
{
    int64_t ms = calendar_divide(instant_us, 1000);
    return (leat_zone_to_local(zone, ms) - ms) * 1000;
}

int64_t sql_zone_instant_us(const leat_zone *zone, int64_t local_us, bool picks_later)
{
    int offset_s = leat_zone_local_offset(zone, calendar_divide(local_us, SQL_SECOND_US));
    int64_t earlier = local_us - offset_s * SQL_SECOND_US;
    int64_t later =
        picks_later ? local_us - sql_zone_offset_us(zone, earlier + SQL_DAY_US) : earlier;
    return later > earlier && later + sql_zone_offset_us(zone, later) == local_us ? later : earlier;
}

bool sql_zone_is_foreign(const struct sql_call *call, const struct sql_value *value)
{
    struct sql_value time;
    return call->site->constants != NULL && !call->site->takes_local && value->kind == KIND_TEXT &&
           sql_time_read(value->text, &time) && time.kind == KIND_TIMESTAMP &&
           call->context->row->record != NULL &&
           !sql_arena_holds(call->site->constants, value->text.data);
}

void sql_zone_place(const struct sql_call *call, struct sql_value *time)
{
    if (call->site->zone != NULL && sql_is(time, KINDS_DATE | KINDS_TIMESTAMP)) {
        int64_t us = sql_zone_instant_us(call->site->zone, time->time_us, false);
        *time =
            (struct sql_value){KIND_INSTANT, .time_us = sql_time_in_range(us) ? us : time->time_us};
    }
}

void sql_zone_meet(const struct sql_call *call, struct sql_value *one, struct sql_value *other)
{
    if (one->kind == KIND_INSTANT || other->kind == KIND_INSTANT) {
        sql_zone_place(call, one->kind == KIND_INSTANT ? other : one);
    }
}

bool sql_zone_add(const struct sql_call *call, struct sql_value *time, struct sql_interval interval)
{
    if (call->site->zone == NULL || time->kind == KIND_TIMESTAMP) {
        return sql_time_add(time, interval);
    }
    struct sql_value sum = *time;
    if (interval.months != 0 || interval.days != 0) {
        sum = (struct sql_value){KIND_TIMESTAMP, .time_us = sql_local_us(call, time)};
        if (!sql_time_add(&sum, (struct sql_interval){interval.months, interval.days})) {
            return false;
        }
    }
    sql_zone_place(call, &sum);
    bool fits = sql_time_add(&sum, (struct sql_interval){.us = interval.us});
    *time = fits ? sum : *time;
    return fits;
}

bool sql_zone_write(struct sql_context *context, const leat_zone *zone, bool is_iso,
                    struct sql_value *value)
{
    if (zone == NULL || value->kind != KIND_INSTANT) {
        return true;
    }
    /* The offsets of the 19th century have seconds, which ISO 8601 lacks. */
    int64_t offset_us = sql_zone_offset_us(zone, value->time_us);
    bool can_show = offset_us % SQL_MINUTE_US == 0 && sql_time_in_range(value->time_us + offset_us);
    int minutes = can_show ? (int)(offset_us / SQL_MINUTE_US) : 0;
    char text[SQL_TIME_SIZE];
    size_t size = sql_time_write(
        &(struct sql_value){KIND_TIMESTAMP, .time_us = value->time_us + minutes * SQL_MINUTE_US},
        text);
    if (!is_iso) {
        text[strlen("YYYY-MM-DD")] = ' ';
        while (value->time_us % SQL_SECOND_US != 0 && text[size - 1] == '0') {
            size--;
        }
    }
    size += (size_t)snprintf(text + size, sizeof text - size,
                             is_iso && minutes == 0        ? "Z"
                             : is_iso || minutes % 60 != 0 ? "%c%02d:%02d"
                                                           : "%c%02d",
                             minutes < 0 ? '-' : '+', abs(minutes) / 60, abs(minutes) % 60);
    return sql_copy(context, KIND_TEXT, (leat_bytes){text, size}, value);
}

__int128 sql_now_us(struct sql_context *context)
{
    const leat_record *record = context->row->record;
    context->clock_read = true;
    return record == NULL || record->timestamp_ms < 0 ? 0 : (__int128)record->timestamp_ms * 1000;
}
