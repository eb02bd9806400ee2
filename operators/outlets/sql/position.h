/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Position: the statements by which an SQL outlet keeps its positions, a row for each partition.
 */
#ifndef LEAT_OUTLETS_POSITION_H
#define LEAT_OUTLETS_POSITION_H

#include "outlets/sql/query.h"

enum position_statement {
    POSITION_CREATE, /* the table */
    POSITION_READ,   /* offset and hash */
    POSITION_FIRST,  /* stores the first one, unless there is one */
    POSITION_MOVE    /* from one place to another */
};

/** The text for a table of this name, in scratch memory. Its parameters are application, sink,
 * topic and partition, then the new offset and hash, then the old ones. If FIRST or MOVE changes no
 * row, the position is another one; PostgreSQL then divides by zero, and FIRST of MySQL says that
 * the key is there. MySQL's parameters have no numbers: in MOVE the new offset and hash come first.
 */
const char *position_text(leat_context *ctx, enum position_statement statement,
                          enum sql_dialect dialect, const char *table);
/** LEAT_ERR_FATAL for a table that lacks the columns of positions; `why` is the database's text. */
leat_status position_refuse(leat_context *ctx, const char *table, const char *why);

#endif
