/* SPDX-License-Identifier: Apache-2.0 */
#include "aggregate_calls.h"

#include "foreign_syntax.h"
#include "messages.h"
#include "nested.h"
#include "precision.h"
#include "sql_base/aggregate_table.h"
#include "sql_base/functions/user.h"

#include <string.h>

enum { TERM_LIMIT = 4 };

struct call {
    const struct selection *selection;
    struct tree *tree;
    struct scope scope;
    const struct aggregate_function *function; /* It is NULL for a function in C. */
    const struct node *written;
    struct node plain;        /* It has the name of the implementation, and no clauses. */
    const struct node *order; /* This is its ORDER BY, or NULL. */
};

static bool drops_repeats(const struct call *call)
{
    return call->plain.distinct || node_calls(&call->plain, "set");
}

/* ---- Checks ---- */

/* In percentile_cont(0.5) WITHIN GROUP (ORDER BY x), the order names the first argument. */
static void take_argument_from_order(struct call *call)
{
    if (call->order->count > 1 || call->order->listed.items[0].descends) {
        refuse(call->tree, call->order->text.data,
               "a percentile is ordered by one ascending value; for DESC, subtract the fraction "
               "from 1");
    }
    struct nodes arguments = {0};
    *list_add(call->tree, arguments) = call->order->children[0];
    *list_add(call->tree, arguments) = call->plain.children[0];
    call->plain.children = arguments.items;
    call->plain.count = arguments.count;
    call->order = NULL;
}

static void read_keywords(struct call *call)
{
    const struct node *written = call->written;
    const char *name = call->function->implementation;
    if (written->distinct && aggregate_table_variant(name, "DISTINCT") == NULL) {
        refuse(call->tree, written->token.at,
               "the aggregate function %s is not supported with DISTINCT; group by its argument in "
               "a subquery",
               written->name);
    }
    bool counts_distinct = strcmp(name, aggregate_table_variant("count", "DISTINCT")) == 0;
    call->plain = *written;
    call->plain.name = counts_distinct ? "count" : name;
    call->plain.count -= node_count(written, NODE_CLAUSE);
    call->plain.distinct =
        counts_distinct || (written->distinct && !node_calls(&call->plain, "min max set"));
    call->order = node_clause(written, CLAUSE_ORDER);
    if (call->order != NULL && call->plain.count == 1 && node_calls(&call->plain, "percentile")) {
        take_argument_from_order(call);
    }
    if (call->order != NULL && aggregate_table_variant(name, "ORDER BY") == NULL) {
        refuse(call->tree, written->token.at,
               "the aggregate function %s is not supported with ORDER BY; leave it out, or write "
               "min_by(y, x) or max_by(y, x) for y of the first or last row by x",
               written->name);
    }
}

static void check_input(const struct call *call, bool has_window)
{
    const struct node *written = call->written;
    if ((call->function->traits & AGGREGATE_NEEDS_WINDOW) != 0 && !has_window) {
        refuse(call->tree, written->token.at,
               "the aggregate function %s is not supported without a window; write FROM TUMBLE(t, "
               "c, size) and GROUP BY window_start",
               written->name);
    }
    if ((call->function->traits & AGGREGATE_NEEDS_STREAM) != 0 &&
        call->selection->relation.is_table) {
        refuse(call->tree, written->token.at,
               "the aggregate function %s is not supported over a table, whose rows have no order; "
               "write %s",
               written->name,
               call->function->result == AGGREGATE_GIVES_LIST ? "list(x ORDER BY x DESC)"
                                                              : "min, max, min_by or max_by");
    }
}

static void check_count(const struct call *call)
{
    const char *letters = call->function->arguments;
    int count = call->plain.count, most = (int)strlen(letters);
    if (count > most || count < most - call->function->optional_count ||
        (count == 0 && call->plain.distinct)) {
        refuse(call->tree, call->written->token.at,
               "wrong number of arguments to function %s(); write %s(%s)", call->written->name,
               call->written->name,
               letters[1] == 'f'   ? "x, 0.95"
               : letters[1] == 'c' ? "x, 3"
               : letters[1] == 's' ? "x, ', '"
               : letters[1] == 'o' ? "y, x"
                                   : "x");
    }
}

static bool is_fraction(const struct node *node)
{
    const char *digits = node->token.at + strspn(node->token.at, "0");
    bool is_one = *digits == '1' &&
                  digits + 1 + strspn(digits + 1, ".0") == node->token.at + node->token.size;
    return node->type == NODE_LITERAL && node->token.kind == TOKEN_NUMBER && !node->negated &&
           (is_one || *digits < '0' || *digits > '9');
}

/* Returns NULL if the argument of that letter takes the type, or else the fix. */
static const char *fix_of_type(char letter, const struct type *type)
{
    bool is_unknown = type->kind <= TYPE_NULL;
    switch (letter) {
    case 'n':
        return is_unknown || type_is_number(type) || type->kind == TYPE_BOOLEAN ? NULL
                                                                                : "add a CAST";
    case 'b':
        return is_unknown || type->kind == TYPE_BOOLEAN ? NULL : "write a condition, such as x > 0";
    case 'p':
    case 't':
        return is_unknown || type->kind == TYPE_TEXT || (letter == 'p' && type_is_number(type))
                   ? NULL
                   : "add a CAST to TEXT";
    case 'o':
        return !is_unknown && type->kind < TYPE_INTERVAL
                   ? NULL
                   : "add a CAST to a number, a text or a time, or write EXTRACT(EPOCH FROM x) for "
                     "an interval";
    default:
        return NULL;
    }
}

/* ---- Arguments ---- */

static const char *print_constant(const struct call *call, const struct node *node, char letter)
{
    const char *at = node->text.data;
    if (letter == 'f' && !is_fraction(node)) {
        refuse(call->tree, at, "this is not a fraction; write a number from 0 to 1, such as 0.95");
    }
    if (letter == 's' && (node->type != NODE_LITERAL || node->token.kind != TOKEN_STRING)) {
        refuse(call->tree, at, "the separator must be constant; write a text in single quotes");
    }
    if (letter == 'c' && (strspn(at, "0123456789") != node->text.size || *at == '0')) {
        refuse(call->tree, at, "this is not a count; write a whole number of 1 or more");
    }
    return print_expression(&call->scope, node);
}

static const char *print_checked(const struct call *call, const struct node *node, char letter)
{
    const char *sql = print_result(&call->scope, node);
    const struct type *type = infer_type(&call->scope, node);
    const char *fix = fix_of_type(letter, type);
    if (fix != NULL) {
        refuse(call->tree, node->text.data, "%s does not take %s; %s", call->written->name,
               type->name, fix);
    }
    return sql;
}

/* The brackets make the argument an expression, and never the name of a field. */
static const char *print_value(const struct call *call, const struct node *node, char letter)
{
    struct job *job = call->scope.job;
    const char *sql = print_checked(call, node, letter);
    const struct type *type = infer_type(&call->scope, node);
    sql = letter == 'x' ? exact_sql(job, sql, type) : sql;
    sql = drops_repeats(call) ? nested_key_sql(job, sql, type, node->text.data) : sql;
    bool needs_number = type->kind == TYPE_BOOLEAN && (letter == 'n' || letter == 'o');
    return tree_format(call->tree, needs_number ? "((%s)::bigint)" : "(%s)", sql);
}

/* A text gets a prefix, since the node would order one that looks like a time as that time.
 * A value of an unknown type is left to the node, which orders it by what it holds. */
static const char *print_term(const struct call *call, const struct node *node)
{
    const struct type *type = infer_type(&call->scope, node);
    const char *sql = print_checked(call, node, type->kind == TYPE_UNKNOWN ? 'x' : 'o');
    return tree_format(call->tree, type->kind == TYPE_TEXT ? "('#' || (%s))" : "(%s)",
                       exact_sql(call->scope.job, sql, type));
}

static const char *print_argument(const struct call *call, int index)
{
    const struct node *node = call->plain.children[index];
    if (call->function == NULL) { /* The node converts it for the function in C. */
        return tree_format(call->tree, "(%s)", print_result(&call->scope, node));
    }
    char letter = call->function->arguments[index];
    return strchr("fcs", letter) != NULL ? print_constant(call, node, letter)
           : letter == 'o' && index > 0  ? print_term(call, node)
                                         : print_value(call, node, letter);
}

static void print_order(const struct call *call, struct text *sql)
{
    for (int i = 0; i < call->order->count; i++) {
        const struct node *node = call->order->children[i];
        const struct tree_column *direction = &call->order->listed.items[i];
        const char *term = print_term(call, node);
        if (i == TERM_LIMIT) {
            refuse(call->tree, node->text.data, "this is one term too many; keep the first %d",
                   TERM_LIMIT);
        }
        if (drops_repeats(call) &&
            (i > 0 || strcmp(print_expression(&call->scope, node),
                             print_expression(&call->scope, call->plain.children[0])) != 0)) {
            refuse(call->tree, node->text.data,
                   "distinct values can only be ordered by themselves; write the argument here");
        }
        text_format(call->tree, sql, "%s%s%s%s", i == 0 ? " ORDER BY " : ", ",
                    drops_repeats(call) ? print_argument(call, 0) : term,
                    direction->descends ? " DESC" : "",
                    direction->nulls_first ? " NULLS FIRST" : "");
    }
}

/* ---- The call ---- */

static bool has_event_time(const struct relation *relation)
{
    bool found = relation->disorder_ms > 0;
    for (int i = 0; i < relation->columns.count; i++) {
        found |= relation->columns.items[i].meaning.is_time;
    }
    return found && !relation->is_table;
}

/* In SQL, earliest and latest go by the time column. Their other names go by arrival, as in the
 * engines that they come from, unless the window does not keep that order. */
static bool goes_by_time(const struct call *call)
{
    const struct selection *selection = call->selection;
    if (!node_calls(&call->plain, "earliest latest")) {
        return node_calls(&call->plain, "first last");
    }
    if (node_calls(call->written, "earliest latest")) {
        return has_event_time(&selection->relation);
    }
    bool merges = selection->window != NULL && selection->window->kind != WINDOW_TUMBLE;
    if (merges && selection->relation.disorder_ms > 0) {
        job_warn(selection->job, call->written->token.at,
                 "in this window, %s goes by the time column and not by arrival; write %s if that "
                 "is meant",
                 call->written->name, call->plain.name);
    }
    return merges;
}

static const char *choose_name(const struct call *call, const struct aggregate_call *result)
{
    if (result->goes_by_time) {
        return node_calls(&call->plain, "first earliest") ? "first" : "last";
    }
    if (node_calls(&call->plain, "min max") &&
        (result->type->kind == TYPE_TEXT || result->type->kind == TYPE_CLOCK)) {
        return tree_format(call->tree, "%s_text", call->plain.name);
    }
    return call->function->result == AGGREGATE_GIVES_TEXT         ? "string_agg"
           : (call->function->traits & AGGREGATE_KEEPS_NULL) != 0 ? "array_agg"
                                                                  : call->plain.name;
}

static const struct type *type_of_result(const struct call *call)
{
    enum aggregate_result result = call->function->result;
    if (result == AGGREGATE_GIVES_INTEGER) {
        return type_of_kind(TYPE_INTEGER);
    }
    const struct type *shown =
        infer_type(&call->scope, call->plain.children[call->plain.count == 3 ? 2 : 0]);
    switch (result) {
    case AGGREGATE_GIVES_DECIMAL:
        return type_of_kind(TYPE_DECIMAL);
    case AGGREGATE_GIVES_BOOLEAN:
        return type_of_kind(TYPE_BOOLEAN);
    case AGGREGATE_GIVES_TEXT:
        return type_of_kind(TYPE_TEXT);
    case AGGREGATE_GIVES_SUM:
        return type_of_kind(type_is_number(shown)         ? shown->kind
                            : shown->kind == TYPE_BOOLEAN ? TYPE_INTEGER
                                                          : TYPE_DECIMAL);
    case AGGREGATE_GIVES_LIST: {
        struct type *list = tree_allocate(call->tree, sizeof *list);
        *list = (struct type){TYPE_JSON, "JSON", "", shown, .counts_from_one = true};
        return list;
    }
    default:
        return shown;
    }
}

/* Returns all that follows the function's name. */
static const char *print_after_name(const struct call *call)
{
    struct text sql = {0};
    text_format(call->tree, &sql, "(%s",
                call->plain.count == 0 ? "*"
                : call->plain.distinct ? "DISTINCT "
                                       : "");
    for (int i = 0; i < call->plain.count; i++) {
        text_format(call->tree, &sql, "%s%s", i == 0 ? "" : ", ", print_argument(call, i));
    }
    if (call->order != NULL) {
        print_order(call, &sql);
    }
    text_format(call->tree, &sql, ")");
    const struct node *filter = node_clause(call->written, CLAUSE_WHERE);
    if (filter != NULL) {
        text_format(call->tree, &sql, " FILTER (WHERE %s)",
                    print_expression(&call->scope, filter->children[0]));
    }
    return text_string(&sql);
}

static struct aggregate_call compile_user_call(struct call *call)
{
    const struct leat_user_functions *functions = call->scope.job->functions;
    const struct node *written = call->written;
    call->plain = *written;
    call->plain.count -= node_count(written, NODE_CLAUSE);
    if (written->distinct || node_clause(written, CLAUSE_ORDER) != NULL) {
        refuse(call->tree, written->token.at,
               "the aggregate function %s is in C, and is not supported with %s", written->name,
               written->distinct ? "DISTINCT; group by its arguments in a subquery"
                                 : "ORDER BY; pass the value to order by as an argument");
    }
    const leat_aggregate *user =
        sql_user_find_aggregate(functions, written->name, call->plain.count);
    const leat_function declared = leat_aggregate_as_function(
        user != NULL ? user : sql_user_find_aggregate(functions, written->name, -1));
    if (user == NULL) {
        char usage[LEAT_USAGE_SIZE];
        leat_function_usage(&declared, usage);
        refuse(call->tree, written->token.at,
               "wrong number of arguments to function %s(); write %s", written->name, usage);
    }
    if (call->selection->relation.is_table && user->remove == NULL) {
        refuse(call->tree, written->token.at,
               "the aggregate function %s is not supported over a table, since it has no "
               "\"remove\" to take a row out again; add .remove to it in its plugin",
               written->name);
    }
    return (struct aggregate_call){
        tree_format(call->tree, "%s%s", user->name, print_after_name(call)),
        infer_type_of_user_call(&declared)};
}

struct aggregate_call aggregate_call_compile(const struct selection *selection,
                                             const struct node *node, bool has_window)
{
    struct tree *tree = selection->job->tree;
    const struct leat_user_functions *functions = selection->job->functions;
    struct call call = {selection, tree, selection_scope(selection), .written = node};
    if (sql_user_find_aggregate(functions, node->name, -1) != NULL) {
        return compile_user_call(&call);
    }
    call.function = aggregate_table_find(node->name);
    if (call.function == NULL) {
        refuse(tree, node->token.at, "the aggregate function %s is not supported; %s", node->name,
               foreign_syntax_aggregate_fix(node));
    }
    read_keywords(&call);
    check_input(&call, has_window);
    check_count(&call);
    const char *rest = print_after_name(&call);
    struct aggregate_call result = {.type = type_of_result(&call),
                                    .goes_by_time = goes_by_time(&call)};
    const char *name = choose_name(&call, &result);
    if (sql_user_find_aggregate(functions, name, -1) != NULL) {
        refuse(tree, node->token.at,
               "a plugin has a function %s, and this call needs the shipped one; rename it", name);
    }
    result.sql = tree_format(tree, "%s%s", name, rest);
    result.if_empty = call.function->result == AGGREGATE_GIVES_INTEGER ? "0" : "NULL";
    result.is_exact = precision_of_call(&call.scope, &call.plain,
                                        selection_name_node(selection, "groups"), &result.type);
    result.needs_records =
        call.plain.distinct || node_calls(&call.plain, "median percentile list set top");
    return result;
}
