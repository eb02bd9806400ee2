/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Statement: one SELECT, prepared once, whose rows are records. `record` must be set in the row of
 * its database while it runs.
 */
#ifndef LEAT_OPERATORS_STATEMENT_H
#define LEAT_OPERATORS_STATEMENT_H

#include "database.h"

struct statement {
    sqlite3_stmt *compiled;           /* NULL = none. Each run sets it to one of the next two. */
    sqlite3_stmt *plain, *unescaping; /* The second is made when a row first needs it. */
    bool computes_paths;
    struct database *database;
    const char *name; /* the parameter that holds it */
    /* Where a row has them, -1 = not at all. All other columns are headers. */
    int key, value, timestamp;
    int header_count;
};

/** Prepares the SELECT that the parameter `name` holds, or refuses it with LEAT_ERR_FATAL. */
leat_status statement_prepare(struct statement *statement, struct database *database,
                              leat_context *ctx, const char *name);
/** The same for an expression. It makes one row with one column. */
leat_status statement_prepare_expression(struct statement *statement, struct database *database,
                                         leat_context *ctx, const char *name);
/** Before the database is closed. Takes one that was never prepared. */
void statement_finish(struct statement *statement);

/** The next row, to be read with sqlite3_column_...; LEAT_NOT_FOUND behind the last one. Whatever
 *  it returns, statement_reset ends the run. */
leat_status statement_next(struct statement *statement, leat_context *ctx);
void statement_reset(struct statement *statement);

/** Runs it and forwards each row through output 0; what a row does not say is as in `own`. `*count`
 *  is the number of rows. */
leat_status statement_forward(struct statement *statement, leat_context *ctx,
                              const leat_record *own, uint64_t *count);

#endif
