/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the state of one task to an entry file, in byte order of tables and keys. The state comes
 * from the changelog (R5 to R8), or from a store on this machine that has all of it.
 */
#ifndef LEAT_ADMIN_EXPORT_TASK_STATE_H
#define LEAT_ADMIN_EXPORT_TASK_STATE_H

#include "admin/export/context.h"

/** Fills `state->tasks[partition]`, and adds to `state->nodes`. The manifest already has the
 *  offsets of the sub-topology's inputs. ERROR_MISMATCH: the state does not belong to them. */
enum status task_state_export(struct export *export, uint32_t sub_topology,
                              struct exported_state *state, int32_t partition, struct error *error);

#endif
