/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SQLite before 3.45 compares the names in JSON byte for byte, so it misses one with escapes. For
 * a record with a backslash a variant of the statement runs, in which each text that a path is
 * applied to first goes through leat_names(). That function unescapes only the names which the
 * statement has in strings, so all else keeps its bytes.
 */
#include "database.h"
#include "record/json/json.h"

#include <string.h>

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
    return sqlite3_create_function(database->context.connection, "leat_names", 1, SQLITE_UTF8,
                                   database, call_names, NULL, NULL);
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
