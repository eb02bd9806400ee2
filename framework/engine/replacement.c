/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replacement: how the state of a task, and its changelog with it, becomes that of a store which
 * was kept aside, or the empty one.
 *
 * Invariants
 *  E1. It is done by transactions of limited size, before the task runs. Each writes the keys that
 *      still differ, so a death in the middle goes on.
 *  E2. The stamps of all but the last one name no offsets: a state that is half replaced is never
 *      taken for a whole one.
 *  E3. Meanwhile the metadata of the committed offsets name the state that belongs to them
 *      (owner.h): the stamp of the kept store, or the empty state; those of a reset stay.
 *  E4. The kept store is only read. It is deleted like all that was moved aside (selfcheck.c).
 */
#include "base/log.h"
#include "engine/parts.h"
#include "task/timer.h"

#include <stdlib.h>
#include <string.h>

enum { STEP_KEYS = 10000, STEP_SIZE = 4 << 20, STEP_COMPARED = 100000 }; /* of a transaction */

struct replacement {
    struct store *kept;          /* NULL: the empty state */
    struct store_table **tables; /* of the kept store, as task->tables; NULL: it lacks this one */
    struct arena arena;          /* holds the stamp */
    struct stamp stamp;          /* the last one of the kept store */
    size_t step_keys;            /* that a transaction writes */
    uint32_t table;              /* which is compared now */
    struct buffer next;          /* from which key on */
    bool done;
};

/** The next entry of one side. */
struct entry {
    struct store_cursor *cursor; /* NULL: there is no such table */
    struct bytes key, value;     /* key.data NULL: there is none left */
    struct buffer copy;          /* holds both, for the task's own side: a write ends its views */
};

static struct replacement *make(struct store *kept)
{
    struct replacement *replacement = memory_allocate(sizeof *replacement);
    replacement->kept = kept;
    arena_init(&replacement->arena, 0);
    ensure(!replacement->done);
    return replacement;
}

struct replacement *replacement_empty(void)
{
    return make(NULL);
}

void replacement_end(struct replacement *replacement)
{
    if (replacement == NULL) {
        return;
    }
    store_close(replacement->kept);
    arena_finish(&replacement->arena);
    buffer_finish(&replacement->next);
    free(replacement->tables);
    free(replacement);
}

static enum status read_stamp(struct replacement *replacement, struct error *error)
{
    ensure(replacement->kept != NULL);
    struct bytes value;
    struct position position;
    enum status status = store_meta_get(replacement->kept, "position", &value, error);
    status = status == STATUS_OK ? position_decode(value, &position, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    return position.stamp.data == NULL
               ? STATUS_NOT_FOUND
               : stamp_decode(position.stamp, &replacement->arena, &replacement->stamp, error);
}

enum status replacement_open(struct worker *worker, struct grant *grant, struct replacement **out,
                             struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->directory != NULL && task->table_count > 0);
    char *path = directory_kept(grant->directory);
    *out = NULL;
    if (path == NULL) {
        return STATUS_NOT_FOUND;
    }
    const struct store_options options = {.read_only = true};
    struct store *kept = NULL;
    enum status status = worker->options.store_open(path, &options, &kept, error);
    free(path);
    if (status != STATUS_OK) {
        return status;
    }
    struct replacement *replacement = make(kept);
    replacement->tables = memory_allocate(task->table_count * sizeof(struct store_table *));
    status = read_stamp(replacement, error);
    for (uint32_t t = 0; t < task->table_count && status == STATUS_OK; t++) {
        status = store_table_open(kept, task->tables[t].name, &replacement->tables[t], error);
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (status != STATUS_OK) {
        replacement_end(replacement);
        return status;
    }
    *out = replacement;
    return STATUS_OK;
}

const struct stamp *replacement_stamp(const struct replacement *replacement)
{
    return replacement == NULL || replacement->kept == NULL ? NULL : &replacement->stamp;
}

bool replacement_done(const struct replacement *replacement)
{
    return replacement == NULL || replacement->done;
}

int64_t replacement_sequence(const struct replacement *replacement)
{
    ensure(!replacement_done(replacement));
    return replacement->kept == NULL ? OWNER_EMPTY_STATE : (int64_t)replacement->stamp.sequence;
}

enum status replacement_keys(const struct task *task, const struct replacement *replacement,
                             uint64_t *keys, struct error *error)
{
    ensure(replacement->kept != NULL);
    *keys = 0;
    for (uint32_t t = 0; t < task->table_count; t++) {
        uint64_t count = 0;
        if (task->tables[t].name[0] == '.' || replacement->tables[t] == NULL) {
            continue; /* Leat's own */
        }
        enum status status = store_count(replacement->tables[t], &count, error);
        if (status != STATUS_OK) {
            return status;
        }
        *keys += count;
    }
    return STATUS_OK;
}

/* ---- A step ---- */

static enum status next_entry(struct entry *entry, struct error *error)
{
    ensure(entry->cursor == NULL || entry->cursor->store != NULL);
    enum status status = entry->cursor == NULL
                             ? STATUS_NOT_FOUND
                             : store_next(entry->cursor, &entry->key, &entry->value, error);
    if (status == STATUS_NOT_FOUND) {
        entry->key = (struct bytes){0};
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status next_own(struct entry *own, struct error *error)
{
    enum status status = next_entry(own, error);
    if (status == STATUS_OK && own->key.data != NULL) {
        own->copy.size = 0;
        buffer_append(&own->copy, own->key.data, own->key.size);
        buffer_append(&own->copy, own->value.data, own->value.size);
        own->key.data = own->copy.data;
        own->value.data = own->copy.data + own->key.size;
    }
    return status;
}

/* Below 0 only the kept store has the next key, above 0 only the task's own. */
static int compare(const struct entry *kept, const struct entry *own)
{
    ensure(kept->key.data != NULL || own->key.data != NULL);
    if (kept->key.data == NULL || own->key.data == NULL) {
        return kept->key.data == NULL ? 1 : -1;
    }
    return bytes_compare(kept->key, own->key);
}

/* Writes what differs, in order of the keys. When the step is full, `next` says where to go on. */
static enum status walk(struct grant *grant, struct entry *kept, struct entry *own,
                        struct error *error)
{
    struct task *task = grant->task;
    struct replacement *replacement = grant->replacement;
    enum status status = next_entry(kept, error);
    status = status == STATUS_OK ? next_own(own, error) : status;
    for (int i = 0; status == STATUS_OK && (kept->key.data != NULL || own->key.data != NULL); i++) {
        int order = compare(kept, own);
        if (i == STEP_COMPARED || task->changes.count >= replacement->step_keys ||
            task->changes.arena.total >= STEP_SIZE) {
            struct bytes next = order <= 0 ? kept->key : own->key;
            buffer_append(&replacement->next, next.data, next.size);
            return STATUS_OK;
        }
        enum status written = STATUS_OK;
        if (order > 0) {
            written = task_write(task, replacement->table, own->key, (struct bytes){0});
        } else if (order < 0 || !bytes_equal(kept->value, own->value)) {
            written = task_write(task, replacement->table, kept->key, kept->value);
        }
        if (written != STATUS_OK) {
            *error = task->failure;
            return written;
        }
        status = order >= 0 ? next_own(own, error) : STATUS_OK;
        status = status == STATUS_OK && order <= 0 ? next_entry(kept, error) : status;
    }
    return status;
}

static enum status compare_table(struct grant *grant, struct error *error)
{
    struct replacement *replacement = grant->replacement;
    ensure(replacement->table < grant->task->table_count);
    struct bytes from = {replacement->next.size == 0 ? NULL : replacement->next.data,
                         replacement->next.size};
    struct entry kept = {0};
    struct entry own = {0};
    enum status status = store_scan(grant->task->tables[replacement->table].table, from,
                                    (struct bytes){0}, 0, &own.cursor, error);
    if (status == STATUS_OK && replacement->kept != NULL &&
        replacement->tables[replacement->table] != NULL) {
        status = store_scan(replacement->tables[replacement->table], from, (struct bytes){0}, 0,
                            &kept.cursor, error);
    }
    replacement->next.size = 0;
    status = status == STATUS_OK ? walk(grant, &kept, &own, error) : status;
    store_cursor_close(kept.cursor);
    store_cursor_close(own.cursor);
    buffer_finish(&own.copy);
    return status;
}

enum status replacement_step(struct worker *worker, struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    struct replacement *replacement = grant->replacement;
    ensure(!replacement_done(replacement) && grant->touched);
    int64_t limit = worker->options.restore_batch;
    replacement->step_keys = limit > 0 ? (size_t)limit : STEP_KEYS;
    enum status status = task_begin_writing(task, error);
    while (status == STATUS_OK && replacement->table < task->table_count) {
        if (replacement->kept == NULL && replacement->table == FORMAT_TABLE) {
            replacement->table +=
                1; /* the data of nodes that are gone stay, and so do their formats */
            continue;
        }
        status = compare_table(grant, error);
        if (status != STATUS_OK || replacement->next.size > 0) {
            return status; /* the rest comes in the next transaction */
        }
        replacement->table += 1;
    }
    if (status == STATUS_OK) {
        grant_load_watermarks(grant, replacement->kept == NULL ? NULL : &replacement->stamp);
        task_forget_timers(task);
        replacement->done = true;
    }
    return status;
}
