/* SPDX-License-Identifier: Apache-2.0 */
/* python: calls a Python function for each record. See README.md. */
#include "call.h"

static leat_status python_init(leat_context *ctx, void **self)
{
    struct caller *caller = calloc(1, sizeof *caller);
    leat_status status =
        caller == NULL ? leat_fail(ctx, LEAT_ERR_FATAL, "out of memory") : call_init(caller, ctx);
    if (status != LEAT_OK) {
        free(caller);
        return status;
    }
    *self = caller;
    return LEAT_OK;
}

static leat_status python_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct call call = {.ctx = ctx,
                        .origin = record,
                        .stateless = "needs \"use\": \"python_keyed\"; python keeps no state"};
    return call_process(self, &call);
}

LEAT_OPERATOR(.name = "python", .version = "0.1.0",
              .summary = "calls a Python function for each record, or for batches of them",
              .params = script_params, .outputs = script_outputs, .init = python_init,
              .process = python_process, .close = free);
