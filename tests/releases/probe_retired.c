/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A keyed operator that counts records, in two versions. EARLIER selects the first, which also has
 * timers. The fixture of edited.py holds its state, so the layout is frozen.
 */
#include "leat/keyed.h"

#include <inttypes.h>

enum { REMINDER = 1, REMINDER_MS = 600000, TEXT_SIZE = 40 };

static leat_status probe_process(leat_context *ctx, void *state, const leat_record *record)
{
    (void)record;
    int64_t *count = state;
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof text, "{\"count\":%" PRId64 "}", ++*count);
    leat_emit(ctx, 0, leat_text(text));
#ifdef EARLIER
    leat_key_timer(ctx, REMINDER, record->timestamp_ms + REMINDER_MS);
#endif
    return LEAT_OK;
}

#ifdef EARLIER
static leat_status probe_timer(leat_context *ctx, void *state, const leat_timer *timer)
{
    (void)state;
    (void)timer;
    leat_emit(ctx, 0, leat_text("reminder"));
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "probe_retired", .state_size = sizeof(int64_t),
                    .process = probe_process, .timer = probe_timer);
#else
LEAT_KEYED_OPERATOR(.name = "probe_retired", .state_size = sizeof(int64_t),
                    .process = probe_process);
#endif
