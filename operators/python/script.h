/* SPDX-License-Identifier: Apache-2.0 */
/* Script: the user's file, which runs once for each node and process, and its exceptions. */
#ifndef LEAT_PYTHON_SCRIPT_H
#define LEAT_PYTHON_SCRIPT_H

#include "watchdog.h"

/** All workers share it. The interpreter's lock guards the flags, and the rest never changes. */
struct script {
    PyObject *object;                    /* the Script of support.py */
    PyObject *process, *timer, *prepare; /* The last two are NULL unless the file defines them. */
    struct watchdog *watchdog;
    bool ignores_args; /* The node has `args`, but the file has no init. */
    bool has_traced;
};

/** The parameters and the outputs of both operators. */
extern const leat_param script_params[];
extern const leat_port script_outputs[];

/** In init, without the lock. NULL means that init has failed. */
struct script *script_get(leat_context *ctx);
/** Takes the exception that is set, and returns what it means for the record, with the text in
 * scratch memory. `function` is the one that was called. */
leat_answer script_take_exception(struct script *script, leat_context *ctx, PyObject *function);
/** The same for an exception that is not set. */
leat_answer script_explain(struct script *script, leat_context *ctx, PyObject *function,
                           PyObject *error);

#endif
