/* SPDX-License-Identifier: Apache-2.0 */
#include "draft.h"

#include <stdlib.h>
#include <string.h>

#define ROW_IDS "oid rowid"

struct mark *draft_mark(const struct draft *draft, const struct token *token)
{
    return &draft->marks[token - draft->tokens];
}

leat_status draft_open(struct draft *draft, struct database *database, leat_context *ctx,
                       const char *label, const char *text, enum draft_kind kind)
{
    /* The new line ends a comment. */
    static const char *const frames[][2] = {
        [DRAFT_SELECT] = {"", ""},
        [DRAFT_COLUMNS] = {"SELECT ", "\nFROM record"},
        [DRAFT_EXPRESSION] = {"SELECT (", "\n) FROM record"},
        [DRAFT_CONDITION] = {"SELECT 1 FROM record WHERE (", "\n)"},
    };
    *draft = (struct draft){.database = database, .ctx = ctx, .label = label};
    draft->text = sqlite3_mprintf("%s%s%s", frames[kind][0], text, frames[kind][1]);
    draft->tokens = draft->text == NULL ? NULL : tokens_read(draft->text);
    draft->marks =
        draft->tokens == NULL ? NULL : calloc(strlen(draft->text) + 2, sizeof *draft->marks);
    if (draft->marks == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    draft->begin = draft->text + strlen(frames[kind][0]);
    draft->end = draft->begin + strlen(text);
    draft->marks[0].field = -1;
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        draft_mark(draft, token)->field = draft_mark(draft, token + 1)->field = -1;
        draft->renames_row_ids = draft->renames_row_ids || token_is_one_of(token, ROW_IDS);
    }
    return LEAT_OK;
}

void draft_close(struct draft *draft)
{
    sqlite3_free(draft->text);
    free(draft->tokens);
    free(draft->marks);
}

bool draft_is_field_alone(const struct draft *draft, const struct token *token)
{
    return token->starts_column && draft_mark(draft, token)->field >= 0 &&
           (token_column_end(token) == token + 1 || token_is(token + 1, "as"));
}

/* ---- Writing ---- */

static void write_name(const struct draft *draft, sqlite3_str *text, struct step name)
{
    char *plain = step_name(name);
    bool renamed = draft->renames_row_ids && step_is_one_of(name, ROW_IDS);
    sqlite3_str_appendf(text, "\"%w%s\"", plain, renamed ? " " : "");
    free(plain);
}

/* A column would lend its affinity to a comparison, which ->> does not, and the plus takes it away.
 * Only the final text has it, since a syntax error could go unnoticed with it. */
static void write_field(const struct draft *draft, sqlite3_str *text, const struct token *token)
{
    const struct mark *mark = draft_mark(draft, token);
    sqlite3_str_appendf(text, draft->final ? " (+\"%s%d\") " : " \"%s%d\" ",
                        mark->as_bytes ? BYTES_COLUMN : FIELD_COLUMN, mark->field);
    if (!token->starts_column || token_column_end(token) != token + 1) {
        return;
    }
    if (token->bracket == NULL) {
        sqlite3_str_appendf(text, "AS \"" MEMBER_COLUMN "%d\" ", (int)(token - draft->tokens));
    } else {
        sqlite3_str_appendall(text, "AS ");
        write_name(draft, text, token_last_step(token));
    }
}

/* Under its own name a member would hide the field of that name from WHERE. */
static bool names_member(const struct draft *draft, const struct token *token)
{
    return draft->has_members && token->bracket == NULL && token->clause == CLAUSE_COLUMNS &&
           token_is(token - 1, "as") &&
           (token->kind == TOKEN_NAME || token->kind == TOKEN_STRING) &&
           !step_is_one_of(token_first_step(token), "key value timestamp");
}

/* For each record SQLite would build an index of a constant list, which takes six times as long as
 * all else. With one item that is not constant it compares with each. */
static bool begins_constant_list(const struct token *token)
{
    const struct token *open = token->bracket;
    if (open == NULL || !token_is(open - 1, "in") || !token_is(token + 1, ",")) {
        return false;
    }
    return (token->kind == TOKEN_STRING || token->kind == TOKEN_NUMBER) &&
           (token == open + 1 || (token == open + 2 && token_is(token - 1, "-")));
}

static void write_token(const struct draft *draft, sqlite3_str *text, const struct token *token)
{
    const struct mark *mark = draft_mark(draft, token);
    bool is_name = token->kind == TOKEN_NAME || token->kind == TOKEN_PATH;
    struct step last = token_last_step(token);
    if (mark->as_null) {
        sqlite3_str_appendall(text, " NULL ");
    } else if (mark->field >= 0) {
        write_field(draft, text, token);
    } else if (names_member(draft, token)) {
        sqlite3_str_appendf(text, " \"" MEMBER_COLUMN "%d\" ", (int)(token - draft->tokens));
    } else if (is_name && draft->renames_row_ids && step_is_one_of(last, ROW_IDS)) {
        sqlite3_str_append(text, token->at, (int)(last.at - token->at) - (last.quote != 0));
        write_name(draft, text, last);
    } else if (draft->final && token_is(token, "-") && begins_constant_list(token + 1)) {
        sqlite3_str_appendall(text, "ifnull(-");
    } else if (draft->final && begins_constant_list(token)) {
        sqlite3_str_appendf(text, "%s%.*s, leat_varying())",
                            token == token->bracket + 1 ? "ifnull(" : "", token->size, token->at);
    } else {
        sqlite3_str_append(text, token->at, token->size);
    }
}

/* Writes the tokens from `start` to before `end`, or to the last if that is NULL. */
static void write_tokens(struct draft *draft, sqlite3_str *text, const struct token *start,
                         const struct token *end)
{
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        struct mark *mark = draft_mark(draft, token);
        mark->offset = -1;
        if (token >= start && (end == NULL || token < end)) {
            const char *behind = token->at + token->size;
            mark->offset = sqlite3_str_length(text);
            write_token(draft, text, token);
            sqlite3_str_append(text, behind, (int)(token[1].at - behind));
        }
    }
}

static int prepare(struct draft *draft, sqlite3_str *text, sqlite3_stmt **compiled)
{
    sqlite3_stmt *made = NULL;
    char *sql = sqlite3_str_finish(text);
    int code = sql == NULL ? SQLITE_NOMEM
                           : sqlite3_prepare_v3(draft->database->connection, sql, -1,
                                                SQLITE_PREPARE_PERSISTENT, &made, NULL);
    sqlite3_free(sql);
    if (compiled != NULL) {
        *compiled = made;
    } else {
        (void)sqlite3_finalize(made);
    }
    return code;
}

int draft_prepare(struct draft *draft, sqlite3_stmt **compiled)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    sqlite3_str_appendchar(text, 1, ' '); /* An empty text would look like a lack of memory. */
    write_tokens(draft, text, draft->tokens + 1, NULL);
    return prepare(draft, text, compiled);
}

int draft_prepare_condition(struct draft *draft, const struct token *start, const struct token *end)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    sqlite3_str_appendall(text, "SELECT 1 FROM record WHERE (");
    write_tokens(draft, text, start, end);
    sqlite3_str_appendall(text, "\n)");
    return prepare(draft, text, NULL);
}

const struct token *draft_failed_token(const struct draft *draft)
{
    int offset = sqlite3_error_offset(draft->database->connection);
    const struct token *found = NULL;
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        int start = draft_mark(draft, token)->offset;
        if (start >= 0 && start <= offset) {
            found = token;
        }
    }
    return found;
}
