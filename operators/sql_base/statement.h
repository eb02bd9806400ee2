/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Statement: one SELECT, prepared once, whose rows are records. `record` must be set in the row of
 * its database while it runs.
 */
#ifndef LEAT_OPERATORS_STATEMENT_H
#define LEAT_OPERATORS_STATEMENT_H

#include "database.h"
#include "expressions.h"
#include "json_text.h"

struct statement {
    sqlite3_stmt *compiled;           /* NULL = none. Each run sets it to one of the next two. */
    sqlite3_stmt *plain, *unescaping; /* The second is made when a row first needs it. */
    char *literals;                   /* They are made with it: see escapes_variant. */
    bool applies_paths, running;
    unsigned uses; /* the flags of `enum uses` */
    struct database *database;
    const char *name; /* Messages begin with it. */
    struct result_column *columns;
    int column_count, header_count, member_count;
    int key, value, timestamp; /* Where a row has them, -1 = not at all. */
    bool names_key;            /* The column key is not just that of `record.*`. */
    int field;                 /* the field that an expression is alone, or -1 */
    struct shortcut *shortcut; /* an expression, or the WHERE of a SELECT, if it is plain */
    bool has_plain_row;        /* plain_row.c can make its row. */
    bool one_row;              /* Its owner sets this to make a second row a bad record. */
    int *inputs; /* The fields that alone decide its result, ended by -1. NULL if more does. */
    struct gap_path *paths; /* the fields that SQLite reads by itself */
    struct json_text json;  /* the value of the present row */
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
/** Prepares an expression without aggregate functions. It makes one row with one column; one of the
 *  form EXPRESSION_TRUTH makes none if it is not true. */
leat_status statement_prepare_scalar(struct statement *statement, struct database *database,
                                     leat_context *ctx, const struct expression *expression);
/** Before the database is closed. Takes one that was never prepared. */
void statement_finish(struct statement *statement);
/** Whether it computes the column timestamp, and does not just pass on the record's. */
bool statement_assigns_time(const struct statement *statement);

/** The next row, to be read with sqlite3_column_...; LEAT_NOT_FOUND behind the last one. Whatever
 *  it returns, statement_reset ends the run. */
leat_status statement_next(struct statement *statement, leat_context *ctx);
void statement_reset(struct statement *statement);
/** A column of the present row as a key. It lives until the next row. */
leat_status statement_read_key(const struct statement *statement, leat_context *ctx, int column,
                               leat_bytes *key);

/** Runs it and forwards each row through output 0; what a row does not say is as in `own`. `*count`
 *  is the number of rows. */
leat_status statement_forward(struct statement *statement, leat_context *ctx,
                              const leat_record *own, uint64_t *count);

struct draft;
/** Gives the columns their shortcuts, once the statement has its own. False if it is not plain. */
bool plain_row_compile(struct statement *statement, const struct draft *draft);
/** Changes what the row says of the record, whose condition is true and which has no gaps. The
 *  value lives until the next row. False if SQLite must make the row. */
bool plain_row_make(struct statement *statement, leat_record *out);

/** For gaps.c, once the columns have been read. False if memory is short. */
bool gaps_add_statement(struct statement *statement, const struct draft *draft);
/** Whether this member of the present result is a gap. */
bool gaps_omit(const struct statement *statement, int column);
/** The note of the present result, in scratch memory, or null. */
leat_bytes gaps_note(const struct statement *statement);
/** How many unchanged columns the statement reads, or -1 if it reads more than those and keys. */
int gaps_count_unchanged(const struct statement *statement);

#endif
