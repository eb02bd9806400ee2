/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of the operators. evaluate.c computes logic, comparisons and arithmetic by itself. */
#include "arguments.h"
#include "arrays.h"
#include "results.h"
#include "sql_base/values/long_decimals.h"
#include "sql_base/values/times.h"

#include <string.h>

static bool first_argument(struct sql_call *call)
{
    *call->result = call->arguments[0];
    return true;
}

static bool negate(struct sql_call *call)
{
    struct sql_value *value = call->result;
    *value = call->given[0];
    if (value->kind == KIND_INTERVAL && sql_interval_multiply(&value->interval, -1)) {
        return true;
    }
    if (!sql_argument_convert(call, 'n', value)) {
        return sql_call_mismatch(call, value, sql_argument_problem('n', value));
    }
    struct long_decimal exact;
    if (sql_is_long_decimal(value) && long_decimal_of(value, &exact)) {
        exact.digits = -exact.digits;
        return long_decimal_give(call->context, exact, value);
    }
    if (value->kind == KIND_INTEGER && value->integer == INT64_MIN) {
        return sql_fail_for_overflow(call, true);
    }
    *value = value->kind == KIND_INTEGER ? sql_integer(-value->integer) : sql_real(0 - value->real);
    return true;
}

static bool is_container(const struct sql_value *value)
{
    return value->kind == KIND_JSON && leat_json_root(value->text).kind != LEAT_JSON_ABSENT;
}

/* Returns whether the value is a text between these two brackets, blanks aside. */
static bool is_enclosed(const struct sql_value *value, const char *brackets)
{
    if (value->kind != KIND_TEXT || value->text.size < 2) {
        return false;
    }
    const char *first = value->text.data, *last = first + value->text.size - 1;
    while (first < last && *first == ' ') {
        first++;
    }
    return *first == brackets[0] && *last == brackets[1];
}

/* Other engines merge an object or array with its like, which may be written as a text. They also
 * add any item to the end of an array, and a number to its start. */
static bool would_merge(const struct sql_value *a, const struct sql_value *b)
{
    if (is_container(a)) {
        return *(const char *)a->text.data == '[' || is_container(b) || sql_is(b, KINDS_NUMBER) ||
               is_enclosed(b, "{}") || is_enclosed(b, "[]");
    }
    return is_container(b) &&
           (sql_is(a, KINDS_NUMBER) || is_enclosed(a, "{}") || is_enclosed(a, "[]"));
}

static bool concatenate(struct sql_call *call)
{
    leat_bytes a = call->arguments[0].text, b = call->arguments[1].text;
    const struct sql_value *given = call->given;
    if (sql_json_begins_with(&given[0], '[') && sql_json_begins_with(&given[1], '[')) {
        return sql_array_concat(call);
    }
    if (would_merge(&given[0], &given[1])) {
        return sql_call_mismatch(call, &given[!is_container(given)],
                                 "is not a text; write json_patch for objects, array_concat or "
                                 "array_append for arrays, or concat for texts");
    }
    sql_argument_write_space(&given[0], &call->arguments[0]);
    sql_argument_write_space(&given[1], &call->arguments[1]);
    char *text = sql_allocate(call->context, a.size + b.size);
    if (text == NULL) {
        return false;
    }
    memcpy(mempcpy(text, a.data, a.size), b.data, b.size);
    *call->result = sql_text(text, a.size + b.size);
    return true;
}

static bool combine_bits(struct sql_call *call)
{
    int64_t a = call->arguments[0].integer, b = call->arguments[call->count - 1].integer;
    char symbol = call->site->name[0];
    *call->result = sql_integer(symbol == '&' ? a & b : symbol == '|' ? a | b : ~a);
    return true;
}

static bool shift_bits(struct sql_call *call)
{
    int64_t bits = call->arguments[0].integer, distance = call->arguments[1].integer;
    if (distance < 0 || distance > 63) {
        return sql_call_sqlite(call, NULL, call->arguments);
    }
    bool left = call->site->name[0] == '<';
    *call->result = sql_integer(left ? (int64_t)((uint64_t)bits << distance) : bits >> distance);
    return true;
}

const struct sql_function sql_operator_functions[] = {
    {"+", "x", 0, 0, first_argument},
    {"as_value", "x", 0, 0, first_argument, "as_value(x)", "Gives x, as in ksqlDB.", "as_value(7)",
     "7"},
    {"-", "x", KINDS_NUMBER | KINDS_INTERVAL, 0, negate},
    {"||", "ss", KINDS_TEXT, 0, concatenate, "a || b",
     "Joins two texts, or two arrays. Arithmetic is done first.", "'n=' || 1 + 2", "\"n=3\""},
    {"& |", "ii", KINDS_INTEGER, 0, combine_bits, "a & b, a | b",
     "The bits that both have, or that either has.", "6 & 3", "2"},
    {"~", "i", KINDS_INTEGER, 0, combine_bits, "~a", "Inverts all bits.", "~5", "-6"},
    {"<< >>", "ii", KINDS_INTEGER, 0, shift_bits, "a << n, a >> n", "Shifts the bits.", "1 << 4",
     "16"},
    {"->", "xx", KINDS_JSON, FUNCTION_APPLIES_PATH, NULL, "json -> path",
     "The JSON at a name, an index or a path, with all its digits.", "'{\"a\":[1,2]}' -> 'a'",
     "[1,2]"},
    {"->>", "xx", KINDS_NUMBER | KINDS_TEXT, FUNCTION_APPLIES_PATH, NULL, "json ->> path",
     "The same as a text or a number.", "'{\"a\":[1,2]}' ->> '$.a[1]'", "2"},
    {0},
};
