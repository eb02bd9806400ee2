/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the names of a draft that are fields. */
#include "draft.h"
#include "json_text.h"

#include <stdlib.h>
#include <string.h>

#define UNKNOWN "no such column"

/* ---- Tables ---- */

static bool is_table(const struct token *token)
{
    return token->kind == TOKEN_NAME && token->clause == CLAUSE_FROM &&
           (token_is(token - 1, "as") ||
            !token_is_one_of(token, "from as join natural left right full inner outer cross "
                                    "using indexed by not"));
}

bool names_is_table(const struct draft *draft, struct step step)
{
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        struct step name = token_first_step(token);
        if (is_table(token) && name.size == step.size &&
            sqlite3_strnicmp(name.at, step.at, step.size) == 0) {
            return true;
        }
    }
    return false;
}

static bool selects_from(const struct token *select, const char *tables)
{
    for (const struct token *token = select; token->kind != TOKEN_END; token++) {
        if (token->select == select && is_table(token) && !token_is(token - 1, "as") &&
            step_is_one_of(token_first_step(token), tables)) {
            return true;
        }
    }
    return false;
}

/* SQLite would read the column of json_each without a word, where a field is meant as likely. */
static bool is_column_beside_record(const struct token *token)
{
    if (token->kind != TOKEN_NAME || token->clause == CLAUSE_FROM || token_is(token - 1, "as") ||
        token_is(token + 1, "(") || !step_is_one_of(token_first_step(token), EACH_COLUMNS)) {
        return false;
    }
    const struct token *select = token->select;
    while (select != NULL && !selects_from(select, "json_each json_tree")) {
        select = select->bracket == NULL ? NULL : select->bracket->select;
    }
    return select != NULL && selects_from(select, "record");
}

/* ---- Fields ---- */

static void append_step(struct json_text *path, struct step step)
{
    if (step.is_index) {
        json_text_add(path, step.at - 1, (size_t)step.size + 2);
        return;
    }
    char *name = step_name(step);
    path->failed = path->failed || name == NULL;
    if (path->size > 0) {
        json_text_add(path, ".", 1);
    }
    if (name != NULL && name[0] != 0 && name[0] != '$' && strpbrk(name, ".[\"") == NULL) {
        json_text_add(path, name, strlen(name));
    } else if (name != NULL) {
        json_text_add_string(path, (leat_bytes){name, strlen(name)});
    }
    free(name);
}

/* Writes the token as a path of the record library, and returns the column that it reads. */
static enum field_source read_path(const struct draft *draft, const struct token *token,
                                   struct json_text *path)
{
    static const char *const columns[] = {"value $", "key", "state", "before"};
    enum field_source source = FIELD_OF_VALUE;
    const char *at = NULL;
    struct step step = token_first_step(token);
    for (int i = 0; token->kind == TOKEN_PATH && i < (draft->database->keyed ? 4 : 2); i++) {
        if (step_is_one_of(step, columns[i])) {
            source = (enum field_source)i;
            (void)token_step(token, &at, &step);
            break;
        }
    }
    while (token_step(token, &at, &step)) {
        append_step(path, step);
    }
    json_text_add(path, "", 1);
    return source;
}

static leat_status mark_field(struct draft *draft, const struct token *token)
{
    struct record_fields *fields = draft->database->fields;
    struct json_text path = {0};
    enum field_source source = read_path(draft, token, &path);
    int field = path.failed ? FIELD_NO_MEMORY : record_fields_add(fields, source, path.data, false);
    if (field >= 0 && source <= FIELD_OF_KEY && !record_fields_expect(fields, source, path.data)) {
        field = FIELD_NO_MEMORY;
    }
    free(path.data);
    if (field == FIELD_NO_MEMORY || !database_declare_field(draft->database, field)) {
        return leat_fail(draft->ctx, LEAT_ERR_FATAL, "out of memory");
    }
    if (field == FIELD_TOO_MANY) {
        return mistake_at(draft, token, "%s is one field too many",
                          "a node names at most %d; read the others with ->>", FIELD_LIMIT);
    }
    if (draft->database->state_alone && source != FIELD_OF_KEY && source != FIELD_OF_STATE) {
        return mistake_at(draft, token, "%s is no field of key or state",
                          "only these two can be read here");
    }
    draft_mark(draft, token)->field = field;
    draft->has_fields = true;
    return LEAT_OK;
}

/* Of a path SQLite parses only `table.column`, also behind `main.`. */
static leat_status mark_path(struct draft *draft, const struct token *token)
{
    const char *at = NULL;
    struct step step;
    (void)token_step(token, &at, &step);
    if (step_is_one_of(step, "main")) {
        (void)token_step(token, &at, &step);
    }
    if (!names_is_table(draft, step)) {
        return mark_field(draft, token);
    }
    bool is_column =
        token_step(token, &at, &step) && !step.is_index && at == token->at + token->size;
    return is_column ? LEAT_OK : mistake_table_before_field(draft, token);
}

/* ---- Names that SQLite does not know ---- */

static bool lacks_column(const struct draft *draft)
{
    return strncmp(sqlite3_errmsg(draft->database->connection), UNKNOWN, strlen(UNKNOWN)) == 0;
}

static bool may_be_in_message(const struct draft *draft, const struct token *token,
                              const char *message)
{
    struct step name = token_last_step(token);
    const char *names = message + strlen(UNKNOWN);
    return token->clause == CLAUSE_ON && (token->kind == TOKEN_NAME || token->kind == TOKEN_PATH) &&
           draft_mark(draft, token)->field < 0 && !token_is(token + 1, "(") &&
           (token->kind == TOKEN_PATH ||
            !token_is_one_of(token, "on and or not is in as case when "
                                    "then else null between escape")) &&
           memmem(names, strlen(names), name.at, (size_t)name.size) != NULL;
}

/* In ON SQLite gives no offset. The unknown name is one without which the error is another. */
static const struct token *find_in_on(struct draft *draft)
{
    char *message = sqlite3_mprintf("%s", sqlite3_errmsg(draft->database->connection));
    const struct token *found = NULL, *token = draft->tokens + 1;
    for (; message != NULL && found == NULL && token->kind != TOKEN_END; token++) {
        if (!may_be_in_message(draft, token, message)) {
            continue;
        }
        draft_mark(draft, token)->as_null = true;
        int code = draft_prepare(draft, NULL);
        const char *now = sqlite3_errmsg(draft->database->connection);
        if (code != SQLITE_OK && strstr(now, "syntax error") != NULL) {
            draft_mark(draft, token)->as_null = false;
        } else if (code == SQLITE_OK || strcmp(now, message) != 0 ||
                   draft_failed_token(draft) != NULL) {
            found = token;
        }
    }
    while (--token > draft->tokens) {
        draft_mark(draft, token)->as_null = false;
    }
    sqlite3_free(message);
    (void)draft_prepare(draft, NULL); /* This brings the error back. */
    return found;
}

/* What is in double quotes, or looks like a list, is more likely meant as a text. */
static bool may_be_field(const struct draft *draft, const struct token *token)
{
    if (token == NULL || token->kind != TOKEN_NAME || draft_mark(draft, token)->field >= 0) {
        return false;
    }
    struct step name = token_first_step(token);
    bool is_list = name.quote == ']' && (strchr("]-0123456789", *name.at) != NULL ||
                                         strcspn(name.at, "'\",") < (size_t)name.size);
    return name.quote != '"' && !is_list;
}

leat_status names_resolve(struct draft *draft)
{
    leat_status status = LEAT_OK;
    const struct token *token = draft->tokens + 1;
    for (; status == LEAT_OK && token->kind != TOKEN_END; token++) {
        if (token->kind == TOKEN_PATH && token_is(token - 1, "as")) {
            status = mistake_at(draft, token, "%s is no name", "write it in double quotes");
        } else if (token->kind == TOKEN_PATH && token->clause != CLAUSE_FROM) {
            status = mark_path(draft, token);
        } else if (is_column_beside_record(token)) {
            struct step name = token_first_step(token);
            status = mistake_at(draft, token, "%s is a column of json_each",
                                "write value.%.*s for the field, or the name of the table in front "
                                "for the column",
                                name.size, name.at);
        }
    }
    while (status == LEAT_OK && draft_prepare(draft, NULL) != SQLITE_OK) {
        token = draft_failed_token(draft);
        if (token == NULL && lacks_column(draft)) {
            token = find_in_on(draft);
        }
        status = lacks_column(draft) && may_be_field(draft, token)
                     ? mark_field(draft, token)
                     : mistake_of_sqlite(draft, token);
    }
    return status;
}
