/* SPDX-License-Identifier: Apache-2.0 */
#include "arguments.h"

#include "sql_base/values/calendar.h"
#include "sql_base/values/times.h"
#include "zones.h"

#include <math.h>
#include <string.h>

enum {
    KINDS_WRITTEN = KINDS_NUMBER | KINDS_BOOLEAN | KINDS_TIME | KINDS_INTERVAL | KINDS_JSON,
    KINDS_PARSED = KINDS_TEXT | KINDS_JSON
};

static const struct declaration {
    char letter;
    unsigned taken, always_converted, maybe_converted;
    const char *problem;
} declarations[] = {
    {'n', KINDS_NUMBER, KINDS_BOOLEAN, KINDS_PARSED,
     "is not a number; write TRY_CAST(x AS DOUBLE) to get NULL for it"},
    {'i', KINDS_INTEGER, KINDS_BOOLEAN, KINDS_REAL | KINDS_PARSED,
     "is not a whole number; write TRY_CAST(x AS BIGINT), which rounds or gives NULL"},
    {'b', KINDS_BOOLEAN, KINDS_NUMBER, KINDS_PARSED,
     "is neither true nor false; compare it, test it with IS NULL, or write TRY_CAST(x AS "
     "BOOLEAN)"},
    {'t', KINDS_TEXT, KINDS_WRITTEN, 0, "is not a text; write CAST(x AS TEXT) or hex(x)"},
    {'s', KINDS_TEXT | KINDS_BYTES, KINDS_WRITTEN, 0, "is not a text"},
    {'d', KINDS_TIME, 0, KINDS_NUMBER | KINDS_TEXT,
     "is not an ISO 8601 time; read other formats with strptime or parse_timestamp, or write "
     "TRY_CAST(x AS TIMESTAMP) to get NULL for it"},
    {'v', KINDS_INTERVAL, 0, KINDS_TEXT, "is not an interval, such as INTERVAL '1 day'"},
    {'j', KINDS_JSON, KINDS_INTEGER | KINDS_BOOLEAN, KINDS_REAL | KINDS_TEXT,
     "is not JSON; write TRY_CAST(x AS JSON) to get NULL for it"},
    {'a', 0, 0, KINDS_PARSED, "is not an array; split(x, ',') makes one of a text"},
    {0, KINDS_ANY, 0, 0, ""},
};

static const struct declaration *declaration_of(char letter)
{
    const struct declaration *declaration = declarations;
    while (declaration->letter != letter && declaration->letter != 0) {
        declaration++;
    }
    return declaration;
}

unsigned sql_argument_kinds(char letter)
{
    return declaration_of(letter)->taken;
}

unsigned sql_argument_safe_kinds(char letter)
{
    return sql_argument_kinds(letter) | declaration_of(letter)->always_converted;
}

unsigned sql_argument_possible_kinds(char letter)
{
    return sql_argument_safe_kinds(letter) | declaration_of(letter)->maybe_converted;
}

const char *sql_argument_problem(char letter, const struct sql_value *value)
{
    if (letter == 'd' && value->kind == KIND_TEXT &&
        sql_time_read(value->text, &(struct sql_value){0})) {
        return FOREIGN_TIME_PROBLEM;
    }
    if (letter == 'd' && sql_is(value, KINDS_NUMBER)) {
        return "does not look like milliseconds since 1970; write to_timestamp(x) for seconds, "
               "to_timestamp_ltz(x, 3) for milliseconds, DATE '1970-01-01' + x for days, or "
               "strptime(x, '%Y%m%d') for the digits of a date";
    }
    if ((letter == 't' || letter == 's') && value->kind == KIND_BOOLEAN) {
        return BOOLEAN_PROBLEM;
    }
    if ((letter == 'n' || letter == 'i') && sql_is(value, KINDS_TIME | KINDS_INTERVAL)) {
        return "is not a number; write EXTRACT(EPOCH FROM x) for its seconds";
    }
    return declaration_of(letter)->problem;
}

static bool make_number(struct sql_context *context, struct sql_value *value, unsigned parsed)
{
    if (sql_is(value, KINDS_PARSED) && !sql_parse_text(context, value, parsed)) {
        return false;
    }
    value->kind = value->kind == KIND_BOOLEAN ? KIND_INTEGER : value->kind;
    return true;
}

static bool make_whole(struct sql_value *number)
{
    if (number->kind == KIND_REAL && fabs(number->real) < 0x1p63 &&
        number->real == trunc(number->real)) {
        *number = sql_integer((int64_t)number->real);
    }
    return number->kind == KIND_INTEGER;
}

static bool make_json(struct sql_context *context, struct sql_value *value)
{
    leat_json_field root;
    size_t wrong_at;
    if (value->kind == KIND_JSON) {
        return true;
    }
    *value = value->kind == KIND_BOOLEAN ? sql_word_of(value) : *value;
    if (!sql_make_text(context, value) || leat_json_check(value->text, &root, &wrong_at) != NULL) {
        return false;
    }
    char *compact = sql_allocate(context, value->text.size);
    if (compact != NULL) {
        *value = (struct sql_value){KIND_JSON,
                                    .text = {compact, leat_json_compact(value->text, compact)}};
    }
    return compact != NULL;
}

/* Returns whether a number reads as 202405011030 or 20240501103000. As epoch ms, those lie in 1976
 * or after the year 2500. */
static bool has_digits_of_time(int64_t number)
{
    bool has_seconds = number >= INT64_C(10000000000000);
    int64_t minutes = has_seconds ? number / 100 : number, date = minutes / 10000;
    return date >= 19000101 && date < 22000101 && minutes / 100 % 100 < 24 && minutes % 100 < 60 &&
           sql_date_exists((int)(date / 10000), (int)(date / 100 % 100), (int)(date % 100));
}

/* A time within twelve days of 1970-01-01 is more likely a count of days, a length, or the digits
 * of a date. Only 0 is a usual time. */
static bool may_be_ms(const struct sql_call *call, const struct sql_value *number)
{
    double ms = fabs(sql_double(number));
    return call->site->unit == UNIT_EPOCH_MS || ms == 0 ||
           (ms >= 1e9 && !(number->kind == KIND_INTEGER && has_digits_of_time(number->integer)));
}

static bool make_time(struct sql_call *call, struct sql_value *value)
{
    if (value->kind == KIND_TEXT) {
        if (call->site->constants != NULL && sql_zone_is_foreign(call, value)) {
            return false;
        }
        if (sql_time_read(value->text, value)) {
            if (value->kind == KIND_TIMESTAMP) {
                sql_zone_place(call, value);
            }
            return true;
        }
        /* Fewer digits are more likely a date such as 20240501 than milliseconds. */
        return sql_parse_text(call->context, value, KINDS_NUMBER) && sql_double(value) >= 1e12 &&
               sql_double(value) < 1e13 && sql_time_of_ms(value, value);
    }
    return may_be_ms(call, value) && sql_time_of_ms(value, value);
}

bool sql_argument_make_length(const struct sql_call *call, struct sql_value *value)
{
    if (call->site->unit == UNIT_LENGTH && value->kind == KIND_INTEGER &&
        sql_time_in_range((__int128)value->integer * 1000)) {
        int64_t us = value->integer * 1000;
        *value = (struct sql_value){
            KIND_INTERVAL, .interval = {.days = (int32_t)(us / SQL_DAY_US), .us = us % SQL_DAY_US}};
    }
    return value->kind == KIND_INTERVAL;
}

bool sql_argument_write_number(struct sql_call *call, struct sql_places places,
                               struct sql_value *value)
{
    const struct sql_value number = *value;
    if (number.kind == KIND_INTEGER && places.count == 0) {
        return sql_make_text(call->context, value);
    }
    char text[SQL_TIME_SIZE];
    size_t size =
        sql_write_decimal(&number, places.is_fixed ? places.count : number.kind == KIND_REAL, text);
    return size == 0 ? sql_make_text(call->context, value)
                     : sql_copy(call->context, KIND_TEXT, (leat_bytes){text, size}, value);
}

void sql_argument_write_space(const struct sql_value *given, struct sql_value *text)
{
    if (given->kind == KIND_TIMESTAMP) { /* The text has just been written into the arena. */
        ((char *)(uintptr_t)text->text.data)[strlen("YYYY-MM-DD")] = ' ';
    }
}

bool sql_argument_require_digits(struct sql_call *call, const struct sql_value *value)
{
    enum { MOST_ID_DIGITS = 40 }; /* A larger number was written with an exponent. */
    return value->kind != KIND_REAL || value->digits != NULL || fabs(value->real) < 0x1p63 ||
           fabs(value->real) >= pow(10, MOST_ID_DIGITS) ||
           sql_call_mismatch(call, value, LONG_ID_PROBLEM);
}

/* Converts a value whose kind is among those that arguments of this letter may have. */
static bool convert(struct sql_call *call, char letter, struct sql_value *value)
{
    struct sql_context *context = call->context;
    switch (letter) {
    case 'n':
        return make_number(context, value, KINDS_NUMBER);
    case 'i':
        return make_number(context, value, KINDS_NUMBER) && make_whole(value);
    case 'b':
        if (!make_number(context, value, KINDS_NUMBER | KINDS_BOOLEAN)) {
            return false;
        }
        *value = sql_boolean(sql_double(value) != 0);
        return true;
    case 'd':
        return make_time(call, value);
    case 'v':
        return sql_parse_text(context, value, KINDS_INTERVAL);
    case 'j':
        return make_json(context, value);
    case 'a':
        return make_json(context, value) && leat_json_root(value->text).kind == LEAT_JSON_ARRAY;
    default:
        if (value->kind == KIND_BOOLEAN && call->site->function != NULL &&
            (call->site->function->traits & FUNCTION_NO_BOOLEAN) != 0) {
            return false;
        }
        *value = value->kind == KIND_BOOLEAN ? sql_word_of(value) : *value;
        return sql_zone_write(context, call->site->zone, false, value) &&
               sql_make_text(context, value);
    }
}

bool sql_argument_convert(struct sql_call *call, char letter, struct sql_value *value)
{
    const struct declaration *declaration = declaration_of(letter);
    struct sql_value converted = *value;
    if (sql_is(value, declaration->taken)) {
        return true;
    }
    if (!sql_is(value, declaration->always_converted | declaration->maybe_converted) ||
        !convert(call, letter, &converted)) {
        return false;
    }
    *value = converted;
    return true;
}

bool sql_argument_require_time_or_interval(struct sql_call *call, struct sql_value *value)
{
    return sql_argument_make_length(call, value) || sql_argument_convert(call, 'd', value) ||
           (sql_is(value, KINDS_PARSED) && sql_parse_text(call->context, value, KINDS_INTERVAL)) ||
           sql_call_mismatch(call, value, sql_argument_problem('d', value));
}
