/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the unread records of an export (admin/export/unread_records.h) to the job's topics. */
#ifndef LEAT_ADMIN_IMPORT_RECORDS_H
#define LEAT_ADMIN_IMPORT_RECORDS_H

#include "admin/import/context.h"

/** X1: checks the files, and warns of records that no node of the file would read. */
enum status records_check(struct import *import, struct error *error);
/** X4: appends the records of the repartitions after their imported offsets. */
enum status records_write_repartitions(const struct import *import, struct producer *producer,
                                       struct error *error);
/** Writes the records of each sink whose topic lacks them. It follows sinks_move. */
enum status records_write_sinks(const struct import *import, struct error *error);

#endif
