/* SPDX-License-Identifier: Apache-2.0 */
#include "long_lists.h"

#include "aggregate/functions/list_cache.h"
#include "aggregate/functions/lists.h"
#include "aggregate/functions/ordered.h"
#include "base/scratch.h"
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
    leat_store *store, *windows;
    leat_bytes key;
};

static bool is_ordered_list(const struct column *column)
{
    return column->term_count > 0 && (column->function->traits & LISTS) != 0;
}

static bool is_plain_list(const struct column *column)
{
    return column->function->add == list_add;
}

bool long_lists_may_occur(const struct columns *columns)
{
    bool found = false;
    for (size_t i = 0; i < columns->count; i++) {
        found |= is_ordered_list(&columns->column[i]) || is_plain_list(&columns->column[i]);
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

static leat_status get_chunk(const struct list *list, leat_bytes key, leat_bytes *chunk)
{
    leat_status status = leat_get(list->store, key, chunk);
    if (status == LEAT_NOT_FOUND || (status == LEAT_OK && chunk->size == 0)) {
        return leat_fail(list->call.ctx, LEAT_ERR_FATAL,
                         "the store `entries` lacks items of the column \"%s\"; reset the "
                         "application to compute them again",
                         list->call.column->name);
    }
    return status;
}

/* Appends the items of the chains to `items` unless that is NULL, and may remove their chunks. */
static leat_status read_chains(const struct list *list, leat_bytes chains, struct total *items,
                               bool removes)
{
    for (struct chain chain; take_chain(&chains, &chain);) {
        for (uint64_t position = 0; position < chain.count;) {
            leat_bytes key = chunk_key(list, chain.time, position), chunk = {0};
            TRY(get_chunk(list, key, &chunk));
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

/* ---- A list without ORDER BY ---- */

static leat_bytes first_items(leat_bytes items, uint64_t count)
{
    leat_bytes rest = items;
    for (; count > 0 && rest.size > 0; count--) {
        (void)list_take_item(&rest);
    }
    size_t size = items.size - rest.size;
    return (leat_bytes){items.data, rest.size > 0 && size > 0 ? size - 1 : size};
}

/* Appends the kept items of a chain to `items`. If that is NULL, it removes the chunks. */
static leat_status read_plain_chain(const struct list *list, struct list_chain chain,
                                    struct total *items)
{
    leat_context *ctx = list->call.ctx;
    struct total all = {.text = {"", 0}};
    leat_bytes chunk = {0};
    for (uint64_t position = 0; position < chain.size; position += chunk.size) {
        const leat_bytes key = chunk_key(list, (int64_t)chain.time, position);
        TRY(get_chunk(list, key, &chunk));
        if (items == NULL) {
            TRY(leat_remove(list->store, key));
        } else {
            list_append_items(ctx, chain.kept < chain.count ? &all : items, chunk);
        }
    }
    if (items != NULL) {
        list_append_items(ctx, items, first_items(all.text, chain.kept));
    }
    return LEAT_OK;
}

/* Replaces each chain by its items, or with `removes` removes the chunks. */
static leat_status read_plain_list(const struct list *list, bool removes)
{
    struct total *total = list->call.total, items = {.text = {"", 0}};
    if (total->text.size == 0 ||
        memchr(total->text.data, LIST_CHAIN_MARK, total->text.size) == NULL) {
        return LEAT_OK;
    }
    /* A removal ends the view of a stored total. */
    leat_bytes rest = scratch_copy(list->call.ctx, total->text.data, total->text.size);
    while (rest.size > 0) {
        const leat_bytes item = list_take_item(&rest);
        struct list_chain chain;
        if (list_read_chain(item, &chain)) {
            TRY(read_plain_chain(list, chain, removes ? NULL : &items));
        } else if (!removes) {
            list_append_items(list->call.ctx, &items, item);
        }
    }
    items.unknown = total->unknown;
    *total = items;
    return LEAT_OK;
}

/* Moves the items after the last chain to its end. Without a chain, they begin one at `time`. */
static leat_status store_plain_list(const struct list *list, int64_t time)
{
    const leat_bytes text = list->call.total->text;
    if (text.size < TOTAL_SIZE || chunk_key(list, time, 0).size > STORED_KEY_LIMIT) {
        return LEAT_OK;
    }
    const char *mark = memrchr(text.data, LIST_CHAIN_MARK, text.size);
    size_t before = mark == NULL ? 0 : (size_t)(mark - (const char *)text.data);
    leat_bytes tail = stored_after(text, before);
    struct list_chain chain = {(uint64_t)time};
    if (mark != NULL &&
        (!list_read_chain(list_take_item(&tail), &chain) || chain.kept < chain.count)) {
        return LEAT_OK;
    }
    uint64_t count = 0;
    for (leat_bytes rest = tail; tail.size >= TOTAL_SIZE && rest.size > 0; count++) {
        (void)list_take_item(&rest);
    }
    if (count < TOTAL_COUNT) {
        return LEAT_OK;
    }
    leat_context *ctx = list->call.ctx;
    struct total moved = {.text = {text.data, before - (before > 0)}};
    list_append_chain(ctx, &moved,
                      (struct list_chain){chain.time, chain.size + tail.size, chain.count + count,
                                          chain.count + count});
    *list->call.total = moved;
    TRY(leat_put(list->store, chunk_key(list, (int64_t)chain.time, chain.size), tail));
    return leat_raise_format(ctx, list->windows, LONG_LISTS_FORMAT);
}

/* ---- A list with ORDER BY ---- */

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
    if (is_plain_list(list->call.column)) {
        return read_plain_list(list, true);
    }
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
        *list = (struct list){{lists.ctx, &lists.columns->column[i], &totals[i]},
                              lists.store,
                              lists.windows,
                              lists.key};
        if (is_ordered_list(list->call.column) || is_plain_list(list->call.column)) {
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
            TRY((is_plain_list(list.call.column) ? store_plain_list : store_list)(&list, time));
        }
    }
    return LEAT_OK;
}

leat_status long_lists_load(struct long_lists lists, struct total *totals)
{
    struct list list;
    for (size_t i = 0; next_list(lists, totals, &i, &list);) {
        if (!list.call.total->unknown) {
            TRY((is_plain_list(list.call.column) ? read_plain_list : load_list)(&list, false));
        }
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
