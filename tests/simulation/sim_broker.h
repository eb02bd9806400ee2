/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Simulated cluster: a broker behind broker.h, in memory and in virtual time, as nasty as Kafka.
 *
 *  - Logs hold open transactions; each ends with a marker that takes an offset and is written one
 * partition at a time, some time after EndTxn was answered. Committed readers stop at the last
 * stable offset and never see aborted records; a position may lie behind control records only.
 *  - Offsets of a transaction are pending in the group until their own marker: stable fetches wait.
 *  - Coordinators keep epochs per transactional id: init aborts the open transaction and fences; a
 *    transaction that is too old is aborted by a scan and its owner fenced.
 *  - Groups have generations, static and dynamic members, a vote, eager assignment, sessions. A
 *    stale generation is refused; who owns a partition is not checked.
 *  - A static member that returns keeps its partitions, even if it has other topics now.
 *  - Requests may be slow, lost, unanswered, or arrive late, after their sender gave up
 * (KAFKA-17754).
 *
 * Not simulated: several brokers, replication, cooperative assignment.
 */
#ifndef LEAT_SIMULATION_SIM_BROKER_H
#define LEAT_SIMULATION_SIM_BROKER_H

#include "broker/broker.h"
#include "sim.h"

#define SIM_PLACEMENT_TOPIC "app-placement"

struct sim_cluster;

/** What a process is told when it asks for the placement topic. */
enum sim_topic_view {
    VIEW_TRUE,
    VIEW_DENIED,
    VIEW_NO_CREATION, /* It may only not create the topic. */
    VIEW_NO_COMMIT,   /* It may only not commit a table. */
    VIEW_ABSENT       /* With `range`, the process then acts as a release without placement. */
};

/** What may go wrong; all zero = nothing does. Rates are per 10,000 requests. */
struct sim_faults {
    uint32_t slow;        /* answered after 0.2 to 3 s */
    uint32_t broken;      /* the connection breaks: lost, unanswered or late */
    uint32_t late_init;   /* an InitProducerId arrives a second time, later */
    uint32_t refused;     /* a produce fails for good */
    uint32_t late_join;   /* A member joins again only after the group has gone on without it. */
    uint32_t stale_group; /* DescribeGroups shows the generation before. */
    uint32_t torn_table;  /* OffsetFetch has the first part of the placement table before. */
    int64_t late_ms;      /* how late at most */
    int64_t marker_ms;    /* how long a marker may take at most */
    int64_t fence_ms;     /* mean time between transactions that the coordinator gives up early; 0 =
                             never */
    int64_t rebalance_ms; /* mean time between rebalances without a reason; 0 = never */
    int64_t compact_ms;   /* mean time between compactions of a compacted topic; 0 = never */
    int64_t tombstone_ms; /* how long they keep deletions (delete.retention.ms); 0 = for ever */
    int64_t cut_ms;  /* mean time between cuts of the network of one process or, rarely, of all; 0 =
                       never */
    int64_t scan_ms; /* how often transactions are checked for their time-out; 0 = 10 s */
    bool shuffle;    /* a rebalance moves partitions even without a new member */
    bool unverified; /* brokers before 3.6: a produce need not belong to an open transaction */
};

struct sim_statistics {
    int64_t committed, aborted, empty, fenced, timed_out, inits, takeovers, rebalances, expired,
        broken, cuts, late_ends, late_offsets,
        torn; /* torn: a late EndTxn ended a later transaction */
};

struct sim_cluster *sim_cluster_create(struct sim *sim, const struct sim_faults *faults);
/** Every broker handle must be closed or dropped before. */
void sim_cluster_destroy(struct sim_cluster *cluster);
/** From now on nothing goes wrong (requests under way still may). */
void sim_cluster_heal(struct sim_cluster *cluster);
const struct sim_statistics *sim_cluster_statistics(const struct sim_cluster *cluster);

/** One process's view of the cluster. `settings` gives the time-outs; the handle belongs to the
 * running fiber's process. */
struct broker *sim_broker_open(struct sim_cluster *cluster, const struct broker_settings *settings);
void sim_broker_set_view(struct broker *broker, enum sim_topic_view view);
/** The process died: its consumers and producers are gone without a word, requests under way may
 *  still arrive. Takes NULL. */
void sim_broker_drop(struct broker *broker);

/* ---- Direct access for tests and oracles: no time passes, nothing fails ---- */

void sim_topic_make(struct sim_cluster *cluster, const char *name, int32_t partitions,
                    bool compacted);
/** Visits a record, or those of a pack, as sim_read does. False: a visit has returned that. */
bool sim_visit_records(const struct broker_record *record,
                       bool (*visit)(void *context, const struct broker_record *record),
                       void *context);
/** Groups learn of the new partitions in their next rebalance. */
void sim_topic_grow(struct sim_cluster *cluster, const char *name, int32_t partitions);
/** Returns whether the topic was there. */
bool sim_topic_delete(struct sim_cluster *cluster, const char *name);
/** Appends a committed record and returns its offset. */
int64_t sim_append(struct sim_cluster *cluster, const char *topic, int32_t partition,
                   struct bytes key, struct bytes value, int64_t timestamp_ms);
int32_t sim_partition_count(struct sim_cluster *cluster, const char *topic);
/** A record, with one header, of a transaction of `id` that was decided, whose marker the broker
 * lost: the last stable offset stays there for good. */
void sim_lose_marker(struct sim_cluster *cluster, const char *topic, int32_t partition,
                     const char *id, const char *header);
/** The same for the offset of one partition: it stays pending for good. */
void sim_lose_offset_marker(struct sim_cluster *cluster, const char *group, const char *topic,
                            int32_t partition);
int64_t sim_log_end(struct sim_cluster *cluster, const char *topic, int32_t partition);
int64_t sim_log_stable(struct sim_cluster *cluster, const char *topic, int32_t partition);
/** The committed records from `offset` on, in order, until `visit` answers false. */
void sim_read(struct sim_cluster *cluster, const char *topic, int32_t partition, int64_t offset,
              bool (*visit)(void *context, const struct broker_record *record), void *context);
/** The same from the beginning, with what was compacted away or deleted since. */
void sim_read_history(struct sim_cluster *cluster, const char *topic, int32_t partition,
                      bool (*visit)(void *context, const struct broker_record *record),
                      void *context);
/** What lies below `before` is no history any more. */
void sim_forget_history(struct sim_cluster *cluster, const char *topic, int32_t partition,
                        int64_t before);
/** All committed records, also those that no reader gets to for the open transactions before
 *  them. */
void sim_read_committed(struct sim_cluster *cluster, const char *topic, int32_t partition,
                        bool (*visit)(void *context, const struct broker_record *record),
                        void *context);
/** Returns a number above 0 for the transaction of the record at this offset. Offsets do not tell
 *  transactions apart, since the records of another producer may come before a marker. */
uint64_t sim_transaction_at(struct sim_cluster *cluster, const char *topic, int32_t partition,
                            int64_t offset);
/** The committed offset, pending ones left aside; BROKER_NO_OFFSET if none. */
int64_t sim_group_offset(struct sim_cluster *cluster, const char *group, const char *topic,
                         int32_t partition);
/** Whether an open transaction has sent an offset of the group. */
bool sim_group_has_pending(struct sim_cluster *cluster, const char *group);
/** Returns the id of an open transaction with records and with offsets of the group, or NULL. */
const char *sim_group_find_pending_writer(struct sim_cluster *cluster, const char *group);
/** What was committed with it. */
const char *sim_group_metadata(struct sim_cluster *cluster, const char *group, const char *topic,
                               int32_t partition);
void sim_group_set_offset(struct sim_cluster *cluster, const char *group, const char *topic,
                          int32_t partition, int64_t offset, const char *metadata);
/** From now on, the tasks of these partitions (one bit each) seem to be of a release that publishes
 *  no holds: a fetch of watermarks gets their offsets without the entries `d`. */
void sim_hide_holds(struct sim_cluster *cluster, uint32_t partitions);
/** Hides all entries 'D' likewise, as if the writers were instances of 0.6.0. */
void sim_hide_node_holds(struct sim_cluster *cluster);
/** Deletes an empty group, and commits the offsets of its inputs again, as a tool would. */
void sim_group_recreate(struct sim_cluster *cluster, const char *group);
/** All members must rejoin. */
void sim_group_rebalance(struct sim_cluster *cluster, const char *group);

#define SIM_STRANGER "a-stranger" /* its member id */
/** A consumer of one topic that is not Leat's. It joins each rebalance, and reads nothing. */
struct sim_stranger {
    const char *client, *instance, *topic;
    bool offers_roundrobin;
};
/** The text of `client` must outlive the cluster. */
void sim_group_add_stranger(struct sim_cluster *cluster, const char *group,
                            struct sim_stranger stranger);
/** No transaction is open or waits for its markers. */
bool sim_cluster_settled(const struct sim_cluster *cluster);
/** None waits for its markers. */
bool sim_cluster_marked(const struct sim_cluster *cluster);
/** The coordinator gives up the open transaction of this id now. False if none is open. */
bool sim_fence(struct sim_cluster *cluster, const char *transactional_id);
/** Keeps the last record of each key below the stable end, drops what was aborted; with
 * `tombstones` false drops deletions too. The last two records of a log stay. */
void sim_compact(struct sim_cluster *cluster, const char *topic, bool tombstones);
/** The same, as Kafka does it: a deletion stays for that long after the first compaction that came
 * by. */
void sim_compact_aged(struct sim_cluster *cluster, const char *topic, int64_t tombstone_ms);
/** Removes the record at this offset, if there is one, as a compaction would. */
void sim_lose_record(struct sim_cluster *cluster, const char *topic, int32_t partition,
                     int64_t offset);
/** Deletes what lies below `before`. */
void sim_retain(struct sim_cluster *cluster, const char *topic, int32_t partition, int64_t before);

/* ---- Logs that are replaced or truncated ---- */

/** What clients learn about that. All zero: they may take it that no log changes. */
struct sim_log_changes {
    bool possible;
    bool hides_policy; /* Topics without compaction do not tell their cleanup.policy. */
    bool has_ids;      /* Topics tell their ids. */
    bool has_reports;  /* A consumer is told if records that it has delivered are truncated. */
};

void sim_allow_log_changes(struct sim_cluster *cluster, struct sim_log_changes changes);
/** The log loses its records from `offset` on. No transaction may be open in it. */
void sim_truncate(struct sim_cluster *cluster, const char *topic, int32_t partition,
                  int64_t offset);
/** A topic with another id takes the place of this one, and no consumer is told. It is empty, or
 *  a `copy`. The groups keep their offsets, as if a late commit had brought them back. */
void sim_replace(struct sim_cluster *cluster, const char *topic, bool copy);
/** Each consumer counts an interruption. */
void sim_interrupt(struct sim_cluster *cluster);

#endif
