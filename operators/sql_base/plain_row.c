/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plain row: the one row of `SELECT ... FROM record [WHERE ...]`, made without SQLite. The
 * condition has a shortcut, and each column is a member or the key, and a field or an expression
 * with a shortcut. The row is the one that SQLite would give, or there is none.
 */
#include "columns.h"
#include "shortcut.h"
#include "statement.h"

static bool compile_column(const struct draft *draft, const struct token *start,
                           struct result_column *column)
{
    if (column->role != COLUMN_MEMBER && column->role != COLUMN_KEY) {
        return false;
    }
    if (draft_is_field_alone(draft, start)) {
        column->plain_field = draft_mark(draft, start)->field;
        return true;
    }
    column->shortcut = shortcut_compile_column(draft, start);
    return column->shortcut != NULL;
}

bool plain_row_compile(struct statement *statement, const struct draft *draft)
{
    const struct token *token = draft->tokens + 1;
    for (int i = 0; i < statement->column_count; i++) {
        if (!token_is(token, i == 0 ? "select" : ",") ||
            !compile_column(draft, token + 1, &statement->columns[i])) {
            return false;
        }
        token = token_column_end(token + 1);
    }
    return token_is(token, "from") && token_is(token + 1, "record") &&
           (token[2].kind == TOKEN_END || statement->shortcut != NULL);
}

static bool read_field(struct database *database, int field, const struct leat_json_pick **pick)
{
    return record_table_field(database, field, pick) == NULL &&
           (*pick == NULL || (*pick)->value.text.size < SHORTCUT_TEXT_LIMIT);
}

static bool read_key(struct database *database, const struct result_column *column, leat_bytes *key)
{
    const struct leat_json_pick *pick = NULL;
    if (column->shortcut != NULL) {
        return shortcut_compute_bytes(column->shortcut, database, key);
    }
    if (!read_field(database, column->plain_field, &pick)) {
        return false;
    }
    *key = pick == NULL ? (leat_bytes){0} : pick->value.text;
    return pick == NULL || !pick->value.escaped;
}

static bool add_member(struct database *database, const struct result_column *column,
                       struct json_text *json)
{
    const struct leat_json_pick *pick = NULL;
    json_text_add(json, column->before.data, column->before.size);
    size_t size = json->size;
    if (column->shortcut != NULL ? !shortcut_compute_json(column->shortcut, database, json)
                                 : !read_field(database, column->plain_field, &pick)) {
        return false;
    }
    if (pick != NULL) {
        json_text_add_field(json, pick);
    } else if (json->size == size) {
        json_text_add(json, "null", 4);
    }
    return true;
}

bool plain_row_make(struct statement *statement, leat_record *out)
{
    struct json_text *json = &statement->json;
    json->size = 0;
    for (int i = 0; i < statement->column_count; i++) {
        const struct result_column *column = &statement->columns[i];
        if (column->role == COLUMN_KEY ? !read_key(statement->database, column, &out->key)
                                       : !add_member(statement->database, column, json)) {
            return false;
        }
    }
    if (statement->member_count > 0) {
        json_text_add(json, "}", 1);
        out->value = (leat_bytes){json->data, json->size};
    }
    return !json->failed;
}
