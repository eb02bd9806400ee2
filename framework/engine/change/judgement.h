/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Judgement: what a topology file would do to the state that its application has. It rests on the
 * group's committed offsets (shape.h), writes nothing, and is safe beside a running job.
 */
#ifndef LEAT_ENGINE_JUDGEMENT_H
#define LEAT_ENGINE_JUDGEMENT_H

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

struct judgement {
    struct node_change *changes; /* The file's stateful nodes, and then those that are gone. */
    size_t change_count;
    bool made;
    bool same_shape;         /* The process may join a group that has members. */
    int64_t version;         /* The tasks commit the file's shape with it. */
    struct error lost_input; /* Its status is STATUS_OK, or R8 is sure to stop the run. */
};

/** `topics` is by index of graph->topics. A refusal is no error here: see judgement_enforce. */
enum status judgement_make(struct judgement *judgement, const struct graph *graph,
                           struct broker *broker, const struct topic_facts *topics,
                           enum continue_from from, struct error *error);
void judgement_finish(struct judgement *judgement);
/** Sets `same_shape` and `version` alone. */
enum status judgement_compare_shape(struct judgement *judgement, const struct graph *graph,
                                    struct broker *broker, struct error *error);

/** The text for the offsets of a reset. Its shape is later than that of every committed offset. */
enum status judgement_mark_reset(const struct graph *graph, struct broker *broker,
                                 char mark[BROKER_METADATA_SIZE], struct error *error);

/** Records a refusal that another check has found. */
void judgement_refuse(struct judgement *judgement, const struct graph_node *node, const char *text);
/** STATUS_BAD_CONFIG for the first refused node, or else `lost_input`. */
enum status judgement_enforce(const struct judgement *judgement, struct error *error);
/** Logs a warning for each state that is extended or unused, and each table that lacks rows. */
void judgement_warn(const struct judgement *judgement);
const char *judgement_verdict_name(enum change_verdict verdict);

#endif
