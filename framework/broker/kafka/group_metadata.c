/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/group_metadata.h"

#include "base/bytes.h"
#include "base/try.h"

#include <stdlib.h>
#include <string.h>

/* librdkafka has this function from 2.8.0 on. */
#if RD_KAFKA_VERSION < 0x020800ff
int32_t
rd_kafka_consumer_group_metadata_generation_id(const rd_kafka_consumer_group_metadata_t *value);
#endif
#pragma weak rd_kafka_consumer_group_metadata_generation_id

struct kafka_group_metadata *kafka_group_metadata_create(rd_kafka_consumer_group_metadata_t *value)
{
    if (value == NULL) {
        return NULL;
    }
    struct kafka_group_metadata *metadata = memory_allocate(sizeof *metadata);
    atomic_init(&metadata->users, 1);
    metadata->value = value;
    return metadata;
}

struct kafka_group_metadata *kafka_group_metadata_retain(struct kafka_group_metadata *metadata)
{
    atomic_fetch_add(&metadata->users, 1);
    return metadata;
}

void kafka_group_metadata_release(struct kafka_group_metadata *metadata)
{
    if (metadata != NULL && atomic_fetch_sub(&metadata->users, 1) == 1) {
        rd_kafka_consumer_group_metadata_destroy(metadata->value);
        free(metadata);
    }
}

static void serialise(const rd_kafka_consumer_group_metadata_t *value, struct buffer *out)
{
    void *data = NULL;
    size_t size = 0;
    ensure(rd_kafka_consumer_group_metadata_write(value, &data, &size) == NULL);
    buffer_append(out, data, size);
    rd_kafka_mem_free(NULL, data);
}

/* The serialised form is not documented. So the number that is read from it counts only if new
   metadata with that number have the same form. */
int32_t kafka_group_metadata_generation(const struct kafka_group_metadata *metadata,
                                        const char *group, const char *member_id,
                                        const char *instance_id)
{
    if (rd_kafka_consumer_group_metadata_generation_id != NULL) {
        return rd_kafka_consumer_group_metadata_generation_id(metadata->value);
    }
    const size_t at = strlen("CGMDv2:");
    int32_t generation = -1;
    AUTO(buffer_finish) struct buffer given = {0};
    AUTO(buffer_finish) struct buffer rebuilt = {0};
    serialise(metadata->value, &given);
    if (given.size >= at + sizeof generation) {
        memcpy(&generation, given.data + at, sizeof generation);
    }
    rd_kafka_consumer_group_metadata_t *value =
        rd_kafka_consumer_group_metadata_new_with_genid(group, generation, member_id, instance_id);
    serialise(value, &rebuilt);
    rd_kafka_consumer_group_metadata_destroy(value);
    return bytes_equal((struct bytes){given.data, given.size},
                       (struct bytes){rebuilt.data, rebuilt.size})
               ? generation
               : -1;
}
