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
 *
 * The restore of a follower (follower.h) has no fence and is never done. It has *caught up* at the
 * first stable end, and goes on as a replay that commits once a second. It commits nothing after a
 * contradiction in the changelog, so the worker that gets the store meets that too (R8).
 */
#ifndef LEAT_ENGINE_RECOVERY_RESTORE_H
#define LEAT_ENGINE_RECOVERY_RESTORE_H

#include "engine/recovery/fence.h"
#include "state/directory.h"

enum restore_outcome {
    RESTORE_REPLAYING, /* call restore_step again */
    RESTORE_DONE,
    RESTORE_DIVERGED,   /* the changelog does not continue the store (R6) */
    RESTORE_HALF_BUILT, /* an earlier build was interrupted */
    RESTORE_LEFT_OUT    /* a follower's store has diverged, and another is kept aside already */
};

struct restore;

/** `fence` and `blockage` are NULL for a follower. */
struct restore *restore_create(struct environment *env, const struct assignment *assignment,
                               struct inputs *inputs, struct fence *fence,
                               struct assigned_task *assigned, struct blockage *blockage);
/** Takes NULL. */
void restore_destroy(struct restore *restore);

/** `start` and `end` are those of the changelog. A build sorts in `directory`. */
enum status restore_begin(struct restore *restore, int64_t start, int64_t end,
                          const struct directory *directory, struct error *error);
/** Reads on for about `budget_ms`. If other tasks run `beside` it, it hardly waits for records. */
enum status restore_step(struct restore *restore, struct consumer *consumer, int64_t budget_ms,
                         bool beside, struct error *error);
/** A6. Stops reading, and keeps all that was read. Another worker may run the task meanwhile. */
void restore_suspend(struct restore *restore);
/** Goes on to a new target, which is `end`. False: the restore must be replaced by a new one. */
bool restore_resume(struct restore *restore, int64_t start, int64_t end);

enum restore_outcome restore_outcome(const struct restore *restore);
/** After RESTORE_DONE: how the changelog contradicts itself, or NULL (audit.h). */
const char *restore_contradiction(struct restore *restore);
/** Logs and counts a restore that has passed the self-check. */
void restore_report(const struct restore *restore);

/* ---- For a follower ---- */

bool restore_has_caught_up(const struct restore *restore);
/** Whether a build is under way that can finish without a takeover. One that waits for its turn to
 * read is not, since other restores may keep theirs for ever. */
bool restore_is_building(const struct restore *restore);
/** Whether the store is still to be read into the system's cache. */
bool restore_is_reading_ahead(const struct restore *restore);
/** Whether changes were read whose commit marker is yet to come. */
bool restore_is_between_markers(const struct restore *restore);
/** Says that the store had all committed changes at that wall time (R6). */
void restore_note_head(struct restore *restore, int64_t wall_ms);
/** Commits what was read, if that ends with a commit marker. A whole state is then noted in the
 * list of open stores. */
enum status restore_commit(struct restore *restore, struct error *error);

#endif
