/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Task shape: a task's entries 'f', 't' and 'h' (shape.h). It reads them with the committed
 * offsets, and writes them with each commit.
 *
 * The state of a node that the file no longer has stays in the changelog, so the task carries its
 * entry on. That holds also for a task that has no stateful node left.
 */
#ifndef LEAT_ENGINE_TASK_SHAPE_H
#define LEAT_ENGINE_TASK_SHAPE_H

#include "engine/inputs.h"

struct task_shape *task_shape_create(const struct environment *env);
void task_shape_destroy(struct task_shape *shape);

/** R4, after inputs_rewind. The judgement has come before, so a failure means that two shapes have
 *  met in the group: STATUS_FATAL, and the process leaves the group. */
enum status task_shape_take(struct assigned_task *assigned, const struct broker_offset *offsets,
                            struct error *error);
/** R10. Whether the claim gives a signature to state that had another one, or none. */
enum status task_shape_relabels(struct assigned_task *assigned, bool *relabels,
                                struct error *error);
/** The shape that the task commits. */
struct job_shape task_shape_get(const struct assigned_task *assigned);
/** Step 4. Appends the entries to the metadata of an offset, as far as there is room. */
enum status task_shape_note(struct assigned_task *assigned, char metadata[BROKER_METADATA_SIZE],
                            struct error *error);

#endif
