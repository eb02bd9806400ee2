/* SPDX-License-Identifier: Apache-2.0 */
/* A value of SQL, and the kinds of values. A value does not own its text. */
#ifndef LEAT_SQL_VALUE_H
#define LEAT_SQL_VALUE_H

#include "leat/operator.h"

enum value_kind {
    KIND_NULL,
    KIND_INTEGER,
    KIND_BOOLEAN,   /* `integer` is 1 or 0. */
    KIND_REAL,      /* It may be an exact decimal (decimals.h) or infinite, but is never NaN. */
    KIND_TEXT,      /* It need not be UTF-8, and need not end with a NUL. */
    KIND_JSON,      /* `text` is compact JSON: an array, an object, or a scalar that `->` gave. */
    KIND_BYTES,     /* `text` has them. */
    KIND_DATE,      /* `time_us` is its midnight. All times lie in the years 0 to 9999. */
    KIND_TIMESTAMP, /* `time_us` is what a local clock shows, counted as if that were UTC. */
    KIND_INSTANT,
    KIND_INTERVAL,
    KIND_DOCUMENT /* This text is written as JSON if it is an object or array (carried.h). */
};

/** Sets of kinds. Any expression may also be NULL, so no set has that kind. */
enum {
    KINDS_INTEGER = 1 << KIND_INTEGER,
    KINDS_BOOLEAN = 1 << KIND_BOOLEAN,
    KINDS_REAL = 1 << KIND_REAL,
    KINDS_TEXT = 1 << KIND_TEXT,
    KINDS_JSON = 1 << KIND_JSON,
    KINDS_BYTES = 1 << KIND_BYTES,
    KINDS_DATE = 1 << KIND_DATE,
    KINDS_TIMESTAMP = 1 << KIND_TIMESTAMP,
    KINDS_INSTANT = 1 << KIND_INSTANT,
    KINDS_INTERVAL = 1 << KIND_INTERVAL,
    KINDS_NUMBER = KINDS_INTEGER | KINDS_REAL,
    KINDS_TIME = KINDS_DATE | KINDS_TIMESTAMP | KINDS_INSTANT,
    KINDS_FIELD = KINDS_NUMBER | KINDS_BOOLEAN | KINDS_TEXT | KINDS_JSON,
    KINDS_ANY = KINDS_FIELD | KINDS_BYTES | KINDS_TIME | KINDS_INTERVAL
};

#define SQL_SECOND_US INT64_C(1000000)
#define SQL_DAY_US (86400 * SQL_SECOND_US)

enum { SQL_TIME_SIZE = 80 }; /* The text of any time or interval fits. */

struct sql_interval {
    int32_t months, days;
    int64_t us;
};

struct sql_value {
    enum value_kind kind;
    union {
        int64_t integer;
        struct {
            double real;
            const char *digits; /* This is the text of a long decimal (long_decimals.h), or NULL. */
        };
        leat_bytes text; /* Its data is never NULL. */
        int64_t time_us; /* It counts from 1970. */
        struct sql_interval interval;
    };
};

static inline bool sql_is(const struct sql_value *value, unsigned kinds)
{
    return (kinds >> value->kind & 1) != 0;
}

static inline bool sql_is_long_decimal(const struct sql_value *value)
{
    return value->kind == KIND_REAL && value->digits != NULL;
}

static inline struct sql_value sql_integer(int64_t integer)
{
    return (struct sql_value){KIND_INTEGER, .integer = integer};
}

static inline struct sql_value sql_boolean(bool truth)
{
    return (struct sql_value){KIND_BOOLEAN, .integer = truth};
}

/** Makes NULL of NaN, as SQLite does. */
static inline struct sql_value sql_real(double real)
{
    return (struct sql_value){__builtin_isnan(real) ? KIND_NULL : KIND_REAL, .real = real};
}

static inline struct sql_value sql_text(const void *data, size_t size)
{
    return (struct sql_value){KIND_TEXT, .text = {data, size}};
}

/** Returns the text "true" or "false" for a boolean. */
static inline struct sql_value sql_word_of(const struct sql_value *boolean)
{
    return boolean->integer != 0 ? sql_text("true", sizeof "true" - 1)
                                 : sql_text("false", sizeof "false" - 1);
}

/** Returns a number or a boolean as a double. */
static inline double sql_double(const struct sql_value *number)
{
    return number->kind == KIND_REAL ? number->real : (double)number->integer;
}

#endif
