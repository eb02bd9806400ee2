/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the *heirs* of an entry: the tasks that get it when the state of one task is split
 * (task/stores/transfer.h). They are numbered from 0, and heir h has the partition p + h * N.
 */
#ifndef LEAT_TASK_SPLIT_HEIRS_H
#define LEAT_TASK_SPLIT_HEIRS_H

#include "task/split/key_finder.h"
#include "task/split/options.h"
#include "task/split/placement.h"

enum { ALL_HEIRS = -1 };

/** Only heirs.c writes it. */
struct heirs {
    struct transfer_options options;
    const struct graph *graph;
    int32_t count;
    struct placements *placements;
    struct key_finder **finders; /* by node of the graph; each is made when it is first needed */
    struct buffer marked;
};

struct heirs_entry {
    const char *table;
    struct bytes key, value;
};

void heirs_init(struct heirs *heirs, const struct transfer_options *options);
void heirs_finish(struct heirs *heirs);

/** Gives an entry to one heir, or to ALL_HEIRS. */
enum status heirs_put(const struct heirs *heirs, int32_t heir, struct heirs_entry entry,
                      struct error *error);
/** Finds the heir that would get a record of this key at an input of a node, or ALL_HEIRS. Returns
 *  STATUS_BAD_CONFIG if the key does not tell that, or is not one of the exported task. */
enum status heirs_find(const struct heirs *heirs, uint32_t node, uint32_t input, leat_bytes key,
                       int32_t *heir, struct error *error);
/** Asks the operator of a node for the record key of `stored`, and gives `entry` to its heirs. */
enum status heirs_put_by_operator(struct heirs *heirs, uint32_t node, leat_stored *stored,
                                  struct heirs_entry entry, struct error *error);
/** Returns STATUS_BAD_CONFIG for state that no node of the job owns. */
enum status heirs_refuse_unused(const char *node, struct error *error);

#endif
