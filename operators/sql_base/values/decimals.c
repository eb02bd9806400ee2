/* SPDX-License-Identifier: Apache-2.0 */
#include "decimals.h"

#include <math.h>

#define DIGITS_LIMIT INT64_C(1000000000000000)

/* Larger powers of ten are no exact doubles. */
enum { SCALE_LIMIT = 22 };

static const double powers[SCALE_LIMIT + 1] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                               1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                               1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

/* Both operands are exact, so the quotient is the nearest double. */
static double real_of(int64_t digits, int scale)
{
    return (double)digits / powers[scale];
}

static inline bool find_decimal(double real, struct sql_decimal *decimal)
{
    double magnitude = fabs(real);
    for (int scale = 0; scale <= SCALE_LIMIT; scale++) {
        double scaled = magnitude * powers[scale];
        if (!(scaled < (double)DIGITS_LIMIT)) {
            return false;
        }
        int64_t digits = (int64_t)(scaled + 0.5);
        if (real_of(digits, scale) == magnitude) {
            *decimal = (struct sql_decimal){real < 0 ? -digits : digits, scale};
            return true;
        }
    }
    return false;
}

bool sql_decimal_of(double real, struct sql_decimal *decimal)
{
    return find_decimal(real, decimal);
}

static bool fits(__int128 digits, int scale)
{
    return digits < DIGITS_LIMIT && digits > -DIGITS_LIMIT && scale <= SCALE_LIMIT;
}

/* Returns digits / 10^scale if that is an exact decimal, and else the result of doubles. */
static inline double exact_or(__int128 digits, int scale, double inexact)
{
    for (; !fits(digits, scale); digits /= 10, scale--) {
        if (scale == 0 || digits % 10 != 0) {
            return inexact;
        }
    }
    return digits == 0 && inexact == 0 ? inexact : real_of((int64_t)digits, scale);
}

bool sql_decimal_read(leat_bytes number, double *real)
{
    const char *at = number.data, *end = at + number.size, *point = NULL;
    bool negative = *at == '-';
    int64_t digits = 0;
    for (at += negative; at < end; at++) {
        if (*at == '.') {
            point = at;
        } else if (*at < '0' || *at > '9' || (digits = digits * 10 + *at - '0') >= DIGITS_LIMIT) {
            return false;
        }
    }
    ptrdiff_t scale = point == NULL ? 0 : end - point - 1;
    if (scale > SCALE_LIMIT) {
        return false;
    }
    *real = negative ? -real_of(digits, (int)scale) : real_of(digits, (int)scale);
    return true;
}

/* SQLite rounds twice, which goes wrong only for a decimal near the middle between two doubles. */
double sql_decimal_correct(double real)
{
    double magnitude = fabs(real);
    struct sql_decimal decimal;
    if (!(magnitude < (double)DIGITS_LIMIT) || find_decimal(real, &decimal)) {
        return real;
    }
    int scale = SCALE_LIMIT;
    while (scale > 0 && magnitude * powers[scale] >= (double)DIGITS_LIMIT) {
        scale--;
    }
    int64_t digits = (int64_t)(magnitude * powers[scale] + 0.5);
    double nearest = real_of(digits, scale);
    long double error = fabsl((long double)digits / powers[scale] - magnitude);
    return error < 0.502L * fabs(nearest - magnitude) ? copysign(nearest, real) : real;
}

/* Two decimals as whole numbers of the same scale. */
struct aligned {
    __int128 a, b;
    int scale;
};

static inline bool align(double a, double b, struct aligned *pair)
{
    struct sql_decimal x, y;
    if (!find_decimal(a, &x) || !find_decimal(b, &y)) {
        return false;
    }
    *pair = (struct aligned){x.digits, y.digits, x.scale > y.scale ? x.scale : y.scale};
    for (; x.scale < pair->scale; x.scale++) {
        pair->a *= 10;
    }
    for (; y.scale < pair->scale; y.scale++) {
        pair->b *= 10;
    }
    return true;
}

double sql_decimal_add(double a, double b)
{
    struct aligned pair;
    return align(a, b, &pair) ? exact_or(pair.a + pair.b, pair.scale, a + b) : a + b;
}

double sql_decimal_multiply(double a, double b)
{
    struct sql_decimal x, y;
    if (!find_decimal(a, &x) || !find_decimal(b, &y)) {
        return a * b;
    }
    return exact_or((__int128)x.digits * y.digits, x.scale + y.scale, a * b);
}

double sql_decimal_divide(double a, double b)
{
    struct aligned pair;
    struct sql_decimal decimal;
    if (a == 0 || !align(a, b, &pair) || pair.scale == 0) {
        return a / b;
    }
    double quotient = fits(pair.a, 0) && fits(pair.b, 0)
                          ? (double)(int64_t)pair.a / (double)(int64_t)pair.b
                          : (double)((long double)pair.a / (long double)pair.b);
    return quotient == a / b || find_decimal(quotient, &decimal) ? quotient : a / b;
}

double sql_decimal_remainder(double a, double b)
{
    struct aligned pair;
    if (!align(a, b, &pair) || pair.b == 0) {
        return fmod(a, b);
    }
    return exact_or(pair.a % pair.b, pair.scale, fmod(a, b));
}

static double round_inexact(double real, int places, bool truncates)
{
    long double factor = powl(10, places < 0 ? -places : places);
    long double scaled = places < 0 ? real / factor : real * factor;
    if (!(fabsl(scaled) < 0x1p63L)) {
        return real;
    }
    long double whole = truncates ? truncl(scaled) : roundl(scaled);
    return places < 0 ? (double)(whole * factor)
                      : exact_or((int64_t)whole, places, (double)(whole / factor));
}

double sql_decimal_round(double real, int64_t places, bool truncates)
{
    enum { PLACES_LIMIT = 400 }; /* No double has digits so far from the point. */
    struct sql_decimal decimal;
    if (places > PLACES_LIMIT || places < -PLACES_LIMIT) {
        return places > 0 ? real : 0;
    }
    if (!find_decimal(real, &decimal)) {
        return round_inexact(real, (int)places, truncates);
    }
    int64_t dropped = decimal.scale - places;
    if (dropped <= 0 || dropped > 15) {
        return dropped <= 0 ? real : 0;
    }
    int64_t unit = (int64_t)powers[dropped];
    int64_t half = truncates ? 0 : unit / 2;
    int64_t kept = (decimal.digits + (real < 0 ? -half : half)) / unit;
    return places >= 0 ? real_of(kept, (int)places) : (double)kept * powers[-places];
}
