/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ORDER BY with LIMIT. The query is compiled without them, and then its results are ranked. A term
 * or a part of it that the results do not give becomes a further column, which is dropped after the
 * ranking.
 */
#include "lineage.h"
#include "parse_windows.h"
#include "top_n.h"

#include <string.h>
#include <strings.h>

/* Returns the name that an item has without a list of names, or NULL. It is no star. */
static const char *name_of_item(struct tree *tree, const struct select_item *item)
{
    const struct node *node = item->expression;
    return item->alias != NULL || node->type != NODE_NAME
               ? item->alias
               : tree_name(tree, token_last_step(node->token));
}

/* Whether the expression reads only names that the SELECT gives. */
static bool reads_results(struct job *job, const struct select *select, const struct node *node)
{
    if (node->type == NODE_NAME && !names_is_boolean(node)) {
        const char *name = tree_name(job->tree, token_first_step(node->token));
        bool found = false;
        for (int i = 0; i < select->items.count; i++) {
            const struct select_item *item = &select->items.items[i];
            const char *own = item->expression == NULL ? NULL : name_of_item(job->tree, item);
            found |= item->expression == NULL ? item->alias == NULL
                                              : own != NULL && strcasecmp(own, name) == 0;
        }
        return found && node->token.kind == TOKEN_NAME;
    }
    bool reads = !infer_is_aggregate(job, node) && !parse_windows_is_bound(node);
    for (int i = 0; reads && i < node->count; i++) {
        reads = reads_results(job, select, node->children[i]);
    }
    return reads;
}

static bool has_window(const struct node *node)
{
    bool found = node->is_window;
    for (int i = 0; !found && i < node->count; i++) {
        found = has_window(node->children[i]);
    }
    return found;
}

/* Returns the name of the item that has the text of the expression, or NULL. */
static const char *find_repeated(struct tree *tree, const struct select *select,
                                 const struct node *node)
{
    for (int i = 0; i < select->items.count; i++) {
        const struct node *item = select->items.items[i].expression;
        if (item != NULL && item->text.size == node->text.size &&
            memcmp(item->text.data, node->text.data, node->text.size) == 0) {
            return name_of_item(tree, &select->items.items[i]);
        }
    }
    return NULL;
}

/* Whether the expression, outside its aggregates, reads a name that AS gives. */
static bool reads_alias(struct job *job, const struct select *select, const struct node *node)
{
    bool reads = false;
    if (node->type == NODE_NAME && node->token.kind == TOKEN_NAME) {
        const char *name = tree_name(job->tree, token_first_step(node->token));
        for (int i = 0; i < select->items.count; i++) {
            const struct select_item *item = &select->items.items[i];
            reads |= item->expression != NULL && item->alias != NULL &&
                     strcasecmp(item->alias, name) == 0;
        }
    } else if (!infer_is_aggregate(job, node) && !parse_windows_is_bound(node)) {
        for (int i = 0; !reads && i < node->count; i++) {
            reads = reads_alias(job, select, node->children[i]);
        }
    }
    return reads;
}

/* Returns the name of the column that gives a term, or NULL if it is computed from the results. */
static const char *provide_term(struct job *job, const struct query *query, struct select *select,
                                struct node *term)
{
    if (has_window(term)) {
        refuse(job->tree, term->text.data,
               "OVER is supported only for the columns of a SELECT; order by such a column");
    }
    if (reads_results(job, select, term)) {
        return NULL;
    }
    if (query->selects.count > 1 || select->distinct_at != NULL) {
        return find_repeated(job->tree, select, term); /* A further column would change the rows. */
    }
    /* A list and the tests of a CASE are no single values, so their operands are taken. */
    if (term->type == NODE_MATCH || term->type == NODE_ROW || reads_alias(job, select, term)) {
        for (int i = 0; i < term->count; i++) {
            (void)provide_term(job, query, select, term->children[i]);
        }
        return NULL;
    }
    int added = select->items.count - query->selects.items[0]->items.count;
    const char *name = tree_format(job->tree, "leat_order_%d", added + 1);
    *list_add(job->tree, select->items) = (struct select_item){term->text.data, term, name};
    return name;
}

/* Returns a copy without the limit, whose first SELECT may be changed. With a list of names, an
 * item needs no name of its own, so it gets one. */
static struct query copy_query(struct tree *tree, const struct query *query, bool has_names)
{
    struct query copy = {query->withs};
    struct select *first = tree_allocate(tree, sizeof *first);
    *first = *query->selects.items[0];
    first->items = (struct select){0}.items;
    for (int i = 0; i < query->selects.items[0]->items.count; i++) {
        struct select_item item = query->selects.items[0]->items.items[i];
        if (has_names && item.expression != NULL && name_of_item(tree, &item) == NULL) {
            item.alias = tree_format(tree, "leat_column_%d", i + 1);
        }
        *list_add(tree, first->items) = item;
    }
    *list_add(tree, copy.selects) = first;
    for (int i = 1; i < query->selects.count; i++) {
        *list_add(tree, copy.selects) = query->selects.items[i];
    }
    return copy;
}

/* Returns the column with this name, or at the term's position, or else NULL. */
static const struct column *find_column(const struct selection *selection, const char *name,
                                        const struct node *term)
{
    const struct columns columns = selection->relation.columns;
    struct tree *tree = selection->job->tree;
    bool is_position = term->type == NODE_LITERAL && term->token.kind == TOKEN_NUMBER;
    for (int i = 0; i < columns.count; i++) {
        if (name != NULL ? strcasecmp(columns.items[i].name, name) == 0
                         : is_position && !term->negated && i < selection->results.count &&
                               token_is(term->token, tree_format(tree, "%d", i + 1))) {
            return &columns.items[i];
        }
    }
    if (is_position) {
        refuse(tree, term->text.data, "no column has this position; write the column's name");
    }
    return NULL;
}

static void add_ranking(struct selection *selection, const struct limit_clause *limit,
                        struct names term_names)
{
    struct job *job = selection->job;
    const struct scope scope = selection_scope(selection);
    struct top_n top = {"limit", limit->at, "rank", limit->count};
    uint32_t hash = (uint32_t)limit->count;
    for (int i = 0; i < term_names.count; i++) {
        const struct order_term *term = &limit->order.items[i];
        const struct node *node = term->expression;
        const struct column *column = find_column(selection, term_names.items[i], node);
        const char *sql = column != NULL ? column_sql(job, column) : print_expression(&scope, node);
        top_n_add_term(job, &top, term, sql,
                       column != NULL ? column->type : infer_type(&scope, node));
        uint32_t value =
            lineage_read(column != NULL ? column->lineage : lineage_of_expression(&scope, node));
        hash = lineage_mix(lineage_mix(hash, value), 2U * term->descending + term->nulls_first);
    }
    (void)top_n_add_node(selection, &top);
    dependencies_of_limit(selection, hash);
}

static void select_terms(struct selection *selection, const struct limit_clause *limit,
                         struct names term_names)
{
    struct tree *tree = selection->job->tree;
    const struct selection written = *selection;
    for (int i = 0; i < term_names.count; i++) {
        const struct node *node = limit->order.items[i].expression;
        const struct column *column = find_column(&written, term_names.items[i], node);
        *list_add(tree, selection->results) =
            (struct result){tree_format(tree, "leat_order_%d", i + 1), node->text.data,
                            column == NULL ? node : NULL,
                            column == NULL ? 0 : (int)(column - written.relation.columns.items)};
    }
}

void limits_compile(struct selection *selection, const struct query *query)
{
    struct job *job = selection->job;
    const struct surroundings *outer = selection->surroundings;
    const struct query whole = copy_query(job->tree, query, outer->column_names.count > 0);
    struct select *first = whole.selects.items[0];
    struct names term_names = {0};
    for (int i = 0; i < query->limit.order.count; i++) {
        const char *name = provide_term(job, query, first, query->limit.order.items[i].expression);
        *list_add(job->tree, term_names) = name;
    }
    parse_windows_name_bounds(job->tree, first);
    struct surroundings inner = {outer->prefix, .withs = outer->withs, .depth = outer->depth};
    int node_count = job->generated.count;
    selection->relation = select_compile_query(job, &whole, &inner);
    selection_note_inputs(selection, node_count);
    const struct columns columns = selection->relation.columns;
    int added = first->items.count - query->selects.items[0]->items.count;
    for (int i = 0; i < columns.count - added; i++) {
        *list_add(job->tree, selection->results) =
            (struct result){columns.items[i].name, first->at, NULL, i};
    }
    for (int i = 1; i <= added; i++) {
        columns.items[columns.count - i].node =
            first->items.items[first->items.count - i].expression;
    }
    (query->limit.is_final ? select_terms : add_ranking)(selection, &query->limit, term_names);
}
