/* SPDX-License-Identifier: Apache-2.0 */
#include "task/letter.h"

const struct config_operator *letter_operator(const struct task *task)
{
    const struct program *program = task->program;
    ensure(task->failed_node < program->graph->node_count);
    const struct graph_node *node = &program->graph->nodes[task->failed_node];
    return node->kind == GRAPH_OPERATOR ? &program->config->operators[node->config_index] : NULL;
}

void letter_stage(struct task *task, const struct letter *letter)
{
    const struct program *program = task->program;
    ensure(task->outputs == NULL && program->graph->dead_letter != GRAPH_NONE);
    struct dead_letter dead = {
        .record = letter->record == NULL ? &task->given : letter->record,
        .from_topic = letter->record != NULL,
        .why = letter->why->text,
        .application = program->config->application,
        .attempts = letter->attempts,
        .omit = letter->omit,
    };
    if (letter->node != GRAPH_NONE) {
        const struct graph_node *node = &program->graph->nodes[letter->node];
        dead.node = node->name;
        if (node->kind == GRAPH_OPERATOR) {
            dead.plugin = program->plugins[node->config_index]->descriptor.name;
        }
    }
    const leat_record record = dead_letter_build(&dead, &task->arena);
    task_stage(task, program->graph->dead_letter, &record);
}
