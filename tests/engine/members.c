/* SPDX-License-Identifier: Apache-2.0 */
/* A keyed operator that answers each event with the time of its key's row, or with 0. */
#include <leat/keyed.h>

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

static const leat_port inputs[] = {{"events"}, {"rows"}, {0}};
static const leat_param params[] = {{"sleep", LEAT_PARAM_INT, "0", "ms for each record"}, {0}};

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    int64_t *row_ms = state;
    int64_t sleep_ms = leat_param_int(ctx, "sleep");
    if (sleep_ms > 0) {
        (void)nanosleep(&(struct timespec){.tv_nsec = sleep_ms * 1000000}, NULL);
    }
    if (record->input == 1) {
        *row_ms = leat_is_deletion(ctx) ? 0 : record->timestamp_ms;
        return LEAT_OK;
    }
    char text[48];
    int size = snprintf(text, sizeof text, "{\"row\":%" PRId64 "}", *row_ms);
    leat_emit(ctx, 0, (leat_bytes){text, (size_t)size});
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "members", .state_size = sizeof(int64_t), .process = process,
                    .inputs = inputs, .params = params);
