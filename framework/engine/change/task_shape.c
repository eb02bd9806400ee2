/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/change/task_shape.h"

#include "engine/change/growth.h"
#include "engine/change/shape.h"
#include "engine/checkpoint.h"

#include <stdlib.h>
#include <string.h>

#define OTHER_VERSION "another instance runs another version of the file"
#define START_AGAIN "Nothing was processed. Start this instance again: it then waits for the others"

struct task_shape {
    const struct environment *env;
    struct job_shape shape;
    bool had_state;          /* The offsets had an entry 't' of this sub-topology. */
    struct node_note *notes; /* The entries 'h' that came with it. */
    size_t note_count;
};

struct task_shape *task_shape_create(const struct environment *env)
{
    struct task_shape *shape = memory_allocate(sizeof *shape);
    shape->env = env;
    shape->shape =
        (struct job_shape){shape_hash(env->graph), larger(env->options.shape_version, 1)};
    return shape;
}

void task_shape_destroy(struct task_shape *shape)
{
    free(shape->notes);
    free(shape);
}

/* ---- R4 ---- */

/* With equal subscriptions and partition counts, the range assignor gives a task all of its inputs.
 */
static enum status check_inputs(const struct assigned_task *assigned, struct error *error)
{
    const struct task *task = assigned->task;
    for (uint32_t i = 0; task->stateful && i < task->sub->input_count; i++) {
        bool found = false;
        FOR_EACH_INPUT (input, assigned) {
            found = found || input->position == i;
        }
        if (!found) {
            TRY(growth_find(assigned->shape->env, task->sub, error));
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "task %s was not assigned its partition of topic %s: " OTHER_VERSION
                             ", or that topic was deleted. " START_AGAIN,
                             task->name, task->program->graph->topics[task->sub->inputs[i]].name);
        }
    }
    return STATUS_OK;
}

/* The own shape may have become current again while this process was paused. Its version must not
   fall then, or an offset of a topic that is no longer read would name the current shape. */
static enum status check_shape(const struct assigned_task *assigned, struct error *error)
{
    struct job_shape *own = &assigned->shape->shape;
    FOR_EACH_INPUT (input, assigned) {
        if (input->metadata.shape.hash == own->hash) {
            own->version = larger(own->version, input->metadata.shape.version);
        }
    }
    FOR_EACH_INPUT (input, assigned) {
        if (shape_is_later(input->metadata.shape, *own)) {
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "task %s: " OTHER_VERSION ", and has committed with it. " START_AGAIN,
                             assigned->task->name);
        }
    }
    return STATUS_OK;
}

/* An input that comes back has the entries of its time, so those of the latest shape count. */
static void take_notes(const struct assigned_task *assigned, const struct broker_offset *offsets)
{
    struct task_shape *own = assigned->shape;
    const struct input *latest = NULL;
    FOR_EACH_INPUT (input, assigned) {
        if (input_names_task(input) &&
            (latest == NULL || shape_is_later(input->metadata.shape, latest->metadata.shape))) {
            latest = input;
        }
    }
    own->had_state = latest != NULL && !inputs_were_reset(assigned);
    own->note_count = 0;
    const char *text = own->had_state ? offsets[latest - assigned->inputs].metadata : "";
    for (struct node_note note; shape_next_note(&text, &note);) {
        own->notes = memory_resize(own->notes, (own->note_count + 1) * sizeof note);
        own->notes[own->note_count++] = note;
    }
}

/* Another shape may have given a node its first state since the judgement. */
static enum status check_signatures(const struct assigned_task *assigned, struct error *error)
{
    const struct task_shape *own = assigned->shape;
    const struct graph *graph = own->env->graph;
    for (size_t i = 0; i < own->note_count; i++) {
        const struct node_note *note = &own->notes[i];
        const struct graph_node *node =
            shape_find_node(graph, assigned->task->sub, note->name_hash);
        if (node != NULL && note->has_state &&
            shape_match(shape_signature(graph, node), note->signature) == SIGNATURE_OTHER) {
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "task %s: " OTHER_VERSION ", and has written state of node \"%s\" "
                             "with other parameters. Nothing was processed",
                             assigned->task->name, node->name);
        }
    }
    return STATUS_OK;
}

enum status task_shape_take(struct assigned_task *assigned, const struct broker_offset *offsets,
                            struct error *error)
{
    take_notes(assigned, offsets);
    if (check_inputs(assigned, error) == STATUS_OK && check_shape(assigned, error) == STATUS_OK &&
        check_signatures(assigned, error) == STATUS_OK) {
        return STATUS_OK;
    }
    if (error->code == ERROR_MISMATCH && assigned->shape->env->options.leaves != NULL) {
        atomic_store(assigned->shape->env->options.leaves, true);
    }
    return error->status;
}

/* ---- Commits ---- */

/* A node and its part share a name, and so one entry. */
static enum status describe_node(struct task *task, const struct graph_node *node,
                                 struct node_note *note, struct error *error)
{
    *note = (struct node_note){node->name_hash, shape_signature(task->program->graph, node)->value};
    for (size_t i = 0; i < task->instance_count && !note->has_state; i++) {
        if (task->instances[i].graph_node->owner == node->owner) {
            TRY(task_has_state(&task->instances[i], &note->has_state, error));
        }
    }
    return STATUS_OK;
}

static bool has_entry(const struct task *task, const struct graph_node *node)
{
    return shape_is_stateful(node) &&
           shape_find_node(task->program->graph, task->sub, node->name_hash) == node;
}

enum status task_shape_relabels(struct assigned_task *assigned, bool *relabels, struct error *error)
{
    struct task *task = assigned->task;
    const struct task_shape *own = assigned->shape;
    *relabels = false;
    for (size_t i = 0; i < task->instance_count && !*relabels; i++) {
        const struct graph_node *node = task->instances[i].graph_node;
        struct node_note note = {.signature = 0};
        for (size_t n = 0; n < own->note_count; n++) {
            note = own->notes[n].name_hash == node->name_hash ? own->notes[n] : note;
        }
        if (has_entry(task, node) &&
            note.signature != shape_signature(own->env->graph, node)->value) {
            TRY(describe_node(task, node, &note, error));
            *relabels = note.has_state;
        }
    }
    return STATUS_OK;
}

static enum status add_notes(struct assigned_task *assigned, char *metadata, bool *fits,
                             struct error *error)
{
    struct task *task = assigned->task;
    const struct task_shape *own = assigned->shape;
    for (size_t i = 0; i < task->instance_count && *fits; i++) {
        struct node_note note;
        if (has_entry(task, task->instances[i].graph_node)) {
            TRY(describe_node(task, task->instances[i].graph_node, &note, error));
            *fits = shape_add_note(metadata, note);
        }
    }
    for (size_t i = 0; i < own->note_count && *fits; i++) {
        if (own->notes[i].has_state &&
            shape_find_node(own->env->graph, task->sub, own->notes[i].name_hash) == NULL) {
            *fits = shape_add_note(metadata, own->notes[i]);
        }
    }
    return STATUS_OK;
}

struct job_shape task_shape_get(const struct assigned_task *assigned)
{
    return assigned->shape->shape;
}

enum status task_shape_note(struct assigned_task *assigned, char metadata[BROKER_METADATA_SIZE],
                            struct error *error)
{
    struct task_shape *own = assigned->shape;
    const struct task *task = assigned->task;
    if (task->stateful && checkpoint_sequence(assigned->checkpoint) == 0) {
        own->note_count = 0; /* The changelog is new, so removed nodes have nothing in it. */
    }
    bool fits = metadata_add(metadata, METADATA_SHAPE, own->shape.hash, own->shape.version) &&
                (task->stateful || own->had_state) &&
                metadata_add(metadata, METADATA_TASK, shape_name_hash(task->sub->name), 1);
    if (!fits) {
        return STATUS_OK;
    }
    char *whole = metadata + strlen(metadata) - 1; /* This is the number of the entry 't'. */
    TRY(add_notes(assigned, metadata, &fits, error));
    *whole = fits ? '1' : '0';
    return STATUS_OK;
}
