/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Unfinished: the one record of a join that has more partners than one callback takes, and how far
 * it is joined. It lies in a store of its own, so a commit may fall between two of its steps.
 */
#ifndef LEAT_JOIN_STREAMS_UNFINISHED_H
#define LEAT_JOIN_STREAMS_UNFINISHED_H

#include "index.h"
#include "leat/operator.h"

/** In `from.block`: the records of that time in blocks are done, and `from.offset` is the serial of
 *  the next single. */
#define PARTNERS_AT_SINGLES UINT64_MAX

/** The partners that a record has yet to be joined with. */
struct partner_range {
    int64_t earliest, latest;
    struct index_place from; /* Those of the time `earliest` begin here. */
};

leat_status unfinished_put_record(leat_store *store, leat_context *ctx, const leat_record *record);
leat_status unfinished_put_range(leat_store *store, const struct partner_range *range);
/** LEAT_NOT_FOUND if there is none. The record has views, which the next write here ends. */
leat_status unfinished_get(leat_store *store, leat_context *ctx, leat_record *record,
                           struct partner_range *range);
leat_status unfinished_remove(leat_store *store);

#endif
