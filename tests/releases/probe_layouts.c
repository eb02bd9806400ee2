/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A keyed operator in two versions, whose structs differ. EARLIER selects the first. A record
 * with an empty value sets a clock timer. The fixture of changed.py holds keys of both versions,
 * so the layouts are frozen.
 */
#include "leat/keyed.h"

#include <inttypes.h>

enum { REMINDER = 1, REMINDER_MS = 5000, TEXT_SIZE = 80 };

struct visits {
#ifdef EARLIER
    int16_t count;
    int64_t first_ms;
#else
    int64_t first_ms;
    int32_t count;
#endif
};

static leat_status report(leat_context *ctx, const char *cause, const struct visits *visits)
{
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof text, "[\"%s\",%d,%" PRId64 "]", cause, visits->count,
                   visits->first_ms);
    leat_emit(ctx, 0, leat_text(text));
    return LEAT_OK;
}

static leat_status probe_process(leat_context *ctx, void *state, const leat_record *record)
{
    struct visits *visits = state;
    visits->first_ms = visits->count++ == 0 ? record->timestamp_ms : visits->first_ms;
    if (record->value.size == 0) {
        leat_key_clock_timer(ctx, REMINDER, REMINDER_MS);
    }
    return report(ctx, "record", visits);
}

static leat_status probe_timer(leat_context *ctx, void *state, const leat_timer *timer)
{
    return report(ctx, timer->kind == LEAT_WALL_TIME ? "clock" : "event time", state);
}

static const leat_member members[] = {
    LEAT_MEMBER(struct visits, count), LEAT_MEMBER(struct visits, first_ms), {0}};

LEAT_KEYED_OPERATOR(.name = "probe_layouts", .state_size = sizeof(struct visits),
                    .members = members, .clock = true, .process = probe_process,
                    .timer = probe_timer);
