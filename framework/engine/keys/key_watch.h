/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Key watch: one task's part in the key guard (key_guard.h). It gives the task's instances their
 * samples, and keeps each sample in the file keys-NODE of the task's directory. The sample of a
 * table's rows (task/warnings/table_guard.h) is in rowsINPUT-NODE.
 *
 * The state of a node has a *mark* in the table of formats, "=keys/NODE", which comes back with the
 * changelog. The mark has a generation, which changes when the state is emptied. A file of another
 * generation belongs to a state that is gone, perhaps by a reset that another instance carried out,
 * and is ignored. So is a damaged file: the guard then just knows less.
 *
 * A new `where` may leave out a shared key, so the keys of a file from before that edit are old
 * (key_sample.h).
 *
 * Every function but key_watch_create takes NULL for the watch, and does nothing then.
 */
#ifndef LEAT_ENGINE_KEY_WATCH_H
#define LEAT_ENGINE_KEY_WATCH_H

#include "engine/keys/key_guard.h"
#include "task/task.h"

struct key_watch;

/** NULL if there is nothing to watch: no guard, no state, or a single partition without a table. */
struct key_watch *key_watch_create(struct key_guard *guard, struct task *task,
                                   int32_t partition_count);
void key_watch_destroy(struct key_watch *watch);

/** After the task's instances were opened. `sequence` is that of the state before its claim. */
enum status key_watch_start(struct key_watch *watch, const char *directory, uint64_t sequence,
                            struct error *error);
/** In a work item of the transaction that empties the state: drops marks, files and samples. */
enum status key_watch_forget(struct key_watch *watch, const char *directory, struct error *error);
/** Before the commit of a transaction that the task is part of: writes the marks that are new. */
enum status key_watch_mark(struct key_watch *watch, struct error *error);
/** Lets the keys so far be saved, once it is known that no source has grown. Keys that were written
 * for more partitions never reach the state, and in a file they would stop every later run. */
void key_watch_confirm(struct key_watch *watch);
/** While the task runs: saves what was confirmed, at most once a second. For `caught_up` see
 * key_guard_caught_up. */
void key_watch_step(struct key_watch *watch, uint64_t sequence, bool caught_up, int64_t now_us);
/** Before a task that has run gives its directory back. */
void key_watch_save(struct key_watch *watch, uint64_t sequence);

#endif
