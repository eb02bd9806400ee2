/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_TESTS_AWAIT_LEADERS_H
#define LEAT_TESTS_AWAIT_LEADERS_H

#include "base/clock.h"
#include "broker/broker.h"

/** Kafka answers CreateTopics before the partitions have a leader, and refuses requests until then.
 * If none comes within a minute, the test's next call fails with the reason. */
static inline void await_leaders(struct broker *broker, const char *topic, int32_t partitions)
{
    int64_t until_ms = clock_monotonic_ms(clock_system()) + 60000;
    for (int32_t partition = 0; partition < partitions; partition++) {
        struct error error;
        int64_t start = 0;
        int64_t end = 0;
        while (broker_log_range(broker, topic, partition, &start, &end, &error) == STATUS_RETRY &&
               clock_monotonic_ms(clock_system()) < until_ms) {
            clock_sleep_ms(clock_system(), 10);
        }
    }
}

#endif
