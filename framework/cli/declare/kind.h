/* SPDX-License-Identifier: Apache-2.0 */
/* The types that `topology declare` can give a column, or a part of one. */
#ifndef LEAT_CLI_DECLARE_KIND_H
#define LEAT_CLI_DECLARE_KIND_H

#include <stdbool.h>

/** Of the three numbers, a later kind holds the values of an earlier one. */
enum kind {
    KIND_UNKNOWN,
    KIND_BOOLEAN,
    KIND_BIGINT,
    KIND_DECIMAL,
    KIND_DOUBLE,
    KIND_TEXT,
    KIND_DATE,
    KIND_TIMESTAMP,
    KIND_INSTANT,
    KIND_CLOCK,
    KIND_ROW,
    KIND_ARRAY,
    KIND_MAP,
    KIND_JSON
};

enum { DECIMAL_DIGITS_MOST = 38, ANY_PLACES = -1 };

struct column_type {
    enum kind kind;
    int digits, places;  /* A DECIMAL has so many before and after its point. */
    const char *format;  /* It is NULL for ISO 8601. */
    bool guesses_places; /* They are those of the samples, so a later number may have more. */
};

#endif
