/* SPDX-License-Identifier: Apache-2.0 */
/* Functions: the table of aggregate functions. A new one is a row there, and a file beside it. */
#ifndef LEAT_AGGREGATE_FUNCTIONS_H
#define LEAT_AGGREGATE_FUNCTIONS_H

#include "aggregate/column.h"

/** NULL if there is no function of that name, in any case of letters. */
const struct function *functions_find(const char *name);
/** A field alone where rows are taken out again: the value of the last row that came. */
extern const struct function functions_field_of_row;

#endif
