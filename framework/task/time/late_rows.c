/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/late_rows.h"

#include "base/hash.h"
#include "task/work.h"

#include <stdlib.h>

enum { SETS = 1024 };

/* The newest timestamps among some records, or 0. */
struct newest {
    int64_t joined_ms;
    int64_t waiting_ms; /* These records had to wait for the node's delay, as with `wait`. */
};

struct known_key {
    uint32_t hash;
    struct newest records;
    int64_t row_ms; /* This is the newest time of its rows since it is known, or 0. */
};

/* The two keys that were last seen, among those whose hashes end alike. */
struct key_set {
    struct known_key keys[2];
    struct newest displaced;
};

struct late_rows {
    int64_t delay_ms;      /* The node joins a record so long after its time. */
    bool any_key;          /* A record may look up another key than its own. */
    struct newest unknown; /* The keys of these records are not known. */
    int64_t row_ms;        /* This is the newest time of a row, or 0. */
    uint32_t deleted_hash; /* The last change was a late tombstone with this key, */
    int64_t deleted_ms;    /* and this time. */
    struct key_set sets[SETS];
};

static bool takes_any_key(const struct graph *graph, uint32_t reader)
{
    bool any = false;
    for (const struct graph_node *node = graph->nodes; node < graph->nodes + graph->node_count;
         node++) {
        for (uint32_t o = 0; o < node->output_count; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                any |= edge->node == reader && edge->lookup && edge->any_key;
            }
        }
    }
    return any;
}

__attribute__((cold)) static struct late_rows *open_rows(struct instance *instance)
{
    const struct graph_node *node = instance->graph_node;
    struct late_rows *rows = instance->late_rows = memory_allocate(sizeof *rows);
    rows->delay_ms = node->time_use.releases && !node->time_use.broadcasts && node->output_count > 0
                         ? node->outputs[0].delay_ms
                         : 0;
    rows->any_key = takes_any_key(instance->task->program->graph, instance->node);
    *(rows->delay_ms > 0 ? &rows->unknown.waiting_ms : &rows->unknown.joined_ms) =
        instance->joined_ms;
    return rows;
}

void late_rows_close(struct instance *instance)
{
    free(instance->late_rows);
    instance->late_rows = NULL;
}

void late_rows_restore(struct instance *instance, int64_t joined_ms)
{
    if (instance->joined_ms != joined_ms) {
        late_rows_close(instance);
        instance->joined_ms = joined_ms;
    }
}

static struct newest newer(struct newest one, struct newest other)
{
    return (struct newest){larger(one.joined_ms, other.joined_ms),
                           larger(one.waiting_ms, other.waiting_ms)};
}

static uint32_t hash_of(leat_bytes key)
{
    return hash_crc32c(0, key.data, key.size);
}

/* Returns the times of a key, which displaces the older key of its set if it is new. */
static struct newest *remember_key(struct late_rows *rows, uint32_t hash)
{
    struct key_set *set = &rows->sets[hash % SETS];
    if (set->keys[0].hash != hash && set->keys[1].hash != hash) {
        set->displaced = newer(set->displaced, set->keys[1].records);
        set->keys[1] = set->keys[0];
        set->keys[0] = (struct known_key){hash};
    }
    return &set->keys[set->keys[0].hash == hash ? 0 : 1].records;
}

void late_rows_note_record(struct instance *instance, const leat_record *record)
{
    struct late_rows *rows =
        instance->late_rows != NULL ? instance->late_rows : open_rows(instance);
    const struct task *task = instance->task;
    if (task->work->record_time.deletion != NO_DELETION ||
        (record->key.size == 0 && !rows->any_key)) {
        return;
    }
    struct newest *newest =
        rows->any_key ? &rows->unknown : remember_key(rows, hash_of(record->key));
    bool waits =
        rows->delay_ms > 0 &&
        record->timestamp_ms >
            instance_time(instance, task_event_time(task, instance->node)) - rows->delay_ms;
    int64_t *time_ms = waits ? &newest->waiting_ms : &newest->joined_ms;
    *time_ms = larger(*time_ms, record->timestamp_ms);
    instance->joined_ms = larger(instance->joined_ms, record->timestamp_ms);
    ensure(*time_ms <= instance->joined_ms);
}

/* Returns the newest time at which one of these records may have been joined. */
static int64_t joined_until(struct newest records, int64_t released_ms)
{
    return larger(records.joined_ms, smaller(records.waiting_ms, released_ms));
}

/* Counts a change that takes effect after `time_ms`, if it is late. `own` is for its key. It is
   only certain to be late for records after `certain_ms`. */
static void check_key(struct instance *instance, const leat_record *row, int64_t time_ms,
                      int64_t certain_ms, struct newest own)
{
    struct task *task = instance->task;
    struct late_rows *rows = instance->late_rows;
    uint32_t hash = hash_of(row->key);
    const struct key_set *set = &rows->sets[hash % SETS];
    int64_t now_ms = instance_time(instance, node_times_fired(task->times, instance->node));
    int64_t released_ms = now_ms - rows->delay_ms;
    bool removes = row->value.data == NULL;
    if (joined_until(newer(own, newer(set->displaced, rows->unknown)), released_ms) <= time_ms ||
        (removes && hash == rows->deleted_hash && row->timestamp_ms == rows->deleted_ms)) {
        return;
    }
    rows->deleted_hash = hash;
    rows->deleted_ms = removes ? row->timestamp_ms : NO_TIME;
    meters_add(task->meters, meters_name(task->meters, instance->graph_node->owner, "late_rows"),
               1);
    now_ms = larger(now_ms, larger(instance->joined_ms, rows->row_ms));
    const struct late_row late = {
        .key = row->key,
        .time_ms = row->timestamp_ms,
        .is_certain = own.joined_ms > certain_ms ||
                      (own.waiting_ms > certain_ms && own.waiting_ms <= released_ms),
        .wait_ms = now_ms - row->timestamp_ms,
        .pause_ms = rows->row_ms > row->timestamp_ms
                        ? -1
                        : now_ms - (rows->row_ms > 0 ? rows->row_ms : row->timestamp_ms),
    };
    late_warn_row(task->program->late, task->program->warnings, instance->node, &late);
}

/* Returns the time of the running row's partition, if the task reads its source and the row is out
   of order there. Otherwise it is 0. Unlike `row_ms`, that time outlasts a restart. */
static int64_t time_of_later_row(const struct task *task, const leat_record *row)
{
    const struct work *work = task->work;
    uint32_t topic = task->sub->inputs[node_times_input(task->times)];
    bool from_source =
        work->origin != NULL && task->program->graph->topics[topic].role == TOPIC_SOURCE;
    return from_source && work->record_time.ms > row->timestamp_ms ? work->record_time.ms : 0;
}

void late_rows_check(struct instance *instance, const leat_record *row)
{
    struct late_rows *rows =
        instance->late_rows != NULL ? instance->late_rows : open_rows(instance);
    uint32_t hash = hash_of(row->key);
    if (rows->row_ms == 0) {
        rows->row_ms = time_of_later_row(instance->task, row);
    }
    struct known_key *keys = rows->sets[hash % SETS].keys, none = {0};
    struct known_key *known = keys[0].hash == hash   ? &keys[0]
                              : keys[1].hash == hash ? &keys[1]
                                                     : &none;
    const struct work *work = instance->task->work;
    bool is_deletion = work->record_time.deletion != NO_DELETION;
    int64_t time_ms = is_deletion ? larger(row->timestamp_ms, known->row_ms) : row->timestamp_ms;
    /* A deletion never precedes its row, which may be unknown and as new as its partition. */
    int64_t certain_ms = is_deletion ? larger(time_ms, work_partition_time(work)) : time_ms;
    /* A node that keeps versions shows a row to the records of the same time too. */
    bool keeps_versions = instance->time_use.broadcasts ? instance->graph_node->keeps_versions
                                                        : instance->time_use.expires;
    time_ms -= keeps_versions ? 1 : 0;
    certain_ms -= keeps_versions ? 1 : 0;
    if (row->timestamp_ms > 0 && time_ms < instance->joined_ms &&
        (row->key.size > 0 || rows->any_key)) {
        check_key(instance, row, time_ms, certain_ms, known->records);
    }
    if (!is_deletion) {
        rows->row_ms = larger(rows->row_ms, row->timestamp_ms);
        known->row_ms = larger(known->row_ms, row->timestamp_ms);
    }
}
