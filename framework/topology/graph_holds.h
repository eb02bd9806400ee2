/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graph holds: which nodes wait for the holds (task/time/holds.h) of which others.
 *
 *   holder   an operator that may keep results until its watermark advances
 *   to stop  A holder stops a timed node downstream, if that node's time could pass it. That is so
 *            after a repartition, and in the holder's task for a sorter with further inputs.
 *            Any other node in that task has the holder's time, or takes the holder along.
 */
#ifndef LEAT_TOPOLOGY_GRAPH_HOLDS_H
#define LEAT_TOPOLOGY_GRAPH_HOLDS_H

#include "topology/graph.h"

/** Fills `holds` of all nodes, once their clocks are known. */
void graph_find_holders(struct graph *graph);
/** Returns whether a hold of the first node stops the second. */
bool graph_hold_stops(const struct graph *graph, uint32_t holder, uint32_t node);

/** Returns whether the holds upstream of the repartition that gives this clock stop its node. */
static inline bool graph_follow_stops(const struct graph_follow *follow)
{
    return !follow->awaited || follow->stops;
}

/** Returns how much earlier than such a hold the node stops. A join must not release a record of
 *  the time of a row that is still kept. With `limits`, its lag has the millisecond for that. */
static inline int64_t graph_stop_lead(const struct graph_follow *follow)
{
    return follow->awaited ? follow->lag_ms + !follow->limits : 0;
}

/** Returns the topic whose time the node follows by its clock with this number. */
static inline uint32_t graph_followed_topic(const struct graph *graph,
                                            const struct graph_node *node, uint32_t follow)
{
    const struct graph_sub_topology *sub = &graph->sub_topologies[node->sub_topology];
    return sub->inputs[sub->clocks[node->follows[follow].clock].input];
}

#endif
