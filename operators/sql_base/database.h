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

#include "base/scratch.h"
#include "record_fields.h"
#include "uses.h"

#include <regex.h>
#include <sqlite3.h>

/** The hidden columns of `record` that give a field, by its number: as ->> does, and as bytes. */
#define FIELD_COLUMN "leat field "
#define BYTES_COLUMN "leat bytes "

enum { JSON_SUBTYPE = 'J' }; /* by which SQLite marks a text as JSON */

/** What the table `record` shows. */
struct database_row {
    leat_context *ctx;
    const leat_record *record;
    leat_bytes state, before; /* made by scratch_copy; null = none */
    leat_bytes value;         /* for the table alone: the value, once it was read as text */
};

/** A compiled pattern: compiling takes longer than all else that a record needs. */
struct database_pattern {
    char *text; /* NULL = free */
    regex_t regex;
};

enum gap_use { GAP_UNSEEN, GAP_TOLERATED, GAP_NEEDED };

/** Which fields the statements need, should a row lack one (gaps.c). All zero at first. */
struct gaps {
    uint8_t uses[FIELD_LIMIT]; /* the `enum gap_use` of each field */
    /* The fields that SQLite reads by itself, as with ->>: of the statement that is being prepared,
       and of the one that runs. */
    struct gap_path *drafted;
    const struct gap_path *running;
    const char *deferred; /* Why that statement fails if it gives a row, or NULL. */
};

struct database {
    sqlite3_vfs clock; /* first: the connection asks it for the time */
    sqlite3 *connection;
    struct database_row row;
    bool keyed;      /* `record` has the columns `state` and `before` too */
    bool clock_read; /* a statement has asked for the present time; whoever looks at it resets it */
    bool state_alone;   /* what is prepared now may read `key` and `state` only */
    bool unguarded;     /* The authorizer lets all pass, for Leat's own statements. */
    bool numeric_value; /* `value` is compared as a number. */
    struct record_fields *fields;
    struct type_watch *type_watches[FIELD_LIMIT]; /* by the number of a field; NULL = none */
    struct gaps gaps;
    bool trial;         /* Its statements never run, so they give no warnings. */
    int field_room;     /* `record` has hidden columns for so many fields. */
    sqlite3_stmt *real; /* Reads a REAL, to the same bits as SQLite reads it in a statement. */
    /* The authorizer counts how often this column of `record`, and of other tables, is read. */
    const char *counted;
    int record_reads, other_reads;
    unsigned uses;        /* The authorizer adds the flags of `enum uses`. */
    const char *mentions; /* leat_names() unescapes the names in this text, or all if NULL. */
    struct database_pattern patterns[8];
    unsigned next_pattern; /* the one to go when there is a new one */
};

/** The database stays where it is until database_close, which is due after a failure too. */
leat_status database_open(struct database *database, leat_context *ctx, bool keyed);
void database_close(struct database *database);
/** Makes the record the row of `record`, without a state. Once in each callback. */
void database_show(struct database *database, leat_context *ctx, const leat_record *record);
/** The same for a record of the input, which also counts for the warnings of fields. */
void database_bind(struct database *database, leat_context *ctx, const leat_record *record);
/** Gives `record` the hidden columns of this field. False if memory is short. */
bool database_declare_field(struct database *database, int field);
/** Has `value` compared as a number from now on. False if memory is short. */
bool database_declare_numeric(struct database *database);
/** The column or function that a user may have meant. Free it with
 *  sqlite3_free. NULL if none is near. */
char *database_nearest(struct database *database, const char *name, bool function);

/** Reports the type that a field has as a value of SQL, as type_watch_report takes it. */
static inline void database_report(struct database *database, int field, enum holds holds,
                                   leat_bytes text)
{
    type_watch_report(database->type_watches[field], database->row.ctx, holds, text);
}

/* For database_open: what it offers to a statement. They return a code of SQLite. */
int record_table_add(struct database *database);
int functions_add(struct database *database);
int escapes_add(struct database *database);
/** Bytes as SQL sees them: TEXT if they are UTF-8 without NUL, else BLOB; null = NULL. */
void record_table_result(sqlite3_context *context, leat_bytes bytes);
/** Reads a JSON number that has neither fraction nor exponent, and fits 64 bits. */
bool record_table_integer(leat_bytes text, int64_t *integer);
/** Reads any number as a REAL. False if SQLite fails. */
bool record_table_real(struct database *database, leat_bytes text, double *real);
/** Reads a field of the row. `*found` is NULL if it is absent or null. Returns NULL, or a message
 *  if the column that holds it is no JSON, or if the field is a gap (gaps.c) that is needed. */
const char *record_table_field(struct database *database, int field,
                               const struct leat_json_pick **found);

struct token;
/** Whether the statement applies a path to JSON, so that the next two concern it. */
bool escapes_concern(const struct token *tokens);
/** Whether JSON in the row may have a name with escapes. */
bool escapes_in_row(const struct database_row *row);
/** The statement for such rows, for sqlite3_free; NULL if memory is short. Sets `*literals` to the
 *  statement's strings, for sqlite3_free, or to NULL if a computed path may read any name. */
char *escapes_variant(const char *sql, char **literals);

void gaps_free_paths(struct gap_path *paths);
/** Adds a path that the draft applies to this token: `value` (-1), or that field of it. False if
 * memory is short. */
bool gaps_add_path(struct gaps *gaps, const struct token *value, int field, const char *path,
                   bool falls_back);
/** Whether these tokens are the x of coalesce(x, state...), which keeps the old value itself. */
bool gaps_falls_back(const struct token *first, const struct token *last);
/** For the present row, NULL or why a field that is absent, or one of the paths, cannot be read. */
const char *gaps_explain_field(const struct database *database, int field);
const char *gaps_explain_paths(struct database *database, int field);

#endif
