/* SPDX-License-Identifier: Apache-2.0 */
/* What the SQL sinks take from the headers of Debezium's change events. */
#ifndef LEAT_OUTLETS_CHANGES_H
#define LEAT_OUTLETS_CHANGES_H

#include "outlets/sql/query.h"

bool changes_is_event(const leat_record *record);
/** The row that a tombstone without a key deletes, or null. */
leat_bytes changes_deleted_row(const leat_record *record);
/** Sets `keeps_stored` of the parameters. */
void changes_read_query(struct query *query, enum sql_dialect dialect);

#endif
