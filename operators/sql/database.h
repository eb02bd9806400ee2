/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Database: the SQLite connection of one instance. It is in memory and closed in: a statement sees
 * one record, as the only row of the table `record`, and nothing of the machine.
 *
 * Invariants
 *  - Nothing is ever written to it: the authorizer lets SELECT alone pass.
 *  - The same record gives the same rows. The present time is the record's timestamp.
 *  - What `row` points to stays where it is until the statement that reads it is reset.
 */
#ifndef LEAT_OPERATORS_DATABASE_H
#define LEAT_OPERATORS_DATABASE_H

#include "leat/operator.h"

#include <regex.h>
#include <sqlite3.h>

/** What the table `record` shows. */
struct database_row {
    leat_context *ctx;
    const leat_record *record;
    leat_bytes state, before; /* made by record_table_keep; null = none */
    leat_bytes value;         /* for the table alone: the value, once it was read as text */
};

/** A compiled pattern: compiling takes longer than all else that a record needs. */
struct database_pattern {
    char *text; /* NULL = free */
    regex_t regex;
};

struct database {
    sqlite3_vfs clock; /* first: the connection asks it for the time */
    sqlite3 *connection;
    struct database_row row;
    bool keyed;      /* `record` has the columns `state` and `before` too */
    bool clock_read; /* a statement has asked for the present time; whoever looks at it resets it */
    bool state_alone;           /* what is prepared now may read `key` and `state` only */
    struct named_field *fields; /* those of the statements that no record has had yet */
    int value_reads;            /* The authorizer counts them for named_fields.c. */
    const char *mentions;       /* leat_names() unescapes the names in this text, or all if NULL. */
    struct database_pattern patterns[8];
    unsigned next_pattern; /* the one to go when there is a new one */
};

/** The database stays where it is until database_close, which is due after a failure too. */
leat_status database_open(struct database *database, leat_context *ctx, bool keyed);
void database_close(struct database *database);

/* For database_open: what it offers to a statement. They return a code of SQLite. */
int record_table_add(struct database *database);
int functions_add(struct database *database);
int escapes_add(struct database *database);
/** A copy in scratch memory, with a NUL behind it. */
leat_bytes record_table_keep(leat_context *ctx, const void *data, size_t size);
/** Bytes as SQL sees them: TEXT if they are UTF-8 without NUL, else BLOB; null = NULL. */
void record_table_result(sqlite3_context *context, leat_bytes bytes);

/** Whether JSON in the row may have a name with escapes. */
bool escapes_in_row(const struct database_row *row);
/** The statement for such rows, for sqlite3_free; NULL if memory is short. Sets `*computed` if a
 *  path is no literal, so that any name may be read. */
char *escapes_variant(const char *sql, bool *computed);

/** Adds the fields that a valid statement names. False if memory is short. */
bool named_fields_add(struct database *database, const char *sql);
/** Once for each record. The node warns of a field that none has. */
void named_fields_observe(struct database *database, leat_context *ctx, leat_bytes value);
void named_fields_free(struct database *database);

#endif
