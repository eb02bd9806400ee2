/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A keyed operator that reports the count of its records at the end of each local day, in the
 * job's zone and in another. Fixtures hold that state, so its layout and the zone are frozen.
 */
#include "leat/keyed.h"

#include <inttypes.h>

enum { HOME, ABROAD, ZONE_COUNT, TEXT_SIZE = 80 };

static leat_status probe_process(leat_context *ctx, void *state, const leat_record *record)
{
    (void)record;
    int64_t *counts = state;
    counts[HOME]++;
    counts[ABROAD]++;
    leat_key_every_local(ctx, HOME, "1d", NULL);
    leat_key_every_local(ctx, ABROAD, "1d", "Asia/Kolkata");
    return LEAT_OK;
}

static leat_status probe_timer(leat_context *ctx, void *state, const leat_timer *timer)
{
    int64_t *count = (int64_t *)state + timer->id;
    if (*count > 0) {
        char text[TEXT_SIZE];
        (void)snprintf(text, sizeof text, "[%" PRIu32 ",%" PRId64 ",%" PRId64 "]", timer->id,
                       timer->time_ms, *count);
        leat_emit(ctx, 0, leat_text(text));
    }
    *count = 0;
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "probe_periods", .state_size = ZONE_COUNT * sizeof(int64_t),
                    .process = probe_process, .timer = probe_timer);
