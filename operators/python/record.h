/* SPDX-License-Identifier: Apache-2.0 */
/* Record: the object `record`. It owns its data, so a function or a thread may keep it. */
#ifndef LEAT_PYTHON_RECORD_H
#define LEAT_PYTHON_RECORD_H

#include "interpreter.h"

/** Call it before the first record_create. */
bool record_ready(void);
/** `answer` is a pickle, or null for None. */
PyObject *record_create(const leat_record *record, leat_bytes answer);
bool record_answer_was_read(const PyObject *self);

#endif
