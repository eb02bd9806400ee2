/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/statements.h"

#include "base/try.h"
#include "outlets/sql/changes.h"
#include "record/utf8.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool is_update(const char *text, enum sql_dialect dialect)
{
    struct sql_token token = leat_sql_next(text, dialect);
    return leat_sql_is_one_of(token.text, token.size, "UPDATE");
}

/* Whether a tombstone would turn into NULLs that the statement cannot tell from absent fields. */
static bool needs_fields(const struct query *query)
{
    bool fields = false;
    for (size_t i = 0; i < query->count; i++) {
        const struct query_parameter *parameter = &query->parameters[i];
        if (parameter->part == QUERY_VALUE && parameter->path == NULL) {
            return false;
        }
        fields = fields || parameter->part == QUERY_VALUE;
    }
    return fields;
}

static leat_status choose_for_tombstones(struct statements *statements, leat_context *ctx)
{
    const char *rule = leat_param_string(ctx, "tombstones");
    bool deletes = statements->of[STATEMENT_DELETE].query.text != NULL;
    bool writes = strcmp(rule, "write") == 0;
    if (strcmp(rule, "auto") == 0) {
        statements->tombstones = deletes ? STATEMENT_DELETE
                                 : needs_fields(&statements->of[STATEMENT_WRITE].query)
                                     ? STATEMENT_FAIL
                                     : statements->values;
        return LEAT_OK;
    }
    if (deletes || (writes && statements->upsert != NULL)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"tombstones\": \"%s\" contradicts \"%s\"; leave one of them out", rule,
                         deletes ? "delete" : "upsert");
    }
    statements->tombstones = writes ? STATEMENT_WRITE : STATEMENT_SKIP;
    return LEAT_OK;
}

leat_status statements_read(struct statements *statements, enum sql_dialect dialect,
                            leat_context *ctx)
{
    const char *upsert = leat_param_string(ctx, "upsert");
    *statements = (struct statements){.of = {{.name = "write"}, {.name = "delete"}},
                                      .upsert = *upsert == 0 ? NULL : upsert,
                                      .values = *upsert == 0 ? STATEMENT_WRITE : STATEMENT_UPSERT};
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        struct statement *statement = &statements->of[i];
        const struct query *query = &statement->query;
        TRY(query_read(&statement->query, dialect, ctx, statement->name));
        if (query->text != NULL && !usage_read(&statement->usage, query, dialect)) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
        }
        if (query->text != NULL) {
            changes_read_query(&statement->query, dialect);
        }
        statements->most = query->count > statements->most ? query->count : statements->most;
    }
    bool writes = statements->of[STATEMENT_WRITE].query.text != NULL;
    if (writes == (statements->upsert != NULL)) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "%s",
                         writes ? "\"write\" and \"upsert\" exclude each other; leave one out"
                                : "\"write\" is empty: give a statement, or a table in \"upsert\"");
    }
    struct statement *write = &statements->of[STATEMENT_WRITE];
    write->watched = writes && is_update(write->query.text, dialect);
    return choose_for_tombstones(statements, ctx);
}

void statements_finish(struct statements *statements)
{
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        usage_finish(&statements->of[i].usage);
        query_finish(&statements->of[i].query);
    }
}

leat_status statements_check(enum sql_dialect dialect, leat_context *ctx)
{
    struct statements statements;
    leat_status status = statements_read(&statements, dialect, ctx);
    statements_finish(&statements);
    return status;
}

static bool is_string(const struct query_value *value)
{
    return value->kind == QUERY_TEXT || value->kind == QUERY_BYTES;
}

/* Makes a number of a string that holds one, also with zeros in front. */
static bool make_number(leat_context *ctx, struct query_value *value)
{
    size_t size = value->bytes.size;
    char *digits = leat_scratch(ctx, size + 1);
    *(char *)mempcpy(digits, value->bytes.data, size) = 0;
    size_t sign = *digits == '-';
    while (digits[sign] == '0' && digits[sign + 1] >= '0' && digits[sign + 1] <= '9') {
        digits[1] = sign > 0 ? '-' : digits[1];
        digits++;
        size--;
    }
    if (!leat_json_is_number((leat_bytes){digits, size})) {
        return false;
    }
    *value = (struct query_value){QUERY_NUMBER, {digits, size}, {digits, size}};
    return true;
}

/* Whether every database prints the number as the string has it. */
static bool keeps_spelling(leat_bytes string, const struct query_value *number)
{
    char printed[sizeof "-9223372036854775808"];
    int size = snprintf(printed, sizeof printed, "%lld", strtoll(number->bytes.data, NULL, 10));
    return (size_t)size == string.size && memcmp(printed, string.data, string.size) == 0;
}

/* `other` is the name of the number that the string is compared with. */
static leat_status align_string(leat_context *ctx, const char *name, bool reused, const char *other,
                                struct query_value *value)
{
    const leat_bytes string = value->bytes;
    if (!make_number(ctx, value)) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "%s: \"%s\" is not a number, but it is compared with the number in %s; to "
                         "compare texts, write CAST(%s AS TEXT), or AS CHAR in MySQL",
                         name, leat_utf8_excerpt(string.data, string.size).text, other, other);
    }
    if (reused && !keeps_spelling(string, value)) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "%s: \"%s\" is compared with the number in %s, so it would be a number "
                         "wherever else its alias stands; in the comparison, write each parameter "
                         "in place of its alias",
                         name, leat_utf8_excerpt(string.data, string.size).text, other);
    }
    return LEAT_OK;
}

/* PostgreSQL would compare the two as texts and MySQL as doubles, and to SQLite every text is
   greater than every number. */
static leat_status align_kinds(const struct statement *statement, leat_context *ctx, size_t subject,
                               struct query_value *values)
{
    const struct usage_parameter *uses = statement->usage.parameters;
    const struct query *query = &statement->query;
    size_t number = SIZE_MAX;
    bool strings = false;
    for (size_t i = 0; i < query->count; i++) {
        if (uses[i].comparison == uses[subject].comparison) {
            number = values[i].kind == QUERY_NUMBER ? i : number;
            strings = strings || is_string(&values[i]);
        }
    }
    if (number == SIZE_MAX || !strings) {
        return LEAT_OK;
    }
    if (!uses[subject].by_order) {
        values[number].kind = QUERY_TEXT;
        return LEAT_OK;
    }
    for (size_t i = 0; i < query->count; i++) {
        if (uses[i].comparison == uses[subject].comparison && is_string(&values[i])) {
            TRY(align_string(ctx, query->parameters[i].name, uses[i].reused,
                             query->parameters[number].name, &values[i]));
        }
    }
    return LEAT_OK;
}

/* Without a key, the fields of the deleted row are all that can find it. */
static leat_status bind_deleted_row(const struct query *query, leat_context *ctx, leat_bytes row,
                                    struct query_value *values)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; i < query->count && status == LEAT_OK; i++) {
        leat_json_field field = {.name = query->parameters[i].path, .path = true};
        if (query_is_field(&query->parameters[i])) {
            status = leat_json_read(ctx, row, &field, 1);
            values[i] = query_field_value(ctx, &field);
        }
    }
    return status;
}

leat_status statement_bind(const struct statement *statement, leat_context *ctx,
                           const leat_record *record, struct query_value *values)
{
    leat_status status = query_bind(&statement->query, ctx, record, values);
    leat_bytes row = record->value.data == NULL ? changes_deleted_row(record) : (leat_bytes){0};
    if (status == LEAT_OK && row.data != NULL && strcmp(statement->name, "delete") == 0) {
        status = bind_deleted_row(&statement->query, ctx, row, values);
    }
    for (size_t i = 0; i < statement->query.count && status == LEAT_OK; i++) {
        if (statement->usage.parameters[i].subject) {
            status = align_kinds(statement, ctx, i, values);
        }
    }
    return status;
}

void statement_observe(struct statement *statement, leat_context *ctx, size_t count, bool found)
{
    if (statement->watched && !found) {
        leat_expect_text(ctx, "update", "%s",
                         "the UPDATE in \"write\" has found no row for any record; check its "
                         "WHERE, or use \"upsert\" or an INSERT if the rows are not there yet");
    }
    for (size_t i = 0; i < count && statement->watched; i++) {
        statement->watched = leat_expect(ctx, "update", found);
    }
}

leat_status statements_fail(leat_context *ctx)
{
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "the record is a tombstone, so the fields in \"write\" would be NULL. Give a "
                     "statement in \"delete\", or set \"tombstones\" to \"skip\" or \"write\"");
}

leat_status statement_check_count(const struct statement *statement, leat_context *ctx,
                                  size_t count)
{
    return count == statement->query.count
               ? LEAT_OK
               : leat_fail(ctx, LEAT_ERR_FATAL,
                           "\"%s\" has a parameter in the database's own form, such as ? or $1, "
                           "which nothing fills; write :key, :value or :value.FIELD",
                           statement->name);
}
