/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the committed offsets for an export, and refuses those that no export can go on from. */
#ifndef LEAT_ADMIN_EXPORT_OFFSETS_H
#define LEAT_ADMIN_EXPORT_OFFSETS_H

#include "admin/export/context.h"

/** Fills the inputs of the manifest with their offsets, which need not be stable. */
enum status export_offsets_read(struct export *export, struct error *error);
/** Fetches the offsets and checks them. STATUS_RETRY: the broker has not answered, or `stable` is
 *  set and a transaction is open. */
enum status export_offsets_refresh(struct export *export, bool stable, struct error *error);
/** Fails if the offsets or their metadata have changed since they were fetched. */
enum status export_offsets_check_again(struct export *export, struct error *error);
/** Fails if an input has another partition count than it had in export_offsets_read. */
enum status export_offsets_check_counts(const struct export *export, struct error *error);
/** Applies `start` to sources that were never read, and gives each offset of a source a
 *  fingerprint. No other function of this file may follow. */
enum status export_offsets_complete(struct export *export, struct error *error);

#endif
