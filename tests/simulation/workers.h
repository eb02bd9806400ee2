/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the workers of a simulated process that has no sink plugins and no standby copies. */
#ifndef LEAT_SIMULATION_WORKERS_H
#define LEAT_SIMULATION_WORKERS_H

#include "engine/setup/prepare.h"
#include "engine/worker.h"
#include "world.h"

enum { WORKERS_LIMIT = 2 };

/** Runs the workers of the program until all have ended, and returns the first one's failure, if
 *  any. `options` needs `program`, `broker` and `stop`. Call it in the body of the instance. */
enum status workers_run(struct instance *instance, struct worker_options options,
                        const struct prepared_topics *prepared, struct error *error);

#endif
