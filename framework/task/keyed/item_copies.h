/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds the items of one key in memory, in the order of their store keys. A query of the state
 * cannot write to the store, so `upgrade` changes these copies, and `show` then reads them.
 */
#ifndef LEAT_TASK_KEYED_ITEM_COPIES_H
#define LEAT_TASK_KEYED_ITEM_COPIES_H

#include "base/bytes.h"

struct item_copy {
    struct bytes key, value;
};

struct item_copies *item_copies_create(void);
/** NULL is allowed. */
void item_copies_destroy(struct item_copies *copies);
/** Adds or replaces an item. A null value removes it. */
void item_copies_put(struct item_copies *copies, struct bytes key, struct bytes value);
/** Returns the value of an item, or null. */
struct bytes item_copies_find(const struct item_copies *copies, struct bytes key);
/** Returns the first item in [from, to), or with `reverse` the last, or NULL. */
const struct item_copy *item_copies_seek(const struct item_copies *copies, struct bytes from,
                                         struct bytes to, bool reverse);

#endif
