/* SPDX-License-Identifier: Apache-2.0 */
/* The statements `write` and `delete` of an SQL sink, and which of them a record runs. */
#ifndef LEAT_OUTLETS_STATEMENTS_H
#define LEAT_OUTLETS_STATEMENTS_H

#include "outlets/sql/usage.h"

/** The parameters that all SQL sinks have, for their tables. */
/* clang-format off */
#define STATEMENTS_PARAMS                                                                          \
    {"write", LEAT_PARAM_STRING, "",                                                               \
     "the statement for each record: a text or a list of lines; or give \"upsert\""},              \
    {"delete", LEAT_PARAM_STRING, "", "the statement for a tombstone, whose value is null"},       \
    {"table", LEAT_PARAM_STRING, "leat_position", "where positions are kept; made if missing"},    \
    {"tombstones", LEAT_PARAM_ENUM, "auto",                                                        \
     "auto|skip|write: without \"delete\"; auto fails them if \"write\" needs their fields"},      \
    {"upsert", LEAT_PARAM_STRING, "",                                                              \
     "in place of \"write\": a table whose rows follow the records' fields, by its primary key"}, \
    {"key_column", LEAT_PARAM_STRING, "",                                                          \
     "with \"upsert\": the primary key's column, if it gets a key that is not a JSON object"}
/* clang-format on */

enum statement_kind {
    STATEMENT_WRITE,
    STATEMENT_DELETE,
    STATEMENT_COUNT,
    STATEMENT_UPSERT = STATEMENT_COUNT, /* The sink makes the statement: see upsert.h. */
    STATEMENT_SKIP,
    STATEMENT_FAIL /* The record has failed: see statements_fail. */
};

struct statement {
    const char *name;   /* of its parameter */
    struct query query; /* Its text is NULL if the user gave none. */
    struct usage usage;
    bool watched; /* It is the UPDATE of `write`, and has neither found a row nor warned. */
};

struct statements {
    struct statement of[STATEMENT_COUNT];
    const char *upsert;                     /* the table, or NULL */
    enum statement_kind values, tombstones; /* what runs for these records */
    size_t most;                            /* parameters of a statement */
};

/** LEAT_ERR_FATAL says what is wrong. Call statements_finish in any case. */
leat_status statements_read(struct statements *statements, enum sql_dialect dialect,
                            leat_context *ctx);
void statements_finish(struct statements *statements);
/** What statements_read would refuse. */
leat_status statements_check(enum sql_dialect dialect, leat_context *ctx);

static inline enum statement_kind statements_choose(const struct statements *statements,
                                                    const leat_record *record)
{
    return record->value.data == NULL ? statements->tombstones : statements->values;
}

/** As query_bind, but a number and a string that are compared with each other get one kind: they
 * are texts for equality, and numbers for order. LEAT_ERR_RECORD: the string then is no number. */
leat_status statement_bind(const struct statement *statement, leat_context *ctx,
                           const leat_record *record, struct query_value *values);
/** Notes whether the statement found a row for any of `count` records; an UPDATE that never does
 * causes a warning. */
void statement_observe(struct statement *statement, leat_context *ctx, size_t count, bool found);
/** LEAT_ERR_RECORD with the reason for STATEMENT_FAIL. */
leat_status statements_fail(leat_context *ctx);
/** Refuses a statement in which the database has found `count` parameters, if that is more than
 * the sink would fill. */
leat_status statement_check_count(const struct statement *statement, leat_context *ctx,
                                  size_t count);

#endif
