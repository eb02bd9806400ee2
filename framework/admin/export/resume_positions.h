/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Exports and imports the positions of `produce --resume`. They belong to the source topics, which
 * an import does not take back. So an import never replaces positions that the broker has.
 */
#ifndef LEAT_ADMIN_EXPORT_RESUME_POSITIONS_H
#define LEAT_ADMIN_EXPORT_RESUME_POSITIONS_H

#include "admin/export/context.h"

/** Writes an entry file for each name, and lists it in the manifest. */
enum status resume_positions_export(struct export *export, struct error *error);
/** Writes the positions of each name that has none on this broker, in one transaction each. */
enum status resume_positions_import(const struct admin *admin, const struct manifest *manifest,
                                    const char *directory, struct producer *producer,
                                    struct error *error);

#endif
