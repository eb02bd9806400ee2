/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input/csv_survey.h"

#include "codec/columns.h"
#include "record/ascii.h"

#include <string.h>
#include <strings.h>

bool csv_is_word(struct bytes text, const char *word)
{
    return text.size == strlen(word) && strncasecmp(text.data, word, text.size) == 0;
}

/* R, pandas and spreadsheets write these for a missing number. */
static const char *missing_mark(struct bytes text)
{
    static const char *const marks[] = {"NA", "N/A", "n/a", "#N/A", "NaN", "nan", "NULL", "\\N"};
    for (size_t i = 0; text.size <= 4 && i < sizeof marks / sizeof *marks; i++) {
        if (bytes_equal(text, bytes_of(marks[i]))) {
            return marks[i];
        }
    }
    return NULL;
}

static void note_word(struct column_survey *survey, struct bytes text, uint64_t line)
{
    const char *at = text.data;
    survey->has_code |= *at == '0' && ascii_count_digits(at, at + text.size) == text.size;
    if (survey->has_other_words && survey->missing != NULL && survey->has_later_text) {
        return;
    }
    const char *mark = missing_mark(text);
    if (mark != NULL && survey->missing == NULL) {
        survey->missing = mark;
        survey->missing_line = line;
    }
    survey->has_later_text |= mark == NULL && (survey->has_text || survey->numerals != 0);
    survey->has_text |= mark == NULL;
    if (mark == NULL && !survey->has_other_words) {
        survey->has_other_words = !csv_is_word(text, "true") && !csv_is_word(text, "false");
        survey->truth_line = survey->truth_line == 0 ? line : survey->truth_line;
    }
}

void column_survey_note(struct column_survey *survey, struct bytes text, enum numeral kind,
                        uint64_t line)
{
    survey->numerals |= kind;
    if (kind == NUMERAL_NONE) {
        note_word(survey, text, line);
    } else if (kind == NUMERAL_WHOLE) {
        const char *at = text.data;
        size_t digits = ascii_count_digits(at, at + text.size);
        bool like_code = digits > 0 && digits < text.size && at[digits + 1] >= '0';
        survey->has_exponent |= like_code;
        survey->has_code |= like_code && at[0] == '0' && number_is_code(at, text.size);
    }
}

/* A column with only the other decimal sign has been written by another program. */
static enum notation apply_choice(enum notation chosen, bool point, bool comma)
{
    return (chosen == NOTATION_POINT && comma && !point) ||
                   (chosen == NOTATION_COMMA && point && !comma)
               ? NOTATION_PLAIN
               : chosen;
}

/* Spreadsheets take the semicolon where the comma is the decimal sign. */
static enum notation decide_for_semicolons(unsigned numerals, bool point, bool comma)
{
    if (point && comma) {
        return (numerals & NUMERALS_AMBIGUOUS) != 0 ? NOTATION_UNKNOWN : NOTATION_EITHER;
    }
    if (comma || (numerals & NUMERAL_COMMA_OR_GROUP) != 0) {
        return !point ? NOTATION_COMMA
               : (numerals & (NUMERAL_GROUPED_POINT | NUMERAL_COMMA_GROUPS)) != 0
                   ? NOTATION_POINT
                   : NOTATION_UNKNOWN;
    }
    if (point) {
        return NOTATION_POINT;
    }
    return (numerals & NUMERAL_POINT_OR_GROUP) != 0 ? NOTATION_UNKNOWN : NOTATION_PLAIN;
}

/* Here 1,2 and 100,200 may be lists, unless the column is known to have numbers. */
static enum notation decide_for_others(unsigned numerals, bool point, bool comma, bool is_typed)
{
    if (comma) {
        return is_typed && !point ? NOTATION_COMMA : NOTATION_UNKNOWN;
    }
    if (point) {
        return NOTATION_POINT;
    }
    return (numerals & NUMERAL_COMMA_OR_GROUP) != 0 ? NOTATION_UNKNOWN : NOTATION_PLAIN;
}

static enum notation decide_numbers(const struct column_survey *survey, bool is_typed,
                                    enum notation chosen, char separator)
{
    unsigned numerals = survey->numerals;
    bool point = (numerals & NUMERALS_WITH_POINT) != 0;
    bool comma = (numerals & NUMERAL_COMMA) != 0;
    bool has_words = survey->has_text && !is_typed;
    if (chosen != NOTATION_UNKNOWN) {
        return apply_choice(chosen, point, comma);
    }
    enum notation notation = separator == ';' ? decide_for_semicolons(numerals, point, comma)
                             : has_words      ? NOTATION_PLAIN
                                              : decide_for_others(numerals, point, comma, is_typed);
    /* A spreadsheet groups only the large numbers of a column, so 1 300 beside 250 is a number. */
    bool has_groups =
        (numerals & NUMERALS_OF_GROUPS) != 0 && (is_typed || (numerals & NUMERAL_WHOLE) != 0);
    return notation == NOTATION_PLAIN && has_groups && !has_words ? NOTATION_UNKNOWN : notation;
}

enum notation column_survey_decide(const struct column_survey *survey, enum column_use use,
                                   enum notation chosen, char separator)
{
    bool is_typed = use == USE_TYPED || use == USE_CAST;
    bool has_codes = survey->has_code || (survey->has_exponent && survey->has_text);
    if (use == USE_TEXT || (use < USE_SAMPLED && has_codes)) {
        return NOTATION_TEXT;
    }
    enum notation notation = decide_numbers(survey, is_typed, chosen, separator);
    /* The job may rely on the text as it is written, so only the user can have it rewritten. */
    if (use == USE_CAST && chosen == NOTATION_UNKNOWN &&
        (survey->numerals & ~(unsigned)NUMERALS_OF_JSON) != 0) {
        return NOTATION_UNKNOWN;
    }
    return (use == USE_IGNORED || use == USE_SAMPLED) && notation == NOTATION_UNKNOWN
               ? NOTATION_TEXT
               : notation;
}
