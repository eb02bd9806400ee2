/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the newest keys in the topics of sinks with the sinks' partitioners. A job that replaces
 * another writer must put each key where that one did, or the key's order and compaction break.
 *
 * A job needs no right to read its output, so a topic that cannot be read is left out.
 */
#ifndef LEAT_ENGINE_OUTPUT_KEYS_H
#define LEAT_ENGINE_OUTPUT_KEYS_H

#include "base/text_list.h"
#include "broker/broker.h"
#include "topology/graph.h"

/** Adds a text to `findings` for each sink that would move keys. */
void output_keys_find(const struct graph *graph, struct broker *broker, struct text_list *findings);
/** For the first start of a job. Refuses the first such sink that does not state `partitioner`.
 *  With `may_be_own` the job may have written the keys before its topic grew, so they count only
 *  if another partitioner fits them all. A topic that does not answer now gives STATUS_RETRY. */
enum status output_keys_check(const struct graph *graph, struct broker *broker, bool may_be_own,
                              struct error *error);

#endif
