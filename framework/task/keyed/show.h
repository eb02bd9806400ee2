/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the rows of a keyed operator's keys to `topology state` and `queries`. */
#ifndef LEAT_TASK_KEYED_SHOW_H
#define LEAT_TASK_KEYED_SHOW_H

#include "leat/operator.h"

/** This is the operator's callback for leat_declare_reader. */
leat_status show_keys(void *self, leat_context *context, leat_bytes from, leat_bytes to);

#endif
