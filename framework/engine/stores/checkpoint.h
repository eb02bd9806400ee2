/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checkpoint: how much of its changelog a task's store holds.
 *
 *   commit marker  the last record that a transaction writes to the task's changelog (changelog.h).
 *                  It is an ordinary record of Leat's, and not Kafka's control record.
 *   sequence       the number of a commit marker, from 1; 0 stands for the empty state
 *   checkpoint     the last commit marker that the store has applied, and the offset after it
 *
 * Kafka Streams keeps its checkpoint in a file beside the store, and must wipe the store after a
 * crash. Leat writes it into the store's own transaction, so data and checkpoint always agree (I2).
 * The checkpoint moves only after the broker has committed, or with a marker that is replayed.
 */
#ifndef LEAT_ENGINE_CHECKPOINT_H
#define LEAT_ENGINE_CHECKPOINT_H

#include "engine/environment.h"
#include "engine/stores/changelog.h"
#include "task/task.h"

/** What a store holds. A compacted changelog gives a real state only at its end. */
enum store_content {
    CONTENT_COMPLETE,  /* the state that the checkpoint names */
    CONTENT_REPLAYING, /* a replay can resume at the checkpoint */
    CONTENT_HALF_BUILT /* some of the keys, in key order; the store must be emptied */
};

struct checkpoint;

struct checkpoint *checkpoint_create(struct environment *env, struct task *task);
void checkpoint_destroy(struct checkpoint *checkpoint);

/** Reads the checkpoint of any store. `marker` and the texts in it are valid unless
 * `position->marker` is null. STATUS_NOT_FOUND: the store has no checkpoint. */
enum status checkpoint_read(struct store *store, struct arena *arena,
                            struct store_position *position, struct commit_marker *marker,
                            struct error *error);
/** STATUS_NOT_FOUND unless a store with this marker has CONTENT_COMPLETE. */
enum status checkpoint_check_complete(struct store *store, const struct commit_marker *marker,
                                      struct error *error);
/** Reads the checkpoint from the store, and gives the task the watermarks of its marker. */
enum status checkpoint_load(struct checkpoint *checkpoint, struct error *error);
/** Writes the checkpoint into the store's transaction. `head_ms` is when the store was last known
 * to be at the end of its changelog. */
enum status checkpoint_save(struct checkpoint *checkpoint, enum store_content content,
                            int64_t head_ms, struct error *error);
/** Moves the checkpoint to a marker that is replayed from `record`. */
void checkpoint_replay(struct checkpoint *checkpoint, const struct broker_record *record,
                       const struct commit_marker *marker);

/** The offset after the marker; 0 if there is none. */
int64_t checkpoint_offset(const struct checkpoint *checkpoint);
uint64_t checkpoint_sequence(const struct checkpoint *checkpoint);
enum store_content checkpoint_content(const struct checkpoint *checkpoint);
/** `head_ms` as it was loaded. */
int64_t checkpoint_head_ms(const struct checkpoint *checkpoint);
/** The marker, in the task's arena; NULL if there is none. */
const struct commit_marker *checkpoint_marker(const struct checkpoint *checkpoint);

/** Gives a task the watermarks of a marker, or none for NULL. */
void checkpoint_load_watermarks(struct task *task, const struct commit_marker *marker);

/* ---- A commit ---- */

/** Makes the next marker, and returns it encoded. `record_count` and `checksum` are those of the
 * changelog records before it. */
struct bytes checkpoint_stage(struct checkpoint *checkpoint, const struct marker_offset *offsets,
                              uint32_t offset_count, uint32_t record_count, uint32_t checksum);
/** Before the commit: checks that the staged marker's `offset` continues the changelog. */
enum status checkpoint_verify(const struct checkpoint *checkpoint, int64_t offset,
                              struct error *error);
/** After the commit: moves the checkpoint to the staged marker, and saves it. */
enum status checkpoint_apply(struct checkpoint *checkpoint, int64_t offset, struct error *error);
/** Commits the store if it is full, or if its last flush is `delay_us` ago. A whole
 * state is then noted in the list of open stores. */
enum status checkpoint_flush(struct checkpoint *checkpoint, int64_t delay_us, struct error *error);

#endif
