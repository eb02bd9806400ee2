/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Until end: when a run with --until-end may stop.
 *
 * The decision rests on the committed offsets of the whole group, so every instance comes to the
 * same one. First, every timed node must have reached the time of its inputs, and with
 * --close-windows be closed, so that no timer writes any more. Then each source must be committed
 * up to the end that it had at the start, and each repartition up to its present end.
 *
 * Producers may go on meanwhile. A task leaves their new records unread, and such a partition holds
 * event time (T14). Nodes then need only reach the time that it allows, and a task that waits for
 * such a table need not read its inputs.
 */
#ifndef LEAT_ENGINE_UNTIL_END_H
#define LEAT_ENGINE_UNTIL_END_H

#include "engine/time/watermark.h"

/** When a worker last saw the group's offsets move. It is zeroed at first. */
struct group_progress {
    int64_t offset_sum, since_us;
    bool lacks_only_rows; /* All is done but the empty totals (recovery/empty_totals.h). */
};

/** Sets `done`. If so, it counts the timers too. */
enum status until_end_check(const struct environment *env, const struct assignment *assignment,
                            struct watermarks *watermarks, struct group_progress *progress,
                            bool *done, struct error *error);

#endif
