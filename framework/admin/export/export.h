/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An *export* is a directory with all that a job needs to go on: the state of each task, the
 * committed offsets that belong to it, the unread records of its internal topics, and what
 * `topology import` needs to refuse a wrong use. docs/internals/protocol.md has the steps.
 */
#ifndef LEAT_ADMIN_EXPORT_EXPORT_H
#define LEAT_ADMIN_EXPORT_EXPORT_H

#include "admin/export/context.h"

/** Writes the export, and removes its files again after an error. STATUS_BAD_CONFIG: the directory
 *  is not empty. export_finish is due in any case. */
enum status export_run(struct export *export, struct error *error);
void export_finish(struct export *export);

#endif
