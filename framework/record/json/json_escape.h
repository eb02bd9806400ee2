/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the inside of a JSON string. It escapes only what JSON requires, in the shortest way, as
 * SQLite does. Stored keys are made of this form (operators/clause/list_key.h), so it never
 * changes.
 */
#ifndef LEAT_RECORD_JSON_ESCAPE_H
#define LEAT_RECORD_JSON_ESCAPE_H

#include "leat/operator.h"

enum { LEAT_JSON_ESCAPE_SIZE = 6 }; /* The most that one byte takes. */

/** Returns the size. The caller sees to it that the text is UTF-8. */
size_t leat_json_escape(leat_bytes text, char *to);
size_t leat_json_escaped_size(leat_bytes text);

/** Enough room for the escaped text. A short one is not worth counting. */
static inline size_t leat_json_escape_room(leat_bytes text)
{
    return text.size <= 4096 ? text.size * LEAT_JSON_ESCAPE_SIZE : leat_json_escaped_size(text);
}

#endif
