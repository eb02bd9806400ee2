/* SPDX-License-Identifier: Apache-2.0 */
#include "scopes.h"

#include "record/sql_lexer.h"

#include <string.h>
#include <strings.h>

/* ---- Declaring ---- */

static void declare_record(struct tree *tree, const struct database *database, struct node *table)
{
    static const char *const names[] = {"key",       "value",  "timestamp", "topic",
                                        "partition", "offset", "state",     "before"};
    table->operation = TABLE_RECORD;
    for (int part = 0; part <= (database->keyed ? PART_BEFORE : PART_OFFSET); part++) {
        struct node *node = tree_node(tree, NODE_PART, table->text);
        node->operation = part;
        node->kinds = KINDS_ANY;
        (void)tree_add_column(tree, &table->columns,
                              (struct tree_column){names[part], node, .table = table,
                                                   .hidden = part > PART_TIMESTAMP});
    }
}

static void declare_each(struct tree *tree, struct node *table)
{
    static const char *const names[] = {"key",    "value",   "type", "atom", "id",
                                        "parent", "fullkey", "path", "json", "root"};
    const size_t count = sizeof names / sizeof *names;
    table->operation = TABLE_EACH;
    for (size_t i = 0; i < count; i++) {
        (void)tree_add_column(
            tree, &table->columns,
            (struct tree_column){names[i], .table = table, .hidden = i >= count - 2,
                                 .is_item = leat_sql_is_among(names[i], "value atom")});
    }
}

static const char *own_name(struct tree *tree, const struct node *table)
{
    return table->alias.kind == TOKEN_END ? table->name
                                          : tree_name(tree, token_first_step(table->alias));
}

/* The columns are the name of a field if the argument is an object, the item, and its position. */
static void declare_unnest(struct tree *tree, struct node *table)
{
    struct tree_columns *columns = &table->columns;
    if (table->count != 1 || columns->count > 2 + table->has_ordinality) {
        tree_refuse(tree, table->token.at, "UNNEST takes one array or object",
                    "write UNNEST(items) AS item, UNNEST(items) WITH ORDINALITY AS t(item, n), or "
                    "UNNEST(object) AS t(name, item), and item.NAME for a field of an item");
    }
    table->operation = TABLE_UNNEST;
    if (columns->count == 0) {
        (void)tree_add_column(tree, columns, (struct tree_column){own_name(tree, table)});
    }
    if (columns->count == 1 && table->has_ordinality) {
        (void)tree_add_column(tree, columns, (struct tree_column){"ordinality"});
    }
    int item = columns->count - 1 - table->has_ordinality;
    for (int i = 0; i < columns->count; i++) {
        struct tree_column *column = &columns->items[i];
        column->table = table;
        column->is_item = i == item;
        column->source = i < item ? "key" : i == item ? "value" : POSITION_COLUMN;
    }
    tree_wrap(tree, table->children[0], NODE_CALL)->name = item == 0 ? "#items" : "#fields";
}

void scope_declare_table(struct tree *tree, const struct database *database, struct node *table)
{
    struct token token = table->token;
    struct step name = token_last_step(token);
    bool in_main = token.kind != TOKEN_PATH || step_is(token_first_step(token), "main temp");
    if (in_main && step_is(name, "record")) {
        declare_record(tree, database, table);
    } else if (in_main && step_is(name, "json_each json_tree")) {
        declare_each(tree, table);
    } else if (token_is(token, "unnest")) {
        declare_unnest(tree, table);
    } else {
        tree_refuse(tree, token.at, tree_format(tree, "no such table: %.*s", token.size, token.at),
                    table->parent->type == NODE_IN_QUERY && token.kind != TOKEN_PATH
                        ? "a list is written (a, b) after IN, and array_contains(array, x) "
                          "searches an array"
                        : "the record is the table record, and a list in it UNNEST(FIELD) or "
                          "json_each(FIELD)");
    }
}

static const struct tree_column *find_in(const struct tree_columns *columns, const char *name)
{
    for (int i = 0; i < columns->count; i++) {
        if (strcasecmp(columns->items[i].name, name) == 0) {
            return &columns->items[i];
        }
    }
    return NULL;
}

void scope_declare_query(struct tree *tree, struct node *table, const struct node *query,
                         struct tree_columns listed)
{
    const struct tree_columns *given = &node_child(query, NODE_SELECT)->columns;
    bool is_compound = node_count(query, NODE_SELECT) > 1;
    for (int i = 0; i < given->count; i++) {
        struct tree_column column = given->items[i];
        const char *name = i < listed.count ? listed.items[i].name : column.name;
        column.name = name;
        column.unnamed = column.unnamed && i >= listed.count;
        for (int repeat = 1; find_in(&table->columns, column.name) != NULL; repeat++) {
            column.name = tree_format(tree, "%s:%d", name, repeat < 4 ? repeat : repeat + i);
            column.unnamed = true;
        }
        column.expression = is_compound ? NULL : column.expression;
        column.table = table;
        column.joined = column.is_item = false;
        column.source = NULL;
        column.query = query;
        column.index = i;
        (void)tree_add_column(tree, &table->columns, column);
    }
}

void scope_join(const struct node *select, struct node *table)
{
    for (int i = 0; i < table->columns.count; i++) {
        struct tree_column *column = &table->columns.items[i];
        bool is_listed = find_in(&table->listed, column->name) != NULL;
        for (int j = 0; select->children[j] != table; j++) {
            const struct tree_column *earlier =
                find_in(&select->children[j]->columns, column->name);
            column->joined |=
                earlier != NULL &&
                (is_listed || (table->is_natural && !column->hidden && !earlier->hidden));
        }
    }
}

/* ---- Finding ---- */

/* NULL stands for any name. A table in a join in brackets also goes by the alias of that join. */
static bool is_called(struct tree *tree, const struct node *table, const char *name)
{
    if (table == NULL || table->type != NODE_TABLE || name == NULL) {
        return table != NULL && table->type == NODE_TABLE;
    }
    const char *own = own_name(tree, table);
    return (own != NULL && strcasecmp(own, name) == 0) || is_called(tree, table->table, name);
}

bool scope_expand_star(struct tree *tree, struct node *star)
{
    struct node *select = star->parent;
    const char *name =
        token_is(star->token, "*") ? NULL : tree_name(tree, token_first_step(star->token));
    bool found = false;
    for (int i = 0; star->token.kind != TOKEN_PATH && i < select->count; i++) {
        const struct node *table = select->children[i];
        /* After UNNEST(items) AS item, `item.*` means the fields of the item. */
        if (!is_called(tree, table, name) || (name != NULL && table->operation == TABLE_UNNEST &&
                                              find_in(&table->columns, name) != NULL)) {
            continue;
        }
        found = true;
        for (int j = 0; j < table->columns.count; j++) {
            struct tree_column column = table->columns.items[j];
            column.result = star;
            if (!column.hidden && (!column.joined || name != NULL)) {
                (void)tree_add_column(tree, &select->columns, column);
            }
        }
    }
    return found;
}

/* At the top level, a field of the new value would hide the old field of that name from WHERE. */
const struct tree_column *scope_find_result(const struct tree *tree, const struct node *select,
                                            const char *name)
{
    bool is_top = select->parent == tree->query;
    if (is_top && !leat_sql_is_among(name, "key value timestamp") &&
        strncasecmp(name, "header.", strlen("header.")) != 0) {
        return NULL;
    }
    for (int i = 0; i < select->columns.count; i++) {
        const struct tree_column *column = &select->columns.items[i];
        bool has_name = column->result != NULL && !column->result->is_star &&
                        (column->result->alias.kind != TOKEN_END ||
                         (!is_top && column->expression->type == NODE_FIELD));
        if (has_name && strcasecmp(column->name, name) == 0) {
            return column;
        }
    }
    return NULL;
}

_Noreturn static void refuse_ambiguity(struct tree *tree, const struct node *node, const char *fix)
{
    tree_refuse(tree, node->token.at,
                tree_format(tree, "ambiguous column name: %s", sql_quote(node->text).text), fix);
}

const struct tree_column *scope_find_column(struct tree *tree, const struct scope *scope,
                                            const struct node *node, const char *table,
                                            const char *name)
{
    const struct tree_column *found = NULL;
    for (; scope != NULL && found == NULL; scope = scope->outer) {
        for (int i = 0; i < scope->select->count; i++) {
            const struct node *child = scope->select->children[i];
            const struct tree_column *column =
                child != scope->hidden && is_called(tree, child, table)
                    ? find_in(&child->columns, name)
                    : NULL;
            if (column != NULL && found != NULL && !column->joined) {
                refuse_ambiguity(tree, node,
                                 tree_format(tree,
                                             "write the name of its table in front, or value.%s "
                                             "for a field of that name",
                                             name));
            }
            found = found == NULL ? column : found;
        }
        if (found == NULL && table == NULL && scope->sees_results) {
            found = scope_find_result(tree, scope->select, name);
        }
    }
    return found;
}

struct node *scope_find_table(struct tree *tree, const struct scope *scope, const char *name)
{
    for (; scope != NULL; scope = scope->outer) {
        for (int i = 0; i < scope->select->count; i++) {
            struct node *child = scope->select->children[i];
            if (child != scope->hidden && is_called(tree, child, name)) {
                return child;
            }
        }
    }
    return NULL;
}

struct node *scope_find_record(struct tree *tree, const struct scope *scope,
                               const struct node *field)
{
    struct node *found = NULL;
    for (; scope != NULL && found == NULL; scope = scope->outer) {
        for (int i = 0; i < scope->select->count; i++) {
            struct node *child = scope->select->children[i];
            if (child->type != NODE_TABLE || child->operation != TABLE_RECORD) {
                continue;
            }
            if (found != NULL) {
                refuse_ambiguity(tree, field, "a field needs record only once in FROM");
            }
            found = child;
        }
    }
    return found;
}

static const char *in_quotes(struct tree *tree, const char *name)
{
    size_t size = 2 * strlen(name) + sizeof "\"\"";
    return sqlite3_snprintf((int)size, tree_allocate(tree, size), "\"%w\"", name);
}

const char *scope_table_name(struct tree *tree, const struct node *table)
{
    const char *name = table->operation == TABLE_UNNEST ? NULL : own_name(tree, table);
    return name != NULL ? in_quotes(tree, name)
                        : tree_format(tree, "\"leat table %td\"", table->token.at - tree->text);
}

const char *scope_column_name(struct tree *tree, const struct tree_column *column)
{
    const char *name = column->source != NULL ? column->source : column->name;
    return tree_format(tree, "%s.%s", scope_table_name(tree, column->table), in_quotes(tree, name));
}

void scope_make_column(struct tree *tree, struct node *node, const struct tree_column *column)
{
    node->column = column;
    node->table = column->table;
    node->collated = column->collated;
    if (column->table != NULL && column->table->operation == TABLE_RECORD) {
        node->type = NODE_PART;
        node->operation = column->expression->operation;
    } else {
        node->type = NODE_COLUMN;
        node->definition = column->expression;
    }
    /* For SQLite, UNNEST has the columns of json_each, which would make a bare name ambiguous. */
    node->name = tree->has_unnest && column->table != NULL ? scope_column_name(tree, column) : NULL;
}
