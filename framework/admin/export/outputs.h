/* SPDX-License-Identifier: Apache-2.0 */
/* Notes in an export what the job writes, so that an import knows who would get results again. */
#ifndef LEAT_ADMIN_EXPORT_OUTPUTS_H
#define LEAT_ADMIN_EXPORT_OUTPUTS_H

#include "admin/export/context.h"

/** Fills the outputs of the manifest. */
enum status export_outputs(struct export *export, struct error *error);
/** Returns whether a sink of the file may write this topic, or it takes the dead letters. */
bool export_is_output(const struct config *config, const char *topic);
/** Hashes a database sink's plugin, and the parameters that say where it writes. */
uint32_t export_hash_destination(const struct config_sink *sink);

#endif
