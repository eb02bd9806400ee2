/* SPDX-License-Identifier: Apache-2.0 */
#include "arithmetic.h"

#include "arguments.h"
#include "sql_base/values/decimals.h"
#include "sql_base/values/times.h"

#include <math.h>

enum { KINDS_NUMERIC = KINDS_NUMBER | KINDS_BOOLEAN, KINDS_TEXTUAL = KINDS_TEXT | KINDS_JSON };

/* ---- Numbers ---- */

int64_t sql_truncate(const struct sql_value *number)
{
    if (number->kind != KIND_REAL) {
        return number->integer;
    }
    if (fabs(number->real) >= 0x1p63) {
        return number->real < 0 ? INT64_MIN : INT64_MAX;
    }
    return (int64_t)number->real;
}

static struct sql_value remainder_of(struct sql_call *call, const struct sql_value *a,
                                     const struct sql_value *b)
{
    int64_t x = sql_truncate(a), y = sql_truncate(b);
    if ((double)x != sql_double(a) || (double)y != sql_double(b)) {
        sql_call_warn(call, (double)x != sql_double(a) ? a : b,
                      "is cut to a whole number first; write mod(a, b) to keep the fraction");
    }
    if (y == 0) {
        sql_call_warn_of_zero(call);
        return (struct sql_value){KIND_NULL};
    }
    int64_t remainder = y == -1 ? 0 : x % y;
    return a->kind == KIND_REAL || b->kind == KIND_REAL ? sql_real((double)remainder)
                                                        : sql_integer(remainder);
}

static struct sql_value quotient_of(struct sql_call *call, int symbol, const struct sql_value *a,
                                    const struct sql_value *b)
{
    if (sql_double(b) == 0) {
        sql_call_warn_of_zero(call);
        return (struct sql_value){KIND_NULL};
    }
    bool whole = a->kind != KIND_REAL && b->kind != KIND_REAL && b->integer != 0 &&
                 (a->integer != INT64_MIN || b->integer != -1);
    if (whole && (symbol == '/' || a->integer % b->integer == 0)) {
        return sql_integer(a->integer / b->integer);
    }
    return sql_real(sql_decimal_divide(sql_double(a), sql_double(b)));
}

static inline struct sql_value of_numbers(struct sql_call *call, int symbol,
                                          const struct sql_value *a, const struct sql_value *b)
{
    int64_t integer;
    if (a->kind != KIND_REAL && b->kind != KIND_REAL &&
        sql_arithmetic_of_integers(symbol, a->integer, b->integer, &integer)) {
        return sql_integer(integer);
    }
    /* A product or quotient of fractions is only expected to be near. */
    if (symbol == '+' || symbol == '-' || symbol == '%' || a->kind != b->kind) {
        sql_argument_check_digits(call, fabs(sql_double(a)) > fabs(sql_double(b)) ? a : b);
    }
    struct sql_value result;
    if (sql_arithmetic_of_decimals(symbol, a, b, &result)) {
        if (a->kind != KIND_REAL && b->kind != KIND_REAL) {
            sql_argument_check_digits(call, &result);
        }
        return result;
    }
    return symbol == '%' ? remainder_of(call, a, b) : quotient_of(call, symbol, a, b);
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
    return sql_argument_convert(call, 'd', a) && sql_time_add(a, interval);
}

static bool add_days(struct sql_call *call, int symbol, struct sql_value *a, double days)
{
    if (days != trunc(days) || fabs(days) > INT32_MAX ||
        !add_interval(call, symbol, a, (struct sql_interval){.days = (int32_t)days})) {
        return false;
    }
    a->kind = KIND_DATE;
    return true;
}

static bool scale_interval(struct sql_call *call, int symbol, struct sql_value *a, double number)
{
    if (symbol != '*' && number == 0) {
        sql_call_warn_of_zero(call);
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
               scale_interval(call, symbol, a, sql_double(b));
    }
    if (b->kind == KIND_INTERVAL) {
        return add_interval(call, symbol, a, b->interval);
    }
    if (a->kind == KIND_DATE && sql_is(b, KINDS_NUMBER)) {
        return add_days(call, symbol, a, sql_double(b));
    }
    if (symbol != '-' || !sql_is(a, KINDS_TIME) || !sql_is(b, KINDS_TIME)) {
        return false;
    }
    int64_t us = a->time_us - b->time_us;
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
    bool converts = other->kind != KIND_BOOLEAN || symbol == '+' || symbol == '-';
    if (converts && sql_is(&value, KINDS_TEXTUAL)) {
        (void)sql_parse_text(call->context, &value, kinds);
    }
    return value;
}

__attribute__((noinline)) static bool of_other_kinds(struct sql_call *call, int symbol)
{
    const struct sql_value a = converted(call, symbol, call->given[0], &call->given[1]);
    const struct sql_value b = converted(call, symbol, call->given[1], &call->given[0]);
    if (sql_is(&a, KINDS_NUMERIC) && sql_is(&b, KINDS_NUMERIC)) {
        if (symbol == '+' && call->given[0].kind == KIND_TEXT && call->given[1].kind == KIND_TEXT &&
            a.kind == KIND_INTEGER && b.kind == KIND_INTEGER) {
            sql_call_warn(call, call->given,
                          "is added to another text as a number, where ksqlDB joins the two; write "
                          "concat(a, b) to join them, or a::int + b::int");
        }
        *call->result = of_numbers(call, symbol, &a, &b);
        return true;
    }
    *call->result = a;
    if (of_times(call, symbol, call->result, &b)) {
        return true;
    }
    *call->result = b;
    if ((symbol == '+' || symbol == '*') && of_times(call, symbol, call->result, &a)) {
        return true;
    }
    return report_mismatch(call, symbol, &a, &b) && sql_call_sqlite(call, NULL, call->given);
}

bool sql_arithmetic(struct sql_call *call, int symbol)
{
    const struct sql_value *a = &call->given[0], *b = &call->given[1];
    if (!sql_is(a, KINDS_NUMERIC) || !sql_is(b, KINDS_NUMERIC)) {
        return of_other_kinds(call, symbol);
    }
    *call->result = of_numbers(call, symbol, a, b);
    return true;
}
