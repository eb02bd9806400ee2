/* SPDX-License-Identifier: Apache-2.0 */
#include "task/trial.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "task/task.h"

#include <stdlib.h>
#include <string.h>

enum { DECLARES_SINCE = 3 }; /* The ABI that has leat_declare_time. */

/* A failure that begins with "NAME: " is reported at the parameter or clause of that name. */
static enum status blame(const struct config_operator *node, const char *why, struct error *error)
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

static enum status run_trial(const struct program *program, size_t index, struct declared *declared,
                             struct error *error)
{
    const struct config_operator *node = &program->config->operators[index];
    uint32_t first = 0;
    struct graph_node alone = {
        .kind = GRAPH_OPERATOR, .name = node->name, .config_index = (uint32_t)index};
    struct graph_sub_topology part = {.name = node->name, .nodes = &first, .node_count = 1};
    struct graph graph = {
        .nodes = &alone, .node_count = 1, .sub_topologies = &part, .sub_topology_count = 1};
    struct program trial = *program;
    trial.graph = &graph;
    trial.time_planned = false;
    trial.declaring = declared;
    int32_t partitions = 0;
    struct random random;
    random_init(&random, 1);
    struct meters meters;
    meters_init(&meters, 1);
    struct task *task = task_create(&trial, 0, 0, &partitions, &random, &meters);
    ensure(task->store == NULL); /* Reads of its tables find nothing. */
    enum status status = task_open_instances(task, clock_wall_ms(clock_system()), error);
    if (declared != NULL) {
        declared->time_use = task->instances[0].time_use;
    }
    if (status != STATUS_OK) {
        status = blame(node, task->instances[0].fail_text, error);
    }
    task_destroy(task);
    meters_finish(&meters);
    return status;
}

enum status trial_check(const struct program *program, size_t index, struct error *error)
{
    return run_trial(program, index, NULL, error);
}

enum status trial_learn(const struct program *program, size_t index, struct declared *declared,
                        struct error *error)
{
    const struct plugin *plugin = program->plugins[index];
    trial_forget(declared);
    declared->descriptor = &plugin->descriptor;
    declared->param_count = plugin->param_count;
    declared->input_count = plugin->input_count;
    declared->output_count = plugin->output_count;
    declared->inputs = memory_allocate((plugin->input_count + 1) * sizeof *declared->inputs);
    declared->outputs = memory_allocate((plugin->output_count + 1) * sizeof *declared->outputs);
    for (uint32_t i = 0; i < plugin->input_count; i++) {
        declared->inputs[i].grace_ms = -1;
    }
    enum status status = plugin->descriptor.abi_version < DECLARES_SINCE
                             ? STATUS_OK
                             : run_trial(program, index, declared, error);
    plan_complete(&program->config->operators[index], declared);
    return status;
}

void trial_forget(struct declared *declared)
{
    free(declared->inputs);
    free(declared->outputs);
    free(declared->signature.older);
    free(declared->note);
    free(declared->advice);
    *declared = (struct declared){0};
}
