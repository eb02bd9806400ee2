/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A keyed operator that forwards each row and tombstone with a later timestamp. The fixture of
 * tombstones.py holds its results, so the amount is frozen.
 */
#include "leat/keyed.h"

enum { LATER_MS = 10 };

static leat_status probe_process(leat_context *ctx, void *state, const leat_record *record)
{
    (void)state;
    leat_record later = *record;
    later.timestamp_ms += LATER_MS;
    return leat_forward(ctx, 0, &later);
}

LEAT_KEYED_OPERATOR(.name = "probe_dates", .state_size = sizeof(int64_t), .process = probe_process);
