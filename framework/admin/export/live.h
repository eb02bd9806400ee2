/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *live export* copies the internal topics of a job that runs, and looks for a *cut*: offsets
 * that belong to exactly the records that it has copied. docs/internals/protocol.md has the steps,
 * E1 to E5, and tests/model/export.pml their model.
 */
#ifndef LEAT_ADMIN_EXPORT_LIVE_H
#define LEAT_ADMIN_EXPORT_LIVE_H

#include "admin/export/unread_records.h"

/** Does E2 to E5 with the copies of all internal topics. The manifest then has the offsets and the
 *  outputs of the cut. `began_ms` is the monotonic time at which the first copy began. */
enum status live_find_cut(struct export *export, struct log_copies copies,
                          struct unread_records *unread, int64_t began_ms, struct error *error);

#endif
