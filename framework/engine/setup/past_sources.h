/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Past sources: stops the start if a task without state has lost its offsets, and so would repeat
 * its output or skip input. A task with state has its commit marker to notice that.
 *
 * Nothing on the broker tells a first start from lost offsets, or from offsets that another
 * consumer has all replaced. So each instance lists the source topics of which it has seen an
 * offset of Leat's, in the file `.sources` of its directory. An error of that file only costs the
 * check.
 */
#ifndef LEAT_ENGINE_PAST_SOURCES_H
#define LEAT_ENGINE_PAST_SOURCES_H

#include "engine/setup/prepare.h"

/** Reads the list. The caller holds the lock of `directory` until past_sources_close. */
struct past_sources *past_sources_open(const struct graph *graph, const char *directory);
void past_sources_close(struct past_sources *sources);
/** Returns whether the list has none of the job's topics. */
bool past_sources_are_empty(const struct past_sources *sources);

/** Compares the list with the offsets that prepare_survey has found, and adds their topics to it.
 *  The job has `begun` if a listed topic has offsets, whoever has committed them. Fails with
 *  ERROR_OFFSET_LOST, unless `continuation` or the file accepts the loss. After STATUS_RETRY, call
 *  it again. */
enum status past_sources_check(struct past_sources *sources, struct broker *broker,
                               struct prepared_topics *topics, struct continuation *continuation,
                               struct error *error);
/** Adds the topics of which the workers have committed an offset since. */
void past_sources_extend(struct past_sources *sources, const struct metrics *metrics);

#endif
