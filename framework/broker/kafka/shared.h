/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka shared: handles for questions, which the whole process shares. Whoever needs one first
 * makes it. They are closed with the broker, unless one is retired or outworn (renewal.h). The
 * *probe* is the one that administrates, and always exists. Any thread.
 */
#ifndef LEAT_BROKER_KAFKA_SHARED_H
#define LEAT_BROKER_KAFKA_SHARED_H

#include "broker/kafka/handle.h"

enum kafka_shared_kind {
    KAFKA_SEES_COMMITTED,
    KAFKA_SEES_ALL,
    KAFKA_FORGETS_TOPICS /* It caches no metadata, and so can only ask for that. */
};

struct kafka_shared {
    struct kafka_shared *next;
    size_t users; /* Under the broker's lock. Its list counts as one. */
    char *group;  /* or NULL */
    enum kafka_shared_kind kind;
    int64_t opened_ms;
    int64_t replaced_ms; /* When a successor of the probe was last tried, under the lock. */
    pthread_t closer;    /* Set while it is in the list `closing`. */
    struct kafka_handle handle;
    rd_kafka_queue_t *purged; /* Of the probe: it gets the answers to broker_purge. */
    atomic_int open_purges;
    atomic_bool refused; /* the group refused us since it last answered; librdkafka tells it once */
};

/** Opens the first probe. */
enum status kafka_probe_open(struct broker_kafka *broker, void (*set_callbacks)(rd_kafka_conf_t *),
                             struct error *error);
/** Returns the probe. Release it after the question. */
struct kafka_shared *kafka_probe_get(struct broker_kafka *broker);
/** Returns whether an outworn handle is superseded. It asks a new probe for that. */
bool kafka_probe_supersedes(const struct kafka_handle *handle);
/** The handle that sees all records, has this group.id, and never joins the group. Release it
 *  after the question. */
enum status kafka_shared_get(struct broker_kafka *broker, const char *group,
                             struct kafka_shared **out, struct error *error);
/** The same for a `read_committed` handle, whose OffsetFetch has RequireStable (KIP-447). */
enum status kafka_shared_get_stable(struct broker_kafka *broker, const char *group,
                                    struct kafka_shared **out, struct error *error);
/** The same for a handle without a group. */
enum status kafka_shared_get_reader(struct broker_kafka *broker, enum kafka_shared_kind kind,
                                    struct kafka_shared **out, struct error *error);
/** Whether this librdkafka damages a handle's cache of metadata when it learns that a cached topic
 *  was created anew (its issue 4964). That handle may crash, or never find the topic's leaders
 *  again. The probe is seldom replaced, so it then knows only the topics that it purges, and its
 *  cache expires early. Consumers, producers and the handles that list offsets remain exposed. */
bool kafka_damages_its_cache(void);
/** Asks the cluster for the metadata of one topic, which may say that it does not exist. The caller
 *  destroys them. */
enum status kafka_shared_ask_metadata(struct broker_kafka *broker, const char *topic,
                                      int timeout_ms, const struct rd_kafka_metadata **metadata,
                                      struct error *error);
/** For AUTO. Accepts a pointer to NULL. */
void kafka_shared_release(struct kafka_shared **shared);
/** Later questions get a new handle, and the last release closes this one. */
void kafka_shared_retire(struct kafka_shared *shared);
/** Replaces the handles that would damage their cache if a deleted topic is created again. */
void kafka_shared_forget_topics(struct broker_kafka *broker);
/** False: librdkafka hangs in the close of a retired handle. */
bool kafka_shared_close(struct broker_kafka *broker);

#endif
