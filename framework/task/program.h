/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *program* is a topology file that is ready to run: its configuration, its graph of nodes, its
 * loaded plugins and their checked parameters. All workers share one, and create their tasks from
 * it. It is read-only except for `late`, `shared` and `warnings`.
 *
 * The *plan* (topology/plan.h) is what Leat derives from the operators' declarations, such as where
 * to sort or repartition. The nodes that it adds are called *parts*.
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
    struct plugin **plugins;        /* by index of config->operators, and then by index of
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
 *  operators declare, and builds the graph and its plan. That adds parts to `config`, which can be
 *  loaded only once and must outlive the program. An error is STATUS_BAD_CONFIG, and names the
 *  place and the fix. With config->mistakes (see config_load) errors are collected there, and the
 *  program is good for program_check alone. */
enum status program_load(struct config *config, struct program **program, struct error *error);
/** Does the same with `descriptor` as the operator of every node, whatever its "use" says: for the
 * testing driver. */
enum status program_adopt(struct config *config, const leat_operator *descriptor,
                          struct program **program, struct error *error);
/** Calls init and close of every node, on empty stores. So it finds what an operator itself refuses
 * of its parameters, such as a bad pattern: STATUS_BAD_CONFIG. Nothing else of a task exists. */
enum status program_check(const struct program *program, struct error *error);
/** Makes the plan of a program that a test has put together from a graph, plugins and parameters.
 *  The caller destroys the plan. */
void program_plan_time(struct program *program);
/** Raises the warnings of the plan that hold for any number of partitions. */
void program_warn(const struct program *program);
/** Raises those that hold if the sub-topology has several tasks. */
void program_warn_of_tasks(const struct program *program, uint32_t sub_topology);
/** These return the plugin of a sink and its parameters, or NULL if the sink writes a topic. */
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
