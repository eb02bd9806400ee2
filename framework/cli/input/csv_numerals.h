/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *numeral* is a cell that is a number in the notation of some country, such as 12,5 or 1,234.50.
 * A *notation* says which numerals are numbers, and what their points and commas mean.
 */
#ifndef LEAT_CLI_INPUT_CSV_NUMERALS_H
#define LEAT_CLI_INPUT_CSV_NUMERALS_H

#include "base/bytes.h"

/** Each kind is a bit. Blanks and apostrophes may group thousands too. */
enum numeral {
    NUMERAL_NONE = 0,
    NUMERAL_WHOLE = 1 << 0,          /* 1300 and 1e5 */
    NUMERAL_POINT = 1 << 1,          /* 12.5 */
    NUMERAL_GROUPED_POINT = 1 << 2,  /* 1,300.5 */
    NUMERAL_COMMA = 1 << 3,          /* 12,5 and 1.300,5 */
    NUMERAL_POINT_OR_GROUP = 1 << 4, /* 1.300 */
    NUMERAL_COMMA_OR_GROUP = 1 << 5, /* 1,300 */
    NUMERAL_POINT_GROUPS = 1 << 6,   /* 1.300.000 */
    NUMERAL_COMMA_GROUPS = 1 << 7,   /* 1,300,000 */
    NUMERAL_OTHER_GROUPS = 1 << 8,   /* 1 300 */

    NUMERALS_OF_JSON = NUMERAL_WHOLE | NUMERAL_POINT | NUMERAL_POINT_OR_GROUP,
    NUMERALS_WITH_POINT = NUMERAL_POINT | NUMERAL_GROUPED_POINT,
    NUMERALS_AMBIGUOUS = NUMERAL_POINT_OR_GROUP | NUMERAL_COMMA_OR_GROUP,
    NUMERALS_OF_GROUPS = NUMERAL_POINT_GROUPS | NUMERAL_COMMA_GROUPS | NUMERAL_OTHER_GROUPS
};

/** The first three are the values of --decimal. */
enum notation {
    NOTATION_POINT,
    NOTATION_COMMA,
    NOTATION_PLAIN,  /* Only the numbers of JSON are numbers. */
    NOTATION_EITHER, /* Both signs occur, and no numeral is ambiguous. */
    NOTATION_TEXT,   /* Nothing is a number. */
    NOTATION_UNKNOWN
};

/** `text` is not empty. */
enum numeral numeral_of(struct bytes text);
/** Returns the kinds that are numbers in a notation. */
unsigned notation_numerals(enum notation notation);
/** Appends a numeral that is a number in the notation, as JSON writes it. */
void numeral_append(struct bytes text, enum numeral kind, enum notation notation,
                    struct buffer *out);

#endif
