/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the rows of a keyed operator's broadcast table, in the store "keyed_broadcast" of each
 * task.
 *
 * The table is a lookup table that is read first, so its rows may be far ahead of the records. If
 * it has event time, each change therefore makes a *version*, and a read names its time. Deletions
 * follow the rules of a join with `history` (docs/reference/lookup-tables.md). A table without
 * event time has one version of each row, at time 0.
 */
#ifndef LEAT_TASK_KEYED_BROADCAST_H
#define LEAT_TASK_KEYED_BROADCAST_H

#include "task/keyed/key_state.h"

/** Stores a row or a tombstone. No key needs to be loaded for any of these calls. */
leat_status broadcast_put(struct key_state *key, const leat_record *row);
/** Removes the versions that a timer of EXPIRY_OF_VERSIONS stands for. */
void broadcast_expire(struct key_state *key, const leat_timer *timer);

/** These implement leat_broadcast_find and leat_broadcast_next. They see the changes up to and
 *  including `time_ms`. */
leat_bytes broadcast_find(struct key_state *key, leat_bytes name, int64_t time_ms);
bool broadcast_next(struct key_state *key, leat_entry *entry, int64_t time_ms);

#endif
