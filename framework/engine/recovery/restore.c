/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/restore.h"

#include "base/log.h"
#include "engine/audit.h"
#include "engine/checkpoint.h"
#include "state/sorted_load.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    BATCH_RECORDS = 20000,
    BATCH_SIZE = 16 << 20,
    SORT_SIZE = 16 << 20, /* is sorted and written in some 20 ms, while other tasks wait */
    RECORD_SIZE = 100,    /* converts restore_batch to bytes */
    TICK_RECORDS = 16,    /* between two readings of the clock */
    SLICE_ENTRIES = 256,  /* likewise, while a store is built */
    LOG_US = 3000000
};

struct restore {
    struct environment *env;
    struct inputs *inputs;
    struct fence *fence;
    struct assigned_task *assigned;
    struct blockage *blockage;
    enum restore_outcome outcome;

    struct audit audit;
    bool unverified; /* the store has a commit marker, and the changelog has shown none yet */
    bool incomplete; /* records of a removed node were left out */
    int64_t first;   /* the offset at which reading began */
    int64_t end;     /* where the consumer stands at the last stable offset; -1: it does not */
    int64_t head_ms; /* when the store was last at the changelog's end, or when a build began */
    int64_t began_us, logged_us, takeover_us;
    uint64_t changes; /* that were read */
    int64_t batch_records, batch_size, batch_limit;

    struct sorted_load *sorted; /* NULL in a replay */
    bool building;              /* all is read, and the store gets what `sorted` holds */
    uint64_t built;
};

struct restore *restore_create(struct environment *env, struct inputs *inputs, struct fence *fence,
                               struct assigned_task *assigned, struct blockage *blockage)
{
    struct restore *restore = memory_allocate(sizeof *restore);
    *restore = (struct restore){env,
                                inputs,
                                fence,
                                assigned,
                                blockage,
                                .end = -1,
                                .began_us = env->now_us,
                                .logged_us = env->now_us};
    audit_init(&restore->audit, assigned->task->sub->changelog, assigned->task->partition);
    return restore;
}

void restore_destroy(struct restore *restore)
{
    if (restore != NULL) {
        inputs_close_changelog(restore->inputs, restore->assigned);
        sorted_load_destroy(restore->sorted);
        free(restore);
    }
}

enum restore_outcome restore_outcome(const struct restore *restore)
{
    return restore->outcome;
}

const char *restore_contradiction(struct restore *restore)
{
    audit_end(&restore->audit);
    return restore->audit.torn ? restore->audit.why : NULL;
}

void restore_report(const struct restore *restore)
{
    log_info("recovery", "restored records=%" PRIu64 " ms=%" PRId64 " sequence=%" PRIu64 " task=%s",
             restore->changes, (restore->env->now_us - restore->began_us) / 1000,
             checkpoint_sequence(restore->assigned->checkpoint), restore->assigned->task->name);
    recorder_add(restore->env->recorder, COUNTER_RESTORES, restore->changes > 0);
}

/* Writing the sorted entries takes about a quarter of a build's time. */
static void report_progress(struct restore *restore)
{
    const struct assigned_task *assigned = restore->assigned;
    const struct changelog_reader *reader = assigned->changelog;
    int64_t total = reader->target - restore->first;
    int64_t done = reader->next - restore->first;
    if (restore->sorted != NULL) {
        double built =
            restore->changes == 0 ? 0 : (double)restore->built / (double)restore->changes;
        done = done / 4 * 3 + (int64_t)(built * (double)total / 4);
    }
    gauge_set(&assigned->metrics->restore_total, total);
    gauge_set(&assigned->metrics->restored, smaller(done, total));
    if (restore->env->now_us - restore->logged_us > LOG_US) {
        restore->logged_us = restore->env->now_us;
        log_info("recovery",
                 "restoring records=%" PRIu64 " offset=%" PRId64 " of=%" PRId64 " task=%s",
                 restore->changes, reader->next, reader->target, assigned->task->name);
    }
}

static enum status diverge(struct restore *restore, const char *why)
{
    log_info("recovery",
             "the store is kept aside and replayed from the changelog's start: %s task=%s", why,
             restore->assigned->task->name);
    recorder_error(restore->env->recorder, RECENT_RESTORED, GRAPH_NONE, env_wall_ms(restore->env),
                   why);
    restore->outcome = RESTORE_DIVERGED;
    return STATUS_OK;
}

/* A replay begins at the store's own commit marker, so that R6 can compare it. */
enum status restore_begin(struct restore *restore, int64_t start, int64_t end,
                          const struct directory *directory, struct error *error)
{
    const struct environment *env = restore->env;
    struct assigned_task *assigned = restore->assigned;
    struct task *task = assigned->task;
    if (checkpoint_load(assigned->checkpoint, error) != STATUS_OK) {
        task_note_store_error(task, error->code);
        return error->status;
    }
    if (checkpoint_content(assigned->checkpoint) == CONTENT_HALF_BUILT) {
        restore->outcome = RESTORE_HALF_BUILT;
        return STATUS_OK;
    }
    int64_t offset = checkpoint_offset(assigned->checkpoint);
    if (offset > 0 && (offset < start || offset > end)) {
        return diverge(restore, "its position lies outside the changelog's present log");
    }
    int64_t limit = env->options.restore_batch;
    restore->unverified = offset > 0;
    restore->batch_limit = limit > 0 ? limit : offset > 0 ? BATCH_RECORDS : INT64_MAX;
    restore->head_ms = offset > 0 ? checkpoint_head_ms(assigned->checkpoint) : env_wall_ms(env);
    if (offset == 0) {
        restore->sorted = sorted_load_create(directory_path(directory),
                                             (size_t)(limit > 0 ? limit * RECORD_SIZE : SORT_SIZE));
    }
    restore->first = larger(offset - 1, start);
    inputs_open_changelog(assigned, restore->first, end);
    report_progress(restore);
    if (start == end) {
        restore->outcome = RESTORE_DONE;
    } else if (offset == 0) {
        log_info("recovery", "building the store from its changelog offsets=%" PRId64 " task=%s",
                 end - start, task->name);
    }
    return STATUS_OK;
}

/* ---- Writing the store ---- */

static enum status commit_batch(struct restore *restore, bool last, struct error *error)
{
    struct task *task = restore->assigned->task;
    struct checkpoint *checkpoint = restore->assigned->checkpoint;
    if (!task->writing && (!last || checkpoint_content(checkpoint) == CONTENT_COMPLETE)) {
        return STATUS_OK;
    }
    enum store_content content = last                      ? CONTENT_COMPLETE
                                 : restore->sorted != NULL ? CONTENT_HALF_BUILT
                                                           : CONTENT_REPLAYING;
    restore->batch_records = restore->batch_size = 0;
    TRY(checkpoint_save(checkpoint, content, restore->head_ms, error));
    if (restore->incomplete) {
        TRY(store_meta_put(task->store, STORE_INCOMPLETE, (struct bytes){"1", 1}, error));
    }
    return task_commit_store(task, error);
}

static enum status finish(struct restore *restore, struct error *error)
{
    TRY(commit_batch(restore, true, error));
    restore->outcome = RESTORE_DONE;
    return STATUS_OK;
}

static bool batch_is_full(const struct restore *restore)
{
    return restore->batch_records >= restore->batch_limit || restore->batch_size >= BATCH_SIZE;
}

/* A null value is a tombstone. */
static enum status write_entry(struct restore *restore, uint32_t table, struct bytes key,
                               struct bytes value, struct error *error)
{
    struct task *task = restore->assigned->task;
    struct store_table *into = task->tables[table].table;
    restore->batch_records += 1;
    restore->batch_size += (int64_t)(key.size + value.size);
    TRY(task_begin_writing(task, error));
    return value.data == NULL        ? store_remove(into, key, error)
           : restore->sorted != NULL ? store_append(into, key, value, error)
                                     : store_put(into, key, value, error);
}

static enum status build_slice(struct restore *restore, struct error *error)
{
    for (int i = 0; i < SLICE_ENTRIES; i++) {
        uint32_t table = 0;
        struct bytes key;
        struct bytes value;
        enum status status = sorted_load_next(restore->sorted, &table, &key, &value, error);
        if (status == STATUS_NOT_FOUND) {
            if (restore->audit.markers > 0) { /* even an empty state has a checkpoint */
                TRY(task_begin_writing(restore->assigned->task, error));
            }
            return finish(restore, error);
        }
        TRY(status);
        TRY(write_entry(restore, table, key, value, error));
        restore->built += 1;
        if (batch_is_full(restore)) {
            TRY(commit_batch(restore, false, error));
            sorted_load_mark(restore->sorted);
        }
    }
    return STATUS_OK;
}

/* A full map costs only the open batch, and not the whole changelog again. */
static enum status build(struct restore *restore, struct error *error)
{
    enum status status = build_slice(restore, error);
    env_tick(restore->env);
    if (status != STATUS_RETRY || error->code != ERROR_MAP_FULL) {
        return status;
    }
    task_abort_store(restore->assigned->task);
    sorted_load_back(restore->sorted);
    return task_grow_store(restore->assigned->task, error);
}

/* ---- Reading the changelog ---- */

/* R6. The first marker that is read must be the store's own. Compaction may have removed that, so a
   later one of the same incarnation will do. */
static bool continues_store(const struct checkpoint *checkpoint, int64_t offset,
                            const struct commit_marker *marker)
{
    const struct commit_marker *own = checkpoint_marker(checkpoint);
    if (own == NULL ||
        memcmp(own->incarnation, marker->incarnation, sizeof own->incarnation) != 0) {
        return false;
    }
    return offset < checkpoint_offset(checkpoint) ? marker->sequence == own->sequence
                                                  : marker->sequence > own->sequence;
}

static enum status replay_marker(struct restore *restore, const struct broker_record *record,
                                 struct error *error)
{
    struct task *task = restore->assigned->task;
    struct checkpoint *checkpoint = restore->assigned->checkpoint;
    struct commit_marker marker;
    if (marker_decode(record->value, &task->arena, &marker, error) != STATUS_OK) {
        audit_unreadable(&restore->audit, record->offset, error->text); /* the user decides (R8) */
        return STATUS_OK;
    }
    if (restore->unverified && !continues_store(checkpoint, record->offset, &marker)) {
        return diverge(restore, "its last commit marker is not the one the changelog holds");
    }
    restore->unverified = false;
    audit_marker(&restore->audit, record->offset, &marker);
    if (record->offset < checkpoint_offset(checkpoint)) {
        return STATUS_OK; /* the store's own */
    }
    checkpoint_replay(checkpoint, record, &marker);
    if (restore->sorted != NULL) {
        return STATUS_OK;
    }
    TRY(task_begin_writing(task, error));
    return batch_is_full(restore) ? commit_batch(restore, false, error) : STATUS_OK;
}

static enum status replay_change(struct restore *restore, const struct broker_record *record,
                                 struct error *error)
{
    const struct task *task = restore->assigned->task;
    const char *table = NULL;
    struct bytes key;
    TRY(audit_change(&restore->audit, record, &table, &key, error));
    restore->changes += 1;
    for (uint32_t i = 0; i < task->table_count; i++) {
        if (strcmp(task->tables[i].name, table) == 0) {
            return restore->sorted == NULL
                       ? write_entry(restore, i, key, record->value, error)
                       : sorted_load_add(restore->sorted, i, key, record->value, error);
        }
    }
    /* The node was removed, so only the changelog keeps its data. If the node comes back, the store
       is rebuilt (local_store.c). */
    restore->incomplete = true;
    return STATUS_OK;
}

/* Compaction removes a tombstone after delete.retention.ms. A store that was away for that long
   could keep deleted keys. Half of the time leaves room for clocks that differ. */
static bool tombstones_may_be_gone(const struct restore *restore)
{
    const struct environment *env = restore->env;
    int64_t kept_ms =
        env->options.topics[restore->assigned->task->sub->changelog_topic].retention_delete_ms;
    return kept_ms >= 0 && env_wall_ms(env) - restore->head_ms > kept_ms / 2;
}

static enum status replay(struct restore *restore, const struct broker_record *record,
                          struct error *error)
{
    bool is_marker = marker_is_key(record->key);
    restore->end = -1;
    if (restore->sorted == NULL && restore->changes == 0) {
        bool is_new = record->offset >= checkpoint_offset(restore->assigned->checkpoint);
        if (restore->unverified && !is_new && !is_marker) {
            return diverge(restore, "the changelog has another record where its commit marker was");
        }
        if (is_new && tombstones_may_be_gone(restore)) {
            return diverge(restore,
                           "it was away for longer than deletions are kept in the changelog");
        }
    }
    if (!is_marker) {
        return replay_change(restore, record, error);
    }
    enum status status = replay_marker(restore, record, error);
    task_end_unit(restore->assigned->task);
    return status;
}

/* The consumer stands at the last stable offset. Below the target, an open transaction is ahead. */
static enum status at_end(struct restore *restore, struct error *error)
{
    const struct environment *env = restore->env;
    const struct changelog_reader *reader = restore->assigned->changelog;
    if (restore->end < reader->target) {
        if (env->now_us - larger(reader->progress_us, restore->takeover_us) <= BLOCKED_US) {
            return STATUS_OK;
        }
        restore->takeover_us = env->now_us;
        return fence_take_over(restore->fence, restore->assigned, restore->blockage, error);
    }
    if (restore->unverified) {
        return diverge(restore, "the changelog no longer holds its commit marker");
    }
    restore->head_ms = env_wall_ms(env);
    restore->building = restore->sorted != NULL;
    return restore->building ? STATUS_OK : finish(restore, error);
}

static enum status handle_event(struct restore *restore, struct consumer *consumer,
                                struct consumer_event *event, struct error *error)
{
    enum status status = STATUS_OK;
    switch (event->kind) {
    case CONSUMER_RECORD:
        if (inputs_advance_changelog(restore->inputs, restore->assigned, event)) {
            status = replay(restore, &event->record, error);
        }
        consumer_release(consumer, &event->record);
        recorder_add(restore->env->recorder, COUNTER_RESTORED_RECORDS, 1);
        return status;
    case CONSUMER_END:
        (void)inputs_advance_changelog(restore->inputs, restore->assigned, event);
        restore->end = event->offset;
        return at_end(restore, error);
    case CONSUMER_OFFSET_LOST:
        return diverge(restore, "the changelog no longer holds its position");
    default:
        return restore->end >= 0 ? at_end(restore, error) : STATUS_OK;
    }
}

/* An error of the consumer says nothing about the store, so only the others are noted there. */
enum status restore_step(struct restore *restore, struct consumer *consumer, int64_t budget_ms,
                         bool beside, struct error *error)
{
    struct environment *env = restore->env;
    uint32_t slot = restore->assigned->changelog->slot;
    int64_t until_us = env->now_us + budget_ms * 1000;
    for (int i = 0;
         restore->outcome == RESTORE_REPLAYING && slot != NO_SLOT && env->now_us < until_us; i++) {
        struct consumer_event event = {.kind = CONSUMER_END};
        if (i % TICK_RECORDS == 0) {
            report_progress(restore);
        }
        if (!restore->building) {
            int64_t wait_ms = smaller((until_us - env->now_us) / 1000, beside ? 2 : budget_ms);
            enum status status = consumer_poll_restore(consumer, slot, wait_ms, &event, error);
            if (status != STATUS_OK || event.kind != CONSUMER_RECORD || i % TICK_RECORDS == 0) {
                env_tick(env);
            }
            if (status != STATUS_OK) {
                return status == STATUS_RETRY ? STATUS_OK : status;
            }
        }
        if ((restore->building ? build(restore, error)
                               : handle_event(restore, consumer, &event, error)) != STATUS_OK) {
            task_note_store_error(restore->assigned->task, error->code);
            return error->status;
        }
        if (beside && event.kind == CONSUMER_NOTHING) {
            break;
        }
    }
    return STATUS_OK;
}
