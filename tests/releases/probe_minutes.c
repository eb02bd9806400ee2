/* SPDX-License-Identifier: Apache-2.0 */
/* A keyed operator that reports the end of each minute, from a key's first record on. */
#include "leat/keyed.h"

#include <inttypes.h>

enum { MINUTE_MS = 60000, TEXT_SIZE = 40 };

static leat_status probe_process(leat_context *ctx, void *state, const leat_record *record)
{
    (void)record;
    *(int64_t *)state = 1;
    leat_key_every(ctx, 0, MINUTE_MS);
    return LEAT_OK;
}

static leat_status probe_timer(leat_context *ctx, void *state, const leat_timer *timer)
{
    (void)state;
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof text, "{\"ended\":%" PRId64 "}", timer->time_ms);
    leat_emit(ctx, 0, leat_text(text));
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "probe_minutes", .state_size = sizeof(int64_t),
                    .process = probe_process, .timer = probe_timer);
