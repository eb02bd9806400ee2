/* SPDX-License-Identifier: Apache-2.0 */
#include "select.h"

#include "lineage.h"
#include "messages.h"
#include "precision.h"
#include "row_fields.h"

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

void selection_note_inputs(struct selection *selection, int count)
{
    struct job *job = selection->job;
    for (int i = count; i < job->generated.count; i++) {
        *list_add(job->tree, selection->input_nodes) = job->generated.items[i];
    }
}

static const char *prefix_for(const struct selection *selection, const char *suffix)
{
    struct tree *tree = selection->job->tree;
    const char *prefix = selection->surroundings->prefix;
    while (names_have(selection->input_nodes, tree_format(tree, "%s_%s", prefix, suffix))) {
        prefix = tree_format(tree, "%s_outer", prefix);
    }
    return prefix;
}

const char *selection_name_node(const struct selection *selection, const char *suffix)
{
    return tree_format(selection->job->tree, "%s_%s", prefix_for(selection, suffix), suffix);
}

struct entry *selection_add_node(struct selection *selection, const char *suffix, const char *use)
{
    return job_add_stateful(selection->job, selection_name_node(selection, suffix), use,
                            selection->select->at);
}

const char *selection_name_helper(struct selection *selection, const char *suffix)
{
    struct job *job = selection->job;
    return job_free_name(job,
                         tree_format(job->tree, "%s__%s", selection->surroundings->prefix, suffix));
}

void selection_add_fields(struct selection *selection, struct relation *relation,
                          const char *results)
{
    (void)relation_select(selection->job, relation, selection_name_helper(selection, "fields"),
                          tree_format(selection->job->tree, "*, %s", results), "",
                          selection->select->at);
}

bool selection_has_applied(const struct selection *selection, const struct node *term)
{
    bool found = false;
    for (int i = 0; i < selection->applied.count; i++) {
        found |= selection->applied.items[i] == term;
    }
    return found;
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
        *list_add(job->tree, selection->results) =
            (struct result){name, item->at, expression, .is_hidden = item->is_hidden};
    }
    rename_results(selection, given);
}

/* Other engines read the input's column where QUALIFY names both such a column and a result. */
static void check_qualify(const struct selection *selection)
{
    struct job *job = selection->job;
    const struct scope scope = selection_scope(selection);
    for (int i = 0; i < selection->select->qualified_aliases.count; i++) {
        const struct node *name = selection->select->qualified_aliases.items[i];
        const struct column *column = names_find(job, scope.columns, name).column;
        for (int j = 0; column != NULL && j < selection->results.count; j++) {
            const struct result *result = &selection->results.items[j];
            if (result->name != NULL && strcasecmp(result->name, column->name) == 0 &&
                column_of_result(selection, result) != column) {
                refuse(job->tree, name->text.data,
                       "\"%s\" is both a result and a column of the input; give the result another "
                       "name",
                       result->name);
            }
        }
    }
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

/* Returns the SQL of a result of a total over no rows, or NULL if it is not known. */
static const char *result_if_empty(const struct selection *selection, const struct result *result)
{
    const struct column *source = column_of_result(selection, result);
    if (source != NULL) {
        return source->if_empty;
    }
    struct scope scope = selection_scope(selection);
    scope.columns = columns_copy(selection->job, scope.columns);
    for (int i = 0; i < scope.columns.count; i++) {
        struct column *column = &scope.columns.items[i];
        column->path = tree_format(selection->job->tree, "(%s)", column->if_empty);
        column->before = "";
    }
    return print_unchecked(&scope, result->expression);
}

/* Gives the column of a result what does not depend on the node that has it. */
static void describe_result(const struct selection *selection, const struct result *result,
                            struct column *column)
{
    column->is_hidden = result->is_hidden;
    column->node = result->is_hidden ? result->expression : NULL;
    column->if_empty = selection->relation.is_total ? result_if_empty(selection, result) : NULL;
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
        describe_result(selection, result, &column);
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
        describe_result(selection, &selection->results.items[i], &columns.items[i]);
    }
    selection->relation.columns = columns;
    return true;
}

struct relation select_distinct_rows(struct job *job, struct relation table, const char *prefix,
                                     const char *at)
{
    struct text names = {0};
    for (int i = 0; i < table.columns.count; i++) {
        text_format(job->tree, &names, "%s%s", i == 0 ? "" : ", ",
                    text_quoted(job->tree, table.columns.items[i].name, '"'));
    }
    return select_compile_own(
        job, table, tree_format(job->tree, "SELECT %s FROM t GROUP BY %s", names.data, names.data),
        tree_format(job->tree, "%s_distinct", prefix), at);
}

static void remove_duplicates(struct selection *selection)
{
    struct job *job = selection->job;
    struct relation *relation = &selection->relation;
    if (relation->has_one_row) {
        return;
    }
    if (relation->is_table) {
        *relation = select_distinct_rows(job, *relation, prefix_for(selection, "distinct_groups"),
                                         selection->select->distinct_at);
        return;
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

/* The terms without subqueries come first, so that the joins of the others store fewer rows. */
static void add_terms(struct selection *selection, struct node *condition)
{
    if (condition == NULL || (selection->applied.count == 0 && !subqueries_are_in(condition))) {
        add_condition(selection, condition);
        return;
    }
    struct nodes terms = {0};
    select_add_terms(selection->job->tree, condition, &terms);
    for (int i = 0; i < terms.count; i++) {
        if (!subqueries_are_in(terms.items[i]) &&
            !selection_has_applied(selection, terms.items[i])) {
            add_condition(selection, terms.items[i]);
        }
    }
    for (int i = 0; i < terms.count; i++) {
        if (subqueries_are_in(terms.items[i]) &&
            !selection_has_applied(selection, terms.items[i])) {
            subqueries_join_term(selection, terms.items[i]);
            add_condition(selection, terms.items[i]);
        }
    }
}

struct selection select_begin(struct job *job, const struct select *select,
                              struct surroundings *surroundings)
{
    struct selection selection = {job, select, surroundings};
    select_add_terms(job->tree, select->where, &selection.conditions);
    int node_count = job->generated.count;
    from_compile(&selection);
    selection_note_inputs(&selection, node_count);
    /* A name in such a term may be ambiguous among all inputs. */
    const struct scope scope = selection_scope(&selection);
    for (int i = 0; i < selection.applied.count; i++) {
        (void)print_expression(&scope, selection.applied.items[i]);
    }
    return selection;
}

struct relation select_finish(struct selection *selection, struct names column_names,
                              const char *name)
{
    const struct select *select = selection->select;
    list_results(selection, column_names);
    check_qualify(selection);
    window_rows_prepare(selection);
    add_terms(selection, select->where);
    subqueries_join_before_groups(selection);
    const struct relation ungrouped = selection->relation;
    groups_compile(selection);
    dependencies_of_groups(selection, &ungrouped);
    add_terms(selection, select->having);
    for (int i = 0; i < select->items.count; i++) {
        subqueries_join(selection, select->items.items[i].expression);
    }
    over_compile(selection);
    dependencies_of_over(selection);
    if (selection->surroundings->is_only_projected && select->distinct_at == NULL &&
        pick_columns(selection)) {
        return selection->relation;
    }
    bool is_last = name != NULL && select->distinct_at == NULL;
    project(selection, is_last ? name : selection_name_helper(selection, "select"));
    if (select->distinct_at != NULL) {
        remove_duplicates(selection);
    }
    if (name != NULL && !is_last) {
        (void)relation_select(selection->job, &selection->relation, name, "*", "", select->at);
    }
    return selection->relation;
}

struct relation select_compile_own(struct job *job, struct relation relation, const char *sql,
                                   const char *prefix, const char *at)
{
    struct select *select = job_parse_own_select(job->tree, sql, at);
    select->is_total = select->groups.count > 0 && from_find_calls(job, select) == CALLS_AGGREGATE;
    struct selection selection = {job, select, &(struct surroundings){prefix},
                                  .relation = relation};
    return select_finish(&selection, (struct names){0}, NULL);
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

void select_add_withs(struct job *job, const struct query *query, struct surroundings *surroundings)
{
    if (query->order_at != NULL) {
        job_note(job, query->order_at,
                 "ORDER BY without LIMIT is ignored, since the rows of a view have no order; sort "
                 "them where they are read, and remove it here");
    }
    for (int i = 0; i < query->withs.count; i++) {
        const struct with_query *with = &query->withs.items[i];
        struct with_scope *scope = tree_allocate(job->tree, sizeof *scope);
        *scope = (struct with_scope){surroundings->withs, with,
                                     tree_format(job->tree, "%s_%s", surroundings->prefix,
                                                 text_in_lower_case(job->tree, with->name))};
        surroundings->withs = scope;
    }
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
    select_add_withs(job, query, surroundings);
    if (query->selects.count > 1) {
        return unions_compile(job, query, surroundings);
    }
    struct selection selection = select_begin(job, query->selects.items[0], surroundings);
    return select_finish(&selection, surroundings->column_names, surroundings->name);
}
