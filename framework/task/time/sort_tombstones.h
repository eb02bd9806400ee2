/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The place of a tombstone in a sorter with a duration (rule S13 of docs/internals/protocol.md).
 *
 * A duration adds its length to the sort time of a node's results. The next duration takes that
 * back from a row by moving it towards its timestamp. A tombstone's timestamp may come from another
 * clock, so it moves back only by what the plan knows was added.
 *
 * The rows before it move back at least as far, unless a node has dated them later. Such rows and
 * all moved tombstones have a stored entry with the sort key that they arrived with. When a
 * tombstone is due, all records before it have arrived, so these entries say whether it must wait
 * longer. A decision at its arrival would depend on which upstream task was read first.
 */
#ifndef LEAT_TASK_SORT_TOMBSTONES_H
#define LEAT_TASK_SORT_TOMBSTONES_H

#include "task/task.h"
#include "task/time/sort_queue.h"

/** Returns the sort time of a tombstone that arrives with `key`. */
int64_t sort_tombstone_time(const struct instance *instance, const leat_record *record,
                            const struct sort_key *key);
/** Returns how long after its own place that tombstone may be at the sort time `time_ms`. */
int64_t sort_tombstone_lateness(const struct instance *instance, const leat_record *record,
                                const struct sort_key *key, int64_t time_ms);

/** Writes the entry of an item that has arrived with the key `from`, and returns whether it needed
 *  one. `sorter` is the name of the instance's sorter. A failure of the store aborts the running
 *  work item. */
bool sort_tombstones_admit(const struct instance *instance, const char *sorter,
                           const struct sort_item *item, const struct sort_key *from);

/** Removes the entry of an item that is due. The item leaves even if it fails, so that is not
 *  undone. If it must wait again, `*until_ms` is raised to its new sort time. */
enum status sort_tombstones_release(const struct instance *instance, const char *sorter,
                                    const struct sort_item *item, int64_t *until_ms,
                                    struct error *error);

/** Returns the name of the entry for the deletions of a record's key, followed by `room_size` bytes
 *  that the caller fills. It has the form of a last key (order.c), which every release can read. */
struct bytes sort_entry_name(const struct instance *instance, const char *sorter,
                             const leat_record *record, size_t room_size);

#endif
