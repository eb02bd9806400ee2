/* SPDX-License-Identifier: Apache-2.0 */
#include "convert.h"

#include "base/decimal.h"
#include "decimals.h"
#include "record/ascii.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"
#include "times.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* ---- Reading texts ---- */

static void end_echo(struct sql_context *context)
{
    (void)sqlite3_reset(context->echo);
    (void)sqlite3_stmt_status(context->echo, SQLITE_STMTSTATUS_VM_STEP, true);
}

double sql_read_real_as_sqlite(struct sql_context *context, leat_bytes text)
{
    (void)sqlite3_bind_text64(context->echo, 1, text.data, text.size, SQLITE_STATIC, SQLITE_UTF8);
    bool read = sqlite3_step(context->echo) == SQLITE_ROW;
    double real = read ? sqlite3_column_double(context->echo, 0) : HUGE_VAL;
    end_echo(context);
    return real;
}

static void read_number(struct sql_context *context, leat_bytes text, struct sql_value *value)
{
    value->kind = sql_read_integer(text, &value->integer) ? KIND_INTEGER : KIND_REAL;
    value->digits = NULL;
    if (value->kind == KIND_REAL && !sql_decimal_read(text, &value->real)) {
        value->real = sql_decimal_correct(sql_read_real_as_sqlite(context, text));
    }
}

static bool is_blank(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

static leat_bytes without_blanks(leat_bytes text)
{
    const char *at = text.data, *end = at + text.size;
    while (at < end && is_blank(*at)) {
        at++;
    }
    while (at < end && is_blank(end[-1])) {
        end--;
    }
    return (leat_bytes){at, (size_t)(end - at)};
}

static const char *skip_sign(const char *at, const char *end)
{
    return at + (at < end && (*at == '-' || *at == '+'));
}

/* Beyond JSON, it takes "+5", "007", ".5" and "5.". */
static bool is_number(leat_bytes text)
{
    const char *end = (const char *)text.data + text.size;
    const char *first = skip_sign(text.data, end), *at = ascii_skip_digits(first, end);
    bool has_point = at < end && *at == '.';
    at = ascii_skip_digits(at + has_point, end);
    if (at == first + has_point) {
        return false;
    }
    if (at < end && (*at == 'e' || *at == 'E')) {
        at = skip_sign(at + 1, end);
        return at < end && ascii_skip_digits(at, end) == end;
    }
    return at == end;
}

bool sql_parse_text(struct sql_context *context, struct sql_value *value, unsigned kinds)
{
    leat_bytes text = without_blanks(value->text);
    const char *at = text.data;
    struct sql_interval interval;
    if ((kinds & KINDS_NUMBER) != 0 && is_number(text)) {
        size_t plus = *at == '+';
        read_number(context, (leat_bytes){at + plus, text.size - plus}, value);
        return true;
    }
    if ((kinds & KINDS_TIME) != 0 && sql_time_read(text, value)) {
        return true;
    }
    if ((kinds & KINDS_BOOLEAN) != 0 && leat_sql_is_one_of(at, text.size, "true false")) {
        *value = sql_boolean(text.size == strlen("true"));
        return true;
    }
    if ((kinds & KINDS_INTERVAL) != 0 && sql_interval_read(text, &interval)) {
        *value = (struct sql_value){KIND_INTERVAL, .interval = interval};
        return true;
    }
    return false;
}

/* ---- Writing texts ---- */

/* Stored keys have the 15 digits that SQLite writes. */
static size_t write_real(const struct sql_value *number, char text[SQL_TIME_SIZE])
{
    return number->digits != NULL
               ? (size_t)(stpcpy(text, number->digits) - text)
               : strlen(sqlite3_snprintf(SQL_TIME_SIZE, text, "%!.15g", number->real));
}

/* A double that 15 digits give back stays one, so that it has its usual text. */
bool sql_keep_all_digits(struct sql_context *context, struct sql_value *value)
{
    enum { USUAL_DIGITS = 15, MOST_DIGITS = 17 };
    struct sql_decimal exact;
    if (value->kind != KIND_REAL || value->digits != NULL || isinf(value->real) ||
        sql_decimal_of(value->real, &exact)) {
        return true;
    }
    char text[32];
    int digits = USUAL_DIGITS - 1, size;
    do {
        size = snprintf(text, sizeof text, "%.*g", ++digits, value->real);
    } while (digits < MOST_DIGITS && strtod(text, NULL) != value->real);
    return digits == USUAL_DIGITS ||
           sql_copy(context, KIND_JSON, (leat_bytes){text, (size_t)size}, value);
}

static size_t write_long_decimal(const char *digits, int places, char text[SQL_TIME_SIZE])
{
    char *end = stpcpy(text, digits), *point = strchr(text, '.');
    if (point == NULL && places > 0) {
        point = end++;
        *point = '.';
    }
    while (point != NULL && end - point <= places && end < text + SQL_TIME_SIZE) {
        *end++ = '0';
    }
    return (size_t)(end - text);
}

size_t sql_write_decimal(const struct sql_value *number, int places, char text[SQL_TIME_SIZE])
{
    if (sql_is_long_decimal(number)) {
        return write_long_decimal(number->digits, places, text);
    }
    struct sql_decimal exact = {number->integer};
    if (number->kind == KIND_REAL && !sql_decimal_of(number->real, &exact)) {
        return 0;
    }
    uint64_t digits = exact.digits < 0 ? -(uint64_t)exact.digits : (uint64_t)exact.digits;
    char reversed[SQL_TIME_SIZE], *at = reversed;
    places = places > exact.scale ? places : exact.scale;
    for (int i = 0; i <= places || digits > 0; i++) {
        if (i == places && places > 0) {
            *at++ = '.';
        }
        bool pads = i < places - exact.scale;
        *at++ = (char)('0' + (pads ? 0 : digits % 10));
        digits /= pads ? 1 : 10;
    }
    size_t size = 0;
    if (exact.digits < 0) {
        text[size++] = '-';
    }
    while (at > reversed) {
        text[size++] = *--at;
    }
    return size;
}

bool sql_make_text(struct sql_context *context, struct sql_value *value)
{
    if (sql_is(value, KINDS_TEXT | KINDS_JSON | KINDS_BYTES)) {
        value->kind = KIND_TEXT;
        return true;
    }
    char *text = sql_allocate(context, SQL_TIME_SIZE);
    if (text == NULL) {
        return false;
    }
    size_t size;
    if (sql_is(value, KINDS_INTEGER | KINDS_BOOLEAN)) {
        size = decimal_write(value->integer, 0, text);
    } else if (value->kind == KIND_REAL) {
        size = write_real(value, text);
    } else {
        size = sql_time_write(value, text);
    }
    *value = sql_text(text, size);
    return true;
}

struct sql_description sql_describe(const struct sql_value *value)
{
    static const char *const names[] = {
        [KIND_INTEGER] = "number",     [KIND_BOOLEAN] = "boolean", [KIND_REAL] = "number",
        [KIND_TEXT] = "text",          [KIND_JSON] = "JSON",       [KIND_BYTES] = "BLOB",
        [KIND_DATE] = "date",          [KIND_INSTANT] = "instant", [KIND_INTERVAL] = "interval",
        [KIND_TIMESTAMP] = "timestamp"};
    struct sql_description description = {"NULL"};
    struct leat_excerpt shown = {""};
    if (value->kind == KIND_NULL) {
        return description;
    }
    if (sql_is(value, KINDS_TEXT | KINDS_JSON | KINDS_BYTES)) {
        shown = leat_utf8_excerpt(value->text.data, value->text.size);
    } else if (value->kind == KIND_BOOLEAN) {
        shown =
            value->integer != 0 ? (struct leat_excerpt){"true"} : (struct leat_excerpt){"false"};
    } else if (value->kind == KIND_INTEGER) {
        shown.text[decimal_write(value->integer, 0, shown.text)] = 0;
    } else if (value->kind == KIND_REAL) {
        (void)write_real(value, shown.text);
    } else {
        shown.text[sql_time_write(value, shown.text)] = 0;
    }
    const char *quote = sql_is(value, KINDS_TEXT | KINDS_BYTES) ? "\"" : "";
    (void)snprintf(description.text, sizeof description.text, "the %s %s%s%s", names[value->kind],
                   quote, shown.text, quote);
    return description;
}

/* ---- JSON ---- */

bool sql_value_of_json(struct sql_context *context, const leat_json_field *field, bool spaced,
                       struct sql_value *value)
{
    switch (field->kind) {
    case LEAT_JSON_ABSENT:
    case LEAT_JSON_NULL:
        value->kind = KIND_NULL;
        return true;
    case LEAT_JSON_NUMBER:
        read_number(context, field->text, value);
        return true;
    case LEAT_JSON_TRUE:
    case LEAT_JSON_FALSE:
        *value = sql_boolean(field->kind == LEAT_JSON_TRUE);
        return true;
    default:
        break;
    }
    bool is_string = field->kind == LEAT_JSON_STRING;
    *value = (struct sql_value){is_string ? KIND_TEXT : KIND_JSON, .text = field->text};
    if (is_string ? !field->escaped : !spaced) {
        return true;
    }
    char *text = sql_allocate(context, field->text.size);
    if (text == NULL) {
        return false;
    }
    value->text = (leat_bytes){text, is_string ? leat_json_unescape(field->text, text)
                                               : leat_json_compact(field->text, text)};
    return true;
}

/* This function is not inlined, so that the usual kinds need no buffer on the stack. */
__attribute__((noinline)) static void add_formatted(struct json_text *json,
                                                    const struct sql_value *value)
{
    char text[SQL_TIME_SIZE];
    if (value->kind == KIND_REAL) {
        json_text_add(json, text, write_real(value, text));
    } else {
        json_text_add_string(json, (leat_bytes){text, sql_time_write(value, text)});
    }
}

const char *sql_add_json(struct json_text *json, const struct sql_value *value)
{
    switch (value->kind) {
    case KIND_NULL:
        json_text_add(json, "null", strlen("null"));
        return NULL;
    case KIND_INTEGER:
        json_text_add_integer(json, value->integer);
        return NULL;
    case KIND_BOOLEAN: {
        const char *word = value->integer != 0 ? "true" : "false";
        json_text_add(json, word, strlen(word));
        return NULL;
    }
    case KIND_REAL:
        if (isinf(value->real)) {
            return "an infinite number";
        }
        if (value->digits != NULL || !json_text_add_short_real(json, value->real)) {
            add_formatted(json, value);
        }
        return NULL;
    case KIND_TEXT:
    case KIND_JSON:
        if (leat_utf8_prefix(value->text.data, value->text.size) < value->text.size) {
            return "a text that is not UTF-8";
        }
        if (value->kind == KIND_JSON) {
            json_text_add(json, value->text.data, value->text.size);
        } else {
            json_text_add_string(json, value->text);
        }
        return NULL;
    case KIND_BYTES:
        return "a BLOB";
    default:
        add_formatted(json, value);
        return NULL;
    }
}
