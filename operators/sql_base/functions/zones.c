/* SPDX-License-Identifier: Apache-2.0 */
#include "zones.h"

#include "cache.h"
#include "record/time/zone.h"
#include "record/utf8.h"
#include "sql_base/values/calendar.h"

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

__int128 sql_now_us(struct sql_context *context)
{
    const leat_record *record = context->row->record;
    context->clock_read = true;
    return record == NULL || record->timestamp_ms < 0 ? 0 : (__int128)record->timestamp_ms * 1000;
}
