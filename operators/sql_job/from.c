/* SPDX-License-Identifier: Apache-2.0 */
/* The items of FROM: names, subqueries and windows, and the order of their joins. */
#include "declared_columns.h"
#include "lineage.h"
#include "narrow.h"

#include <string.h>
#include <strings.h>

static const char *name_of(const struct table *table)
{
    return table->alias != NULL ? table->alias : table->name;
}

static struct surroundings surroundings_of(const struct selection *selection,
                                           const struct table *table)
{
    return (struct surroundings){.prefix = selection->surroundings->prefix,
                                 .withs = selection->surroundings->withs,
                                 .conditions = selection->conditions,
                                 .alias = name_of(table),
                                 .depth = selection->surroundings->depth};
}

/* Returns the name of the column of a WITH query that is a ROW_NUMBER, or NULL. */
static const char *rank_column_of(const struct with_scope *scope)
{
    const struct select *select = scope->with->query->selects.items[0];
    for (int i = 0; i < select->items.count; i++) {
        if (node_calls(select->items.items[i].expression, "row_number")) {
            return select->items.items[i].alias;
        }
    }
    return NULL;
}

static struct relation read_with(struct selection *selection, const struct table *table,
                                 struct with_scope *scope)
{
    struct surroundings surroundings = surroundings_of(selection, table);
    if (!scope->is_compiled) {
        surroundings.prefix = scope->prefix;
        surroundings.withs = scope->outer;
        surroundings.column_names = scope->with->column_names;
        scope->relation = select_compile_query(selection->job, scope->with->query, &surroundings);
        scope->rank_limit = surroundings.rank_limit;
        scope->is_compiled = true;
    } else if (scope->rank_limit > 0) {
        const char *column = rank_column_of(scope);
        int64_t limit =
            column == NULL ? 0 : ranks_find_limit(selection->job, &surroundings, column, NULL);
        if (limit == 0 || limit > scope->rank_limit) {
            refuse(selection->job->tree, table->at,
                   "ROW_NUMBER needs a limit here that is no higher than where \"%s\" is first "
                   "read; limit it in a WITH query of its own",
                   table->name);
        }
    }
    return scope->relation;
}

static int calls_of_node(const struct job *job, const struct node *node)
{
    int calls = node->is_window ? CALLS_OVER : infer_is_aggregate(job, node) ? CALLS_AGGREGATE : 0;
    for (int i = 0; i < node->count; i++) {
        calls |= calls_of_node(job, node->children[i]);
    }
    return calls;
}

int from_find_calls(const struct job *job, const struct select *select)
{
    int calls = 0;
    for (int i = 0; i < select->items.count; i++) {
        const struct node *expression = select->items.items[i].expression;
        calls |= expression == NULL ? 0 : calls_of_node(job, expression);
    }
    return calls;
}

/* Whether the first node of the SELECT is the one that computes its columns. */
static bool only_projects(const struct job *job, const struct select *select)
{
    bool joins = select->tables.count > 1 || select->is_subquery || subqueries_are_among(select);
    return !joins && select->tables.items[0].window.kind == WINDOW_NONE &&
           select->groups.count == 0 && select->having == NULL && from_find_calls(job, select) == 0;
}

static struct relation read_relation(struct selection *selection, const struct table *table)
{
    struct job *job = selection->job;
    if (table->query != NULL) {
        struct surroundings surroundings = surroundings_of(selection, table);
        if (table->alias != NULL &&
            (table->window.kind == WINDOW_NONE || selection->select->tables.count > 1)) {
            surroundings.prefix = tree_format(job->tree, "%s_%s", surroundings.prefix,
                                              text_in_lower_case(job->tree, table->alias));
        } else if (table->window.kind != WINDOW_NONE &&
                   table->query->selects.items[0]->groups.count > 0) {
            /* The input of a window takes no alias, but its groups need a name of their own. */
            surroundings.prefix = tree_format(job->tree, "%s_input", surroundings.prefix);
        }
        surroundings.column_names =
            table->takes_names ? selection->surroundings->column_names : table->column_names;
        surroundings.is_only_projected = only_projects(selection->job, selection->select);
        return select_compile_query(job, table->query, &surroundings);
    }
    if (table->column_names.count > 0) {
        refuse(job->tree, table->at, "only a subquery takes new names of columns; rename with AS");
    }
    for (struct with_scope *scope = selection->surroundings->withs; scope != NULL;
         scope = scope->outer) {
        if (strcasecmp(scope->with->name, table->name) == 0) {
            return read_with(selection, table, scope);
        }
    }
    struct definition *definition = job_find(job, table->name, table->name_at);
    struct relation relation = declared_columns_derive(job, definition);
    definition->is_queried = true;
    relation.late_node = NULL;
    return relation;
}

static struct relation read_table(struct selection *selection, const struct table *table)
{
    if (table->array != NULL) {
        refuse(selection->job->tree, table->at,
               "UNNEST needs a stream before it; write FROM stream CROSS JOIN UNNEST(...)");
    }
    struct relation relation = read_relation(selection, table);
    relation.columns = columns_copy(selection->job, relation.columns);
    for (int i = 0; i < relation.columns.count; i++) {
        struct column *column = &relation.columns.items[i];
        column->table = name_of(table);
        if (column->type->fields.count > 0) { /* Each reader may need other parts of a ROW. */
            column->lineage = lineage_of_column(selection->job, column);
        }
    }
    const struct select *select = selection->select;
    if (select->tables.count > 1 || (from_find_calls(selection->job, select) & CALLS_OVER) != 0 ||
        (table->window.kind != WINDOW_NONE && select->group_window.kind != WINDOW_NONE) ||
        (relation.is_table && !only_projects(selection->job, select))) {
        narrow_keep_timestamp(selection, &relation);
    }
    if (table->window.kind != WINDOW_NONE) {
        window_rows_add_bounds(selection, &relation, &table->window, table);
        if (select->tables.count > 1 || select->group_window.kind != WINDOW_NONE) {
            window_rows_assign(selection, &relation, &table->window);
        } else {
            selection->window = &table->window;
        }
    }
    for (int i = 0; i < relation.columns.count; i++) {
        relation.columns.items[i].position = table->position;
    }
    return relation;
}

/* ---- The order of the joins ---- */

static bool follows_comma(const struct table *table)
{
    return table->on == NULL && table->using.count == 0 && table->array == NULL;
}

/* Returns the rows of an item, which is compiled only once. `read` has them by position. */
static struct relation read_once(struct selection *selection, const struct table *table,
                                 struct relation *read)
{
    if (read[table->position].from == NULL) {
        read[table->position] = read_table(selection, table);
    }
    return read[table->position];
}

/* Returns the index of the later item that is joined next. After a comma, that is the first one
 * that has an equality with those joined, or else one with a single row. */
static int choose_next(struct selection *selection, struct relation *read)
{
    const struct table *later = selection->later.items;
    int count = 0, single = -1;
    while (count < selection->later.count && follows_comma(&later[count])) {
        count++;
    }
    for (int i = 0; count > 1 && i < count; i++) {
        const struct relation right = read_once(selection, &later[i], read);
        if (joins_have_equality(selection, &later[i], right)) {
            return i;
        }
        single = single < 0 && right.has_one_row ? i : single;
    }
    return single < 0 ? 0 : single;
}

static const struct table *take_next(struct selection *selection, struct relation *read)
{
    int index = choose_next(selection, read);
    struct table *later = selection->later.items;
    const struct table *table = &selection->select->tables.items[later[index].position];
    selection->later.count--;
    memmove(&later[index], &later[index + 1],
            (size_t)(selection->later.count - index) * sizeof *later);
    return table;
}

/* A star gives the columns in the order of FROM. */
static void restore_order(struct selection *selection)
{
    const struct columns joined = selection->relation.columns;
    struct columns ordered = {0};
    for (int position = 0; position < selection->select->tables.count; position++) {
        for (int i = 0; i < joined.count; i++) {
            if (joined.items[i].position == position) {
                *list_add(selection->job->tree, ordered) = joined.items[i];
            }
        }
    }
    selection->relation.columns = ordered;
}

void from_compile(struct selection *selection)
{
    struct tree *tree = selection->job->tree;
    const struct table *tables = selection->select->tables.items;
    int count = selection->select->tables.count;
    if (tables[0].as_of != NULL) {
        refuse(tree, tables[0].at,
               "only the right input of a join takes a time; write FOR SYSTEM_TIME AS OF there");
    }
    struct relation *read = tree_allocate(tree, (size_t)count * sizeof *read);
    selection->relation = read_table(selection, &tables[0]);
    for (int i = 1; i < count; i++) {
        *list_add(tree, selection->later) = tables[i];
    }
    while (selection->later.count > 0) {
        const struct table *table = take_next(selection, read);
        if (table->array != NULL) {
            unnest_compile(selection, table);
        } else {
            joins_compile(selection, table, read_once(selection, table, read));
        }
    }
    restore_order(selection);
    if (selection->select->group_window.kind != WINDOW_NONE) {
        selection->window = &selection->select->group_window;
        window_rows_add_bounds(selection, &selection->relation, selection->window, NULL);
    }
}
