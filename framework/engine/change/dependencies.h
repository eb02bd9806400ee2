/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the state that an edit of a job in SQL makes *stale*: its node can read it, but it no
 * longer answers the query. A signature cannot tell that, since it covers only the node's own
 * parameters.
 *
 * The compiler lists what the state of each node depends on (topology/sql_facts.h). Each task
 * commits these values as entries METADATA_DEPENDENCY, and the next file is compared with them.
 */
#ifndef LEAT_ENGINE_DEPENDENCIES_H
#define LEAT_ENGINE_DEPENDENCIES_H

#include "base/bytes.h"
#include "broker/broker.h"
#include "topology/graph.h"
#include "topology/sql_facts.h"

/** These are in order of severity. */
enum staleness {
    STALE_NOT,
    STALE_APPENDED, /* A new aggregate counts from now on, as it is meant to. */
    STALE_EARLIER,  /* The file is the last one that ran, but some state is older. */
    STALE_MISSING,
    STALE_CHANGED
};

/** Compares the node with the metadata of these offsets, and appends what differs to `text`.
 *  Without `has_state`, only the choice of rows counts. */
enum staleness dependencies_compare(const struct sql_dependent *node, const char *const *metadata,
                                    size_t count, bool has_state, struct buffer *text);

/** Returns whether the metadata have anything to compare the node with. */
bool dependencies_are_recorded(const struct sql_dependent *node, const char *metadata);

/** Returns the entries that a task commits, which the caller frees. `committed` is the metadata
 *  that describes its state, or "". The entries mark what is stale in that state. */
char *dependencies_make_entries(const struct graph *graph, const struct graph_sub_topology *sub,
                                const char *committed);
/** Appends these entries, as far as they fit. */
void dependencies_write(const char *entries, char metadata[BROKER_METADATA_SIZE]);

#endif
