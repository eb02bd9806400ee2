/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Restore: rebuilds a task's store from its changelog, R5 to R8, beside running tasks.
 *
 * Invariants
 *  V1. The target is the read_uncommitted end, asked for after the stable offsets were answered.
 *  V2. "Read to the end" is the END event at or beyond the target, never arithmetic on offsets.
 *  V3. A store that goes on gets the changelog's records in batches that end at a stamp and carry
 *      its position: a kill in between goes on from there. An empty store is built in the order of
 *      its keys once all records are read. Until it has all of them its position is 0, and a kill
 *      begins again with an empty one.
 *  V4. A store that does not continue the changelog it is compared with (another incarnation,
 *      another sequence, a gap, tombstones that may be gone) is moved aside and replayed from the
 *      log's start; what was moved aside is deleted only after the self-check passed.
 *  V5. No task becomes READY before the self-check: the last stamp's offsets are the committed
 *      offsets.
 */
#include "base/log.h"
#include "engine/audit.h"
#include "engine/parts.h"
#include "state/sorted_load.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    RESTORE_BATCH_RECORDS = 20000,
    RESTORE_BATCH_SIZE = 16 << 20,
    RESTORE_LOAD_SIZE = 16 << 20, /* sorted and written in some 20 ms, which other tasks wait */
    RESTORE_RECORD_SIZE = 100,    /* as a limit of records counts it */
    RESTORE_TICK = 16,            /* records between two looks at the clock */
    RESTORE_SLICE = 256           /* the same, of entries */
};

struct restore {
    int64_t end; /* of the last END event since the last record; -1 none */
    int64_t began_us, logged_us;
    bool continues; /* replays from the store's own last stamp: V4 is to be checked */
    bool checked;   /* it was */
    struct audit audit;
    uint64_t records;
    int64_t first;  /* offset that was read first */
    uint64_t built; /* entries written from `load` */
    int64_t batch_records, batch_size, batch_limit;
    struct sorted_load *load; /* for an empty store; NULL: it goes on from what it has */
    bool building;            /* all is read, the store gets what `load` holds */
    int64_t head_ms; /* wall clock from which tombstones count: the last time the store was at the
                        head, or when a replay from the log's start began */
    bool incomplete; /* a record of a node that is gone was left out: its stamp says so */
};

void restore_end(struct worker *worker, struct grant *grant)
{
    if (grant->replay.slot != UINT32_MAX) {
        inputs_free_slot(&worker->inputs, grant->replay.slot);
        grant->replay.slot = UINT32_MAX;
    }
    if (grant->restore != NULL) {
        sorted_load_destroy(grant->restore->load);
    }
    free(grant->restore);
    grant->restore = NULL;
}

/* ---- The end: R8 ---- */

static enum status restore_finish(struct worker *worker, struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->state == GRANT_RESTORING && grant->restore != NULL && !task->writing);
    struct restore *restore = grant->restore;
    audit_end(&restore->audit);
    enum status status =
        selfcheck_run(worker, grant, restore->audit.torn ? restore->audit.why : NULL, error);
    if (status != STATUS_OK) {
        return status;
    }
    log_info("recovery", "restored records=%" PRIu64 " ms=%" PRId64 " sequence=%" PRIu64 " task=%s",
             restore->records, (worker->now.us - restore->began_us) / 1000, grant->sequence,
             task->name);
    recorder_add(worker->report, COUNTER_RESTORES, restore->records > 0);
    task_end_unit(task);
    restore_end(worker, grant);
    grant_set_state(grant, GRANT_READY);
    worker->inputs.stale = true;
    return STATUS_OK;
}

/* Others see how much of the changelog is replayed. Building an empty store from what was read
   takes about a quarter of the time. */
static void tell_progress(const struct grant *grant)
{
    const struct restore *restore = grant->restore;
    int64_t total = grant->replay.target - restore->first;
    int64_t done = grant->replay.next - restore->first;
    if (restore->load != NULL) {
        double built =
            restore->records == 0 ? 0 : (double)restore->built / (double)restore->records;
        done = done / 4 * 3 + (int64_t)(built * (double)total / 4);
    }
    gauge_set(&grant->row->restore_total, total);
    gauge_set(&grant->row->restored, done < total ? done : total);
}

/* ---- The beginning: R5, R6 ---- */

/* Marks the store to be kept aside, since this changelog does not continue it. A store that is not
   whole is worth nothing without its changelog. */
static enum status restart_from_log_start(struct worker *worker, struct grant *grant,
                                          const char *why, struct error *error)
{
    log_info("recovery",
             "the store is kept aside and replayed from the changelog's start: %s task=%s", why,
             grant->task->name);
    recorder_error(worker->report, RECENT_RESTORED, GRAPH_NONE, now_wall_ms(&worker->now), why);
    restore_end(worker, grant);
    grant_abort(grant);
    grant->stray = grant_load_position(grant, error) == STATUS_OK && grant->whole &&
                   grant->position.next > 0; /* an empty one is worth nothing */
    grant->task->suspect = !grant->stray;
    grant_set_state(grant, GRANT_OPENING);
    worker->inputs.stale = true;
    return STATUS_OK;
}

enum status restore_begin(struct worker *worker, struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->restore == NULL && task->store != NULL && !task->writing);
    int64_t start = 0;
    int64_t end = 0;
    enum status status = broker_log_range(worker->options.broker, task->sub->changelog,
                                          task->partition, &start, &end, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = grant_load_position(grant, error);
    if (status != STATUS_OK) {
        (void)task_store_failed(task, error);
        return status;
    }
    if (grant_half_built(grant)) {
        grant_set_state(grant, GRANT_OPENING);
        return STATUS_OK;
    }
    int64_t position = grant->position.next;
    grant_set_state(grant, GRANT_RESTORING);
    if (position > 0 && (end < position || position < start)) {
        return restart_from_log_start(
            worker, grant, "its position lies outside the changelog's present log", error);
    }
    int64_t limit = worker->options.restore_batch;
    int64_t memory = limit > 0 ? limit * RESTORE_RECORD_SIZE : RESTORE_LOAD_SIZE;
    grant->restore = memory_allocate(sizeof *grant->restore);
    *grant->restore = (struct restore){
        .continues = position > 0,
        .batch_limit = limit > 0      ? limit
                       : position > 0 ? RESTORE_BATCH_RECORDS
                                      : INT64_MAX,
        .load = position > 0 ? NULL
                             : sorted_load_create(directory_path(grant->directory), (size_t)memory),
        .head_ms = position > 0 ? grant->position.head_ms : now_wall_ms(&worker->now),
        .began_us = worker->now.us,
        .logged_us = worker->now.us,
        .end = -1,
    };
    audit_init(&grant->restore->audit, task->sub->changelog, task->partition);
    ensure(grant->replay.slot == UINT32_MAX);
    grant->replay.next = position - 1 < start ? start : position - 1;
    grant->replay.target = end;
    grant->restore->first = grant->replay.next;
    tell_progress(grant);
    if (start == end) {
        return restore_finish(worker, grant, error);
    }
    if (position == 0) {
        log_info("recovery", "building the store from its changelog offsets=%" PRId64 " task=%s",
                 end - start, task->name);
    }
    worker->inputs.stale = true;
    return STATUS_OK;
}

/* ---- Writing: R7 ---- */

/* The position, or 0 if the store is half built. */
static enum status put_position(struct grant *grant, bool last, struct error *error)
{
    struct position reached = grant->position;
    if (!last && grant->restore->load != NULL) {
        grant->position = (struct position){0};
    }
    enum status status = grant_put_position(grant, last, error);
    grant->position = reached;
    return status;
}

static enum status commit_batch(struct grant *grant, bool last, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->restore != NULL && task->store != NULL);
    struct restore *restore = grant->restore;
    if (!task->writing && (grant->whole || !last)) {
        return STATUS_OK;
    }
    enum status status = task_begin_writing(task, error);
    status = status == STATUS_OK ? put_position(grant, last, error) : status;
    if (status == STATUS_OK && restore->incomplete) {
        status = store_meta_put(task->store, GRANT_INCOMPLETE, (struct bytes){"1", 1}, error);
    }
    if (status == STATUS_OK) {
        status = store_commit(task->store, error);
        task->writing = false;
        grant->whole = last;
    }
    if (status == STATUS_OK && store_nearly_full(task->store)) {
        status = store_grow(task->store, error);
    }
    restore->batch_records = 0;
    restore->batch_size = 0;
    return status;
}

/* Writes an entry, or removes it if the value is null. */
static enum status write_entry(struct grant *grant, uint32_t table, struct bytes key,
                               struct bytes value, struct error *error)
{
    struct restore *restore = grant->restore;
    struct store_table *into = grant->task->tables[table].table;
    restore->batch_records += 1;
    restore->batch_size += (int64_t)(key.size + value.size);
    enum status status = task_begin_writing(grant->task, error);
    if (status != STATUS_OK) {
        return status;
    }
    return value.data == NULL      ? store_remove(into, key, error)
           : restore->load != NULL ? store_append(into, key, value, error)
                                   : store_put(into, key, value, error);
}

static bool batch_is_full(const struct restore *restore)
{
    return restore->batch_records >= restore->batch_limit ||
           restore->batch_size >= RESTORE_BATCH_SIZE;
}

/* Writes a slice of what was read into an empty store. `whole`: it was the last. */
static enum status build_slice(struct grant *grant, bool *whole, struct error *error)
{
    struct restore *restore = grant->restore;
    ensure(restore->building && restore->load != NULL);
    for (int i = 0; i < RESTORE_SLICE; i++) {
        uint32_t table = 0;
        struct bytes key;
        struct bytes value;
        enum status status = sorted_load_next(restore->load, &table, &key, &value, error);
        *whole = status == STATUS_NOT_FOUND;
        if (*whole) {
            status = restore->audit.stamps > 0 ? task_begin_writing(grant->task, error) : STATUS_OK;
            return status == STATUS_OK ? commit_batch(grant, true, error) : status;
        }
        status = status == STATUS_OK ? write_entry(grant, table, key, value, error) : status;
        restore->built += 1;
        if (status == STATUS_OK && batch_is_full(restore)) {
            status = commit_batch(grant, false, error);
            if (status == STATUS_OK) {
                sorted_load_mark(restore->load);
            }
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

static enum status build(struct worker *worker, struct grant *grant, struct error *error)
{
    bool whole = false;
    enum status status = build_slice(grant, &whole, error);
    now_tick(&worker->now);
    if (status == STATUS_RETRY && error->code == ERROR_MAP_FULL) {
        store_abort(grant->task->store);
        grant->task->writing = false;
        sorted_load_back(grant->restore->load);
        return store_grow(grant->task->store, error);
    }
    return status == STATUS_OK && whole ? restore_finish(worker, grant, error) : status;
}

/* ---- Replaying: R7 ---- */

/* V4. Answers false when the store is no continuation of what the changelog says. */
static bool stamp_continues(struct grant *grant, const struct broker_record *record,
                            const struct stamp *stamp, struct error *error)
{
    ensure(grant->restore->continues);
    struct stamp own;
    if (stamp_decode(grant->position.stamp, &grant->task->arena, &own, error) != STATUS_OK) {
        return false;
    }
    bool same = memcmp(own.incarnation, stamp->incarnation, sizeof own.incarnation) == 0;
    if (record->offset == grant->position.next - 1) {
        return same && own.sequence == stamp->sequence;
    }
    return same && stamp->sequence > own.sequence;
}

static enum status replay_stamp(struct grant *grant, const struct broker_record *record,
                                bool *restart, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->state == GRANT_RESTORING);
    struct restore *restore = grant->restore;
    struct stamp stamp;
    enum status status = stamp_decode(record->value, &task->arena, &stamp, error);
    if (status != STATUS_OK) {
        /* The log's fault, not the store's: no replay mends it, the user decides (R8). */
        restore->audit.torn =
            audit_note(restore->audit.why, sizeof restore->audit.why,
                       "changelog %s partition %" PRId32 " offset %" PRId64 ": %s",
                       task->sub->changelog, task->partition, record->offset, error->text);
        task_end_unit(task);
        return STATUS_OK;
    }
    if (restore->continues && !restore->checked) {
        restore->checked = true;
        *restart = !stamp_continues(grant, record, &stamp, error);
        if (*restart) {
            return STATUS_OK;
        }
    }
    audit_stamp(&restore->audit, record->offset, &stamp);
    bool own = restore->continues && record->offset == grant->position.next - 1;
    if (!own) {
        grant->position_stamp.size = 0;
        buffer_append(&grant->position_stamp, record->value.data, record->value.size);
        grant->position =
            (struct position){record->offset + 1,
                              restore->head_ms,
                              {grant->position_stamp.data, grant->position_stamp.size}};
        grant->sequence = stamp.sequence;
        grant_load_watermarks(grant, &stamp);
        status = restore->load == NULL ? task_begin_writing(task, error) : STATUS_OK;
        if (status == STATUS_OK && restore->load == NULL && batch_is_full(restore)) {
            status = commit_batch(grant, false, error);
        }
    }
    task_end_unit(task);
    return status;
}

static enum status replay_change(struct grant *grant, const struct broker_record *record,
                                 struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->restore != NULL && task->store != NULL);
    struct restore *restore = grant->restore;
    const char *table = NULL;
    struct bytes key;
    enum status status = audit_change(&restore->audit, record, &table, &key, error);
    if (status != STATUS_OK) {
        return status;
    }
    restore->records += 1;
    for (uint32_t i = 0; i < task->table_count; i++) {
        if (strcmp(task->tables[i].name, table) == 0) {
            return restore->load == NULL
                       ? write_entry(grant, i, key, record->value, error)
                       : sorted_load_add(restore->load, i, key, record->value, error);
        }
    }
    /* The node is gone, and only the changelog keeps its data. The store notes that it lacks them,
       for the case that the node comes back (opening.c). */
    restore->incomplete = true;
    return STATUS_OK;
}

/* For a record after the store's own stamp: whether the store was away for longer than tombstones
 * are sure to live. */
static bool tombstones_may_be_gone(const struct worker *worker, const struct grant *grant)
{
    ensure(grant->position.next > 0);
    int64_t away_ms = now_wall_ms(&worker->now) - grant->position.head_ms;
    uint32_t changelog = grant->task->sub->changelog_topic;
    int64_t kept_ms = worker->options.topics[changelog].retention_delete_ms;
    return kept_ms >= 0 && away_ms > kept_ms / 2;
}

static enum status replay(struct worker *worker, struct grant *grant,
                          const struct broker_record *record, struct error *error)
{
    ensure(record->offset >= grant->replay.next);
    struct restore *restore = grant->restore;
    bool is_stamp = stamp_is_key(record->key);
    grant->replay.next = record->offset + 1;
    grant->replay.progress_us = worker->now.us;
    restore->end = -1;
    if (restore->continues && !restore->checked && !is_stamp &&
        record->offset < grant->position.next) {
        return restart_from_log_start(
            worker, grant, "the changelog has another record where its stamp was", error);
    }
    if (restore->continues && record->offset >= grant->position.next && restore->records == 0 &&
        tombstones_may_be_gone(worker, grant)) {
        return restart_from_log_start(
            worker, grant, "it was away for longer than deletions are kept in the changelog",
            error);
    }
    if (!is_stamp) {
        return replay_change(grant, record, error);
    }
    bool restart = false;
    enum status status = replay_stamp(grant, record, &restart, error);
    if (status == STATUS_OK && restart) {
        return restart_from_log_start(worker, grant,
                                      "its last stamp is not the one the changelog holds", error);
    }
    return status;
}

/* Nothing more to read for now. At the target the store is whole; before it something blocks. */
static enum status at_end(struct worker *worker, struct grant *grant, int64_t offset,
                          struct error *error)
{
    ensure(offset >= 0 && grant->restore != NULL);
    struct restore *restore = grant->restore;
    if (offset < grant->replay.target) {
        if (worker->now.us - grant->replay.progress_us > RECOVERY_UNANSWERED_MS * INT64_C(1000)) {
            grant->replay.progress_us = worker->now.us;
            return takeover_try(worker, grant, error);
        }
        return STATUS_OK;
    }
    if (restore->continues && !restore->checked) {
        /* Nothing was read although the store has a stamp: all of it was deleted. */
        return restart_from_log_start(worker, grant, "the changelog no longer holds its stamp",
                                      error);
    }
    grant->position.head_ms = now_wall_ms(&worker->now);
    restore->building = restore->load != NULL;
    if (restore->building) {
        return STATUS_OK;
    }
    enum status status = commit_batch(grant, true, error);
    return status == STATUS_OK ? restore_finish(worker, grant, error) : status;
}

enum status restore_step(struct worker *worker, struct grant *grant, int64_t budget_ms,
                         struct error *error)
{
    ensure(grant->state == GRANT_RESTORING && budget_ms > 0);
    bool beside = worker_has(worker, GRANT_RUNNING);
    int64_t until_us = worker->now.us + budget_ms * 1000;
    enum status status = STATUS_OK;
    for (int i = 0;
         status == STATUS_OK && grant->state == GRANT_RESTORING && grant->restore != NULL &&
         grant->replay.slot != UINT32_MAX && worker->now.us < until_us;
         i++) {
        struct restore *restore = grant->restore;
        int64_t left_ms = (until_us - worker->now.us) / 1000;
        left_ms = beside && left_ms > 2 ? 2 : left_ms; /* the budget is for records, not to wait */
        struct consumer_event event;
        if (i % RESTORE_TICK == 0) {
            tell_progress(grant);
        }
        if (restore->building) {
            status = build(worker, grant, error);
            continue;
        }
        status = consumer_poll_restore(worker->inputs.consumer, grant->replay.slot, left_ms, &event,
                                       error);
        if (status != STATUS_OK || event.kind != CONSUMER_RECORD || i % RESTORE_TICK == 0) {
            now_tick(&worker->now);
        }
        if (status == STATUS_RETRY) {
            return STATUS_OK;
        }
        if (status != STATUS_OK) {
            return status;
        }
        switch (event.kind) {
        case CONSUMER_RECORD:
            status = event.record.offset < grant->replay.next
                         ? STATUS_OK
                         : replay(worker, grant, &event.record, error);
            consumer_release(worker->inputs.consumer, &event.record);
            recorder_add(worker->report, COUNTER_RESTORED_RECORDS, 1);
            break;
        case CONSUMER_END:
            grant->replay.next =
                event.offset > grant->replay.next ? event.offset : grant->replay.next;
            restore->end = event.offset;
            status = at_end(worker, grant, event.offset, error);
            break;
        case CONSUMER_OFFSET_LOST:
            status = restart_from_log_start(worker, grant,
                                            "the changelog no longer holds its position", error);
            break;
        default:
            if (restore->end >= 0) {
                status = at_end(worker, grant, restore->end, error); /* still stuck there? */
            }
            until_us = beside ? worker->now.us : until_us;
            break;
        }
        if (grant->restore != NULL && worker->now.us - grant->restore->logged_us > 3000000) {
            grant->restore->logged_us = worker->now.us;
            log_info("recovery",
                     "restoring records=%" PRIu64 " offset=%" PRId64 " of=%" PRId64 " task=%s",
                     grant->restore->records, grant->replay.next, grant->replay.target,
                     grant->task->name);
        }
    }
    if (status != STATUS_OK && error->code != ERROR_NOT_OWNER && error->code != ERROR_MISMATCH) {
        (void)task_store_failed(grant->task, error);
    }
    return status;
}
