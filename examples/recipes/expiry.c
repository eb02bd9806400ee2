/* SPDX-License-Identifier: Apache-2.0 */
/* expiry: counts the records of each key, and forgets a key that had none for an hour. */
#include <leat/json.h>
#include <leat/keyed.h>

enum { HOUR_MS = 3600000 };

struct seen {
    int64_t count;
};

static const leat_member members[] = {
    LEAT_MEMBER(struct seen, count),
    {0},
};

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    struct seen *seen = state;
    seen->count += 1;
    leat_key_expire(ctx, record->timestamp_ms + HOUR_MS);
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_integer(json, "count", seen->count, 0);
    leat_emit(ctx, 0, leat_json_end(json));
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "expiry", .summary = "counts records, and forgets idle keys",
                    .state_size = sizeof(struct seen), .members = members, .process = process);
