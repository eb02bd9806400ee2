/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *survey* holds what the cells of each column have shown, which decides the column's notation.
 * One cell cannot: 1.300 is 1300 beside 12,5 and 1.3 beside 12.5, and 10001 is a code beside 00501.
 * An input that can be read twice is surveyed whole before its first record is made.
 */
#ifndef LEAT_CLI_INPUT_CSV_SURVEY_H
#define LEAT_CLI_INPUT_CSV_SURVEY_H

#include "cli/input/csv_numerals.h"

struct column_survey {
    unsigned numerals;    /* the kinds that occur */
    bool has_code;        /* A cell is like 00501 or 0E8, as no number is written. */
    bool has_exponent;    /* A cell is like 3E8. */
    bool has_text;        /* A cell is neither a numeral nor the mark of a missing number. */
    bool has_other_words; /* Such a cell is neither true nor false. */
    bool has_later_text;  /* Such a cell follows another, or a numeral. */
    const char *missing;  /* the first mark like NA; NULL = none */
    uint64_t missing_line, truth_line; /* The second is that of the first true or false, or 0. */
};

/** All zero before the first pass. Free `columns`. */
struct csv_survey {
    struct column_survey *columns;
    size_t count;
    uint64_t row_most, size_most; /* It ends at so many rows or bytes, unless the first is 0. */
    bool is_complete;
};

/** What the job says about a column. */
enum column_use {
    USE_ANY,     /* Nothing: the cells decide the type. */
    USE_IGNORED, /* The same, and the job does not read the column. */
    USE_SAMPLED, /* `declare` looks for its type, and takes cells of unknown notation as text. */
    USE_TYPED,   /* A declaration or a schema gives it another type than text. */
    USE_CAST,    /* It is declared as text, and cast to a number. */
    USE_TEXT
};

/** `text` is a cell that is not empty, and `kind` its numeral. */
void column_survey_note(struct column_survey *survey, struct bytes text, enum numeral kind,
                        uint64_t line);
/** `chosen` is the value of --decimal, or NOTATION_UNKNOWN. That is also returned if only the user
 *  can tell. */
enum notation column_survey_decide(const struct column_survey *survey, enum column_use use,
                                   enum notation chosen, char separator);
/** Whether the text is the word, in any case. */
bool csv_is_word(struct bytes text, const char *word);

#endif
