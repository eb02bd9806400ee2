/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operator with a schedule of event time, whose state can be split. It counts the records of
 * each key, and each tick forwards and removes the counts. The fixtures of ticks.py hold its store,
 * so the layout is frozen.
 */
#include "leat/operator.h"

#include <inttypes.h>
#include <string.h>

enum { INTERVAL_MS = 20000, TEXT_SIZE = 40 };

static leat_status ticks_init(leat_context *ctx, void **self)
{
    leat_declare_time(ctx, LEAT_TIME_RELEASES, 0);
    leat_declare_split(ctx, NULL);
    leat_store *store = NULL;
    leat_status status = leat_store_open(ctx, "counts", &store);
    *self = store;
    return status == LEAT_OK ? leat_schedule(ctx, LEAT_STREAM_TIME, INTERVAL_MS, 0) : status;
}

static leat_status ticks_process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)ctx;
    int64_t count = 0;
    leat_load(self, record->key, &count, sizeof count);
    count += 1;
    leat_save(self, record->key, &count, sizeof count);
    return LEAT_OK;
}

static leat_status ticks_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    leat_cursor *cursor = NULL;
    leat_bytes key;
    leat_bytes value;
    leat_status status = leat_scan(self, (leat_bytes){0}, (leat_bytes){0}, 0, &cursor);
    while (status == LEAT_OK && leat_next(cursor, &key, &value) == LEAT_OK) {
        int64_t count = 0;
        memcpy(&count, value.data, sizeof count);
        char text[TEXT_SIZE];
        int size = snprintf(text, sizeof text, "{\"n\":%" PRId64 "}", count);
        const leat_record result = {
            .key = key, .value = {text, (size_t)size}, .timestamp_ms = timer->time_ms};
        status = leat_forward(ctx, 0, &result);
        status = status == LEAT_OK ? leat_remove(self, key) : status;
    }
    return status;
}

static const leat_store_spec stores[] = {{"counts", "", 0}, {0}};
static const leat_operator ticks = {LEAT_OPERATOR_HEAD,       .name = "probe_ticks",
                                    .stores = stores,         .init = ticks_init,
                                    .process = ticks_process, .timer = ticks_timer};

LEAT_EXPORT const leat_operator *leat_operator_entry(void)
{
    return &ticks;
}
