/* SPDX-License-Identifier: Apache-2.0 */
#include "print.h"

#include "columns.h"
#include "scopes.h"
#include "sql_base/functions/table.h"

#include <string.h>

struct printer {
    struct statement *statement;
    struct json_text *text;
    bool unescapes; /* The variant for names with escapes is printed (escapes.c). */
    bool applies_paths, computes_paths;
};

static void print(struct printer *printer, struct node *node);

static void add(struct printer *printer, const char *text)
{
    json_text_add(printer->text, text, strlen(text));
}

static void add_alias(struct printer *printer, const char *name)
{
    add(printer, " AS \"");
    for (; *name != 0; name++) {
        json_text_add(printer->text, *name == '"' ? "\"\"" : name, *name == '"' ? 2 : 1);
    }
    add(printer, "\" ");
}

static void print_between(struct printer *printer, const char *before, struct node *node,
                          const char *after)
{
    add(printer, before);
    print(printer, node);
    add(printer, after);
}

/* ---- What Leat computes ---- */

static void print_parameters(struct printer *printer, struct node *node, int *count)
{
    if (node->in_sqlite) {
        node->parameter = ++*count;
    }
    if (node->is_deferred) {
        struct tree *tree = printer->statement->tree;
        add(printer,
            tree_format(tree, ", %s.\"" PRESENT_COLUMN "\"", scope_table_name(tree, node->table)));
    } else if (node->in_sqlite) {
        print_between(printer, ", ", node, "");
    }
    for (int i = 0; !node->in_sqlite && i < node->count; i++) {
        print_parameters(printer, node->children[i], count);
    }
}

static void print_evaluation(struct printer *printer, struct node *node)
{
    struct tree *tree = printer->statement->tree;
    int number = database_add_expression(printer->statement->database, node), count = 0;
    tree_require_memory(tree, number >= 0);
    add(printer, tree_format(tree, " leat_eval(%d", number));
    print_parameters(printer, node, &count);
    add(printer, ") ");
    if (node->type == NODE_CARRY && node->operation == CARRY_BOX) {
        add(printer, "COLLATE " BOX_COLLATION " ");
    }
}

/* ---- What SQLite computes ---- */

static void print_as_written(struct printer *printer, struct node *node)
{
    bool applies_path = node_has_trait(node, FUNCTION_APPLIES_PATH) ||
                        (node->type == NODE_TABLE && node->operation == TABLE_EACH);
    const char *at = node->text.data, *end = at + node->text.size;
    if (node->is_window && node_calls(node, "string_agg array_agg json_agg jsonb_agg")) {
        add(printer, node->kinds == KINDS_TEXT ? " group_concat" : " json_group_array");
        at += node->token.size;
    }
    for (int i = 0; i < node->count; i++) {
        struct node *child = node->children[i];
        bool wraps = applies_path && i == 0 && printer->unescapes;
        if (node->as_arrow) {
            add(printer, i == 0 ? " ((" : ") -> (");
        } else {
            json_text_add(printer->text, at, (size_t)((const char *)child->text.data - at));
        }
        print_between(printer, wraps ? " leat_names(" : "", child, wraps ? ") " : "");
        at = (const char *)child->text.data + child->text.size;
        printer->applies_paths |= applies_path;
        printer->computes_paths |=
            applies_path && i == 1 &&
            (child->type != NODE_LITERAL || child->token.kind != TOKEN_STRING);
    }
    if (node->as_arrow) {
        add(printer, ")) ");
    } else {
        json_text_add(printer->text, at, (size_t)(end - at));
    }
}

/* A column would lend its affinity to a comparison, and the plus takes it away. */
static void print_field(struct printer *printer, const struct node *node)
{
    struct tree *tree = printer->statement->tree;
    const char *column = node->as_bytes                                         ? BYTES_COLUMN
                         : node->carries != CARRIES_NOTHING && !node->in_sqlite ? JSON_COLUMN
                                                                                : FIELD_COLUMN;
    tree_require_memory(tree, database_declare_field(printer->statement->database, node->field));
    add(printer, tree_format(tree, " (+%s.\"%s%d\") ", scope_table_name(tree, node->table), column,
                             node->field));
}

/* Returns whether a hidden column of `record` gives a field or a state as its user takes it. */
static bool has_column(const struct node *node)
{
    if (node->carries == CARRIES_NOTHING || node->in_sqlite) {
        return true;
    }
    return node->type == NODE_FIELD
               ? node->carries == CARRIES_AS_JSON
               : node->operation >= PART_STATE && node->carries == CARRIES_DOCUMENTS;
}

static void print_column(struct printer *printer, struct node *node)
{
    struct tree *tree = printer->statement->tree;
    if (node->type == NODE_PART && node->carries != CARRIES_NOTHING && !node->in_sqlite) {
        add(printer, tree_format(tree, " %s.\"%s\" ", scope_table_name(tree, node->table),
                                 node->operation == PART_STATE ? STATE_COLUMN : BEFORE_COLUMN));
    } else if (node->name != NULL) {
        add(printer, tree_format(tree, " %s ", node->name));
    } else if (tree->has_unnest && node->definition != NULL) {
        /* A column of json_each could hide this result column. */
        struct node *written = node->column->result->children[0];
        print_between(printer, " (",
                      written->type == NODE_CARRY || node->definition->is_boxed ? written
                                                                                : node->definition,
                      ") ");
    } else {
        print_as_written(printer, node);
    }
}

/* Outside a condition SQLite computes both operands, so CASE makes the second one lazy. That prints
 * it twice, which deep nesting would multiply. */
static void print_logic(struct printer *printer, struct node *node)
{
    enum { HEIGHT_LIMIT = 12 };
    bool is_and = node->type == NODE_AND;
    struct node *second = node->children[1];
    if (node->is_condition || node->height > HEIGHT_LIMIT) {
        print_as_written(printer, node);
    } else {
        print_between(printer, " CASE ", node->children[0],
                      is_and ? " WHEN 0 THEN 0 WHEN 1" : " WHEN 1 THEN 1 WHEN 0");
        print_between(printer, " THEN ", second, is_and ? " ELSE NULL AND" : " ELSE NULL OR");
        print_between(printer, " (", second, ") END ");
    }
}

static void print_case(struct printer *printer, struct node *node)
{
    struct tree *tree = printer->statement->tree;
    add(printer, " CASE ");
    for (int i = 0; i < node->count; i++) {
        const char *before = "", *after = "";
        if (node->type == NODE_CASE) {
            before = i % 2 == 1 ? " THEN " : i + 1 < node->count ? " WHEN " : " ELSE ";
        } else if (i > 0 && node->type == NODE_MATCH) {
            before = " WHEN ";
            after = tree_format(tree, " THEN %d", i);
        } else if (i > 0) {
            before = i < node->operation ? tree_format(tree, " WHEN %d THEN ", i) : " ELSE ";
        }
        print_between(printer, before, node->children[i], after);
    }
    add(printer, " END ");
}

static void print_coalesce(struct printer *printer, struct node *node)
{
    for (int i = 0; i < node->count; i++) {
        print_between(printer, i == 0 ? " coalesce(" : ", ", node->children[i], "");
    }
    add(printer, ") ");
}

/* collect.c gives NULL without rows, but SQLite's own functions then give empty JSON. */
static void print_collection(struct printer *printer, struct node *call)
{
    struct tree *tree = printer->statement->tree;
    const struct node *order = node_clause(call, CLAUSE_ORDER);
    struct node *filter = node_clause(call, CLAUSE_WHERE);
    const char *empty = node_calls(call, "json_group_array")    ? ", json('[]'))"
                        : node_calls(call, "json_group_object") ? ", json('{}'))"
                                                                : NULL;
    int number = database_add_expression(printer->statement->database, call);
    tree_require_memory(tree, number >= 0);
    add(printer, tree_format(tree, " %sleat_collect(%d", empty != NULL ? "coalesce(" : "", number));
    for (int i = 0; i < call->count && call->children[i]->type != NODE_CLAUSE; i++) {
        print_between(printer, ", ", call->children[i], "");
    }
    for (int i = 0; order != NULL && i < order->count; i++) {
        print_between(printer, ", ", order->children[i], "");
    }
    add(printer, ") ");
    if (filter != NULL) {
        print_between(printer, "FILTER (WHERE ", filter, ") ");
    }
    add(printer, empty != NULL ? empty : "");
}

/* At the top level, only the names that scope_find_result finds are given to SQLite. */
static void print_result(struct printer *printer, struct node *result)
{
    struct tree *tree = printer->statement->tree;
    bool is_top = result->parent->parent == tree->query;
    if (result->count > 0 && !result->is_expanded) {
        print_between(printer, " ", result->children[0], " ");
        if (!is_top ||
            (result->alias.kind != TOKEN_END && columns_role_of(result->name) != COLUMN_MEMBER)) {
            add_alias(printer, result->name);
        }
        return;
    }
    if (!tree->has_unnest && node_count(result, NODE_CARRY) == 0) {
        json_text_add(printer->text, result->text.data, result->text.size);
        return;
    }
    const char *separator = " ";
    for (int i = 0, child = 0; i < result->parent->columns.count; i++) {
        const struct tree_column *column = &result->parent->columns.items[i];
        if (column->result == result) {
            add(printer, separator);
            if (result->is_expanded) {
                print(printer, result->children[child++]);
            } else {
                add(printer, scope_column_name(tree, column));
            }
            add_alias(printer, column->name);
            separator = ", ";
        }
    }
}

static void print_table(struct printer *printer, struct node *table)
{
    struct tree *tree = printer->statement->tree;
    if (table->operation == TABLE_UNNEST) {
        print_between(printer, " " UNNEST_TABLE "(", table->children[0], ")");
    } else {
        print_as_written(printer, table);
    }
    if (table->operation == TABLE_UNNEST ||
        (table->name == NULL && table->alias.kind == TOKEN_END)) {
        add(printer, tree_format(tree, " AS %s ", scope_table_name(tree, table)));
    }
}

static void print(struct printer *printer, struct node *node)
{
    enum node_type type = node->type;
    node->printed_at = (int)printer->text->size;
    if (printer->text->size > SQL_SIZE_LIMIT) {
        tree_refuse(printer->statement->tree, NULL, "the statement is too long",
                    "compute a part of it in a node before");
    }
    if (node == printer->statement->filter) {
        add(printer, " 1 ");
    } else if (type == NODE_FIELD && has_column(node)) {
        print_field(printer, node);
    } else if ((type == NODE_PART && has_column(node)) || type == NODE_COLUMN) {
        print_column(printer, node);
    } else if (node->collects) {
        print_collection(printer, node);
    } else if (!node->in_sqlite &&
               (type != NODE_LITERAL || (node->token.kind == TOKEN_NUMBER &&
                                         memchr(node->text.data, '_', node->text.size) != NULL))) {
        print_evaluation(printer, node);
    } else if (type == NODE_AND || type == NODE_OR) {
        print_logic(printer, node);
    } else if (type == NODE_CASE || type == NODE_CASE_OF || type == NODE_MATCH) {
        print_case(printer, node);
    } else if (type == NODE_COALESCE) {
        print_coalesce(printer, node);
    } else if (type == NODE_RESULT) {
        print_result(printer, node);
    } else if (type == NODE_TABLE) {
        print_table(printer, node);
    } else if (type == NODE_WITH && !node->resolved) {
        json_text_add(printer->text, node->token.at, (size_t)node->token.size);
        add(printer, " AS (SELECT 1) ");
    } else {
        print_as_written(printer, node);
    }
}

/* ---- Preparing ---- */

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* Returns the innermost node that was printed at the offset, or the last one before it. */
static const struct node *node_at(const struct node *node, int offset, const struct node *found)
{
    if (node->printed_at >= 0 && node->printed_at <= offset &&
        (found == NULL || node->printed_at >= found->printed_at)) {
        found = node;
    }
    for (int i = 0; i < node->count; i++) {
        found = node_at(node->children[i], offset, found);
    }
    return found;
}

/* SQLite may know a function that has no row, but nothing would check its arguments. */
static void refuse_unknown_calls(struct tree *tree, const struct node *node)
{
    for (int i = 0; i < node->count; i++) {
        refuse_unknown_calls(tree, node->children[i]);
    }
    if (node->type != NODE_CALL || node->site.function != NULL) {
        return;
    }
    const struct sql_function *function = sql_function_find(node->name, -1);
    const char *at = node->text.data;
    if (function == NULL) {
        char suggestion[512];
        sql_function_suggest(tree->functions, node->name, suggestion, sizeof suggestion);
        tree_refuse(tree, at, tree_format(tree, "no such function: %s", node->name), suggestion);
    }
    bool has_count =
        sql_function_find(node->name, node->count - node_count(node, NODE_CLAUSE)) != NULL;
    tree_refuse(tree, at,
                tree_format(tree,
                            has_count ? "%s() is not an aggregate or window function"
                                      : "wrong number of arguments to function %s()",
                            node->name),
                function->usage == NULL ? NULL : tree_format(tree, "write %s", function->usage));
}

_Noreturn static void refuse(struct tree *tree, sqlite3 *connection)
{
    const char *what = sqlite3_errmsg(connection), *fix = NULL;
    const struct node *node = node_at(tree->query, sqlite3_error_offset(connection), NULL);
    if (begins_with(what, "misuse of aggregate") || begins_with(what, "misuse of window")) {
        fix = AGGREGATE_FIX;
    } else if (strcmp(what, "row value misused") == 0 && strcmp(tree->label, "by") == 0) {
        fix = "several expressions are a list, as in [\"a\", \"b\"]";
    }
    tree_refuse(tree, node == NULL ? NULL : node->text.data, what, fix);
}

static const char *take_text(struct printer *printer)
{
    struct tree *tree = printer->statement->tree;
    json_text_add(printer->text, "", 1);
    tree_require_memory(tree, !printer->text->failed);
    printer->text->size = 0;
    return tree_format(tree, "%s", printer->text->data);
}

void print_and_prepare(struct statement *statement)
{
    struct tree *tree = statement->tree;
    sqlite3 *connection = statement->database->context.connection;
    struct printer printer = {statement, &statement->json};
    refuse_unknown_calls(tree, tree->query);
    print(&printer, tree->query);
    if (sqlite3_prepare_v3(connection, take_text(&printer), -1, SQLITE_PREPARE_PERSISTENT,
                           &statement->plain, NULL) != SQLITE_OK) {
        refuse(tree, connection);
    }
    if (sqlite3_column_count(statement->plain) != tree->select->columns.count) {
        tree_refuse(tree, NULL, "the columns of * are not clear in this join", "name them");
    }
    if (!printer.applies_paths) {
        return;
    }
    printer.unescapes = true;
    print(&printer, tree->query);
    statement->unescaping_sql = take_text(&printer);
    for (const struct node *node = tree->newest; node != NULL; node = node->older) {
        if (node->type == NODE_LITERAL && node->token.kind == TOKEN_STRING) {
            json_text_add(printer.text, node->token.at, (size_t)node->token.size);
        }
    }
    statement->literals = printer.computes_paths ? NULL : take_text(&printer);
}
