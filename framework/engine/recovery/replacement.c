/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/replacement.h"

#include "task/time/timer.h"

#include <stdlib.h>

enum { STEP_KEYS = 10000, STEP_SIZE = 4 << 20, STEP_COMPARED = 100000 };

struct replacement {
    struct task *task;
    size_t step_keys;
    struct store *kept;          /* NULL: the empty state */
    struct store_table **tables; /* of the kept store, as task->tables; NULL where it lacks one */
    struct commit_marker marker;
    struct arena arena; /* holds the marker */
    uint32_t table;     /* which is compared next, */
    struct buffer from; /* and from which key on */
};

/* One side of the comparison. */
struct side {
    struct store_cursor *cursor; /* NULL: there is no such table */
    struct bytes key, value;     /* key.data is NULL at the end */
    struct buffer *copy;         /* for the task's own store, where a write ends all views */
};

struct replacement *replacement_empty(const struct environment *env, struct task *task)
{
    struct replacement *replacement = memory_allocate(sizeof *replacement);
    replacement->task = task;
    replacement->step_keys =
        env->options.restore_batch > 0 ? (size_t)env->options.restore_batch : STEP_KEYS;
    replacement->tables = memory_allocate(task->table_count * sizeof(struct store_table *));
    arena_init(&replacement->arena, 0);
    return replacement;
}

void replacement_destroy(struct replacement *replacement)
{
    if (replacement != NULL) {
        store_close(replacement->kept);
        arena_finish(&replacement->arena);
        buffer_finish(&replacement->from);
        free((void *)replacement->tables);
        free(replacement);
    }
}

static enum status open_kept(const struct environment *env, struct replacement *replacement,
                             const char *path, struct error *error)
{
    const struct store_options options = {.read_only = true};
    struct store_position position;
    TRY(env->options.store_open(path, &options, &replacement->kept, error));
    TRY(checkpoint_read(replacement->kept, &replacement->arena, &position, &replacement->marker,
                        error));
    if (position.marker.data == NULL) {
        return STATUS_NOT_FOUND;
    }
    for (uint32_t t = 0; t < replacement->task->table_count; t++) {
        enum status status = store_table_open(replacement->kept, replacement->task->tables[t].name,
                                              &replacement->tables[t], error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    }
    return STATUS_OK;
}

enum status replacement_open(const struct environment *env, struct task *task,
                             struct directory *directory, struct replacement **replacement,
                             struct error *error)
{
    AUTO_FREE char *path = directory_kept(directory);
    *replacement = replacement_empty(env, task);
    enum status status =
        path == NULL ? STATUS_NOT_FOUND : open_kept(env, *replacement, path, error);
    if (status != STATUS_OK) {
        replacement_destroy(*replacement);
        *replacement = NULL;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

const struct commit_marker *replacement_marker(const struct replacement *replacement)
{
    return replacement == NULL || replacement->kept == NULL ? NULL : &replacement->marker;
}

bool replacement_is_before_import(const struct replacement *replacement,
                                  const struct commit_marker *present)
{
    const struct commit_marker *kept = replacement_marker(replacement);
    return kept != NULL && marker_is_imported(present) &&
           memcmp(present->incarnation, kept->incarnation, sizeof kept->incarnation) != 0;
}

enum status replacement_count_keys(const struct replacement *replacement, uint64_t *keys,
                                   struct error *error)
{
    *keys = 0;
    for (uint32_t t = OWN_TABLES; t < replacement->task->table_count; t++) {
        uint64_t count = 0;
        if (replacement->tables[t] != NULL) {
            TRY(store_count(replacement->tables[t], &count, error));
        }
        *keys += count;
    }
    return STATUS_OK;
}

static enum status advance(struct side *side, struct error *error)
{
    enum status status = side->cursor == NULL
                             ? STATUS_NOT_FOUND
                             : store_next(side->cursor, &side->key, &side->value, error);
    if (status != STATUS_OK) {
        side->key = (struct bytes){0};
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (side->copy != NULL) {
        side->copy->size = 0;
        buffer_append(side->copy, side->key.data, side->key.size);
        buffer_append(side->copy, side->value.data, side->value.size);
        side->key.data = side->copy->data;
        side->value.data = side->copy->data + side->key.size;
    }
    return STATUS_OK;
}

/* Writes what differs in the present table. If the step is full first, it sets `from`. */
static enum status merge(struct replacement *replacement, struct side *kept, struct side *own,
                         struct error *error)
{
    struct task *task = replacement->task;
    uint32_t table = replacement->table;
    struct bytes from = {replacement->from.size == 0 ? NULL : replacement->from.data,
                         replacement->from.size};
    TRY(store_scan(task->tables[table].table, from, (struct bytes){0}, 0, &own->cursor, error));
    if (replacement->tables[table] != NULL) {
        TRY(store_scan(replacement->tables[table], from, (struct bytes){0}, 0, &kept->cursor,
                       error));
    }
    replacement->from.size = 0;
    TRY(advance(kept, error));
    TRY(advance(own, error));
    for (int i = 0; kept->key.data != NULL || own->key.data != NULL; i++) {
        /* Below 0 only the kept store has the next key, and above 0 only the task's own. */
        int order = kept->key.data == NULL  ? 1
                    : own->key.data == NULL ? -1
                                            : bytes_compare(kept->key, own->key);
        struct bytes key = order <= 0 ? kept->key : own->key;
        if (i == STEP_COMPARED || task->changes.count >= replacement->step_keys ||
            task->changes.arena.total >= STEP_SIZE) {
            buffer_append(&replacement->from, key.data, key.size);
            return STATUS_OK;
        }
        /* After a reset the data of removed nodes may stay, and so must their formats. */
        bool stays = replacement->kept == NULL && table == FORMAT_TABLE && !task_is_time_bound(key);
        if (!stays && (order != 0 || !bytes_equal(kept->value, own->value))) {
            TRY(task_put(task, table, key, order > 0 ? (struct bytes){0} : kept->value, error));
        }
        TRY(order >= 0 ? advance(own, error) : STATUS_OK);
        TRY(order <= 0 ? advance(kept, error) : STATUS_OK);
    }
    return STATUS_OK;
}

enum status replacement_step(struct replacement *replacement, bool *done, struct error *error)
{
    struct task *task = replacement->task;
    TRY(task_begin_writing(task, error));
    for (; replacement->table < task->table_count; replacement->table++) {
        AUTO(buffer_finish) struct buffer copy = {0};
        struct side kept = {0};
        struct side own = {.copy = &copy};
        enum status status = merge(replacement, &kept, &own, error);
        store_cursor_close(kept.cursor);
        store_cursor_close(own.cursor);
        if (status != STATUS_OK || replacement->from.size > 0) {
            return status;
        }
    }
    checkpoint_load_watermarks(task, replacement_marker(replacement));
    task_forget_timers(task);
    *done = true;
    return STATUS_OK;
}
