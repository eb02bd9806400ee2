/* SPDX-License-Identifier: Apache-2.0 */
/* CAST, TRY_CAST and `::`. */
#ifndef LEAT_SQL_CASTS_H
#define LEAT_SQL_CASTS_H

#include "call.h"

enum cast_target {
    CAST_UNKNOWN,
    CAST_INTEGER,
    CAST_REAL,
    CAST_DECIMAL,
    CAST_TEXT,
    CAST_STRING, /* It is a CAST_TEXT that a job in SQL prints as it was written. */
    CAST_BLOB,
    CAST_UUID,
    CAST_BOOLEAN,
    CAST_DATE,
    CAST_TIMESTAMP,
    CAST_INSTANT,
    CAST_CLOCK, /* A time of day is a text such as 09:30:00. */
    CAST_INTERVAL,
    CAST_JSON
};

#define CAST_TYPES                                                                                 \
    "INT, BIGINT, DOUBLE, DECIMAL, TEXT, BOOLEAN, DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL, "  \
    "UUID, JSON and BLOB"
#define CLOCK_PROBLEM "is not a time of day such as 09:30:00; read other formats with strptime"

struct sql_cast {
    enum cast_target target;
    /* These two stand in brackets after the type. Without them, precision is -1. */
    int precision, scale;
    bool tries;    /* A mismatch gives NULL. */
    bool is_plain; /* It is written with the word CAST, which drops the fraction of a number. */
};

/** Looks up the words of a type, in lower case and with single blanks. */
enum cast_target sql_cast_target(const char *type);
/** Returns the kinds that the cast may give. */
unsigned sql_cast_kinds(const struct sql_cast *cast);
/** Casts the value of `call->given`, which is not NULL. */
bool sql_cast(struct sql_call *call, const struct sql_cast *cast);

#endif
