/* SPDX-License-Identifier: Apache-2.0 */
/* SIMILAR TO, whose pattern is translated into a regular expression. */
#ifndef LEAT_SQL_SIMILAR_TO_H
#define LEAT_SQL_SIMILAR_TO_H

#include "call.h"

/** The arguments are a text, a pattern and an optional escape. It is its own `check`. */
bool sql_call_similar_to(struct sql_call *call);

#endif
