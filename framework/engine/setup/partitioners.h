/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Partitioners: a repartition with state after it must keep its partitioner, or keys would move
 * away from their state. Its readers name the partitioner in the metadata of their offsets, as the
 * last field " partitioner=NAME". The default has no field. A process checks that before any of its
 * tasks runs, since a single record in the wrong partition could not be taken back.
 */
#ifndef LEAT_ENGINE_PARTITIONERS_H
#define LEAT_ENGINE_PARTITIONERS_H

#include "broker/broker.h"
#include "topology/graph.h"

/** Appends the field to the metadata of an offset of `topic`. */
void partitioners_note(const struct graph_topic *topic, char metadata[BROKER_METADATA_SIZE]);
/** Compares `topic` with an offset that this application has committed. STATUS_FATAL: records were
 * written with another partitioner, and there is state after them. `broker` is NULL for an exported
 * offset, which is at the end of its log. */
enum status partitioners_check(const struct graph *graph, const struct graph_topic *topic,
                               const struct broker_offset *offset, struct broker *broker,
                               struct error *error);

#endif
