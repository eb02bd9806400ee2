/* SPDX-License-Identifier: Apache-2.0 */
#include "select.h"

#include "lineage.h"
#include "precision.h"
#include "row_fields.h"
#include "windows.h"
#include "zones.h"

#include <string.h>
#include <strings.h>

enum { DEPTH_LIMIT = 64, COLUMN_LIMIT = 400 };

void select_add_terms(struct tree *tree, struct node *condition, struct nodes *terms)
{
    if (condition != NULL && condition->type == NODE_AND) {
        for (int i = 0; i < condition->count; i++) {
            select_add_terms(tree, condition->children[i], terms);
        }
    } else if (condition != NULL) {
        *list_add(tree, *terms) = condition;
    }
}

struct entry *selection_add_node(struct selection *selection, const char *suffix, const char *use)
{
    struct job *job = selection->job;
    return job_add_stateful(
        job, tree_format(job->tree, "%s_%s", selection->surroundings->prefix, suffix), use,
        selection->select->at);
}

const char *selection_name_helper(struct selection *selection, const char *suffix)
{
    struct job *job = selection->job;
    return job_free_name(job,
                         tree_format(job->tree, "%s__%s", selection->surroundings->prefix, suffix));
}

/* ---- The columns ---- */

/* Returns the column that gives a result unchanged, or NULL. */
static const struct column *column_of_result(const struct selection *selection,
                                             const struct result *result)
{
    const struct scope scope = selection_scope(selection);
    if (result->expression != NULL) {
        return scope_column(&scope, result->expression);
    }
    if (!selection->is_grouped) {
        return &scope.columns.items[result->index];
    }
    const struct column *before = &selection->ungrouped.items[result->index];
    const char *sql = before->path == NULL ? before->name : column_sql(selection->job, before);
    for (int i = 0; i < scope.columns.count; i++) {
        const struct column *column = &scope.columns.items[i];
        if (column->grouped_sql != NULL && strcmp(column->grouped_sql, sql) == 0) {
            return column;
        }
    }
    refuse(selection->job->tree, result->at,
           "\"%s\" is neither in GROUP BY nor in an aggregate; list the columns in place of *",
           before->name);
}

struct key_field selection_key_field(struct selection *selection, const struct node *expression,
                                     struct key_fields others)
{
    const struct scope scope = selection_scope(selection);
    struct key_field field = {NULL, print_expression(&scope, expression),
                              infer_type(&scope, expression), expression->text.data};
    const struct column *column = scope_column(&scope, expression);
    for (int i = 0; field.name == NULL && i < selection->results.count; i++) {
        const struct result *result = &selection->results.items[i];
        const struct node *shown = result->expression;
        bool is_same = shown == NULL || shown->type == NODE_NAME
                           ? column != NULL && column_of_result(selection, result) == column
                           : shown == expression;
        if (column == NULL && expression->type == NODE_NAME && shown != NULL &&
            shown->type == NODE_NAME && column_of_result(selection, result) == NULL) {
            is_same =
                strcmp(print_expression(&scope, shown), field.sql) == 0; /* a field of a ROW */
        }
        field.name = is_same ? result->name : NULL;
    }
    field.name = field.name == NULL && column != NULL ? column->name : field.name;
    if (field.name == NULL || key_has_field(others, field.name)) {
        field.name = tree_format(selection->job->tree, "key_%d", others.count + 1);
    }
    return field;
}

static void add_star(struct selection *selection, const struct select_item *item)
{
    const struct columns columns = selection->relation.columns;
    int before = selection->results.count;
    for (int i = 0; i < columns.count; i++) {
        const struct column *column = &columns.items[i];
        if (item->alias == NULL
                ? !column->is_hidden
                : column->table != NULL && strcasecmp(column->table, item->alias) == 0) {
            *list_add(selection->job->tree, selection->results) =
                (struct result){column->name, item->at, NULL, i};
        }
    }
    if (selection->results.count == before) {
        refuse(selection->job->tree, item->at,
               "no source or view \"%s\" in this FROM; write the name or alias that it has there",
               item->alias);
    }
    if (selection->results.count > COLUMN_LIMIT) {
        refuse(selection->job->tree, item->at, "this gives too many columns; select at most %d",
               COLUMN_LIMIT);
    }
}

static void rename_results(struct selection *selection, struct names given)
{
    if (given.count > 0 && given.count != selection->results.count) {
        refuse(
            selection->job->tree, selection->select->at,
            "this SELECT has %d columns, but needs %d; give it as many as the first SELECT or the "
            "list of names has",
            selection->results.count, given.count);
    }
    for (int i = 0; i < given.count; i++) {
        selection->results.items[i].name = given.items[i];
    }
}

/* A result may get its name from outside, so it may have none here. */
static void list_results(struct selection *selection, struct names given)
{
    struct job *job = selection->job;
    for (int i = 0; i < selection->select->items.count; i++) {
        const struct select_item *item = &selection->select->items.items[i];
        const struct node *expression = item->expression;
        if (expression == NULL) {
            add_star(selection, item);
            continue;
        }
        const char *name = item->alias;
        if (name == NULL && expression->type == NODE_NAME && !names_is_boolean(expression)) {
            name = names_require(job, selection->relation.columns, expression).name;
        }
        *list_add(job->tree, selection->results) = (struct result){name, item->at, expression};
    }
    rename_results(selection, given);
}

/* This comes after the expressions are checked, since their errors say more. */
static void check_name(const struct selection *selection, int index)
{
    const struct result *results = selection->results.items, *result = &results[index];
    if (result->name == NULL || result->name[0] == 0) {
        refuse(selection->job->tree, result->at, "this column needs a name; add AS and one");
    }
    for (int i = 0; i < index; i++) {
        if (strcasecmp(results[i].name, result->name) == 0) {
            refuse(selection->job->tree, result->at,
                   "two columns have the name \"%s\"; list the columns, and rename one with AS",
                   result->name);
        }
    }
}

/* After a join of streams, the later of the two times is that of the record. */
static bool is_later_time(const struct scope *scope, const struct node *node)
{
    int sides = 0;
    for (int i = 0; node_calls(node, "greatest") && node->count == 2 && i < 2; i++) {
        const struct column *column = scope_column(scope, node->children[i]);
        sides |= column != NULL && column->is_time_of_side ? (int)column->side : 0;
    }
    return sides == (SIDE_LEFT | SIDE_RIGHT);
}

/* A result may compute a part of the partition of a ranking again. */
static void note_partition_part(const struct relation *relation, struct column *column)
{
    for (int i = 0; i < relation->partition_hashes.count; i++) {
        if (relation->partition_hashes.items[i] == column->lineage->hash) {
            column->meaning.partition_part = i + 1;
        }
    }
}

static void project(struct selection *selection, const char *name)
{
    struct job *job = selection->job;
    const struct scope scope = selection_scope(selection);
    struct text sql = {0};
    struct columns columns = {0};
    for (int i = 0; i < selection->results.count; i++) {
        const struct result *result = &selection->results.items[i];
        const struct column *source = column_of_result(selection, result);
        const char *value = result->expression == NULL ? column_sql(job, source)
                                                       : print_result(&scope, result->expression);
        check_name(selection, i);
        struct column column = column_of_field(
            job, "value", result->name,
            source != NULL ? source->type : precision_type(&scope, result->expression));
        text_format(job->tree, &sql, "%s%s", i == 0 ? "" : ", ",
                    result_sql(job, exact_sql(job, value, column.type), result->name));
        column.meaning = source != NULL
                             ? source->meaning
                             : (struct meaning){is_later_time(&scope, result->expression)};
        column.lineage = source != NULL ? lineage_of_column(job, source)
                                        : lineage_of_expression(&scope, result->expression);
        note_partition_part(&selection->relation, &column);
        *list_add(job->tree, columns) = column;
    }
    struct entry *node = relation_select(job, &selection->relation, name, text_string(&sql), "",
                                         selection->select->at);
    for (int i = 0; i < columns.count; i++) {
        row_fields_note_writer(job, node, &columns.items[i]);
    }
    selection->relation.columns = columns;
    selection->relation.has_other_fields = false;
    selection->is_grouped = false;
}

/* A subquery that only picks columns needs no node, if the enclosing query can read them where they
 * are. Returns false if a column is computed. */
static bool pick_columns(struct selection *selection)
{
    struct columns columns = {0};
    for (int i = 0; i < selection->results.count; i++) {
        const struct column *source = column_of_result(selection, &selection->results.items[i]);
        if (source == NULL) {
            return false;
        }
        check_name(selection, i);
        *list_add(selection->job->tree, columns) = (struct column){selection->results.items[i].name,
                                                                   .type = source->type,
                                                                   source->before,
                                                                   source->path,
                                                                   source->after,
                                                                   source->meaning,
                                                                   .lineage = source->lineage};
    }
    selection->relation.columns = columns;
    return true;
}

static void remove_duplicates(struct selection *selection)
{
    struct job *job = selection->job;
    struct relation *relation = &selection->relation;
    if (relation->is_table) {
        refuse(job->tree, selection->select->distinct_at,
               "DISTINCT of a table is not supported; write GROUP BY with these columns");
    }
    struct key_fields fields = {0};
    for (int i = 0; i < relation->columns.count; i++) {
        const struct column *column = &relation->columns.items[i];
        *list_add(job->tree, fields) = (struct key_field){
            column->name, column_sql(job, column), column->type, selection->select->distinct_at};
    }
    struct entry *node = selection_add_node(selection, "distinct", "distinct");
    relation_feed(job, relation, node, NULL);
    (void)entry_set_text(job->tree, node, "by", key_sql(job, fields));
    relation->from = node->key;
    dependencies_of_distinct(selection, node);
}

/* ---- A SELECT, and a query ---- */

static void add_condition(struct selection *selection, const struct node *condition)
{
    const struct scope scope = selection_scope(selection);
    if (condition != NULL) {
        relation_add_filter(selection->job, &selection->relation,
                            print_expression(&scope, condition));
        lineage_filter(&scope, &selection->relation, condition);
    }
}

/* `name` is that of its last node, or NULL. */
static struct relation compile_select(struct job *job, const struct select *select,
                                      struct surroundings *surroundings, struct names column_names,
                                      const char *name)
{
    struct selection selection = {job, select, surroundings};
    select_add_terms(job->tree, select->where, &selection.conditions);
    from_compile(&selection);
    list_results(&selection, column_names);
    window_rows_prepare(&selection);
    add_condition(&selection, select->where);
    const struct relation ungrouped = selection.relation;
    groups_compile(&selection);
    dependencies_of_groups(&selection, &ungrouped);
    add_condition(&selection, select->having);
    over_compile(&selection);
    dependencies_of_over(&selection);
    if (surroundings->is_only_projected && select->distinct_at == NULL &&
        pick_columns(&selection)) {
        return selection.relation;
    }
    bool is_last = name != NULL && select->distinct_at == NULL;
    project(&selection, is_last ? name : selection_name_helper(&selection, "select"));
    if (select->distinct_at != NULL) {
        remove_duplicates(&selection);
    }
    if (name != NULL && !is_last) {
        (void)relation_select(job, &selection.relation, name, "*", "", select->at);
    }
    return selection.relation;
}

/* A column of a union means only what it means in all branches. */
static void add_branch(struct job *job, struct relation *all, const struct relation *branch,
                       const char *at)
{
    for (int i = 0; i < all->columns.count; i++) {
        struct column *column = &all->columns.items[i];
        const struct column *other = &branch->columns.items[i];
        const struct type *type = type_common(column->type, other->type);
        if (type != NULL && job_has_zones(job) && type_is_time(column->type) &&
            type_is_time(other->type) &&
            type_is_instant(column->type) != type_is_instant(other->type)) {
            refuse(job->tree, at,
                   "the column \"%s\" has a date or a local time in only one of the queries; add "
                   "a CAST to TIMESTAMPTZ there",
                   column->name);
        }
        /* Without their type, instants would show the clocks of UTC. */
        bool loses_zone = type != NULL && job->is_local && !zones_has_instant(type) &&
                          (zones_has_instant(column->type) || zones_has_instant(other->type));
        if (type == NULL || loses_zone) {
            refuse(job->tree, at, "the column \"%s\" is %s here, but %s before; add a CAST",
                   column->name, other->type->name, column->type->name);
        }
        struct meaning meaning = column->meaning;
        meaning.lags =
            (meaning.lags || meaning.is_time) && (other->meaning.lags || other->meaning.is_time);
        meaning.lag_ms = larger(meaning.lag_ms, other->meaning.lag_ms);
        meaning.is_proctime &= other->meaning.is_proctime;
        meaning.is_time &= other->meaning.is_time;
        meaning.is_session_time = false;
        if (meaning.bound != other->meaning.bound ||
            !windows_have_same(&meaning, &other->meaning)) {
            meaning.bound = BOUND_NONE;
        }
        struct lineage *lineage = column->lineage;
        *column = column_of_field(job, "value", column->name, type);
        column->meaning = meaning;
        column->lineage = lineage;
    }
    lineage_unite(job, all, branch);
    all->disorder_ms = larger(all->disorder_ms, branch->disorder_ms);
    all->delay_ms = larger(all->delay_ms, branch->delay_ms);
    all->states_limit |= branch->states_limit;
    all->is_held |= branch->is_held;
}

static struct relation compile_union(struct job *job, const struct query *query,
                                     struct surroundings *surroundings)
{
    struct relation all = {0};
    struct names column_names = surroundings->column_names, inputs = {0};
    surroundings->conditions = (struct nodes){0};
    surroundings->is_only_projected = false;
    for (int i = 0; i < query->selects.count; i++) {
        const struct select *select = query->selects.items[i];
        struct relation branch = compile_select(job, select, surroundings, column_names, NULL);
        if (branch.is_table) {
            refuse(job->tree, select->at,
                   "UNION ALL of a table is not supported; unite the streams, and group them then");
        }
        *list_add(job->tree, inputs) = branch.from;
        if (i > 0) {
            add_branch(job, &all, &branch, select->at);
            continue;
        }
        all = branch;
        column_names = (struct names){0};
        for (int j = 0; j < all.columns.count; j++) {
            *list_add(job->tree, column_names) = all.columns.items[j].name;
        }
    }
    const char *name =
        surroundings->name != NULL
            ? surroundings->name
            : job_free_name(job, tree_format(job->tree, "%s__union", surroundings->prefix));
    struct entry *node = relation_select(job, &all, name, "*", "", query->selects.items[0]->at);
    struct entry *from = entry_list(job->tree, node, "from");
    for (int i = 0; i < inputs.count; i++) {
        (void)entry_set_text(job->tree, from, NULL, inputs.items[i]);
    }
    return all;
}

static struct relation compile_limited(struct job *job, const struct query *query,
                                       struct surroundings *surroundings)
{
    struct selection selection = {job, query->selects.items[0], surroundings};
    limits_compile(&selection, query);
    rename_results(&selection, surroundings->column_names);
    project(&selection, surroundings->name != NULL ? surroundings->name
                                                   : selection_name_helper(&selection, "select"));
    return selection.relation;
}

struct relation select_compile_query(struct job *job, const struct query *query,
                                     struct surroundings *surroundings)
{
    if (++surroundings->depth > DEPTH_LIMIT) {
        refuse(job->tree, query->selects.items[0]->at,
               "the SQL is nested too deeply; make a view of this query");
    }
    if (query->limit.count > 0 || query->limit.is_final) {
        return compile_limited(job, query, surroundings);
    }
    for (int i = 0; i < query->withs.count; i++) {
        const struct with_query *with = &query->withs.items[i];
        struct with_scope *scope = tree_allocate(job->tree, sizeof *scope);
        *scope = (struct with_scope){surroundings->withs, with,
                                     tree_format(job->tree, "%s_%s", surroundings->prefix,
                                                 text_in_lower_case(job->tree, with->name))};
        surroundings->withs = scope;
    }
    return query->selects.count > 1
               ? compile_union(job, query, surroundings)
               : compile_select(job, query->selects.items[0], surroundings,
                                surroundings->column_names, surroundings->name);
}
