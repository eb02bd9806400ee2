/* SPDX-License-Identifier: Apache-2.0 */
/* The function leat_eval(n, ...), by which SQLite calls the evaluator. See compile/print.h. */
#include "evaluate.h"
#include "values/sqlite_values.h"

#include <stdlib.h>

/* Older versions of SQLite let any function set a subtype. */
#ifndef SQLITE_RESULT_SUBTYPE
#define SQLITE_RESULT_SUBTYPE 0x1000000
#endif

int database_add_expression(struct database *database, struct node *node)
{
    size_t count = (size_t)database->expression_count + 1;
    struct node **expressions = realloc(database->expressions, count * sizeof *expressions);
    if (expressions == NULL) {
        return -1;
    }
    expressions[count - 1] = node;
    database->expressions = expressions;
    return database->expression_count++;
}

/* Returns whether SQLite gives the node's value back to Leat with its subtype. */
static bool keeps_subtype(const struct node *node)
{
    const struct node *parent = node->parent;
    if (parent->type == NODE_RESULT) {
        const struct node *query = parent->parent->parent;
        return query->parent == NULL && query->count == 1;
    }
    bool chooses = parent->type >= NODE_CASE && parent->type <= NODE_COALESCE;
    return !parent->in_sqlite || (chooses && keeps_subtype(parent));
}

static void call_evaluator(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    struct database *database = sqlite3_user_data(context);
    struct node *node = database->expressions[sqlite3_value_int(arguments[0])];
    struct sql_value *value = &database->result;
    (void)count;
    database->parameters = arguments;
    if (!evaluate(node, database, value) ||
        !sql_value_to_sqlite(&database->context, value, context)) {
        sql_error_to_sqlite(&database->context, context);
    } else if (sql_is_long_decimal(value) && !keeps_subtype(node)) {
        (void)sql_call_mismatch(&(struct sql_call){&database->context, &node->site}, value,
                                LONG_DECIMAL_PROBLEM);
        sql_error_to_sqlite(&database->context, context);
    }
    database_free_values(database);
}

/* The function is not deterministic, so that SQLite never calls it ahead of a guarding term. */
int leat_eval_add(struct database *database)
{
    return sqlite3_create_function(database->context.connection, "leat_eval", -1,
                                   SQLITE_UTF8 | SQLITE_SUBTYPE | SQLITE_RESULT_SUBTYPE, database,
                                   call_evaluator, NULL, NULL);
}
