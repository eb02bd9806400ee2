/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Refuses a topology file that groups the records of a stateful node differently than before. The
 * settings `by` and `table` decide the keys of a node's state, and its *grouping* is a hash of
 * them. After a change the node would begin empty in other tasks, or mix old and new groups.
 *
 * The offsets of each source hold the `grouping` (topology/graph.h) of its downstream nodes. A node
 * that had neither setting looks like a new node there. So if a grouping differs at startup, the
 * changelogs are searched for state of the node. The offsets also keep the groupings of recently
 * removed nodes, so that a file that restores such a node can use its state.
 */
#ifndef LEAT_ENGINE_GROUPINGS_H
#define LEAT_ENGINE_GROUPINGS_H

#include "broker/broker.h"
#include "topology/graph.h"

/** Appends the groupings of the nodes downstream of a source to the metadata of its offset. Returns
 *  false if they do not fit. */
bool groupings_write(const struct graph *graph, const struct graph_topic *topic,
                     char metadata[BROKER_METADATA_SIZE]);

enum { REMOVED_GROUPINGS = 8 };

/** The groupings of nodes that the file no longer has, the latest first. */
struct removed_groupings {
    struct {
        uint32_t name_hash;
        int64_t grouping;
    } items[REMOVED_GROUPINGS];
    size_t count;
};

/** Reads the groupings of removed nodes from the metadata of a committed offset. */
void groupings_read_removed(struct removed_groupings *removed, const struct graph *graph,
                            const char *metadata);
/** Appends as many of the `removed` groupings as fit. `metadata` is for the next offset of the
 *  input that they were read from. */
void groupings_write_removed(const struct removed_groupings *removed,
                             char metadata[BROKER_METADATA_SIZE]);

/** Returns the grouping that the metadata of a source's offset have for the node, or 0. */
int64_t groupings_find(const char *metadata, const struct graph_node *node);

/** Returns whether --keep-state may accept state of this other grouping. */
bool groupings_may_keep(const struct graph_node *node, int64_t stored);

/** Compares the file's groupings with the group's offsets of all inputs. Fails with
 *  STATUS_FATAL/ERROR_MISMATCH, and marks each such node in `refused`, if a node's grouping has
 *  changed and a changelog has state of that node. `kept` is NULL without --keep-state, and else is
 *  set if that option has accepted another `by`. */
enum status groupings_check(const struct graph *graph, const struct broker_offset *offsets,
                            size_t count, struct broker *broker, bool *refused, bool *kept,
                            struct error *error);

#define GROUPINGS_CHANGED                                                                          \
    "\"by\" or \"table\" was added, removed or changed, or a source's \"key_format\" was; "        \
    "undo that, or give the node a new name"

#endif
