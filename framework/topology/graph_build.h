/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graph build: what the graph files share while a graph is made. Private to them.
 * graph.c makes nodes and resolves feeds, graph_order.c sorts and finds cycles, graph_outlets.c
 * takes out what sink plugins read themselves, graph_parts.c cuts the rest into sub-topologies.
 */
#ifndef LEAT_TOPOLOGY_GRAPH_BUILD_H
#define LEAT_TOPOLOGY_GRAPH_BUILD_H

#include "topology/graph.h"

struct graph_name {
    const char *name;
    uint32_t node;
};

struct graph_build {
    const struct config *config;
    const struct graph_operator *operators;
    struct graph *graph;
    struct graph_name *names; /* of all nodes but parts, in byte order */
    uint32_t name_count;
    struct error *error;
};

/** Fills graph->order; an error for a cycle. */
enum status graph_sort(const struct graph_build *build);
/** Fills graph->outlets, but for their topics. The outputs of sources then lack the sink plugins
 *  that read them themselves. */
void graph_take_outlets(const struct graph_build *build);
/** Fills graph->sub_topologies and every node's place in them. */
enum status graph_divide(const struct graph_build *build);
/** Refuses a store that is fed from topics whose key formats do not go together. */
enum status graph_check_key_formats(const struct graph_build *build);
/** Frees what graph_plan_time has made. */
void graph_free_time(struct graph *graph);

/* graph_patterns.c */
enum status graph_check_patterns(const struct graph_build *build);

#endif
