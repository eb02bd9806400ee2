/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cursor over the text of a date or a zone. Each `text_take` function moves the cursor past what
 * it reads, and leaves the cursor where it was if it returns false.
 */
#ifndef LEAT_RECORD_TIME_TEXT_H
#define LEAT_RECORD_TIME_TEXT_H

#include "leat/operator.h"
#include "record/ascii.h"

struct time_text {
    const char *at, *end;
};

/** The character `ahead` of the cursor; 0 beyond the end. */
static inline char text_peek(const struct time_text *text, size_t ahead)
{
    if ((size_t)(text->end - text->at) <= ahead) {
        return 0;
    }
    return text->at[ahead];
}

/** `c` is not 0. */
static inline bool text_take(struct time_text *text, char c)
{
    bool found = text_peek(text, 0) == c;
    text->at += found;
    return found;
}

/** Takes as many digits as there are, up to `most` <= 9. False if they are fewer than `least`. */
static inline bool text_take_digits(struct time_text *text, size_t least, size_t most, int *number)
{
    size_t count = 0;
    int value = 0;
    for (; count < most && ascii_is_digit(text_peek(text, count)); count++) {
        value = value * 10 + (text->at[count] - '0');
    }
    if (count < least) {
        return false;
    }
    text->at += count;
    *number = value;
    return true;
}

/** Takes white space, and says whether there was any. */
bool leat_text_take_blanks(struct time_text *text);
/** Takes `word`, which is in lower case, in either case. */
bool leat_text_take_word(struct time_text *text, const char *word);
/** Takes a run of letters; empty if there is none. */
leat_bytes leat_text_take_letters(struct time_text *text);
/** Takes an English name, whole or its first three letters. January is 1, and Sunday is 0. */
bool leat_text_take_month(struct time_text *text, int *month);
bool leat_text_take_weekday(struct time_text *text, int *weekday);
/** Takes the digits behind the point of a second. What is finer than a microsecond is cut off. */
bool leat_text_take_fraction(struct time_text *text, int *us);
/** Takes Z, UTC, GMT, UT, or an offset such as +01, +0100, +01:00 or GMT+01:00, as seconds east of
 *  Greenwich. */
bool leat_text_take_offset(struct time_text *text, int *offset_s);

#endif
