/* SPDX-License-Identifier: Apache-2.0 */
/* This is count_keyed.c with `members`. */
#include <leat/keyed.h>

struct seen {
    int64_t count;
};

static const leat_member members[] = {LEAT_MEMBER(struct seen, count), {0}};

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    struct seen *seen = state;
    seen->count += 1;
    return seen->count % 3 == 0 ? leat_forward(ctx, 0, record) : LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "count_members", .state_size = sizeof(struct seen), .members = members,
                    .process = process);
