/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Program: a topology whose plugins are loaded and whose parameters are checked: config, graph
 * and plugins as one whole, which all workers share. Read-only but for `late`, `shared` and
 * `warnings`. Runs nothing.
 */
#ifndef LEAT_TASK_PROGRAM_H
#define LEAT_TASK_PROGRAM_H

#include "base/warnings.h"
#include "plugin/plugin.h"
#include "task/time/late.h"
#include "topology/plan.h"

struct program {
    const struct config *config;
    struct graph *graph;
    struct plan *plan;
    struct plugin **plugins;        /* by index of config->operators, behind these by index of
                                config->sinks (NULL: it writes a topic); a file is loaded once */
    struct parameters **parameters; /* the same */
    struct warnings *warnings;
    struct late *late;
    struct shared *shared; /* shared.h */
    bool time_planned;     /* The graph has what the operators declare of time. */
    /* In a dry run (dry_run.h) it takes the operator's declarations, and the log gets nothing. */
    struct declared *declaring;
};

/** Loads every plugin of `config` (each file once), checks the parameters, learns what the
 * operators declare, and builds the graph and its plan. That adds parts to `config`, which can be
 * loaded only once and must outlive the program. STATUS_BAD_CONFIG with place and remedy. With
 * config->mistakes (see config_load) they go there, and the program is good for program_check
 * alone. */
enum status program_load(struct config *config, struct program **program, struct error *error);
/** The same with `descriptor` as the operator of every node, whatever its "use" says: for the
 * testing driver. */
enum status program_adopt(struct config *config, const leat_operator *descriptor,
                          struct program **program, struct error *error);
/** Calls init and close of every node, on empty stores. So it finds what an operator itself refuses
 * of its parameters, such as a bad pattern: STATUS_BAD_CONFIG. Nothing else of a task exists. */
enum status program_check(const struct program *program, struct error *error);
/** For a program that a test has put together from a graph, plugins and parameters: makes its plan,
 * as program_load does. The caller destroys that. */
void program_plan_time(struct program *program);
/** Raises the warnings of the plan that hold for any number of partitions. */
void program_warn(const struct program *program);
/** Raises those that hold if the sub-topology has several tasks. */
void program_warn_of_tasks(const struct program *program, uint32_t sub_topology);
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
