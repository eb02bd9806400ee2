/* SPDX-License-Identifier: Apache-2.0 */
/*
 * canonical(x, shape) writes JSON so that equal values have equal texts. The *shape* is JSON too:
 * the name of a type, an object for a ROW, [item] for an ARRAY, and [key, value] for a MAP.
 */
#ifndef LEAT_SQL_CANONICAL_H
#define LEAT_SQL_CANONICAL_H

#include "call.h"

bool sql_canonical(struct sql_call *call);

#endif
