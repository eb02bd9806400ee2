/* SPDX-License-Identifier: Apache-2.0 */
/* A keyed operator with three inputs, which counts the records of each key and passes them on. */
#include "leat/keyed.h"

static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    int64_t *count = state;
    *count += 1;
    return leat_forward(ctx, 0, record);
}

static const leat_port inputs[] = {{"a"}, {"b"}, {"c"}, {0}};

LEAT_KEYED_OPERATOR(.name = "three_inputs", .state_size = sizeof(int64_t), .process = process,
                    .inputs = inputs);
