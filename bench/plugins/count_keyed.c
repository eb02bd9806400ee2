/* SPDX-License-Identifier: Apache-2.0 */
/* Forwards every third record of a key. count_plain.c does the same on leat/operator.h. */
#include <leat/keyed.h>

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    int64_t *count = state;
    *count += 1;
    return *count % 3 == 0 ? leat_forward(ctx, 0, record) : LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "count_keyed", .state_size = sizeof(int64_t), .process = process);
