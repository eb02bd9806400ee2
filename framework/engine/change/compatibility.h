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

#include "base/text_list.h"
#include "engine/change/shape.h"
#include "engine/change/verdict.h"
#include "engine/environment.h"

struct node_change {
    const char *node; /* This is the node's name, or NULL if the file no longer has the node. */
    uint32_t name_hash;
    enum change_verdict verdict;
    bool has_own_error; /* It is refused by another check, which gives the error. */
    bool is_told;       /* An earlier run has warned of it, or its tasks do. */
    /* The run would give up state, or go on with a state that lacks records. `text` tells that,
       and this how to avoid it. It is NULL if there is no such loss. */
    const char *loss_fix;
    char text[800];
};

struct compatibility {
    struct node_change *changes; /* The file's stateful nodes, and then those that are gone. */
    size_t change_count;
    struct text_list warnings; /* These are on stale rows that views wrote. */
    bool lacks_queries; /* Some state of a job in SQL has no record of the query that made it. */
    bool made;          /* The check has run to its end. */
    bool same_shape;    /* The shape is unchanged, so the process may join running members. */
    bool uses_continue_from; /* Without that option a node would be refused. */
    bool state_lost;         /* The broker has lost a state of which this instance has a store. */
    bool has_old_meanings;   /* Only 0.6.0 or older has committed the offsets (meanings.h). */
    bool uses_keep_state;    /* That option has accepted a signature or a query. */
    int64_t version; /* This is committed with the shape, and rises when the shape changes. */
    struct error lost_input; /* A state is lost, or its task reads none of its topics. */
};

/** The options of `run` with which a user goes on after a refusal. */
struct change_options {
    enum continue_from from;
    bool keeps_state;
};

/** Checks the file, and fills `compatibility` anew. `topics` is indexed like graph->topics. A
 *  refusal is not an error until compatibility_enforce. */
enum status compatibility_check(struct compatibility *compatibility, const struct program *program,
                                struct broker *broker, const struct topic_facts *topics,
                                struct change_options options, struct error *error);

/** The offsets of an export. Their topics have the names that the importing file gives them. */
struct exported_group {
    const char *application; /* It has committed the offsets. */
    const struct broker_group_offset *offsets;
    size_t count;
    const char *const *states; /* These are the names of its stateful sub-topologies. */
    size_t state_count;
    const char *const *unread_topics; /* The export has unread records of these. */
    size_t unread_count;
    bool keeps_state; /* What --keep-state would accept is left to the first run. */
};

/** Checks the file against the state of an export, in place of the job's own. */
enum status compatibility_check_export(struct compatibility *compatibility,
                                       const struct program *program,
                                       const struct exported_group *group, struct error *error);
void compatibility_finish(struct compatibility *compatibility);
/** Reads the offsets again, and sets only `same_shape` and `version`. */
enum status compatibility_compare_shape(struct compatibility *compatibility,
                                        const struct graph *graph, struct broker *broker,
                                        struct error *error);

/** Fills `mark` with the offset metadata that `topology reset` commits. The shape in `mark` has a
 *  higher version than that of any committed offset. */
enum status compatibility_mark_reset(const struct graph *graph, struct broker *broker,
                                     char mark[BROKER_METADATA_SIZE], struct error *error);

/** Records a refusal that another check has found. */
void compatibility_refuse(struct compatibility *compatibility, const struct graph_node *node,
                          const char *text);
/** Refuses each node with state that depends on this topic, which another check has refused. With
 *  GRAPH_NONE, that is every node with state. */
void compatibility_refuse_readers(struct compatibility *compatibility, const struct graph *graph,
                                  uint32_t topic);
/** Returns STATUS_BAD_CONFIG for the first refused node, or else `lost_input`. */
enum status compatibility_enforce(const struct compatibility *compatibility, struct error *error);
/** Refuses each node that has a loss. The error names the first, and the log the others. */
enum status compatibility_refuse_losses(struct compatibility *compatibility, struct error *error);
/** Returns the text of a node with a loss, with the node's name. The caller frees it. */
char *compatibility_describe(const struct node_change *change);
/** Logs each loss as accepted, and a warning for each other state that is extended, stale or
 *  unused. */
void compatibility_warn(const struct compatibility *compatibility,
                        struct continuation *continuation);
/** Returns the word that users see for a verdict. */
const char *compatibility_verdict_name(enum change_verdict verdict);

#endif
