/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Statement: one SELECT or expression, prepared once. `record` must be set in the row of its
 * database while it runs. compile/ prepares it, statement.c runs it, and rows.c makes records of
 * its rows.
 */
#ifndef LEAT_SQL_STATEMENT_H
#define LEAT_SQL_STATEMENT_H

#include "evaluate.h"
#include "uses.h"

#define AGGREGATE_FIX                                                                              \
    "SQL sees one record at a time; make it a column of the operator aggregate, and use the name " \
    "of that column"

enum column_role {
    COLUMN_KEY,
    COLUMN_VALUE,
    COLUMN_TIMESTAMP,
    COLUMN_HEADER,
    COLUMN_MEMBER,  /* It is one field of the new value. */
    COLUMN_SPREAD,  /* All fields of this object become fields of the new value. */
    COLUMN_REPLACED /* It belongs to a star, and another column has taken its place. */
};

struct result_column {
    enum column_role role;
    const char *name;  /* This is the name of the field or header. */
    leat_bytes before; /* This stands before a field's value: `,"name":`. */
    int field;         /* This is the field that the column is alone, or -1. */
    int copied;        /* The same, but the column may also be a cast of the field. */
    bool is_boxed;     /* SQLite gives its value in a box. */
    enum carries carries;
    unsigned key_forms; /* See checks_form_of_key. */
    struct node *node;
    struct kept_fields *kept; /* See kept_fields.h. It may be NULL. */
    struct sql_site site;
};

/** How an expression may come to be NULL (compile/nulls.h). */
struct statement_nulls {
    bool *needs_field; /* The index is the number of a field. Nothing allows for its absence. */
    bool is_implied;   /* It has a way to ask for NULL without the word, such as nullif. */
    bool copies;       /* It may give a field as it is. */
    bool computes;     /* It may give a computation with the state, such as a sum. */
    bool reads_state;
};

struct statement {
    struct tree *tree; /* It is NULL if the statement was never prepared, and owns all arrays. */
    struct database *database;
    struct result_column *columns;
    int column_count, header_count, member_count;
    bool spreads;
    bool writes_group;            /* An item of `by` becomes a field, with the kind that it has. */
    bool names_key, assigns_time; /* These columns are not just those of `record.*`. */
    bool computes_key;            /* Its column `key` is not the record's key. */
    bool one_row;                 /* Its owner sets this to make a second row fail the record. */
    unsigned uses;                /* These are flags of `enum uses`. */
    bool *reads_field;            /* The index is the number of a field. */
    struct statement_nulls nulls; /* It is set for the state of `sql_keyed`. */
    struct gap_path *paths;       /* SQLite reads these fields by itself. */
    struct node *filter;          /* Leat tests this WHERE before SQLite is started. */
    sqlite3_stmt *plain;          /* It is NULL if the statement needs no SQLite. */
    sqlite3_stmt *unescaping;     /* This variant (escapes.c) is prepared when a row needs it. */
    const char *unescaping_sql, *literals;
    sqlite3_stmt *running; /* This is one of the two during a run, and else NULL. */
    struct json_text json; /* This is the value of the present row. */
};

/** Prepares the SELECT that the parameter `name` holds, or refuses it with LEAT_ERR_FATAL. */
leat_status statement_prepare(struct statement *statement, struct database *database,
                              leat_context *ctx, const char *name);
/** The same for an expression. It makes one row with one column. */
leat_status statement_prepare_expression(struct statement *statement, struct database *database,
                                         leat_context *ctx, const char *name);
/** Prepares a SELECT from a text. The label lives as long as the statement, here and below. */
leat_status statement_prepare_text(struct statement *statement, struct database *database,
                                   leat_context *ctx, const char *label, const char *sql);
/** Prepares result columns over the record, without aggregate functions. They make one row. */
leat_status statement_prepare_columns(struct statement *statement, struct database *database,
                                      leat_context *ctx, const char *label, const char *columns);
/** Prepares an expression without aggregate functions. A condition makes no row unless it holds. */
leat_status statement_prepare_scalar(struct statement *statement, struct database *database,
                                     leat_context *ctx, const char *label, const char *text,
                                     bool is_condition);
/** Returns whether statement_prepare_scalar would take the expression. If not, `error` says why,
 *  without a place. It has the size of a tree's error. The database is from database_open_dry. */
bool statement_check_scalar(struct database *database, const struct leat_user_functions *functions,
                            const char *text, char *error);
/** Prepares an expression outside any node, for a database from database_open_dry. After false,
 *  the statement's tree has the error, or is NULL if memory is short. */
bool statement_prepare_dry(struct statement *statement, struct database *database,
                           const struct leat_user_functions *functions, const char *text);
/** Tells the plan which fields the rows of a SELECT or of result columns have, if that is known. */
void statement_declare_fields(const struct statement *statement, leat_context *ctx);
/** Tells the plan of a column `timestamp` among fields, as statement_declare_fields does too. The
 *  time of a timer is in no field, so with `of_timer` the unchanged column counts as well. */
void statement_declare_time_column(const struct statement *statement, leat_context *ctx,
                                   bool of_timer);
/** Before the database is closed. Takes one that was never prepared. */
void statement_finish(struct statement *statement);

/** Fails the record or the run with the error of the database's context. */
leat_status statement_fail(const struct statement *statement);
/** Moves to the next row; LEAT_NOT_FOUND after the last. */
leat_status statement_next(struct statement *statement);

/** Moves to the first row; LEAT_NOT_FOUND if there is none. statement_reset ends the run. */
static inline leat_status statement_first(struct statement *statement)
{
    struct database *database = statement->database;
    database_free_values(database);
    if (statement->filter != NULL) {
        if (!evaluate(statement->filter, database, &database->result)) {
            return statement_fail(statement);
        }
        if (database->result.kind == KIND_NULL || database->result.integer == 0) {
            return LEAT_NOT_FOUND;
        }
    }
    return statement->plain == NULL ? LEAT_OK : statement_next(statement);
}

static inline void statement_reset(struct statement *statement)
{
    if (statement->running != NULL) {
        (void)sqlite3_reset(statement->running);
        /* The limit of steps is for each run. */
        (void)sqlite3_stmt_status(statement->running, SQLITE_STMTSTATUS_VM_STEP, true);
        statement->running = NULL;
    }
}

/** Reads a column of the present row. Its text lives until the next row or the reset. Returns false
 *  after an error, as do the next two. */
static inline bool statement_column(struct statement *statement, int column,
                                    struct sql_value *value)
{
    struct node *node = statement->columns[column].node;
    if (statement->running == NULL) {
        return evaluate(node, statement->database, value);
    }
    return evaluate_from_sqlite(node, statement->database,
                                sqlite3_column_value(statement->running, column), value);
}

/** Checks a number or a time that becomes a key or a part of one. */
bool statement_check_key(struct statement *statement, int column, const struct sql_value *value);
/** Makes epoch ms of a time or its ISO 8601 text. Any other value but NULL and an INTEGER is an
 *  error, which calls it by that name. */
bool statement_make_ms(struct statement *statement, const char *name, struct sql_value *value);
/** Computes an expression. statement_reset is due when its value has been used. */
leat_status statement_compute(struct statement *statement, struct sql_value *value);

/** Runs it and forwards each row through output 0; what a row does not say is as in `own`. `*count`
 *  is the number of rows. */
leat_status statement_forward(struct statement *statement, leat_context *ctx,
                              const leat_record *own, uint64_t *count);

/** Whether this member of the present result is a gap. */
bool gaps_omit(const struct statement *statement, int column);
/** Whether the object that this column spreads has a gap. */
bool gaps_are_spread(const struct statement *statement, int column);
/** The note of the present result, in scratch memory, or null. */
leat_bytes gaps_note(const struct statement *statement);
/** How many unchanged columns the statement reads, or -1 if it reads more than those and keys. */
int gaps_count_unchanged(const struct statement *statement);

/** Whether the statement only makes a value, and only of the record's key and value. */
static inline bool statement_maps_rows(const struct statement *statement)
{
    return (statement->uses & USES_MORE_THAN_FIELDS) == 0 && statement->header_count == 0 &&
           !statement->assigns_time;
}

#endif
