/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the windows of several sources close together, if only a join of equal bounds reads them.
 *
 * The windows of an idle source stay open, while the other source moves the time of the join on.
 * The join would then drop their results as late. So each window also reads the inputs of the
 * others, through a node that passes their watermark and none of their records. Like a window over
 * a UNION ALL, it waits for the largest disorder.
 */
#ifndef LEAT_SQL_JOB_WINDOW_JOINS_H
#define LEAT_SQL_JOB_WINDOW_JOINS_H

#include "relation.h"

/** Call it once all nodes exist. */
void window_joins_share_time(struct job *job);

#endif
