/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what a statement reads that may be a slip: fields behind `->`, and bare columns. */
#include "draft.h"
#include "record/path.h"
#include "record/similar.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Appends what a literal behind an arrow names. False if that is no member, or does not fit. */
static bool append_literal(char *path, const struct token *literal)
{
    const char *text = literal->at + 1;
    if (literal->kind != TOKEN_STRING || literal->size < 3 || isdigit((unsigned char)*text) ||
        memchr(text, '\'', (size_t)literal->size - 2) != NULL || token_is(literal + 1, "collate")) {
        return false;
    }
    int rooted = *text == '$', size = literal->size - 2 - rooted;
    const char *before = rooted || *text == '[' ? "" : ".", *after = "";
    if (*before == '.' && strcspn(text, ".['") < (size_t)size &&
        sqlite3_libversion_number() >= 3045000) { /* There a bare 'a.b' is the name of a member. */
        before = ".\"";
        after = "\"";
    }
    size_t at = strlen(path), room = LEAT_SIMILAR_SIZE - at;
    if ((size_t)snprintf(path + at, room, "%s%.*s%s", before, size, text + rooted, after) >= room) {
        path[at] = 0;
        return false;
    }
    return true;
}

/* SQLite's paths have forms that ours lack, such as [#-1]. */
static bool is_path(const char *path)
{
    return path[1] != 0 && strchr(path, '\\') == NULL && leat_path_is_valid(path);
}

/* The path that `value->'a'->>'b'` or `json_extract(value, '$.a')` applies to that word. */
static bool read_path(const struct token *value, char *path)
{
    const struct token *before = value - 1;
    if (token_is(before, "(") && token_is(before - 1, "json_extract") && token_is(value + 1, ",")) {
        return append_literal(path, value + 2) && !token_is(value + 3, "||") && is_path(path);
    }
    if (before->kind == TOKEN_ARROW || token_is(before, "||")) {
        return false;
    }
    /* Behind ->> a further arrow reads JSON inside a string, which is no field of the record. */
    for (const struct token *arrow = value + 1; arrow->kind == TOKEN_ARROW; arrow += 2) {
        if (!append_literal(path, arrow + 1) || token_is(arrow, "->>")) {
            break;
        }
    }
    return is_path(path);
}

/* Has the authorizer count the reads of a column. False if the draft is not valid. */
static bool count_reads(struct draft *draft, const char *column)
{
    struct database *database = draft->database;
    database->counted = column;
    database->record_reads = database->other_reads = 0;
    bool valid = draft_prepare(draft, NULL) == SQLITE_OK;
    database->counted = NULL;
    return valid;
}

/* "record" or "json_each" if the token reads that table's column, which the statement then does
 * less often without the token. NULL for an alias or a column of a subquery. */
static const char *table_of(struct draft *draft, const struct token *token, const char *column)
{
    const struct database *database = draft->database;
    draft_mark(draft, token)->as_null = true;
    bool valid = count_reads(draft, column);
    draft_mark(draft, token)->as_null = false;
    int record_reads = database->record_reads, other_reads = database->other_reads;
    if (!valid || !count_reads(draft, column)) {
        return NULL;
    }
    return record_reads < database->record_reads ? "record"
           : other_reads < database->other_reads ? "json_each"
                                                 : NULL;
}

static bool watch_arrows(struct draft *draft, const struct token *token)
{
    char path[LEAT_SIMILAR_SIZE] = "$";
    if (token->kind == TOKEN_STRING || !step_is_one_of(token_last_step(token), "value") ||
        !read_path(token, path)) {
        return true;
    }
    const char *table = table_of(draft, token, "value");
    return table == NULL || strcmp(table, "record") != 0 ||
           record_fields_expect(draft->database->fields, FIELD_OF_VALUE,
                                path[1] == '.' ? path + 2 : path);
}

/* Before an arrow, and as the document of a JSON function, a name plainly means the column. */
static bool is_bare(const struct token *token)
{
    bool is_document = token_is(token - 1, "(") && token_is_one_of(token + 1, ", )") &&
                       token_is_one_of(token, "key value state before") &&
                       sqlite3_strnicmp(token[-2].at, "json", 4) == 0 &&
                       !token_is_one_of(token - 2, "json_array json_object json_quote");
    return !is_document && token[1].kind != TOKEN_ARROW && !token_is(token - 1, "as");
}

static bool watch_column(struct draft *draft, const struct token *token)
{
    bool of_record =
        token_is_one_of(token, "key value timestamp topic partition offset state before");
    if (!(of_record || token_is_one_of(token, EACH_COLUMNS)) || !is_bare(token)) {
        return true;
    }
    char column[16];
    (void)snprintf(column, sizeof column, "%.*s", token->size, token->at);
    const char *table = table_of(draft, token, column);
    /* In a statement without fields, a column of json_each can mean nothing else. */
    bool doubtful =
        table != NULL && (strcmp(table, "record") == 0 || (!of_record && draft->has_fields));
    return !doubtful || record_fields_suspect(draft->database->fields, table, column);
}

bool watches_add(struct draft *draft)
{
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        if (draft_mark(draft, token)->field < 0 &&
            (!watch_arrows(draft, token) || !watch_column(draft, token))) {
            return false;
        }
    }
    return true;
}
