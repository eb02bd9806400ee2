/* SPDX-License-Identifier: Apache-2.0 */
/*
 * List cache: where the items of the last long lists of a column lie, so that a record of a hot key
 * need not parse them again. A list is found by its whole text, so no undo makes an entry wrong.
 */
#ifndef LEAT_AGGREGATE_LIST_CACHE_H
#define LEAT_AGGREGATE_LIST_CACHE_H

#include "leat/operator.h"

struct list_cache;

/** The items of a list, which has commas between them. */
struct list_items {
    leat_bytes text;
    size_t count;
    uint32_t *ends;   /* where each item ends in the text */
    uint32_t *hashes; /* of each item's canonical form (equality.h), if `hashed` */
    bool hashed;
};

/** Cuts the first item off a list that is not empty. */
leat_bytes list_take_item(leat_bytes *list);
/** Parses a list, or finds it in the cache, which is created when it is first needed. The result
 *  lasts until the next call, and no longer than the text or the callback. `hashed` is the same in
 *  all calls for one cache. */
struct list_items list_cache_items(struct list_cache **cache, leat_context *ctx, leat_bytes list,
                                   bool hashed);
/** Whether hashed items include one that is equal to `item`. */
bool list_has_item(leat_context *ctx, const struct list_items *items, leat_bytes item);
/** Takes NULL. */
void list_cache_destroy(struct list_cache *cache);

#endif
