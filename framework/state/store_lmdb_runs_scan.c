/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scans a table that has sorted runs (store_lmdb_runs.h). A *holder* is one of its runs, or its
 * tree. A *merged scan* has an *input* for each holder, which is a cursor with its next key. It
 * returns the first of these keys, and marks each input that has this key as `taken`. The next call
 * advances those inputs.
 *
 * The inputs stand one key ahead, so a write in front of the table's cursor makes all of them seek
 * again. A write to a key that the cursor has passed, which is the usual case, does not.
 */
#include "base/try.h"
#include "state/store_lmdb_runs.h"

/* Makes a bound within the run of that number. The bound may be longer than any key of a run. */
static struct bytes run_bound(struct buffer *out, uint64_t number, struct bytes bound)
{
    struct run_key space;
    out->size = 0;
    buffer_append(out, run_key(&space, number, (struct bytes){0}).data, RUN_NUMBER_SIZE);
    buffer_append(out, bound.data, bound.size);
    return (struct bytes){out->data, out->size};
}

struct merged_scan *merged_scan_open(struct lmdb_table *table, int first, int end,
                                     struct bytes from, struct bytes to, bool reverse)
{
    struct merged_scan *scan =
        memory_allocate(sizeof *scan + (size_t)(end - first) * sizeof *scan->inputs);
    AUTO(buffer_finish) struct buffer lower = {0};
    AUTO(buffer_finish) struct buffer upper = {0};
    uint32_t flags = reverse ? STORE_REVERSE : 0;
    scan->reverse = reverse;
    for (int holder = first; holder < end; holder++) {
        struct run_input *input = &scan->inputs[scan->count++];
        input->taken = true;
        if (holder == HOLDER_TREE) {
            input->cursor = lmdb_tree_scan(&table->base, from, to, flags);
            continue;
        }
        const struct run *run = &table->runs->items[holder];
        input->number_size = RUN_NUMBER_SIZE;
        input->cursor =
            lmdb_tree_scan(run_database(table, run), run_bound(&lower, run->number, from),
                           run_bound(&upper, run->number + (to.data == NULL), to), flags);
    }
    return scan;
}

void merged_scan_close(struct merged_scan **scan)
{
    for (int i = 0; *scan != NULL && i < (*scan)->count; i++) {
        lmdb_tree_cursor_close((*scan)->inputs[i].cursor);
    }
    free(*scan);
    *scan = NULL;
}

static enum status advance(struct run_input *input, struct error *error)
{
    struct bytes key = {0};
    struct bytes value;
    enum status status = lmdb_tree_next(input->cursor, &key, &value, error);
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    if (status == STATUS_OK && input->number_size > 0) {
        if (key.size <= RUN_NUMBER_SIZE || key.size > LMDB_SEGMENT ||
            value.size > RUN_ENTRY_LIMIT) {
            return lmdb_failed((struct lmdb_store *)input->cursor->store, MDB_CORRUPTED, "scanning",
                               error);
        }
        key = (struct bytes){(const char *)key.data + RUN_NUMBER_SIZE, key.size - RUN_NUMBER_SIZE};
    }
    input->key = key;
    input->taken = false;
    return STATUS_OK;
}

enum status merged_scan_next(struct merged_scan *scan, struct bytes *key, struct bytes *value,
                             struct error *error)
{
    /* These are the first and the last of the inputs that stand on the next key. */
    struct run_input *oldest = NULL;
    struct run_input *newest = NULL;
    for (struct run_input *input = scan->inputs; input < scan->inputs + scan->count; input++) {
        if (input->taken) {
            TRY(advance(input, error));
        }
        if (input->key.data == NULL) {
            continue;
        }
        int order = newest == NULL  ? -1
                    : scan->reverse ? bytes_compare(newest->key, input->key)
                                    : bytes_compare(input->key, newest->key);
        oldest = order < 0 ? input : oldest;
        newest = order <= 0 ? input : newest;
    }
    if (newest == NULL) {
        return STATUS_NOT_FOUND;
    }
    *key = newest->key;
    for (struct run_input *input = oldest; input <= newest; input++) {
        input->taken = input == newest || bytes_equal(input->key, *key);
        input->taken_count += input->taken;
    }
    return value == NULL ? STATUS_OK : lmdb_tree_value(newest->cursor, value, error);
}

/* ---- The cursors of store.h ---- */

enum status lmdb_scan(struct store_table *base, struct bytes from, struct bytes to, uint32_t flags,
                      struct store_cursor **cursor, struct error *error)
{
    (void)error;
    ((struct lmdb_table *)base)->usage.current.scans++;
    *cursor = lmdb_tree_scan(base, from, to, flags);
    return STATUS_OK;
}

static struct bytes view_of(const struct buffer *buffer)
{
    return (struct bytes){buffer->size == 0 ? (const void *)"" : buffer->data, buffer->size};
}

/* Opens the inputs for the part of its range that the cursor has not returned yet. */
static void seek(struct lmdb_cursor *cursor)
{
    struct lmdb_table *table = cursor->table;
    struct bytes from = view_of(&cursor->from);
    struct bytes to = cursor->to_open ? (struct bytes){0} : view_of(&cursor->to);
    if (cursor->started && cursor->reverse) {
        to = view_of(&cursor->last);
    } else if (cursor->started) { /* The next larger key has a zero byte more. */
        from = (struct bytes){buffer_text(&cursor->last), cursor->last.size + 1};
    }
    merged_scan_close(&cursor->merged);
    cursor->merged =
        merged_scan_open(table, HOLDER_TREE, table->runs->count, from, to, cursor->reverse);
    cursor->runs_version = lmdb_store_of(table)->runs_version;
}

enum status lmdb_next(struct store_cursor *base, struct bytes *key, struct bytes *value,
                      struct error *error)
{
    struct lmdb_cursor *cursor = (struct lmdb_cursor *)base;
    struct lmdb_store *store = lmdb_store_of(cursor->table);
    TRY(lmdb_manifest_require(store, error));
    if (cursor->table->runs == NULL || cursor->ended) {
        return lmdb_tree_next(base, key, value, error);
    }
    if (cursor->merged == NULL || cursor->runs_version != store->runs_version) {
        seek(cursor);
    }
    enum status status = merged_scan_next(cursor->merged, key, value, error);
    cursor->ended = status == STATUS_NOT_FOUND;
    TRY(status);
    if (store->write != NULL) { /* A write to another table may move the entry. */
        lmdb_long_release(&cursor->held);
        lmdb_hold(&cursor->held, value);
    }
    cursor->last.size = 0;
    buffer_append(&cursor->last, key->data, key->size);
    cursor->started = true;
    cursor->on_direct = false;
    *key = view_of(&cursor->last);
    return STATUS_OK;
}

void lmdb_cursors_note_write(const struct lmdb_table *table, struct bytes key)
{
    for (struct lmdb_cursor *cursor = lmdb_store_of(table)->cursors; cursor != NULL;
         cursor = cursor->next) {
        if (cursor->merged != NULL && cursor->table == table) {
            int order = bytes_compare(key, view_of(&cursor->last));
            if (!cursor->started || (cursor->reverse ? order < 0 : order > 0)) {
                merged_scan_close(&cursor->merged);
            }
        }
    }
}

void lmdb_cursor_close(struct store_cursor *base)
{
    struct lmdb_cursor *cursor = (struct lmdb_cursor *)base;
    if (cursor->merged != NULL) {
        merged_scan_close(&cursor->merged);
    }
    lmdb_tree_cursor_close(base);
}
