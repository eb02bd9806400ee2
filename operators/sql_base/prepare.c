/* SPDX-License-Identifier: Apache-2.0 */
/* Prepares statements. statement.c runs them. */
#include "columns.h"
#include "record/extensions/notes.h"
#include "shortcut.h"
#include "statement.h"

#include <stdlib.h>
#include <string.h>

/* What SQLite lets pass, and the authorizer is not asked about. */
static leat_status check_tokens(const struct draft *draft)
{
    bool ended = false, begun = false;
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        if (token_is(token, ";")) {
            ended = begun;
        } else if (ended) {
            return mistake_at(draft, NULL, "something stands behind the statement",
                              "expected one SELECT");
        } else if (token->kind == TOKEN_PARAMETER) {
            return mistake_at(draft, token, "a parameter (\"%s\") has no value here",
                              "a field of that name is value.\"%.*s\"", token->size, token->at);
        } else if (token_is_one_of(token, "'localtime' 'utc'")) {
            return mistake_at(draft, token,
                              "'localtime' and 'utc' follow the time zone of the machine",
                              "a field of that name is '$.utc'");
        } else {
            begun = true;
        }
    }
    return LEAT_OK;
}

/* Else the text could close the frame around it, and bring its own FROM or UNION. */
static leat_status check_frame(const struct draft *draft, enum draft_kind kind)
{
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        bool outside =
            token->bracket == NULL &&
            (kind != DRAFT_COLUMNS || token->clause != CLAUSE_COLUMNS || token_is(token, "select"));
        if (outside && token->at >= draft->begin && token->at < draft->end) {
            return mistake_at(draft, token, "near \"%s\": syntax error", "expected only %s",
                              kind == DRAFT_COLUMNS ? "result columns" : "one expression");
        }
    }
    return LEAT_OK;
}

static leat_status check_scalar(struct draft *draft)
{
    leat_status status = LEAT_OK;
    for (const struct token *start = draft->tokens + 1;
         status == LEAT_OK && start->kind != TOKEN_END; start++) {
        const struct token *end = start->starts_column ? token_column_end(start) : NULL;
        if (end == NULL || start->bracket != NULL || end == start + 1 || token_is(end - 1, "*")) {
            continue;
        }
        end -= token_is(end - 2, "as") ? 2 : 0;
        if (draft_prepare_condition(draft, start, end) != SQLITE_OK) {
            status = mistake_of_sqlite(draft, draft_failed_token(draft));
        }
    }
    return status;
}

/* A statement that SQLite takes as it stands, and whose columns are parts of a record, has no
 * fields and meets none of the rules that come with them. */
static leat_status resolve(struct draft *draft, enum draft_kind kind, sqlite3_stmt **compiled)
{
    bool has_columns = kind == DRAFT_SELECT || kind == DRAFT_COLUMNS;
    leat_status status = check_tokens(draft);
    if (status != LEAT_OK) {
        return status;
    }
    if (kind != DRAFT_COLUMNS && draft_prepare(draft, compiled) == SQLITE_OK) {
        if (sqlite3_column_count(*compiled) == 0 || sqlite3_stmt_isexplain(*compiled)) {
            return mistake_at(draft, NULL, "expected one SELECT", "%s", "");
        }
        if (!has_columns || columns_are_parts(*compiled)) {
            return LEAT_OK;
        }
    }
    (void)sqlite3_finalize(*compiled);
    *compiled = NULL;
    draft->has_members = has_columns;
    status = has_columns ? columns_check_sorting(draft, false) : LEAT_OK;
    if (status == LEAT_OK) {
        status = names_resolve(draft);
    }
    if (status == LEAT_OK && draft_prepare(draft, compiled) != SQLITE_OK) {
        return mistake_of_sqlite(draft, draft_failed_token(draft));
    }
    if (status == LEAT_OK && sqlite3_stmt_isexplain(*compiled)) {
        return mistake_at(draft, NULL, "expected one SELECT", "%s", "");
    }
    return status;
}

static leat_status place_columns(struct statement *statement, struct draft *draft,
                                 sqlite3_stmt *compiled)
{
    statement->column_count = sqlite3_column_count(compiled);
    statement->columns = calloc((size_t)statement->column_count, sizeof *statement->columns);
    if (statement->columns == NULL) {
        return leat_fail(draft->ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = columns_read(draft, compiled, statement->columns);
    for (int i = 0; status == LEAT_OK && i < statement->column_count; i++) {
        enum column_role role = statement->columns[i].role;
        statement->key = role == COLUMN_KEY ? i : statement->key;
        statement->value = role == COLUMN_VALUE ? i : statement->value;
        statement->timestamp = role == COLUMN_TIMESTAMP ? i : statement->timestamp;
        statement->header_count += role == COLUMN_HEADER;
        statement->member_count += role == COLUMN_MEMBER;
    }
    return status;
}

/* Of the columns that an expression can be, only those of `record` itself have a declared type. */
static bool has_type(const struct statement *statement, int column, const char *type)
{
    const char *declared = sqlite3_column_decltype(statement->plain, column);
    return declared != NULL && sqlite3_stricmp(declared, type) == 0;
}

static leat_status compile(struct statement *statement, struct draft *draft)
{
    if (!draft->database->trial && !watches_add(draft)) {
        return leat_fail(draft->ctx, LEAT_ERR_FATAL, "out of memory");
    }
    draft->final = true;
    draft->database->uses = 0;
    if (draft_prepare(draft, &statement->plain) != SQLITE_OK) {
        return mistake_of_sqlite(draft, draft_failed_token(draft));
    }
    statement->compiled = statement->plain;
    statement->applies_paths = escapes_concern(draft->tokens);
    statement->uses = draft->database->uses;
    if ((statement->uses & USES_POSITION) != 0) {
        leat_declare_reads_position(draft->ctx);
    }
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        if (token_is_one_of(token, "'now' current_time current_timestamp")) {
            statement->uses |= USES_MORE_THAN_KEY;
        }
    }
    statement->names_key =
        statement->key >= 0 && (statement->columns[statement->key].token != NULL ||
                                !has_type(statement, statement->key, "BLOB"));
    return gaps_add_statement(statement, draft)
               ? LEAT_OK
               : leat_fail(draft->ctx, LEAT_ERR_FATAL, "out of memory");
}

/* The tokens of an expression's frame are SELECT, "(" and ")". */
static int field_alone(const struct draft *draft)
{
    const struct token *token = draft->tokens + 3;
    return token[1].at >= draft->end ? draft_mark(draft, token)->field : -1;
}

/* The condition of `SELECT ... FROM record WHERE ...`, if there is no row unless it is true. */
static const struct token *find_filter(struct draft *draft)
{
    const struct token *start = draft->tokens + 2, *end = start;
    if (!token_is(start - 1, "select")) {
        return NULL;
    }
    for (; end->kind != TOKEN_END && (end->bracket != NULL || !token_is(end, "from")); end++) {
        if (token_is(end, "select")) {
            return NULL;
        }
    }
    if (end->kind == TOKEN_END || !token_is(end + 1, "record") || !token_is(end + 2, "where")) {
        return NULL;
    }
    /* An aggregate function gives a row in any case. SQLite refuses one in a condition. */
    for (const struct token *behind; start < end; start = behind + 1) {
        behind = token_column_end(start);
        const struct token *last = behind - (token_is(behind - 2, "as") ? 2 : 0);
        if (last > start + 1 && !token_is(last - 1, "*") &&
            draft_prepare_condition(draft, start, last) != SQLITE_OK) {
            return NULL;
        }
    }
    return end + 3;
}

/* The first token of what the statement's shortcut computes, or NULL. */
static const struct token *find_shortcut(struct draft *draft, enum draft_kind kind)
{
    if (kind == DRAFT_SELECT || kind == DRAFT_COLUMNS) {
        return find_filter(draft);
    }
    const struct token *token = draft->tokens + 1;
    while (token->at < draft->begin) {
        token++;
    }
    return token;
}

/* `scalar` refuses aggregate functions. */
static leat_status prepare(struct statement *statement, struct database *database,
                           leat_context *ctx, const char *text, enum draft_kind kind, bool scalar)
{
    bool has_columns = kind == DRAFT_SELECT || kind == DRAFT_COLUMNS;
    struct draft draft;
    sqlite3_stmt *resolved = NULL;
    statement->database = database;
    statement->key = statement->value = statement->timestamp = statement->field = -1;
    leat_status status = draft_open(&draft, database, ctx, statement->name, text, kind);
    if (status == LEAT_OK && scalar) {
        status = check_frame(&draft, kind);
    }
    if (status == LEAT_OK) {
        status = resolve(&draft, kind, &resolved);
    }
    if (status == LEAT_OK && has_columns) {
        status = place_columns(statement, &draft, resolved);
    }
    if (status == LEAT_OK && scalar) {
        status = check_scalar(&draft);
    }
    if (status == LEAT_OK) {
        statement->field = kind == DRAFT_EXPRESSION ? field_alone(&draft) : -1;
        const struct token *start = find_shortcut(&draft, kind);
        statement->shortcut = start == NULL ? NULL : shortcut_compile(&draft, start);
        statement->has_plain_row = has_columns && plain_row_compile(statement, &draft);
        status = compile(statement, &draft);
    }
    (void)sqlite3_finalize(resolved);
    draft_close(&draft);
    return status;
}

leat_status statement_prepare_text(struct statement *statement, struct database *database,
                                   leat_context *ctx, const char *label, const char *sql)
{
    *statement = (struct statement){.name = label};
    return prepare(statement, database, ctx, sql, DRAFT_SELECT, false);
}

leat_status statement_prepare(struct statement *statement, struct database *database,
                              leat_context *ctx, const char *name)
{
    return statement_prepare_text(statement, database, ctx, name, leat_param_string(ctx, name));
}

leat_status statement_prepare_expression(struct statement *statement, struct database *database,
                                         leat_context *ctx, const char *name)
{
    *statement = (struct statement){.name = name};
    return prepare(statement, database, ctx, leat_param_string(ctx, name), DRAFT_EXPRESSION, false);
}

leat_status statement_prepare_columns(struct statement *statement, struct database *database,
                                      leat_context *ctx, const char *label, const char *columns)
{
    *statement = (struct statement){.name = label};
    return prepare(statement, database, ctx, columns, DRAFT_COLUMNS, true);
}

leat_status statement_prepare_scalar(struct statement *statement, struct database *database,
                                     leat_context *ctx, const struct expression *expression)
{
    *statement = (struct statement){.name = expression->label};
    return prepare(statement, database, ctx, expression->text,
                   expression->form == EXPRESSION_TRUTH ? DRAFT_CONDITION : DRAFT_EXPRESSION, true);
}

void statement_finish(struct statement *statement)
{
    if (statement->unescaping != statement->plain) {
        (void)sqlite3_finalize(statement->unescaping);
    }
    (void)sqlite3_finalize(statement->plain);
    columns_free(statement->columns, statement->column_count);
    free(statement->json.data);
    free(statement->shortcut);
    free(statement->inputs);
    gaps_free_paths(statement->paths);
    sqlite3_free(statement->literals);
}

bool statement_assigns_time(const struct statement *statement)
{
    return statement->timestamp >= 0 && !has_type(statement, statement->timestamp, "INTEGER");
}
