/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the state of one task to an entry file, in byte order of tables and keys. The state comes
 * from the changelog (R5 to R8), or from a store on this machine that has all of it.
 */
#ifndef LEAT_ADMIN_EXPORT_TASK_STATE_H
#define LEAT_ADMIN_EXPORT_TASK_STATE_H

#include "admin/export/log_copy.h"

struct task_export *task_export_create(struct export *export, uint32_t sub_topology,
                                       struct exported_state *state, int32_t partition);
/** Takes NULL. */
void task_export_destroy(struct task_export *own);

/** For a live export: copies the changelog as it is now, and adds it to `copies`. The changes
 *  of later rounds may take `memory` bytes. */
enum status task_export_copy(struct task_export *own, size_t memory, struct log_copies *copies,
                             struct error *error);
/** Fills `state->tasks[partition]`, and adds to `state->nodes`. It reads the state, unless that
 *  was copied. ERROR_MISMATCH: the state does not belong to the offsets of the manifest. */
enum status task_export_write(struct task_export *own, struct error *error);

#endif
