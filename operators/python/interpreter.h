/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Interpreter: the one CPython of the process. Each of the two plugins has a copy of this code, so
 * what they share lives in the module that support.py becomes.
 *
 * A function in this directory that takes or returns a PyObject needs the interpreter's lock. If it
 * returns NULL or false, an exception is set.
 */
#ifndef LEAT_PYTHON_INTERPRETER_H
#define LEAT_PYTHON_INTERPRETER_H

#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include "leat/operator.h"

/** Starts the interpreter unless it runs. Returns NULL, or why it cannot start. */
const char *interpreter_start(void);
/** Takes the lock, on any thread. PyGILState_Release gives it back. */
PyGILState_STATE interpreter_lock(void);
/** A global of support.py, as a borrowed reference. */
PyObject *interpreter_support(const char *name);

#endif
