/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a node which time zone applies to it. */
#ifndef LEAT_TOPOLOGY_TIME_ZONE_H
#define LEAT_TOPOLOGY_TIME_ZONE_H

#include "record/extensions/time_zone.h"
#include "topology/graph.h"

/** The node is an operator or one of its parts. The graph of a dry run has no sources. */
struct leat_time_zone time_zone_of_node(const struct config *config, const struct graph *graph,
                                        uint32_t node);

#endif
