/* SPDX-License-Identifier: Apache-2.0 */
#include "expressions.h"

#include "base/decimal.h"
#include "base/try.h"
#include "compile/origins.h"
#include "compile/tombstones.h"
#include "functions/zones.h"
#include "statement.h"
#include "syntax/parser.h"

#include <stdlib.h>
#include <string.h>

struct compiled {
    struct statement statement; /* A field or member has no prepared statement. */
    int field; /* the number of the field if the expression is a field alone, or -1 */
    enum expression_form form;
    bool gave_text, takes_bare_key, has_all_digits;
    char *label;
};

struct expressions {
    struct database database;
    size_t count;
    struct compiled items[];
};

static bool is_key(const struct compiled *item)
{
    return item->form == EXPRESSION_KEY || item->form == EXPRESSION_ITEM;
}

/* With `CASE ... THEN key.id ELSE record.key END`, a key that is not an object lacks no field. */
static bool falls_back_to_key(const struct node *node)
{
    if (node->type != NODE_CASE || node->count % 2 == 0) {
        return false;
    }
    const struct node *last = node->children[node->count - 1];
    while (last->type == NODE_CARRY || last->type == NODE_CHECK) {
        last = last->children[0];
    }
    return last->type == NODE_PART && last->operation == PART_KEY;
}

static leat_status compile(struct expressions *expressions, leat_context *ctx,
                           struct expression expression)
{
    struct database *database = &expressions->database;
    if (expression.of_results) {
        record_fields_read_results(database->fields);
    }
    record_fields_begin_group(database->fields, expressions->count);
    struct compiled *item = &expressions->items[expressions->count++];
    item->form = expression.form;
    item->has_all_digits = expression.has_all_digits;
    item->label = strdup(expression.label);
    if (item->label == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    if (item->form != EXPRESSION_FIELD && item->form != EXPRESSION_MEMBER) {
        database->purpose = is_key(item)                    ? PURPOSE_KEY
                            : item->form == EXPRESSION_COPY ? PURPOSE_COPY
                                                            : PURPOSE_OPERAND;
        TRY(statement_prepare_scalar(&item->statement, database, ctx, item->label, expression.text,
                                     item->form == EXPRESSION_TRUTH));
        item->field = item->statement.columns->field;
        item->statement.columns->key_forms = expression.has_plain_numbers ? KINDS_NUMBER : 0;
        item->takes_bare_key = node_contains(item->statement.tree->query, falls_back_to_key);
        return LEAT_OK;
    }
    int field = record_fields_add(database->fields, FIELD_OF_VALUE, expression.text,
                                  item->form == EXPRESSION_MEMBER);
    item->field = field;
    if (field == FIELD_TOO_MANY) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "%s: a node names at most %d fields", item->label,
                         FIELD_LIMIT);
    }
    return field < 0 ? leat_fail(ctx, LEAT_ERR_FATAL, "out of memory") : LEAT_OK;
}

leat_status expressions_compile(leat_context *ctx, const struct expression *list, size_t count,
                                struct expressions **made)
{
    struct expressions *expressions =
        calloc(1, sizeof *expressions + count * sizeof *expressions->items);
    *made = NULL;
    if (expressions == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = database_open(&expressions->database, ctx, false);
    expressions->database.dry_run = count > 0 && list->dry_run;
    expressions->database.of_formulas = count > 0 && list->form == EXPRESSION_FORMULA;
    expressions->database.reads_output = count > 0 && list->reads_output;
    expressions->database.group = count > 0 ? list->group : NULL;
    if (status == LEAT_OK && count > 0 && list->numeric_value &&
        !database_declare_numeric(&expressions->database)) {
        status = leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        status = compile(expressions, ctx, list[i]);
    }
    if (status != LEAT_OK) {
        expressions_free(expressions);
        return status;
    }
    *made = expressions;
    return LEAT_OK;
}

void expressions_free(struct expressions *expressions)
{
    if (expressions == NULL) {
        return;
    }
    for (size_t i = 0; i < expressions->count; i++) {
        statement_finish(&expressions->items[i].statement);
        free(expressions->items[i].label);
    }
    database_close(&expressions->database);
    free(expressions);
}

void expressions_bind(struct expressions *expressions, leat_context *ctx, const leat_record *record)
{
    database_show(&expressions->database, ctx, record);
}

/* A field alone keeps its text. */
static leat_status get_field(struct database *database, struct compiled *item, leat_bytes *result)
{
    leat_context *ctx = database->row.ctx;
    const struct leat_json_pick *pick = NULL;
    const char *wrong = record_table_field(database, item->field, &pick);
    if (wrong != NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s%s", sql_label(ctx, item->label).text, wrong);
    }
    if (pick == NULL) {
        return LEAT_OK;
    }
    leat_bytes text = pick->value.text;
    if (item->form == EXPRESSION_KEY) {
        item->gave_text = pick->value.kind == LEAT_JSON_STRING;
        *result = leat_json_bytes(ctx, &pick->value);
    } else if (pick->value.kind == LEAT_JSON_STRING) {
        *result = (leat_bytes){(const char *)text.data - 1, text.size + 2};
    } else if (pick->spaced) {
        char *compact = leat_scratch(ctx, text.size);
        *result = (leat_bytes){compact, leat_json_compact(text, compact)};
    } else {
        *result = text;
    }
    return LEAT_OK;
}

/* Reads the value of the present row. Returns false after an error. */
static bool read_result(struct database *database, struct compiled *item, leat_bytes *result)
{
    struct statement *statement = &item->statement;
    struct sql_context *context = &database->context;
    struct sql_value *value = &database->result;
    if (!statement_column(statement, 0, value)) {
        return false;
    }
    if (value->kind == KIND_NULL) {
        return true;
    }
    item->gave_text = !sql_is(value, KINDS_NUMBER | KINDS_BOOLEAN | KINDS_JSON);
    if (is_key(item) && sql_is(value, KINDS_NUMBER | KINDS_TIME) &&
        !statement_check_key(statement, 0, value)) {
        return false;
    }
    /* A ranking in SQL stores the whole value, whose fields it has scanned already. */
    const leat_bytes whole = database->row.record->value;
    if (value->kind == KIND_DOCUMENT && value->text.data == whole.data &&
        value->text.size == whole.size &&
        record_fields_is_compact_object(database->fields, whole)) {
        *result = whole;
        return true;
    }
    if (value->kind == KIND_DOCUMENT && !sql_open_document(context, value)) {
        return false;
    }
    if (value->kind == KIND_INTEGER ||
        (value->kind == KIND_BOOLEAN && item->form != EXPRESSION_FORMULA &&
         item->form != EXPRESSION_COPY)) {
        char *digits = leat_scratch(database->row.ctx, DECIMAL_SIZE);
        *result = (leat_bytes){digits, decimal_write(value->integer, 0, digits)};
        return true;
    }
    if (item->form == EXPRESSION_KEY) {
        if (!sql_make_text(context, value)) {
            return false;
        }
        *result = scratch_copy(database->row.ctx, value->text.data, value->text.size);
        return true;
    }
    if (item->has_all_digits && !sql_keep_all_digits(context, value)) {
        return false;
    }
    if (value->kind == KIND_INSTANT && !is_key(item) &&
        !sql_zone_write(context, context->zone.rules, true, value)) {
        return false;
    }
    statement->json.size = 0;
    const char *wrong = sql_add_json(&statement->json, value);
    *result = scratch_copy(database->row.ctx, statement->json.data, statement->json.size);
    if (wrong != NULL) {
        return sql_fail(context, "the result is %s, which JSON cannot hold", wrong);
    }
    return !statement->json.failed || sql_fail_for_memory(context);
}

leat_status expressions_get(struct expressions *expressions, size_t index, leat_bytes *result)
{
    struct database *database = &expressions->database;
    struct compiled *item = &expressions->items[index];
    leat_context *ctx = database->row.ctx;
    *result = (leat_bytes){0};
    leat_bytes key = database->row.record->key;
    if (!item->takes_bare_key || (key.size > 0 && *(const char *)key.data == '{')) {
        TRY(record_fields_observe(database->fields, ctx, database->row.record, index));
    }
    if (item->field >= 0) {
        return get_field(database, item, result);
    }
    leat_status status = statement_first(&item->statement);
    if (status == LEAT_OK && item->form == EXPRESSION_TRUTH) {
        *result = (leat_bytes){"1", 1};
    } else if (status == LEAT_OK && !read_result(database, item, result)) {
        status = statement_fail(&item->statement);
    }
    statement_reset(&item->statement);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

bool expressions_write_group(const struct expressions *expressions, size_t index)
{
    return expressions->items[index].statement.writes_group;
}

bool expressions_gave_text(const struct expressions *expressions, size_t index)
{
    return expressions->items[index].gave_text;
}

leat_status expressions_field(struct expressions *expressions, size_t index,
                              const leat_json_field **field)
{
    static const leat_json_field absent = {.kind = LEAT_JSON_ABSENT};
    struct database *database = &expressions->database;
    const struct leat_json_pick *pick = NULL;
    const char *wrong = record_fields_read(database->fields, expressions->items[index].field,
                                           database->row.record->value, &pick);
    *field = pick == NULL ? &absent : &pick->value;
    return wrong == NULL ? LEAT_OK : leat_fail(database->row.ctx, LEAT_ERR_RECORD, "%s", wrong);
}

int expressions_count_unchanged(const struct expressions *expressions, size_t index)
{
    return gaps_count_unchanged(&expressions->items[index].statement);
}

bool expressions_are_unchanged(struct expressions *expressions, size_t count)
{
    int gaps = 0;
    for (size_t i = 0; i < count; i++) {
        int own = expressions_count_unchanged(expressions, i);
        if (own < 0) {
            return false;
        }
        gaps += own;
    }
    return gaps > 0;
}

const struct node *expressions_node(const struct expressions *expressions, size_t index)
{
    return origins_expression(expressions->items[index].statement.tree->select, 0);
}

unsigned expressions_uses(const struct expressions *expressions, size_t index)
{
    return expressions->items[index].statement.uses;
}

bool expressions_drop_tombstones(const struct expressions *expressions, size_t index)
{
    const struct statement *statement = &expressions->items[index].statement;
    return statement->tree == NULL || tombstones_are_dropped(statement);
}

bool expressions_read_key_only(const struct expressions *expressions, size_t index)
{
    const struct statement *statement = &expressions->items[index].statement;
    return statement->tree != NULL && (statement->uses & USES_MORE_THAN_KEY) == 0;
}

static void parse(struct tree *tree, void *unused)
{
    (void)unused;
    parse_statement(tree, true);
}

bool expressions_is_sql(const char *text)
{
    struct tree *tree = tree_create("", text, TREE_EXPRESSION, true);
    bool is_sql =
        tree != NULL && expressions_item_size(text) == strlen(text) && tree_try(tree, parse, NULL);
    tree_destroy(tree);
    return is_sql;
}

/* The item need not be SQL, since an argument of `aggregate` may be any name. */
size_t expressions_item_size(const char *text)
{
    struct token token = token_read(text, true), before = {.at = text};
    for (int depth = 0; token.kind != TOKEN_END && (depth > 0 || !token_is(token, ","));) {
        bool opens_array = *token.at == '[' && token_is(before, "array");
        depth += (opens_array || token_is(token, "(")) - (depth > 0 && token_is(token, ") ]"));
        before = token;
        token = token_read(token.at + (opens_array ? 1 : token.size), true);
    }
    return (size_t)(token.at - text);
}
