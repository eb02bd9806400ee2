/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Restore: brings a task's store up to the end of its changelog (R5 to R7), in short steps beside
 * the running tasks.
 *
 *   target  the changelog's high watermark, asked for with read_uncommitted after the stable
 *           offsets have come. The last stable offset would be too low: a committed transaction
 *           can lie behind one that is still open.
 *   replay  A store with a checkpoint gets the missing records in changelog order. Each batch ends
 *           at a commit marker and saves the checkpoint, so a crash resumes there.
 *   build   For an empty store those random writes would be slow. So all records are sorted first,
 *           and written in key order. A crash in between begins again.
 *
 * Offsets have gaps from compaction and control records. So the target is reached when the consumer
 * reports an end at or beyond it, and never by counting records.
 */
#ifndef LEAT_ENGINE_RECOVERY_RESTORE_H
#define LEAT_ENGINE_RECOVERY_RESTORE_H

#include "engine/recovery/fence.h"
#include "state/directory.h"

enum restore_outcome {
    RESTORE_REPLAYING, /* call restore_step again */
    RESTORE_DONE,
    RESTORE_DIVERGED,  /* the changelog does not continue the store (R6) */
    RESTORE_HALF_BUILT /* an earlier build was interrupted */
};

struct restore;

struct restore *restore_create(struct environment *env, struct inputs *inputs, struct fence *fence,
                               struct assigned_task *assigned, struct blockage *blockage);
/** Takes NULL. */
void restore_destroy(struct restore *restore);

/** `start` and `end` are those of the changelog. A build sorts in `directory`. */
enum status restore_begin(struct restore *restore, int64_t start, int64_t end,
                          const struct directory *directory, struct error *error);
/** Reads on for about `budget_ms`. If other tasks run `beside` it, it hardly waits for records. */
enum status restore_step(struct restore *restore, struct consumer *consumer, int64_t budget_ms,
                         bool beside, struct error *error);

enum restore_outcome restore_outcome(const struct restore *restore);
/** After RESTORE_DONE: how the changelog contradicts itself, or NULL (audit.h). */
const char *restore_contradiction(struct restore *restore);
/** Logs and counts a restore that has passed the self-check. */
void restore_report(const struct restore *restore);

#endif
