/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Calls init and close of one operator on empty stores, in a task that has only this node. That
 * checks its parameters before any record is read. It also collects what the operator declares in
 * init about its ports, state and use of time, from which Leat plans the job.
 */
#include "task/program/dry_run.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "task/host/shared.h"

#include <stdlib.h>
#include <string.h>

/* Adds the location in the topology file to a failure of init. A failure that begins with "NAME: "
   is reported at the parameter of that name, and any other at the node. */
static enum status locate_failure(const struct config_operator *node, const char *why,
                                  struct error *error)
{
    for (size_t i = 0; i < node->param_count; i++) {
        const struct named_value *param = &node->params[i];
        size_t size = strlen(param->name);
        if (strncmp(why, param->name, size) == 0 && strncmp(why + size, ": ", 2) == 0) {
            return place_error(param->place, error, "%s", why + size + 2);
        }
    }
    return place_error(node->place, error, "%s", error->text);
}

void dry_run_init(struct dry_run *dry_run, const struct program *program, size_t index,
                  struct declared *declared)
{
    const char *name = program->config->operators[index].name;
    *dry_run = (struct dry_run){
        .node = {.kind = GRAPH_OPERATOR, .name = name, .config_index = (uint32_t)index},
        .sub = {.name = name, .nodes = &dry_run->first, .node_count = 1},
        .graph = {.nodes = &dry_run->node,
                  .node_count = 1,
                  .sub_topologies = &dry_run->sub,
                  .sub_topology_count = 1},
        .program = *program};
    dry_run->program.graph = &dry_run->graph;
    dry_run->program.time_planned = false;
    dry_run->program.declaring = declared;
    meters_init(&dry_run->meters, 1);
    dry_run->task = task_create(&dry_run->program, 0, 0, &dry_run->partitions, &dry_run->meters);
    ensure(dry_run->task->store == NULL); /* Reads of its tables find nothing. */
}

void dry_run_finish(struct dry_run *dry_run)
{
    task_destroy(dry_run->task);
    meters_finish(&dry_run->meters);
}

/* Opens and closes one instance of the operator. Its declarations go to `declared`, unless that is
   NULL. */
static enum status run_dry_run(const struct program *program, size_t index,
                               struct declared *declared, struct error *error)
{
    const struct config_operator *node = &program->config->operators[index];
    struct dry_run dry_run;
    dry_run_init(&dry_run, program, index, declared);
    struct task *task = dry_run.task;
    enum status status = task_open_instances(task, clock_wall_ms(clock_system()), error);
    if (declared != NULL) {
        declared->time_use = task->instances[0].time_use;
        declared->has_failed = status != STATUS_OK;
    }
    if (declared != NULL && program->shared != NULL) {
        shared_note_dry_run(program->shared, index, task->instances[0].declarations,
                            status == STATUS_OK ? NULL : task->instances[0].fail_text);
    }
    if (status != STATUS_OK) {
        status = locate_failure(node, task->instances[0].fail_text, error);
    }
    dry_run_finish(&dry_run);
    return status;
}

enum status dry_run_check(const struct program *program, size_t index, struct error *error)
{
    return run_dry_run(program, index, NULL, error);
}

void dry_run_describe(const struct program *program, size_t index, struct declared *declared)
{
    const struct plugin *plugin = program->plugins[index];
    dry_run_forget(declared);
    declared->descriptor = &plugin->descriptor;
    declared->param_count = plugin->param_count;
    declared->input_count = plugin->input_count;
    declared->output_count = plugin->output_count;
    declared->inputs = memory_allocate((plugin->input_count + 1) * sizeof *declared->inputs);
    declared->outputs = memory_allocate((plugin->output_count + 1) * sizeof *declared->outputs);
    for (uint32_t i = 0; i < plugin->input_count; i++) {
        declared->inputs[i].grace_ms = -1;
    }
}

enum status dry_run_learn(const struct program *program, size_t index, struct declared *declared,
                          struct error *error)
{
    dry_run_describe(program, index, declared);
    enum status status = run_dry_run(program, index, declared, error);
    plan_complete(&program->config->operators[index], declared);
    return status;
}

void dry_run_forget(struct declared *declared)
{
    free(declared->inputs);
    free(declared->outputs);
    free(declared->signature.older);
    free(declared->signature.former);
    text_list_finish(&declared->changed_meanings);
    free(declared->note);
    free(declared->demand);
    for (size_t i = 0; i < declared->field_count; i++) {
        free(declared->fields[i].name);
        free(declared->fields[i].text);
    }
    free(declared->fields);
    *declared = (struct declared){0};
}
