/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Exports and imports the positions of `produce --resume`. They belong to the source topics, which
 * an import does not take back. So an import never replaces positions that the broker has.
 *
 * The positions may be ahead of the job. The *backlog* of an input that has positions is the count
 * of its records after the exported offsets. Neither the state nor a later load has these records.
 */
#ifndef LEAT_ADMIN_EXPORT_RESUME_POSITIONS_H
#define LEAT_ADMIN_EXPORT_RESUME_POSITIONS_H

#include "admin/export/context.h"

/** Writes an entry file for each name, and lists it in the manifest. Sets the backlogs. */
enum status resume_positions_export(struct export *export, struct error *error);
/** Writes the positions of each name that has none on this broker, in one transaction each. */
enum status resume_positions_import(const struct admin *admin, const struct manifest *manifest,
                                    const char *directory, struct producer *producer,
                                    struct error *error);
/** Warns that the backlog is lost, unless `topic` has it. `offset_sum` is the sum of the offsets at
 *  which that topic continues the export, or -1 if it does not. */
enum status resume_positions_check_backlog(const struct admin *admin,
                                           const struct exported_input *exported, const char *topic,
                                           int64_t offset_sum, struct error *error);

#endif
