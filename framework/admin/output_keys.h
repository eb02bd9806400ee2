/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the newest keys in the topics of sinks with the sinks' partitioners. A job that replaces
 * another writer must put each key where that one did, or the key's order and compaction break.
 */
#ifndef LEAT_ADMIN_OUTPUT_KEYS_H
#define LEAT_ADMIN_OUTPUT_KEYS_H

#include "broker/broker.h"
#include "topology/graph.h"

#include <jansson.h>

/** Appends a text to `hints` for each sink that would move keys. A job needs no right to read its
 *  output, so a topic that cannot be read is left out. */
void output_keys_check(const struct graph *graph, struct broker *broker, json_t *hints);

#endif
