/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations: what a node of aggregate tells the plan about its time, its ports and its parts. */
#ifndef LEAT_AGGREGATE_DECLARATIONS_H
#define LEAT_AGGREGATE_DECLARATIONS_H

#include "columns.h"

/** In init, also after a failure. A running count or sum has no columns. */
void declarations_make(leat_context *ctx, const struct columns *columns);
/** Whether an update would count again, and the file does not say with `table` what is meant. */
bool declarations_add_up(leat_context *ctx, const struct columns *columns);

#endif
