/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The deletions that wait in a sorter (rule D2 of docs/internals/protocol.md).
 *
 * A deletion (topology/source_time.h) moves no clock, so its sort key has the time of the row
 * before it. Its own time may be later, and the records before that time must still find the row.
 * But that time may also be years ahead, and the next row of its partition must neither wait for
 * the deletion nor overtake it. So the deletion's place is not certain when it arrives, and it
 * cannot join the sorter's queue.
 *
 * Instead, each source partition has a queue of its own, in the order of the partition. Its first
 * item is released at its own time, or directly before the partition's next row if that is earlier.
 * For example, with a row at 1, its deletion at 9, and records of another source at 5 and 12, the
 * order is 1, 5, the deletion, 12. If a row at 3 follows the deletion, it is 1, the deletion, 3, 5.
 *
 * Behind a repartition, that next row may reach another task. So the task that reads the source
 * gives the deletion a place (D5), which then is its own time.
 *
 * With `order_field`, other tombstones wait here too. They have no microseconds, so they all come
 * last in their millisecond, followed only by the later rows of their key.
 *
 * Invariants
 *  - The items of a queue are of one source partition, and have their own time in place of the
 *    record time.
 *  - No item is released before its sort time.
 */
#ifndef LEAT_TASK_SORT_DELETIONS_H
#define LEAT_TASK_SORT_DELETIONS_H

#include "task/time/sort_queue.h"

/** In the name of such a queue, this follows the name of its sorter. */
#define DELETIONS_INFIX "/deletions/"

/** The queues of one sorter. They begin as zero. */
struct sort_deletions {
    struct deletion_queue *queues;
};

void sort_deletions_finish(struct sort_deletions *deletions);
int64_t sort_deletions_count(const struct sort_deletions *deletions);

/** Returns whether an item of the same source partition waits that is not after this key. */
bool sort_deletions_precede(const struct sort_deletions *deletions, const struct sort_key *key);
/** Returns the queue for an item with this key, which lives at least until sort_deletions_save. It
 *  is NULL if the key is not that of a source's record, or if the queue has passed it. */
struct sort_queue *sort_deletions_queue(struct sort_deletions *deletions, const char *sorter,
                                        const struct sort_key *key);
/** Lets the deletions before a late row leave at once, since the row waits in their queue. */
void sort_deletions_hurry(struct sort_deletions *deletions, const struct sort_key *row);

/** The record that a sorter releases next. */
struct sort_next {
    struct sort_queue *queue;
    int64_t time_ms; /* It is INT64_MAX if nothing waits. */
};
/** Chooses between the deletions and the first item of `rows`, which is the sorter's own queue. */
struct sort_next sort_deletions_next(const struct sort_deletions *deletions,
                                     struct sort_queue *rows);

/** Loads an entry whose name has DELETIONS_INFIX, as sort_queue_load does. */
bool sort_deletions_load(struct sort_deletions *deletions, struct bytes key, struct bytes value);
/** Writes what has changed, and removes the empty queues. */
enum status sort_deletions_save(struct sort_deletions *deletions, struct sort_writer writer,
                                struct error *error);

#endif
