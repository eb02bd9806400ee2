/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the warnings of late or unordered records name a table that moves event time, of which the
 * plan has warned (topology/plan/table_time.c). No `grace` or `order` is a fix for that.
 */
#ifndef LEAT_TASK_WARNINGS_TABLE_CAUSE_H
#define LEAT_TASK_WARNINGS_TABLE_CAUSE_H

#include "base/bytes.h"
#include "topology/graph.h"

/** Returns whether such a table is the likely cause, and a longer wait is no good advice, if
 *  records of the node are `behind_ms` behind its time. Any thread may call it. */
bool table_cause_is_likely(const struct graph *graph, struct warnings *warnings, uint32_t node,
                           int64_t behind_ms);
/** If such a table moves the time of the node, appends "; " and a sentence with its fix. */
void table_cause_append(const struct graph *graph, struct warnings *warnings, uint32_t node,
                        struct buffer *text);

#endif
