/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Group metadata: the member id and generation that go with a transaction's offsets. The consumer
 * may drop them while a call that was given up still reads them (offset_sender.h), so they count
 * their users. A copy is not possible: librdkafka refuses to read back its own serialised form if
 * the member id, which may begin with the user's client.id, is not ASCII.
 */
#ifndef LEAT_BROKER_KAFKA_GROUP_METADATA_H
#define LEAT_BROKER_KAFKA_GROUP_METADATA_H

#include "broker/kafka/library.h"

struct kafka_group_metadata {
    atomic_uint users;
    rd_kafka_consumer_group_metadata_t *value;
};

/** Takes `value`, and counts the caller as its first user. Returns NULL if `value` is NULL. */
struct kafka_group_metadata *kafka_group_metadata_create(rd_kafka_consumer_group_metadata_t *value);
/** Counts one more user, and returns `metadata`. */
struct kafka_group_metadata *kafka_group_metadata_retain(struct kafka_group_metadata *metadata);
/** The last user destroys it, in whichever thread. `metadata` may be NULL. */
void kafka_group_metadata_release(struct kafka_group_metadata *metadata);
/** Returns the generation, or -1 if it cannot be told. The other arguments are what the metadata
 *  must name; `instance_id` is NULL for a dynamic member. */
int32_t kafka_group_metadata_generation(const struct kafka_group_metadata *metadata,
                                        const char *group, const char *member_id,
                                        const char *instance_id);

#endif
