/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Past sources: warns if a task without state has lost its offsets, and so repeats its output or
 * skips input. A task with state has its commit marker to notice that.
 *
 * Nothing on the broker tells lost offsets from a first start. So each instance lists the source
 * topics with which it has run, in the file `.sources` of its directory.
 */
#ifndef LEAT_ENGINE_PAST_SOURCES_H
#define LEAT_ENGINE_PAST_SOURCES_H

#include "engine/setup/prepare.h"

/** Compares the list with the offsets that prepare_survey has found, and adds this run's topics to
 *  it. An error only costs the warning. The caller holds the lock of `directory`. */
void past_sources_check(const struct graph *graph, struct broker *broker,
                        const struct prepared_topics *topics, const char *directory);

#endif
