/* SPDX-License-Identifier: Apache-2.0 */
/* The functions that a statement has besides those of SQLite. NULL in any argument gives NULL. */
#include "database.h"
#include "json_text.h"
#include "record/partitioner.h"

#include <stdlib.h>
#include <string.h>

static bool any_null(int count, sqlite3_value **arguments)
{
    while (count > 0 && sqlite3_value_type(arguments[count - 1]) != SQLITE_NULL) {
        count--;
    }
    return count > 0;
}

/* header(name): the last one of that name. */
static void call_header(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    const struct database *database = sqlite3_user_data(context);
    const leat_record *record = database->row.record;
    const char *name = (const char *)sqlite3_value_text(arguments[0]);
    (void)count;
    for (uint32_t i = record->header_count; name != NULL && i > 0; i--) {
        if (strcmp(record->headers[i - 1].name, name) == 0) {
            record_table_result(context, record->headers[i - 1].value);
            return;
        }
    }
}

/* hash(x): murmur2 without its sign, by which Kafka's partitioner finds the partition of a key. */
static void call_hash(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    if (any_null(count, arguments)) {
        return;
    }
    leat_bytes bytes = json_text_bytes(arguments[0]);
    sqlite3_result_int64(context, leat_murmur2(bytes.data, bytes.size) & 0x7fffffff);
}

/* The compiled pattern, or NULL and an error in the context. */
static const regex_t *pattern_of(sqlite3_context *context, sqlite3_value *value)
{
    struct database *database = sqlite3_user_data(context);
    const size_t places = sizeof database->patterns / sizeof database->patterns[0];
    const char *text = (const char *)sqlite3_value_text(value);
    for (size_t i = 0; text != NULL && i < places && database->patterns[i].text != NULL; i++) {
        if (strcmp(database->patterns[i].text, text) == 0) {
            return &database->patterns[i].regex;
        }
    }
    struct database_pattern made = {.text = text == NULL ? NULL : strdup(text)};
    if (made.text == NULL) {
        sqlite3_result_error_nomem(context);
        return NULL;
    }
    int code = regcomp(&made.regex, text, REG_EXTENDED);
    if (code != 0) {
        char why[512];
        int size = snprintf(why, sizeof why,
                            "pattern \"%.200s\" is not a POSIX extended regular "
                            "expression: ",
                            text);
        (void)regerror(code, &made.regex, why + size, sizeof why - (size_t)size);
        sqlite3_result_error(context, why, -1);
        free(made.text);
        return NULL;
    }
    struct database_pattern *place = &database->patterns[database->next_pattern++ % places];
    if (place->text != NULL) {
        regfree(&place->regex);
        free(place->text);
    }
    *place = made;
    return &place->regex;
}

/* The text with a NUL behind it, which sanitizers look for although REG_STARTEND gives the size. */
static leat_bytes subject_of(sqlite3_value *value)
{
    const unsigned char *text = sqlite3_value_text(value);
    return (leat_bytes){text == NULL ? "" : (const char *)text, (size_t)sqlite3_value_bytes(value)};
}

/* Whether the pattern is in the text, and where. The context is told of an error. */
static bool match(sqlite3_context *context, const regex_t *regex, leat_bytes text, size_t count,
                  regmatch_t *matches)
{
    matches[0] = (regmatch_t){.rm_so = 0, .rm_eo = (regoff_t)text.size};
    int code = regexec(regex, text.data, count, matches, REG_STARTEND);
    if (code != 0 && code != REG_NOMATCH) {
        sqlite3_result_error_nomem(context);
    }
    return code == 0;
}

/* text REGEXP pattern, which SQLite calls as regexp(pattern, text). */
static void call_regexp(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    regmatch_t whole;
    const regex_t *regex = any_null(count, arguments) ? NULL : pattern_of(context, arguments[0]);
    if (regex != NULL) {
        sqlite3_result_int(context, match(context, regex, subject_of(arguments[1]), 0, &whole));
    }
}

/* regexp_extract(text, pattern, group): group 0 is the whole match; without a match NULL. */
static void call_regexp_extract(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    enum { GROUPS = 100 };
    regmatch_t groups[GROUPS];
    const regex_t *regex = any_null(count, arguments) ? NULL : pattern_of(context, arguments[1]);
    if (regex == NULL) {
        return;
    }
    sqlite3_int64 group = sqlite3_value_int64(arguments[2]);
    if (group < 0 || group >= GROUPS || (size_t)group > regex->re_nsub) {
        sqlite3_result_error(context, "regexp_extract: the pattern has no group of that number",
                             -1);
        return;
    }
    leat_bytes text = subject_of(arguments[0]);
    if (match(context, regex, text, (size_t)group + 1, groups) && groups[group].rm_so >= 0) {
        sqlite3_result_text(context, (const char *)text.data + groups[group].rm_so,
                            groups[group].rm_eo - groups[group].rm_so, SQLITE_TRANSIENT);
    }
}

/* split_part(text, separator, n): the nth part, from 1 on; one that is not there is empty. */
static void call_split_part(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    if (any_null(count, arguments)) {
        return;
    }
    leat_bytes text = json_text_bytes(arguments[0]);
    leat_bytes separator = json_text_bytes(arguments[1]);
    sqlite3_int64 n = sqlite3_value_int64(arguments[2]);
    if (n < 1) {
        sqlite3_result_error(context, "split_part counts the parts from 1 on", -1);
        return;
    }
    const char *at = text.data;
    const char *end = at + text.size;
    for (;; n--) {
        const char *found = separator.size == 0
                                ? NULL
                                : memmem(at, (size_t)(end - at), separator.data, separator.size);
        if (n == 1 || found == NULL) {
            const char *part_end = found == NULL ? end : found;
            sqlite3_result_text(context, at, n == 1 ? (int)(part_end - at) : 0, SQLITE_TRANSIENT);
            return;
        }
        at = found + separator.size;
    }
}

/* leat_varying(): NULL, which SQLite does not take for a constant. */
static void call_varying(sqlite3_context *context, int count, sqlite3_value **arguments)
{
    (void)count;
    (void)arguments;
    sqlite3_result_null(context);
}

int functions_add(struct database *database)
{
    /* Of equal arguments equal results: SQLite may then call it once for all rows. */
    const int pure = SQLITE_UTF8 | SQLITE_DETERMINISTIC;
    const struct {
        const char *name;
        int arguments, flags;
        void (*call)(sqlite3_context *, int, sqlite3_value **);
    } functions[] = {
        {"header", 1, SQLITE_UTF8, call_header},  {"hash", 1, pure, call_hash},
        {"regexp", 2, pure, call_regexp},         {"regexp_extract", 3, pure, call_regexp_extract},
        {"split_part", 3, pure, call_split_part}, {"leat_varying", 0, SQLITE_UTF8, call_varying},
    };
    int code = SQLITE_OK;
    for (size_t i = 0; code == SQLITE_OK && i < sizeof functions / sizeof functions[0]; i++) {
        code =
            sqlite3_create_function(database->connection, functions[i].name, functions[i].arguments,
                                    functions[i].flags, database, functions[i].call, NULL, NULL);
    }
    return code;
}
