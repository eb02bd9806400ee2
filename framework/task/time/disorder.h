/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warns if the records of a key reach a node out of their order of time, or with equal timestamps
 * from different partitions, since the node's results depend on that order. Each warning is given
 * once. The last record of 4,096 hashed keys is remembered, in memory only.
 */
#ifndef LEAT_TASK_DISORDER_H
#define LEAT_TASK_DISORDER_H

#include "base/warnings.h"
#include "leat/operator.h"
#include "record/json/picks.h"
#include "task/time/sort_key.h"
#include "topology/graph.h"

struct disorder;

/** Creates the check of one node. `passed_ms` is the time up to which its sorter (sorting.h) has
 *  already released records, or -1. With an `id_field`, which may be NULL, the node needs order
 *  only among records that agree in that field. Release the check with free. */
struct disorder *disorder_create(const struct graph *graph, uint32_t node,
                                 struct warnings *warnings, int64_t passed_ms,
                                 const char *id_field);
/** Returns whether a record is, or may be, older than the last one of its key, and warns of the
 *  first such record. `key` is its sort key, and `time_ms` the largest timestamp of its source
 *  partition up to it. `missed_ms` is how far the sorter was already past `key`, or -1. */
bool disorder_take(struct disorder *disorder, struct leat_shared_picks *shared,
                   const leat_record *record, const struct sort_key *key, int64_t time_ms,
                   int64_t missed_ms);
/** Takes a deletion that leaves a sorter, and whose own time is `time_ms`. `was_delayed` says that
 *  it has waited for a later deletion before it. Returns whether it is out of order for that. */
bool disorder_take_deletion(struct disorder *disorder, const leat_record *record, int64_t time_ms,
                            bool was_delayed);

/** What a sorter's duration does to a record that arrives. */
struct disorder_move {
    const struct sort_key *from;
    int64_t to_ms;
    int64_t late_ms;  /* A tombstone may then still be so far after its own place. */
    bool is_deletion; /* The later rows of its partition will wait for it. */
};
/** Returns whether the move swaps a row and a tombstone of one key. A row that is older than the
 *  tombstone may move back before it. The last such record of 256 hashed keys is remembered. */
bool disorder_take_move(struct disorder *disorder, const leat_record *record,
                        struct disorder_move move);
/** Warns of a tombstone that waits for an earlier row of its key. */
void disorder_report_postponed(const struct disorder *disorder, const leat_record *record);
/** Returns whether a timer of event time fires while an earlier tombstone of its key waits. */
bool disorder_take_timer(struct disorder *disorder, const leat_timer *timer);

#endif
