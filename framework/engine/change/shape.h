/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Identifies the version of a topology file that a consumer group runs. Users edit the file between
 * runs, and two versions that disagree about inputs or state must never run in one group. So each
 * task describes its version in the metadata string of the offsets that it commits.
 *
 *   signature  a number that identifies the meaning of a node's state (leat_declare_state)
 *   shape      a hash of each sub-topology's name, input topics, and stateful nodes with their
 *              signatures. Files of one shape can run side by side.
 *   version    counts the changes of shape in a group. The *current* shape is the latest one that
 *              an offset names.
 *
 * Tasks commit all three with their offsets (task_shape.h). A process reads them before it joins
 * the group (compatibility.h), and waits while other instances run another shape (shape_wait.h).
 */
#ifndef LEAT_ENGINE_SHAPE_H
#define LEAT_ENGINE_SHAPE_H

#include "engine/offset_metadata.h"
#include "topology/graph.h"

/** These hash the file's shape and a name. Both hashes are stored in offset metadata, so changing
 *  either function would make an unchanged topology file look like another version. */
uint32_t shape_hash(const struct graph *graph);
uint32_t shape_name_hash(const char *name);

/** Returns whether `shape` has the higher version or, if the versions are equal, the higher
 *  hash. */
static inline bool shape_is_later(struct job_shape shape, struct job_shape other)
{
    return shape.version != other.version ? shape.version > other.version : shape.hash > other.hash;
}

/** Returns whether a node can have state. It may be a *part*: a node that Leat adds for a clause of
 *  another node, such as `where`, under the same name. */
static inline bool shape_is_stateful(const struct graph_node *node)
{
    return node->kind == GRAPH_OPERATOR && (node->has_store || node->has_timers);
}

/** Returns the signature of a node. A part has the signature of the node that it was added for. */
static inline const struct graph_signature *shape_signature(const struct graph *graph,
                                                            const struct graph_node *node)
{
    return &graph->nodes[node->owner].signature;
}

/** Returns the stateful node or part of a sub-topology that has this `name_hash`, or NULL. */
const struct graph_node *shape_find_node(const struct graph *graph,
                                         const struct graph_sub_topology *sub, uint32_t name_hash);

/** Describes one stateful node in the metadata of a committed offset (METADATA_STATE). */
struct node_entry {
    uint32_t name_hash, signature;
    bool has_state; /* The node or one of its parts had state in the task at the commit. */
};

/** Returns the stateful node or part of a sub-topology that the entry describes, or NULL. */
const struct graph_node *shape_find_entry(const struct graph *graph,
                                          const struct graph_sub_topology *sub,
                                          struct node_entry entry);
/** Appends the entry. Returns false if it does not fit. */
bool shape_add_entry(char metadata[BROKER_METADATA_SIZE], struct node_entry entry);
/** Reads the next entry and moves `*metadata` past it. Returns false at the end. */
bool shape_next_entry(const char **metadata, struct node_entry *entry);

enum signature_match { SIGNATURE_SAME, SIGNATURE_OLDER, SIGNATURE_OTHER };
/** Compares a node's signature with that of its stored state. The node can still read the state
 *  with SIGNATURE_OLDER, but not with SIGNATURE_OTHER. State that was written without a signature
 *  (0) gives SIGNATURE_SAME. keyed_build.h compares a signature that has `keyed`. */
enum signature_match shape_match(const struct graph_signature *signature, uint32_t stored);
/** Returns whether --keep-state may accept the node's state of this other signature, since only the
 *  texts of expressions differ. `metadata` is of the offset that has the signature. */
bool shape_may_keep(const struct graph *graph, const struct graph_node *node, uint32_t stored,
                    const char *metadata);

#endif
