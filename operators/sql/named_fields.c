/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the fields of the record's value that a statement names, to warn of one that none has. */
#include "../base/fields.h"
#include "database.h"
#include "record/json.h"
#include "record/path.h"
#include "tokens.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

struct named_field {
    struct named_field *next;
    struct field_watch watch;
    char path[LEAT_SIMILAR_SIZE]; /* It begins with "$". */
};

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
    struct leat_path_step step;
    const char *at = path[1] == 0 || strchr(path, '\\') != NULL ? NULL : path;
    while (at != NULL && *at != 0) {
        at = leat_path_step(path, at, &step);
    }
    return at != NULL;
}

/* The path that `value->'a'->>'b'` or `json_extract(value, '$.a')` applies to that word. */
static bool read_path(const struct token *value, char *path)
{
    const struct token *before = token_name_start(value) - 1;
    if (token_is(before, "(") && token_is(before - 1, "json_extract") && token_is(value + 1, ",")) {
        return append_literal(path, value + 2) && !token_is(value + 3, "|") && is_path(path);
    }
    if (before->kind == TOKEN_ARROW || token_is(before, "|")) {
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

/* How often SQLite resolves a name of the statement to the record's value, or -1. */
static int count_reads(struct database *database, const char *sql)
{
    sqlite3_stmt *probe = NULL;
    database->value_reads = 0;
    int code = sqlite3_prepare_v2(database->connection, sql, -1, &probe, NULL);
    (void)sqlite3_finalize(probe);
    return code == SQLITE_OK ? database->value_reads : -1;
}

/* `value` may also be a column of json_each or of a subquery. It is the record's if the statement
 * reads that less often without the word. */
static bool is_of_record(struct database *database, const char *sql, const struct token *value)
{
    char *without = sqlite3_mprintf("%.*sNULL%s", (int)(token_name_start(value)->at - sql), sql,
                                    value->at + value->size);
    int reads = without == NULL ? -1 : count_reads(database, without);
    sqlite3_free(without);
    return reads >= 0 && reads < count_reads(database, sql);
}

bool named_fields_add(struct database *database, const char *sql)
{
    struct token *tokens = tokens_read(sql);
    bool good = tokens != NULL;
    for (size_t i = 1; good && tokens[i].kind != TOKEN_END; i++) {
        struct named_field field = {.path = "$"}, **last = &database->fields;
        if (!token_is(&tokens[i], "value") || !read_path(&tokens[i], field.path)) {
            continue;
        }
        while (*last != NULL && strcmp((*last)->path, field.path) != 0) {
            last = &(*last)->next;
        }
        if (*last == NULL && is_of_record(database, sql, &tokens[i])) {
            *last = malloc(sizeof field);
            good = *last != NULL;
            if (good) {
                **last = field;
            }
        }
    }
    free(tokens);
    return good;
}

void named_fields_observe(struct database *database, leat_context *ctx, leat_bytes value)
{
    if (database->fields == NULL || value.size == 0 ||
        leat_json_root(value).kind == LEAT_JSON_ABSENT) {
        return;
    }
    for (struct named_field **link = &database->fields; *link != NULL;) {
        struct named_field *named = *link;
        leat_json_field field = {.name = named->path};
        size_t at = 0;
        if (leat_json_find(value, &field, 1, &at) != NULL) {
            return;
        }
        field.name += named->path[1] == '.' ? 2 : 0;
        fields_observe(ctx, &named->watch, value, &field);
        if (named->watch.settled) {
            *link = named->next;
            free(named);
        } else {
            link = &named->next;
        }
    }
}

void named_fields_free(struct database *database)
{
    while (database->fields != NULL) {
        struct named_field *next = database->fields->next;
        free(database->fields);
        database->fields = next;
    }
}
