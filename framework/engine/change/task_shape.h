/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records in a task's offset metadata which version of the topology file ran the task, and checks
 * that when the task is assigned. The metadata has entries for the file's shape, the task's
 * sub-topology, and each stateful node's signature.
 *
 *   shape      a hash of the file's sub-topologies, their inputs and their stateful nodes
 *   signature  a number that stands for the meaning of a node's stored values
 *
 * The state of a node that the file no longer has stays in the changelog, so the task keeps
 * committing that node's entry, even if the task has no stateful node left.
 */
#ifndef LEAT_ENGINE_TASK_SHAPE_H
#define LEAT_ENGINE_TASK_SHAPE_H

#include "engine/inputs.h"

struct task_shape *task_shape_create(const struct environment *env);
void task_shape_destroy(struct task_shape *shape);

/** Reads the entries from the committed offsets that recovery has fetched, and checks them against
 *  the topology file. Call it after inputs_rewind. The file was already checked at startup, so a
 *  mismatch means that another version runs in the consumer group. The result is then STATUS_FATAL,
 *  and the process leaves the group. */
enum status task_shape_read(struct assigned_task *assigned, const struct broker_offset *offsets,
                            struct error *error);
/** Sets `*changes` to whether the task's first commit after its assignment would give existing
 *  state a new signature or premise. The operators must then accept the state before that commit,
 *  or a rejected topology file would keep the previous one from running. */
enum status task_shape_changes_signature(struct assigned_task *assigned, bool *changes,
                                         struct error *error);
/** These refuse a loss that only the store shows, unless --accept-loss is or was given. The first
 *  is for operators whose init has just run (leat_declare_premise), and the second for timers whose
 *  callback is gone. */
enum status task_shape_check_premises(const struct assigned_task *assigned, struct error *error);
enum status task_shape_check_timers(struct assigned_task *assigned, struct error *error);
/** Returns the shape that the task commits. */
struct job_shape task_shape_get(const struct assigned_task *assigned);
/** Appends the entries to the metadata of an offset that is being committed, as far as they fit. */
enum status task_shape_write(struct assigned_task *assigned, char metadata[BROKER_METADATA_SIZE],
                             struct error *error);
/** Appends the entries that only refine the verdicts on an edit. Returns whether there are any. */
bool task_shape_write_details(struct assigned_task *assigned, char metadata[BROKER_METADATA_SIZE]);
/** After an import that has gone back, stores the work of task/rewrites.h with the claim. */
enum status task_shape_store_rewrites(struct assigned_task *assigned, struct error *error);
/** Stores the signatures that --keep-state accepts (task/stores/kept_signatures.h), as a part of
 *  the claim. */
enum status task_shape_store_kept(struct assigned_task *assigned, struct error *error);
/** Stores the layouts of the task's keyed operators (task/keyed/layouts.h), as a part of its
 *  claim. */
enum status task_shape_store_layouts(struct assigned_task *assigned, struct error *error);
/** Whether 0.6.0 or older has last run the task, and its keys need a look (stored_keys.h). */
bool task_shape_has_old_keys(const struct assigned_task *assigned);

#endif
