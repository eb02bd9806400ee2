/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes the items of the loaded key's collections (key_state.h), and keeps their counts.
 * Each item is an entry of its own in the store, so a change costs the same in any collection.
 *
 * A store that fails has failed the work item, and reads then find nothing.
 */
#ifndef LEAT_TASK_KEYED_ITEMS_H
#define LEAT_TASK_KEYED_ITEMS_H

#include "task/keyed/key_state.h"

/** Returns a value, or null. It is a view of the store, which the next write ends. */
struct bytes items_find(struct key_state *key, uint32_t map, leat_bytes name);
/** Adds or replaces an entry of a map. A null value removes it. The caller checks the sizes. */
void items_put(struct key_state *key, uint32_t map, leat_bytes name, struct bytes value);
/** Implements leat_map_next, or with `reverse` leat_map_previous. */
bool items_step(struct key_state *key, uint32_t map, bool reverse, leat_entry *entry);

/** Returns an item of a list as items_find does. */
struct bytes items_at(struct key_state *key, uint32_t list, int64_t index);
void items_push(struct key_state *key, uint32_t list, struct bytes value);
/** Drops the oldest items of a list. If they are many, they become garbage. */
void items_drop(struct key_state *key, uint32_t list, int64_t count);
/** Empties all collections. If they are large, their items become garbage. */
void items_clear(struct key_state *key);

/** Returns whether the running work item has room to remove so many more items. */
bool items_may_remove(const struct key_state *key, int64_t count);
/** Removes a part of the garbage, and clears `has_garbage` if that was all. */
void items_remove_garbage(struct key_state *key);

/** Forgets what a query has changed in the loaded key's items. */
void items_discard_changes(struct key_state *key);

/** Returns the record's key within the store key of an item, or null if that is damaged. */
leat_bytes items_record_key(leat_bytes stored);

#endif
