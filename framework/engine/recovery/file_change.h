/* SPDX-License-Identifier: Apache-2.0 */
/*
 * File change: the differences between a commit marker and the committed offsets that a changed
 * topology file explains. R8 accepts these by itself.
 *
 *   first state  The changelog is empty, and a task without this state has committed the offsets.
 *   inputs       An input was removed or has come back, and another one agrees with the marker.
 *   regrouped    A topic of the marker now feeds a new repartition that the task reads (growth.h).
 *   return       The sub-topology had no stateful node for a while, or another name. Its state goes
 *                on without the records that were read meanwhile, as that of any node that returns.
 */
#ifndef LEAT_ENGINE_RECOVERY_FILE_CHANGE_H
#define LEAT_ENGINE_RECOVERY_FILE_CHANGE_H

#include "engine/inputs.h"
#include "engine/stores/changelog.h"

/** `marker` is that of the restored state, or NULL. The log tells what was accepted. STATUS_RETRY:
 *  the offset of a regrouped topic is not stable now. */
enum status file_change_explains(const struct assigned_task *assigned,
                                 const struct commit_marker *marker, struct consumer *consumer,
                                 bool accepts_loss, bool *explained, struct error *error);

#endif
