/* SPDX-License-Identifier: Apache-2.0 */
/* The functions on numbers. Those of SQLite keep the kind of its result: round(5) is 5.0. */
#include "arguments.h"
#include "arithmetic.h"
#include "results.h"
#include "sql_base/values/decimals.h"
#include "sql_base/values/long_decimals.h"

#include <math.h>

static bool call_abs(struct sql_call *call)
{
    const struct sql_value *x = call->arguments;
    if (sql_is_long_decimal(x)) {
        return sql_return(call, (struct sql_value){KIND_REAL, .real = fabs(x->real),
                                                   .digits = x->digits + (*x->digits == '-')});
    }
    if (!sql_is(call->given, KINDS_INTEGER | KINDS_BOOLEAN)) {
        return sql_return(call, sql_real(fabs(sql_double(x))));
    }
    return x->integer == INT64_MIN
               ? sql_fail_for_overflow(call, true)
               : sql_return(call, sql_integer(x->integer < 0 ? -x->integer : x->integer));
}

static bool call_sign(struct sql_call *call)
{
    double x = sql_double(call->arguments);
    return sql_return(call, sql_integer((x > 0) - (x < 0)));
}

static bool call_all_digits(struct sql_call *call)
{
    *call->result = call->arguments[0];
    return sql_keep_all_digits(call->context, call->result);
}

/* The first argument is a long decimal, and a second one has the places. */
static bool round_long(struct sql_call *call, enum rounding rounding)
{
    struct long_decimal x;
    return long_decimal_of(call->arguments, &x) &&
                   long_decimal_round(&x, call->count > 1 ? call->arguments[1].integer : 0,
                                      rounding)
               ? long_decimal_give(call->context, x, call->result)
               : sql_call_fail(call, "the result has more than 38 digits; cast x to DOUBLE");
}

static bool call_round(struct sql_call *call)
{
    static const double scales[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9};
    if (sql_is_long_decimal(call->arguments)) {
        return round_long(call, ROUND_HALF_AWAY);
    }
    double x = sql_double(call->arguments);
    int64_t places = call->count > 1 ? call->arguments[1].integer : 0;
    if (places >= 0 && places < (int64_t)(sizeof scales / sizeof *scales)) {
        /* Far from a half, all methods of rounding agree. */
        double scaled = x * scales[places], whole = round(scaled);
        if (fabs(scaled) < 1e12 && fabs(scaled - whole) < 0.49) {
            return sql_return(call, sql_real(whole / scales[places] + 0.0));
        }
    }
    if (call->arguments[0].kind == KIND_INTEGER && fabs(x) >= 1e15) {
        return sql_call_mismatch(call, call->given,
                                 "has more than the 15 digits that round keeps; write trunc(x, n)");
    }
    struct sql_decimal exact;
    if (places < 0 || sql_decimal_of(x, &exact)) {
        return sql_return(call, sql_real(sql_decimal_round(x, places, false)));
    }
    bool loses_place = places > 0 && places <= 15 && fabs(x) >= 1e9 && fabs(x) < 1e15 &&
                       fabs(x) * pow(10, (double)places) >= 1e15;
    return loses_place ? sql_call_mismatch(call, call->given,
                                           "has more than the 15 digits that round keeps; round it "
                                           "to fewer places, or write x::decimal")
                       : sql_return_from_sqlite(call);
}

static bool make_whole(struct sql_call *call, double (*method)(double))
{
    const struct sql_value *x = call->arguments;
    return sql_return(call,
                      x->kind == KIND_REAL ? sql_real(method(x->real)) : sql_integer(x->integer));
}

static bool call_floor(struct sql_call *call)
{
    return sql_is_long_decimal(call->arguments) ? round_long(call, ROUND_DOWN)
                                                : make_whole(call, floor);
}

static bool call_ceil(struct sql_call *call)
{
    return sql_is_long_decimal(call->arguments) ? round_long(call, ROUND_UP)
                                                : make_whole(call, ceil);
}

static bool call_trunc(struct sql_call *call)
{
    if (sql_is_long_decimal(call->arguments)) {
        return round_long(call, ROUND_TO_ZERO);
    }
    if (call->count == 1) {
        return make_whole(call, trunc);
    }
    const struct sql_value *x = call->arguments;
    int64_t places = call->arguments[1].integer;
    if (x->kind == KIND_REAL) {
        return sql_return(call, sql_real(sql_decimal_round(x->real, places, true)));
    }
    __int128 step = 1;
    for (; places < 0 && step < INT64_MAX; places++) {
        step *= 10;
    }
    return sql_return(call, sql_integer((int64_t)(x->integer / step * step)));
}

static bool call_mod(struct sql_call *call)
{
    const struct sql_value *a = &call->arguments[0], *b = &call->arguments[1];
    bool are_whole = a->kind != KIND_REAL && b->kind != KIND_REAL;
    return sql_remainder(call, a, b) && (!are_whole || call->result->kind == KIND_NULL ||
                                         sql_return(call, sql_real(sql_double(call->result))));
}

static bool call_div(struct sql_call *call)
{
    const struct sql_value *a = &call->arguments[0], *b = &call->arguments[1];
    if (sql_double(b) == 0) {
        return true;
    }
    if (a->kind != KIND_REAL && b->kind != KIND_REAL) {
        return a->integer == INT64_MIN && b->integer == -1
                   ? sql_fail_for_overflow(call, true)
                   : sql_return(call, sql_integer(a->integer / b->integer));
    }
    return sql_argument_require_digits(call, a) &&
           sql_return_real(call, trunc(sql_decimal_divide(sql_double(a), sql_double(b))));
}

/* Defines call_NAME for a formula of the only argument, x. */
#define FORMULA(name, formula)                                                                     \
    static bool call_##name(struct sql_call *call)                                                 \
    {                                                                                              \
        double x = sql_double(call->arguments);                                                    \
        return sql_return_real(call, formula);                                                     \
    }

FORMULA(sqrt, sqrt(x))
FORMULA(cbrt, cbrt(x))
FORMULA(exp, exp(x))
FORMULA(ln, x > 0 ? log(x) : NAN)
FORMULA(sin, sin(x))
FORMULA(cos, cos(x))
FORMULA(tan, tan(x))
FORMULA(asin, asin(x))
FORMULA(acos, acos(x))
FORMULA(atan, atan(x))
FORMULA(degrees, 180 / M_PI * x)
FORMULA(radians, M_PI / 180 * x)

static bool call_in_sqlite(struct sql_call *call)
{
    return sql_return_from_sqlite(call) &&
           (call->result->kind != KIND_REAL || sql_return_real(call, call->result->real));
}

/* Some versions of SQLite give 2.9999999999999996 for log(1000), whose floor would be 2. */
static bool logarithm(struct sql_call *call, double base)
{
    double x = sql_double(&call->arguments[call->count - 1]);
    double whole = x > 0 && base > 1 ? round(log(x) / log(base)) : NAN;
    return isfinite(whole) && pow(base, whole) == x ? sql_return(call, sql_real(whole))
                                                    : call_in_sqlite(call);
}

static bool call_log(struct sql_call *call)
{
    return logarithm(call, call->count > 1 ? sql_double(call->arguments) : 10);
}

static bool call_log2(struct sql_call *call)
{
    return logarithm(call, 2);
}

/* A whole power of a decimal is exact if it has at most 15 digits. */
static bool call_power(struct sql_call *call)
{
    double x = sql_double(&call->arguments[0]), y = sql_double(&call->arguments[1]);
    struct sql_decimal base;
    if (y > 1 && y == trunc(y) && sql_decimal_of(x, &base) && base.scale > 0 &&
        base.scale * y <= 15) {
        double digits = pow((double)base.digits, y);
        if (fabs(digits) < 1e15) {
            return sql_return_real(call, digits / pow(10, base.scale * y));
        }
    }
    return sql_return_real(call, pow(x, y));
}

static bool call_atan2(struct sql_call *call)
{
    return sql_return_real(call,
                           atan2(sql_double(&call->arguments[0]), sql_double(&call->arguments[1])));
}

static bool call_pi(struct sql_call *call)
{
    return sql_return(call, sql_real(M_PI));
}

const struct sql_function sql_number_functions[] = {
    {"abs", "n", KINDS_NUMBER, 0, call_abs, "abs(x)", "Gives the absolute value.", "abs(-3)", "3"},
    {"sign", "n", KINDS_INTEGER, 0, call_sign, "sign(x)", "Gives -1, 0 or 1.", "sign(-2.5)", "-1"},
    {"round", "n?i", KINDS_REAL, 0, call_round, "round(x[, places])",
     "Rounds half away from zero. Negative places round to tens, hundreds and so on.",
     "round(1.005, 2)", "1.01"},
    {"floor", "n", KINDS_NUMBER, 0, call_floor, "floor(x)", "Rounds down.", "floor(-3.4)", "-4.0"},
    {"ceil ceiling", "n", KINDS_NUMBER, 0, call_ceil, "ceil(x)", "Rounds up.", "ceil(3.4)", "4.0"},
    {"trunc", "n", KINDS_NUMBER, 0, call_trunc, "trunc(x)", "Rounds toward zero.", "trunc(-3.7)",
     "-3.0"},
    {"trunc truncate", "ni", KINDS_NUMBER, 0, call_trunc, "trunc(x, places)",
     "Cuts off the digits after so many places.", "trunc(4.359, 2)", "4.35"},
    {"all_digits", "n", KINDS_NUMBER | KINDS_JSON, 0, call_all_digits, "all_digits(x)",
     "Gives a double as JSON with up to 17 digits, which tell it from every other double.",
     "all_digits(1 / 3.0)", "0.3333333333333333"},
    {"mod", "nn", KINDS_REAL, 0, call_mod, "mod(x, y)",
     "Gives the remainder with its fraction, and with the sign of x.", "mod(5.3, 2)", "1.3"},
    {"div", "nn", KINDS_NUMBER, 0, call_div, "div(x, y)", "Divides and drops the fraction.",
     "div(7, 2)", "3"},
    {"power pow", "nn", KINDS_REAL, 0, call_power, "power(x, y)", "Raises x to the power y.",
     "power(2, 10)", "1024.0"},
    {"#power", "nn", KINDS_REAL, 0, call_power, "x ^ y", "Does the same.", "2 ^ 3", "8.0"},
    {"sqrt", "n", KINDS_REAL, 0, call_sqrt, "sqrt(x)", "Gives the square root.", "sqrt(6.25)",
     "2.5"},
    {"cbrt", "n", KINDS_REAL, 0, call_cbrt, "cbrt(x)", "Gives the cube root.", "cbrt(8)", "2.0"},
    {"exp", "n", KINDS_REAL, 0, call_exp, "exp(x)", "Raises e to the power x.", "exp(0)", "1.0"},
    {"ln", "n", KINDS_REAL, 0, call_ln, "ln(x)", "Gives the natural logarithm.", "ln(exp(2))",
     "2.0"},
    {"log log10", "n", KINDS_REAL, 0, call_log, "log(x)", "Gives the logarithm to base 10.",
     "log(1000)", "3.0"},
    {"log", "nn", KINDS_REAL, 0, call_log, "log(base, x)", "Gives the logarithm to a base.",
     "log(3, 81)", "4.0"},
    {"log2", "n", KINDS_REAL, 0, call_log2, "log2(x)", "Gives the logarithm to base 2.", "log2(8)",
     "3.0"},
    {"pi", "", KINDS_REAL, 0, call_pi, "pi()", "Gives π.", "round(pi(), 2)", "3.14"},
    {"degrees", "n", KINDS_REAL, 0, call_degrees, "degrees(x)", "Converts radians to degrees.",
     "degrees(pi())", "180.0"},
    {"radians", "n", KINDS_REAL, 0, call_radians, "radians(x)", "Converts degrees to radians.",
     "radians(90) / pi()", "0.5"},
    {"sin", "n", KINDS_REAL, 0, call_sin, "sin(x)", "Gives the sine.", "sin(radians(30))", "0.5"},
    {"cos", "n", KINDS_REAL, 0, call_cos, "cos(x)", "Gives the cosine.", "cos(pi())", "-1.0"},
    {"tan", "n", KINDS_REAL, 0, call_tan, "tan(x)", "Gives the tangent.", "tan(radians(45))",
     "1.0"},
    {"asin", "n", KINDS_REAL, 0, call_asin, "asin(x)", "Gives the inverse sine.",
     "degrees(asin(1))", "90.0"},
    {"acos", "n", KINDS_REAL, 0, call_acos, "acos(x)", "Gives the inverse cosine.",
     "degrees(acos(0))", "90.0"},
    {"atan", "n", KINDS_REAL, 0, call_atan, "atan(x)", "Gives the inverse tangent.",
     "degrees(atan(1))", "45.0"},
    {"atan2", "nn", KINDS_REAL, 0, call_atan2, "atan2(y, x)", "Gives the angle of a point.",
     "degrees(atan2(1, -1))", "135.0"},
    {"sinh cosh tanh asinh acosh atanh", "n", KINDS_REAL, 0, call_in_sqlite, "sinh(x)",
     "These are the hyperbolic functions.", "cosh(0)", "1.0"},
    {0},
};
