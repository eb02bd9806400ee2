/* SPDX-License-Identifier: Apache-2.0 */
#include "resolve.h"

#include "kinds.h"
#include "names.h"

#include <strings.h>

struct resolver {
    struct tree *tree;
    struct database *database;
    int depth;                 /* A chain of WITH goes deeper than the tree. */
    const struct node *orphan; /* This is the first field without `record` in its scope. */
};

static void resolve_query(struct resolver *resolver, const struct scope *outer, struct node *query);
static void resolve_table(struct resolver *resolver, const struct scope *outer, struct node *table);

static void descend(struct resolver *resolver, const struct node *node)
{
    enum { DEPTH_LIMIT = 1200 };
    if (++resolver->depth > DEPTH_LIMIT) {
        tree_refuse(resolver->tree, node->text.data, "the SQL is nested too deeply",
                    "compute a part of it in a node before");
    }
}

static void resolve(struct resolver *resolver, const struct scope *scope, struct node *node)
{
    if (node->type == NODE_QUERY) {
        resolve_query(resolver, scope, node);
        return;
    }
    descend(resolver, node);
    (void)names_resolve_in_group(resolver->tree, resolver->database, scope, node);
    if (node->type == NODE_TABLE && node->parent->type == NODE_IN_QUERY) {
        resolve_table(resolver, scope, node);
    }
    for (int i = 0; i < node->count; i++) {
        resolve(resolver, scope, node->children[i]);
    }
    if (node->type == NODE_NAME) {
        node = names_resolve(resolver->tree, resolver->database, scope, node);
    }
    if (node->type == NODE_FIELD && node->table == NULL && resolver->orphan == NULL) {
        resolver->orphan = node;
    }
    kinds_infer(resolver->tree, resolver->database, node);
    resolver->depth--;
}

/* ---- Tables ---- */

static struct node *find_with(const struct node *table)
{
    for (const struct node *query = table; (query = node_above(query, NODE_QUERY)) != NULL;) {
        for (int i = 0; table->token.kind != TOKEN_PATH && i < query->count; i++) {
            struct node *with = query->children[i];
            if (with->type == NODE_WITH && strcasecmp(with->name, table->name) == 0) {
                return with;
            }
        }
    }
    return NULL;
}

/* As in SQLite, a query of WITH is resolved where it is first used. A recursive use finds the
 * columns of its first SELECT. */
static void resolve_table(struct resolver *resolver, const struct scope *outer, struct node *table)
{
    struct node *holder = table->name == NULL ? table : find_with(table);
    if (holder == NULL) {
        scope_declare_table(resolver->tree, resolver->database, table);
        return;
    }
    if (!holder->resolved) {
        holder->resolved = true;
        resolve_query(resolver, outer, holder->children[0]);
    }
    if (!node_child(holder->children[0], NODE_SELECT)->resolved) {
        tree_refuse(resolver->tree, table->token.at,
                    tree_format(resolver->tree, "circular reference: %s", table->name), NULL);
    }
    scope_declare_query(resolver->tree, table, holder->children[0],
                        holder == table ? (struct tree_columns){0} : holder->listed);
}

/* ---- Result columns ---- */

/* A star after a name that is no table stands for the fields of that object. */
static void make_spread(struct tree *tree, struct node *star)
{
    struct token token = star->token;
    if (token_is(token, "*")) {
        tree_refuse(tree, token.at, "no tables specified", "add FROM record");
    }
    if (star->parent != tree->select) {
        tree_refuse(tree, token.at, tree_format(tree, "no such table: %.*s", token.size, token.at),
                    "a star for the fields of an object can stand only in the outermost SELECT");
    }
    struct node *name = tree_node(tree, NODE_NAME, (leat_bytes){token.at, (size_t)token.size});
    name->token = token;
    tree_add(tree, star, name);
}

static void resolve_result(struct resolver *resolver, const struct scope *scope,
                           struct node *result)
{
    struct tree *tree = resolver->tree;
    if (result->is_star && scope_expand_star(tree, result)) {
        return;
    }
    if (result->is_star) {
        make_spread(tree, result);
    }
    const struct node *written = result->children[0];
    while (written->type == NODE_COLLATE && result->parent != tree->select) {
        written = written->children[0];
    }
    bool is_name = written->type == NODE_NAME;
    struct step last = token_last_step(written->token);
    resolve(resolver, scope, result->children[0]);
    struct node *expression = result->children[0];
    struct tree_column column = {
        .expression = expression, .result = result, .collated = expression->collated};
    if (result->alias.kind != TOKEN_END) {
        column.name = tree_name(tree, token_first_step(result->alias));
    } else if (is_name && !node_is_constant(expression)) {
        column.name = tree_name(tree, last);
        column.unnamed = last.is_index;
    } else if (expression->type == NODE_FIELD && expression->operation == FIELD_OF_VALUE) {
        column.name = expression->name; /* The field is a column of a group, such as count(*). */
    } else {
        column.name =
            tree_format(tree, "%.*s", (int)result->text.size, (const char *)result->text.data);
        column.unnamed = true;
    }
    result->name = column.name;
    (void)tree_add_column(tree, &scope->select->columns, column);
}

/* ---- Queries ---- */

static void resolve_select(struct resolver *resolver, const struct scope *outer,
                           struct node *select)
{
    struct scope scope = {select, outer};
    for (int i = 0; i < select->count; i++) {
        if (select->children[i]->type == NODE_TABLE) {
            resolve_table(resolver, outer, select->children[i]);
            scope_join(select, select->children[i]);
        }
    }
    for (int i = 0; i < select->count; i++) {
        struct node *child = select->children[i];
        scope.sees_results = child->type != NODE_RESULT;
        scope.hidden = child->type == NODE_TABLE && child->operation == TABLE_UNNEST ? child : NULL;
        if (child->type == NODE_RESULT) {
            resolve_result(resolver, &scope, child);
        } else if (child->type != NODE_TABLE || child->name != NULL) {
            scope.sees_results = scope.hidden == NULL;
            resolve(resolver, &scope, child);
        }
    }
    const struct node *row = node_clause(select, CLAUSE_VALUES);
    for (int i = 0; row != NULL && i < row->count; i++) {
        const char *name = tree_format(resolver->tree, "column%d", i + 1);
        (void)tree_add_column(resolver->tree, &select->columns,
                              (struct tree_column){name, .collated = row->children[i]->collated});
    }
    select->resolved = true;
}

/* A term of a compound's ORDER BY repeats a result column, which SQLite cannot see once the two are
 * printed. So the term becomes that column's number. */
static void resolve_compound_term(struct resolver *resolver, const struct node *query,
                                  struct node *term)
{
    struct tree *tree = resolver->tree;
    const char *name = term->type == NODE_NAME ? tree_name(tree, token_last_step(term->token)) : "";
    for (int i = 0; term->type != NODE_LITERAL && i < query->count; i++) {
        const struct tree_columns *columns = &query->children[i]->columns;
        for (int j = 0; j < 2 * columns->count; j++) {
            const struct tree_column *column = &columns->items[j % columns->count];
            if (j < columns->count ? strcasecmp(column->name, name) == 0
                                   : column->expression != NULL &&
                                         tokens_are_equal(column->expression->text, term->text)) {
                term->type = NODE_COLUMN;
                term->count = 0;
                term->name = tree_format(tree, "%d", j % columns->count + 1);
                return;
            }
        }
    }
    if (term->type == NODE_COLLATE) {
        resolve_compound_term(resolver, query, term->children[0]);
    } else if (term->type != NODE_LITERAL) {
        tree_refuse(tree, term->text.data, "this term of ORDER BY is not a result column",
                    "write the name or the number of one");
    }
}

static void resolve_query(struct resolver *resolver, const struct scope *outer, struct node *query)
{
    const struct scope scope = {node_child(query, NODE_SELECT), outer, .sees_results = true};
    descend(resolver, query);
    for (int i = 0; i < query->count; i++) {
        struct node *child = query->children[i];
        if (child->type == NODE_SELECT) {
            resolve_select(resolver, outer, child);
        } else if (child == node_clause(query, CLAUSE_ORDER) &&
                   node_count(query, NODE_SELECT) > 1) {
            for (int j = 0; j < child->count; j++) {
                resolve_compound_term(resolver, query, child->children[j]);
            }
        } else if (child->type == NODE_CLAUSE) {
            resolve(resolver, child->operation == CLAUSE_LIMIT ? NULL : &scope, child);
        }
    }
    /* The later passes must not meet the unresolved names of a WITH that is never used. */
    for (int i = 0; i < query->count; i++) {
        if (query->children[i]->type == NODE_WITH && !query->children[i]->resolved) {
            query->children[i]->count = 0;
        }
    }
    resolver->depth--;
}

void resolve_statement(struct tree *tree, struct database *database)
{
    struct resolver resolver = {tree, database};
    resolve_query(&resolver, NULL, tree->query);
    if (resolver.orphan != NULL) {
        struct token token = resolver.orphan->token;
        const char *end = NULL;
        bool has_index =
            token.kind == TOKEN_PATH && token_step(token, &end, &(struct step){0}) && *end == '[';
        tree_refuse(
            tree, resolver.orphan->text.data,
            tree_format(tree, "no such column: %s", sql_quote(resolver.orphan->text).text),
            has_index ? names_advise_on_index(tree, token.at, end)
                      : "a field needs record itself in the FROM of its query; select it there, or "
                        "read a column of a subquery with ->>");
    }
}
