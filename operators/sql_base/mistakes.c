/* SPDX-License-Identifier: Apache-2.0 */
/* Refusals of a draft, which quote what the user wrote and never what it became. */
#include "draft.h"

#include <stdlib.h>
#include <string.h>

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* A token of the frame around the user's text has no place. */
static void append_place(const struct draft *draft, sqlite3_str *text, const struct token *token)
{
    if (token == NULL || token->at < draft->begin || token->at >= draft->end) {
        return;
    }
    int line = 1, column = 1;
    for (const char *at = draft->begin; at < token->at; at++) {
        column = *at == '\n' ? 1 : column + ((*at & 0xc0) != 0x80);
        line += *at == '\n';
    }
    sqlite3_str_appendf(text, ", at line %d, column %d", line, column);
}

leat_status mistake_at(const struct draft *draft, const struct token *token, const char *what,
                       const char *format, ...)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    const char *gap = token == NULL ? NULL : strstr(what, "%s");
    if (gap == NULL) {
        sqlite3_str_appendall(text, what);
    } else {
        sqlite3_str_appendf(text, "%.*s%.*s%s", (int)(gap - what), what, token->size, token->at,
                            gap + 2);
    }
    append_place(draft, text, token);
    va_list arguments;
    va_start(arguments, format);
    char *cure = sqlite3_vmprintf(format, arguments);
    va_end(arguments);
    if (cure != NULL && cure[0] != 0) {
        sqlite3_str_appendf(text, "; %s", cure);
    }
    sqlite3_free(cure);
    char *message = sqlite3_str_finish(text);
    for (char *at = message; at != NULL && (at = strpbrk(at, "\r\n")) != NULL;) {
        *at = ' ';
    }
    leat_status status = leat_fail(draft->ctx, LEAT_ERR_FATAL, "%s: %s", draft->label,
                                   message == NULL ? "out of memory" : message);
    sqlite3_free(message);
    return status;
}

/* "the most similar name is ...", or "". Free it with sqlite3_free. */
static char *nearest_name(const struct draft *draft, const struct token *token, bool function)
{
    char *name = step_name(token_last_step(token));
    char *nearest = name == NULL ? NULL : database_nearest(draft->database, name, function);
    free(name);
    return nearest == NULL ? sqlite3_mprintf("")
                           : sqlite3_mprintf("the most similar name is %z", nearest);
}

leat_status mistake_table_before_field(const struct draft *draft, const struct token *path)
{
    const char *rest = NULL, *end = path->at + path->size;
    struct step step;
    (void)token_step(path, &rest, &step);
    int table_size = (int)(rest - path->at);
    const char *second = rest;
    (void)token_step(path, &second, &step);
    bool names_column = second < end && step_is_one_of(step, "value key");
    const char *column = names_column && step_is_one_of(step, "key") ? "key" : "value";
    rest = names_column ? second : rest;
    bool is_one_name = !names_column && second == end && !step.is_index && step.quote == 0;
    char *nearest = is_one_name ? nearest_name(draft, path, false) : NULL;
    leat_status status = mistake_at(
        draft, path, "no such column: %s",
        "%s%sa field does not stand behind the name of a table; write %.*s.%s->>'%s%.*s'", nearest,
        nearest != NULL && nearest[0] != 0 ? "; " : "", table_size, path->at, column,
        is_one_name ? "" : "$", is_one_name ? step.size : (int)(end - rest),
        is_one_name ? step.at : rest);
    sqlite3_free(nearest);
    return status;
}

static leat_status refuse_unknown_column(const struct draft *draft, const struct token *token)
{
    if (draft_mark(draft, token)->field >= 0) {
        return mistake_at(draft, token, "no such column: %s",
                          "a field needs record itself in the FROM of its query; select it there, "
                          "or read a column of a subquery with ->>");
    }
    if (token->kind == TOKEN_PATH) {
        return mistake_table_before_field(draft, token);
    }
    struct step name = token_first_step(token);
    char *nearest = nearest_name(draft, token, false);
    const char *separator = nearest != NULL && nearest[0] != 0 ? "; " : "";
    leat_status status =
        name.quote == ']'
            ? mistake_at(draft, token, "no such column: %s", "a list is written (a, b) behind IN")
            : mistake_at(draft, token, "no such column: %s",
                         "%s%sa text is written '%.*s', and a field value.%.*s", nearest, separator,
                         name.size, name.at, token->size, token->at);
    sqlite3_free(nearest);
    return status;
}

static bool is_plain_word(const struct token *token)
{
    return token->kind == TOKEN_NAME && token_first_step(token).quote == 0 &&
           sqlite3_keyword_check(token->at, token->size) == 0;
}

static leat_status refuse_syntax(const struct draft *draft, const struct token *token)
{
    if (token->at >= draft->end) {
        return mistake_at(draft, NULL, "incomplete input", "%s", "");
    }
    /* SQLite may notice a keyword in the place of a name only at the next token. */
    const struct token *word = token[-1].at >= draft->begin && token[-1].kind == TOKEN_NAME &&
                                       token_is_one_of(token - 1, "order group limit case values")
                                   ? token - 1
                                   : token;
    if (word->kind == TOKEN_NAME && !token_is(word - 1, "as") &&
        sqlite3_keyword_check(word->at, word->size) != 0) {
        return mistake_at(draft, token, "near \"%s\": syntax error",
                          "if %.*s is a field, write value.%.*s", word->size, word->at, word->size,
                          word->at);
    }
    const struct token *before = token - 1;
    if (before->at >= draft->begin && is_plain_word(before) && is_plain_word(token) &&
        !token_is(before - 1, "as")) {
        return mistake_at(draft, token, "near \"%s\": syntax error",
                          "if a field has a blank in its name, write value.\"%.*s %.*s\"",
                          before->size, before->at, token->size, token->at);
    }
    bool is_alias = token_is(token - 1, "as") && token->kind != TOKEN_OTHER;
    return mistake_at(draft, token, "near \"%s\": syntax error", "%s",
                      is_alias ? "write this name in double quotes" : "");
}

/* Names the cure of the errors that people meet who know another SQL. */
static leat_status refuse_other(const struct draft *draft, const struct token *token,
                                const char *what)
{
    char *cure = NULL;
    if (token != NULL && begins_with(what, "no such function")) {
        cure = nearest_name(draft, token, true);
    } else if (token != NULL && begins_with(what, "ambiguous column name")) {
        what = "ambiguous column name: %s";
        cure = draft_mark(draft, token)->field >= 0
                   ? sqlite3_mprintf("a field needs record only once in FROM")
                   : sqlite3_mprintf("write the name of its table in front, or value.%.*s for a "
                                     "field of that name",
                                     token->size, token->at);
    } else if (begins_with(what, "no such table")) {
        cure = sqlite3_mprintf("the record is the table record, and a list in it json_each(FIELD)");
    } else if (begins_with(what, "misuse of aggregate") || begins_with(what, "misuse of window")) {
        cure = sqlite3_mprintf("SQL sees one record at a time; make it a column of the operator "
                               "aggregate, and use the name of that column");
    } else if (strcmp(what, "row value misused") == 0 && strcmp(draft->label, "by") == 0) {
        cure = sqlite3_mprintf("several expressions are a list, as in [\"a\", \"b\"]");
    } else if (strcmp(what, "not authorized") == 0) { /* It is a statement of another kind. */
        what = "expected one SELECT";
    }
    leat_status status = mistake_at(draft, token, what, "%s", cure);
    sqlite3_free(cure);
    return status;
}

/* SQLite's message, with the path in place of the hidden column that it names. */
static void copy_error(const struct draft *draft, char *to, size_t size)
{
    const char *what = sqlite3_errmsg(draft->database->connection);
    const char *hidden = strstr(what, FIELD_COLUMN);
    char *behind = NULL;
    long field = hidden == NULL ? -1 : strtol(hidden + strlen(FIELD_COLUMN), &behind, 10);
    const struct token *token = draft->tokens + 1;
    while (token->kind != TOKEN_END && (field < 0 || draft_mark(draft, token)->field != field)) {
        token++;
    }
    if (token->kind == TOKEN_END) {
        (void)snprintf(to, size, "%s", what);
    } else {
        (void)snprintf(to, size, "%.*s%.*s%s", (int)(hidden - what), what, token->size, token->at,
                       behind);
    }
}

leat_status mistake_of_sqlite(const struct draft *draft, const struct token *token)
{
    char what[512];
    copy_error(draft, what, sizeof what);
    if (token != NULL && begins_with(what, "no such column")) {
        return refuse_unknown_column(draft, token);
    }
    if (token != NULL && begins_with(what, "near ")) {
        return refuse_syntax(draft, token);
    }
    return refuse_other(draft, token, what);
}
