/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The placement table: which member of the group runs which task in one generation.
 *
 * It is stored in the group's offsets of the topic <application>-placement. Each of those offsets
 * is the generation, and their metadata, joined in order, are the encoded table.
 *
 * A task is one partition number of all topics of a sub-topology. Its *owner* runs it. Its *home*
 * is the member that it returns to, and differs from the owner only while that member is absent.
 *
 * Invariants
 *  - A topic is in at most one sub-topology, so no partition has two owners.
 *  - An owner is a present member. With PLACEMENT_OWNERS, each task has one.
 *  - Decoding takes a table that breaks these rules for damaged. So the writer asserts that it can
 *    decode what it is about to commit.
 */
#ifndef LEAT_ENGINE_PLACEMENT_TABLE_H
#define LEAT_ENGINE_PLACEMENT_TABLE_H

#include "broker/broker.h"

enum { PLACEMENT_PARTITIONS = 16, PLACEMENT_FORMAT = 1, PLACEMENT_NOBODY = -1 };

/** These numbers are stored. */
enum placement_kind {
    PLACEMENT_NOTHING = 0, /* Nobody runs a task, because the owners did not fit. */
    PLACEMENT_RANGES = 1,  /* Members run what Kafka has assigned. Any owners only record that. */
    PLACEMENT_OWNERS = 2   /* Members run the tasks that they own. */
};

struct placement_member {
    const char *name;  /* "<instance>-<worker>", or the member id of a dynamic member */
    uint32_t instance; /* The placement_instance_hash of the name up to its last '-'. */
    bool present;      /* An absent member owns nothing, and is listed as a home. */
};

struct placement_topic {
    const char *name;
    int32_t partition_count;
};

struct placement_task {
    int32_t owner, home; /* Each is an index of a member, or PLACEMENT_NOBODY. */
};

struct placement_sub_topology {
    const char *name;
    bool stateful;
    const struct placement_topic *topics;
    int32_t topic_count;
    struct placement_task *tasks; /* by partition */
    int32_t task_count;           /* the largest partition count of its topics */
};

/** Begins as {0}, and owns all that it points to. */
struct placement_table {
    int64_t generation;
    enum placement_kind kind;
    struct placement_member *members;
    int32_t member_count;
    struct placement_sub_topology *sub_topologies;
    int32_t sub_topology_count;
    struct arena arena;
};

/** Frees the table and leaves it as {0}. */
void placement_table_finish(struct placement_table *table);

/** Gives a table without members its present ones. It sorts `names`, and lists a name once. */
void placement_table_set_members(struct placement_table *table, const char **names, size_t count);
/** Returns the index of this member, which is added as absent if it is not listed. */
int32_t placement_table_add_home(struct placement_table *table, const char *name);
/** Adds tasks without owners and homes. The table must not have any of the topics yet. */
void placement_table_add_sub_topology(struct placement_table *table, const char *name,
                                      bool stateful, const struct placement_topic *topics,
                                      int32_t topic_count);

/** The index of a present or absent member, or PLACEMENT_NOBODY. */
int32_t placement_table_member(const struct placement_table *table, const char *name);
/** NULL if the table has none of this name. */
const struct placement_sub_topology *
placement_table_sub_topology(const struct placement_table *table, const char *name);
/** The task that reads this partition, or NULL if the table lacks the topic or the partition. */
struct placement_task *placement_table_task(const struct placement_table *table, const char *topic,
                                            int32_t partition);
/** Is the same on all machines. Two names with one hash only disturb the balance. */
uint32_t placement_instance_hash(struct bytes instance);

/** The PLACEMENT_PARTITIONS offsets of `topic`, to be fetched or filled. The caller frees them. */
struct broker_offset *placement_offsets_create(const char *topic);
/** Sets the offset and metadata of each. If the table is too large, it only returns false. */
bool placement_table_encode(const struct placement_table *table, struct broker_offset *offsets);

enum placement_decoded {
    PLACEMENT_DECODED,
    PLACEMENT_ABSENT,         /* No offset has metadata, as in a new group or after a reset. */
    PLACEMENT_TORN,           /* The offsets name different generations. */
    PLACEMENT_UNKNOWN_FORMAT, /* A later release has written it. */
    PLACEMENT_DAMAGED
};

/** Replaces `table`. On failure it is empty, and its generation is that of the offsets, or
 * BROKER_NO_OFFSET if they are absent or torn. */
enum placement_decoded placement_table_decode(struct placement_table *table,
                                              const struct broker_offset *offsets);

#endif
