/* SPDX-License-Identifier: Apache-2.0 */
#include "call.h"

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

bool sql_call_fail(struct sql_call *call, const char *format, ...)
{
    char message[sizeof call->context->error];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    return sql_fail(call->context, "in %s, %s", sql_quote(call->site->text).text, message);
}

static const char *note_on_key(const struct sql_site *site)
{
    return strcmp(site->label, "by") == 0 ? ". A change of by needs a reset" : "";
}

void sql_call_warn(struct sql_call *call, const struct sql_value *value, const char *problem)
{
    const struct database_row *row = call->context->row;
    struct sql_site *site = call->site;
    if (row->record == NULL) {
        call->context->withheld_warning = true;
        return;
    }
    leat_count(row->ctx, "sql_mismatches", 1);
    if (site->warned) {
        return;
    }
    site->warned = true;
    struct sql_quotation sql = sql_quote(site->text);
    char id[512];
    (void)snprintf(id, sizeof id, "sql:%.300s:%s", site->label, sql.text);
    leat_warn_once(row->ctx, id, "%s: in %s, %s %s%s", site->label, sql.text,
                   sql_describe(value).text, problem, note_on_key(site));
}

void sql_call_warn_of_zero(struct sql_call *call)
{
    const struct database_row *row = call->context->row;
    struct sql_site *site = call->site;
    if (row->record == NULL || site->warned_of_zero) {
        return;
    }
    site->warned_of_zero = true;
    struct sql_quotation sql = sql_quote(site->text);
    char id[512];
    (void)snprintf(id, sizeof id, "zero:%.300s:%s", site->label, sql.text);
    leat_warn_once(
        row->ctx, id,
        "%s: in %s, a division by 0 gives NULL; if that is meant, divide by nullif(x, 0)%s",
        site->label, sql.text, note_on_key(site));
}

bool sql_call_mismatch(struct sql_call *call, const struct sql_value *value, const char *problem)
{
    if (call->site->lenient) {
        sql_call_warn(call, value, problem);
        return true;
    }
    return sql_call_fail(call, "%s %s", sql_describe(value).text, problem);
}

/* The name of a site is that of a function, or the symbol of an operator. */
static int prepare_form(struct sql_call *call, const char *form)
{
    const char *name = call->site->name;
    sqlite3_str *text = sqlite3_str_new(NULL);
    if (form != NULL) {
        sqlite3_str_appendf(text, "SELECT %s", form);
    } else if (!leat_sql_is_name(name[0])) {
        sqlite3_str_appendf(text, call->count == 1 ? "SELECT %s ?" : "SELECT ? %s ?", name);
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
            sql_call_warn(call, &values[i], LONG_DECIMAL_PROBLEM);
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
