/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the statements for the records of a batch. MariaDB gets records that follow one another as
 * arrays in one execution, if their statement is plain (see usage.h) and their types agree. */
#ifndef LEAT_MYSQL_RECORDS_H
#define LEAT_MYSQL_RECORDS_H

#include "outlets/sql/keys.h"
#include "session.h"

struct records;

/** Reads the sink's statements. Call records_free in any case. */
leat_status records_read(leat_context *ctx, struct records **out);
/** Takes NULL. */
void records_free(struct records *records);
struct keys_seen *records_keys(struct records *records);
/** Prepares the statements on a new connection. */
leat_status records_prepare(struct records *records, struct session *session, leat_context *ctx);
/** Takes the values of a batch, for the rest of the call. LEAT_ERR_RECORD sets batch->bad. */
leat_status records_bind(struct records *records, struct session *session, leat_context *ctx,
                         leat_batch *batch);
/** Writes the bound batch within a transaction. A failure sets batch->bad, unless it was in an
 * array, of which the server does not tell the row. */
leat_status records_write(struct records *records, struct session *session, leat_context *ctx,
                          leat_batch *batch, bool arrays);

#endif
