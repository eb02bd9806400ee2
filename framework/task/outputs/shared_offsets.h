/* SPDX-License-Identifier: Apache-2.0 */
/* Tells where records may share an offset, because a repartition bundles them into packs. */
#ifndef LEAT_TASK_OUTPUTS_SHARED_OFFSETS_H
#define LEAT_TASK_OUTPUTS_SHARED_OFFSETS_H

#include "task/program.h"

/** Whether the topic is a repartition whose readers need no offset for each record. */
bool shared_offsets_allowed(const struct program *program, const struct graph_topic *topic);
/** `try` writes no packs. This gives the record an offset such as it would have in a run. */
int64_t shared_offsets_imitate(const struct program *program, const leat_record *record);

#endif
