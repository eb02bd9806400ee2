/* SPDX-License-Identifier: Apache-2.0 */
/* Words the advice to give a node `by`, so that following it keeps the node's results. */
#ifndef LEAT_TOPOLOGY_BY_ADVICE_H
#define LEAT_TOPOLOGY_BY_ADVICE_H

#include "base/bytes.h"
#include "topology/graph.h"

/** Whether every task gets all records of this input of the node. */
bool by_advice_is_broadcast(const struct graph *graph, uint32_t node, uint32_t input);
/** Returns a bit for each entry of the node's `from` that by_advice_append would give `by`. */
uint64_t by_advice_inputs(const struct graph *graph, uint32_t node, const leat_port *ports,
                          uint32_t port_count);
/** Appends `"by": "key" on "NODE"`, or its form for several inputs. It leaves out an input that has
 *  `by`, that is broadcast, or whose rows other keys look up. `ports` are the node's inputs. */
void by_advice_append(const struct graph *graph, uint32_t node, const leat_port *ports,
                      uint32_t port_count, struct buffer *text);

#endif
