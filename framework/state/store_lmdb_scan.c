/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scans a table's own database. The position of a scan is the key that it has returned last.
 * Usually its MDB_cursor still stands on that key. After a write to the table, after a long key,
 * and in another transaction, the scan seeks that key again.
 */
#include "state/store_lmdb.h"

#include <stdlib.h>

/* Returns a scan that has not begun. Operators scan for each record, so the memory and the
   MDB_cursors of a closed scan are used again. */
static struct lmdb_cursor *make_cursor(struct lmdb_table *table)
{
    struct lmdb_cursor *idle = table->idle;
    struct lmdb_cursor *made = idle == NULL ? memory_allocate(sizeof *made) : idle;
    table->idle = NULL;
    made->base.store = table->base.store;
    made->table = table;
    made->started = made->ended = made->on_direct = false;
    made->from.size = made->to.size = made->last.size = made->work.size = 0;
    made->returned = 0;
    made->previous = NULL;
    return made;
}

struct store_cursor *lmdb_tree_scan(struct store_table *base, struct bytes from, struct bytes to,
                                    uint32_t flags)
{
    struct lmdb_store *store = (struct lmdb_store *)base->store;
    ensure((flags & ~(uint32_t)(STORE_REVERSE | STORE_PREFIX)) == 0);
    struct lmdb_cursor *made = make_cursor((struct lmdb_table *)base);
    made->reverse = (flags & STORE_REVERSE) != 0;
    made->from_open = from.data == NULL || from.size == 0;
    buffer_append(&made->from, from.data, from.data == NULL ? 0 : from.size);
    if ((flags & STORE_PREFIX) != 0) {
        made->to_open = !buffer_append_after(&made->to, from);
    } else {
        made->to_open = to.data == NULL;
        buffer_append(&made->to, to.data, to.data == NULL ? 0 : to.size);
    }
    made->next = store->cursors;
    if (made->next != NULL) {
        made->next->previous = made;
    }
    store->cursors = made;
    return &made->base;
}

static void close_inner(struct lmdb_cursor *cursor)
{
    ensure(cursor->deep == NULL || cursor->top != NULL);
    if (cursor->top != NULL) {
        mdb_cursor_close(cursor->top);
    }
    if (cursor->deep != NULL) {
        mdb_cursor_close(cursor->deep);
    }
    cursor->top = NULL;
    cursor->deep = NULL;
    cursor->on_direct = false;
}

void lmdb_cursors_detach(struct lmdb_store *store)
{
    for (struct lmdb_cursor *cursor = store->cursors; cursor != NULL; cursor = cursor->next) {
        if (cursor->of_write) {
            close_inner(cursor);
        }
    }
    for (size_t i = 0; i < store->table_count; i++) {
        if (store->tables[i]->idle != NULL) {
            close_inner(store->tables[i]->idle);
        }
    }
}

/* Makes the two MDB_cursors usable in `txn`. Those of the reader are kept and renewed. */
static int attach(struct lmdb_cursor *cursor, MDB_txn *txn)
{
    struct lmdb_store *store = (struct lmdb_store *)cursor->base.store;
    bool of_write = txn == store->write;
    if (cursor->top != NULL && cursor->deep != NULL && cursor->of_write == of_write) {
        if (of_write || cursor->version == store->version) {
            return 0;
        }
        cursor->on_direct = false;
        int code = mdb_cursor_renew(txn, cursor->top);
        return code != 0 ? code : mdb_cursor_renew(txn, cursor->deep);
    }
    close_inner(cursor);
    cursor->of_write = of_write;
    int code = mdb_cursor_open(txn, cursor->table->dbi, &cursor->top);
    if (code != 0) {
        cursor->top = NULL;
        return code;
    }
    code = mdb_cursor_open(txn, store->deep, &cursor->deep);
    if (code != 0) {
        cursor->deep = NULL;
    }
    return code;
}

static bool stands_on_last(const struct lmdb_cursor *cursor)
{
    const struct lmdb_store *store = (struct lmdb_store *)cursor->base.store;
    return cursor->on_direct && cursor->writes == cursor->table->writes &&
           cursor->version == store->version;
}

/* Moves to the next key; puts it into cursor->work. */
static int advance(struct lmdb_cursor *cursor, MDB_val *value)
{
    bool reverse = cursor->reverse;
    if (!cursor->started) {
        const struct buffer *bound = reverse ? &cursor->to : &cursor->from;
        bool open = reverse ? cursor->to_open : cursor->from_open;
        return lmdb_long_seek(cursor, (struct bytes){bound->data, bound->size}, open, !reverse,
                              value);
    }
    if (stands_on_last(cursor)) {
        MDB_val key;
        int code = mdb_cursor_get(cursor->top, &key, value, reverse ? MDB_PREV : MDB_NEXT);
        return code == 0 ? lmdb_long_enter(cursor, key, value) : code;
    }
    return lmdb_long_seek(cursor, (struct bytes){cursor->last.data, cursor->last.size}, false,
                          false, value);
}

/* Whether the key lies beyond the bound that the walk runs towards. */
static bool beyond(const struct lmdb_cursor *cursor, struct bytes key)
{
    ensure(key.size > 0);
    if (cursor->reverse) {
        return !cursor->from_open &&
               bytes_compare(key, (struct bytes){cursor->from.data, cursor->from.size}) < 0;
    }
    return !cursor->to_open &&
           bytes_compare(key, (struct bytes){cursor->to.data, cursor->to.size}) >= 0;
}

/* A damaged page may have its keys out of order, and seeking by the last key would then loop for
   ever. */
static bool advanced(const struct lmdb_cursor *cursor, struct bytes key)
{
    ensure(key.size > 0);
    int order = bytes_compare(key, (struct bytes){cursor->last.data, cursor->last.size});
    return !cursor->started || (cursor->reverse ? order < 0 : order > 0);
}

enum status lmdb_tree_next(struct store_cursor *base, struct bytes *key, struct bytes *value,
                           struct error *error)
{
    struct lmdb_cursor *cursor = (struct lmdb_cursor *)base;
    struct lmdb_store *store = (struct lmdb_store *)base->store;
    ensure(cursor->table->base.store == base->store);
    if (cursor->ended) {
        return STATUS_NOT_FOUND;
    }
    MDB_txn *txn;
    MDB_val found = {0};
    int code = lmdb_read_begin(store, &txn);
    if (code == 0) {
        code = attach(cursor, txn);
        code = code != 0 ? code : advance(cursor, &found);
        cursor->writes = cursor->table->writes;
        cursor->version = store->version;
        lmdb_read_end(store);
    }
    struct bytes next = {cursor->work.data, cursor->work.size};
    if (code == 0 && !advanced(cursor, next)) {
        code = MDB_CORRUPTED;
    }
    if (code != 0 && code != MDB_NOTFOUND) {
        return lmdb_failed(store, code, "scanning", error);
    }
    if (code == MDB_NOTFOUND || beyond(cursor, next)) {
        cursor->ended = true;
        return STATUS_NOT_FOUND;
    }
    if (next.size > LMDB_SEGMENT && store->write != NULL) {
        lmdb_long_release(&cursor->held);
        lmdb_long_hold(&cursor->held, &found);
    }
    if (++cursor->returned % PREFETCH_EVERY == 0 && cursor->returned >= LONG_SCAN &&
        !cursor->reverse) {
        (void)lmdb_prefetch(cursor->table, next);
    }
    struct buffer old = cursor->last;
    cursor->last = cursor->work;
    cursor->work = old;
    cursor->started = true;
    *key = next;
    *value = (struct bytes){found.mv_data, found.mv_size};
    return STATUS_OK;
}

enum status lmdb_tree_value(struct store_cursor *base, struct bytes *value, struct error *error)
{
    struct lmdb_cursor *cursor = (struct lmdb_cursor *)base;
    struct lmdb_store *store = (struct lmdb_store *)base->store;
    MDB_txn *txn;
    MDB_val key = {cursor->last.size, cursor->last.data};
    MDB_val found = {0};
    int code = lmdb_read_begin(store, &txn);
    if (code == 0) {
        code = stands_on_last(cursor) ? mdb_cursor_get(cursor->top, &key, &found, MDB_GET_CURRENT)
               : key.mv_size <= LMDB_SEGMENT
                   ? mdb_get(txn, cursor->table->dbi, &key, &found)
                   : lmdb_long_get(cursor->table, txn, (struct bytes){key.mv_data, key.mv_size},
                                   &found);
        lmdb_read_end(store);
    }
    if (code != 0) {
        return lmdb_failed(store, code == MDB_NOTFOUND ? MDB_CORRUPTED : code, "scanning", error);
    }
    *value = (struct bytes){found.mv_data, found.mv_size};
    return STATUS_OK;
}

void lmdb_tree_cursor_close(struct store_cursor *base)
{
    struct lmdb_cursor *cursor = (struct lmdb_cursor *)base;
    struct lmdb_store *store = (struct lmdb_store *)base->store;
    if (cursor->previous != NULL) {
        cursor->previous->next = cursor->next;
    } else {
        ensure(store->cursors == cursor);
        store->cursors = cursor->next;
    }
    if (cursor->next != NULL) {
        cursor->next->previous = cursor->previous;
    }
    if (!cursor->of_write) {
        close_inner(cursor);
    }
    if (cursor->held != NULL) {
        lmdb_long_hand_over(&cursor->held, &store->base.held); /* The view outlives its cursor. */
    }
    lmdb_cursor_free(cursor->table->idle);
    cursor->table->idle = cursor;
}

void lmdb_cursor_free(struct lmdb_cursor *cursor)
{
    if (cursor == NULL) {
        return;
    }
    close_inner(cursor);
    buffer_finish(&cursor->from);
    buffer_finish(&cursor->to);
    buffer_finish(&cursor->last);
    buffer_finish(&cursor->work);
    free(cursor);
}
