/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SQLite before 3.45 compares the names in JSON byte for byte, so it misses one with escapes. For
 * a record with a backslash a variant of the statement runs, in which each text that a path is
 * applied to first goes through leat_names(). That function unescapes only the names which the
 * statement has in strings, so all else keeps its bytes.
 */
#include "database.h"
#include "record/json.h"
#include "tokens.h"

#include <stdlib.h>
#include <string.h>

/* ---- The function ---- */

static bool is_wanted(const char *literals, const char *name, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if ((unsigned char)name[i] < ' ' || name[i] == '"' || name[i] == '\\') {
            return false; /* JSON cannot hold it without an escape. */
        }
    }
    /* A statement doubles an apostrophe, so the name is looked for up to its first one. */
    const char *apostrophe = memchr(name, '\'', size);
    size = apostrophe == NULL ? size : (size_t)(apostrophe - name);
    return literals == NULL || memmem(literals, strlen(literals), name, size) != NULL;
}

static void call_names(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    const struct database *database = sqlite3_user_data(context);
    bool is_text = sqlite3_value_type(arguments[0]) == SQLITE_TEXT;
    const char *at = is_text ? (const char *)sqlite3_value_text(arguments[0]) : NULL;
    (void)count;
    if (at == NULL || strchr(at, '\\') == NULL) {
        sqlite3_result_value(context, arguments[0]);
        return;
    }
    const char *end = at + sqlite3_value_bytes(arguments[0]);
    char *made = sqlite3_malloc64((size_t)(end - at)), *to = made;
    if (made == NULL) {
        sqlite3_result_error_nomem(context);
        return;
    }
    for (size_t size = 0; at < end; at += size) {
        bool escaped = false;
        size = leat_json_string_size((leat_bytes){at, (size_t)(end - at)}, &escaped);
        if (size > 0 && escaped && at[size + strspn(at + size, " \t\r\n")] == ':') {
            size_t plain = leat_json_unescape((leat_bytes){at + 1, size - 2}, to + 1);
            if (is_wanted(database->mentions, to + 1, plain)) {
                to[0] = to[plain + 1] = '"';
                to += plain + 2;
                continue;
            }
        }
        if (size == 0) { /* A malformed string ends the search, and SQLite judges the text. */
            size = *at == '"' ? (size_t)(end - at) : 1;
        }
        memcpy(to, at, size);
        to += size;
    }
    sqlite3_result_text(context, made, (int)(to - made), sqlite3_free);
}

int escapes_add(struct database *database)
{
    return sqlite3_create_function(database->connection, "leat_names", 1, SQLITE_UTF8, database,
                                   call_names, NULL, NULL);
}

static bool has_backslash(leat_bytes bytes)
{
    return bytes.size > 0 && memchr(bytes.data, '\\', bytes.size) != NULL;
}

bool escapes_in_row(const struct database_row *row)
{
    const leat_record *record = row->record;
    for (uint32_t i = 0; i < record->header_count; i++) {
        if (has_backslash(record->headers[i].value)) {
            return true;
        }
    }
    return has_backslash(record->value) || has_backslash(record->key) ||
           has_backslash(row->state) || has_backslash(row->before);
}

/* ---- The variant of a statement ---- */

static int depth_of(const struct token *token)
{
    return token_is(token, "(") - token_is(token, ")");
}

/* The first token of the call, bracket, name or literal that ends with `last`, or NULL. */
static const struct token *primary_start(const struct token *last)
{
    if (!token_is(last, ")")) {
        bool simple = last->kind >= TOKEN_NAME && last->kind <= TOKEN_NUMBER;
        return simple && !token_is(last, "end") ? last : NULL;
    }
    for (int depth = -1; depth < 0; depth += depth_of(last)) {
        if ((--last)->kind == TOKEN_END) {
            return NULL;
        }
    }
    const struct token *name = last - 1;
    bool call = name->kind == TOKEN_NAME && (token_is(name, "cast") || token_is(name, "replace") ||
                                             sqlite3_keyword_check(name->at, name->size) == 0);
    return call ? name : last;
}

static const struct token *operand_start(const struct token *arrow)
{
    const struct token *start = primary_start(arrow - 1);
    while (start != NULL && start[-1].kind == TOKEN_ARROW) {
        start = primary_start(start - 2);
    }
    return start;
}

static bool takes_paths(const struct token *token)
{
    return token_is_one_of(token, "json_extract json_type json_array_length json_set json_insert "
                                  "json_replace json_remove json_patch json_each json_tree") &&
           token_is(token + 1, "(") && !token_is(token + 2, ")");
}

bool escapes_concern(const struct token *tokens)
{
    const struct token *token = tokens + 1;
    while (token->kind != TOKEN_END && token->kind != TOKEN_ARROW && !takes_paths(token)) {
        token++;
    }
    return token->kind != TOKEN_END;
}

static const struct token *argument_end(const struct token *token)
{
    for (int depth = 0; token->kind != TOKEN_END; depth += depth_of(token++)) {
        if (depth == 0 && (token_is(token, ",") || token_is(token, ")"))) {
            break;
        }
    }
    return token;
}

/* How many calls of leat_names() begin and end before a token. */
struct wraps {
    int begin, end;
};

static void find_wraps(const struct token *tokens, struct wraps *wraps, bool *computed)
{
    for (const struct token *token = tokens + 1; token->kind != TOKEN_END; token++) {
        bool arrow = token->kind == TOKEN_ARROW;
        const struct token *start = arrow ? operand_start(token) : NULL, *end = token;
        if (takes_paths(token)) {
            start = token + 2;
            end = argument_end(start);
        }
        if (start != NULL) {
            wraps[start - tokens].begin++;
            wraps[end - tokens].end++;
            bool has_path = end->kind != TOKEN_END && !token_is(end, ")");
            *computed =
                *computed ||
                (has_path && (end[1].kind != TOKEN_STRING || (!arrow && token_is(end + 2, "||"))));
        }
    }
}

char *escapes_variant(const char *sql, char **literals)
{
    bool computed = false;
    struct token *tokens = tokens_read(sql);
    struct wraps *wraps = calloc(strlen(sql) + 2, sizeof *wraps);
    sqlite3_str *text = sqlite3_str_new(NULL), *strings = sqlite3_str_new(NULL);
    if (tokens != NULL && wraps != NULL) {
        find_wraps(tokens, wraps, &computed);
        for (size_t i = 1; tokens[i].kind != TOKEN_END; i++) {
            sqlite3_str_appendchar(text, wraps[i].end, ')');
            for (int n = 0; n < wraps[i].begin; n++) {
                sqlite3_str_appendall(text, " leat_names(");
            }
            sqlite3_str_append(text, tokens[i].at, (int)(tokens[i + 1].at - tokens[i].at));
            if (tokens[i].kind == TOKEN_STRING) {
                sqlite3_str_append(strings, tokens[i].at, tokens[i].size);
            }
        }
    }
    *literals = computed ? NULL : sqlite3_mprintf("%s", sqlite3_str_value(strings));
    sqlite3_free(sqlite3_str_finish(strings));
    free(wraps);
    free(tokens);
    return sqlite3_str_finish(text);
}
