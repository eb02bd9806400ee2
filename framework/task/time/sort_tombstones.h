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
 * longer. A decision at its arrival would depend on which upstream task was read first, so only a
 * tombstone whose place has passed gets one.
 *
 * A deletion keeps its place in its partition, so a row that is due waits likewise behind the
 * deletions of its key that it follows there (S15).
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

/** What a sorter knows of its entries. */
struct sort_entries {
    const char *sorter; /* This is its name. */
    /* Rows before this sort time may lack their entries, so no tombstone moves back further. They
       were admitted by a release before 0.6.0, or before the job's durations were changed. */
    int64_t start_ms;
    uint64_t arrivals;            /* The queue had counted so many when the start was stored. */
    int64_t least_ms, most_ms;    /* Tombstones move back so far, depending on their source. */
    int64_t last_ms, last_row_ms; /* No item, and no row, with a later sort time has an entry. */
    int64_t deletion_move_ms;     /* A row that moves back no further passes no deletion. */
};

/** Takes an entry of ORDER_TABLE whose name begins with a zero byte. */
void sort_entries_load(struct sort_entries *entries, struct bytes name, struct bytes value);
/** Raises the start if the stored one is out of date. Call it once all entries are loaded. */
void sort_entries_open(struct sort_entries *entries, const struct instance *instance,
                       const struct sort_queue *queue);
/** Stores the start, if records wait. Call it before each commit. */
enum status sort_entries_save(struct sort_entries *entries, const struct instance *instance,
                              const struct sort_queue *queue, struct error *error);

/** Writes the entry of an item that has arrived with the key `from`, and returns whether it needed
 *  one. A failure of the store aborts the running work item. */
bool sort_tombstones_admit(const struct instance *instance, struct sort_entries *entries,
                           const struct sort_item *item, const struct sort_key *from);

/** Writes the entry of a deletion that a node upstream has sorted, and returns whether the item is
 *  one. A failure of the store aborts the running work item. */
bool sort_tombstones_admit_deletion(const struct instance *instance, struct sort_entries *entries,
                                    const struct sort_item *item);

/** Removes the entries of an item that is due, and gives the key that it arrived with if it has
 *  moved back. The item leaves even if it fails, so this is not undone. */
enum status sort_tombstones_release(const struct instance *instance,
                                    const struct sort_entries *entries,
                                    const struct sort_item *item, struct sort_key *from,
                                    struct error *error);

/** Returns the sort time behind a waiting record that a moved item must follow, but at most that of
 *  `from`. Without such a record, it is the item's own. The item is due, or else it is a row that
 *  `is_arriving` and looks only at deletions with the sort time of `from`. A failure of the store
 *  aborts the running work item. */
int64_t sort_tombstones_find_turn(const struct instance *instance,
                                  const struct sort_entries *entries, const struct sort_item *item,
                                  const struct sort_key *from, bool is_arriving);

/** Returns how the names of the entries for a record's key begin, followed by `room_size` bytes
 *  that the caller fills. It has the form of a last key (order.c), which every release can read. */
struct bytes sort_entry_name(const struct instance *instance, const char *sorter,
                             const leat_record *record, size_t room_size);

#endif
