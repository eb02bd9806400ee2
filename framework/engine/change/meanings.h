/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stops a job of 0.6.0 or older whose file has a construct that now means something else, until the
 * user has seen that. The plan lists such places. Later releases commit METADATA_MEANINGS with each
 * offset, so a job meets this once.
 */
#ifndef LEAT_ENGINE_MEANINGS_H
#define LEAT_ENGINE_MEANINGS_H

#include "broker/broker.h"
#include "topology/plan.h"

/** Returns whether the metadata of an offset have the mark of today's meanings. */
bool meanings_are_marked(const char *metadata);
/** Appends that mark. */
void meanings_mark(char metadata[BROKER_METADATA_SIZE]);
/** For a job without tasks: finds out whether only an older release has moved its sinks. */
enum status meanings_of_sinks(const struct graph *graph, struct broker *broker, bool *are_old,
                              struct error *error);
/** Logs each place of the plan as an error, and returns STATUS_BAD_CONFIG if there is one. */
enum status meanings_refuse(const struct plan *plan, struct error *error);

#endif
