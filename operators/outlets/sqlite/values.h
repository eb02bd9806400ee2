/* SPDX-License-Identifier: Apache-2.0 */
/* Binds values for SQLite. It has no exact decimals, so the place of a number decides whether it
 * becomes a REAL or keeps its digits as a text. */
#ifndef LEAT_OUTLETS_SQLITE_VALUES_H
#define LEAT_OUTLETS_SQLITE_VALUES_H

#include "outlets/sql/statements.h"

#include <sqlite3.h>

/** What becomes of a number. But for NUMBER_TEXT, one that fits an INTEGER is one. */
enum number_form {
    NUMBER_USUAL,   /* A longer whole number is a text, and any other a REAL. */
    NUMBER_REAL,    /* beside other numbers */
    NUMBER_DOUBLE,  /* Its column makes a REAL of a whole number too. */
    NUMBER_UNTYPED, /* For a column without a type it is a REAL only if that keeps its digits. */
    NUMBER_DIGITS,  /* It is stored in a text column. */
    NUMBER_TEXT     /* It is compared with a text column, or used as a text. */
};

/** The form for a column of this declared type, by SQLite's rules of affinity. */
enum number_form values_form_of(const char *type);
/** Fills the form of each parameter of the statement. Returns a code of SQLite. */
int values_describe(sqlite3 *connection, const struct statement *statement,
                    enum number_form *forms);
/** LEAT_ERR_RECORD, with `name`, if a number would lose digits. */
leat_status values_bind(leat_context *ctx, sqlite3_stmt *statement, int place, const char *name,
                        const struct query_value *value, enum number_form form);

#endif
