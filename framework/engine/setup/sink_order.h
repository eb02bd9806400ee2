/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the order of a key's records when the job begins to place them in the topic of a sink
 * plugin in another way (enum graph_placing), after an upgrade or an edit. A new record could
 * otherwise overtake an older one in another partition. So the workers wait until the sink has
 * written what the topic holds. The offsets of a task name its placing in an entry
 * METADATA_PLACING.
 */
#ifndef LEAT_ENGINE_SINK_ORDER_H
#define LEAT_ENGINE_SINK_ORDER_H

#include "engine/offset_metadata.h"
#include "engine/setup/prepare.h"

#include <stdatomic.h>

/** Appends the entries of a task of this sub-topology. */
void sink_order_write(const struct graph *graph, uint32_t sub_topology,
                      char metadata[BROKER_METADATA_SIZE]);

struct sink_order;

/** Call it before any worker starts. It replaces `*order`, by NULL if no sink must be waited for.
 *  Release that with free, also after a failure. */
enum status sink_order_survey(const struct graph *graph, const struct topic_facts *topics,
                              struct broker *broker, struct sink_order **order,
                              struct error *error);
/** Waits until the sinks have written those records, or `*stop` is set. Takes NULL. Any thread. */
enum status sink_order_await(const struct sink_order *order, const atomic_int *stop,
                             struct error *error);

#endif
