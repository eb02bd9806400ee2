/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rebootstrap: gives the bootstrap servers back to a handle that has no broker left.
 *
 * The last broker of a cluster answers with an empty list of brokers while it shuts down. From
 * 2.10.0 on, librdkafka then drops all that it knows. It schedules a rebootstrap, but its handling
 * of that same answer can cancel it, and the handle then never connects again.
 *
 * Nobody polls some handles, so one thread checks all of them each second. It runs only with those
 * versions of the library. Any thread may call these functions.
 */
#ifndef LEAT_BROKER_KAFKA_REBOOTSTRAP_H
#define LEAT_BROKER_KAFKA_REBOOTSTRAP_H

#include "broker/kafka/library.h"

#include <stdatomic.h>

/** The state of one handle. It must not move while it is watched. */
struct kafka_rebootstrap {
    struct kafka_rebootstrap *next;
    rd_kafka_t *rk;
    const char *servers;
    atomic_bool has_connected; /* Until then, the handle still has its bootstrap servers. */
    atomic_uint empty_checks;  /* So many checks have found no broker since the last answer. */
};

/** `servers` must last until kafka_rebootstrap_unwatch. */
void kafka_rebootstrap_watch(struct kafka_rebootstrap *watched, rd_kafka_t *rk,
                             const char *servers);
/** Notes that a broker has answered a request for metadata. */
void kafka_rebootstrap_note_metadata(struct kafka_rebootstrap *watched);
/** Must be called before the handle is destroyed. */
void kafka_rebootstrap_unwatch(struct kafka_rebootstrap *watched);

#endif
