/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what a statement reads that may be a slip: fields after `->`, bare columns, and types. */
#include "draft.h"
#include "pitfalls.h"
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

/* The path that `value->'a'->>'b'` or `json_extract(value, '$.a')` applies to that word. Sets
 * `*span` if these tokens give the field as a value of SQL, which `->` does not. */
static bool read_path(const struct token *value, char *path, struct span *span)
{
    const struct token *before = value - 1;
    if (token_is(before, "(") && token_is(before - 1, "json_extract") && token_is(value + 1, ",")) {
        *span = token_is(value + 3, ")") ? (struct span){before - 1, value + 3} : *span;
        return append_literal(path, value + 2) && !token_is(value + 3, "||") && is_path(path);
    }
    if (before->kind == TOKEN_ARROW || token_is(before, "||")) {
        return false;
    }
    /* After ->> a further arrow reads JSON inside a string, which is no field of the record. */
    for (const struct token *arrow = value + 1;
         arrow->kind == TOKEN_ARROW && append_literal(path, arrow + 1); arrow += 2) {
        if (token_is(arrow, "->>")) {
            *span = (struct span){value, arrow + 1};
            break;
        }
    }
    return is_path(path);
}

static leat_bytes text_of(struct span span)
{
    return (leat_bytes){span.first->at, (size_t)(span.last->at + span.last->size - span.first->at)};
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

static bool is_value_of_record(struct draft *draft, const struct token *token)
{
    const char *table = table_of(draft, token, "value");
    return table != NULL && strcmp(table, "record") == 0;
}

static bool is_named_value(const struct token *token)
{
    return token->kind != TOKEN_STRING && step_is_one_of(token_last_step(token), "value");
}

static const char *name_in(const char *path)
{
    return path[1] == '.' ? path + 2 : path;
}

/* The paths that JSON functions apply to the value, but for the one that watch_arrows finds. */
static bool watch_arguments(struct draft *draft, const struct token *token)
{
    if (!token_is(token - 1, "(") || !is_named_value(token) ||
        !token_is_one_of(token - 2,
                         "json_extract json_each json_tree json_type json_array_length")) {
        return true;
    }
    bool added = true;
    const struct token *comma = token + 1;
    bool skips = token_is(token - 2, "json_extract");
    for (; added && token_is(comma, ",") && comma[1].kind == TOKEN_STRING; comma += 2) {
        char path[LEAT_SIMILAR_SIZE] = "$";
        if (!skips && append_literal(path, comma + 1) && !token_is(comma + 2, "||") &&
            is_path(path) && is_value_of_record(draft, token)) {
            added = gaps_add_path(&draft->database->gaps, token, -1, name_in(path), false);
        }
        skips = false;
    }
    return added;
}

static bool watch_arrows(struct draft *draft, const struct token *token)
{
    char path[LEAT_SIMILAR_SIZE] = "$";
    struct span span = {0};
    if (!is_named_value(token) || !read_path(token, path, &span) ||
        !is_value_of_record(draft, token)) {
        return true;
    }
    struct record_fields *fields = draft->database->fields;
    const char *name = name_in(path);
    unsigned wanted = span.first == NULL ? 0 : pitfalls_of_field(draft, span);
    bool kept = span.first != NULL && gaps_falls_back(span.first, span.last);
    return record_fields_expect(fields, FIELD_OF_VALUE, name) &&
           gaps_add_path(&draft->database->gaps, token, -1, name, kept) &&
           (wanted == 0 || record_fields_watch_type(fields, name, text_of(span), wanted));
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

static bool watch_type(struct draft *draft, const struct token *token, int field)
{
    const struct span span = {token, token};
    unsigned wanted = pitfalls_of_field(draft, span);
    return wanted == 0 ||
           type_watch_want(&draft->database->type_watches[field], text_of(span), wanted);
}

/* A side of a join is an object that may lack a column, as in right->>'notes'. */
static bool watch_object(struct draft *draft, const struct token *token, int field)
{
    struct database *database = draft->database;
    char path[LEAT_SIMILAR_SIZE] = "$";
    struct span span = {0};
    if (record_fields_source(database->fields, field) != FIELD_OF_VALUE ||
        !read_path(token, path, &span)) {
        return true;
    }
    char whole[2 * LEAT_SIMILAR_SIZE];
    (void)snprintf(whole, sizeof whole, "%s%s",
                   record_fields_name(database->fields, draft->ctx, field), path + 1);
    bool kept = span.first != NULL && gaps_falls_back(span.first, span.last);
    return gaps_add_path(&database->gaps, token, field, whole, kept);
}

bool watches_add(struct draft *draft)
{
    bool added = true;
    pitfalls_warn(draft);
    for (const struct token *token = draft->tokens + 1; added && token->kind != TOKEN_END;
         token++) {
        int field = draft_mark(draft, token)->field;
        added = field >= 0 ? watch_type(draft, token, field) && watch_object(draft, token, field)
                           : watch_arrows(draft, token) && watch_arguments(draft, token) &&
                                 watch_column(draft, token);
    }
    return added;
}
