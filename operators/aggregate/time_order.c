/* SPDX-License-Identifier: Apache-2.0 */
#include "time_order.h"

#include "record/extensions/notes.h"
#include "record/extensions/time_zone.h"
#include "record/time/zone.h"
#include "record/utf8.h"
#include "sql_base/functions/zones.h"
#include "sql_base/values/times.h"

struct time_order time_order_open(leat_context *ctx, bool is_stored)
{
    const struct leat_time_zone job = leat_time_zone(ctx);
    if (job.has_foreign_source || job.rules == NULL || leat_zone_is_utc(job.rules)) {
        return (struct time_order){.is_foreign = job.has_foreign_source};
    }
    if (is_stored) {
        leat_declare_flags(ctx, NODE_READS_CALENDAR);
    }
    return (struct time_order){.zone = job.rules};
}

bool time_order_read(const struct time_order *order, leat_bytes text, int64_t *us)
{
    struct sql_value time;
    if (!sql_time_read(text, &time)) {
        return false;
    }
    *us = order->zone == NULL || time.kind == KIND_INSTANT
              ? time.time_us
              : sql_zone_instant_us(order->zone, time.time_us, false);
    return true;
}

leat_status time_order_check(struct time_order *order, leat_context *ctx, leat_bytes json)
{
    const char *text = json.data;
    struct sql_value time;
    if (!order->is_foreign || json.size < 2 || *text != '"' ||
        !sql_time_read((leat_bytes){text + 1, json.size - 2}, &time)) {
        return LEAT_OK;
    }
    bool is_instant = time.kind == KIND_INSTANT;
    if (is_instant ? order->had_local : order->had_instant) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "%s is sorted among times %s an offset, and its source names another "
                         "zone than the job; give the file that time_zone, or sort by timestamp",
                         leat_utf8_excerpt(json.data, json.size).text,
                         is_instant ? "without" : "with");
    }
    *(is_instant ? &order->had_instant : &order->had_local) = true;
    return LEAT_OK;
}
