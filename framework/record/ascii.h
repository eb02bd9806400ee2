/* SPDX-License-Identifier: Apache-2.0 */
/* Classes of ASCII characters. Unlike those of <ctype.h>, they do not depend on the locale. */
#ifndef LEAT_RECORD_ASCII_H
#define LEAT_RECORD_ASCII_H

#include <stdbool.h>
#include <string.h>

static inline bool ascii_is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static inline bool ascii_is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/** Whether the character is a letter, a digit or an underscore. */
static inline bool ascii_is_word(char c)
{
    return ascii_is_letter(c) || ascii_is_digit(c) || c == '_';
}

/** Unlike strchr, this finds NUL in no set. */
static inline bool ascii_is_among(char c, const char *set)
{
    return c != 0 && strchr(set, c) != NULL;
}

static inline const char *ascii_skip_digits(const char *at, const char *end)
{
    while (at < end && ascii_is_digit(*at)) {
        at++;
    }
    return at;
}

static inline size_t ascii_count_digits(const char *at, const char *end)
{
    return (size_t)(ascii_skip_digits(at, end) - at);
}

#endif
