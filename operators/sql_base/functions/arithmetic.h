/* SPDX-License-Identifier: Apache-2.0 */
/* The operators + - * / and % on all kinds of values. */
#ifndef LEAT_SQL_ARITHMETIC_H
#define LEAT_SQL_ARITHMETIC_H

#include "call.h"
#include "sql_base/values/decimals.h"

/** This stands for a `/` that keeps the fraction of whole numbers. */
enum { ARITHMETIC_EXACT_DIVISION = ':' };

/** Computes the usual case. Returns false at an overflow, and for a divisor below 1. */
static inline bool sql_arithmetic_of_integers(int symbol, int64_t a, int64_t b, int64_t *result)
{
    switch (symbol) {
    case '+':
        return !__builtin_add_overflow(a, b, result);
    case '-':
        return !__builtin_sub_overflow(a, b, result);
    case '*':
        return !__builtin_mul_overflow(a, b, result);
    default:
        if (b <= 0) {
            return false;
        }
        *result = symbol == '%' ? a % b : a / b;
        return symbol != ARITHMETIC_EXACT_DIVISION || a % b == 0;
    }
}

/** Computes `+`, `-` or `*` of two numbers as decimals. Returns false for another symbol. */
static inline bool sql_arithmetic_of_decimals(int symbol, const struct sql_value *a,
                                              const struct sql_value *b, struct sql_value *result)
{
    double x = sql_double(a), y = sql_double(b);
    if (symbol != '+' && symbol != '-' && symbol != '*') {
        return false;
    }
    *result = sql_real(symbol == '*' ? sql_decimal_multiply(x, y)
                                     : sql_decimal_add(x, symbol == '-' ? -y : y));
    return true;
}

/** Returns whether decimals compute two values, and no digit of a whole number can get lost. */
static inline bool sql_are_usual_decimals(const struct sql_value *a, const struct sql_value *b)
{
    return sql_is(a, KINDS_NUMBER) && sql_is(b, KINDS_NUMBER) &&
           (a->kind == KIND_REAL || b->kind == KIND_REAL) &&
           __builtin_fabs(sql_double(a)) + __builtin_fabs(sql_double(b)) < 0x1p63;
}

/** Computes any case for the two values of `call->given`, which are not NULL. */
bool sql_arithmetic(struct sql_call *call, int symbol);
/** Computes the remainder of two numbers, with its fraction. Returns false after an error. */
bool sql_remainder(struct sql_call *call, const struct sql_value *a, const struct sql_value *b);

#endif
