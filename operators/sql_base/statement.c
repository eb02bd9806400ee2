/* SPDX-License-Identifier: Apache-2.0 */
#include "statement.h"

#include "checks.h"
#include "functions/zones.h"
#include "record/time/time_calendar.h"
#include "record/utf8.h"
#include "values/sqlite_values.h"

#include <math.h>

leat_status statement_fail(const struct statement *statement)
{
    const struct sql_context *context = &statement->database->context;
    return leat_fail(context->row->ctx, context->out_of_memory ? LEAT_ERR_FATAL : LEAT_ERR_RECORD,
                     "%s%s", sql_label(context->row->ctx, statement->tree->label).text,
                     context->error);
}

static void prepare_unescaping(struct statement *statement)
{
    const struct database *database = statement->database;
    if (sqlite3_prepare_v3(database->context.connection, statement->unescaping_sql, -1,
                           SQLITE_PREPARE_PERSISTENT, &statement->unescaping, NULL) != SQLITE_OK) {
        leat_warn_once(database->row.ctx, "escaped_names",
                       "%s: SQLite before 3.45 may miss a field whose name a record writes with "
                       "escapes; read it by its name, and not with -> or ->>",
                       statement->tree->label);
        statement->unescaping = statement->plain;
    }
}

static void begin_run(struct statement *statement)
{
    struct database *database = statement->database;
    statement->running = statement->plain;
    database->run++;
    database->gaps.running = statement->paths;
    database->gaps.deferred = NULL;
    if (statement->unescaping_sql == NULL || !escapes_in_row(&database->row)) {
        return;
    }
    if (statement->unescaping == NULL) {
        prepare_unescaping(statement);
    }
    statement->running = statement->unescaping;
    database->mentions = statement->literals;
}

leat_status statement_next(struct statement *statement)
{
    struct database *database = statement->database;
    if (statement->plain == NULL) {
        return LEAT_NOT_FOUND;
    }
    if (statement->running == NULL) {
        begin_run(statement);
    }
    database_free_values(database);
    int code = sqlite3_step(statement->running);
    if (code == SQLITE_DONE) {
        return LEAT_NOT_FOUND;
    }
    if (code == SQLITE_ROW && database->gaps.deferred == NULL) {
        return LEAT_OK;
    }
    if (code == SQLITE_ROW) {
        (void)sql_fail(&database->context, "%s", database->gaps.deferred);
    } else {
        (void)sql_error_from_sqlite(&database->context, code);
    }
    return statement_fail(statement);
}

leat_status statement_compute(struct statement *statement, struct sql_value *value)
{
    leat_status status = statement_first(statement);
    value->kind = KIND_NULL;
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    return statement_column(statement, 0, value) ? LEAT_OK : statement_fail(statement);
}

bool statement_check_key(struct statement *statement, int column, const struct sql_value *value)
{
    struct result_column *key = &statement->columns[column];
    if (value->kind == KIND_REAL && value->digits == NULL && fabs(value->real) >= 0x1p63) {
        char digits[32];
        return sql_fail(&statement->database->context,
                        "key is the REAL %s, so digits were lost; write -> in place of ->> to "
                        "keep all digits of a number",
                        sqlite3_snprintf(sizeof digits, digits, "%!.15g", value->real));
    }
    if (!sql_is(value, key->key_forms) &&
        (value->kind != KIND_REAL || value->real == trunc(value->real))) {
        return checks_form_of_key(&key->site, statement->database, &key->key_forms, value);
    }
    return true;
}

bool statement_make_ms(struct statement *statement, const char *name, struct sql_value *value)
{
    struct sql_context *context = &statement->database->context;
    if (value->kind == KIND_NULL || sql_is(value, KINDS_INTEGER | KINDS_BOOLEAN)) {
        return true;
    }
    /* A state may hold the milliseconds as a text. */
    if (statement->database->keyed && value->kind == KIND_TEXT && value->text.size > 1 &&
        sql_read_integer(value->text, &(int64_t){0})) {
        return sql_parse_text(context, value, KINDS_NUMBER);
    }
    struct sql_site site = {.zone = context->zone.rules,
                            .constants =
                                context->zone.has_foreign_source ? &statement->tree->arena : NULL};
    const struct sql_call call = {context, &site};
    if (sql_zone_is_foreign(&call, value)) {
        return sql_fail(context, "%s is %s, which " FOREIGN_TIME_PROBLEM, name,
                        sql_describe(value).text);
    }
    if (sql_is(value, KINDS_TIME) ||
        (value->kind == KIND_TEXT && sql_parse_text(context, value, KINDS_TIME))) {
        sql_zone_place(&call, value);
        *value = sql_integer(calendar_divide(value->time_us, 1000));
        return true;
    }
    return sql_make_text(context, value) &&
           sql_fail(context, "%s is \"%s\"; expected an INTEGER of ms since 1970, or NULL", name,
                    leat_utf8_excerpt(value->text.data, value->text.size).text);
}
