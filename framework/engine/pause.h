/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A live export (admin/export/live.h) asks the workers to *pause*: to commit, and then to wait. It
 * appends records to the *pause topic*, of which only the end offset counts. Each new odd end asks
 * for a pause of PAUSE_LEASE_MS, and an even end lets the workers go on. So no clocks are compared,
 * and an export that dies frees the workers. No result depends on whether a worker obeys.
 *
 * Where Kafka does not let the export create that topic, the *pause offset* takes the place of its
 * end. The job's group has it for partition 0 of an internal topic that no task has as an input.
 */
#ifndef LEAT_ENGINE_PAUSE_H
#define LEAT_ENGINE_PAUSE_H

#include "engine/environment.h"

enum { PAUSE_LEASE_MS = 5000 };

/** Returns the name of the pause topic. The caller frees it. */
char *pause_topic_name(const struct config *config);
/** Returns the topic of the pause offset, or NULL if the job cannot have one. */
const char *pause_offset_topic(const struct graph *graph);
/** Reads the pause offset, which is 0 at first. */
enum status pause_offset_read(const struct graph *graph, struct broker *broker, int64_t *offset,
                              struct error *error);

/** Returns the watch of one process, or NULL if the job has no internal topic. */
struct pause_watch *pause_watch_create(const struct graph *graph, struct broker *broker,
                                       struct clock *clock);
/** This and the next two functions take NULL. */
void pause_watch_destroy(struct pause_watch *watch);
/** Asks the broker for the end of the topic, if that is due. One thread calls it every 100 ms. */
void pause_watch_step(struct pause_watch *watch);
/** A process that commits nothing disturbs no export, and so does not ask the broker. */
void pause_watch_note_commit(struct pause_watch *watch, int64_t now_us);

bool pause_is_requested(const struct environment *env);
/** Waits until the pause ends, the worker must poll, or a stop is requested. */
void pause_await_end(struct environment *env);

#endif
