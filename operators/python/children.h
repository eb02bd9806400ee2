/* SPDX-License-Identifier: Apache-2.0 */
/* Children: processes that a script starts can be stopped by a signal, and end with the host. */
#ifndef LEAT_PYTHON_CHILDREN_H
#define LEAT_PYTHON_CHILDREN_H

#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdbool.h>

/** Once in a process, with the interpreter's lock and the module leat_children. */
bool children_set_up(PyObject *module);

#endif
