/* SPDX-License-Identifier: Apache-2.0 */
#include "call.h"

#include "record/extensions/wording.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"
#include "sql_base/values/sqlite_values.h"

#include <string.h>

struct sql_quotation sql_quote(leat_bytes sql)
{
    struct sql_quotation quotation;
    size_t most = sizeof quotation.text - sizeof "...";
    size_t size = leat_utf8_prefix(sql.data, sql.size < most ? sql.size : most);
    (void)snprintf(quotation.text, sizeof quotation.text, "%.*s%s", (int)size,
                   (const char *)sql.data, size < sql.size ? "..." : "");
    for (char *at = quotation.text; (at = strpbrk(at, "\r\n")) != NULL;) {
        *at = ' ';
    }
    return quotation;
}

struct sql_quotation sql_quote_written(leat_context *ctx, leat_bytes sql)
{
    if (!leat_is_view(ctx)) {
        return sql_quote(sql);
    }
    const struct leat_words written = leat_wording(ctx)->spell(ctx, sql);
    return sql_quote((leat_bytes){written.text, strlen(written.text)});
}

struct leat_words sql_label(leat_context *ctx, const char *label)
{
    struct leat_words words = {""};
    if (!leat_is_view(ctx)) {
        (void)snprintf(words.text, sizeof words.text, "%s: ", label);
    }
    return words;
}

bool sql_call_fail(struct sql_call *call, const char *format, ...)
{
    char message[sizeof call->context->error];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    return sql_fail(call->context, "in %s, %s",
                    sql_quote_written(call->context->row->ctx, call->site->text).text, message);
}

/* The cast of a declared column is not the user's to change, so the host replaces the fix, which
   follows the semicolon of `problem`. */
bool sql_call_mismatch(struct sql_call *call, const struct sql_value *value, const char *problem)
{
    leat_context *ctx = call->context->row->ctx;
    const struct leat_misfit misfit = {
        call->site->text,
        sql_is(value, KINDS_TEXT | KINDS_JSON | KINDS_BYTES) ? value->text : (leat_bytes){0},
        sql_is(value, KINDS_NUMBER) ? sql_double(value) : 0};
    const struct leat_words fix = leat_is_view(ctx)
                                      ? leat_wording(ctx)->advise_on_column(ctx, &misfit)
                                      : (struct leat_words){""};
    if (fix.text[0] == 0) {
        return sql_call_fail(call, "%s %s", sql_describe(value).text, problem);
    }
    return sql_fail(call->context, "in the column %s, %s %.*s; %s",
                    sql_quote_written(ctx, call->site->text).text, sql_describe(value).text,
                    (int)strcspn(problem, ";"), problem, fix.text);
}

static int prepare_form(struct sql_call *call, const char *form)
{
    const char *name = call->site->name;
    sqlite3_str *text = sqlite3_str_new(NULL);
    if (form != NULL) {
        sqlite3_str_appendf(text, "SELECT %s", form);
    } else if (!leat_sql_is_name(name[0])) { /* The name is the symbol of an operator. */
        sqlite3_str_appendf(text, "SELECT ? %s ?", name);
    } else {
        sqlite3_str_appendf(text, "SELECT \"%w\"(", name);
        for (int i = 0; i < call->count; i++) {
            sqlite3_str_appendall(text, i == 0 ? "?" : ", ?");
        }
        sqlite3_str_appendall(text, ")");
    }
    char *sql = sqlite3_str_finish(text);
    int code = sql == NULL
                   ? SQLITE_NOMEM
                   : sqlite3_prepare_v3(call->context->connection, sql, -1,
                                        SQLITE_PREPARE_PERSISTENT, &call->site->in_sqlite, NULL);
    sqlite3_free(sql);
    return code;
}

static bool run_form(struct sql_call *call, const struct sql_value *values)
{
    struct sql_context *context = call->context;
    sqlite3_stmt *statement = call->site->in_sqlite;
    for (int i = 0; i < sqlite3_bind_parameter_count(statement); i++) {
        if (sql_is_long_decimal(&values[i]) && call->site->function != NULL &&
            call->site->function->result != KINDS_REAL) {
            return sql_call_mismatch(call, &values[i], LONG_DECIMAL_PROBLEM);
        }
        if (!sql_value_bind(context, values[i], statement, i + 1)) {
            return false;
        }
    }
    int code = sqlite3_step(statement);
    if (code != SQLITE_ROW) {
        return sql_error_from_sqlite(context, code);
    }
    const struct sql_function *function = call->site->function;
    unsigned kinds =
        function != NULL && function->result == KINDS_BOOLEAN ? KINDS_BOOLEAN : KINDS_ANY;
    struct sql_value *result = call->result;
    return sql_value_from_sqlite(context, sqlite3_column_value(statement, 0), kinds, result) &&
           (!sql_is(result, KINDS_TEXT | KINDS_JSON | KINDS_BYTES) ||
            sql_copy(context, result->kind, result->text, result));
}

bool sql_call_sqlite(struct sql_call *call, const char *form, const struct sql_value *values)
{
    int code = call->site->in_sqlite == NULL ? prepare_form(call, form) : SQLITE_OK;
    if (code != SQLITE_OK) {
        return sql_error_from_sqlite(call->context, code);
    }
    bool computed = run_form(call, values);
    (void)sqlite3_reset(call->site->in_sqlite);
    (void)sqlite3_stmt_status(call->site->in_sqlite, SQLITE_STMTSTATUS_VM_STEP, true);
    return computed;
}

void sql_site_finish(struct sql_site *site)
{
    (void)sqlite3_finalize(site->in_sqlite);
    if (site->cache != NULL && site->free_cache != NULL) {
        site->free_cache(site->cache);
    }
}
