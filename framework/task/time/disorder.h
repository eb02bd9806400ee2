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
#include "task/time/sort_key.h"
#include "topology/graph.h"

struct disorder;

/** Creates the check of one node. `passed_ms` is the time up to which its sorter (sorting.h) has
 *  already released records, or -1. With an `id_field`, which may be NULL, the node needs order
 *  only among records that agree in that field. Release the check with free. */
struct disorder *disorder_create(const struct graph *graph, uint32_t node,
                                 struct warnings *warnings, int64_t passed_ms,
                                 const char *id_field);
/** Checks a record as the node gets it, with its sort key and record time. `missed_ms` is how far
 * the sorter was past that key, or -1. True: the record is, or may be, earlier than the last one of
 * its key. */
bool disorder_take(struct disorder *disorder, const leat_record *record, const struct sort_key *key,
                   int64_t time_ms, int64_t missed_ms);

#endif
