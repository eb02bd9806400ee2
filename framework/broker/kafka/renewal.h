/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renewal: tells when the handles of a process are to be replaced.
 *
 * librdkafka reads certificates once, and may forget its bootstrap servers. So a connection can
 * fail for ever where a new handle would get through. Once any connection has failed for a minute,
 * all handles of the process are *outworn*. Those that only ask questions are replaced at their
 * next use. The others wait until they are *superseded*: a new handle has had an answer. So an
 * outage, or a certificate that nobody has renewed, takes no working handle away.
 *
 * Times are monotonic. Any thread may call these functions.
 */
#ifndef LEAT_BROKER_KAFKA_RENEWAL_H
#define LEAT_BROKER_KAFKA_RENEWAL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/** All zero at first. A handle belongs to the `round` in which it was opened. */
struct kafka_renewal {
    atomic_uint round;
    atomic_uint answered_round; /* The latest round of which a handle has had an answer. */
};

/** The connection of the calling thread, of a handle of that round, has failed. Returns whether a
 *  new round begins. */
bool kafka_renewal_note_failure(struct kafka_renewal *renewal, unsigned round, int64_t now_ms);
/** That connection has had an answer after its login. */
void kafka_renewal_note_answer(struct kafka_renewal *renewal, unsigned round);

static inline bool kafka_renewal_is_outworn(const struct kafka_renewal *renewal, unsigned round)
{
    return round < atomic_load_explicit(&renewal->round, memory_order_relaxed);
}

static inline bool kafka_renewal_is_superseded(const struct kafka_renewal *renewal, unsigned round)
{
    return round < atomic_load_explicit(&renewal->answered_round, memory_order_relaxed);
}

#endif
