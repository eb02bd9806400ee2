/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Usage: what a statement does with each of its parameters. A JSON number must be a number beside
 * numbers and its text beside a text column, and not every database tells what stands beside a
 * parameter. This is no parser of SQL: it looks at the tokens around a parameter, and says
 * USAGE_OTHER where it does not know the form.
 *
 * The guessing of a parameter's type grows no further. A new doubt gets a message that names the
 * cast.
 */
#ifndef LEAT_OUTLETS_USAGE_H
#define LEAT_OUTLETS_USAGE_H

#include "outlets/sql/query.h"

/** The role of a parameter, also through what passes a value on: brackets, COALESCE, CASE, IF. */
enum usage_role {
    USAGE_OTHER,
    USAGE_STORED,   /* It is the value of a column in INSERT or SET. */
    USAGE_COMPARED, /* by an operator, IN, BETWEEN, CASE, GREATEST or LEAST */
    USAGE_COMPUTED, /* It is an operand of arithmetic. */
    USAGE_TEXT,     /* It is concatenated, matched, cast to TEXT, or equated with SUBSTR etc. */
    USAGE_CAST      /* to another type */
};

/** How a parameter reaches the value that a stored expression gives to its column. */
enum usage_flow {
    USAGE_HIDDEN, /* through a comparison or a function such as ROUND, or not at all */
    USAGE_ADDED,  /* as it is, or as a term of a sum */
    USAGE_SCALED  /* as a factor, or in a division */
};

struct usage_parameter {
    enum usage_role role;
    bool bare;      /* Nothing stands between the parameter and its role. */
    bool derived;   /* It reaches its comparison as the result of a subquery. */
    bool outer;     /* It stands in UPDATE or DELETE, outside every subquery. */
    bool ordered;   /* It is compared for order, not only for equality. */
    bool condition; /* It is part of a comparison, or of WHERE, WHEN, ON or HAVING. */
    char *column;   /* that it is stored in or compared with, without quotes; NULL: none is named */
    int position;   /* of the column in the table, if INSERT names no columns; else -1 */
    /* The stored expression that holds the parameter, in the query's text. Both are 0 if none. */
    size_t item_begin, item_end;
    enum usage_flow flow;
    char *item_column; /* This and item_position are as above, for the stored expression. */
    int item_position;
    /* Parameters that are compared with each other, and with no column, share this number. It is 0
     * for others. The subject is the one that the others are compared with. */
    size_t comparison;
    bool subject, by_order;
    bool reused; /* It is compared through an alias, which may also take it elsewhere. */
};

struct usage {
    struct usage_parameter *parameters; /* as many as the query has */
    char *table;       /* the one that is changed, as it is written; NULL: unknown, or several */
    char *table_name;  /* its last part, without quotes */
    char *schema_name; /* the part before that; NULL: it has none */
    bool nested;       /* There is a SELECT, so a compared column may be another table's. */
    /* No expression can be computed once for several records: there is no SELECT or variable, and
     * each parameter is bare. In INSERT it is also stored; UPDATE and DELETE may compare or add it.
     */
    bool plain;
    size_t count;
};

/** Analyses a query that has a text. False: out of memory. */
bool usage_read(struct usage *usage, const struct query *query, enum sql_dialect dialect);
void usage_finish(struct usage *usage);

#endif
