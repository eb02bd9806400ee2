/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives a node its records in order of time, however the partitions were fetched, so that its
 * results are the same in every run. A record waits until the watermark shows that no earlier one
 * can come. One that arrives after its place has passed is processed at once. A plugin whose
 * records are in order keeps only those that would overtake a timer which a lookup table holds
 * back. If all waited, each would see the rows that come until the next one.
 *
 *   sorter       the buffer of one node. Its records are *items* of a durable queue (sort_queue.h).
 *   release      a record leaves the sorter and is processed. scheduler.c runs that like a timer.
 *   sort time    the time by which a record is ordered (sort_key.h)
 *   record time  the largest timestamp in a record's source partition, up to that record
 *   work item    the processing of one record or timer, which succeeds or is undone as a whole
 *   instance     the operator of one node, as one task runs it
 *   part         a node that Leat adds for a clause of a node, such as `where`, under the same name
 */
#include "task/time/sorting.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/try.h"
#include "task/continuation.h"
#include "task/time/disorder.h"
#include "task/time/order.h"
#include "task/time/sort_queue.h"
#include "task/time/ticks.h"
#include "task/time/timer.h"
#include "task/work.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { RELEASE_MARK = 0x40 }; /* It tells the identity of a release from that of a timer. */

/* The sorters request a commit when they have grown or shrunk by this many bytes. A commit copies
   those bytes several times, and `commit.size` does not count the copies. */
enum { GROWTH_LIMIT = 16 << 20 };

struct sorter {
    struct sort_queue *queue;
    int64_t order_ms; /* It also repairs this much disorder within a partition. */
    bool passes;      /* Records come in order anyway, so none waits. */
    bool is_optional; /* It serves only timers of event time, and none was set so far. */
    bool is_off; /* The operator uses the wall clock, so no record waits while `is_optional`. */
    bool behind_timers; /* A record waits only if it would overtake a timer, or one that waits. */
    bool draining;      /* All records are due, until none is left. */
    struct disorder *disorder; /* NULL until it is needed. */
    uint32_t waiting_slot, disorder_slot;
    int64_t reported; /* This count was last reported to the metric sort_waiting. */
};

/* A record that joins its sorter if the running work item succeeds. */
struct admitted {
    struct sorter *sorter;
    struct bytes item;
    struct admitted *next;
};

struct sorting {
    struct admitted *admitted, *last_admitted;
    int64_t growth_size;     /* Bytes admitted less bytes released, since the last commit. */
    uint32_t topic_hashes[]; /* By position of the input. */
};

/* Adds a duration, and stays below INT64_MAX, which means that nothing waits. */
static int64_t add_capped(int64_t time_ms, int64_t ms)
{
    return time_ms + smaller(ms, INT64_MAX - 1 - larger(time_ms, 0));
}

/* ---- Opening and closing ---- */

/* A part gets a suffix, because it has the name of its node, which may have a sorter too. */
char *sorter_name(const struct config_operator *node)
{
    return memory_format("%s%s", node->name, node->owner != NULL ? "/rows" : "");
}

/* Creates task->order and task->sorting, which all sorters of a task share, unless they exist. */
static void open_sorting(struct task *task)
{
    const struct graph *graph = task->program->graph;
    if (task->sorting != NULL) {
        return;
    }
    task->order = order_create(graph, task->sub_index, task->partition);
    task->sorting =
        memory_allocate(sizeof *task->sorting + task->sub->input_count * sizeof(uint32_t));
    for (uint32_t i = 0; i < task->sub->input_count; i++) {
        const char *topic = graph->topics[task->sub->inputs[i]].name;
        task->sorting->topic_hashes[i] = hash_crc32c(0, topic, strlen(topic));
    }
}

/* Returns whether the node has its sorter only because its operator, which declares no use of time,
   might set a timer of event time. */
static bool may_need_no_sorter(struct instance *instance)
{
    const struct graph_node *node = instance->graph_node;
    struct error ignored; /* The search for due timers reports the same failure. */
    bool has_timer = true;
    return node->waiting.only_for_timers && !node->time_use.releases && !node->time_use.expires &&
           !ticks_have(instance->ticks, LEAT_STREAM_TIME) &&
           !graph_leads_to_sorter(instance->task->program->graph, instance->node) &&
           timer_find_any(instance, LEAT_STREAM_TIME, &has_timer, &ignored) == STATUS_OK &&
           !has_timer;
}

void task_sorter_note_timer(struct instance *instance, leat_time_kind kind)
{
    struct sorter *sorter = instance->sorter;
    sorter->is_optional &= kind == LEAT_WALL_TIME;
    sorter->is_off = sorter->is_optional;
}

static bool passes_all(const struct sorter *sorter)
{
    return sorter->passes || sorter->is_off;
}

/* Returns whether a timer or tick that must fire before a record of this sort time is not due. */
static bool would_overtake_timer(struct instance *instance, int64_t time_ms)
{
    if (time_ms <= node_times_watermark(instance->task->times, instance->node)) {
        return false;
    }
    struct error ignored; /* The search for due timers reports the same failure. */
    int64_t now_ms = instance_time(instance, time_ms);
    return timer_search(instance, LEAT_STREAM_TIME, now_ms, &ignored) != STATUS_OK ||
           smaller(timer_bound(instance, LEAT_STREAM_TIME), ticks_first(instance)) <= now_ms;
}

static void open_sorter(struct instance *instance)
{
    struct task *task = instance->task;
    const struct graph_node *node = instance->graph_node;
    AUTO_FREE char *name = sorter_name(instance->config);
    struct sorter *sorter = instance->sorter = memory_allocate(sizeof *sorter);
    sorter->queue = sort_queue_create(name);
    sorter->order_ms = node->waiting.order_ms;
    /* In the test of one operator, no record is ahead of the watermark. */
    bool in_turn = node->waiting.only_for_timers && task->takes_turns &&
                   task->program->graph->config->operator_count == 1 &&
                   !graph_follows_repartition(task->program->graph, instance->node);
    sorter->behind_timers = graph_waits_behind_timers(node);
    sorter->passes = !graph_sorts(node) || in_turn ||
                     graph_sorter_passes(task->program->graph, instance->node, task->partitions);
    sorter->is_optional = may_need_no_sorter(instance);
    sorter->is_off = sorter->is_optional && ticks_have(instance->ticks, LEAT_WALL_TIME);
    sorter->waiting_slot = meters_name(task->meters, node->owner, METER_SORT_WAITING);
    sorter->disorder_slot = meters_name(task->meters, node->owner, "out_of_order");
    open_sorting(task);
}

/* Updates this sorter's share of the metric sort_waiting. */
static void report_waiting(struct task *task, struct sorter *sorter, int64_t count)
{
    meters_publish(task->meters, sorter->waiting_slot, count - sorter->reported);
    sorter->reported = count;
}

/* Returns the instance that owns the stored sorter of this name, or NULL. */
static struct instance *find_owner(struct task *task, const char *name)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        AUTO_FREE char *own = sorter_name(instance->config);
        bool keeps = instance->config->owner == NULL || instance->graph_node->has_store;
        if (keeps && strcmp(own, name) == 0) {
            return instance;
        }
    }
    return NULL;
}

/* Loads one entry of ORDER_TABLE. A sorter's keys begin with its name and a NUL. The first key ends
   there, and sets `*owner` for the blocks of records that follow. Keys with an empty name belong to
   order.c. A node that is no longer sorted gets a sorter if records still wait for it. */
static enum status load_entry(struct task *task, struct bytes key, struct bytes value,
                              struct instance **owner, struct error *error)
{
    const char *name = key.data;
    const char *end = memchr(name, 0, key.size);
    bool good = end != NULL;
    if (end == name) {
        good = task->order == NULL || order_load(task->order, key, value);
    } else if (good && end == name + key.size - 1) {
        *owner = find_owner(task, name);
        struct sort_queue *probe = sort_queue_create(name);
        bool waits = sort_queue_load(probe, key, value) && sort_queue_count(probe) > 0;
        if (waits && *owner == NULL) {
            log_warn("task",
                     "%" PRId64 " records wait in order for node \"%s\", which the topology no "
                     "longer has here; they stay in the state task=%s",
                     sort_queue_count(probe), name, task->name);
        } else if (waits && (*owner)->sorter == NULL) {
            open_sorter(*owner);
        }
        sort_queue_destroy(probe);
    }
    if (good && *owner != NULL && (*owner)->sorter != NULL) {
        good = sort_queue_load((*owner)->sorter->queue, key, value);
    }
    return good ? STATUS_OK
                : error_set(error, STATUS_FATAL, ERROR_CORRUPT, "an entry of .order is damaged");
}

static enum status load_sorters(struct task *task, struct error *error)
{
    struct store_cursor *cursor = NULL;
    struct instance *owner = NULL;
    struct bytes key = {0};
    struct bytes value = {0};
    enum status status = store_scan(task->tables[ORDER_TABLE].table, key,
                                    bytes_of(CONTINUATION_PREFIX), 0, &cursor, error);
    while (status == STATUS_OK) {
        status = store_next(cursor, &key, &value, error);
        status = status == STATUS_OK ? load_entry(task, key, value, &owner, error) : status;
    }
    store_cursor_close(cursor);
    return status == STATUS_NOT_FOUND ? STATUS_OK : task_store_failed(task, error);
}

/* Returns whether the node gets a sorter. One that lets all records pass still watches their
   order. */
static bool needs_sorter(const struct graph_node *node)
{
    return graph_sorts(node) || node->disorder.watched;
}

/* Returns whether the task writes a repartition whose records are sorted downstream. */
static bool writes_sort_keys(const struct task *task)
{
    const struct graph *graph = task->program->graph;
    bool needs = false;
    for (uint32_t i = 0; i < task->sub->node_count; i++) {
        const struct graph_node *node = &graph->nodes[task->sub->nodes[i]];
        needs |= (node->kind == GRAPH_REPARTITION && graph->topics[node->topic].sorted);
    }
    return needs;
}

/* Creates the sorters of a task, and loads the records that wait in its store. */
enum status task_open_sorters(struct task *task, struct error *error)
{
    task_close_sorters(task);
    if (writes_sort_keys(task)) {
        open_sorting(task);
    }
    for (size_t i = 0; i < task->instance_count; i++) {
        if (needs_sorter(task->instances[i].graph_node)) {
            open_sorter(&task->instances[i]);
        }
    }
    if (task->store != NULL &&
        (load_sorters(task, error) != STATUS_OK || continuations_load(task, error) != STATUS_OK)) {
        return error->status = task->abort_reason;
    }
    for (size_t i = 0; i < task->instance_count; i++) {
        struct sorter *sorter = task->instances[i].sorter;
        struct sort_key last;
        if (sorter != NULL) {
            report_waiting(task, sorter, sort_queue_count(sorter->queue));
            sort_queue_last_key(sorter->queue, &last);
            order_load_release(task->order, task->instances[i].node, &last,
                               add_capped(last.time_ms, sorter->order_ms));
        }
    }
    return STATUS_OK;
}

void task_close_sorters(struct task *task)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct sorter *sorter = task->instances[i].sorter;
        if (sorter != NULL) {
            report_waiting(task, sorter, 0);
            sort_queue_destroy(sorter->queue);
            free(sorter->disorder);
            free(sorter);
            task->instances[i].sorter = NULL;
        }
    }
    free(task->sorting);
    free(task->order);
    task->sorting = NULL;
    task->order = NULL;
}

static enum status write_entry(void *task, struct bytes key, struct bytes value,
                               struct error *error)
{
    return task_put(task, ORDER_TABLE, key, value, error);
}

enum status task_save_sorters(struct task *task, struct error *error)
{
    const struct sort_writer writer = {write_entry, task};
    TRY(task->order == NULL ? STATUS_OK : order_save(task->order, writer, &task->arena, error));
    for (size_t i = 0; i < task->instance_count; i++) {
        struct sorter *sorter = task->instances[i].sorter;
        if (sorter != NULL) {
            TRY(sort_queue_save(sorter->queue, writer, error));
            task->sorting->growth_size = 0;
            report_waiting(task, sorter, sort_queue_count(sorter->queue));
        }
    }
    return STATUS_OK;
}

/* ---- A record comes ---- */

/* Counts and reports a record that reaches the node out of order. */
static void watch_order(struct instance *instance, const leat_record *record,
                        const struct sort_key *key, int64_t time_ms, int64_t missed_ms)
{
    struct task *task = instance->task;
    struct sorter *sorter = instance->sorter;
    if (!instance->graph_node->disorder.watched || sorter->is_optional) {
        return;
    }
    if (sorter->disorder == NULL) {
        struct sort_key last;
        sort_queue_last_key(sorter->queue, &last);
        sorter->disorder =
            disorder_create(task->program->graph, instance->node, task->program->warnings,
                            last.time_ms, instance->id_field);
    }
    bool back = disorder_take(sorter->disorder, &task->shared, record, key, time_ms, missed_ms);
    if (back) {
        meters_add(task->meters, sorter->disorder_slot, 1);
    }
    bool dated = record->value.data != NULL && record->timestamp_ms >= 0 && time_ms >= 0;
    int64_t lead_ms = dated ? sort_key_lead(key, record->timestamp_ms) : 0;
    int64_t behind_ms = dated ? time_ms - record->timestamp_ms : 0;
    int64_t needed_ms = lead_ms > 0 ? add_capped(lead_ms, sorter->order_ms) : behind_ms;
    if (back || needed_ms > sorter->order_ms) {
        late_note_disorder(task->program->late, instance->node, needed_ms, back);
    }
}

/* Returns whether the sorter only keeps records behind timers, and has none now. */
static bool is_clear(const struct sorter *sorter)
{
    return sorter->behind_timers && sort_queue_count(sorter->queue) == 0;
}

/* Returns whether the running record is in order anyway, so that it need not wait. */
static bool lets_records_pass(struct instance *instance)
{
    struct sorter *sorter = instance->sorter;
    struct sort_source source;
    if (sorter->passes && instance->graph_node->waiting.sorter &&
        sort_key_source(order_key(instance->task->order), &source) && source.partition > 0) {
        sorter->passes = false; /* The source has grown since the run began. */
    }
    if (is_clear(sorter)) {
        return !would_overtake_timer(instance, order_key(instance->task->order)->time_ms);
    }
    return passes_all(sorter);
}

bool task_sorter_takes(const struct instance *instance, const struct graph_edge *edge)
{
    return instance->sorter != NULL && !passes_all(instance->sorter) &&
           !is_clear(instance->sorter) && instance_sorts_input(instance, edge);
}

/* Decides whether a record waits in the sorter. If so, it is encoded now, but joins the queue only
   when its work item has succeeded, so a failure has nothing to undo. */
enum sort_outcome task_sort_record(struct instance *instance, const leat_record *record)
{
    struct task *task = instance->task;
    struct sorting *sorting = task->sorting;
    struct sorter *sorter = instance->sorter;
    const struct sort_key *key = order_key(task->order);
    if (lets_records_pass(instance)) {
        if (instance->graph_node->disorder.in_partition) {
            watch_order(instance, record, key, task->work->record_time.ms, -1);
        }
        return SORT_IN_TURN;
    }
    int64_t time_ms = key->time_ms;
    if (record->value.data != NULL && record->timestamp_ms >= 0 && record->timestamp_ms < time_ms) {
        time_ms = larger(record->timestamp_ms, time_ms - sorter->order_ms);
    } else if (record->value.data != NULL && sorter->order_ms > 0) {
        int64_t lead_ms = sort_key_lead(key, record->timestamp_ms);
        time_ms = add_capped(time_ms, smaller(lead_ms, sorter->order_ms));
    }
    struct sort_item item = {.time_ms = task->work->record_time.ms,
                             .counts = task->work->record_time.counts,
                             .record = *record};
    sort_key_at(&item.key, key, time_ms);
    if (task->work->origin != NULL) {
        item.topic_hash = sorting->topic_hashes[node_times_input(task->times)];
        item.pack_number =
            task->work->released != NULL ? task_released_number(task) : task->pack_number;
    }
    struct bytes encoded = {0};
    if (time_ms >= 0 && !sort_queue_has_passed(sorter->queue, &item.key)) {
        encoded = sort_item_encode(&item, &task->arena);
    }
    if (encoded.data == NULL) {
        struct sort_key last;
        sort_queue_last_key(sorter->queue, &last);
        watch_order(instance, record, &item.key, item.time_ms,
                    larger(last.time_ms - item.key.time_ms, 0));
        return SORT_OUT_OF_TURN;
    }
    struct admitted *admitted = arena_take(&task->arena, sizeof *admitted);
    *admitted = (struct admitted){sorter, encoded, NULL};
    *(sorting->admitted == NULL ? &sorting->admitted : &sorting->last_admitted->next) = admitted;
    sorting->last_admitted = admitted;
    return SORT_WAITS;
}

/* Applies a successful work item to the queues: the released record leaves, and the new ones
   join. */
void task_finish_sorting(struct task *task, bool succeeded)
{
    if (succeeded && task->work->releasing != NULL) {
        struct sorter *sorter = task->work->releasing->sorter;
        task->sorting->growth_size -= (int64_t)sort_queue_pop(sorter->queue);
        sorter->draining = sorter->draining && sort_queue_count(sorter->queue) > 0;
        task->work->releasing = NULL;
    }
    for (; task->sorting->admitted != NULL;
         task->sorting->admitted = task->sorting->admitted->next) {
        if (succeeded) {
            sort_queue_add(task->sorting->admitted->sorter->queue, task->sorting->admitted->item);
            task->sorting->growth_size += (int64_t)task->sorting->admitted->item.size;
            task_reschedule(task);
        }
    }
    task->commit_requested |= llabs(task->sorting->growth_size) >= GROWTH_LIMIT;
}

/* ---- A record is released ---- */

int64_t task_next_release(const struct instance *instance)
{
    const struct sorter *sorter = instance->sorter;
    int64_t first_ms = sorter == NULL ? INT64_MAX : sort_queue_first_time(sorter->queue);
    return first_ms == INT64_MAX ? INT64_MAX
                                 : add_capped(add_capped(first_ms, sorter->order_ms), 1);
}

bool task_waits_for_table(const struct instance *instance)
{
    return instance->graph_node->limited &&
           task_view_sorter(instance).first_ms >
               node_times_watermark(instance->task->times, instance->node);
}

/* Returns whether the first record may be released: the watermark has passed it, or all inputs are
   idle and `order_ms` is 0. The watermark never passes the last records of idle inputs, so those
   would otherwise wait forever. Results of closed windows can even be ahead of the watermark. The
   watermark is then raised to their time, so that earlier timers fire first. A lookup table need
   not be idle once it has passed the record. */
bool task_release_is_due(struct instance *instance, bool upstream_may_send)
{
    const struct sorter *sorter = instance->sorter;
    struct node_times *times = instance->task->times;
    if (passes_all(sorter) || sorter->draining ||
        task_next_release(instance) <= node_times_watermark(times, instance->node)) {
        return true;
    }
    if (sorter->behind_timers &&
        !would_overtake_timer(instance, sort_queue_first_time(sorter->queue))) {
        return true;
    }
    if (sorter->order_ms > 0 || upstream_may_send ||
        !node_times_idle_until(times, instance->node, sort_queue_first_time(sorter->queue))) {
        return false;
    }
    if (node_times_is_limited(times, instance->node) && task_waits_for_table(instance)) {
        return false;
    }
    node_times_close(
        times, instance->node,
        smaller(sort_queue_first_time(sorter->queue), sort_queue_first_record_time(sorter->queue)));
    return true;
}

/* Returns the position of the input that an item came from, or SORT_NO_INPUT, as for a timer's
   result. It compares hashes of topic names, since the topology file may have changed meanwhile. */
static uint32_t find_input(const struct task *task, const struct sort_item *item)
{
    for (uint32_t i = 0; item->topic_hash != 0 && i < task->sub->input_count; i++) {
        if (task->sorting->topic_hashes[i] == item->topic_hash) {
            return i;
        }
    }
    return SORT_NO_INPUT;
}

/* Builds bytes that name this release in every attempt, so that a repeated failure is
   recognised. */
static struct bytes release_identity(struct instance *instance, const struct sort_item *item)
{
    size_t size = 21 + (size_t)item->key.origin_size;
    uint8_t *identity = arena_take(&instance->task->arena, size);
    identity[0] = RELEASE_MARK;
    put_u32(identity + 1, instance->node);
    put_u64(identity + 5, item->arrival);
    put_u64(identity + 13, (uint64_t)item->key.time_ms);
    memcpy(identity + 21, item->key.origin, item->key.origin_size);
    return (struct bytes){identity, size};
}

/* Fills in the input, topic and partition of an item, which are not stored. */
static void complete_item(const struct task *task, struct sort_item *item)
{
    item->input = (uint16_t)find_input(task, item);
    item->record.partition = task->partition;
    if (item->input != SORT_NO_INPUT) {
        item->record.topic = task->program->graph->topics[task->sub->inputs[item->input]].name;
    }
}

enum status task_begin_release(struct instance *instance, struct error *error)
{
    struct task *task = instance->task;
    struct sorter *sorter = instance->sorter;
    struct sort_item *item = task->work->released = arena_take(&task->arena, sizeof *item);
    TRY(sort_queue_peek(sorter->queue, task->tables[ORDER_TABLE].table, &task->arena, item, error));
    complete_item(task, item);
    task->work->releasing = instance;
    task->work->timer = release_identity(instance, item);
    task->work->given = item->record;
    return STATUS_OK;
}

const leat_record *task_released_record(const struct task *task)
{
    return task->work->released != NULL && task->work->released->record.topic != NULL
               ? &task->work->released->record
               : NULL;
}

uint32_t task_released_number(const struct task *task)
{
    return task->work->released->pack_number;
}

/* Processes the released record. Its results get its sort time plus `order_ms`, or they would be
   late for the next sorter. The record time advances by at most `order_ms`, so a record that came
   too late for an upstream sorter keeps a record time earlier than its sort time. */
enum status task_release(struct task *task, uint32_t flags)
{
    struct instance *instance = task->work->releasing;
    const struct sort_item *item = task->work->released;
    int64_t order_ms = instance->sorter->order_ms;
    leat_record record = item->record;
    record.flags |= flags;
    if (record.input >= instance->plugin->input_count) {
        return task_fail(task, instance->node, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "the record has waited for an input that the operator no longer has");
    }
    int64_t time_ms = add_capped(item->key.time_ms, order_ms);
    node_times_fire_until(task->times, instance_run_time(instance, task_next_release(instance)));
    order_begin_release(task->order, &item->key, time_ms);
    task->work->record_time.ms =
        item->time_ms < 0 ? NO_TIME : smaller(time_ms, add_capped(item->time_ms, order_ms));
    task->work->record_time.counts = item->counts;
    /* In a test, a value that is not shared gets a copy of its exact size (loans.c). */
    task->shared.value = task->exact_loans ? (leat_bytes){0} : record.value;
    task->shared.picks.scanned = NULL;
    watch_order(instance, &record, &item->key, item->time_ms, -1);

    uint32_t taken = node_times_input(task->times);
    node_times_set_input(task->times, item->input == SORT_NO_INPUT ? taken : item->input);
    task->work->origin = task_released_record(task);
    enum status status = task_process(instance, &record);
    task->work->origin = NULL;
    task->shared.value = (leat_bytes){0};
    node_times_set_input(task->times, taken);
    return status;
}

/* ---- Reading due records before their release ---- */

/* Returns the sort time up to which records will be released before a new record arrives. Unlike
   task_release_is_due, this never raises the watermark. */
static int64_t due_until(const struct instance *instance)
{
    const struct sorter *sorter = instance->sorter;
    const struct task *task = instance->task;
    bool all =
        passes_all(sorter) || sorter->draining ||
        ((sorter->order_ms == 0 || task->closing) && node_times_idle(task->times, instance->node) &&
         !node_times_is_limited(task->times, instance->node));
    return all ? INT64_MAX - 1
               : node_times_watermark(task->times, instance->node) - sorter->order_ms - 1;
}

bool task_first_due_release(const struct instance *instance, uint64_t *arrival)
{
    bool due = instance->sorter != NULL &&
               sort_queue_first_time(instance->sorter->queue) <= due_until(instance);
    *arrival = due ? sort_queue_first_arrival(instance->sorter->queue) : 0;
    return due;
}

enum status task_peek_releases(struct instance *instance, struct sort_peek *peek,
                               struct error *error)
{
    struct task *task = instance->task;
    peek->until_ms = due_until(instance);
    if (sort_queue_peek_many(instance->sorter->queue, task->tables[ORDER_TABLE].table, &task->arena,
                             peek, error) != STATUS_OK) {
        return task_store_failed(task, error);
    }
    for (size_t i = 0; i < peek->count; i++) {
        complete_item(task, &peek->items[i]);
    }
    return STATUS_OK;
}

/* ---- For the engine ---- */

struct sorter_view task_view_sorter(const struct instance *instance)
{
    const struct sorter *sorter = instance->sorter;
    if (sorter == NULL) {
        return (struct sorter_view){0, INT64_MAX, NO_TIME};
    }
    return (struct sorter_view){sort_queue_count(sorter->queue),
                                sort_queue_first_time(sorter->queue),
                                sort_queue_newest_time(sorter->queue)};
}

void task_drain_sorter(struct instance *instance)
{
    instance->sorter->draining = sort_queue_count(instance->sorter->queue) > 0;
    task_reschedule(instance->task);
}
