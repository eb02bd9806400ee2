/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes a record through the nodes of a task, depth first. An operator gets it in its `process`
 * callback, unless the node's sorter holds it back. For a sink or repartition it is staged.
 *
 *   stage        to copy a record into the task's outputs, which are sent if all nodes succeed
 *   instance     the operator of one node, as one task runs it
 *   lookup table an input whose records, called rows, a node such as a join stores for lookups
 *   sorter       a buffer that puts a node's records in order of time
 *   sort key     a record's place in that order (time/sort_key.h)
 *   record time  the largest timestamp in a record's source partition, up to that record
 */
#include "base/try.h"
#include "base/wording.h"
#include "record/bytes.h"
#include "record/extensions/notes.h"
#include "record/extensions/replaced_rows.h"
#include "record/utf8.h"
#include "task/continuation.h"
#include "task/failures/blame.h"
#include "task/failures/format_calls.h"
#include "task/failures/record_limits.h"
#include "task/failures/skips.h"
#include "task/outputs/origins.h"
#include "task/rows/row_check.h"
#include "task/rows/source_fields.h"
#include "task/task.h"
#include "task/time/late_records.h"
#include "task/time/late_rows.h"
#include "task/time/order.h"
#include "task/time/scheduler.h"
#include "task/time/sorting.h"
#include "task/time/ticks.h"
#include "task/time/timer.h"
#include "task/warnings/table_guard.h"
#include "task/work.h"

#include <inttypes.h>
#include <string.h>

/* ---- From an input ---- */

void task_take_time(struct task *task, uint32_t input, struct record_time time,
                    struct carried_key sort_key)
{
    if (task->order != NULL) {
        order_take_carried(task->order, sort_key);
    }
    time.counts = time.counts && !task->loading;
    if (node_times_take_record(task->times, input, time)) {
        task_update_time(task);
    }
}

/* Processes one input record in all nodes that it reaches, and undoes it if any of them fails. */
enum status task_run_record(struct task *task, uint32_t node, const leat_record *record,
                            int64_t wall_ms, struct error *error)
{
    ensure(task->abort_reason == STATUS_OK);
    TRY(task_save_step(task, error));
    task_begin_work(task, wall_ms);
    task->work->record_time = node_times_begin_record(task->times);
    if (task->order != NULL) {
        /* A deletion needs a sort key even before the first row of its partition. */
        const struct record_time time = task->work->record_time;
        order_begin_record(task->order, node_times_input(task->times),
                           time.counts ? time.ms : larger(time.ms, 0), record->offset);
    }
    leat_record revealed, reduced;
    record = origins_enter_input(task, node, record, &revealed);
    task_begin_calls(task, task->work->origin, task->pack_number, NULL);
    const leat_record *entering = source_fields_enter(task, node, record, &reduced);
    if (entering != NULL) {
        (void)task_deliver(task, &task->program->graph->nodes[node].outputs[0], entering);
    }
    task->work->origin = NULL; /* The record may be freed now. Failures are kept as text. */
    task->shared.value = (leat_bytes){0};
    return task_finish_work(task, error);
}

enum status task_refuse_record(struct task *task, uint32_t node, int64_t wall_ms,
                               const struct error *why, struct error *error)
{
    ensure(why->status == STATUS_BAD_RECORD);
    TRY(task_save_step(task, error));
    task_begin_work(task, wall_ms);
    (void)task_fail(task, node, STATUS_BAD_RECORD, why->code, "%s", why->text);
    return task_finish_work(task, error);
}

enum status task_pass_record(struct task *task, int64_t wall_ms, struct error *error)
{
    TRY(task_save_step(task, error));
    task_begin_work(task, wall_ms);
    return task_finish_work(task, error);
}

/* ---- To a topic ---- */

static struct formats sink_formats(const struct task *task, uint32_t node)
{
    const struct graph_node *sink = &task->program->graph->nodes[node];
    return sink->kind == GRAPH_SINK
               ? config_compiled(&task->program->config->sinks[sink->config_index].formats)
               : (struct formats){0};
}

static bool has_topic_by(const struct task *task, uint32_t node)
{
    const struct graph *graph = task->program->graph;
    return graph->nodes[node].kind == GRAPH_SINK &&
           graph->topics[graph->nodes[node].topic].role == TOPIC_CHOSEN;
}

static bool has_partition_by(const struct task *task, uint32_t node)
{
    const struct graph *graph = task->program->graph;
    return graph->nodes[node].kind == GRAPH_SINK &&
           graph->topics[graph->nodes[node].topic].partition == CONFIG_PARTITION_CHOSEN;
}

void task_prepare_sinks(struct task *task)
{
    for (uint32_t i = 0; i < task->sub->node_count; i++) {
        uint32_t node = task->sub->nodes[i];
        if (task->codec == NULL && formats_used(sink_formats(task, node))) {
            task->codec = codec_create();
        }
        task->has_special_sink |=
            task->codec != NULL || has_topic_by(task, node) || has_partition_by(task, node);
    }
}

static bool follows_source(const struct task *task, const struct graph_topic *topic, leat_bytes key)
{
    const leat_record *origin = task->work->origin;
    return topic->placing == GRAPH_BY_SOURCE ||
           (topic->placing == GRAPH_BY_SOURCE_OR_KEY && origin != NULL &&
            leat_bytes_same(origin->key, key));
}

/* Chooses the partition of an output. That of a record without a key follows from the task's, so
   the records of a source partition keep their order. */
static inline int32_t output_partition(struct task *task, uint32_t topic, int32_t count,
                                       const leat_record *record)
{
    ensure(count > 0);
    leat_bytes key = record->key;
    if (record->header_count > 0 && task->program->graph->topics[topic].role == TOPIC_OUTLET) {
        const leat_header *last = &record->headers[record->header_count - 1];
        key = strcmp(last->name, LEAT_PARTITION_KEY_HEADER) == 0 ? last->value : key;
    }
    if (task->program->graph->topics[topic].partition == CONFIG_PARTITION_SOURCE) {
        return task->partition;
    }
    if (key.data == NULL || follows_source(task, &task->program->graph->topics[topic], key)) {
        return task->partition % count;
    }
    return leat_key_partition(task->program->graph->topics[topic].partitioner, key, count);
}

/* Makes a deep copy of the record in the arena. It fills `*copy` in place, because a returned
   struct is written in words and then read in larger pieces, which stalls the processor. */
static inline void copy_record(struct arena *arena, const leat_record *record, leat_record *copy)
{
    ensure(record->header_count == 0 || record->headers != NULL);
    *copy =
        (leat_record){.header_count = record->header_count, .timestamp_ms = record->timestamp_ms};
    copy->key = arena_copy_bytes(arena, record->key);
    copy->value = arena_copy_bytes(arena, record->value);
    if (record->header_count > 0) {
        leat_header *headers = arena_take(arena, record->header_count * sizeof *headers);
        for (uint32_t i = 0; i < record->header_count; i++) {
            const char *name = record->headers[i].name;
            headers[i].name = arena_copy(arena, name, strlen(name) + 1);
            headers[i].value = arena_copy_bytes(arena, record->headers[i].value);
        }
        copy->headers = headers;
    }
}

leat_record task_copy_record(struct arena *arena, const leat_record *record)
{
    leat_record copy;
    copy_record(arena, record, &copy);
    return copy;
}

__attribute__((cold, noinline)) static void keep_for_dead_letter(struct task *task,
                                                                 const leat_record *record)
{
    task->work->given = task_copy_record(&task->arena, record);
}

static inline struct task_output *add_output(struct task *task, uint32_t topic, int32_t partition,
                                             const leat_record *record)
{
    task->work->results.copied_size += record_limits_size(record);
    struct task_output *output = arena_take(&task->arena, sizeof *output);
    output->topic = topic;
    output->partition = partition;
    output->route = NULL;
    output->deletion = NO_DELETION;
    output->next = NULL;
    *task->work->outputs_tail = output;
    task->work->outputs_tail = &output->next;
    return output;
}

/* Partials combine the results of deletions with those of other records. */
static bool keeps_deletions(const struct graph_topic *topic)
{
    return topic->role == TOPIC_REPARTITION && !topic->takes_partials;
}

static struct carried_key carry_key(struct task *task, const leat_record *record)
{
    const struct sort_key *key = order_key(task->order);
    bool is_plain_row =
        record->value.data != NULL && task->work->record_time.deletion == NO_DELETION;
    return (struct carried_key){sort_key_encode(key, &task->arena),
                                sort_key_needed_place(key, is_plain_row)};
}

void task_stage(struct task *task, uint32_t topic, const leat_record *record)
{
    bool all = task->program->graph->topics[topic].partition == CONFIG_PARTITION_ALL;
    int32_t partition = all ? 0 : output_partition(task, topic, task->partitions[topic], record);
    struct task_output *output = add_output(task, topic, partition, record);
    copy_record(&task->arena, record, &output->record);
    const struct graph_topic *to = &task->program->graph->topics[topic];
    if (to->role == TOPIC_REPARTITION &&
        (to->shows_origin || to->carries_partition || record->header_count > 0)) {
        origins_add_for_topic(task, to, &output->record);
    }
    uint32_t node = to->node;
    if (task->program->graph->topics[topic].timed) {
        output->time_ms = task_event_time(task, node);
        output->sort_key = task->program->graph->topics[topic].sorted ? carry_key(task, record)
                                                                      : (struct carried_key){0};
    }
    if (task->work->record_time.deletion != NO_DELETION &&
        keeps_deletions(&task->program->graph->topics[topic])) {
        output->deletion = task->work->record_time.deletion;
    }
    while (all && ++partition < task->partitions[topic]) {
        struct task_output *copy = add_output(task, topic, partition, record);
        copy->record = output->record;
        copy->time_ms = output->time_ms;
        copy->sort_key = output->sort_key;
        copy->deletion = output->deletion;
    }
    if (node != GRAPH_NONE) {
        meters_add(task->meters, meter_slot(node, METER_IN), all ? partition : 1);
    }
}

/* Reads the result of `partition_by`. A dry run has one partition, which stands for all. */
static enum status read_partition(struct task *task, leat_bytes text, struct short_topic topic,
                                  int32_t *partition, struct error *error)
{
    if (text.data == NULL) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "partition_by gave NULL; use coalesce for a field that may be absent, or "
                         "the key if the topic has tombstones");
    }
    char digits[32] = "";
    if (text.size < sizeof digits && memchr(text.data, 0, text.size) == NULL) {
        memcpy(digits, text.data, text.size);
    }
    double real = -1;
    int64_t number = -1;
    if (!value_parse_integer(digits, &number) &&
        !(value_parse_real(digits, &real) && value_real_is_whole(real, &number))) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "partition_by gave \"%s\", which is not an integer",
                         leat_utf8_excerpt(text.data, text.size).text);
    }
    bool is_real = routes_are_real(task->routes);
    if (number < 0) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "partition_by gave %" PRId64 ", but the partitions of topic %s begin at 0",
                         number, topic.name);
    }
    if (is_real && number >= topic.partition_count) {
        task->short_topic = topic;
        return error_set(error, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "partition_by gave %" PRId64
                         ", but topic %s has only the partitions 0 to %" PRId32,
                         number, topic.name, topic.partition_count - 1);
    }
    *partition = is_real ? (int32_t)number : 0;
    return STATUS_OK;
}

/* Stages a record for a sink with `topic_by` or `partition_by`. `chosen` has their results, in this
   order. */
static enum status stage_routed(struct task *task, uint32_t node, const leat_header *chosen,
                                const leat_record *record, struct error *error)
{
    const struct graph_node *sink = &task->program->graph->nodes[node];
    const struct graph_topic *topic = &task->program->graph->topics[sink->topic];
    struct short_topic to = {topic->name, task->partitions[sink->topic]};
    const struct route *route = NULL;
    if (has_topic_by(task, node)) {
        const leat_bytes name = chosen++->value;
        TRY(routes_find(task->routes, &task->program->config->sinks[sink->config_index],
                        (struct bytes){name.data, name.size}, task->wall_ms, &route, error));
        to = (struct short_topic){route->name, route->partition_count};
    }
    if (topic->places_by_value && record->value.data == NULL) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "the tombstone of a row lacks the fields that partition_by reads; compute "
                         "the partition from the record's key alone");
    }
    int32_t partition = 0;
    if (has_partition_by(task, node)) {
        TRY(read_partition(task, chosen->value, to, &partition, error));
    } else {
        partition = output_partition(task, sink->topic, to.partition_count, record);
    }
    if (partition >= to.partition_count) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "it keeps the source's partition %" PRId32
                         ", but topic %s has only %" PRId32,
                         partition, to.name, to.partition_count);
    }
    struct task_output *output = add_output(task, sink->topic, partition, record);
    output->route = route;
    copy_record(&task->arena, record, &output->record);
    meters_add(task->meters, meter_slot(sink->owner, METER_IN), 1);
    return STATUS_OK;
}

/* Stages a record for a sink that may have a format, `topic_by` or `partition_by`. Without the
   last, the partition is chosen by the encoded key, as Java's producer does. A node that Leat has
   inserted before the sink passes the results of those expressions in the last headers. */
__attribute__((noinline)) static enum status stage_special(struct task *task, uint32_t node,
                                                           const leat_record *record)
{
    const struct graph_node *sink = &task->program->graph->nodes[node];
    uint32_t chosen = (uint32_t)has_topic_by(task, node) + (uint32_t)has_partition_by(task, node);
    leat_record plain = *record;
    plain.header_count -= chosen;
    leat_record encoded = plain;
    struct error error;
    enum status status = task->codec == NULL
                             ? STATUS_OK
                             : task_encode(task, node, sink_formats(task, node), &encoded, &error);
    if (status != STATUS_OK) {
        error.code = ERROR_OPERATOR;
    } else if (chosen > 0) {
        status = stage_routed(task, node, &plain.headers[plain.header_count], &encoded, &error);
    } else {
        task_stage(task, sink->topic, &encoded);
    }
    if (status == STATUS_OK) {
        return STATUS_OK;
    }
    if (task->work->origin == NULL && !task->work->failed) {
        keep_for_dead_letter(task, &plain);
    }
    return task_fail(task, node, status, error.code, "%s", error.text);
}

/* ---- To an operator ---- */

/* The rare calls are not inlined, since each record would pay for their stack frames. */

/* Calls `process` for a row of a lookup table, without a record time. The time of a lookup table
   says nothing about the node or about what it forwards. */
__attribute__((noinline)) static leat_status process_row(struct instance *instance,
                                                         const leat_record *row)
{
    struct task *task = instance->task;
    struct record_time before = task->work->record_time;
    late_rows_check(instance, row);
    const struct record_time *outer = task->work->row_time;
    task->work->row_time = outer != NULL ? outer : &before;
    task->work->record_time = (struct record_time){NO_TIME, false, before.deletion};
    leat_status returned = instance->process(instance->self, &instance->context, row);
    task->work->row_time = outer;
    task->work->record_time = before;
    return returned;
}

/* Calls `process` for a tombstone, which fails if the node drops it. A node upstream of a
   table must forward tombstones, or deleted rows stay. */
__attribute__((noinline)) static leat_status process_tombstone(struct instance *instance,
                                                               const leat_record *record)
{
    const struct graph_node *node = instance->graph_node;
    instance->forwarded_tombstone = false;
    leat_status returned = instance->process(instance->self, &instance->context, record);
    if (returned != LEAT_OK || node->passes_rows_to == NULL || record->key.data == NULL ||
        instance->forwarded_tombstone) {
        return returned;
    }
    return leat_fail(
        &instance->context, LEAT_ERR_RECORD,
        "it took the tombstone of key \"%s\" and forwarded none, so that row would "
        "stay in the table of %s; %s. If rows are meant to stay, write %s",
        leat_utf8_excerpt(record->key.data, record->key.size).text,
        wording_name(node->passes_rows_to).text,
        plugin_is_shipped(instance->plugin)
            ? "let null values pass: begin the condition with \"value IS NULL OR\", and "
              "select the value as it is"
            : "forward it, or declare the output with LEAT_PORT_TABLE if the operator "
              "sends the tombstones of its rows itself",
        wording_setting_on(node->name, "on_error", "skip").text);
}

/* Calls the operator's `process`. If it fails on the result of a timer, a copy of that record is
   kept for the dead letter. */
static inline enum status call_process(struct instance *instance, const leat_record *record,
                                       bool lookup)
{
    struct task *task = instance->task;
    instance->input = record->input;
    instance->filters_record = instance->keeps_nothing;
    if (instance->ticks != NULL && !lookup) {
        ticks_note_record(instance->ticks);
    }
    const leat_record *outer = task->work->input;
    task->work->input = record;
    if (instance->time_use.lookups != 0 && !lookup) {
        late_rows_note_record(instance, record);
    }
    leat_status returned = LEAT_OK;
    if (task_enter_call(instance, record->timestamp_ms, record->key)) {
        returned = lookup ? process_row(instance, record)
                   : record->value.data == NULL
                       ? process_tombstone(instance, record)
                       : instance->process(instance->self, &instance->context, record);
    }
    enum status status = task_leave(instance, returned);
    task->work->input = outer;
    if (instance->filters_record) {
        meters_add(task->meters, meter_slot(instance->node, METER_FILTERED), 1);
    }
    if (status != STATUS_OK && task->work->origin == NULL &&
        task->work->failed_node == instance->graph_node->owner) {
        keep_for_dead_letter(task, record);
    }
    return status;
}

/* Calls `process` with the sort key that the node gives its results. */
static enum status call_with_key(struct instance *instance, const leat_record *record, bool lookup,
                                 bool in_turn)
{
    struct order *order = instance->task->order;
    const struct sort_key *outer = order_enter(order, instance->node, in_turn);
    enum status status =
        instance->is_out_of_order && (instance->graph_node->flags & NODE_FINDS_LATE_ROWS) == 0
            ? late_records_leave_out(instance, record)
            : call_process(instance, record, lookup);
    instance->is_out_of_order = false;
    order_leave(order, outer);
    return status;
}

enum status task_process(struct instance *instance, const leat_record *record)
{
    return call_with_key(instance, record, false, true);
}

/* Returns whether a node can give results that do not come from the partition of its record. */
static bool mixes_results(const struct instance *instance)
{
    const struct graph_node *node = instance->graph_node;
    return instance->plugin->input_count > 1 || graph_has_event_timers(node) ||
           (node->has_timers && !node->time_use.shipped);
}

/* Calls `process` for a deletion that no sorter has kept. A later sorter may still move its results
   to their time, unless other results of this node could then overtake them. */
__attribute__((noinline)) static enum status
call_with_deletion(struct instance *instance, const leat_record *record, bool lookup, bool in_turn)
{
    uint8_t *deletion = &instance->task->work->record_time.deletion;
    *deletion = in_turn && !mixes_results(instance) ? DELETION_UNSORTED : DELETION_SORTED;
    enum status status = call_with_key(instance, record, lookup, in_turn);
    *deletion = DELETION_UNSORTED;
    return status;
}

/* Gives a record to the node's sorter, and calls `process` unless the sorter keeps the record. */
static enum status sort_or_call(struct instance *instance, const struct graph_edge *edge,
                                const leat_record *record)
{
    enum sort_outcome outcome = SORT_OUT_OF_TURN;
    if (instance_sorts_input(instance, edge) && !instance->task->loading) {
        outcome = instance->sorter == NULL ? SORT_IN_TURN : task_sort_record(instance, record);
    }
    if (outcome == SORT_WAITS) {
        return instance->task->abort_reason;
    }
    return instance->task->work->record_time.deletion == DELETION_UNSORTED
               ? call_with_deletion(instance, record, edge->lookup, outcome == SORT_IN_TURN)
               : call_with_key(instance, record, edge->lookup, outcome == SORT_IN_TURN);
}

static inline enum status give(struct instance *instance, const struct graph_edge *edge,
                               const leat_record *record)
{
    return instance->task->order == NULL ? call_process(instance, record, edge->lookup)
                                         : sort_or_call(instance, edge, record);
}

/* Gives the checked row, unless it is NULL, to the readers that take rows, and the record to the
   others. */
__attribute__((noinline)) static enum status deliver_both(struct task *task,
                                                          const struct graph_output *output,
                                                          const leat_record *record,
                                                          const leat_record *row)
{
    if (row == NULL && task->work->failed) {
        return task->work->failure.status;
    }
    for (uint32_t i = 0; i < output->edge_count; i++) {
        const struct graph_output one = {.edges = &output->edges[i], .edge_count = 1};
        const leat_record *given = output->edges[i].takes_rows ? row : record;
        TRY(given == NULL ? STATUS_OK : task_deliver(task, &one, given));
    }
    return STATUS_OK;
}

static bool is_in_dry_run(const struct task *task, uint32_t node)
{
    const struct graph_emit *emit = &task->program->graph->nodes[node].emit;
    const struct graph_node *mirrored = task->work->dry_run->mirrored;
    return mirrored == NULL ? emit->in_dry_run : emit->mirrors == mirrored;
}

/* Gives a record to each node that reads the output. Once an operator has suspended its record
   (continuation.h), the deliveries are stored instead, so that they keep their order. */
enum status task_deliver(struct task *task, const struct graph_output *output,
                         const leat_record *record)
{
    const leat_record *row = row_check(task, output, record);
    if (row != record) {
        return deliver_both(task, output, record, row);
    }
    for (uint32_t i = 0; i < output->edge_count; i++) {
        if (task->work->dry_run != NULL) {
            if (!is_in_dry_run(task, output->edges[i].node)) {
                continue;
            }
        } else if (task->work->continuations_stored > 0) {
            TRY(continuation_postpone(task, &output->edges[i], record));
            continue;
        } else if (task->work->rewritten != NULL && !task->work->rewritten[output->edges[i].node]) {
            continue;
        }
        uint32_t node = output->edges[i].node;
        struct instance *instance = task->by_node[node];
        if (instance == NULL) {
            TRY(output->edges[i].guarded_source == NULL
                    ? STATUS_OK
                    : table_guard_check_sink(task, &output->edges[i], record));
            if (!task->has_special_sink) {
                task_stage(task, task->program->graph->nodes[node].topic, record);
            } else if (stage_special(task, node, record) != STATUS_OK) {
                return task->abort_reason != STATUS_OK ? task->abort_reason
                                                       : task->work->failure.status;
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
        const struct graph_edge *edge = &output->edges[i];
        TRY(edge->guarded_source == NULL ? STATUS_OK : table_guard_check(instance, edge, &given));
        TRY(instance->skips_alone && !output->inner ? skips_deliver(instance, edge, &given, give)
                                                    : give(instance, edge, &given));
    }
    return STATUS_OK;
}
