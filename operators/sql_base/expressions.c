/* SPDX-License-Identifier: Apache-2.0 */
#include "shortcut.h"
#include "statement.h"
#include "tokens.h"

#include <stdlib.h>
#include <string.h>

struct compiled {
    struct statement statement; /* Of a field or member only `field` is set. */
    enum expression_form form;
    char *label;
};

struct expressions {
    struct database database;
    size_t count;
    struct compiled items[];
};

static leat_status compile(struct expressions *expressions, leat_context *ctx,
                           struct expression expression)
{
    struct database *database = &expressions->database;
    record_fields_begin_group(database->fields, expressions->count);
    struct compiled *item = &expressions->items[expressions->count++];
    item->form = expression.form;
    expression.label = item->label = strdup(expression.label);
    if (item->label == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    if (item->form != EXPRESSION_FIELD && item->form != EXPRESSION_MEMBER) {
        return statement_prepare_scalar(&item->statement, database, ctx, &expression);
    }
    int field = record_fields_add(database->fields, FIELD_OF_VALUE, expression.text,
                                  item->form == EXPRESSION_MEMBER);
    item->statement.field = field;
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
    expressions->database.trial = count > 0 && list->trial;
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

/* A field alone needs no SQLite. */
static leat_status get_field(struct database *database, const struct compiled *item,
                             leat_bytes *result)
{
    leat_context *ctx = database->row.ctx;
    const struct leat_json_pick *pick = NULL;
    const char *wrong = record_table_field(database, item->statement.field, &pick);
    if (wrong != NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s: %s", item->label, wrong);
    }
    if (pick == NULL) {
        return LEAT_OK;
    }
    leat_bytes text = pick->value.text;
    if (item->form == EXPRESSION_KEY) {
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

static leat_status read_row(struct compiled *item, leat_context *ctx, leat_bytes *result)
{
    struct statement *statement = &item->statement;
    if (item->form == EXPRESSION_TRUTH) {
        *result = (leat_bytes){"1", 1};
        return LEAT_OK;
    }
    sqlite3_value *value = sqlite3_column_value(statement->compiled, 0);
    if (sqlite3_value_type(value) == SQLITE_NULL) {
        return LEAT_OK;
    }
    if (item->form == EXPRESSION_KEY) {
        leat_bytes key;
        leat_status status = statement_read_key(statement, ctx, 0, &key);
        *result = scratch_copy(ctx, key.data, key.size);
        return status;
    }
    if (item->form == EXPRESSION_ITEM && sqlite3_value_type(value) == SQLITE_FLOAT) {
        leat_bytes digits;
        leat_status status = statement_read_key(statement, ctx, 0, &digits);
        if (status != LEAT_OK) {
            return status;
        }
    }
    statement->json.size = 0;
    const char *wrong = json_text_add_result(&statement->json, value);
    if (wrong != NULL) {
        *result = (leat_bytes){"", 0};
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s: the result is %s, which JSON cannot hold",
                         item->label, wrong);
    }
    if (statement->json.failed) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    *result = scratch_copy(ctx, statement->json.data, statement->json.size);
    return LEAT_OK;
}

/* Returns whether the shortcut has the answer. */
static bool take_shortcut(struct database *database, struct compiled *item, leat_bytes *result)
{
    const struct shortcut *shortcut = item->statement.shortcut;
    if (item->form == EXPRESSION_TRUTH) {
        int64_t truth;
        bool known = shortcut_compute(shortcut, database, &truth) >= SHORTCUT_NULL;
        *result = known && truth != 0 ? (leat_bytes){"1", 1} : (leat_bytes){0};
        return known;
    }
    if (item->form == EXPRESSION_KEY) {
        return shortcut_compute_bytes(shortcut, database, result);
    }
    struct json_text *json = &item->statement.json;
    json->size = 0;
    bool known = shortcut_compute_json(shortcut, database, json) && !json->failed;
    if (known && json->size > 0) {
        *result = scratch_copy(database->row.ctx, json->data, json->size);
    }
    return known;
}

leat_status expressions_get(struct expressions *expressions, size_t index, leat_bytes *result)
{
    struct database *database = &expressions->database;
    struct compiled *item = &expressions->items[index];
    leat_context *ctx = database->row.ctx;
    *result = (leat_bytes){0};
    record_fields_observe(database->fields, ctx, database->row.record, index);
    if (item->statement.field >= 0) {
        return get_field(database, item, result);
    }
    if (take_shortcut(database, item, result)) {
        return LEAT_OK;
    }
    leat_status status = statement_next(&item->statement, ctx);
    if (status == LEAT_OK) {
        status = read_row(item, ctx, result);
    }
    statement_reset(&item->statement);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status expressions_field(struct expressions *expressions, size_t index,
                              const leat_json_field **field)
{
    static const leat_json_field absent = {.kind = LEAT_JSON_ABSENT};
    struct database *database = &expressions->database;
    const struct leat_json_pick *pick = NULL;
    const char *wrong =
        record_fields_read(database->fields, expressions->items[index].statement.field,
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

unsigned expressions_uses(const struct expressions *expressions, size_t index)
{
    return expressions->items[index].statement.uses;
}

bool expressions_read_key_only(const struct expressions *expressions, size_t index)
{
    const struct statement *statement = &expressions->items[index].statement;
    return statement->plain != NULL && (statement->uses & USES_MORE_THAN_KEY) == 0;
}

/* The text as a SELECT with a name for each path, or NULL if it is not one item without parameters.
 * Free it with sqlite3_free. */
static char *syntax_probe(const char *text)
{
    struct token *tokens = tokens_read(text);
    sqlite3_str *probe = sqlite3_str_new(NULL);
    bool valid = tokens != NULL && expressions_item_size(text) == strlen(text);
    int depth = 0;
    sqlite3_str_appendall(probe, "SELECT CASE WHEN ");
    for (size_t i = 1; valid && tokens[i].kind != TOKEN_END; i++) {
        const struct token *token = &tokens[i];
        depth += token_is(token, "(") - token_is(token, ")");
        valid = depth >= 0 && token->kind != TOKEN_PARAMETER && !token_is(token, ";");
        if (token->kind == TOKEN_PATH) {
            sqlite3_str_appendall(probe, " path ");
        } else {
            sqlite3_str_append(probe, token->at, (int)(token[1].at - token->at));
        }
    }
    sqlite3_str_appendall(probe, "\nTHEN 1 END");
    free(tokens);
    if (!valid) {
        sqlite3_str_reset(probe);
    }
    return sqlite3_str_finish(probe);
}

bool expressions_is_sql(const char *text)
{
    char *probe = syntax_probe(text);
    sqlite3 *connection = NULL;
    sqlite3_stmt *compiled = NULL;
    bool is_sql = probe != NULL && sqlite3_open(":memory:", &connection) == SQLITE_OK;
    if (is_sql && sqlite3_prepare_v2(connection, probe, -1, &compiled, NULL) != SQLITE_OK) {
        const char *what = sqlite3_errmsg(connection);
        is_sql = strncmp(what, "near ", strlen("near ")) != 0 &&
                 strncmp(what, "unrecognized token", strlen("unrecognized token")) != 0 &&
                 strcmp(what, "incomplete input") != 0;
    }
    (void)sqlite3_finalize(compiled);
    (void)sqlite3_close(connection);
    sqlite3_free(probe);
    return is_sql;
}

size_t expressions_item_size(const char *text)
{
    struct token *tokens = tokens_read(text);
    size_t size = strlen(text);
    for (size_t i = 1; tokens != NULL && tokens[i].kind != TOKEN_END; i++) {
        if (tokens[i].bracket == NULL && token_is(&tokens[i], ",")) {
            size = (size_t)(tokens[i].at - text);
            break;
        }
    }
    free(tokens);
    return size;
}
