/* SPDX-License-Identifier: Apache-2.0 */
/* Scalars: what the numbers and the texts of a column have in common. Both begin as all zero. */
#ifndef LEAT_CLI_DECLARE_SCALARS_H
#define LEAT_CLI_DECLARE_SCALARS_H

#include "cli/declare/spellings.h"
#include "record/utf8.h"

enum { TIME_UNIT_COUNT = 4 }; /* These are seconds, and then each a thousandth of the last. */

struct numbers {
    uint64_t count;
    int digits, places; /* These are the most before and after the point. */
    bool has_exponent;
    bool exceeds_bigint; /* A whole number does. */
    bool exceeds_double; /* A number has more digits than a DOUBLE keeps, or is out of its range. */
    bool has_code;       /* One is written like 0E8, as no program writes a number. */
    double least, most;
    uint64_t days;                   /* So many have the digits of a date, as 20240501 has. */
    uint64_t times[TIME_UNIT_COUNT]; /* So many are 10 to 130 years from 1970 in each unit. */
};

struct texts {
    uint64_t count;
    uint64_t padded;      /* These are numbers with a leading zero. */
    uint64_t plain;       /* These are other numbers, as JSON writes them. */
    uint64_t formatted;   /* These are numbers for people, such as 1,234.50 or $5. */
    uint64_t truths;      /* These are yes, no, t or f, which a BOOLEAN reads. */
    uint64_t base64;      /* These are short enough for a decimal in base64. */
    bool has_base64_mark; /* One of those is not written like a word. */
    uint64_t times;       /* So many were times before the last spelling was dropped. */
    bool has_later_time;  /* The first text is no time, but another is. */
    struct spellings spellings;
    struct leat_excerpt example; /* The first text that is unlike those before it. */
};

/** Whether a cell is a number that JSON would write otherwise, as .5 and 5. are. */
bool is_loose_number(leat_bytes text);
void numbers_add(struct numbers *numbers, leat_bytes text);
void texts_add(struct texts *texts, leat_bytes text);

#endif
