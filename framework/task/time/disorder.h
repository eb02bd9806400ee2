/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Disorder: finds records that reach a node out of their order of time, and warns once of each
 * kind. It remembers the last record of 4,096 hashed keys, in memory only.
 */
#ifndef LEAT_TASK_DISORDER_H
#define LEAT_TASK_DISORDER_H

#include "base/warnings.h"
#include "leat/operator.h"
#include "task/time/sort_key.h"
#include "topology/graph.h"

struct disorder;

/** `passed_ms` is the sort time of the last record before it began to remember, or -1. Release it
 *  with free. */
struct disorder *disorder_create(const struct graph *graph, uint32_t node,
                                 struct warnings *warnings, int64_t passed_ms);
/** Takes a record as the node gets it, with its sort key and record time. `missed_ms` is how far
 * the sorter was past that key, or -1. True: the record is, or may be, earlier than the last one of
 * its key. */
bool disorder_take(struct disorder *disorder, const leat_record *record, const struct sort_key *key,
                   int64_t time_ms, int64_t missed_ms);

#endif
