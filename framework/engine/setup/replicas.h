/* SPDX-License-Identifier: Apache-2.0 */
/* Replicas: finds a partition of the job's topics that cannot be used for lack of replicas. */
#ifndef LEAT_ENGINE_SETUP_REPLICAS_H
#define LEAT_ENGINE_SETUP_REPLICAS_H

#include "broker/broker.h"
#include "topology/graph.h"

/** Returns STATUS_FATAL, and names the partition, if there is one. Otherwise `error` stays as it
 *  is, also if the broker does not answer. */
enum status replicas_check(struct broker *broker, const struct graph *graph, struct error *error);
/** Does the same, but asks again for so long. It returns STATUS_RETRY if no answer has come. */
enum status replicas_await_check(struct broker *broker, const struct graph *graph,
                                 int64_t patience_ms, struct error *error);

#endif
