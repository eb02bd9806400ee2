/* SPDX-License-Identifier: Apache-2.0 */
#include "record/time/time_text.h"

#include <string.h>

bool leat_text_take_blanks(struct time_text *text)
{
    const char *first = text->at;
    while (text->at < text->end && (*text->at == ' ' || (*text->at >= '\t' && *text->at <= '\r'))) {
        text->at++;
    }
    return text->at != first;
}

static bool take_prefix(struct time_text *text, const char *word, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        char c = text_peek(text, i);
        if (c != word[i] && c != word[i] - 'a' + 'A') {
            return false;
        }
    }
    text->at += size;
    return true;
}

bool leat_text_take_word(struct time_text *text, const char *word)
{
    return take_prefix(text, word, strlen(word));
}

leat_bytes leat_text_take_letters(struct time_text *text)
{
    const char *first = text->at;
    while (ascii_is_letter(text_peek(text, 0))) {
        text->at++;
    }
    return (leat_bytes){first, (size_t)(text->at - first)};
}

static bool take_name(struct time_text *text, const char *const *names, int first, int *number)
{
    for (int i = 0; names[i] != NULL; i++) {
        if (take_prefix(text, names[i], 3)) {
            (void)leat_text_take_word(text, names[i] + 3);
            *number = first + i;
            return true;
        }
    }
    return false;
}

bool leat_text_take_month(struct time_text *text, int *month)
{
    static const char *const names[] = {"january",  "february", "march",  "april",     "may",
                                        "june",     "july",     "august", "september", "october",
                                        "november", "december", NULL};
    return take_name(text, names, 1, month);
}

bool leat_text_take_weekday(struct time_text *text, int *weekday)
{
    static const char *const names[] = {"sunday",   "monday", "tuesday",  "wednesday",
                                        "thursday", "friday", "saturday", NULL};
    return take_name(text, names, 0, weekday);
}

bool leat_text_take_fraction(struct time_text *text, int *us)
{
    const char *first = text->at;
    *us = 0;
    for (int unit = 100000; ascii_is_digit(text_peek(text, 0)); text->at++, unit /= 10) {
        *us += (*text->at - '0') * unit;
    }
    return text->at != first;
}

/* Takes the minutes or seconds of an offset. Returns 0 if there are none. */
static int take_sixtieths(struct time_text *text, bool colon)
{
    struct time_text rest = *text;
    int number = 0;
    if ((colon && !text_take(&rest, ':')) || !text_take_digits(&rest, 2, 2, &number) ||
        number > 59) {
        return 0;
    }
    *text = rest;
    return number;
}

static bool take_signed_offset(struct time_text *text, int *offset_s)
{
    struct time_text rest = *text;
    bool west = text_take(&rest, '-');
    int hours = 0;
    if ((!west && !text_take(&rest, '+')) || !text_take_digits(&rest, 2, 2, &hours) || hours > 23) {
        return false;
    }
    bool colon = text_peek(&rest, 0) == ':';
    int minutes = take_sixtieths(&rest, colon);
    int seconds = (hours * 60 + minutes) * 60 + take_sixtieths(&rest, colon);
    *offset_s = west ? -seconds : seconds;
    *text = rest;
    return true;
}

bool leat_text_take_offset(struct time_text *text, int *offset_s)
{
    if (take_signed_offset(text, offset_s)) {
        return true;
    }
    *offset_s = 0;
    if (text_take(text, 'Z') || text_take(text, 'z')) {
        return true;
    }
    if (!leat_text_take_word(text, "utc") && !leat_text_take_word(text, "gmt") &&
        !leat_text_take_word(text, "ut")) {
        return false;
    }
    (void)take_signed_offset(text, offset_s);
    return true;
}
