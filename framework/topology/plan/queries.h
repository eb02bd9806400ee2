/* SPDX-License-Identifier: Apache-2.0 */
/* Plan queries: which nodes can be read from outside, and in which partition their keys lie. */
#ifndef LEAT_TOPOLOGY_PLAN_QUERIES_H
#define LEAT_TOPOLOGY_PLAN_QUERIES_H

#include "topology/declared.h"

/** Fills `readable` and `keys_by` of the nodes, and checks `queries.nodes` against them. Mistakes
 * are reported as by plan_make. */
enum status queries_plan(struct graph *graph, const struct declared *declared, struct error *error);

#endif
