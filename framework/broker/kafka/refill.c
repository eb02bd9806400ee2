/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/refill.h"

enum { FETCHES_IN_TIME_VERSION = 0x020200ff }; /* since it has fetch.queue.backoff.ms */

bool kafka_refill_due(struct kafka_refill *refill, const rd_kafka_message_t *record,
                      int64_t queue_size)
{
    ensure(record != NULL);
    refill->taken += (int64_t)record->len + KAFKA_RECORD_OVERHEAD;
    if (refill->taken < queue_size / 2) {
        return false;
    }
    refill->taken = 0;
    return rd_kafka_version() < FETCHES_IN_TIME_VERSION;
}

/* Any request to a leader wakes its thread. This one costs little: where does the partition end?
   Nobody waits for the answer. */
void kafka_refill_wake(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *partitions)
{
    ensure(rk != NULL && partitions != NULL);
    for (int i = 0; i < partitions->cnt; i++) {
        partitions->elems[i].offset = RD_KAFKA_OFFSET_END;
    }
    (void)rd_kafka_offsets_for_times(rk, partitions, 0);
}
