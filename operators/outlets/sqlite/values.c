/* SPDX-License-Identifier: Apache-2.0 */
/* The guessing of a parameter's type grows no further. A new doubt gets a message that names the
 * cast. */
#include "values.h"

#include "record/utf8.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Places ---- */

enum number_form values_form_of(const char *type)
{
    if (strcasestr(type, "INT") != NULL) {
        return NUMBER_REAL;
    }
    if (strcasestr(type, "CHAR") != NULL || strcasestr(type, "CLOB") != NULL ||
        strcasestr(type, "TEXT") != NULL) {
        return NUMBER_DIGITS;
    }
    bool untyped = *type == 0 || strcasestr(type, "BLOB") != NULL || strcasecmp(type, "ANY") == 0;
    bool is_double = strcasestr(type, "REAL") != NULL || strcasestr(type, "FLOA") != NULL ||
                     strcasestr(type, "DOUB") != NULL;
    return untyped ? NUMBER_UNTYPED : is_double ? NUMBER_DOUBLE : NUMBER_REAL;
}

/* The type of a column: in the table that the statement changes, or for a comparison in any other
   table that it names. */
static const char question[] =
    "SELECT c.type FROM (SELECT name FROM sqlite_schema WHERE type IN ('table', 'view') AND (name "
    "= ?1 COLLATE NOCASE OR instr(lower(?2), lower(name))) LIMIT -1) t, pragma_table_info(t.name) "
    "c WHERE c.name = ?3 COLLATE NOCASE OR c.cid = ?4 ORDER BY t.name = ?1 COLLATE NOCASE DESC";

static enum number_form form_without_column(const struct usage_parameter *use)
{
    return use->role == USAGE_TEXT                       ? NUMBER_TEXT
           : use->role == USAGE_COMPUTED || use->ordered ? NUMBER_REAL
                                                         : NUMBER_USUAL;
}

int values_describe(sqlite3 *connection, const struct statement *statement, enum number_form *forms)
{
    sqlite3_stmt *asking = NULL;
    int code = sqlite3_prepare_v2(connection, question, -1, &asking, NULL);
    for (size_t i = 0; i < statement->query.count && code == SQLITE_OK; i++) {
        const struct usage_parameter *use = &statement->usage.parameters[i];
        bool compared = use->role == USAGE_COMPARED;
        forms[i] = form_without_column(use);
        (void)sqlite3_bind_text(asking, 1, statement->usage.table_name, -1, SQLITE_STATIC);
        (void)sqlite3_bind_text(asking, 2, compared ? statement->query.text : NULL, -1,
                                SQLITE_STATIC);
        (void)sqlite3_bind_text(asking, 3, use->column, -1, SQLITE_STATIC);
        (void)sqlite3_bind_int(asking, 4, use->position);
        if (sqlite3_step(asking) == SQLITE_ROW) {
            const char *type = (const char *)sqlite3_column_text(asking, 0);
            forms[i] = values_form_of(type == NULL ? "" : type);
            forms[i] = forms[i] == NUMBER_DIGITS && compared ? NUMBER_TEXT : forms[i];
        }
        code = sqlite3_reset(asking);
        /* A view that is broken has no columns to tell, and the statement does not use it. */
        code = code == SQLITE_ERROR ? SQLITE_OK : code;
    }
    (void)sqlite3_finalize(asking);
    return code;
}

/* ---- Values ---- */

/* Whether the number comes back when the double is printed with as many digits as it has. */
static bool is_kept(leat_bytes number, double real)
{
    int digits = 0;
    int zeros = 0; /* behind the last other digit */
    for (const char *at = number.data; *at != 0 && *at != 'e' && *at != 'E'; at++) {
        if (*at >= '1' && *at <= '9') {
            digits += (digits > 0 ? zeros : 0) + 1;
            zeros = 0;
        }
        zeros += *at == '0';
    }
    if (digits == 0 || (digits <= DBL_DIG && isnormal(real))) {
        return true;
    }
    char text[32];
    int order = 0;
    int size = digits > DBL_DECIMAL_DIG ? 0 : snprintf(text, sizeof text, "%.*e", digits - 1, real);
    return size > 0 && leat_json_compare(number, (leat_bytes){text, (size_t)size}, &order) &&
           order == 0;
}

static bool is_numeric(enum number_form form)
{
    return form == NUMBER_REAL || form == NUMBER_DOUBLE;
}

static leat_status refuse_digits(leat_context *ctx, const char *name, leat_bytes number)
{
    return leat_fail(
        ctx, LEAT_ERR_RECORD,
        "%s: the number %s would lose digits as a REAL of SQLite; give it a TEXT column, "
        "which keeps them, or round it in the job",
        name, leat_utf8_excerpt(number.data, number.size).text);
}

static leat_status bind_number(leat_context *ctx, sqlite3_stmt *statement, int place,
                               const char *name, leat_bytes digits, enum number_form form)
{
    const char *text = digits.data;
    bool negative = *text == '-';
    bool large = false;
    int64_t whole = 0;
    const char *at = text + negative;
    for (; *at >= '0' && *at <= '9'; at++) { /* strtoll would cost a thirtieth of a small row */
        large = large || __builtin_mul_overflow(whole, 10, &whole) ||
                __builtin_add_overflow(whole, negative ? '0' - *at : *at - '0', &whole);
    }
    large = large || (form == NUMBER_DOUBLE && at - text > DBL_DIG);
    if (*at == 0 && !large && form != NUMBER_TEXT) {
        (void)sqlite3_bind_int64(statement, place, whole);
        return LEAT_OK;
    }
    bool as_text = form == NUMBER_TEXT || form == NUMBER_DIGITS || (*at == 0 && !is_numeric(form));
    double real = as_text ? 0 : strtod(text, NULL);
    bool kept = as_text || is_kept(digits, real);
    if (as_text || (!kept && form == NUMBER_UNTYPED)) {
        (void)sqlite3_bind_text(statement, place, text, (int)digits.size, SQLITE_STATIC);
        return LEAT_OK;
    }
    (void)sqlite3_bind_double(statement, place, real);
    return kept ? LEAT_OK : refuse_digits(ctx, name, digits);
}

/* A whole key, value or header that is no text, or holds a NUL, is a BLOB. */
leat_status values_bind(leat_context *ctx, sqlite3_stmt *statement, int place, const char *name,
                        const struct query_value *value, enum number_form form)
{
    const char *text = value->bytes.data;
    int size = (int)value->bytes.size;
    switch (value->kind) {
    case QUERY_NULL:
        (void)sqlite3_bind_null(statement, place);
        break;
    case QUERY_BOOLEAN:
        (void)sqlite3_bind_int(statement, place, *text == 't');
        break;
    case QUERY_NUMBER:
        return bind_number(ctx, statement, place, name, value->bytes, form);
    case QUERY_BYTES:
    case QUERY_TEXT:
        /* Beside numbers, SQLite makes a number of such a text too. */
        if (size > DBL_DIG && is_numeric(form) && leat_json_is_number(value->bytes)) {
            return bind_number(ctx, statement, place, name,
                               scratch_copy(ctx, text, value->bytes.size), form);
        }
        if (value->kind == QUERY_TEXT || query_is_text(value->bytes)) {
            (void)sqlite3_bind_text(statement, place, text, size, SQLITE_STATIC);
        } else {
            (void)sqlite3_bind_blob(statement, place, text, size, SQLITE_STATIC);
        }
        break;
    }
    return LEAT_OK;
}
