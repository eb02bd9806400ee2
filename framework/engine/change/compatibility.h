/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks what an edited topology file would do to the job's stored state, before any record is
 * processed. Each stateful node gets a verdict, such as kept or refused. The check reads the
 * metadata of the group's committed offsets, writes nothing, and is safe beside a running job.
 *
 *   shape      a hash of the file's sub-topologies, their inputs and their stateful nodes
 *   signature  a number that stands for the meaning of a node's stored values
 */
#ifndef LEAT_ENGINE_COMPATIBILITY_H
#define LEAT_ENGINE_COMPATIBILITY_H

#include "engine/change/shape.h"
#include "engine/environment.h"

/** If the tasks of a node differ, the later verdict in this list counts. */
enum change_verdict {
    VERDICT_NEW,     /* The node has no state. */
    VERDICT_UNKNOWN, /* The offsets do not tell, as those of an older release. */
    VERDICT_KEPT,
    VERDICT_EXTENDED, /* The node goes on with state of an older signature. */
    VERDICT_UNUSED,   /* State is left behind. */
    VERDICT_REFUSED
};

struct node_change {
    const char *node; /* NULL: the file no longer has it. */
    uint32_t name_hash;
    enum change_verdict verdict;
    char text[400];
};

struct compatibility {
    struct node_change *changes; /* The file's stateful nodes, and then those that are gone. */
    size_t change_count;
    bool made;               /* The check has run to its end. */
    bool same_shape;         /* The process may join a group that has members. */
    int64_t version;         /* The tasks commit the file's shape with it. */
    struct error lost_input; /* Set if a state has lost all of its inputs. */
};

/** Checks the file, and fills `compatibility` anew. `topics` is by index of graph->topics. A
 *  refusal is no error here: see compatibility_enforce. */
enum status compatibility_check(struct compatibility *compatibility, const struct graph *graph,
                                struct broker *broker, const struct topic_facts *topics,
                                enum continue_from from, struct error *error);
void compatibility_finish(struct compatibility *compatibility);
/** Reads the offsets again, and sets only `same_shape` and `version`. */
enum status compatibility_compare_shape(struct compatibility *compatibility,
                                        const struct graph *graph, struct broker *broker,
                                        struct error *error);

/** Writes the metadata for the offsets of a reset. Its shape is later than that of every committed
 *  offset. */
enum status compatibility_mark_reset(const struct graph *graph, struct broker *broker,
                                     char mark[BROKER_METADATA_SIZE], struct error *error);

/** Records a refusal that another check has found. */
void compatibility_refuse(struct compatibility *compatibility, const struct graph_node *node,
                          const char *text);
/** Returns STATUS_BAD_CONFIG for the first refused node, or else `lost_input`. */
enum status compatibility_enforce(const struct compatibility *compatibility, struct error *error);
/** Logs a warning for each state that is extended or unused, and each table that lacks rows. */
void compatibility_warn(const struct compatibility *compatibility);
/** Returns the word that users see for a verdict. */
const char *compatibility_verdict_name(enum change_verdict verdict);

#endif
