/* SPDX-License-Identifier: Apache-2.0 */
#include "names.h"

#include "kinds.h"
#include "record/json/json_escape.h"
#include "record/json/similar.h"
#include "sql_base/aggregate_table.h"
#include "sql_base/functions/table.h"

#include <string.h>

/* ---- Fields ---- */

/* Writes the steps after `at` as a path of the record library. */
static const char *path_from(struct tree *tree, struct token token, const char *at)
{
    enum { ESCAPE_SIZE = sizeof "\\u0000" };
    char *path = tree_allocate(tree, ESCAPE_SIZE * (size_t)token.size + 1), *to = path;
    for (struct step step; token_step(token, &at, &step);) {
        const char *name = tree_name(tree, step);
        if (step.is_index) {
            to = mempcpy(to, step.at - 1, (size_t)step.size + 2);
            continue;
        }
        to = stpcpy(to, to == path ? "" : ".");
        if (name[0] != 0 && name[0] != '$' && strpbrk(name, ".[\"") == NULL) {
            to = stpcpy(to, name);
        } else {
            *to++ = '"';
            to += leat_json_escape((leat_bytes){name, strlen(name)}, to);
            to = stpcpy(to, "\"");
        }
    }
    return path;
}

/* Returns the column that the steps after `*at` read, and moves past its name. */
static enum field_source take_source(const struct database *database, struct token token,
                                     const char **at)
{
    static const char *const columns[] = {"value $", "key", "state", "before"};
    const char *after = *at;
    struct step step = {.at = ""};
    (void)token_step(token, &after, &step);
    for (int i = 0; after < token.at + token.size && i < (database->keyed ? 4 : 2); i++) {
        if (step_is(step, columns[i])) {
            *at = after;
            return (enum field_source)i;
        }
    }
    return FIELD_OF_VALUE;
}

static void make_field(struct tree *tree, struct database *database, struct node *node,
                       enum field_source source, const char *path)
{
    struct sql_quotation written = sql_quote(node->text);
    node->type = NODE_FIELD;
    node->operation = (int)source;
    node->count = 0;
    node->name = path;
    node->field = record_fields_add(database->fields, source, path, false);
    tree_require_memory(tree, node->field != FIELD_NO_MEMORY);
    if (node->field == FIELD_TOO_MANY) {
        tree_refuse(
            tree, node->text.data, tree_format(tree, "%s is one field too many", written.text),
            tree_format(tree, "a node names at most %d; read the others with ->>", FIELD_LIMIT));
    }
    if (database->state_alone && source != FIELD_OF_KEY && source != FIELD_OF_STATE) {
        tree_refuse(tree, node->text.data,
                    tree_format(tree, "%s is not a field of key or state", written.text),
                    "only these two can be read here");
    }
    tree->has_fields = true;
}

static void resolve_field(struct tree *tree, struct database *database, struct node *node,
                          const char *at)
{
    enum field_source source = take_source(database, node->token, &at);
    make_field(tree, database, node, source, path_from(tree, node->token, at));
}

/* ---- Columns ---- */

/* Reads the steps after `at` of an item of UNNEST. */
static struct node *make_item_field(struct tree *tree, const struct database *database,
                                    struct node *node, const struct tree_column *column,
                                    const char *at)
{
    struct token token = node->token;
    scope_make_column(tree, node, column);
    for (struct step step; token_step(token, &at, &step);) {
        kinds_infer(tree, database, node);
        node = tree_wrap(tree, node, NODE_CALL);
        node->name = "#subscript";
        node->token = token;
        struct node *index = tree_node(tree, NODE_CONSTANT, node->text);
        const char *name = tree_name(tree, step);
        index->value = sql_text(name, strlen(name));
        int64_t number;
        if (step.is_index && sql_read_integer(index->value.text, &number)) {
            index->value = sql_integer(number);
        }
        tree_add(tree, node, index);
        kinds_infer(tree, database, index);
    }
    return node;
}

static bool is_item(const struct tree_column *column)
{
    return column != NULL && column->is_item && column->table->operation == TABLE_UNNEST;
}

_Noreturn static void refuse_unknown(struct tree *tree, const struct node *node,
                                     const struct node *table, const char *fix)
{
    const char *name = tree_name(tree, token_last_step(node->token));
    size_t least = (strlen(name) > 4 ? 2 : 1) * LEAT_SIMILAR_EDIT + 1;
    const char *advice = fix;
    for (int i = 0; table != NULL && i < table->columns.count; i++) {
        size_t distance = leat_similar_distance(name, table->columns.items[i].name);
        if (distance < least) {
            least = distance;
            advice = tree_format(tree, "the most similar name is %s; %s",
                                 table->columns.items[i].name, fix);
        }
    }
    tree_refuse(tree, node->token.at,
                tree_format(tree, "no such column: %s", sql_quote(node->text).text), advice);
}

const char *names_advise_on_index(struct tree *tree, const char *column, const char *end)
{
    int size = (int)(end - column);
    return tree_format(tree,
                       "for an item of a column write item_at(%.*s, n), which counts from 1; %.*s "
                       "->> n counts from 0",
                       size, column, size, column);
}

/* `rest` is the end of the table's name, and `second` the end of the next step. */
_Noreturn static void refuse_field_of_table(struct tree *tree, const struct node *node,
                                            const struct node *table,
                                            const struct tree_column *column, const char *rest,
                                            const char *second)
{
    struct token token = node->token;
    const char *end = token.at + token.size;
    if (table->operation == TABLE_RECORD) {
        refuse_unknown(tree, node, table, "write a field without record in front");
    }
    struct step last = token_last_step(token);
    if (column != NULL && *second == '[') {
        refuse_unknown(tree, node, table, names_advise_on_index(tree, token.at, second));
    }
    const char *from = column != NULL ? second : rest;
    bool is_one_name = second == end && !last.is_index && last.quote == 0;
    const char *path =
        is_one_name ? tree_name(tree, last) : tree_format(tree, "$%.*s", (int)(end - from), from);
    refuse_unknown(tree, node, table,
                   tree_format(tree, "only record and UNNEST have fields; write %.*s.%s->>'%s'",
                               (int)(rest - token.at), token.at,
                               column != NULL ? column->name : "value", path));
}

/* Returns the table with which a path begins, also after `main.`, and moves past its name. */
static struct node *take_table(struct tree *tree, const struct scope *scope, struct token token,
                               const char **at, const char **name)
{
    struct step step = {.at = ""};
    (void)token_step(token, at, &step);
    if (step_is(step, "main") && scope_find_table(tree, scope, "main") == NULL) {
        (void)token_step(token, at, &step);
    }
    *name = tree_name(tree, step);
    return *at < token.at + token.size ? scope_find_table(tree, scope, *name) : NULL;
}

static struct node *resolve_path(struct tree *tree, struct database *database,
                                 const struct scope *scope, struct node *node)
{
    struct token token = node->token;
    const char *rest = NULL, *first = NULL;
    struct node *table = take_table(tree, scope, token, &rest, &first);
    if (tree->has_unnest && !step_is(token_first_step(token), "key value")) {
        const struct tree_column *item = scope_find_column(tree, scope, node, NULL, first);
        if (is_item(item)) {
            return make_item_field(tree, database, node, item, rest);
        }
    }
    if (table == NULL) {
        node->table = scope_find_record(tree, scope, node);
        resolve_field(tree, database, node, NULL);
        return node;
    }
    const char *second = rest;
    struct step step = {.at = ""};
    (void)token_step(token, &second, &step);
    bool ends = second == token.at + token.size;
    const struct tree_column *column =
        scope_find_column(tree, scope, node, first, tree_name(tree, step));
    if (is_item(column) || (column != NULL && ends)) {
        return make_item_field(tree, database, node, column, second);
    }
    if (ends && step_is(step, "rowid oid _rowid_")) {
        node->type = NODE_COLUMN;
    } else if (table->operation == TABLE_RECORD && table->alias.kind != TOKEN_END) {
        node->table = table;
        resolve_field(tree, database, node, rest);
    } else {
        refuse_field_of_table(tree, node, table, column, rest, second);
    }
    return node;
}

/* What is in double quotes is more likely meant as a value than a field. */
static void check_field_name(struct tree *tree, const struct node *node)
{
    struct step name = token_first_step(node->token);
    if (name.quote == '"') {
        refuse_unknown(
            tree, node, node->table,
            tree_format(
                tree, "a text is written '%.*s', and a field value.\"%.*s\", with value. in front",
                name.size, name.at, name.size, name.at));
    }
}

/* A term of ORDER BY that is a name alone means a result column before that of a table. */
static bool prefers_result(const struct node *node)
{
    const struct node *clause =
        node->parent->type == NODE_COLLATE ? node->parent->parent : node->parent;
    return clause->type == NODE_CLAUSE && clause->operation == CLAUSE_ORDER &&
           clause->parent->type == NODE_QUERY;
}

struct node *names_resolve(struct tree *tree, struct database *database, const struct scope *scope,
                           struct node *node)
{
    if (node->token.kind == TOKEN_PATH) {
        return resolve_path(tree, database, scope, node);
    }
    const char *name = tree_name(tree, token_first_step(node->token));
    const struct tree_column *column =
        prefers_result(node) ? scope_find_result(tree, scope->select, name) : NULL;
    if (column == NULL) {
        column = scope_find_column(tree, scope, node, NULL, name);
    }
    if (column != NULL) {
        scope_make_column(tree, node, column);
    } else if (token_is(node->token, "_rowid_")) {
        node->type = NODE_COLUMN;
    } else if (token_is(node->token, "true false")) {
        node->type = NODE_CONSTANT;
        node->value = sql_boolean(token_is(node->token, "true"));
    } else {
        node->table = scope_find_record(tree, scope, node);
        check_field_name(tree, node);
        resolve_field(tree, database, node, NULL);
    }
    return node;
}

/* ---- Groups ---- */

/* Returns whether the expression reads what the group's result lacks. Else it keeps its meaning. */
static bool reads_input(struct tree *tree, const struct database *database,
                        const struct scope *scope, const struct node *node)
{
    for (int i = 0; i < node->count; i++) {
        if (reads_input(tree, database, scope, node->children[i])) {
            return true;
        }
    }
    const char *at = NULL;
    struct step step = {.at = ""};
    if (node_calls(node, "-> ->> json_extract") && node->count == 2 &&
        token_is(node->children[0]->token, "value") &&
        node->children[1]->token.kind == TOKEN_STRING) {
        char *path = tree_name(tree, token_first_step(node->children[1]->token));
        path += strspn(path, "$.\"");
        path[strcspn(path, ".[\"")] = 0;
        return !group_has_column(database->group, path);
    }
    if (node->type != NODE_NAME || token_is(node->token, "true false")) {
        return false;
    }
    bool of_key = take_source(database, node->token, &at) == FIELD_OF_KEY;
    (void)token_step(node->token, &at, &step);
    const char *name = tree_name(tree, step);
    if (of_key) {
        return !step.is_index;
    }
    bool is_column = node->token.kind == TOKEN_PATH
                         ? scope_find_table(tree, scope, name) != NULL
                         : scope_find_column(tree, scope, node, NULL, name) != NULL;
    return !is_column && !group_has_column(database->group, name);
}

static bool counts_records(leat_bytes sql)
{
    static const char *const spellings[] = {"count(*)", "count()", "count(1)"};
    bool found = false;
    for (size_t i = 0; i < sizeof spellings / sizeof *spellings; i++) {
        found |= tokens_are_equal(sql, (leat_bytes){spellings[i], strlen(spellings[i])});
    }
    return found;
}

static bool is_written_as(const struct node *node, const char *sql)
{
    const leat_bytes text = {sql, strlen(sql)};
    return tokens_are_equal(node->text, text) ||
           (counts_records(node->text) && counts_records(text));
}

static bool gives_boolean(const struct node *node)
{
    const struct sql_function *function =
        node->type == NODE_CALL ? sql_function_find(node->name, node->count) : NULL;
    return (node->type >= NODE_COMPARE && node->type <= NODE_OR) ||
           (node->type == NODE_CAST && node->cast->target == CAST_BOOLEAN) ||
           (function != NULL && function->result == KINDS_BOOLEAN);
}

static bool aggregates_to_array(const struct node *node)
{
    const struct aggregate_function *function =
        node->type == NODE_CALL && node->count > 0 ? aggregate_table_find(node->name) : NULL;
    return function != NULL &&
           (function->result == AGGREGATE_GIVES_LIST ||
            (function->result == AGGREGATE_GIVES_ARGUMENT && node_gives_array(node->children[0])));
}

/* A key has 1 or 0 for a computed boolean, so the node becomes a cast of its field. */
static void restore_boolean(struct tree *tree, struct node *node)
{
    struct node *field = tree_node(tree, NODE_FIELD, node->text);
    field->operation = node->operation;
    field->name = node->name;
    field->field = node->field;
    field->table = node->table;
    node->type = NODE_CAST;
    node->cast = tree_allocate(tree, sizeof *node->cast);
    *node->cast = (struct sql_cast){CAST_BOOLEAN, .precision = -1};
    tree_add(tree, node, field);
}

bool names_resolve_in_group(struct tree *tree, struct database *database, const struct scope *scope,
                            struct node *node)
{
    const struct group *group = database->group;
    if (group == NULL || scope == NULL || node->type >= NODE_QUERY || node->type == NODE_MATCH ||
        node->type == NODE_FIELD || node_is_constant(node)) {
        return false;
    }
    bool may_be_column = node->type == NODE_NAME
                             ? reads_input(tree, database, scope, node)
                             : node->type == NODE_CALL && scope->select == tree->select;
    for (size_t i = 0; may_be_column && i < group->column_count; i++) {
        if (is_written_as(node, group->columns[i].sql)) {
            node->is_array = aggregates_to_array(node);
            node->table = scope_find_record(tree, scope, node);
            make_field(tree, database, node, FIELD_OF_VALUE,
                       tree_format(tree, "%s", group->columns[i].name));
            return true;
        }
    }
    for (size_t i = 0; i < group->item_count; i++) {
        if (is_written_as(node, group->items[i]) && reads_input(tree, database, scope, node)) {
            const struct node *cast = node->type == NODE_CAST ? node : node->parent;
            /* A single key has lost its kind, so a text is asked for by a cast. */
            node->as_bytes = cast->type == NODE_CAST && sql_cast_kinds(cast->cast) == KINDS_TEXT;
            node->table = scope_find_record(tree, scope, node);
            node->is_array = node_gives_array(node);
            bool is_boolean = gives_boolean(node);
            make_field(tree, database, node, FIELD_OF_GROUP, tree_format(tree, "[%zu]", i));
            if (is_boolean) {
                restore_boolean(tree, node);
            }
            return true;
        }
    }
    if (database->of_formulas && node->type == NODE_NAME && may_be_column &&
        !step_is(token_first_step(node->token), "key")) {
        const char *name = tree_format(tree, "%s", sql_quote(node->text).text);
        tree_refuse(tree, node->token.at,
                    tree_format(tree, "%s is not a column, and stands outside an aggregate", name),
                    tree_format(tree, "add it to `by`, or write first(%s)", name));
    }
    return false;
}
