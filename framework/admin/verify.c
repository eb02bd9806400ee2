/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/verify.h"

#include "admin/admin.h"
#include "base/clock.h"
#include "base/text.h"
#include "engine/recovery/lost_state.h"
#include "engine/setup/prepare.h"
#include "engine/stores/checkpoint.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LOAD_SIZE = 16 << 20, SHOWN_SIZE = 60, HEAD_SIZE = 8 };

enum {
    WAIT_MS = 100,
    MISSING_MS = 3000, /* the longest wait for a commit marker that should be in the changelog */
    ANSWER_MS = 15000, /* the longest wait for the broker, or for offsets to catch up */
    BUSY_MS = 1000,    /* the longest wait for the end of a changelog that keeps growing */
    STOP_CHECK_RECORDS = 4096
};

__attribute__((format(printf, 2, 3))) static void add_difference(struct verify_task *task,
                                                                 const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (task->difference_count < VERIFY_LISTED) {
        task->differences[task->difference_count] = memory_text(text);
    }
    task->difference_count += 1;
}

static bool is_stopped(struct verify *verify)
{
    verify->stopped = verify->stopped || verify->stop_asked();
    return verify->stopped;
}

/* ---- The store: each key must have the newest value written before the position ---- */

/* Opens the store of the instance that committed last, if this machine has it. */
static enum status open_store(struct verify_task *task, struct error *error)
{
    struct verify_store *store = &task->store;
    struct verify *verify = task->verify;
    const struct config *config = verify->program->config;
    const struct store_options options = {.read_only = true};
    char instance[BROKER_METADATA_SIZE];
    if (task->inputs[0].metadata.known) {
        metadata_instance(&task->inputs[0].metadata, instance);
    } else {
        (void)snprintf(instance, sizeof instance, "%s", config->instance);
    }
    store->path = memory_format("%s/%s/%s/%s", config->state.directory, config->application,
                                instance, task->task->name);
    enum status status = store_lmdb_open(store->path, &options, &store->store, error);
    if (status != STATUS_OK) {
        store->store = NULL;
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (verify->scratch == NULL) {
        verify->scratch =
            memory_format("%s/%s/verify-XXXXXX", config->state.directory, config->application);
        if (mkdtemp(verify->scratch) == NULL) {
            status = error_set(error, STATUS_FATAL, ERROR_DENIED,
                               "no folder can be made in %s/%s, where changes are sorted",
                               config->state.directory, config->application);
            free(verify->scratch);
            verify->scratch = NULL;
            return status;
        }
    }
    store->state = VERIFY_STORE_COMPARED;
    store->load = sorted_load_create(verify->scratch, LOAD_SIZE);
    return store_refresh(store->store, error); /* No snapshot is held during the long read. */
}

static enum status note_change(struct verify_task *task, const char *table, struct bytes key,
                               const struct broker_record *record, struct error *error)
{
    const struct task *names = task->task;
    uint32_t t = 0;
    while (t < names->table_count && strcmp(names->tables[t].name, table) != 0) {
        t++;
    }
    if (task->store.load == NULL || t == names->table_count) {
        return STATUS_OK; /* Only the changelog has the data of a removed node. */
    }
    /* An entry holds the offset, a bit for a tombstone, and the value. */
    struct buffer *change = &task->store.change;
    bool deleted = record->value.data == NULL;
    change->size = 0;
    put_u64(buffer_extend(change, HEAD_SIZE), (uint64_t)record->offset << 1 | (deleted ? 1 : 0));
    buffer_append(change, record->value.data, deleted ? 0 : record->value.size);
    return sorted_load_add(task->store.load, t, key, (struct bytes){change->data, change->size},
                           error);
}

/* Takes a snapshot, which lasts until the store is closed, and reads its checkpoint.
   STATUS_NOT_FOUND: it has none yet. */
static enum status snapshot_store(struct verify_task *task, struct error *error)
{
    struct verify_store *store = &task->store;
    struct bytes value;
    if (store->store == NULL) {
        return STATUS_OK;
    }
    store->state = VERIFY_STORE_BUILDING;
    TRY(checkpoint_read(store->store, &task->arena, &store->position, &store->marker, error));
    if (store->position.marker.data == NULL) {
        return STATUS_NOT_FOUND;
    }
    TRY(store_meta_get(store->store, "sequence", &value, error));
    /* The sequence is 0 during a replay (checkpoint_save). */
    if (value.size == 8 && get_u64(value.data) == store->marker.sequence) {
        store->state = VERIFY_STORE_COMPARED;
    }
    return STATUS_OK;
}

/* Whether the changelog continues the store. Compaction may have removed the store's marker. */
static bool belongs(struct verify_task *task)
{
    const struct verify_store *store = &task->store;
    const struct commit_marker *own = &store->marker;
    const struct verify_marker *same = &task->markers[own->sequence % CHANGELOG_MARKERS];
    struct bytes value = {same->value.data, same->value.size};
    if (strcmp(own->application, task->verify->program->config->application) != 0) {
        add_difference(task, "the store in %s belongs to application \"%s\"", store->path,
                       own->application);
        return false;
    }
    if (memcmp(own->incarnation, task->last.incarnation, sizeof own->incarnation) != 0 ||
        (same->sequence == own->sequence && (same->offset != store->position.next - 1 ||
                                             !bytes_equal(value, store->position.marker)))) {
        add_difference(task,
                       "the store in %s does not belong to this changelog (was that recreated?)",
                       store->path);
        return false;
    }
    if (own->sequence > task->newest) {
        add_difference(
            task, "the store in %s is at transaction %" PRIu64 ", the changelog ends at %" PRIu64,
            store->path, own->sequence, task->newest);
        return false;
    }
    return true;
}

/* See tombstones_may_be_gone in engine/recovery/restore.c. */
static bool is_old(const struct verify_task *task)
{
    struct error ignored; /* The broker may refuse to describe the topic. */
    struct broker_topic facts;
    const struct verify_store *store = &task->store;
    return store->marker.sequence < task->newest &&
           broker_topic_get(task->verify->broker, task->audit.changelog, &facts, &ignored) ==
               STATUS_OK &&
           facts.delete_retention_ms >= 0 &&
           clock_wall_ms(clock_system()) - store->position.head_ms > facts.delete_retention_ms / 2;
}

/** The newest change of a key. */
struct logged {
    bool valid;
    uint32_t table;
    int64_t offset;
    struct bytes key, value; /* value.data NULL: deleted */
};

static enum status next_logged(struct verify_task *task, struct logged *logged, struct error *error)
{
    struct bytes value;
    enum status status =
        sorted_load_next(task->store.load, &logged->table, &logged->key, &value, error);
    logged->valid = status == STATUS_OK;
    if (logged->valid) {
        uint64_t head = get_u64(value.data);
        logged->offset = (int64_t)(head >> 1);
        logged->value = (head & 1) != 0 ? (struct bytes){0}
                                        : (struct bytes){(const uint8_t *)value.data + HEAD_SIZE,
                                                         value.size - HEAD_SIZE};
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static void show(struct buffer *text, struct bytes bytes)
{
    if (bytes.data == NULL) {
        buffer_append_text(text, "nothing");
        return;
    }
    buffer_append_text(text, "\"");
    text_print(text, (struct bytes){bytes.data, bytes.size < SHOWN_SIZE ? bytes.size : SHOWN_SIZE});
    buffer_append_text(text, bytes.size > SHOWN_SIZE ? "\"..." : "\"");
}

/* `logged` NULL: the changelog does not know the key. `stored.data` NULL: the store has none. */
static void compare_key(struct verify_task *task, const char *table, struct bytes key,
                        const struct logged *logged, struct bytes stored)
{
    struct verify_store *store = &task->store;
    struct bytes wanted = logged == NULL ? (struct bytes){0} : logged->value;
    if (logged != NULL && logged->offset >= store->position.next) {
        store->newer += 1;
    } else if ((wanted.data == NULL) != (stored.data == NULL) || !bytes_equal(wanted, stored)) {
        AUTO(buffer_finish) struct buffer text = {0};
        buffer_format(&text, "%s, key ", table);
        show(&text, key);
        buffer_append_text(&text, ": the changelog says ");
        show(&text, wanted);
        buffer_append_text(&text, ", the store ");
        show(&text, stored);
        add_difference(task, "%s", buffer_text(&text));
    } else if (stored.data != NULL) {
        store->keys += table[0] != '.';
        store->timers += strcmp(table, ".timers") == 0;
    }
}

/* `key->data` is NULL at the end of the table, and without a cursor. */
static enum status next_stored(struct store_cursor *cursor, struct bytes *key, struct bytes *value,
                               struct error *error)
{
    enum status status = cursor == NULL ? STATUS_NOT_FOUND : store_next(cursor, key, value, error);
    key->data = status == STATUS_OK ? key->data : NULL;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Walks table `t` and its part of the changelog side by side. */
static enum status compare_table(struct verify_task *task, uint32_t t, struct store_cursor *cursor,
                                 struct logged *logged, struct error *error)
{
    struct bytes key = {0};
    struct bytes value = {0};
    TRY(next_stored(cursor, &key, &value, error));
    for (;;) {
        bool known = logged->valid && logged->table == t;
        if (key.data == NULL && !known) {
            return STATUS_OK;
        }
        int order = key.data == NULL ? -1 : !known ? 1 : bytes_compare(logged->key, key);
        compare_key(task, task->task->tables[t].name, order <= 0 ? logged->key : key,
                    order <= 0 ? logged : NULL, order >= 0 ? value : (struct bytes){0});
        TRY(order <= 0 ? next_logged(task, logged, error) : STATUS_OK);
        TRY(order >= 0 ? next_stored(cursor, &key, &value, error) : STATUS_OK);
    }
}

/* The store was built without a node of its changelog. If the node returns, it is rebuilt. */
static bool is_incomplete(struct store *store)
{
    struct bytes value;
    struct error ignored;
    return store_meta_get(store, STORE_INCOMPLETE, &value, &ignored) == STATUS_OK;
}

static enum status compare_store(struct verify_task *task, struct error *error)
{
    struct verify_store *store = &task->store;

    if (store->state != VERIFY_STORE_COMPARED) {
        return STATUS_OK;
    }
    if (!belongs(task)) {
        store->state = VERIFY_STORE_FOREIGN;
        return STATUS_OK;
    }
    if (is_old(task)) {
        store->state = VERIFY_STORE_OLD;
        return STATUS_OK;
    }
    struct logged logged;
    TRY(next_logged(task, &logged, error));
    for (uint32_t t = 0; t < task->task->table_count; t++) {
        struct store_table *table = NULL;
        struct store_cursor *cursor = NULL;
        enum status status =
            store_table_open(store->store, task->task->tables[t].name, &table, error);
        if (status != STATUS_NOT_FOUND) {
            TRY(status);
            TRY(store_scan(table, (struct bytes){0}, (struct bytes){0}, 0, &cursor, error));
        }
        while (cursor == NULL && logged.valid && logged.table == t && is_incomplete(store->store)) {
            TRY(next_logged(task, &logged, error));
        }
        status = compare_table(task, t, cursor, &logged, error);
        store_cursor_close(cursor);
        TRY(status);
    }
    return STATUS_OK;
}

/* ---- Reading the changelog ---- */

static bool has_header(const struct broker_record *record, const char *name)
{
    bool found = false;
    for (uint32_t i = 0; i < record->header_count; i++) {
        found = found || strcmp(record->headers[i].name, name) == 0;
    }
    return found;
}

/* Each owner numbers its commits on from the state that it has restored, so two owners at one time
   use a number twice. */
static void check_owner(struct verify_task *task, const struct commit_marker *marker)
{
    if (task->had_two_owners || task->audit.markers == 0 ||
        marker->sequence > task->audit.sequence) {
        return;
    }
    const struct verify_marker *kept = &task->markers[marker->sequence % CHANGELOG_MARKERS];
    if (kept->sequence != marker->sequence) {
        kept = &task->markers[task->audit.sequence % CHANGELOG_MARKERS];
    }
    struct commit_marker other;
    struct error ignored;
    task->had_two_owners = marker_decode((struct bytes){kept->value.data, kept->value.size},
                                         &task->task->arena, &other, &ignored) == STATUS_OK &&
                           strcmp(other.transactional_id, marker->transactional_id) != 0;
    if (task->had_two_owners) {
        add_difference(task,
                       "the task had two owners: %s committed transaction %" PRIu64
                       " after %s had committed transaction %" PRIu64
                       ", so results may have been written twice",
                       marker->transactional_id, marker->sequence, other.transactional_id,
                       other.sequence);
    }
}

static void take_marker(struct verify_task *task, const struct broker_record *record)
{
    struct error error;
    struct commit_marker marker;
    struct audit *audit = &task->audit;
    if (marker_decode(record->value, &task->task->arena, &marker, &error) != STATUS_OK) {
        add_difference(task, "changelog %s partition %" PRId32 " offset %" PRId64 ": %s",
                       audit->changelog, audit->partition, record->offset, error.text);
        return;
    }
    bool next = audit->sequence + 1 == marker.sequence;
    check_owner(task, &marker);
    audit_marker(audit, record->offset, &marker);
    if (!audit->torn && next && task->unmarked > marker.record_count) {
        audit->torn =
            audit_note(audit->why, sizeof audit->why,
                       "changelog %s partition %" PRId32 ": transaction %" PRIu64 " wrote %" PRIu32
                       " records, and %" PRIu64 " lie before its commit marker at offset %" PRId64
                       ": does something else write to this topic?",
                       audit->changelog, audit->partition, marker.sequence, marker.record_count,
                       task->unmarked, record->offset);
    }
    struct verify_marker *kept = &task->markers[marker.sequence % CHANGELOG_MARKERS];
    kept->sequence = marker.sequence;
    kept->offset = record->offset;
    kept->timestamp_ms = record->timestamp_ms;
    kept->begins = has_header(record, CHANGELOG_BEGINS);
    kept->value.size = 0;
    buffer_append(&kept->value, record->value.data, record->value.size);
    task->newest = marker.sequence > task->newest ? marker.sequence : task->newest;
    task->unmarked = 0;
    arena_reset(&task->task->arena);
}

static enum status take_record(struct verify_task *task, const struct broker_record *record,
                               struct error *error)
{
    const char *table = NULL;
    struct bytes key;
    struct error foreign;
    task->ended = false;
    if (marker_is_key(record->key)) {
        take_marker(task, record);
        return STATUS_OK;
    }
    if (audit_change(&task->audit, record, &table, &key, &foreign) != STATUS_OK) {
        add_difference(task, "%s", foreign.text);
        return STATUS_OK;
    }
    task->unmarked += 1;
    return note_change(task, table, key, record, error);
}

static enum status take_event(struct verify_task *task, struct consumer_event *event,
                              struct error *error)
{
    enum status status = STATUS_OK;
    if (event->kind == CONSUMER_RECORD) {
        status = take_record(task, &event->record, error);
        consumer_release(task->verify->consumer, &event->record);
    } else if (event->kind == CONSUMER_END) {
        task->ended = true;
        task->end = event->offset;
    } else if (event->kind == CONSUMER_OFFSET_LOST) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "changelog %s partition %" PRId32 ": offset %" PRId64
                         " is not there any more",
                         task->audit.changelog, task->audit.partition, event->offset);
    }
    return status;
}

/* An expected commit marker has not come. It is missing, unless an open transaction hides it. */
static enum status check_hidden(const struct verify_task *task, struct error *error)
{
    const struct audit *audit = &task->audit;
    int64_t start = 0;
    int64_t end = 0;
    TRY(broker_log_range(task->verify->broker, audit->changelog, audit->partition, &start, &end,
                         error));
    if (task->ended && task->end >= end) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_OTHER,
                     "changelog %s partition %" PRId32 " cannot be read to its end: a transaction "
                     "is open, or the broker is slow; verify it again",
                     audit->changelog, audit->partition);
}

/* Reads up to the end, and at least up to the commit marker `wanted`. A log that keeps growing may
   show no end, so after BUSY_MS any marker at or after the offset `target` ends the read. */
static enum status read_on(struct verify_task *task, uint64_t wanted, int64_t target,
                           struct error *error)
{
    int64_t began_ms = clock_system_ms();
    int64_t moved_ms = began_ms;
    for (uint64_t polls = 1; !task->ended || task->newest < wanted; polls++) {
        struct consumer_event event = {.kind = CONSUMER_NOTHING};
        enum status status = consumer_poll(task->verify->consumer, WAIT_MS, &event, error);
        TRY(status == STATUS_RETRY ? STATUS_OK : status);
        event.kind = status == STATUS_RETRY ? CONSUMER_NOTHING : event.kind;
        TRY(take_event(task, &event, error));
        bool idle = event.kind != CONSUMER_RECORD;
        int64_t now_ms = clock_system_ms();
        moved_ms = idle ? moved_ms : now_ms;
        if ((idle || polls % STOP_CHECK_RECORDS == 0) && is_stopped(task->verify)) {
            return error_set(error, STATUS_FATAL, ERROR_STOPPED, "stopped before all was read");
        }
        if (!idle && task->unmarked == 0 && task->newest >= wanted && event.offset >= target &&
            now_ms - began_ms > BUSY_MS) {
            return STATUS_OK;
        }
        if (now_ms - moved_ms > (task->ended ? MISSING_MS : ANSWER_MS)) {
            return check_hidden(task, error);
        }
    }
    return STATUS_OK;
}

/* A changelog that does not exist counts as empty. */
static enum status read_changelog(struct verify_task *task, struct error *error)
{
    struct broker_topic facts = {0};
    struct broker *broker = task->verify->broker;
    int64_t start = 0;
    int64_t end = 0;
    enum status status = broker_topic_get(broker, task->audit.changelog, &facts, error);
    task->ended = status == STATUS_NOT_FOUND || facts.partition_count <= task->audit.partition;
    if (status != STATUS_OK || task->ended) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    TRY(broker_log_range(broker, task->audit.changelog, task->audit.partition, &start, &end,
                         error));
    const struct consumer_assignment assignment = {
        .topic = task->audit.changelog, .partition = task->audit.partition, .offset = start};
    TRY(consumer_assign(task->verify->consumer, &assignment, 1, error));
    return read_on(task, 0, end, error);
}

/* ---- Committed offsets ---- */

/* Waits for offsets of the commit marker `wanted` or a later one, because the coordinator may write
   a transaction's control record to the changelog before the one to __consumer_offsets. */
static enum status fetch_offsets(struct verify_task *task, uint64_t wanted, struct error *error)
{
    struct verify *verify = task->verify;
    const char *application = verify->program->config->application;
    AUTO_FREE struct broker_offset *offsets = memory_allocate(task->input_count * sizeof *offsets);
    int64_t until_ms = clock_system_ms() + ANSWER_MS;
    enum status status;
    bool again;
    do {
        task->reset = false;
        for (size_t i = 0; i < task->input_count; i++) {
            offsets[i] = (struct broker_offset){task->inputs[i].topic, task->inputs[i].partition,
                                                BROKER_NO_OFFSET, ""};
        }
        status = broker_committed_unstable(verify->broker, application, offsets, task->input_count,
                                           MISSING_MS, error);
        again = status == STATUS_RETRY;
        for (size_t i = 0; i < task->input_count && status == STATUS_OK; i++) {
            struct offset_metadata *metadata = &task->inputs[i].metadata;
            task->inputs[i].committed = offsets[i].offset;
            metadata_read(metadata, offsets[i].metadata, application);
            TRY(metadata->importing ? metadata_refuse_import(error) : STATUS_OK);
            task->reset = task->reset || metadata->reset;
            again = again || (metadata->sequence > 0 && (uint64_t)metadata->sequence < wanted);
        }
        again = again && clock_system_ms() < until_ms && !is_stopped(verify);
        if (again) {
            clock_sleep_ms(clock_system(), WAIT_MS / 2);
        }
    } while (again);
    return verify->stopped ? error_set(error, STATUS_FATAL, ERROR_STOPPED, "stopped") : status;
}

/* ---- The checks ---- */

static enum status decode(struct verify_task *task, const struct verify_marker *kept,
                          struct commit_marker *marker, struct error *error)
{
    return marker_decode((struct bytes){kept->value.data, kept->value.size}, &task->arena, marker,
                         error);
}

/* The commit marker that the offsets name. If they name an outdated or unknown one, they are
   compared with the newest. */
static const struct verify_marker *committed_marker(const struct verify_task *task)
{
    int64_t sequence = task->inputs[0].metadata.sequence;
    if (sequence > 0 && (uint64_t)sequence >= task->newest_at_fetch) {
        const struct verify_marker *kept = &task->markers[sequence % CHANGELOG_MARKERS];
        if (kept->sequence == (uint64_t)sequence) {
            return kept;
        }
    }
    return &task->markers[task->newest % CHANGELOG_MARKERS];
}

static enum status check_offsets(struct verify_task *task, struct error *error)
{
    char why[320];
    struct commit_marker marker;
    bool any = task->newest > 0;
    TRY(any ? decode(task, committed_marker(task), &marker, error) : STATUS_OK);
    const struct audit_state state = {
        .application = task->verify->program->config->application,
        .changelog = task->audit.changelog,
        .marker = any ? &marker : NULL,
        .inputs = task->inputs,
        .input_count = task->input_count,
    };
    if (audit_differs(&state, why, sizeof why)) {
        add_difference(task, "%s", why);
    }
    return STATUS_OK;
}

static void check_marker_order(struct verify_task *task, const struct commit_marker *older,
                               const struct commit_marker *newer)
{
    for (uint32_t i = 0; i < older->offset_count; i++) {
        const struct marker_offset *from = &older->offsets[i];
        const struct marker_offset *to = marker_find(newer, from->topic, from->partition);
        if (to != NULL && marker_offset_compare(to, from->offset, from->done) < 0) {
            add_difference(task,
                           "transaction %" PRIu64 " went back in topic %s partition %" PRId32
                           " from offset %" PRId64 " to %" PRId64,
                           newer->sequence, from->topic, from->partition, from->offset, to->offset);
        }
    }
}

/* Goes back from the newest commit marker, as far as the sequence has no gap and no reset. */
static enum status check_markers(struct verify_task *task, struct error *error)
{
    uint64_t sequence = task->newest;
    const struct verify_marker *kept = &task->markers[sequence % CHANGELOG_MARKERS];
    TRY(decode(task, kept, &task->last, error));
    task->first = task->last;
    for (;;) {
        task->transactions += 1;
        task->since_ms = kept->timestamp_ms;
        const struct verify_marker *before = &task->markers[--sequence % CHANGELOG_MARKERS];
        if (kept->begins || sequence == 0 || before->sequence != sequence) {
            return STATUS_OK;
        }
        struct commit_marker older;
        TRY(decode(task, before, &older, error));
        check_marker_order(task, &older, &task->first);
        task->first = older;
        kept = before;
    }
}

static enum status check_task(struct verify_task *task, struct error *error)
{
    struct audit *audit = &task->audit;
    audit_end(audit);
    if (!audit->torn && task->ended && task->unmarked > 0) {
        audit->torn =
            audit_note(audit->why, sizeof audit->why,
                       "changelog %s partition %" PRId32
                       ": what lies after its last commit marker, up to offset %" PRId64
                       ", belongs to no transaction: does something else write to this topic?",
                       audit->changelog, audit->partition, audit->last_offset);
    }
    if (audit->torn) {
        add_difference(task, "%s", audit->why);
    }
    TRY(audit->markers > 0 ? check_markers(task, error) : STATUS_OK);
    if (marker_is_partial(&task->last) && audit->markers > 0) {
        return error_set(error, STATUS_FATAL, ERROR_OTHER,
                         "its state is being replaced; verify it again when it runs");
    }
    if (task->reset && task->difference_count == 0) {
        task->fresh = true; /* The next start empties the state. */
        return STATUS_OK;
    }
    TRY(check_offsets(task, error));
    task->fresh = audit->markers == 0 && task->difference_count == 0;
    return audit->markers > 0 ? compare_store(task, error) : STATUS_OK;
}

enum status verify_task_run(struct verify_task *task, struct error *error)
{
    ensure(task->audit.markers == 0 && task->input_count > 0);
    TRY(fetch_offsets(task, 0, error));
    TRY(open_store(task, error));
    TRY(read_changelog(task, error));
    enum status status = snapshot_store(task, error);
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    task->newest_at_fetch = task->newest;
    TRY(fetch_offsets(task, task->newest, error));
    if (task->audit.markers > 0) {
        int64_t wanted =
            larger(task->inputs[0].metadata.sequence, (int64_t)task->store.marker.sequence);
        TRY(read_on(task, (uint64_t)wanted, 0, error));
    }
    return check_task(task, error);
}

struct verify_task *verify_task_create(struct verify *verify, uint32_t sub_topology,
                                       int32_t partition)
{
    struct verify_task *task = memory_allocate(sizeof *task);
    const struct graph *graph = verify->program->graph;
    const struct graph_sub_topology *sub = &graph->sub_topologies[sub_topology];
    ensure(sub->stateful);
    task->verify = verify;
    task->task = task_create(verify->program, sub_topology, partition, NULL, NULL);
    task->inputs = memory_allocate(sub->input_count * sizeof *task->inputs);
    for (uint32_t i = 0; i < sub->input_count; i++) {
        if (partition < verify->topics[sub->inputs[i]].partition_count) {
            task->inputs[task->input_count++] =
                (struct input){.topic = graph->topics[sub->inputs[i]].name, .partition = partition};
        }
    }
    arena_init(&task->arena, 0);
    audit_init(&task->audit, sub->changelog, partition);
    return task;
}

void verify_task_destroy(struct verify_task *task)
{
    for (size_t i = 0; i < CHANGELOG_MARKERS; i++) {
        buffer_finish(&task->markers[i].value);
    }
    for (size_t i = 0; i < VERIFY_LISTED; i++) {
        free(task->differences[i]);
    }
    buffer_finish(&task->store.change);
    sorted_load_destroy(task->store.load);
    store_close(task->store.store);
    free(task->store.path);
    task_destroy(task->task);
    arena_finish(&task->arena);
    free(task->inputs);
    free(task);
}

/* ---- All tasks ---- */

/* The tasks of a lost state look new, or do not exist. */
static enum status check_lost_states(const struct verify *verify, struct error *error)
{
    const struct graph *graph = verify->program->graph;
    const struct admin admin = {verify->program, verify->broker, clock_system()};
    struct lost_state_search search = {graph, verify->broker, verify->topics};
    AUTO(arena_finish) struct arena arena = {0};
    arena_init(&arena, 0);
    if (graph->sub_topology_count > 1) {
        TRY_PATIENTLY(&admin,
                      broker_group_offsets(verify->broker, graph->config->application, &arena,
                                           &search.offsets, &search.offset_count, error));
    }
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        TRY(lost_state_check(&search, &graph->sub_topologies[s], error));
    }
    return STATUS_OK;
}

enum status verify_open(struct verify *verify, const struct program *program, struct broker *broker,
                        bool (*stop_asked)(void), struct error *error)
{
    const struct graph *graph = program->graph;
    *verify = (struct verify){.program = program, .broker = broker, .stop_asked = stop_asked};
    verify->topics = memory_allocate(graph->topic_count * sizeof *verify->topics);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        struct broker_topic facts = {0};
        const struct graph_topic *topic = &graph->topics[t];
        if (!graph_is_input(topic) && topic->role != TOPIC_OUTLET &&
            topic->role != TOPIC_CHANGELOG) {
            continue;
        }
        enum status status = broker_topic_get(broker, topic->name, &facts, error);
        verify->topics[t].missing = status == STATUS_NOT_FOUND;
        if (status != STATUS_NOT_FOUND) {
            TRY(status);
            /* Wrong settings may have cost input records. */
            TRY(prepare_check_settings(program->config, topic, &facts, error));
            verify->topics[t].partition_count = facts.partition_count;
        }
    }
    TRY(check_lost_states(verify, error));
    return consumer_open(broker, &(struct consumer_options){0}, &verify->consumer, error);
}

void verify_close(struct verify *verify)
{
    consumer_close(verify->consumer);
    if (verify->scratch != NULL) {
        (void)rmdir(verify->scratch);
    }
    free(verify->scratch);
    free(verify->topics);
}

int32_t verify_task_count(const struct verify *verify, uint32_t sub_topology)
{
    const struct graph_sub_topology *sub = &verify->program->graph->sub_topologies[sub_topology];
    return verify->topics[prepare_largest_input(verify->topics, sub)].partition_count;
}
