/* SPDX-License-Identifier: Apache-2.0 */
/* Call: runs a script's functions for an operator. Each of these takes the interpreter's lock. */
#ifndef LEAT_PYTHON_CALL_H
#define LEAT_PYTHON_CALL_H

#include "context.h"
#include "script.h"

/** The beginning of an instance of either operator. */
struct caller {
    struct script *script;
};

/** In init. The instance must then be `self`. It needs no finish. */
leat_status call_init(struct caller *caller, leat_context *ctx);
/** Calls `process` with the call's origin, and forwards the results. */
leat_status call_process(const struct caller *caller, struct call *call);
/** The same for `timer`. */
leat_status call_timer(const struct caller *caller, struct call *call);

#endif
