/* SPDX-License-Identifier: Apache-2.0 */
#include "sqlite_values.h"

#include "base/decimal.h"
#include "decimals.h"

#include <stdlib.h>
#include <string.h>

/* A long decimal passes SQLite as its REAL. Its digits wait in one of these slots, which are used
 * in turn, and its subtype is FIRST_SLOT_SUBTYPE plus the number of that slot. */
enum { FIRST_SLOT_SUBTYPE = 128, SLOT_COUNT = 128 };

struct sql_passed_digits {
    unsigned next;
    double reals[SLOT_COUNT];
    char digits[SLOT_COUNT][DECIMAL_SIZE + 1];
};

static bool pass_digits(struct sql_context *context, const struct sql_value *value,
                        sqlite3_context *to)
{
    if (context->passed_digits == NULL) {
        context->passed_digits = calloc(1, sizeof *context->passed_digits);
    }
    struct sql_passed_digits *passed = context->passed_digits;
    if (passed == NULL) {
        return sql_fail_for_memory(context);
    }
    unsigned slot = passed->next++ % SLOT_COUNT;
    passed->reals[slot] = value->real;
    (void)stpcpy(passed->digits[slot], value->digits);
    sqlite3_result_subtype(to, FIRST_SLOT_SUBTYPE + slot);
    return true;
}

static bool take_digits(struct sql_context *context, sqlite3_value *from, struct sql_value *value)
{
    const struct sql_passed_digits *passed = context->passed_digits;
    unsigned subtype = sqlite3_value_subtype(from), slot = subtype % SLOT_COUNT;
    if (subtype < FIRST_SLOT_SUBTYPE) {
        return true;
    }
    if (passed->reals[slot] != sqlite3_value_double(from)) {
        return sql_fail(context,
                        "a row has more than %d decimals of more than 15 digits; compute some of "
                        "them in another node",
                        SLOT_COUNT);
    }
    char *digits = sql_allocate(context, sizeof passed->digits[slot]);
    if (digits != NULL) {
        value->digits = memcpy(digits, passed->digits[slot], sizeof passed->digits[slot]);
    }
    return digits != NULL;
}

bool sql_value_from_sqlite(struct sql_context *context, sqlite3_value *from, unsigned kinds,
                           struct sql_value *value)
{
    int type = sqlite3_value_type(from);
    if (type == SQLITE_INTEGER) {
        value->integer = sqlite3_value_int64(from);
        bool is_boolean =
            (kinds & KINDS_BOOLEAN) != 0 && (uint64_t)value->integer <= 1 &&
            ((kinds & KINDS_INTEGER) == 0 || sqlite3_value_subtype(from) == BOOLEAN_SUBTYPE);
        value->kind = is_boolean ? KIND_BOOLEAN : KIND_INTEGER;
        return true;
    }
    if (type == SQLITE_NULL) {
        value->kind = KIND_NULL;
        return true;
    }
    if (type == SQLITE_FLOAT) {
        *value = sql_real(sql_decimal_correct(sqlite3_value_double(from)));
        return context->passed_digits == NULL || take_digits(context, from, value);
    }
    unsigned subtype = sqlite3_value_subtype(from);
    /* sqlite3_value_text would copy a text to end it with a NUL. */
    const void *data = sqlite3_value_blob(from);
    *value = sql_text(data == NULL ? "" : data, (size_t)sqlite3_value_bytes(from));
    if (data == NULL && value->text.size > 0) {
        return sql_fail_for_memory(context);
    }
    if (type == SQLITE_BLOB) {
        value->kind = KIND_BYTES;
    } else if (subtype == JSON_SUBTYPE) {
        value->kind = KIND_JSON;
    } else if (subtype == TIME_SUBTYPE || (kinds & KINDS_TEXT) == 0) {
        (void)sql_parse_text(context, value, kinds & (KINDS_TIME | KINDS_INTERVAL));
    }
    return true;
}

/* A function of SQLite reallocates a text unless SQLite itself has found its closing NUL. */
__attribute__((noinline)) static void result_text(sqlite3_context *to, leat_bytes text)
{
    char ended[256];
    if (text.size >= sizeof ended || memchr(text.data, 0, text.size) != NULL) {
        sqlite3_result_text64(to, text.data, text.size, SQLITE_TRANSIENT, SQLITE_UTF8);
        return;
    }
    *(char *)mempcpy(ended, text.data, text.size) = 0;
    sqlite3_result_text(to, ended, -1, SQLITE_TRANSIENT);
}

bool sql_value_to_sqlite(struct sql_context *context, struct sql_value *value, sqlite3_context *to)
{
    unsigned subtype = value->kind == KIND_JSON ? JSON_SUBTYPE : 0;
    switch (value->kind) {
    case KIND_NULL:
        sqlite3_result_null(to);
        return true;
    case KIND_INTEGER:
        sqlite3_result_int64(to, value->integer);
        return true;
    case KIND_BOOLEAN:
        sqlite3_result_int64(to, value->integer);
        sqlite3_result_subtype(to, BOOLEAN_SUBTYPE);
        return true;
    case KIND_REAL:
        sqlite3_result_double(to, value->real);
        return value->digits == NULL || pass_digits(context, value, to);
    case KIND_BYTES:
        sqlite3_result_blob64(to, value->text.data, value->text.size, SQLITE_TRANSIENT);
        return true;
    case KIND_TEXT:
    case KIND_JSON:
        break;
    case KIND_DOCUMENT:
        subtype = DOCUMENT_SUBTYPE;
        break;
    default:
        subtype = TIME_SUBTYPE;
        if (!sql_make_text(context, value)) {
            return false;
        }
    }
    result_text(to, value->text);
    if (subtype != 0) {
        sqlite3_result_subtype(to, subtype);
    }
    return true;
}

bool sql_value_bind(struct sql_context *context, struct sql_value value, sqlite3_stmt *statement,
                    int number)
{
    int code;
    if (value.kind == KIND_NULL) {
        code = sqlite3_bind_null(statement, number);
    } else if (sql_is(&value, KINDS_INTEGER | KINDS_BOOLEAN)) {
        code = sqlite3_bind_int64(statement, number, value.integer);
    } else if (value.kind == KIND_REAL) {
        code = sqlite3_bind_double(statement, number, value.real);
    } else if (value.kind == KIND_BYTES) {
        code =
            sqlite3_bind_blob64(statement, number, value.text.data, value.text.size, SQLITE_STATIC);
    } else if (sql_make_text(context, &value)) {
        code = sqlite3_bind_text64(statement, number, value.text.data, value.text.size,
                                   SQLITE_STATIC, SQLITE_UTF8);
    } else {
        return false;
    }
    return code == SQLITE_OK || sql_error_from_sqlite(context, code);
}

void sql_error_to_sqlite(const struct sql_context *context, sqlite3_context *to)
{
    if (context->out_of_memory) {
        sqlite3_result_error_nomem(to);
    } else {
        sqlite3_result_error(to, context->error, -1);
    }
}

bool sql_error_from_sqlite(struct sql_context *context, int code)
{
    if (code == SQLITE_NOMEM) {
        return sql_fail_for_memory(context);
    }
    return sql_fail(context, "%s",
                    code == SQLITE_INTERRUPT ? "ended after 100 million steps of SQLite"
                                             : sqlite3_errmsg(context->connection));
}
