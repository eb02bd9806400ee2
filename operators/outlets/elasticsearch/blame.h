/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Blame: whether an error that does not tell so itself is the record's. It is only if the user says
 * so, or if other records prove that the set-up works. Otherwise `on_error` could drop them all.
 */
#ifndef LEAT_ELASTICSEARCH_BLAME_H
#define LEAT_ELASTICSEARCH_BLAME_H

#include "outlets/elasticsearch/action.h"
#include "outlets/elasticsearch/answer.h"

/** All zero at first, but for the first field. */
struct blame {
    bool dated;                           /* `index` has a % code. */
    int64_t newest_ms;                    /* the highest timestamp of a written record */
    char newest[ACTION_LONGEST_NAME + 1]; /* the name that it was written to */
};

/** An action of a request. */
struct sent {
    const char *name;
    int64_t timestamp_ms;
};

/** Changes to OUTCOME_REJECTED each outcome for which the record is to blame. It reads the
 * parameter `rejected`. */
void blame_records(struct blame *blame, leat_context *ctx, const struct sent *sent,
                   struct result *results, size_t count);

#endif
