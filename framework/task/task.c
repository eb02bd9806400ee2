/* SPDX-License-Identifier: Apache-2.0 */
#include "task/task.h"

#include "base/try.h"
#include "record/utf8.h"
#include "task/crash.h"
#include "task/shared.h"
#include "task/time/timer.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TASK_ARENA_KEEP = 1 << 20 };

/* ---- Making ---- */

static struct formats sink_formats(const struct task *task, uint32_t node)
{
    const struct graph_node *sink = &task->program->graph->nodes[node];
    return sink->kind == GRAPH_SINK
               ? config_compiled(&task->program->config->sinks[sink->config_index].formats)
               : (struct formats){0};
}

static bool is_chosen(const struct task *task, uint32_t node)
{
    const struct graph *graph = task->program->graph;
    return graph->nodes[node].kind == GRAPH_SINK &&
           graph->topics[graph->nodes[node].topic].role == TOPIC_CHOSEN;
}

static void task_make_instances(struct task *task)
{
    const struct program *program = task->program;
    const struct graph *graph = program->graph;
    task->by_node = memory_allocate(graph->node_count * sizeof *task->by_node);
    task->instances = memory_allocate(task->sub->node_count * sizeof *task->instances);
    for (uint32_t i = 0; i < task->sub->node_count; i++) {
        uint32_t node = task->sub->nodes[i];
        if (task->codec == NULL && formats_used(sink_formats(task, node))) {
            task->codec = codec_create(program->warnings);
        }
        task->has_special_sink |= task->codec != NULL || is_chosen(task, node);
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
                         const int32_t *partitions, struct random *random, struct meters *meters)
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
    task->random = random;
    task->meters = meters;
    (void)snprintf(task->name, sizeof task->name, "%s-%" PRId32, task->sub->name, partition);
    arena_init(&task->arena, TASK_ARENA_KEEP);
    changes_init(&task->changes);
    task->outputs_tail = &task->outputs;
    task->times = node_times_create(program->graph, sub_topology);
    task->combiner = combiner_create(program->graph, sub_topology);
    task->tables = memory_allocate(OWN_TABLES * sizeof *task->tables);
    task->tables[TIMER_TABLE].name = memory_text(".timers");
    task->tables[FORMAT_TABLE].name = memory_text(".formats");
    task->tables[ORDER_TABLE].name = memory_text(".order");
    task->table_count = OWN_TABLES;
    task_make_instances(task);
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
    for (size_t i = 0; i < task->instance_count; i++) {
        free(task->instances[i].stores);
    }
    for (uint32_t i = 0; i < task->table_count; i++) {
        free(task->tables[i].name);
    }
    free(task->tables);
    free(task->instances);
    free(task->by_node);
    free(task->undo);
    buffer_finish(&task->step);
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
    enum status status = STATUS_OK;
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

/* ---- Instances ---- */

static bool declares_as_planned(const struct instance *instance)
{
    const struct program *program = instance->task->program;
    const struct graph_time_use *now = &instance->time_use;
    const struct graph_time_use *planned = &instance->graph_node->time_use;
    return !program->time_planned || !graph_leads_to_timers(program->graph, instance->node) ||
           (now->unused == planned->unused && now->releases == planned->releases &&
            now->lookups == planned->lookups && now->assigns == planned->assigns);
}

/* A job is loaded even if an init fails, since the cause may pass. But a node whose declarations
   the plan has missed might run without its sorter, or on state of another meaning. */
static void require_planned(struct instance *instance)
{
    const struct program *program = instance->task->program;
    const char *why =
        program->shared == NULL || program->declaring != NULL
            ? NULL
            : shared_trial_failure(program->shared, instance->graph_node->config_index,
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

enum status instance_open(struct instance *instance, struct error *error)
{
    ensure(instance->phase == INSTANCE_CLOSED && instance->schedules == NULL);
    struct task *task = instance->task;
    leat_status returned = LEAT_OK;
    instance->phase = INSTANCE_INIT;
    instance->self = NULL;
    instance->keys = (struct instance_keys){0};
    instance->time_ms = NO_TIME;
    instance->fail_text[0] = 0;
    instance->flags = instance->declarations = 0;
    instance->buffer = NULL;
    loans_open(instance);
    if (instance->plugin->descriptor.init != NULL) {
        returned = instance->plugin->descriptor.init(&instance->context, &instance->self);
        task_end_callback(instance);
    }
    if (returned == LEAT_OK && task->doom == STATUS_OK && !task->failed) {
        instance->phase = INSTANCE_IDLE;
        require_planned(instance);
        if (!task->failed) {
            return STATUS_OK;
        }
        instance_close(instance);
        instance->fail_text[0] = 0;
    }
    instance->phase = INSTANCE_CLOSED;
    free(instance->schedules);
    instance->schedules = NULL;
    instance->schedule_count = 0;
    loans_close(instance);
    if (task->doom != STATUS_OK && task->failure.code != ERROR_OPERATOR) {
        *error = task->failure; /* the store's failure keeps its code: recovery mends it */
        return task->doom;
    }
    const char *why = instance->fail_text[0] != 0 ? instance->fail_text
                      : task->failed              ? task->failure.text
                                                  : "it gave no reason";
    return error_set(error, returned == LEAT_ERR_RETRY ? STATUS_RETRY : STATUS_BAD_CONFIG,
                     ERROR_OPERATOR, "init of node \"%s\" (operator %s) failed: %s",
                     instance->graph_node->name, instance->plugin->descriptor.name, why);
}

enum status task_open_instances(struct task *task, int64_t wall_ms, struct error *error)
{
    ensure(!task->writing || task->stateful);
    task_begin_unit(task, wall_ms);
    task->doom = STATUS_OK;
    task->record_time = (struct record_time){NO_TIME, true};
    task->quiet_until_ms = INT64_MIN;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < task->instance_count && status == STATUS_OK; i++) {
        ensure(task->instances[i].phase == INSTANCE_CLOSED);
        status = instance_open(&task->instances[i], error);
    }
    status = status == STATUS_OK ? task_open_sorters(task, error) : status;
    if (status != STATUS_OK) {
        task_close_instances(task);
    }
    task_end_unit(task);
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
    free(instance->schedules);
    instance->schedules = NULL;
    instance->schedule_count = 0;
    loans_close(instance);
}

void task_close_instances(struct task *task)
{
    ensure(task->cursors == NULL);
    crash_task = task;
    for (size_t i = task->instance_count; i > 0; i--) {
        task_close_answers(&task->instances[i - 1]);
        if (task->instances[i - 1].phase != INSTANCE_CLOSED) {
            instance_close(&task->instances[i - 1]);
        }
    }
    task_close_sorters(task);
    leat_picks_clear(&task->shared.picks);
    crash_task = NULL; /* the task may end now */
}

/* ---- Units ---- */

void task_abort(struct task *task)
{
    ensure(task->cursors == NULL);
    if (task->store != NULL) {
        store_abort(task->store);
    }
    task->writing = false;
    task->commit_requested = false;
    task->doom = STATUS_OK;
    task->stepping = NULL;
    changes_reset(&task->changes);
    combiner_clear(task->combiner);
    task_end_unit(task);
    task_forget_timers(task);
}

void task_take_time(struct task *task, uint32_t input, struct record_time time,
                    struct bytes sort_key)
{
    task->taken_sort_key = sort_key;
    if (node_times_take_record(task->times, input, time)) {
        task_update_time(task);
    }
}

enum status task_run_record(struct task *task, uint32_t node, const leat_record *record,
                            int64_t wall_ms, struct error *error)
{
    ensure(task->doom == STATUS_OK);
    TRY(task->stepping == NULL ? STATUS_OK : task_save_step(task, error));
    task_begin_unit(task, wall_ms);
    task->record_time = node_times_begin_record(task->times);
    if (task->sorts) {
        task_key_record(task, record);
    }
    task->origin = record;
    task->shared.value = record->value;
    task->shared.picks.scanned = NULL;
    (void)task_deliver(task, &task->program->graph->nodes[node].outputs[0], record);
    task->origin = NULL; /* its views end here; failures have been noted in text */
    task->shared.value = (leat_bytes){0};
    return task_finish_unit(task, error);
}

enum status task_refuse_record(struct task *task, uint32_t node, int64_t wall_ms,
                               const struct error *why, struct error *error)
{
    ensure(why->status == STATUS_BAD_RECORD);
    task_begin_unit(task, wall_ms);
    (void)task_fail(task, node, STATUS_BAD_RECORD, why->code, "%s", why->text);
    return task_finish_unit(task, error);
}

/* ---- Delivery ---- */

static inline int32_t output_partition(struct task *task, uint32_t topic, int32_t count,
                                       leat_bytes key)
{
    ensure(count > 0);
    if (task->program->graph->topics[topic].partition == CONFIG_PARTITION_SOURCE) {
        return task->partition;
    }
    if (key.data == NULL) {
        return (int32_t)random_below(task->random, (uint64_t)count);
    }
    return leat_key_partition(task->program->graph->topics[topic].partitioner, key, count);
}

static leat_bytes copy_bytes(struct arena *arena, leat_bytes bytes)
{
    if (bytes.data == NULL) {
        return (leat_bytes){0};
    }
    return (leat_bytes){arena_copy(arena, bytes.data, bytes.size), bytes.size};
}

leat_record task_copy_record(struct arena *arena, const leat_record *record)
{
    ensure(record->header_count == 0 || record->headers != NULL);
    leat_record copy = {.key = copy_bytes(arena, record->key),
                        .value = copy_bytes(arena, record->value),
                        .header_count = record->header_count,
                        .timestamp_ms = record->timestamp_ms};
    if (record->header_count > 0) {
        leat_header *headers = arena_take(arena, record->header_count * sizeof *headers);
        for (uint32_t i = 0; i < record->header_count; i++) {
            const char *name = record->headers[i].name;
            headers[i].name = arena_copy(arena, name, strlen(name) + 1);
            headers[i].value = copy_bytes(arena, record->headers[i].value);
        }
        copy.headers = headers;
    }
    return copy;
}

static inline struct task_output *add_output(struct task *task, uint32_t topic, int32_t partition)
{
    struct task_output *output = arena_take(&task->arena, sizeof *output);
    output->topic = topic;
    output->partition = partition;
    output->route = NULL;
    output->next = NULL;
    *task->outputs_tail = output;
    task->outputs_tail = &output->next;
    return output;
}

void task_stage(struct task *task, uint32_t topic, const leat_record *record)
{
    bool all = task->program->graph->topics[topic].partition == CONFIG_PARTITION_ALL;
    int32_t partition =
        all ? 0 : output_partition(task, topic, task->partitions[topic], record->key);
    struct task_output *output = add_output(task, topic, partition);
    output->record = task_copy_record(&task->arena, record);
    uint32_t node = task->program->graph->topics[topic].node;
    if (task->program->graph->topics[topic].timed) {
        output->time_ms = task_stream_time(task, node);
        output->sort_key = task->program->graph->topics[topic].sorted
                               ? sort_key_encode(&task->sort_key, &task->arena)
                               : (struct bytes){0};
    }
    while (all && ++partition < task->partitions[topic]) {
        struct task_output *copy = add_output(task, topic, partition);
        copy->record = output->record;
        copy->time_ms = output->time_ms;
        copy->sort_key = output->sort_key;
    }
    if (node != GRAPH_NONE) {
        meters_add(task->meters, meter_slot(node, METER_IN), all ? partition : 1);
    }
}

static enum status stage_routed(struct task *task, const struct graph_node *sink, leat_bytes name,
                                const leat_record *record, struct error *error)
{
    const struct config_sink *given = &task->program->config->sinks[sink->config_index];
    const struct route *route = NULL;
    TRY(routes_find(task->routes, given, (struct bytes){name.data, name.size}, task->wall_ms,
                    &route, error));
    int32_t partition = output_partition(task, sink->topic, route->partition_count, record->key);
    if (partition >= route->partition_count) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "it keeps the source's partition %" PRId32
                         ", but topic %s has only %" PRId32,
                         partition, route->name, route->partition_count);
    }
    struct task_output *output = add_output(task, sink->topic, partition);
    output->route = route;
    output->record = task_copy_record(&task->arena, record);
    meters_add(task->meters, meter_slot(sink->owner, METER_IN), 1);
    return STATUS_OK;
}

/* The partition is chosen by the encoded key, as Java's producer does. A chosen topic comes in the
   last header, from the node that the plan has put in front of the sink. */
static enum status stage_special(struct task *task, uint32_t node, const leat_record *record)
{
    const struct graph_node *sink = &task->program->graph->nodes[node];
    bool chosen = is_chosen(task, node);
    leat_record plain = *record;
    leat_bytes topic = chosen ? plain.headers[--plain.header_count].value : (leat_bytes){0};
    leat_record encoded = plain;
    struct error error;
    enum status status = STATUS_OK;
    if (task->codec != NULL &&
        (task->round_trip ? codec_round_trip : codec_encode)(
            task->codec, sink_formats(task, node), sink->name, &encoded, &error) != STATUS_OK) {
        status = STATUS_BAD_RECORD;
        error.code = ERROR_OPERATOR;
    } else if (chosen) {
        status = stage_routed(task, sink, topic, &encoded, &error);
    } else {
        task_stage(task, sink->topic, &encoded);
    }
    if (status == STATUS_OK) {
        return STATUS_OK;
    }
    if (task->origin == NULL && !task->failed) {
        task->given = task_copy_record(&task->arena, &plain);
    }
    return task_fail(task, node, status, error.code, "%s", error.text);
}

/* The time of a lookup table says nothing about the node or about what it forwards. */
static leat_status process_row(struct instance *instance, const leat_record *row)
{
    struct task *task = instance->task;
    struct record_time before = task->record_time;
    int64_t sort_time_ms = task->sort_key.time_ms;
    task->record_time = (struct record_time){NO_TIME, false};
    task->sort_key.time_ms = NO_TIME;
    leat_status returned = instance->process(instance->self, &instance->context, row);
    task->record_time = before;
    task->sort_key.time_ms = sort_time_ms;
    return returned;
}

/* A node on the way of rows to a table must pass their tombstones on, or deleted rows stay. */
static leat_status process_null(struct instance *instance, const leat_record *record)
{
    const struct graph_node *node = instance->graph_node;
    instance->forwarded_tombstone = false;
    leat_status returned = instance->process(instance->self, &instance->context, record);
    if (returned == LEAT_OK && node->passes_rows_to != NULL && record->key.data != NULL &&
        !instance->forwarded_tombstone && !instance->lost_tombstone) {
        instance->lost_tombstone = true;
        warnings_once(
            instance->task->program->warnings, node->name, "lost_tombstone",
            "it took the tombstone of key \"%s\" and forwarded none, so that row stays in "
            "the table of \"%s\"; let null values pass: in SQL, begin the condition with "
            "\"value IS NULL OR\". On sql, \"table\": true passes them too",
            leat_utf8_excerpt(record->key.data, record->key.size).text, node->passes_rows_to);
    }
    return returned;
}

static inline enum status call_process(struct instance *instance, const leat_record *record,
                                       bool lookup)
{
    struct task *task = instance->task;
    instance->input = record->input;
    if (task->sorts) {
        task_note_callback(instance);
    }
    task_enter(instance, record->timestamp_ms);
    leat_status returned = lookup ? process_row(instance, record)
                           : record->value.data == NULL
                               ? process_null(instance, record)
                               : instance->process(instance->self, &instance->context, record);
    enum status status = task_leave(instance, returned);
    if (status != STATUS_OK && task->origin == NULL &&
        task->failed_node == instance->graph_node->owner) {
        task->given = task_copy_record(&task->arena, record);
    }
    return status;
}

enum status task_process(struct instance *instance, const leat_record *record)
{
    return call_process(instance, record, false);
}

static enum status call_sorted(struct instance *instance, const struct graph_edge *edge,
                               const leat_record *record)
{
    const struct sort_key before = instance->task->sort_key;
    enum status status = task_sort_record(instance, edge, record)
                             ? STATUS_OK
                             : call_process(instance, record, edge->lookup);
    instance->task->sort_key = before;
    return status;
}

enum status task_deliver(struct task *task, const struct graph_output *output,
                         const leat_record *record)
{
    for (uint32_t i = 0; i < output->edge_count; i++) {
        uint32_t node = output->edges[i].node;
        struct instance *instance = task->by_node[node];
        if (instance == NULL) {
            if (!task->has_special_sink) {
                task_stage(task, task->program->graph->nodes[node].topic, record);
            } else if (stage_special(task, node, record) != STATUS_OK) {
                return task->doom != STATUS_OK ? task->doom : task->failure.status;
            }
            continue;
        }
        leat_record given = *record;
        given.input = output->edges[i].input;
        if (instance->keys.of_records != NULL) {
            key_sample_add(instance->keys.of_records, given.key, LEAT_KEY_STATE, given.input, 0);
        }
        if (!output->inner) {
            meters_add(task->meters, meter_slot(instance->graph_node->owner, METER_IN), 1);
        }
        enum status status = instance->sorter == NULL
                                 ? call_process(instance, &given, output->edges[i].lookup)
                                 : call_sorted(instance, &output->edges[i], &given);
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}
