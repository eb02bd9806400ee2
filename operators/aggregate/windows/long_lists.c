/* SPDX-License-Identifier: Apache-2.0 */
#include "long_lists.h"

#include "aggregate/functions/ordered.h"
#include "base/stored.h"
#include "base/try.h"
#include "record/extensions/store_format.h"

enum {
    TOTAL_SIZE = 2048,     /* A total keeps its items until they have this size, */
    TOTAL_COUNT = 16,      /* and are at least so many. */
    CHUNK_SIZE = 32 << 10, /* A chunk ends with the item that reaches this size. */
    KEY_TAIL_SIZE = 8 + 4 + 8
};

/* A chunk's key ends with the number of items in the chunks before it. */
struct chain {
    int64_t time;
    uint64_t count;
};

/* One column of one record key. */
struct list {
    struct call call;
    leat_store *store;
    leat_bytes key;
};

static bool is_ordered_list(const struct column *column)
{
    return column->term_count > 0 && (column->function->traits & LISTS) != 0;
}

bool long_lists_may_occur(const struct columns *columns)
{
    bool found = false;
    for (size_t i = 0; i < columns->count; i++) {
        found |= is_ordered_list(&columns->column[i]);
    }
    return found && columns->windowed && !columns->retracts;
}

/* ---- Chains ---- */

static bool take_chain(leat_bytes *chains, struct chain *chain)
{
    return stored_take_time(chains, &chain->time) && stored_take(chains, &chain->count, 8);
}

static leat_bytes chunk_key(const struct list *list, int64_t time, uint64_t position)
{
    struct stored_key made = stored_key_begin(list->call.ctx, list->key, KEY_TAIL_SIZE);
    stored_key_add_time(&made, time);
    stored_key_add_number(&made, list->call.column->number);
    stored_key_add_time(&made, (int64_t)position);
    return stored_key_bytes(&made);
}

/* Appends the items of the chains to `items` unless that is NULL, and may remove their chunks. */
static leat_status read_chains(const struct list *list, leat_bytes chains, struct total *items,
                               bool removes)
{
    for (struct chain chain; take_chain(&chains, &chain);) {
        for (uint64_t position = 0; position < chain.count;) {
            leat_bytes key = chunk_key(list, chain.time, position), chunk = {0};
            leat_status status = leat_get(list->store, key, &chunk);
            if (status == LEAT_NOT_FOUND || (status == LEAT_OK && chunk.size == 0)) {
                return leat_fail(list->call.ctx, LEAT_ERR_FATAL,
                                 "the store `entries` lacks items of the column \"%s\"; reset the "
                                 "application to compute them again",
                                 list->call.column->name);
            }
            TRY(status);
            if (items != NULL) {
                total_append(list->call.ctx, items, chunk);
            }
            position += ordered_skip(&chunk, SIZE_MAX);
            TRY(removes ? leat_remove(list->store, key) : LEAT_OK);
        }
    }
    return LEAT_OK;
}

/* Moves the total's items to the end of its first chain. A new chain gets `time`. */
static leat_status extend_chain(const struct list *list, int64_t time)
{
    struct ordered_list parts = ordered_split(list->call.total->text);
    struct chain chain = {time, 0};
    bool is_new = !take_chain(&parts.chains, &chain);
    TRY(leat_raise_format(list->call.ctx, list->store, 1));
    while (parts.items.size > 0) {
        leat_bytes key = chunk_key(list, chain.time, chain.count), chunk = parts.items;
        chain.count += ordered_skip(&parts.items, CHUNK_SIZE);
        chunk.size -= parts.items.size;
        TRY(leat_put(list->store, key, chunk));
    }
    unsigned char first[8 + 8];
    stored_put(first, (uint64_t)chain.time, 8);
    stored_put(first + 8, chain.count, 8);
    struct total chains = {.text = {first, sizeof first}};
    total_append(list->call.ctx, &chains, parts.chains);
    ordered_join(&list->call, (struct ordered_list){parts.items, chains.text,
                                                    is_new ? chain.count : parts.kept});
    return LEAT_OK;
}

/* ---- One list ---- */

static leat_status load_list(const struct list *list, bool removes)
{
    const struct ordered_list parts = ordered_split(list->call.total->text);
    if (parts.chains.size > 0) {
        struct total items = {.text = parts.items};
        TRY(read_chains(list, parts.chains, &items, removes));
        return ordered_sort(&list->call, items.text, parts.kept);
    }
    return LEAT_OK;
}

static leat_status remove_list(const struct list *list)
{
    leat_bytes chains = ordered_split(list->call.total->text).chains;
    list->call.total->text.size = 0;
    return read_chains(list, chains, NULL, true);
}

static leat_status store_list(const struct list *list, int64_t time)
{
    struct ordered_list parts = ordered_split(list->call.total->text);
    uint64_t count = parts.items.size < TOTAL_SIZE ? 0 : ordered_skip(&parts.items, SIZE_MAX);
    if (count < TOTAL_COUNT || chunk_key(list, time, 0).size > STORED_KEY_LIMIT) {
        return LEAT_OK;
    }
    for (struct chain chain; take_chain(&parts.chains, &chain);) {
        count += chain.count;
        time = chain.time;
    }
    TRY(count > 2 * parts.kept ? load_list(list, true) : LEAT_OK);
    return extend_chain(list, time);
}

/* ---- All lists ---- */

/* Goes to the next column with such a list, from `*index` on. */
static bool next_list(struct long_lists lists, struct total *totals, size_t *index,
                      struct list *list)
{
    while (*index < lists.columns->count) {
        size_t i = (*index)++;
        *list = (struct list){
            {lists.ctx, &lists.columns->column[i], &totals[i]}, lists.store, lists.key};
        if (is_ordered_list(list->call.column)) {
            return true;
        }
    }
    return false;
}

leat_status long_lists_store(struct long_lists lists, struct total *totals, int64_t time,
                             bool moves)
{
    struct list list;
    for (size_t i = 0; next_list(lists, totals, &i, &list);) {
        /* An unknown total is not stored, so nothing would find its chunks again. */
        if (list.call.total->unknown) {
            TRY(remove_list(&list));
        } else if (moves) {
            TRY(store_list(&list, time));
        }
    }
    return LEAT_OK;
}

leat_status long_lists_load(struct long_lists lists, struct total *totals)
{
    struct list list;
    for (size_t i = 0; next_list(lists, totals, &i, &list);) {
        TRY(list.call.total->unknown ? LEAT_OK : load_list(&list, false));
    }
    return LEAT_OK;
}

leat_status long_lists_remove(struct long_lists lists, struct total *totals)
{
    struct list list;
    for (size_t i = 0; next_list(lists, totals, &i, &list);) {
        TRY(remove_list(&list));
    }
    return LEAT_OK;
}
