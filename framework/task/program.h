/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Program: a topology whose plugins are loaded and whose parameters are checked: config, graph
 * and plugins as one whole, which all workers share. Read-only but for `warned` and `warnings`.
 * Runs nothing.
 */
#ifndef LEAT_TASK_PROGRAM_H
#define LEAT_TASK_PROGRAM_H

#include "base/warnings.h"
#include "plugin/plugin.h"
#include "topology/graph.h"

#include <stdatomic.h>

/** What was said of a node already. */
struct program_warned {
    atomic_bool redated; /* it makes records older that go to a timed repartition */
};

struct program {
    const struct config *config;
    struct graph *graph;
    struct plugin **plugins;        /* by index of config->operators, behind these by index of
                                config->sinks (NULL: it writes a topic); a file is loaded once */
    struct parameters **parameters; /* the same */
    struct program_warned *warned;  /* by index of config->operators */
    struct warnings *warnings;
};

/** Loads every plugin of `config` (each file once), checks the parameters, builds the graph.
 * `config` must outlive the program. STATUS_BAD_CONFIG with place and remedy. With config->mistakes
 * (see config_load) they go there, and the program is good for program_check alone. */
enum status program_load(const struct config *config, struct program **program,
                         struct error *error);
/** The same with `descriptor` as the operator of every node, whatever its "use" says: for the
 * testing driver. */
enum status program_adopt(const struct config *config, const leat_operator *descriptor,
                          struct program **program, struct error *error);
/** Calls init and close of every node, on empty stores. So it finds what an operator itself refuses
 * of its parameters, such as a bad pattern: STATUS_BAD_CONFIG. Nothing else of a task exists. */
enum status program_check(const struct program *program, struct error *error);
/** The outlet of a sink and its parameters; NULL: the sink writes a topic. */
static inline const struct plugin *program_outlet(const struct program *program, size_t sink)
{
    return program->plugins[program->config->operator_count + sink];
}
static inline const struct parameters *program_outlet_parameters(const struct program *program,
                                                                 size_t sink)
{
    return program->parameters[program->config->operator_count + sink];
}
/** Unloads the plugins: no instance of them may be open. Takes NULL. */
void program_destroy(struct program *program);

#endif
