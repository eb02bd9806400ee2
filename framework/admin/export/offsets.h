/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the committed offsets for an export, and refuses those that no export can go on from. */
#ifndef LEAT_ADMIN_EXPORT_OFFSETS_H
#define LEAT_ADMIN_EXPORT_OFFSETS_H

#include "admin/export/context.h"

/** Fills the inputs of the manifest, and gives each offset of a source a fingerprint. */
enum status export_offsets_read(struct export *export, struct error *error);
/** Fails if an internal topic has records that are not read or written yet. */
enum status export_offsets_check_unread(struct export *export, struct error *error);
/** Fails if the offsets or their metadata have changed since export_offsets_read. */
enum status export_offsets_check_again(struct export *export, struct error *error);

#endif
