/* SPDX-License-Identifier: Apache-2.0 */
/* Spy: stands between a writer and its consumer, to make calls fail or time pass. One a process. */
#ifndef LEAT_TESTS_OUTLET_SPY_H
#define LEAT_TESTS_OUTLET_SPY_H

#include "broker/broker.h"

/** Only the writer's thread may change it while the writer runs. */
struct spy {
    int failing_lookups; /* So many calls of consumer_committed still fail for now. */
    int64_t idle_ms;     /* A poll that gives nothing moves the writer's clock by so much. */
};

extern struct spy spy;

/** Applies to the broker's next call, which must be consumer_open. */
void spy_on_consumer(struct broker *broker);

#endif
