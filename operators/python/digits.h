/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Digits: the text of each number of the running call that a float may not hold exactly. A number
 * is known by its object, so the script gets a plain float, and any arithmetic gives another one.
 */
#ifndef LEAT_PYTHON_DIGITS_H
#define LEAT_PYTHON_DIGITS_H

#include "interpreter.h"

/** Call it before the others. */
bool digits_ready(void);
/** These enclose a call on its thread. Outside of one, nothing is kept. */
void digits_begin(void);
void digits_end(void);
/** Keeps the bytes `text`, from which the float `number` was read, if it may have lost digits. */
bool digits_keep(PyObject *number, PyObject *text);
/** The kept text of this float, or NULL. It is valid until the call ends. */
const char *digits_find(PyObject *number);
/** Whether two texts of one float have the same significant digits. */
bool digits_are_same(const char *one, const char *other);

#endif
