/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes the entries of a task's offset metadata that tell which version of the topology
 * file ran it. A task that finds a later version stops. This catches two versions that have both
 * passed the check at their start, and have then met in one consumer group.
 *
 *   shape       a hash of the file's sub-topologies, their inputs and their stateful nodes
 *   version     a counter that rises whenever the group changes its shape
 *   signature   a number that stands for the meaning of a node's stored values
 *   task entry  the hash of the sub-topology's name, and whether all node entries fitted
 *   node entry  a node's name hash, its signature and whether it has state
 *   part        a node that Leat adds for a clause of a node, such as `where`, under the same name
 */
#include "engine/change/task_shape.h"

#include "base/wording.h"
#include "engine/change/dependencies.h"
#include "engine/change/growth.h"
#include "engine/change/key_formats.h"
#include "engine/change/keyed_build.h"
#include "engine/change/later_import.h"
#include "engine/change/meanings.h"
#include "engine/change/shape.h"
#include "engine/setup/sink_order.h"
#include "engine/stores/checkpoint.h"
#include "policy/continuation.h"
#include "task/continuation.h"
#include "task/keyed/layouts.h"
#include "task/stores/kept_signatures.h"
#include "task/time/timer.h"

#include <stdlib.h>
#include <string.h>

#define OTHER_VERSION "another instance runs another version of the file"
#define START_AGAIN "Nothing was processed. Start this instance again: it then waits for the others"

struct task_shape {
    const struct environment *env;
    struct job_shape shape;
    bool had_state;             /* The offsets had a task entry of this sub-topology. */
    bool has_claimed_entry;     /* An offset of this shape had METADATA_CLAIMED. */
    struct node_entry *entries; /* These node entries followed that task entry. */
    size_t entry_count;
    char *dependencies; /* These are the entries of dependencies.h, or NULL. */
    char *metadata;     /* This is the text that had them, or NULL before the offsets are read. */
    bool *drops_timers; /* By instance: it has timers without a callback. It may be NULL. */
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
    free(shape->dependencies);
    free(shape->drops_timers);
    free(shape->entries);
    free(shape->metadata);
    free(shape);
}

/* ---- Reading the committed offsets ---- */

/* Fails if a stateful task was not assigned all of its inputs. With equal subscriptions and
   partition counts, the range assignor gives a task all of its inputs. */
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
                             ", another consumer in the job's group reads that topic, or it was "
                             "deleted. " START_AGAIN,
                             task->name, task->program->graph->topics[task->sub->inputs[i]].name);
        }
    }
    return STATUS_OK;
}

/* Fails if a repartition has got another partition count since this process started. It
   would send records to tasks that lack their state. */
static enum status check_partition_counts(const struct environment *env, struct error *error)
{
    for (uint32_t t = 0; t < env->graph->topic_count; t++) {
        const struct graph_topic *topic = &env->graph->topics[t];
        struct broker_topic found = {0};
        if (topic->role != TOPIC_REPARTITION) {
            continue;
        }
        enum status status = broker_topic_get(env->broker, topic->name, &found, error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
        if (found.partition_count != env->options.topics[t].partition_count) {
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "topic %s has got another partition count since this instance "
                             "started. Nothing was processed. Start it again",
                             topic->name);
        }
    }
    return STATUS_OK;
}

/* Fails after an import. A reset, and an import of 0.5.0, show in a higher version of the shape. */
static enum status check_import(const struct assigned_task *assigned, struct error *error)
{
    const struct job_shape own = assigned->shape->shape;
    bool is_later = false;
    FOR_EACH_INPUT (input, assigned) {
        TRY(later_import_check(&assigned->shape->env->options, &input->metadata, error));
        is_later |=
            input->metadata.shape.hash == own.hash && input->metadata.shape.version > own.version;
    }
    return is_later ? check_partition_counts(assigned->shape->env, error) : STATUS_OK;
}

/* Fails if an offset names a later shape than the task's. The group may have changed its shape and
   changed it back while this process was paused, so the task first adopts the highest version
   committed for its own shape. Otherwise the task would commit a lower version, and a stale offset
   of a topic that is no longer read would seem to name the group's latest shape. */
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

static bool keeps_state(const struct task_shape *own)
{
    return continuation_keeps_state(own->env->options.continuation);
}

static void set_dependencies(const struct assigned_task *assigned, const char *committed)
{
    struct task_shape *own = assigned->shape;
    free(own->dependencies);
    own->dependencies = dependencies_make_entries(own->env->graph, assigned->task->sub, committed);
}

/* Keeps the node entries of the offset with the latest shape. The offset of an input topic that was
   removed from the file and added again has outdated entries. */
static void read_entries(const struct assigned_task *assigned, const struct broker_offset *offsets)
{
    struct task_shape *own = assigned->shape;
    const struct input *latest = NULL;
    own->has_claimed_entry = false;
    FOR_EACH_INPUT (input, assigned) {
        own->has_claimed_entry |=
            !shape_is_later(own->shape, input->metadata.shape) &&
            metadata_find(offsets[input - assigned->inputs].metadata, METADATA_CLAIMED, 0, 0) == 1;
        if (input_names_task(input) &&
            (latest == NULL || shape_is_later(input->metadata.shape, latest->metadata.shape))) {
            latest = input;
        }
    }
    own->had_state = latest != NULL && !inputs_were_reset(assigned);
    own->entry_count = 0;
    const char *text = own->had_state ? offsets[latest - assigned->inputs].metadata : "";
    set_dependencies(assigned, keeps_state(own) ? "" : text);
    free(own->metadata);
    own->metadata = memory_text(text);
    for (struct node_entry entry; shape_next_entry(&text, &entry);) {
        own->entries = memory_resize(own->entries, (own->entry_count + 1) * sizeof entry);
        own->entries[own->entry_count++] = entry;
    }
}

/* Returns whether the node reads state of this signature only because of --keep-state. */
static bool is_kept(const struct task_shape *own, const struct graph_node *node, uint32_t stored)
{
    const struct graph *graph = own->env->graph;
    return keeps_state(own) &&
           shape_match(shape_signature(graph, node), stored) == SIGNATURE_OTHER &&
           shape_may_keep(graph, node, stored, own->metadata);
}

static bool can_read(const struct task_shape *own, const struct graph_node *node, uint32_t stored)
{
    const struct graph_signature *signature = shape_signature(own->env->graph, node);
    AUTO(buffer_finish) struct buffer unused = {0};
    return signature->keyed
               ? keyed_build_compare(node, own->metadata, &unused) != VERDICT_REFUSED
               : shape_match(signature, stored) != SIGNATURE_OTHER || is_kept(own, node, stored);
}

/* Fails if a node has state with a signature that it cannot read. Another instance may have given
   the node its first state since the compatibility check at startup. */
static enum status check_signatures(const struct assigned_task *assigned, struct error *error)
{
    const struct task_shape *own = assigned->shape;
    const struct graph *graph = own->env->graph;
    for (size_t i = 0; i < own->entry_count; i++) {
        const struct node_entry *entry = &own->entries[i];
        const struct graph_node *node = shape_find_entry(graph, assigned->task->sub, *entry);
        if (node != NULL && entry->has_state && !can_read(own, node, entry->signature)) {
            return error_set(
                error, STATUS_FATAL, ERROR_MISMATCH,
                "task %s: " OTHER_VERSION
                ", and has written state of %s with other parameters. Nothing was processed",
                assigned->task->name, wording_node(node->name).text);
        }
    }
    return STATUS_OK;
}

/* Reads the committed entries and checks them. After a mismatch the process also leaves the group,
   so that the other version gets its partitions at once. */
enum status task_shape_read(struct assigned_task *assigned, const struct broker_offset *offsets,
                            struct error *error)
{
    read_entries(assigned, offsets);
    if (check_import(assigned, error) == STATUS_OK && check_inputs(assigned, error) == STATUS_OK &&
        check_shape(assigned, error) == STATUS_OK &&
        check_signatures(assigned, error) == STATUS_OK) {
        return STATUS_OK;
    }
    if (error->code == ERROR_MISMATCH && assigned->shape->env->options.leaves != NULL) {
        atomic_store(assigned->shape->env->options.leaves, true);
    }
    return error->status;
}

/* ---- Commits ---- */

/* Makes the entry of a node. A node and its part share a name, and so one entry. */
static enum status describe_node(struct task *task, const struct graph_node *node,
                                 struct node_entry *entry, struct error *error)
{
    *entry =
        (struct node_entry){node->name_hash, shape_signature(task->program->graph, node)->value};
    for (size_t i = 0; i < task->instance_count && !entry->has_state; i++) {
        if (task->instances[i].graph_node->owner == node->owner) {
            TRY(task_has_state(&task->instances[i], &entry->has_state, error));
        }
    }
    return STATUS_OK;
}

/* Returns whether the node is the first stateful one of its name in the task. */
static bool gets_entry(const struct task *task, const struct graph_node *node)
{
    return shape_is_stateful(node) &&
           shape_find_node(task->program->graph, task->sub, node->name_hash) == node;
}

static int64_t committed_premise(const struct task_shape *own, const struct graph_node *node)
{
    return own->metadata == NULL
               ? 0
               : metadata_find(own->metadata, METADATA_PREMISE, node->name_hash, 0);
}

enum status task_shape_changes_signature(struct assigned_task *assigned, bool *changes,
                                         struct error *error)
{
    struct task *task = assigned->task;
    const struct task_shape *own = assigned->shape;
    *changes = false;
    for (size_t i = 0; i < task->instance_count && !*changes; i++) {
        const struct graph_node *node = task->instances[i].graph_node;
        struct node_entry entry = {.signature = 0};
        for (size_t n = 0; n < own->entry_count; n++) {
            entry = own->entries[n].name_hash == node->name_hash ? own->entries[n] : entry;
        }
        if (gets_entry(task, node) &&
            (entry.signature != shape_signature(own->env->graph, node)->value ||
             (node->signature.premise != 0 &&
              node->signature.premise != committed_premise(own, node)))) {
            TRY(describe_node(task, node, &entry, error));
            *changes = entry.has_state;
        }
    }
    return STATUS_OK;
}

static enum status accept_loss(const struct assigned_task *assigned, const struct graph_node *node,
                               const char *loss, struct error *error)
{
    struct continuation *continuation = assigned->shape->env->options.continuation;
    AUTO_FREE char *text = memory_format("%s: %s", wording_node(node->name).text, loss);
    if (!continuation_accepts_loss(continuation)) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "%s. To go on: undo that; or run once with --accept-loss; or, to compute "
                         "all results again, empty the outputs and run topology reset FILE --to "
                         "beginning --execute",
                         text);
    }
    continuation_note_loss(continuation, text);
    return STATUS_OK;
}

enum status task_shape_check_premises(const struct assigned_task *assigned, struct error *error)
{
    for (size_t i = 0; i < assigned->task->instance_count; i++) {
        const struct instance *instance = &assigned->task->instances[i];
        const struct graph_node *node = instance->graph_node;
        if (instance->has_other_premise &&
            committed_premise(assigned->shape, node) != node->signature.premise) {
            TRY(accept_loss(assigned, node, node->signature.premise_loss, error));
        }
    }
    return STATUS_OK;
}

/* Timers that were given up stay in the store until they are due, so the offsets remember that. */
enum status task_shape_check_timers(struct assigned_task *assigned, struct error *error)
{
    struct task_shape *own = assigned->shape;
    struct task *task = assigned->task;
    free(own->drops_timers);
    own->drops_timers = memory_allocate((task->instance_count + 1) * sizeof *own->drops_timers);
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct graph_node *node = task->instances[i].graph_node;
        if (shape_is_stateful(node) &&
            timer_find_orphans(&task->instances[i], &own->drops_timers[i], error) != STATUS_OK) {
            return task_store_failed(task, error);
        }
        if (own->drops_timers[i] && committed_premise(own, node) == 0) {
            TRY(accept_loss(assigned, node,
                            "its timer callback was removed, so the timers in its state are "
                            "dropped, and give no results",
                            error));
        }
    }
    return STATUS_OK;
}

enum status task_shape_store_rewrites(struct assigned_task *assigned, struct error *error)
{
    const struct task_shape *own = assigned->shape;
    if (own->metadata == NULL || metadata_find(own->metadata, METADATA_REWRITE, 0, 0) == 0) {
        return STATUS_OK;
    }
    int64_t time_ms = METADATA_NO_TIME;
    FOR_EACH_INPUT (input, assigned) {
        time_ms = larger(time_ms, input->metadata.record_time);
    }
    return continuations_begin_rewrites(assigned->task,
                                        time_ms < 0 ? env_wall_ms(own->env) : time_ms, error);
}

bool task_shape_has_old_keys(const struct assigned_task *assigned)
{
    const struct task_shape *own = assigned->shape;
    const struct task *task = assigned->task;
    bool has_form = false;
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct graph_node *node = task->instances[i].graph_node;
        has_form |= node->has_store && node->key_form.examine != NULL;
    }
    return has_form && own->had_state && !meanings_are_marked(own->metadata);
}

enum status task_shape_store_kept(struct assigned_task *assigned, struct error *error)
{
    const struct task_shape *own = assigned->shape;
    const struct graph *graph = own->env->graph;
    for (size_t i = 0; i < own->entry_count; i++) {
        const struct node_entry *entry = &own->entries[i];
        const struct graph_node *node = shape_find_entry(graph, assigned->task->sub, *entry);
        if (node != NULL && is_kept(own, node, entry->signature)) {
            TRY(kept_signatures_add(assigned->task, graph->nodes[node->owner].name,
                                    entry->signature, error));
        }
    }
    return STATUS_OK;
}

enum status task_shape_store_layouts(struct assigned_task *assigned, struct error *error)
{
    const char *metadata = assigned->shape->metadata;
    for (size_t i = 0; i < assigned->task->instance_count; i++) {
        struct instance *instance = &assigned->task->instances[i];
        if (plugin_is_keyed(instance->plugin)) {
            TRY(layouts_store(instance, keyed_build_size(instance->graph_node, metadata), error));
        }
    }
    return STATUS_OK;
}

/* Returns whether the entry describes state that a removed node has left. */
static bool is_unused(const struct task *task, struct node_entry entry)
{
    return entry.has_state && shape_find_entry(task->program->graph, task->sub, entry) == NULL;
}

/* Appends the entries of the task's nodes, and of removed nodes that left state. */
static enum status write_entries(struct assigned_task *assigned, char *metadata, bool *fits,
                                 struct error *error)
{
    struct task *task = assigned->task;
    const struct task_shape *own = assigned->shape;
    for (size_t i = 0; i < task->instance_count && *fits; i++) {
        struct node_entry entry;
        if (gets_entry(task, task->instances[i].graph_node)) {
            TRY(describe_node(task, task->instances[i].graph_node, &entry, error));
            *fits = shape_add_entry(metadata, entry);
        }
    }
    for (size_t i = 0; i < own->entry_count && *fits; i++) {
        if (is_unused(task, own->entries[i])) {
            *fits = shape_add_entry(metadata, own->entries[i]);
        }
    }
    return STATUS_OK;
}

struct job_shape task_shape_get(const struct assigned_task *assigned)
{
    return assigned->shape->shape;
}

/* Appends the shape, the task entry and the node entries to an offset's metadata. The task entry
   says whether all node entries fitted, so that a missing one is not taken for a new node. */
enum status task_shape_write(struct assigned_task *assigned, char metadata[BROKER_METADATA_SIZE],
                             struct error *error)
{
    struct task_shape *own = assigned->shape;
    const struct task *task = assigned->task;
    if (task->stateful && checkpoint_sequence(assigned->checkpoint) == 0) {
        own->entry_count = 0; /* The changelog is new, so removed nodes have nothing in it. */
    }
    meanings_mark(metadata);
    bool fits = metadata_add(metadata, METADATA_SHAPE, own->shape.hash, own->shape.version) &&
                (task->stateful || own->had_state) &&
                metadata_add(metadata, METADATA_TASK, shape_name_hash(task->sub->name), 1);
    if (fits) {
        char *whole = metadata + strlen(metadata) - 1; /* This digit ends the task entry. */
        TRY(write_entries(assigned, metadata, &fits, error));
        *whole = fits ? '1' : '0';
    }
    if ((own->has_claimed_entry || own->env->states_claimed || own->env->options.state_lost) &&
        assigned->inputs[0].source != NULL) {
        (void)metadata_add(metadata, METADATA_CLAIMED, 0, 1);
    }
    sink_order_write(task->program->graph, task->sub_index, metadata);
    return STATUS_OK;
}

/* A run may end before the task of such a node commits. The node has then missed nothing, since its
   records wait in a repartition. */
static void write_fed_nodes(const struct task *task, char metadata[BROKER_METADATA_SIZE])
{
    const struct graph *graph = task->program->graph;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        const struct graph_node *node = &graph->nodes[n];
        if (!shape_is_stateful(node) || node->sub_topology == task->sub_index) {
            continue;
        }
        bool is_fed = false;
        for (uint32_t i = 0; i < task->sub->input_count; i++) {
            const struct graph_topic *topic = &graph->topics[task->sub->inputs[i]];
            is_fed |=
                topic->role == TOPIC_SOURCE && graph_reaches(graph, topic->node, n, GRAPH_ANYWHERE);
        }
        if (is_fed && strlen(metadata) < BROKER_METADATA_SIZE / 2) {
            (void)metadata_add(metadata, METADATA_FEEDS, node->name_hash, 1);
        }
    }
}

bool task_shape_write_details(struct assigned_task *assigned, char metadata[BROKER_METADATA_SIZE])
{
    const struct task_shape *own = assigned->shape;
    const struct task *task = assigned->task;
    size_t size = strlen(metadata);
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct graph_node *node = task->instances[i].graph_node;
        int64_t premise =
            own->drops_timers != NULL && own->drops_timers[i] ? 1 : node->signature.premise;
        keyed_build_write(&task->instances[i], metadata);
        if (premise != 0 && strlen(metadata) < BROKER_METADATA_SIZE / 2) {
            (void)metadata_add(metadata, METADATA_PREMISE, node->name_hash, premise);
        }
    }
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct graph_node *node = task->instances[i].graph_node;
        uint32_t outline = shape_signature(task->program->graph, node)->outline;
        if (outline != 0 && gets_entry(task, node) && strlen(metadata) < BROKER_METADATA_SIZE / 2) {
            (void)metadata_add(metadata, METADATA_OUTLINE, node->name_hash, outline);
        }
    }
    /* A missing mark costs only an --accept-loss, so marks leave room for later entries. */
    for (size_t i = 0; i < own->entry_count; i++) {
        if (is_unused(task, own->entries[i]) && strlen(metadata) < BROKER_METADATA_SIZE / 2) {
            (void)metadata_add(metadata, METADATA_UNUSED, own->entries[i].name_hash, 1);
        }
    }
    if (own->dependencies == NULL || assigned->override.replacing) {
        set_dependencies(assigned, "");
    }
    dependencies_write(own->dependencies, metadata);
    write_fed_nodes(task, metadata);
    key_formats_write(task->program->graph, task->sub_index, metadata);
    return metadata[size] != 0;
}
