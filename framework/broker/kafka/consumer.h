/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka consumer: what consumer.c (records, slots) and group.c (membership) share. One thread.
 */
#ifndef LEAT_BROKER_KAFKA_CONSUMER_H
#define LEAT_BROKER_KAFKA_CONSUMER_H

#include "broker/kafka/handle.h"
#include "broker/kafka/slots.h"

struct kafka_consumer {
    struct consumer base;
    struct broker_kafka *broker;
    struct kafka_handle member; /* rk NULL: a plain reader */
    struct kafka_handle reader; /* rk NULL: nothing to read yet */
    rd_kafka_queue_t *queue;    /* for all slots but restore */
    struct kafka_refill refill; /* of that queue */
    struct kafka_slots slots;
    int64_t reader_partitions; /* The `partition_count` of a plain reader's options. */
    struct kafka_use member_use;
    rd_kafka_topic_partition_list_t *subscription; /* of the member */
    int64_t probed_ms; /* When a new probe was last asked, while a handle was outworn. */
    char *group;
    char *instance_id;  /* or NULL */
    char *member_id;    /* of the last assignment */
    int32_t generation; /* of the last assignment */
    struct kafka_group_metadata *metadata;
    struct kafka_group_metadata *revoked; /* The metadata that consumer_resume takes, or NULL. */
    bool resumed; /* It has taken them, and the member's JoinGroup is under way. */
    enum consumer_event_kind rebalance; /* unanswered, or CONSUMER_NOTHING */
    bool reported;                      /* the caller has seen it */
    bool answered;                      /* the last assignment was, by consumer_assign */
    bool lost;                          /* librdkafka said so once; its flag is cleared by assign */
    bool leaves;                        /* at its close; a static member only if told to */
    bool closing, uncommitted;
    struct {
        rd_kafka_queue_t *answers;
        uintptr_t sent, ended;
        rd_kafka_resp_err_t code; /* of the one that was sent last */
        bool answered;            /* that one is */
        bool may_go_back;         /* One has failed, and may yet arrive after a later one. */
    } commits;                    /* of offsets, outside of a transaction */
    char *member_file;            /* or NULL */
    size_t records;
    int64_t cut_warned_ms;  /* when a header name that is cut was last logged; 0: never */
    int64_t drained_ms;     /* when a poll last found the queue empty (monotonic) */
    unsigned interruptions; /* The count of the fetching handle when it was last passed on. */
    size_t paused_count;    /* of the slots */
    struct broker_partition *partitions; /* of the last assignment */
    size_t partition_count;
};

/** Destroys `queue`, and puts another one or NULL in its place. Other threads wake through it. */
void kafka_consumer_swap_queue(struct kafka_consumer *consumer, rd_kafka_queue_t *queue);
/** Joins the group in the background; sets `member`. */
enum status kafka_group_join(struct kafka_consumer *consumer,
                             const struct consumer_options *options, struct error *error);
/** Takes the next step towards a new `member`. It first loses its assignment, and is replaced when
 *  the caller has given that back. */
enum status kafka_group_renew(struct kafka_consumer *consumer, struct error *error);
/** Assigns the slots that the member reads, each at its next offset. */
enum status kafka_group_assign(struct kafka_consumer *consumer, struct error *error);
enum status kafka_group_unassign(struct kafka_consumer *consumer, struct error *error);
/** Closes `member`, at any stage of a rebalance. It leaves the group only with `leaves`. */
void kafka_group_close(struct kafka_consumer *consumer);
/** Operations of the seam. */
enum status kafka_committed(struct consumer *, struct broker_offset *, size_t, int64_t,
                            struct error *);
enum status kafka_commit_offsets(struct consumer *, const struct broker_offset *, size_t, int64_t,
                                 struct error *);
bool kafka_owns(struct consumer *);
bool kafka_resume(struct consumer *);

#endif
