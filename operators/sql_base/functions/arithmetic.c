/* SPDX-License-Identifier: Apache-2.0 */
#include "arithmetic.h"

#include "arguments.h"
#include "results.h"
#include "sql_base/values/carried.h"
#include "sql_base/values/decimals.h"
#include "sql_base/values/long_decimals.h"
#include "sql_base/values/times.h"
#include "zones.h"

#include <math.h>

enum { KINDS_NUMERIC = KINDS_NUMBER | KINDS_BOOLEAN, KINDS_TEXTUAL = KINDS_TEXT | KINDS_JSON };

/* ---- Numbers ---- */

bool sql_remainder(struct sql_call *call, const struct sql_value *a, const struct sql_value *b)
{
    struct long_decimal x, y;
    if (sql_double(b) == 0) {
        return sql_return(call, (struct sql_value){KIND_NULL});
    }
    if (a->kind != KIND_REAL && b->kind != KIND_REAL) {
        return sql_return(call, sql_integer(b->integer == -1 ? 0 : a->integer % b->integer));
    }
    if ((sql_is_long_decimal(a) || sql_is_long_decimal(b)) && long_decimal_of(a, &x) &&
        long_decimal_of(b, &y) && long_decimal_compute('%', &x, y)) {
        return long_decimal_give(call->context, x, call->result);
    }
    return sql_argument_require_digits(call, a) &&
           sql_return(call, sql_real(sql_decimal_remainder(sql_double(a), sql_double(b))));
}

static bool of_numbers(struct sql_call *call, int symbol, const struct sql_value *a,
                       const struct sql_value *b)
{
    bool are_whole = a->kind != KIND_REAL && b->kind != KIND_REAL;
    int64_t integer;
    if (are_whole && sql_arithmetic_of_integers(symbol, a->integer, b->integer, &integer)) {
        return sql_return(call, sql_integer(integer));
    }
    if (symbol == '%') {
        return sql_remainder(call, a, b);
    }
    if (sql_arithmetic_of_decimals(symbol, a, b, call->result)) {
        return (!are_whole && !isinf(call->result->real)) || sql_fail_for_overflow(call, are_whole);
    }
    if (sql_double(b) == 0) {
        return sql_return(call, (struct sql_value){KIND_NULL});
    }
    if (are_whole && a->integer == INT64_MIN && b->integer == -1) {
        return sql_fail_for_overflow(call, true);
    }
    if (are_whole && (symbol == '/' || a->integer % b->integer == 0)) {
        return sql_return(call, sql_integer(a->integer / b->integer));
    }
    return sql_return_real(call, sql_decimal_divide(sql_double(a), sql_double(b)));
}

/* ---- Times. These functions replace `a` by the result, or return false for a mismatch. ---- */

static bool add_interval(struct sql_call *call, int symbol, struct sql_value *a,
                         struct sql_interval interval)
{
    if (symbol == '-' && !sql_interval_multiply(&interval, -1)) {
        return false;
    }
    if (a->kind == KIND_INTERVAL) {
        return sql_interval_add(&a->interval, interval);
    }
    return sql_argument_convert(call, 'd', a) && sql_zone_add(call, a, interval);
}

static bool add_days(int symbol, struct sql_value *a, double days)
{
    if (days != trunc(days) || fabs(days) > INT32_MAX ||
        !sql_time_add(a, (struct sql_interval){.days = (int32_t)(symbol == '-' ? -days : days)})) {
        return false;
    }
    a->kind = KIND_DATE;
    return true;
}

static bool scale_interval(int symbol, struct sql_value *a, double number)
{
    if (symbol != '*' && number == 0) {
        a->kind = KIND_NULL;
        return true;
    }
    return sql_interval_multiply(&a->interval, symbol == '*' ? number : 1 / number);
}

static bool of_times(struct sql_call *call, int symbol, struct sql_value *a,
                     const struct sql_value *b)
{
    if (symbol != '+' && symbol != '-') {
        return symbol != '%' && a->kind == KIND_INTERVAL && sql_is(b, KINDS_NUMBER) &&
               scale_interval(symbol, a, sql_double(b));
    }
    if (b->kind == KIND_INTERVAL) {
        return add_interval(call, symbol, a, b->interval);
    }
    if (a->kind == KIND_DATE && sql_is(b, KINDS_NUMBER)) {
        return add_days(symbol, a, sql_double(b));
    }
    if (symbol != '-' || !sql_is(a, KINDS_TIME) || !sql_is(b, KINDS_TIME)) {
        return false;
    }
    struct sql_value start = *b;
    sql_zone_meet(call, a, &start);
    int64_t us = a->time_us - start.time_us;
    const struct sql_interval between = {.days = (int32_t)(us / SQL_DAY_US), .us = us % SQL_DAY_US};
    *a = a->kind == KIND_DATE && b->kind == KIND_DATE && !call->site->gives_interval
             ? sql_integer(between.days)
             : (struct sql_value){KIND_INTERVAL, .interval = between};
    return true;
}

/* ---- All kinds ---- */

static bool report_mismatch(struct sql_call *call, int symbol, const struct sql_value *a,
                            const struct sql_value *b)
{
    const unsigned temporal = KINDS_TIME | KINDS_INTERVAL;
    bool adds = symbol == '+' || symbol == '-';
    if (adds && (a->kind == KIND_INTERVAL || b->kind == KIND_INTERVAL) &&
        sql_is(a, temporal) != sql_is(b, temporal)) {
        const struct sql_value *wrong = sql_is(a, temporal) ? b : a;
        return sql_call_mismatch(call, wrong, sql_argument_problem('d', wrong));
    }
    const struct sql_value *wrong =
        sql_is(a, KINDS_NUMERIC) || (sql_is(a, temporal) && sql_is(b, KINDS_TEXTUAL)) ? b : a;
    if (sql_is(wrong, temporal)) {
        return sql_call_mismatch(
            call, wrong,
            "cannot be computed with in this way, or leaves the years 0 to 9999; add "
            "an INTERVAL, or write EXTRACT(EPOCH FROM x) for its seconds");
    }
    return sql_call_mismatch(call, wrong,
                             "is not a number; write concat(a, b) to join texts, or TRY_CAST(x AS "
                             "DOUBLE) to get NULL for it");
}

static struct sql_value converted(struct sql_call *call, int symbol, struct sql_value value,
                                  const struct sql_value *other)
{
    unsigned kinds = KINDS_NUMERIC | KINDS_TIME;
    if (sql_is(other, KINDS_TIME | KINDS_INTERVAL)) {
        kinds |= KINDS_INTERVAL;
    }
    /* Beside an interval, add_interval decides whether digits are epoch ms. */
    if (other->kind == KIND_INTERVAL && (symbol == '+' || symbol == '-')) {
        kinds = KINDS_TIME | KINDS_INTERVAL;
    }
    if (sql_is(&value, KINDS_TEXTUAL) && sql_parse_text(call->context, &value, kinds) &&
        value.kind == KIND_TIMESTAMP) {
        sql_zone_place(call, &value);
    }
    return value;
}

/* Digits without a point or an exponent have become a REAL only if there are too many. */
static bool keeps_digits(struct sql_call *call, const struct sql_value *given,
                         const struct sql_value *number)
{
    const struct sql_value numeral = {KIND_JSON, .text = given->text};
    return number->kind != KIND_REAL || !sql_is(given, KINDS_TEXTUAL) ||
           !sql_is_long_integer(&numeral) || sql_argument_require_digits(call, number);
}

__attribute__((noinline)) static bool of_other_kinds(struct sql_call *call, int symbol)
{
    for (int i = 0; i < 2; i++) {
        if (sql_zone_is_foreign(call, &call->given[i])) {
            return sql_call_mismatch(call, &call->given[i], FOREIGN_TIME_PROBLEM);
        }
    }
    const struct sql_value a = converted(call, symbol, call->given[0], &call->given[1]);
    const struct sql_value b = converted(call, symbol, call->given[1], &call->given[0]);
    if (sql_is(&a, KINDS_NUMERIC) && sql_is(&b, KINDS_NUMERIC)) {
        if (symbol == '+' && call->given[0].kind == KIND_TEXT && call->given[1].kind == KIND_TEXT &&
            a.kind == KIND_INTEGER && b.kind == KIND_INTEGER) {
            return sql_call_mismatch(call, call->given,
                                     "is added to another text; write concat(a, b) to join them, "
                                     "or a::decimal + b::decimal for their sum");
        }
        return (symbol == ARITHMETIC_EXACT_DIVISION || (keeps_digits(call, &call->given[0], &a) &&
                                                        keeps_digits(call, &call->given[1], &b))) &&
               of_numbers(call, symbol, &a, &b);
    }
    *call->result = a;
    if (of_times(call, symbol, call->result, &b)) {
        return true;
    }
    *call->result = b;
    if ((symbol == '+' || symbol == '*') && of_times(call, symbol, call->result, &a)) {
        return true;
    }
    return report_mismatch(call, symbol, &a, &b);
}

bool sql_arithmetic(struct sql_call *call, int symbol)
{
    const struct sql_value *a = &call->given[0], *b = &call->given[1];
    return sql_is(a, KINDS_NUMERIC) && sql_is(b, KINDS_NUMERIC) ? of_numbers(call, symbol, a, b)
                                                                : of_other_kinds(call, symbol);
}
