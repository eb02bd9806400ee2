/* SPDX-License-Identifier: Apache-2.0 */
#include "task/trial.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "task/shared.h"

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

/* Returns what init has declared of time. ABI 0.4 had fixed ids in place of declared timer roles,
   and a plugin that was built for it keeps them. */
static struct graph_time_use time_use_of(const struct instance *instance)
{
    static const struct leat_timer_roles roles_of_abi_0_4 = {
        .first_expiry_id = 0x7fff7e00, .step_id = 0x7fff7d00, .skip_id = 0x7fff7d01};
    struct graph_time_use use = instance->time_use;
    if (instance->plugin->descriptor.abi_version == 4 && use.timers.first_expiry_id == 0) {
        use.timers = roles_of_abi_0_4;
    }
    return use;
}

void trial_init(struct trial *trial, const struct program *program, size_t index,
                struct declared *declared)
{
    const char *name = program->config->operators[index].name;
    *trial = (struct trial){
        .node = {.kind = GRAPH_OPERATOR, .name = name, .config_index = (uint32_t)index},
        .sub = {.name = name, .nodes = &trial->first, .node_count = 1},
        .graph = {.nodes = &trial->node,
                  .node_count = 1,
                  .sub_topologies = &trial->sub,
                  .sub_topology_count = 1},
        .program = *program};
    trial->program.graph = &trial->graph;
    trial->program.time_planned = false;
    trial->program.declaring = declared;
    random_init(&trial->random, 1);
    meters_init(&trial->meters, 1);
    trial->task =
        task_create(&trial->program, 0, 0, &trial->partitions, &trial->random, &trial->meters);
    ensure(trial->task->store == NULL); /* Reads of its tables find nothing. */
}

void trial_finish(struct trial *trial)
{
    task_destroy(trial->task);
    meters_finish(&trial->meters);
}

static enum status run_trial(const struct program *program, size_t index, struct declared *declared,
                             struct error *error)
{
    const struct config_operator *node = &program->config->operators[index];
    struct trial trial;
    trial_init(&trial, program, index, declared);
    struct task *task = trial.task;
    enum status status = task_open_instances(task, clock_wall_ms(clock_system()), error);
    if (declared != NULL) {
        declared->time_use = time_use_of(&task->instances[0]);
    }
    if (declared != NULL && program->shared != NULL) {
        shared_note_trial(program->shared, index, task->instances[0].declarations,
                          status == STATUS_OK ? NULL : task->instances[0].fail_text);
    }
    if (status != STATUS_OK) {
        status = blame(node, task->instances[0].fail_text, error);
    }
    trial_finish(&trial);
    return status;
}

enum status trial_check(const struct program *program, size_t index, struct error *error)
{
    return run_trial(program, index, NULL, error);
}

void trial_describe(const struct program *program, size_t index, struct declared *declared)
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
}

enum status trial_learn(const struct program *program, size_t index, struct declared *declared,
                        struct error *error)
{
    trial_describe(program, index, declared);
    enum status status = program->plugins[index]->descriptor.abi_version < DECLARES_SINCE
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
    for (size_t i = 0; i < declared->field_count; i++) {
        free(declared->fields[i].name);
        free(declared->fields[i].text);
    }
    free(declared->fields);
    *declared = (struct declared){0};
}
