/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A loader holds records until a position covers them, and commits both in one transaction.
 * After STATUS_REOPEN the outcome of a commit may be unknown, and only loader_start can tell it.
 */
#ifndef LEAT_CLI_RESUME_LOADER_H
#define LEAT_CLI_RESUME_LOADER_H

#include "cli/topics/produce_target.h"

struct loader;

/** Both arguments must outlive it. */
struct loader *loader_create(struct produce_target *target, const char *name);
void loader_destroy(struct loader *loader);
/** Drops all that is held, fences earlier processes of this name, and reads the positions. */
enum status loader_start(struct loader *loader, struct error *error);

const struct produce_target *loader_target(const struct loader *loader);
/** The committed positions by their keys. It is borrowed, and changes with each commit or start. */
json_t *loader_positions(const struct loader *loader);
/** How many records this process is known to have committed. */
uint64_t loader_written(const struct loader *loader);
/** Whether the last commit has failed in a way that leaves its outcome open. */
bool loader_in_doubt(const struct loader *loader);

/** Encodes and checks the record, and holds a copy. Errors name `input`, which must stay valid. */
enum status loader_add(struct loader *loader, struct record_input record, const char *input,
                       uint64_t line, struct error *error);
/** Sets a position that covers all records so far, and takes over the reference to it. */
void loader_mark(struct loader *loader, const char *key, json_t *position);
/** Whether a position waits for its commit. */
bool loader_has_marks(const struct loader *loader);
/** Whether what is held has reached commit.interval, commit.records or commit.size. */
bool loader_is_due(const struct loader *loader);
/** Commits the positions that wait, with the records that they cover. Later records stay held. */
enum status loader_commit(struct loader *loader, struct error *error);

/** STATUS_FATAL/ERROR_FENCED if another process has announced itself. It does not wait. */
enum status loader_check_successor(struct loader *loader, struct error *error);
/** The same after a failure, with time for the announcement. With STATUS_OK `error` is
 *  untouched. */
enum status loader_await_successor(struct loader *loader, struct error *error);

#endif
