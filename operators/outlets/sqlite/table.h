/* SPDX-License-Identifier: Apache-2.0 */
/* `upsert` for SQLite: updates the row of a record, and inserts it if there is none. */
#ifndef LEAT_OUTLETS_SQLITE_TABLE_H
#define LEAT_OUTLETS_SQLITE_TABLE_H

#include "outlets/sql/upsert.h"
#include "values.h"

/** All zero but for the table's name and dialect at first. */
struct table {
    struct upsert_table table; /* Its columns and their forms are in scratch memory. */
    enum number_form *forms;
    sqlite3_stmt *compiled[UPSERT_MERGE]; /* the last statement of each form */
};

/** Reads the table's columns, which are none if it is missing. Returns a code of SQLite. */
int table_describe(struct table *target, sqlite3 *connection, leat_context *ctx);
/** Returns a code of SQLite, and SQLITE_NOTFOUND if a row that must exist does not. With
 *  SQLITE_RANGE a value does not fit its column, and the message is set. */
int table_write(struct table *target, sqlite3 *connection, leat_context *ctx,
                const struct upsert_row *row);
void table_finish(struct table *target);

#endif
