/* SPDX-License-Identifier: Apache-2.0 */
/* Goes through the broadcast table for each record, and forwards the record if it has a row. */
#include <leat/keyed.h>

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    (void)state;
    int64_t count = 0;
    for (leat_entry row = {0}; leat_broadcast_next(ctx, &row);) {
        count++;
    }
    return count > 0 ? leat_forward(ctx, 0, record) : LEAT_OK;
}

static const leat_port inputs[] = {{.name = "in"}, {.name = "rules"}, {0}};

LEAT_KEYED_OPERATOR(.name = "rules", .inputs = inputs, .broadcast = "rules", .process = process);
