/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates and destroys a task, attaches its state store, and calls init and close of its operators.
 *
 *   task      one partition of a sub-topology, as in Kafka Streams
 *   instance  the operator of one node, as one task runs it
 *   table     a named key space in the task's store: one for each store of an operator, and some
 *             for Leat itself
 *   sorter    a buffer that puts a node's records in order of time
 *   plan      what Leat has derived from the operators' declarations when it loaded the job
 */
#include "base/try.h"
#include "base/wording.h"
#include "task/failures/crash.h"
#include "task/failures/crash_notes.h"
#include "task/failures/skips.h"
#include "task/host/shared.h"
#include "task/outputs/held_results.h"
#include "task/outputs/origins.h"
#include "task/rows/row_check.h"
#include "task/rows/source_fields.h"
#include "task/task.h"
#include "task/time/late_rows.h"
#include "task/time/sorting.h"
#include "task/time/ticks.h"
#include "task/time/timer.h"
#include "task/time/timer_chains.h"
#include "task/warnings/guards.h"
#include "task/work.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TASK_ARENA_KEEP = 1 << 20 };

/* ---- Creation and destruction ---- */

/* Returns whether a node can only forward a record or drop it. That does not hold for the helper
   nodes of an aggregate, which pass their records on later. */
static bool keeps_nothing(const struct graph_node *node, const struct config_operator *config)
{
    return node->output_count > 0 && !node->has_store && !node->has_timers &&
           !config_part_is_half(config->part);
}

/* Creates a closed instance for each operator node, and names the tables of its stores. */
static void task_make_instances(struct task *task)
{
    const struct program *program = task->program;
    const struct graph *graph = program->graph;
    task->by_node = memory_allocate(graph->node_count * sizeof *task->by_node);
    task->instances = memory_allocate(task->sub->node_count * sizeof *task->instances);
    for (uint32_t i = 0; i < task->sub->node_count; i++) {
        uint32_t node = task->sub->nodes[i];
        if (graph->nodes[node].kind != GRAPH_OPERATOR) {
            continue;
        }
        uint32_t index = graph->nodes[node].config_index;
        struct instance *instance = &task->instances[task->instance_count++];
        *instance = (struct instance){
            .context = {&context_host, instance},
            .task = task,
            .node = node,
            .graph_node = &graph->nodes[node],
            .config = &program->config->operators[index],
            .plugin = program->plugins[index],
            .parameters = program->parameters[index],
            .timers = timers_create(),
            .chains = timer_chains_create(&graph->nodes[node]),
            .keeps_nothing = keeps_nothing(&graph->nodes[node], &program->config->operators[index]),
            .extra_grace_ms = graph->nodes[graph->nodes[node].owner].waiting.extra_grace_ms,
        };
        uint32_t store_count = instance->plugin->store_count;
        instance->stores = memory_allocate(store_count * sizeof *instance->stores);
        for (uint32_t s = 0; s < store_count; s++) {
            instance->stores[s] = (struct leat_store){&context_host, instance, task->table_count};
            task->tables =
                memory_resize(task->tables, (task->table_count + 1) * sizeof *task->tables);
            task->tables[task->table_count++] =
                (struct task_table){.name = memory_format("%s/%s", instance->graph_node->name,
                                                          instance->plugin->stores[s].name),
                                    .format = instance->plugin->stores[s].format};
        }
        task->by_node[node] = instance;
    }
}

struct task *task_create(const struct program *program, uint32_t sub_topology, int32_t partition,
                         const int32_t *partitions, struct meters *meters)
{
    ensure(partition >= 0);
    ensure(sub_topology < program->graph->sub_topology_count);
    struct task *task = memory_allocate(sizeof *task);
    task->program = program;
    task->sub_index = sub_topology;
    task->sub = &program->graph->sub_topologies[sub_topology];
    task->partition = partition;
    task->stateful = task->sub->stateful;
    task->partitions = partitions;
    task->meters = meters;
    (void)snprintf(task->name, sizeof task->name, "%s-%" PRId32, task->sub->name, partition);
    arena_init(&task->arena, TASK_ARENA_KEEP);
    changes_init(&task->changes);
    task_create_work(task);
    task->times = node_times_create(program->graph, sub_topology);
    task->held = held_results_create(task);
    task->combiner = combiner_create(program->graph, sub_topology);
    task->tables = memory_allocate(OWN_TABLES * sizeof *task->tables);
    task->tables[TIMER_TABLE].name = memory_text(".timers");
    task->tables[FORMAT_TABLE].name = memory_text(".formats");
    task->tables[ORDER_TABLE].name = memory_text(".order");
    task->table_count = OWN_TABLES;
    task_make_instances(task);
    task_prepare_sinks(task);
    task_forget_timers(task);
    return task;
}

void task_sample_keys(struct instance *instance, struct key_sample *sample)
{
    instance->keys.reported = instance->keys.declared ? sample : NULL;
    instance->keys.of_records = instance->keys.declared ? NULL : sample;
}

void task_destroy(struct task *task)
{
    if (task == NULL) {
        return;
    }
    task_close_instances(task);
    task_detach_store(task);
    origins_finish(task);
    for (size_t i = 0; i < task->instance_count; i++) {
        free(task->instances[i].stores);
        timers_destroy(task->instances[i].timers);
        free(task->instances[i].chains);
        free(task->instances[i].closed.key);
        free(task->instances[i].fields);
    }
    for (uint32_t i = 0; i < task->table_count; i++) {
        free(task->tables[i].name);
    }
    free(task->tables);
    free(task->instances);
    free(task->by_node);
    task_destroy_work(task);
    source_fields_destroy(task);
    row_checks_destroy(task);
    held_results_destroy(task->held);
    combiner_destroy(task->combiner);
    codec_destroy(task->codec);
    node_times_destroy(task->times);
    changes_finish(&task->changes);
    arena_finish(&task->arena);
    free(task);
}

/* ---- Store ---- */

enum status task_attach_store(struct task *task, struct store *store, struct error *error)
{
    ensure(task->store == NULL && task->stateful);
    task->store = store;
    AUTO_FREE const char **names = memory_allocate(task->table_count * sizeof *names);
    for (uint32_t i = 0; i < task->table_count; i++) {
        names[i] = task->tables[i].name;
    }
    enum status status = store_tables_create(store, names, task->table_count, error);
    for (uint32_t i = 0; i < task->table_count && status == STATUS_OK; i++) {
        status = store_table_open(store, task->tables[i].name, &task->tables[i].table, error);
    }
    return status;
}

enum status task_adopt_table(struct task *task, const char *name, struct error *error)
{
    struct store_table *table = NULL;
    enum status status = store_table_open(task->store, name, &table, error);
    if (status == STATUS_OK) {
        task->tables = memory_resize(task->tables, (task->table_count + 1) * sizeof *task->tables);
        task->tables[task->table_count++] =
            (struct task_table){.name = memory_text(name), .table = table};
    }
    return status;
}

void task_detach_store(struct task *task)
{
    ensure(task->changes.count == 0);
    store_close(task->store);
    task->store = NULL;
    task->writing = task->corrupt = false;
    for (uint32_t i = 0; i < task->table_count; i++) {
        task->tables[i].table = NULL;
    }
}

enum status task_has_keys(const struct instance *instance, bool *found, struct error *error)
{
    const struct task *task = instance->task;
    *found = false;
    for (uint32_t s = 0; s < instance->plugin->store_count && !*found; s++) {
        uint64_t keys = 0;
        TRY(store_count(task->tables[instance->stores[s].table].table, &keys, error));
        *found = keys > 0;
    }
    return STATUS_OK;
}

/* Finds whether the instance has a record that waits to be sorted, a stored key or a timer. */
static enum status find_state(struct instance *instance, bool *found, struct error *error)
{
    *found = task_view_sorter(instance).count > 0;
    TRY(*found ? STATUS_OK : task_has_keys(instance, found, error));
    TRY(*found ? STATUS_OK : timer_find_any(instance, LEAT_STREAM_TIME, found, error));
    return *found ? STATUS_OK : timer_find_any(instance, LEAT_WALL_TIME, found, error);
}

enum status task_has_state(struct instance *instance, bool *has_state, struct error *error)
{
    return find_state(instance, has_state, error) == STATUS_OK
               ? STATUS_OK
               : task_store_failed(instance->task, error);
}

/* ---- Instances ---- */

/* Returns whether init has declared the use of time that the plan relies on. */
static bool declares_as_planned(const struct instance *instance)
{
    const struct program *program = instance->task->program;
    const struct graph_time_use *now = &instance->time_use;
    const struct graph_time_use *planned = &instance->graph_node->time_use;
    return !program->time_planned || !graph_leads_to_timers(program->graph, instance->node) ||
           (now->unused == planned->unused && now->releases == planned->releases &&
            now->lookups == planned->lookups && now->assigns == planned->assigns);
}

/* Fails the task if init has made declarations that the plan lacks. The plan comes from a dry run
   of init (dry_run.h), and the job is loaded even if that fails, since the cause may be temporary.
   Without this check the node might run without its sorter, or misread stored state. */
static void require_planned(struct instance *instance)
{
    const struct program *program = instance->task->program;
    const char *why =
        program->shared == NULL || program->declaring != NULL
            ? NULL
            : shared_dry_run_failure(program->shared, instance->graph_node->config_index,
                                     instance->declarations);
    if (why != NULL) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "when the job was planned, it failed before it had declared its ports and "
                        "its state (%.200s); start again",
                        *why == 0 ? "it gave no reason" : why);
    } else if (!declares_as_planned(instance)) {
        (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                        "it declares another use of time than on empty stores; call "
                        "leat_declare_time first in init, and by the parameters alone");
    }
}

/* Calls the operator's init, and checks its declarations against the plan. */
enum status instance_open(struct instance *instance, struct error *error)
{
    ensure(instance->phase == INSTANCE_CLOSED && instance->ticks == NULL);
    struct task *task = instance->task;
    leat_status returned = LEAT_OK;
    instance->phase = INSTANCE_INIT;
    instance->self = NULL;
    instance->keys = (struct instance_keys){0};
    instance->time_ms = NO_TIME;
    instance->fail_text[0] = 0;
    instance->flags = instance->declarations = 0;
    instance->buffer = NULL;
    instance->skips_alone = skips_are_needed(instance);
    loans_open(instance);
    if (instance->plugin->descriptor.init != NULL) {
        returned = instance->plugin->descriptor.init(&instance->context, &instance->self);
        task_end_callback(instance);
    }
    if (returned == LEAT_OK && task->abort_reason == STATUS_OK && !task->work->failed) {
        instance->phase = INSTANCE_IDLE;
        require_planned(instance);
        if (instance->fail_text[0] != 0) {
            (void)instance_fail_if_ignored(instance, STATUS_FATAL);
        }
        if (!task->work->failed) {
            return STATUS_OK;
        }
        instance_close(instance);
        instance->fail_text[0] = 0;
    }
    instance->phase = INSTANCE_CLOSED;
    free(instance->ticks);
    instance->ticks = NULL;
    loans_close(instance);
    if (task->abort_reason != STATUS_OK && task->work->failure.code != ERROR_OPERATOR) {
        *error = task->work->failure; /* Recovery needs this error code to repair the store. */
        return task->abort_reason;
    }
    const char *name = instance->graph_node->name;
    const char *why = instance->fail_text[0] != 0 ? instance->fail_text
                      : task->work->failed        ? task->work->failure.text
                                                  : "it gave no reason";
    return error_set(error, returned == LEAT_ERR_RETRY ? STATUS_RETRY : STATUS_BAD_CONFIG,
                     ERROR_OPERATOR, "init of %s%s failed: %s", wording_node(name).text,
                     wording_is_view(name)
                         ? ""
                         : wording_format(" (operator %s)", instance->plugin->descriptor.name).text,
                     why);
}

enum status task_open_instances(struct task *task, int64_t wall_ms, struct error *error)
{
    ensure(!task->writing || task->stateful);
    task_begin_work(task, wall_ms);
    task->abort_reason = STATUS_OK;
    task->work->record_time = (struct record_time){NO_TIME, true};
    task_reschedule(task);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < task->instance_count && status == STATUS_OK; i++) {
        ensure(task->instances[i].phase == INSTANCE_CLOSED);
        status = instance_open(&task->instances[i], error);
        status = status == STATUS_OK ? ticks_load(&task->instances[i], error) : status;
    }
    status = status == STATUS_OK ? task_open_sorters(task, error) : status;
    if (status != STATUS_OK) {
        task_close_instances(task);
    }
    task_end_work(task);
    return status;
}

void instance_close(struct instance *instance)
{
    ensure(instance->phase == INSTANCE_IDLE);
    instance->phase = INSTANCE_CLOSING;
    if (instance->plugin->descriptor.close != NULL) {
        instance->plugin->descriptor.close(instance->self);
    }
    instance->self = NULL;
    instance->phase = INSTANCE_CLOSED;
    free(instance->ticks);
    instance->ticks = NULL;
    loans_close(instance);
}

void task_close_instances(struct task *task)
{
    ensure(task->work->cursors == NULL);
    crash_task = task;
    for (size_t i = task->instance_count; i > 0; i--) {
        task_close_answers(&task->instances[i - 1]);
        late_rows_close(&task->instances[i - 1]);
        if (task->instances[i - 1].phase != INSTANCE_CLOSED) {
            instance_close(&task->instances[i - 1]);
        }
    }
    task_close_sorters(task);
    leat_picks_clear(&task->shared.picks);
    crash_task = NULL; /* the task may end now */
}

void task_abort(struct task *task)
{
    ensure(task->work->cursors == NULL);
    if (task->store != NULL) {
        store_abort(task->store);
    }
    task->writing = false;
    task->commit_requested = false;
    task->abort_reason = STATUS_OK;
    task_end_deferred_timers(task);
    changes_reset(&task->changes);
    held_results_clear(task->held);
    combiner_clear(task->combiner);
    crash_notes_end_transaction(task, false);
    task_end_work(task);
    task_forget_timers(task);
}
