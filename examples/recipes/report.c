/* SPDX-License-Identifier: Apache-2.0 */
/* report: gives each key's number of records for each minute, until a minute has had none. */
#include <leat/json.h>
#include <leat/keyed.h>

enum { MINUTE_MS = 60000 };

struct seen {
    int64_t count;
};

static const leat_member members[] = {
    LEAT_MEMBER(struct seen, count),
    {0},
};

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    (void)record;
    struct seen *seen = state;
    seen->count += 1;
    leat_key_every(ctx, 0, MINUTE_MS);
    return LEAT_OK;
}

static leat_status timer(leat_context *ctx, void *state, const leat_timer *due)
{
    struct seen *seen = state;
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_integer(json, "count", seen->count, 0);
    leat_emit(ctx, 0, leat_json_end(json));
    if (seen->count == 0) {
        leat_key_cancel(ctx, due->id);
    }
    seen->count = 0;
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "report", .summary = "counts the records of each key by the minute",
                    .state_size = sizeof(struct seen), .members = members, .process = process,
                    .timer = timer);
