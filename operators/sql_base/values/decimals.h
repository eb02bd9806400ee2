/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Exact decimals. A REAL stands for a decimal of up to 15 digits if it is the double nearest to
 * that decimal. No two such decimals share a double, so they need no type of their own in SQLite or
 * in stored state. Each function is exact if its operands and its result are such decimals, and
 * else computes with doubles.
 */
#ifndef LEAT_SQL_DECIMALS_H
#define LEAT_SQL_DECIMALS_H

#include "leat/operator.h"

/** The number is digits / 10^scale. */
struct sql_decimal {
    int64_t digits;
    int scale;
};

/** Finds the decimal with the smallest scale from 0 on. Returns false if the REAL is none. */
bool sql_decimal_of(double real, struct sql_decimal *decimal);
/** Reads a valid number. Returns false if it has an exponent or too many digits. */
bool sql_decimal_read(leat_bytes number, double *real);
/** Corrects a REAL that SQLite has read from a decimal, which is one bit off at times. */
double sql_decimal_correct(double real);

double sql_decimal_add(double a, double b);
double sql_decimal_multiply(double a, double b);
/** In these two, `b` is not 0. A remainder has the sign of `a`. */
double sql_decimal_divide(double a, double b);
double sql_decimal_remainder(double a, double b);
/** Rounds half away from zero, or truncates. Negative places round to tens, hundreds and so on. */
double sql_decimal_round(double real, int64_t places, bool truncates);

#endif
