/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where a sorter with the duration D puts a record (rules S13 and S14 of
 * docs/internals/protocol.md).
 *
 * A duration adds its length to the sort time of a node's results, but they keep their *place*
 * (sort_key.h). The next duration moves a row towards its timestamp. A tombstone's timestamp may
 * come from another clock, so it goes to its place.
 *
 * For example, both nodes of a chain have D = 20, and the first dates each row 3 later:
 *
 *                 timestamp   place   arrives with   is sorted at
 *   a row               103     100            120            103
 *   its tombstone      9000     101            121            104
 *
 * The row has a *lead* of 3 over its place, so all later tombstones are that much late too.
 *
 * Invariants
 *  - No record moves by more than D, and no tombstone moves forward.
 *  - The lead never falls.
 *  - The places of a sorter's results rise with the order of their release.
 */
#ifndef LEAT_TASK_SORT_PLACES_H
#define LEAT_TASK_SORT_PLACES_H

#include "task/task.h"
#include "task/time/sort_queue.h"

/** What a sorter stores to place tombstones. It begins as zero. */
struct sort_places {
    int64_t order_ms; /* The waiting rows have moved back by at most this duration. */
    int64_t lead_ms;  /* No row so far was sorted later than its place by more than this. */
    /* Before the sort time `start_ms`, rows may wait that have come without their place, or that a
       shorter duration has sorted. They may have a lead of `old_lead_ms`. */
    int64_t start_ms, old_lead_ms;
    bool is_of_0_6, changed;
};

/** Reads the sorter's entry of ORDER_TABLE. */
void sort_places_load(struct sort_places *places, struct bytes value);
/** Takes the entry that release 0.6.0 wrote for a row with a lead, after the sorter's own. */
void sort_places_load_row(struct sort_places *places, int64_t arrival_ms, int64_t time_ms);
/** Adapts what was loaded to the job. */
void sort_places_open(struct sort_places *places, const struct graph_waiting *waiting,
                      const struct sort_queue *queue);
/** Returns the value of the entry, or null if the stored one is up to date. */
struct bytes sort_places_encode(struct sort_places *places, struct arena *arena);

/** Moves the key of an item that arrives, and gives it the place that its results will have. */
void sort_places_move(struct sort_places *places, const struct graph_waiting *waiting,
                      struct sort_item *item);
/** Returns whether a tombstone that arrives cannot be as late as the lead asks. */
bool sort_places_may_pass_row(const struct sort_places *places, const struct graph_waiting *waiting,
                              const struct sort_item *tombstone);
/** Gives an item a later sort time, but none after the one that it has arrived with. */
void sort_places_postpone(struct sort_item *item, int64_t until_ms);
/** Returns the place of the results of an item that is released at the sort time `time_ms`. */
int64_t sort_places_of_results(const struct graph_waiting *waiting, const struct sort_item *item,
                               int64_t time_ms);
/** Returns which kind of deletion those results are, if they have the place `place_ms`. */
enum deletion sort_places_deletion_of_results(const struct sort_item *item, int64_t place_ms);

/** Returns the sort time until which a tombstone must wait that is due before the start. Release
 *  0.6.0 has sorted the result of a timer after the records of that timer's time, and the tombstone
 *  must not pass one. A failure of the store aborts the running work item. */
int64_t sort_places_find_turn(struct task *task, struct sort_queue *queue,
                              const struct sort_item *tombstone);

#endif
