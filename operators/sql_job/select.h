/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compiles a query to nodes. A SELECT goes through its steps in the order of SQL: FROM with its
 * joins, WHERE, GROUP BY, HAVING, OVER, the columns, and DISTINCT.
 */
#ifndef LEAT_SQL_JOB_SELECT_H
#define LEAT_SQL_JOB_SELECT_H

#include "keys.h"
#include "scope.h"

/** A WITH query that may be named here. It is compiled when it is first read. */
struct with_scope {
    struct with_scope *outer;
    const struct with_query *with;
    const char *prefix;
    bool is_compiled;
    int64_t rank_limit; /* The highest rank that the query gives, or 0 if there is no limit. */
    struct relation relation;
};

/** Where a query stands. */
struct surroundings {
    const char *prefix; /* The names of its nodes with state begin with this. */
    const char *name;   /* Its last node gets this name, unless that is NULL. */
    struct with_scope *withs;
    struct names column_names; /* These replace the names of its first columns. */
    struct nodes conditions;   /* The terms of the enclosing WHERE. */
    const char *alias;         /* The name by which those terms refer to the query, if any. */
    bool is_only_projected;    /* It has no join, group or OVER. */
    int depth;
    int64_t rank_limit; /* The query sets this if one of those terms limits its ranks. */
};

/** A column of a SELECT, once its stars are spelt out. */
struct result {
    const char *name, *at;
    const struct node *expression; /* It is NULL for a column that comes from a star. */
    int index;                     /* The index of such a column among those of FROM. */
    bool is_hidden;
};

/** One SELECT while it is compiled. */
struct selection {
    struct job *job;
    const struct select *select;
    struct surroundings *surroundings;
    struct nodes conditions;   /* These are the terms of WHERE. */
    struct nodes subkey_terms; /* The joins so far make only pairs that meet these of them. */
    struct nodes applied;      /* A join has applied these, so WHERE need not. */
    LIST(struct table) later;  /* These items of FROM are still to be joined. */
    LIST(struct result) results;
    struct relation relation;         /* This is the result of the steps so far. */
    const struct window_call *window; /* GROUP BY computes this window, or else it is NULL. */
    struct columns ungrouped;         /* After GROUP BY, these are the columns of FROM. */
    struct names input_nodes;         /* The queries that it reads have added these nodes. */
    bool is_grouped, groups_table;
};

static inline struct scope selection_scope(const struct selection *selection)
{
    return (struct scope){selection->job, selection->relation.columns,
                          selection->is_grouped ? &selection->ungrouped : NULL,
                          selection->groups_table};
}

/* select.c */

struct relation select_compile_query(struct job *job, const struct query *query,
                                     struct surroundings *surroundings);
/** Lets the surroundings find the WITH queries of the query. */
void select_add_withs(struct job *job, const struct query *query,
                      struct surroundings *surroundings);
/** Compiles FROM. */
struct selection select_begin(struct job *job, const struct select *select,
                              struct surroundings *surroundings);
/** Compiles the other steps. `name` is that of the last node, or NULL. */
struct relation select_finish(struct selection *selection, struct names column_names,
                              const char *name);
/** Compiles a SELECT that the compiler has written, with the relation in place of its FROM. */
struct relation select_compile_own(struct job *job, struct relation relation, const char *sql,
                                   const char *prefix, const char *at);
/** Returns the different rows of a table. */
struct relation select_distinct_rows(struct job *job, struct relation table, const char *prefix,
                                     const char *at);
/** Adds a node that gives the relation's records further fields. */
void selection_add_fields(struct selection *selection, struct relation *relation,
                          const char *results);
/** Whether a join has applied this term of WHERE. */
bool selection_has_applied(const struct selection *selection, const struct node *term);
/** Adds the terms of a condition, which AND joins. Takes NULL. */
void select_add_terms(struct tree *tree, struct node *condition, struct nodes *terms);
/** Notes the nodes of the inputs, which the job has added since it had `count` of them. */
void selection_note_inputs(struct selection *selection, int count);
/** Returns the name of a node with state: PREFIX_`suffix`, with `outer` before the suffix as often
 *  as a subquery without an alias has taken the name. */
const char *selection_name_node(const struct selection *selection, const char *suffix);
/** Adds the node with state that has that name. */
struct entry *selection_add_node(struct selection *selection, const char *suffix, const char *use);
/** Returns a free name for a node without state. */
const char *selection_name_helper(struct selection *selection, const char *suffix);
/** Returns the field of a key for an expression. It has the name of the result that shows it. */
struct key_field selection_key_field(struct selection *selection, const struct node *expression,
                                     struct key_fields others);

/* unions.c */

struct relation unions_compile(struct job *job, const struct query *query,
                               struct surroundings *surroundings);

/* subqueries.c */

/** Takes NULL. */
bool subqueries_are_in(const struct node *expression);
/** Whether WHERE or an item has one. */
bool subqueries_are_among(const struct select *select);
/** Joins the relation with the subqueries of the expression, and adds a column for each. */
void subqueries_join(struct selection *selection, const struct node *expression);
/** The same for a term of WHERE or HAVING, for which NULL is as good as false. */
void subqueries_join_term(struct selection *selection, const struct node *term);
/** The same for the subqueries within the groups and aggregates of the SELECT. */
void subqueries_join_before_groups(struct selection *selection);

/* from.c */

enum { CALLS_AGGREGATE = 1, CALLS_OVER = 2 };

/** Returns which of these the items have. */
int from_find_calls(const struct job *job, const struct select *select);
/** Sets the relation to that of FROM. */
void from_compile(struct selection *selection);

/* unnest.c */

/** Joins the relation with the items of the table's array. */
void unnest_compile(struct selection *selection, const struct table *table);
/** After row_fields_note_outputs: leaves each UNNEST only the columns that later nodes read. */
void unnest_finish(struct job *job);

/* window_rows.c */

/** Makes `time` the time column, if it is a `window_time` that lies after the timestamps of its
 *  records. It may be NULL. */
void window_rows_move_time(struct selection *selection, struct relation *relation,
                           const struct column *time);
/** Adds the pending bounds as the last columns. `table` is NULL for a window in GROUP BY. */
void window_rows_add_bounds(struct selection *selection, struct relation *relation,
                            const struct window_call *window, const struct table *table);
/** Adds the node that gives each row once for each of its windows, with those bounds. */
void window_rows_assign(struct selection *selection, struct relation *relation,
                        const struct window_call *window);
/** Before WHERE: does so for the window of the selection, unless a later node computes it. */
void window_rows_prepare(struct selection *selection);

/* joins.c */

/** Joins the relation with the next table, whose rows `right` has. */
void joins_compile(struct selection *selection, const struct table *table, struct relation right);
/** Whether that join would have an equality. */
bool joins_have_equality(struct selection *selection, const struct table *table,
                         struct relation right);

/* groups.c */

/** Adds the node `aggregate` if the SELECT has groups or aggregates. */
void groups_compile(struct selection *selection);
/** Returns the groups, with expressions in place of positions and aliases. */
struct nodes groups_resolve(struct selection *selection);

/* over.c */

/** Adds the nodes for the calls with OVER, and a column for each call. */
void over_compile(struct selection *selection);

/* ranks.c */

void ranks_compile(struct selection *selection, const struct node *call);
/** Returns the most ranks that the terms of a WHERE let pass for the column, or 0 for all.
 *  `call` is its ROW_NUMBER, or NULL. */
int64_t ranks_find_limit(struct job *job, const struct surroundings *surroundings,
                         const char *column, const struct node *call);

/* limits.c */

/** Sets the relation and the results to those of a query with LIMIT. */
void limits_compile(struct selection *selection, const struct query *query);

/* dependencies.c */

/** These two do nothing if their step has added no node. `input` is the relation before it. */
void dependencies_of_groups(struct selection *selection, const struct relation *input);
void dependencies_of_over(struct selection *selection);
void dependencies_of_distinct(struct selection *selection, const struct entry *node);
/** `order` is the lineage of the terms and the limit. */
void dependencies_of_limit(struct selection *selection, uint32_t order);
/** After all statements: gives the host the dependencies, and a note on each state without a
 *  bound. */
void dependencies_report(struct job *job);

#endif
