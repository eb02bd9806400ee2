/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Says why a running job keeps results back, when nothing else would show it: all input is idle and
 * `idle_advance` is not set, one partition is idle while others go on, or a hold upstream stops the
 * clock (task/time/holds.h).
 */
#ifndef LEAT_ENGINE_KEPT_RESULTS_H
#define LEAT_ENGINE_KEPT_RESULTS_H

#include "task/task.h"

struct kept_results;

/** Release the result with free. */
struct kept_results *kept_results_create(void);
/** Looks at the task's nodes, at most once a second. `now_ms` is on the clock of
 *  node_times_set_quiet. */
void kept_results_look(struct kept_results *kept, struct task *task, int64_t now_ms);

#endif
