/* SPDX-License-Identifier: Apache-2.0 */
/*
 * GROUP BY and aggregates, with or without a window. The columns of the node are called a1, a2 and
 * so on in the order of their calls, so that an alias is no part of the state.
 */
#include "aggregate_calls.h"
#include "narrow.h"
#include "precision.h"
#include "table_keys.h"
#include "windows.h"

#include <string.h>
#include <strings.h>

struct grouping {
    struct selection *selection;
    struct job *job;
    struct scope input;
    struct key_fields key;
    const struct column *bound; /* The bound of a window that is among the groups, or NULL. */
    struct names calls;         /* These are the columns of the node, without AS. */
    struct names exact;         /* These columns of the node keep all places. */
    /* The time column, if a function orders by its microseconds, or NULL. */
    const struct column *time;
    bool needs_records;     /* A function keeps the node from combining its records. */
    struct columns columns; /* These are the columns of its result. */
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
    column->if_empty = "NULL";
}

/* ---- Aggregates ---- */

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
    const struct aggregate_call call =
        aggregate_call_compile(grouping->selection, node, grouping->bound != NULL);
    int index = 0;
    while (index < grouping->calls.count && strcmp(grouping->calls.items[index], call.sql) != 0) {
        index++;
    }
    const char *name = tree_format(job->tree, "a%d", index + 1);
    if (call.is_exact && index == grouping->calls.count) {
        *list_add(job->tree, grouping->exact) = name;
    }
    if (call.goes_by_time) {
        grouping->time = precision_find_time(&grouping->selection->relation);
    }
    if (index == grouping->calls.count) {
        *list_add(job->tree, grouping->calls) = call.sql;
    }
    grouping->needs_records |= call.needs_records;
    struct column *column = list_add(job->tree, grouping->columns);
    *column = column_of_field(job, "value", name, call.type);
    column->node = node;
    column->if_empty = call.if_empty;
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

/* A window reduces its records by itself, and its late ones should have all their columns.
 * Returns the node's `carry`, or NULL. */
static const char *narrow_input(const struct grouping *grouping)
{
    struct selection *selection = grouping->selection;
    if (grouping->bound == NULL) {
        return narrow_to_used(selection, &selection->relation, grouping->columns, grouping->time);
    }
    if (grouping->needs_records) {
        narrow_to_declared(selection, &selection->relation);
    }
    return NULL;
}

static bool is_total(const struct grouping *grouping)
{
    bool is_total = grouping->key.count == 0 || grouping->selection->select->is_total;
    for (int i = 0; i < grouping->columns.count; i++) {
        is_total &= grouping->columns.items[i].if_empty != NULL;
    }
    return is_total;
}

static void add_node(struct grouping *grouping)
{
    struct job *job = grouping->job;
    struct relation *relation = &grouping->selection->relation;
    const char *carry = narrow_input(grouping);
    table_key_normalise(job, relation, grouping->selection->surroundings->prefix,
                        grouping->selection->select->at);
    struct entry *node = selection_add_node(grouping->selection, "groups", "aggregate");
    relation_feed(job, relation, node, NULL);
    (void)entry_set_text(job->tree, node, "by", key_sql(job, grouping->key));
    if (carry != NULL) {
        (void)entry_set_text(job->tree, node, "carry", carry);
    }
    struct entry *columns =
        entry_list(job->tree, entry_member(job->tree, node, "params"), "columns");
    if (relation->is_table) {
        entry_set_literal(job->tree, entry_find(node, "params"), "extend", "true");
    }
    if (grouping->bound == NULL && grouping->key.count == 0) {
        (void)entry_set_text(job->tree, entry_find(node, "params"), "lasting_key", "all");
    }
    if (grouping->calls.count == 0 && grouping->bound == NULL) {
        entry_set_literal(job->tree, entry_find(node, "params"), "only_keys", "true");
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
        *list_add(job->tree, job->timed_nodes) = (struct timed_node){
            node, relation->disorder_ms, .states_limit = relation->states_limit};
        add_bounds(grouping);
        *relation = (struct relation){node->key, .disorder_ms = relation->disorder_ms,
                                      .states_limit = relation->states_limit,
                                      .delay_ms = relation->delay_ms};
        windows_set(job, relation, node, grouping->bound, grouping->key);
    } else {
        const struct updating_node updater = {
            node, relation->is_table ? 0 : relation->disorder_ms, {relation->updater}};
        *relation =
            (struct relation){node->key, .is_table = true, .has_one_row = grouping->key.count == 0,
                              .is_total = is_total(grouping), .has_normalised_key = true};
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
        precision_check_milliseconds(selection->job, &selection->relation, "SESSION",
                                     selection->window->at);
    }
    for (int i = 0; i < select->items.count; i++) {
        add_aggregates(&grouping, select->items.items[i].expression);
    }
    add_aggregates(&grouping, select->having);
    if (select->groups.count > 0 || grouping.calls.count > 0 || select->having != NULL ||
        select->is_total) {
        selection->groups_table = selection->relation.is_table;
        add_node(&grouping);
        selection->ungrouped = grouping.input.columns;
        selection->is_grouped = true;
    }
}
