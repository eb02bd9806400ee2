/* SPDX-License-Identifier: Apache-2.0 */
/*
 * GROUP BY and aggregates, with or without a window. The columns of the node are called a1, a2 and
 * so on in the order of their calls, so that an alias is no part of the state.
 */
#include "narrow.h"
#include "nested.h"
#include "precision.h"
#include "table_keys.h"
#include "windows.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

struct grouping {
    struct selection *selection;
    struct job *job;
    struct scope input;
    struct key_fields key;
    const struct column *bound; /* A group is this bound of a window, or else it is NULL. */
    struct names calls;         /* These are the columns of the node, without AS. */
    struct names exact;         /* These columns of the node keep all places. */
    const struct column *time;  /* A function goes by its microseconds, or else it is NULL. */
    bool needs_records;         /* A function keeps the node from combining its records. */
    struct columns columns;     /* These are the columns of its result. */
};

/* ---- Groups ---- */

/* Returns the expression that a position or an alias stands for. */
static const struct node *resolve_group(const struct grouping *grouping, const struct node *group)
{
    const struct selection *selection = grouping->selection;
    struct tree *tree = grouping->job->tree;
    if (group->type == NODE_LITERAL && group->token.kind == TOKEN_NUMBER) {
        for (int i = 0; !group->negated && i < selection->results.count; i++) {
            if (token_is(group->token, tree_format(tree, "%d", i + 1)) &&
                selection->results.items[i].expression != NULL) {
                return selection->results.items[i].expression;
            }
        }
        refuse(tree, group->text.data,
               "no column has this position, or it is one of *; write the column's name");
    }
    if (group->type != NODE_NAME || group->token.kind != TOKEN_NAME ||
        names_find(grouping->job, grouping->input.columns, group).column != NULL) {
        return group;
    }
    const char *name = tree_name(tree, token_first_step(group->token));
    for (int i = 0; i < selection->select->items.count; i++) {
        const struct select_item *item = &selection->select->items.items[i];
        if (item->expression != NULL && item->alias != NULL && strcasecmp(item->alias, name) == 0) {
            return item->expression;
        }
    }
    return group;
}

/* Returns the result that repeats the expression of a group, or else the group itself. */
static const struct node *find_shown(const struct grouping *grouping, const struct node *group)
{
    const char *sql = print_expression(&grouping->input, group);
    for (int i = 0; group->type != NODE_NAME && i < grouping->selection->results.count; i++) {
        const struct node *shown = grouping->selection->results.items[i].expression;
        if (shown != NULL && shown->type == group->type && shown->height == group->height &&
            scope_is_of_one_row(&grouping->input, shown) &&
            strcmp(print_expression(&grouping->input, shown), sql) == 0) {
            return shown;
        }
    }
    return group;
}

struct nodes groups_resolve(struct selection *selection)
{
    const struct grouping grouping = {selection, selection->job, selection_scope(selection)};
    struct nodes groups = {0};
    for (int i = 0; i < selection->select->groups.count; i++) {
        *list_add(selection->job->tree, groups) =
            (struct node *)resolve_group(&grouping, selection->select->groups.items[i]);
    }
    return groups;
}

static void add_group(struct grouping *grouping, const struct node *group)
{
    struct job *job = grouping->job;
    const struct column *named = scope_column(&grouping->input, group);
    if (named != NULL && named->meaning.bound != BOUND_NONE &&
        (grouping->bound == NULL ||
         windows_have_same(&grouping->bound->meaning, &named->meaning))) {
        grouping->bound = named;
        return;
    }
    struct key_field field =
        selection_key_field(grouping->selection, find_shown(grouping, group), grouping->key);
    for (int i = 0; i < grouping->key.count; i++) {
        if (strcmp(grouping->key.items[i].sql, field.sql) == 0) {
            return;
        }
    }
    *list_add(job->tree, grouping->key) = field;
    struct column *column = list_add(job->tree, grouping->columns);
    *column = column_of_field(job, "key", field.name, field.type);
    column->node = group;
    column->grouped_sql = field.sql;
    column->meaning.key_part = grouping->key.count;
}

/* ---- Aggregates ---- */

static bool has_event_time(const struct relation *relation)
{
    bool found = relation->disorder_ms > 0;
    for (int i = 0; i < relation->columns.count; i++) {
        found |= relation->columns.items[i].meaning.is_time;
    }
    return found && !relation->is_table;
}

/* Returns the function of `aggregate` for a call, and sets the type of its result. */
static const char *choose_function(const struct grouping *grouping, const struct node *call,
                                   const struct type **type)
{
    const struct type *argument = *type;
    const char *at = call->count > 0 ? call->children[0]->text.data : call->token.at;
    bool is_number = type_is_number(argument);
    if (node_calls(call, "min max")) {
        if (argument->kind <= TYPE_NULL || argument->kind >= TYPE_INTERVAL) {
            refuse(grouping->job->tree, at,
                   "%s does not take %s; add a CAST to a number, a text or a time, or write "
                   "EXTRACT(EPOCH FROM x) for an interval",
                   call->name, argument->name);
        }
        bool by_bytes = argument->kind == TYPE_TEXT || argument->kind == TYPE_CLOCK;
        return tree_format(grouping->job->tree, "%s%s", call->name, by_bytes ? "_text" : "");
    }
    if (node_calls(call, "sum avg stddev median percentile")) {
        if (!is_number && argument->kind > TYPE_NULL && argument->kind != TYPE_BOOLEAN) {
            refuse(grouping->job->tree, at, "%s does not take %s; add a CAST", call->name,
                   argument->name);
        }
        bool sums = node_calls(call, "sum");
        *type = type_of_kind(sums && is_number                        ? argument->kind
                             : sums && argument->kind == TYPE_BOOLEAN ? TYPE_INTEGER
                                                                      : TYPE_DECIMAL);
    } else if (node_calls(call, "list set")) {
        struct type *list = tree_allocate(grouping->job->tree, sizeof *list);
        *list = (struct type){TYPE_JSON, "JSON", "", argument};
        *type = list;
    } else if (node_calls(call, "count")) {
        *type = type_of_kind(TYPE_INTEGER);
    } else if (has_event_time(&grouping->selection->relation)) {
        /* The node's own earliest and latest go by arrival, and these two by timestamp. */
        return node_calls(call, "earliest") ? "first" : "last";
    }
    return call->name;
}

/* These are the limits of `aggregate`, whose own messages would speak of its parameters. */
static void check_window(const struct grouping *grouping, const struct node *call)
{
    if (node_calls(call, "median percentile") && grouping->bound == NULL) {
        refuse(grouping->job->tree, call->token.at,
               "the aggregate function %s is not supported without a window; write FROM TUMBLE(t, "
               "c, size) and GROUP BY window_start",
               call->name);
    }
    if (node_calls(call, "earliest latest") && grouping->selection->relation.is_table) {
        refuse(grouping->job->tree, call->token.at,
               "the aggregate function %s is not supported over a table, whose rows have no order; "
               "write min or max",
               call->name);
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

static void check_call(const struct grouping *grouping, const struct node *call, int count)
{
    struct tree *tree = grouping->job->tree;
    if (!node_calls(call,
                    "count sum avg stddev min max median percentile list set earliest latest")) {
        refuse(
            tree, call->token.at,
            "the aggregate function %s is not supported; use count, sum, avg, stddev, min, max, "
            "median, percentile, list, set, earliest or latest, or CREATE OPERATOR with aggregate",
            call->name);
    }
    if (node_clause(call, CLAUSE_ORDER) != NULL ||
        (call->distinct && !node_calls(call, "count sum avg"))) {
        refuse(tree, call->token.at,
               "the aggregate function %s is not supported with DISTINCT or ORDER BY; leave it out",
               call->name);
    }
    check_window(grouping, call);
    if (node_calls(call, "percentile") && count == 2 && !is_fraction(call->children[1])) {
        refuse(tree, call->children[1]->text.data,
               "this is no fraction; write a number from 0 to 1, such as 0.95");
    }
    bool counts_rows = node_calls(call, "count") && count == 0 && !call->distinct;
    if (!counts_rows && count != (node_calls(call, "percentile") ? 2 : 1)) {
        refuse(tree, call->token.at, "wrong number of arguments to function %s(); write %s(x%s)",
               call->name, call->name, node_calls(call, "percentile") ? ", 0.95" : "");
    }
}

/* The second pair of brackets makes the argument an expression, and never the name of a field. */
static const char *print_call(const struct grouping *grouping, const struct node *call,
                              const struct type **type)
{
    struct tree *tree = grouping->job->tree;
    const struct scope *input = &grouping->input;
    int count = call->count - node_count(call, NODE_CLAUSE);
    check_call(grouping, call, count);
    const char *argument = count == 0 ? NULL : print_result(input, call->children[0]);
    *type = count == 0 ? type_of_kind(TYPE_NULL) : infer_type(input, call->children[0]);
    if (argument != NULL && node_calls(call, "count list set earliest latest")) {
        argument = exact_sql(grouping->job, argument, *type);
    }
    if (argument != NULL && (call->distinct || node_calls(call, "set"))) {
        argument = nested_key_sql(grouping->job, argument, *type, call->children[0]->text.data);
    }
    bool needs_number =
        (*type)->kind == TYPE_BOOLEAN && !node_calls(call, "count list set earliest latest");
    struct text sql = {0};
    text_format(tree, &sql, "%s(%s", choose_function(grouping, call, type),
                call->distinct ? "DISTINCT " : "");
    if (argument == NULL) {
        text_format(tree, &sql, "*");
    } else {
        text_format(tree, &sql, needs_number ? "((%s)::bigint)" : "(%s)", argument);
    }
    if (count > 1) {
        text_format(tree, &sql, ", %s", print_expression(input, call->children[1]));
    }
    text_format(tree, &sql, ")");
    const struct node *filter = node_clause(call, CLAUSE_WHERE);
    if (filter != NULL) {
        text_format(tree, &sql, " FILTER (WHERE %s)", print_expression(input, filter->children[0]));
    }
    return text_string(&sql);
}

static void add_aggregates(struct grouping *grouping, const struct node *node)
{
    enum { CALL_LIMIT = 1000 };
    struct job *job = grouping->job;
    if (node == NULL || node->type == NODE_QUERY) {
        return;
    }
    if (!infer_is_aggregate(job, node)) {
        for (int i = 0; i < node->count; i++) {
            add_aggregates(grouping, node->children[i]);
        }
        return;
    }
    if (grouping->columns.count >= CALL_LIMIT) {
        refuse(job->tree, node->token.at, "this is one aggregate too many; a SELECT takes %d",
               CALL_LIMIT);
    }
    const struct type *type = NULL;
    const char *sql = print_call(grouping, node, &type);
    int index = 0;
    while (index < grouping->calls.count && strcmp(grouping->calls.items[index], sql) != 0) {
        index++;
    }
    const char *name = tree_format(job->tree, "a%d", index + 1);
    const char *node_name =
        tree_format(job->tree, "%s_groups", grouping->selection->surroundings->prefix);
    if (precision_of_call(&grouping->input, node, node_name, &type) &&
        index == grouping->calls.count) {
        *list_add(job->tree, grouping->exact) = name;
    }
    if (node_calls(node, "earliest latest")) {
        grouping->time = precision_find_time(&grouping->selection->relation);
    }
    if (index == grouping->calls.count) {
        *list_add(job->tree, grouping->calls) = sql;
    }
    grouping->needs_records |= node->distinct || node_calls(node, "median percentile list set");
    struct column *column = list_add(job->tree, grouping->columns);
    *column = column_of_field(job, "value", name, type);
    column->node = node;
}

/* ---- Windows ---- */

static void check_sessions(const struct grouping *grouping, const struct window_call *window)
{
    const struct nodes partition = window->partition;
    bool *is_used = tree_allocate(grouping->job->tree, (size_t)grouping->key.count + 1);
    int used = 0;
    bool equal = true;
    for (int i = 0; i < partition.count; i++) {
        const char *sql = print_expression(&grouping->input, partition.items[i]);
        int group = 0;
        while (group < grouping->key.count && strcmp(grouping->key.items[group].sql, sql) != 0) {
            group++;
        }
        equal &= group < grouping->key.count;
        used += !is_used[group];
        is_used[group] = true;
    }
    if (!equal || used != grouping->key.count) {
        refuse(grouping->job->tree, window->at,
               "PARTITION BY of SESSION must be the groups, apart from the bounds; write the same "
               "columns in both");
    }
}

static void add_bounds(struct grouping *grouping)
{
    for (int i = 0; i < grouping->columns.count; i++) {
        grouping->columns.items[i].meaning.key_part = 0;
    }
    for (int i = 0; i < grouping->input.columns.count; i++) {
        const struct column *before = &grouping->input.columns.items[i];
        if (windows_have_same(&grouping->bound->meaning, &before->meaning)) {
            struct column bound = windows_read_bound(grouping->job, before, STAGE_CLOSED);
            bound.grouped_sql =
                before->path == NULL ? before->name : column_sql(grouping->job, before);
            *list_add(grouping->job->tree, grouping->columns) = bound;
        }
    }
}

/* ---- The node ---- */

/* A window reduces its records by itself, and its late ones should have all their columns. */
static void narrow_input(const struct grouping *grouping)
{
    struct selection *selection = grouping->selection;
    if (grouping->bound == NULL) {
        narrow_to_used(selection, &selection->relation, grouping->columns, grouping->time);
    } else if (grouping->needs_records) {
        narrow_to_declared(selection, &selection->relation);
    }
}

static void add_node(struct grouping *grouping)
{
    struct job *job = grouping->job;
    struct relation *relation = &grouping->selection->relation;
    narrow_input(grouping);
    table_key_normalise(job, relation, grouping->selection->surroundings->prefix,
                        grouping->selection->select->at);
    struct entry *node = selection_add_node(grouping->selection, "groups", "aggregate");
    relation_feed(job, relation, node, NULL);
    (void)entry_set_text(job->tree, node, "by", key_sql(job, grouping->key));
    struct entry *columns =
        entry_list(job->tree, entry_member(job->tree, node, "params"), "columns");
    if (relation->is_table) {
        entry_set_literal(job->tree, entry_find(node, "params"), "extend", "true");
    }
    if (grouping->calls.count == 0) {
        *list_add(job->tree, grouping->calls) = "count(*)";
    }
    for (int i = 0; i < grouping->calls.count; i++) {
        (void)entry_set_text(job->tree, columns, NULL,
                             tree_format(job->tree, "%s AS a%d", grouping->calls.items[i], i + 1));
    }
    for (int i = 0; i < grouping->exact.count; i++) {
        precision_keep_places(job, node, grouping->exact.items[i]);
    }
    precision_aggregate_by(job, node, grouping->time);
    if (grouping->bound != NULL) {
        *list_add(job->tree, job->timed_nodes) = (struct timed_node){node, relation->disorder_ms};
        add_bounds(grouping);
        *relation = (struct relation){node->key, .disorder_ms = relation->disorder_ms,
                                      .delay_ms = relation->delay_ms};
        windows_set(job, relation, node, grouping->bound, grouping->key);
    } else {
        const struct updating_node updater = {
            node, relation->is_table ? 0 : relation->disorder_ms, {relation->updater}};
        *relation = (struct relation){node->key, .is_table = true, .has_normalised_key = true};
        relation_set_updater(job, relation, updater);
    }
    for (int i = 0; relation->is_table && i < grouping->key.count; i++) {
        const struct key_field *field = &grouping->key.items[i];
        *list_add(job->tree, relation->key) = (struct key_part){field->name, field->type};
    }
    relation->columns = grouping->columns;
}

void groups_compile(struct selection *selection)
{
    const struct select *select = selection->select;
    struct grouping grouping = {selection, selection->job, selection_scope(selection)};
    for (int i = 0; i < select->groups.count; i++) {
        add_group(&grouping, resolve_group(&grouping, select->groups.items[i]));
    }
    if (selection->window != NULL && selection->window->kind == WINDOW_SESSION) {
        if (selection->window != &select->group_window) {
            check_sessions(&grouping, selection->window);
        }
        precision_warn_of_milliseconds(selection->job, &selection->relation, "SESSION",
                                       selection->window->at);
    }
    for (int i = 0; i < select->items.count; i++) {
        add_aggregates(&grouping, select->items.items[i].expression);
    }
    add_aggregates(&grouping, select->having);
    if (select->groups.count > 0 || grouping.calls.count > 0 || select->having != NULL) {
        add_node(&grouping);
        selection->ungrouped = grouping.input.columns;
        selection->is_grouped = true;
    }
}
