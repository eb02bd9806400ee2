/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A keyed operator in two versions with different `state_format`. EARLIER selects the first. Each
 * record sets more clock timers than a head has room for. The fixture of clocks.py holds keys and
 * timers of both versions, so the layouts are frozen.
 */
#include "leat/keyed.h"

#include <inttypes.h>

enum { LAST_TIMER = 12, DELAY_MS = 5000, TEXT_SIZE = 80, CENTS = 100 };

#ifdef EARLIER
#define UPGRADE NULL
enum { FORMAT = 1 };
struct account {
    int32_t amount; /* This is in euros. */
};
#else
#define UPGRADE probe_upgrade
enum { FORMAT = 2 };
struct account {
    int64_t amount; /* This is in cents. */
};

static leat_status probe_upgrade(leat_context *ctx, void *state, uint32_t old_format,
                                 leat_bytes old)
{
    int32_t euros = 0;
    if (old_format != 1 || old.size != sizeof euros) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "the key has another format or size");
    }
    memcpy(&euros, old.data, sizeof euros);
    ((struct account *)state)->amount = (int64_t)euros * CENTS;
    return LEAT_OK;
}
#endif

/* Adds a euro. */
static leat_status probe_process(leat_context *ctx, void *state, const leat_record *record)
{
    (void)record;
    ((struct account *)state)->amount += FORMAT == 1 ? 1 : CENTS;
    for (uint32_t id = 1; id <= LAST_TIMER; id++) {
        leat_key_clock_timer(ctx, id, DELAY_MS + id);
    }
    return LEAT_OK;
}

/* The first timer cancels one that the head holds, and one that it does not. */
static leat_status probe_timer(leat_context *ctx, void *state, const leat_timer *timer)
{
    if (timer->id == 1) {
        leat_key_cancel(ctx, 2);
        leat_key_cancel(ctx, LAST_TIMER - 1);
    }
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof text, "[\"%s\",%" PRIu32 ",%" PRId64 "]",
                   timer->kind == LEAT_WALL_TIME ? "clock" : "event time", timer->id,
                   (int64_t)((const struct account *)state)->amount);
    leat_emit(ctx, 0, leat_text(text));
    return LEAT_OK;
}

static const leat_member members[] = {LEAT_MEMBER(struct account, amount), {0}};

LEAT_KEYED_OPERATOR(.name = "probe_clocks", .state_size = sizeof(struct account),
                    .state_format = FORMAT, .members = members, .upgrade = UPGRADE, .clock = true,
                    .process = probe_process, .timer = probe_timer);
