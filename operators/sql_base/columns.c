/* SPDX-License-Identifier: Apache-2.0 */
#include "columns.h"

#include <stdlib.h>
#include <string.h>

#define HEADER "header."
#define MEMBER "value."

static bool has_prefix(const char *name, const char *prefix)
{
    size_t size = strlen(prefix);
    return sqlite3_strnicmp(name, prefix, (int)size) == 0 && name[size] != 0;
}

static enum column_role role_of(const char *name)
{
    return sqlite3_stricmp(name, "key") == 0         ? COLUMN_KEY
           : sqlite3_stricmp(name, "value") == 0     ? COLUMN_VALUE
           : sqlite3_stricmp(name, "timestamp") == 0 ? COLUMN_TIMESTAMP
           : has_prefix(name, HEADER)                ? COLUMN_HEADER
                                                     : COLUMN_MEMBER;
}

bool columns_are_parts(sqlite3_stmt *compiled)
{
    for (int i = 0; i < sqlite3_column_count(compiled); i++) {
        const char *name = sqlite3_column_name(compiled, i);
        if (name == NULL || role_of(name) == COLUMN_MEMBER) {
            return false;
        }
    }
    return true;
}

void columns_free(struct result_column *columns, int count)
{
    for (int i = 0; columns != NULL && i < count; i++) {
        free(columns[i].name);
        free(columns[i].before.data);
        free(columns[i].shortcut);
    }
    free(columns);
}

/* ---- The columns as they are written ---- */

/* The first result column at the top level behind the token, or NULL. */
static const struct token *next_column(const struct token *token)
{
    do {
        token++;
    } while (token->kind != TOKEN_END && !(token->starts_column && token->bracket == NULL));
    return token->kind == TOKEN_END ? NULL : token;
}

/* The next one of the same SELECT. */
static const struct token *next_sibling(const struct token *start)
{
    const struct token *end = token_column_end(start);
    return token_is(end, ",") ? end + 1 : NULL;
}

static bool is_star(const struct token *start)
{
    return token_is(token_column_end(start) - 1, "*");
}

/* The name behind AS, or NULL. */
static const struct token *alias_of(const struct token *start)
{
    const struct token *last = token_column_end(start) - 1;
    return last > start && token_is(last - 1, "as") ? last : NULL;
}

static leat_status check_names(const struct draft *draft)
{
    const struct token *start = next_column(draft->tokens);
    for (; start != NULL; start = next_sibling(start)) {
        const struct token *last = token_column_end(start) - 1;
        bool is_name = last == start && !token_last_step(start).is_index &&
                       (start->kind == TOKEN_PATH ||
                        (start->kind == TOKEN_NAME &&
                         !token_is_one_of(start, "null true false current_date current_time "
                                                 "current_timestamp")));
        if (!is_name && !is_star(start) && alias_of(start) == NULL) {
            struct token column = *start;
            column.size = (int)(last->at + last->size - start->at);
            return mistake_at(draft, &column, "the column %s needs AS and a name",
                              "only a field alone is named by the last name of its path");
        }
    }
    return LEAT_OK;
}

static bool names_a_member(const struct token *alias)
{
    char *name = alias == NULL ? NULL : step_name(token_first_step(alias));
    bool is_member = name != NULL && role_of(name) == COLUMN_MEMBER;
    free(name);
    return is_member;
}

leat_status columns_check_sorting(const struct draft *draft, bool known)
{
    const struct token *token = next_column(draft->tokens);
    for (; !known && token != NULL; token = next_sibling(token)) {
        known = names_a_member(alias_of(token));
    }
    for (token = draft->tokens + 1; known && token->kind != TOKEN_END; token++) {
        bool sorts = token_is_one_of(token, "group order") && token_is(token + 1, "by");
        if (token->bracket == NULL && (sorts || token_is_one_of(token, "union intersect except"))) {
            return mistake_at(draft, token,
                              sorts ? "with %s BY SQLite loses the types of members"
                                    : "with %s SQLite loses the types of members",
                              "build the value with json_object(...) AS value");
        }
    }
    return LEAT_OK;
}

/* ---- The columns as SQLite has them ---- */

/* A subquery's column without a name is called by its text, and the second of a name "name:1". */
static bool is_written(const struct draft *draft, struct step name)
{
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        struct step step = token_last_step(token);
        if (!step.is_index && step.size == name.size &&
            sqlite3_strnicmp(step.at, name.at, name.size) == 0) {
            return true;
        }
    }
    return step_is_one_of(name, EACH_COLUMNS);
}

/* The top-level column without AS that SQLite calls so, or the alias that it has kept. */
static const struct token *token_named(const struct draft *draft, const char *name)
{
    const struct token *start = next_column(draft->tokens);
    for (; start != NULL; start = next_sibling(start)) {
        const struct token *last = token_column_end(start) - 1;
        struct step step = token_last_step(last);
        if (draft_mark(draft, last)->field < 0 && (size_t)step.size == strlen(name) &&
            sqlite3_strnicmp(step.at, name, step.size) == 0) {
            return last;
        }
    }
    return NULL;
}

static leat_status name_column(const struct draft *draft, const char *known,
                               struct result_column *column)
{
    struct step name = {.at = known, .size = (int)strlen(known)};
    if (draft->renames_row_ids && name.size > 0 && known[name.size - 1] == ' ' &&
        step_is_one_of((struct step){known, name.size - 1}, "oid rowid")) {
        name.size--;
    }
    column->field = -1;
    column->token = token_named(draft, known);
    bool is_alone = false;
    if (column->token == NULL && has_prefix(known, MEMBER_COLUMN) && !is_written(draft, name)) {
        column->token = draft->tokens + strtol(known + strlen(MEMBER_COLUMN), NULL, 10);
        name = token_last_step(column->token);
        is_alone = draft_is_field_alone(draft, column->token);
        const struct token *field = is_alone ? column->token : column->token - 2;
        column->field = draft_is_field_alone(draft, field) ? draft_mark(draft, field)->field : -1;
    } else if (role_of(known) == COLUMN_MEMBER && !is_written(draft, name)) {
        return mistake_at(draft, NULL, "a column of * has no name of its own",
                          "give each column of the subquery another name with AS");
    }
    column->name = step_name(name);
    if (column->name == NULL) {
        return leat_fail(draft->ctx, LEAT_ERR_FATAL, "out of memory");
    }
    column->role = is_alone ? COLUMN_MEMBER : role_of(column->name);
    if (!is_alone && sqlite3_stricmp(column->name, HEADER) == 0) {
        return mistake_at(draft, column->token, "the column \"" HEADER "\" names no header",
                          "write \"" HEADER "NAME\"");
    }
    size_t prefix = column->role == COLUMN_HEADER                   ? strlen(HEADER)
                    : !is_alone && has_prefix(column->name, MEMBER) ? strlen(MEMBER)
                                                                    : 0;
    memmove(column->name, column->name + prefix, strlen(column->name + prefix) + 1);
    return LEAT_OK;
}

static leat_status check_pair(const struct draft *draft, const struct result_column *first,
                              const struct result_column *second)
{
    const struct result_column *member = first->role == COLUMN_MEMBER ? first : second;
    if (member->role == COLUMN_MEMBER &&
        (first->role == COLUMN_VALUE || second->role == COLUMN_VALUE)) {
        return mistake_at(draft, member->token, "a member stands beside the column value",
                          "add it with json_set(value, '$.%s', ...) AS value, or leave out value "
                          "and *",
                          member->name);
    }
    if (first->role != second->role || first->role == COLUMN_HEADER ||
        (first->role == COLUMN_MEMBER && strcmp(first->name, second->name) != 0)) {
        return LEAT_OK;
    }
    char what[200];
    (void)snprintf(what, sizeof what, "two columns are called \"%.150s\"", second->name);
    return mistake_at(draft, second->token, what, "rename one with AS");
}

/* Whoever writes a member's name in WHERE may mean the member or the field. */
static leat_status check_where(const struct draft *draft, const struct result_column *member)
{
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        int field = draft_mark(draft, token)->field;
        struct step name = token_first_step(token);
        if (token->kind != TOKEN_NAME || field < 0 || field == member->field ||
            (size_t)name.size != strlen(member->name) ||
            memcmp(name.at, member->name, (size_t)name.size) != 0) {
            continue;
        }
        const struct token *outer = token;
        while (outer->bracket != NULL) {
            outer = outer->bracket;
        }
        if (outer->clause == CLAUSE_WHERE || outer->clause == CLAUSE_ON) {
            return mistake_at(draft, token, "%s in a condition is also the name of a result column",
                              "write value.%.*s for the field, or repeat the column's expression",
                              token->size, token->at);
        }
    }
    return LEAT_OK;
}

/* A member that is a field alone is marked too: it is copied from the scan, and bytes cost least.
 * In each SELECT of a compound, `*` stands for as many columns as the others leave. */
static void mark_bytes(struct draft *draft, const struct token *first,
                       const struct result_column *columns, int count)
{
    int written = 0, stars = 0, place = 0;
    for (const struct token *start = first; start != NULL; start = next_sibling(start)) {
        written++;
        stars += is_star(start);
    }
    for (const struct token *start = first; start != NULL; start = next_sibling(start), place++) {
        written--;
        if (is_star(start)) { /* Between two stars the place is not known. */
            place = --stars == 0 ? count - written - 1 : -2 * count;
        } else if (place >= 0 && place < count && draft_is_field_alone(draft, start)) {
            draft_mark(draft, start)->as_bytes = columns[place].role != COLUMN_TIMESTAMP;
        }
    }
}

static leat_status read_members(struct draft *draft, struct result_column *columns, int count)
{
    leat_status status = LEAT_OK;
    const char *opening = "{";
    for (int i = 0; status == LEAT_OK && i < count; i++) {
        struct result_column *column = &columns[i];
        if (column->role != COLUMN_MEMBER) {
            continue;
        }
        json_text_add(&column->before, opening, 1);
        json_text_add_string(&column->before, (leat_bytes){column->name, strlen(column->name)});
        json_text_add(&column->before, ":", 1);
        opening = ",";
        status = column->before.failed ? leat_fail(draft->ctx, LEAT_ERR_FATAL, "out of memory")
                                       : check_where(draft, column);
    }
    return status == LEAT_OK && *opening == ',' ? columns_check_sorting(draft, true) : status;
}

leat_status columns_read(struct draft *draft, sqlite3_stmt *compiled, struct result_column *columns)
{
    int count = sqlite3_column_count(compiled);
    leat_status status = draft->has_members ? check_names(draft) : LEAT_OK;
    for (int i = 0; status == LEAT_OK && i < count; i++) {
        const char *name = sqlite3_column_name(compiled, i);
        status = name == NULL ? leat_fail(draft->ctx, LEAT_ERR_FATAL, "out of memory")
                              : name_column(draft, name, &columns[i]);
        for (int j = 0; status == LEAT_OK && j < i; j++) {
            status = check_pair(draft, &columns[j], &columns[i]);
        }
    }
    if (status != LEAT_OK) {
        return status;
    }
    for (const struct token *start = draft->tokens; (start = next_column(start)) != NULL;) {
        if (!token_is(start - 1, ",")) {
            mark_bytes(draft, start, columns, count);
        }
    }
    return read_members(draft, columns, count);
}
