/* SPDX-License-Identifier: Apache-2.0 */
#include "columns.h"

#include "record/extensions/fields.h"
#include "record/json/json_escape.h"
#include "sql_base/values/times.h"

#include <string.h>
#include <strings.h>

#define HEADER "header."
#define MEMBER "value."

static bool has_prefix(const char *name, const char *prefix)
{
    size_t size = strlen(prefix);
    return strncasecmp(name, prefix, size) == 0 && name[size] != 0;
}

enum column_role columns_role_of(const char *name)
{
    return strcasecmp(name, "key") == 0         ? COLUMN_KEY
           : strcasecmp(name, "value") == 0     ? COLUMN_VALUE
           : strcasecmp(name, "timestamp") == 0 ? COLUMN_TIMESTAMP
           : has_prefix(name, HEADER)           ? COLUMN_HEADER
                                                : COLUMN_MEMBER;
}

static bool is_field_alone(const struct tree_column *column)
{
    return column->table == NULL && column->result != NULL &&
           column->expression->type == NODE_FIELD && column->expression->brackets == 0;
}

static bool is_part(const struct tree_column *column, enum record_part part)
{
    const struct node *origin = node_origin(column->expression);
    return origin != NULL && origin->type == NODE_PART && origin->operation == (int)part;
}

static const char *place_of(const struct tree_column *column)
{
    const struct node *result = column->result;
    return result->alias.kind != TOKEN_END ? result->alias.at : result->text.data;
}

/* ---- Names ---- */

/* Without AS, `a b` more likely lacks a comma, and `t + 1 day` the word INTERVAL. */
static void check_name(struct tree *tree, const struct tree_column *column)
{
    const struct node *result = column->result;
    if (result == NULL || (column->unnamed && column->table != NULL)) {
        tree_refuse(tree, NULL, "a column of * or VALUES has no name of its own",
                    "give each column of the subquery another name with AS");
    }
    struct sql_interval unit;
    bool lacks_as = result->alias.kind != TOKEN_END && !result->has_as;
    bool is_doubtful =
        lacks_as &&
        (is_field_alone(column) ||
         (column->expression->type == NODE_ARITHMETIC &&
          sql_interval_of_unit((leat_bytes){column->name, strlen(column->name)}, &unit)));
    if (!result->is_star && (column->unnamed || is_doubtful)) {
        tree_refuse(
            tree, result->text.data,
            tree_format(tree, "the column %s needs AS and a name", sql_quote(result->text).text),
            "only a field alone is named by the last name of its path");
    }
}

static leat_bytes text_before_value(struct tree *tree, const char *name)
{
    const leat_bytes plain = {name, strlen(name)};
    char *text = tree_allocate(tree, leat_json_escape_room(plain) + sizeof ",\"\":");
    char *to = stpcpy(text, ",\"");
    to = stpcpy(to + leat_json_escape(plain, to), "\":");
    return (leat_bytes){text, (size_t)(to - text)};
}

static struct result_column read_column(struct tree *tree, const struct tree_column *column)
{
    check_name(tree, column);
    const struct node *expression = column->expression;
    bool is_named_by_path = column->table == NULL && column->result->alias.kind == TOKEN_END &&
                            expression->type != NODE_PART && expression->type != NODE_COLUMN;
    struct result_column made = {
        .role = is_named_by_path ? COLUMN_MEMBER : columns_role_of(column->name),
        .name = column->name,
        .field = is_field_alone(column) && !expression->as_bytes ? expression->field : -1,
        .site = {tree->label, column->result->text}};
    bool is_cast = column->table == NULL && expression != NULL && expression->type == NODE_CAST &&
                   expression->children[0]->type == NODE_FIELD;
    made.copied = is_cast ? expression->children[0]->field : made.field;
    if (column->table == NULL && column->result->is_star) {
        made.role = COLUMN_SPREAD;
    } else if (!is_named_by_path && strcasecmp(made.name, HEADER) == 0) {
        tree_refuse(tree, place_of(column), "the column \"" HEADER "\" names no header",
                    "write \"" HEADER "NAME\"");
    } else if (made.role == COLUMN_HEADER) {
        made.name += strlen(HEADER);
    } else if (!is_named_by_path && has_prefix(made.name, MEMBER)) {
        made.name += strlen(MEMBER);
    }
    made.before = text_before_value(tree, made.name);
    return made;
}

/* ---- Columns beside each other ---- */

static bool gives_members(const struct result_column *column)
{
    return column->role == COLUMN_MEMBER || column->role == COLUMN_SPREAD;
}

/* Beside other fields, a star's column `value` stands for the fields of that value. A later column
   `key` or `timestamp` replaces the star's column of that name. */
static void adapt_star(struct statement *statement, int index)
{
    const struct tree_column *given = statement->tree->select->columns.items;
    struct result_column *column = &statement->columns[index];
    for (int i = 0; given[index].table != NULL && i < statement->column_count; i++) {
        const struct result_column *other = &statement->columns[i];
        if (column->role == COLUMN_VALUE && gives_members(other) &&
            is_part(&given[index], PART_VALUE)) {
            column->role = COLUMN_SPREAD;
        } else if (given[i].table == NULL && other->role == column->role &&
                   (column->role == COLUMN_KEY || column->role == COLUMN_TIMESTAMP ||
                    (column->role == COLUMN_MEMBER && strcmp(column->name, other->name) == 0))) {
            column->role = COLUMN_REPLACED;
        }
    }
}

static void check_pair(const struct statement *statement, int earlier, int later)
{
    struct tree *tree = statement->tree;
    const struct result_column *first = &statement->columns[earlier],
                               *second = &statement->columns[later];
    const char *place = place_of(&tree->select->columns.items[later]);
    if ((gives_members(first) && second->role == COLUMN_VALUE) ||
        (gives_members(second) && first->role == COLUMN_VALUE)) {
        tree_refuse(tree, place, "a field stands beside the column value",
                    "write * to keep the record's fields, value.value for a field of that name, or "
                    "json_set(...) AS value");
    }
    if (first->role == second->role &&
        (first->role < COLUMN_HEADER ||
         (first->role == COLUMN_MEMBER && strcmp(first->name, second->name) == 0))) {
        tree_refuse(tree, place,
                    tree_format(tree, "two columns are called \"%.150s\"", second->name),
                    "rename one with AS");
    }
}

/* Whoever writes a result column's name in a condition may mean that column or the field. */
static void check_condition(const struct statement *statement, const struct node *node)
{
    struct tree *tree = statement->tree;
    for (int i = 0; i < node->count; i++) {
        check_condition(statement, node->children[i]);
    }
    for (int i = 0;
         node->type == NODE_FIELD && node->token.kind == TOKEN_NAME && i < statement->column_count;
         i++) {
        const struct result_column *column = &statement->columns[i];
        if (column->role == COLUMN_MEMBER && column->field != node->field &&
            strcmp(column->name, node->name) == 0) {
            tree_refuse(
                tree, node->token.at,
                tree_format(tree, "%s in a condition is also the name of a result column",
                            node->name),
                tree_format(tree,
                            "write value.%.*s for the field, or repeat the column's expression",
                            node->token.size, node->token.at));
        }
    }
}

static void check_members(const struct statement *statement)
{
    struct tree *tree = statement->tree;
    const struct node *group = node_clause(tree->select, CLAUSE_GROUP);
    const struct node *sorter = group != NULL ? group : node_clause(tree->query, CLAUSE_ORDER);
    if (node_count(tree->query, NODE_SELECT) > 1) {
        sorter = tree->query->children[node_count(tree->query, NODE_WITH) + 1];
    }
    if (sorter != NULL) {
        tree_refuse(tree, sorter->token.at,
                    tree_format(tree, "%swith %.*s%s SQLite loses the types of fields",
                                sorter == group ? "SQL sees one record at a time, and " : "",
                                sorter->token.size, sorter->token.at,
                                sorter->type == NODE_CLAUSE ? " BY" : ""),
                    sorter == group ? "use the operator aggregate with \"by\" to group records, or "
                                      "json_object(...) AS value to group the items of one"
                                    : "build the value with json_object(...) AS value");
    }
    for (int i = 0; i < tree->select->count; i++) {
        const struct node *clause = tree->select->children[i];
        if (clause->type == NODE_CLAUSE && clause->operation <= CLAUSE_HAVING) {
            check_condition(statement, clause);
        }
    }
}

/* ---- The statement ---- */

/* A field alone keeps all its digits, in each SELECT of a compound. */
static void mark_bytes(const struct statement *statement, const struct node *select)
{
    for (int i = 0; i < select->columns.count && i < statement->column_count; i++) {
        const struct tree_column *column = &select->columns.items[i];
        enum column_role role = statement->columns[i].role;
        if (is_field_alone(column) && role != COLUMN_TIMESTAMP) {
            column->expression->as_bytes = true;
        }
    }
}

static void count_roles(struct statement *statement)
{
    for (int i = 0; i < statement->column_count; i++) {
        const struct tree_column *column = &statement->tree->select->columns.items[i];
        enum column_role role = statement->columns[i].role;
        statement->header_count += role == COLUMN_HEADER;
        statement->member_count += gives_members(&statement->columns[i]);
        statement->spreads |= role == COLUMN_SPREAD;
        statement->names_key |=
            role == COLUMN_KEY && (column->table == NULL || !is_part(column, PART_KEY));
        statement->computes_key |= role == COLUMN_KEY && !is_part(column, PART_KEY);
        statement->assigns_time |= role == COLUMN_TIMESTAMP && !is_part(column, PART_TIMESTAMP);
    }
}

void columns_read(struct statement *statement)
{
    struct tree *tree = statement->tree;
    const struct tree_columns *given = &tree->select->columns;
    statement->column_count = given->count;
    statement->columns = tree_allocate(tree, (size_t)given->count * sizeof *statement->columns);
    for (int i = 0; i < given->count; i++) {
        statement->columns[i] = read_column(tree, &given->items[i]);
    }
    for (int i = 0; i < given->count; i++) {
        adapt_star(statement, i);
        for (int j = 0; j < i; j++) {
            check_pair(statement, j, i);
        }
    }
    count_roles(statement);
    if (statement->member_count > 0) {
        check_members(statement);
    }
    for (int i = 0; i < tree->query->count; i++) {
        mark_bytes(statement, tree->query->children[i]);
    }
}

void statement_declare_time_column(const struct statement *statement, leat_context *ctx,
                                   bool of_timer)
{
    bool has_column = statement->assigns_time, has_field = statement->spreads && !of_timer;
    for (int i = 0; i < statement->column_count; i++) {
        const struct result_column *column = &statement->columns[i];
        has_column |= of_timer && column->role == COLUMN_TIMESTAMP &&
                      !statement->tree->select->columns.items[i].result->is_star;
        has_field |= column->role == COLUMN_MEMBER && strcmp(column->name, "timestamp") == 0;
    }
    if (has_column && !has_field && statement->member_count > 0) {
        leat_declare_field(ctx, LEAT_FIELD_TIME, "timestamp", "");
    }
}

void statement_declare_fields(const struct statement *statement, leat_context *ctx)
{
    statement_declare_time_column(statement, ctx, false);
    const struct tree *tree = statement->tree;
    bool passes = statement->member_count == 0;
    for (int i = 0; i < statement->column_count; i++) {
        enum column_role role = statement->columns[i].role;
        if (role != COLUMN_VALUE && role != COLUMN_SPREAD) {
            continue;
        }
        if (!is_part(&tree->select->columns.items[i], PART_VALUE) ||
            node_count(tree->query, NODE_SELECT) > 1) {
            return;
        }
        passes = true;
    }
    for (int i = 0; i < statement->column_count; i++) {
        if (statement->columns[i].role == COLUMN_MEMBER) {
            leat_declare_field(ctx, LEAT_FIELD_GIVEN, statement->columns[i].name, "");
        }
    }
    if (passes) {
        leat_declare_passes_fields(ctx, 0);
    }
}
