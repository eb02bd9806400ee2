/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *program* is a topology file that is ready to run: its configuration, its graph of nodes, its
 * loaded plugins and their checked parameters. All workers share one, and create their tasks from
 * it. It is read-only except for `late`, `input_ends`, `duplicate_keys`, `shared` and `warnings`.
 *
 * The *plan* (topology/plan.h) is what Leat derives from the operators' declarations, such as where
 * to sort or repartition. The nodes that it adds are called *parts*.
 */
#ifndef LEAT_TASK_PROGRAM_H
#define LEAT_TASK_PROGRAM_H

#include "plugin/plugin.h"
#include "record/extensions/functions.h"
#include "task/time/late.h"
#include "topology/plan.h"

struct program {
    const struct config *config;
    struct graph *graph;
    struct plan *plan;
    /* Both arrays have an element for each of config->operators, and then for each of
       config->sinks. The elements of a sink that writes a topic are NULL. */
    struct plugin **plugins;
    struct parameters **parameters;
    struct leat_user_functions functions; /* These are the functions in C for SQL. */
    struct warnings *warnings;
    struct late *late;            /* This collects reports of late records, for warnings. */
    struct shared *shared;        /* This holds what all tasks share for each node (shared.h). */
    bool time_planned;            /* The graph includes how the operators use event time. */
    struct input_end *input_ends; /* See input_end.h. It may be NULL. */
    struct duplicate_keys *duplicate_keys; /* See duplicate_keys.h. */
    /* If set, this receives the operator's declarations, and the operator's log lines are dropped.
       It is for a dry run, which calls an operator's init without input (dry_run.h). */
    struct declared *declaring;
    bool
        poisons_loans; /* Memory that a user's plugin may no longer use is overwritten (loans.c). */
};

/** Loads every plugin of `config` (each file once), checks the parameters, learns what the
 *  operators declare, and builds the graph and its plan. This adds parts to `config`, so a config
 *  can be loaded only once. It must outlive the program. An error is STATUS_BAD_CONFIG, and names
 *  the location in the file and the fix. If config->mistakes is set (see config_load), errors are
 *  collected there, and the program may only be used for program_check. */
enum status program_load(struct config *config, struct program **program, struct error *error);
/** Works like program_load, but uses `descriptor` as the operator of every node, whatever the
 *  node's "use" says. The test driver calls this. */
enum status program_adopt(struct config *config, const leat_operator *descriptor,
                          struct program **program, struct error *error);
/** Calls init and close of every node, on empty stores and outside any running task. Returns
 *  STATUS_BAD_CONFIG if an operator rejects its parameters, such as an invalid pattern. */
enum status program_check(const struct program *program, struct error *error);
/** Makes the plan of a program that a test has put together from a graph, plugins and parameters.
 *  The caller destroys the plan. */
void program_plan_time(struct program *program);
/** Raises the warnings of the plan, of the SQL and of the plugins. */
void program_warn(const struct program *program);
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
/** Frees the program and unloads its plugins, whose instances must be closed. NULL is allowed. */
void program_destroy(struct program *program);

#endif
