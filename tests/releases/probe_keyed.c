/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A keyed operator that keeps a struct, a list, a map, a periodic timer, and more timers than a
 * head has room for. The stored fixtures hold that state, so its layout is frozen. typed.py
 * recomputes the results.
 */
#include "leat/keyed.h"

#include <inttypes.h>

enum { TIMES = 0, COUNTS = 0 };
enum { LAST_TIMER = 10, PERIODIC_TIMER = 11 };
enum { LIST_LIMIT = 3, MAP_LIMIT = 4, SILENCE_MS = 9500, PERIOD_MS = 4000, TEXT_SIZE = 200 };

/* Emits all that the key has stored. `cause` is 0 for a record, and else the timer's id. */
static void report(leat_context *ctx, uint32_t cause, int64_t count)
{
    int64_t oldest = 0;
    int64_t sum = 0;
    memcpy(&oldest, leat_list_get(ctx, TIMES, 0).data, sizeof oldest);
    for (leat_entry entry = {0}; leat_map_next(ctx, COUNTS, &entry);) {
        int64_t value = 0;
        memcpy(&value, entry.value.data, sizeof value);
        sum += value;
    }
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof text, "[%" PRIu32 ",%" PRId64 ",%" PRId64 ",%" PRId64 "]", cause,
                   count, oldest, sum);
    leat_emit(ctx, 0, leat_text(text));
}

static leat_status probe_process(leat_context *ctx, void *state, const leat_record *record)
{
    int64_t *count = state;
    *count += 1;
    leat_list_push(ctx, TIMES, &record->timestamp_ms, sizeof record->timestamp_ms);
    leat_list_drop(ctx, TIMES, leat_list_size(ctx, TIMES) - LIST_LIMIT);
    leat_map_put(ctx, COUNTS, leat_name_of_int(ctx, *count % MAP_LIMIT), count, sizeof *count);
    for (uint32_t id = 1; id <= LAST_TIMER; id++) {
        leat_key_timer(ctx, id, record->timestamp_ms + SILENCE_MS + id);
    }
    leat_key_every(ctx, PERIODIC_TIMER, PERIOD_MS);
    report(ctx, 0, *count);
    return LEAT_OK;
}

static leat_status probe_timer(leat_context *ctx, void *state, const leat_timer *timer)
{
    report(ctx, timer->id, *(const int64_t *)state);
    if (timer->id == LAST_TIMER) {
        leat_key_clear(ctx);
    }
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "probe_keyed", .state_size = sizeof(int64_t), .process = probe_process,
                    .timer = probe_timer);
