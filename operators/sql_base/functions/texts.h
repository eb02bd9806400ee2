/* SPDX-License-Identifier: Apache-2.0 */
/* What the functions on texts share. Positions and counts are in characters, and sizes in bytes. */
#ifndef LEAT_SQL_TEXTS_H
#define LEAT_SQL_TEXTS_H

#include "call.h"

/** Returns the size of the character that begins at `at`, which is less than the size. */
static inline size_t sql_character_size(leat_bytes text, size_t at)
{
    const unsigned char *bytes = text.data;
    size_t end = at + 1;
    while (bytes[at] >= 0xc0 && end < text.size && (bytes[end] & 0xc0) == 0x80) {
        end++;
    }
    return end - at;
}

static inline struct sql_value sql_text_between(leat_bytes text, size_t start, size_t end)
{
    return sql_text((const char *)text.data + start, end - start);
}

/** Returns the characters from index `first` up to but without `end`, as far as they exist. */
struct sql_value sql_text_slice(leat_bytes text, __int128 first, __int128 end);
/** Returns the index of a position that counts from 1, or from -1 backwards. */
int64_t sql_text_index(leat_bytes text, int64_t position);
/** Returns where a separator next begins, from `at` on. That is the size of the text if the
 *  separator is absent or empty. */
size_t sql_text_find(leat_bytes text, size_t at, leat_bytes separator);
/** Whether no argument is NULL, bytes, or a text with a NUL or malformed UTF-8. SQLite's functions
 *  have rules of their own for those. */
bool sql_has_plain_texts(const struct sql_call *call);

enum letter_case { CASE_LOWER, CASE_UPPER, CASE_TITLE };

/** Changes the case of all Unicode letters in a text. Returns false after an error. */
bool sql_change_case(struct sql_call *call, enum letter_case wanted, struct sql_value *text);

#endif
