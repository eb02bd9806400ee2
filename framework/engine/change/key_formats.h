/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Key formats: another `key_format` on a source gives its records other keys, so the nodes that
 * store by those keys would not find their state. The offsets of a task that has or feeds state
 * name the format of each of its sources. Without that entry, as from 0.6.0, nothing is compared.
 */
#ifndef LEAT_ENGINE_KEY_FORMATS_H
#define LEAT_ENGINE_KEY_FORMATS_H

#include "broker/broker.h"
#include "topology/graph.h"

/** Appends the entries of the sources of a sub-topology, if there is much room. */
void key_formats_write(const struct graph *graph, uint32_t sub_topology,
                       char metadata[BROKER_METADATA_SIZE]);
/** Returns a source whose keys reach the node, and for which the offsets name only other formats;
 *  or NULL. */
const struct graph_node *key_formats_find_changed(const struct graph *graph, uint32_t node,
                                                  const struct broker_offset *offsets,
                                                  size_t count);

#endif
