/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the inside of a JSON string. It escapes only what JSON requires, in the shortest way, as
 * SQLite does. Stored keys are made of this form (operators/clause/list_key.h), so it never changes.
 */
#ifndef LEAT_RECORD_JSON_ESCAPE_H
#define LEAT_RECORD_JSON_ESCAPE_H

#include "leat/operator.h"

/** Returns the size, and only counts if `to` is NULL. The caller sees to it that the text is UTF-8. */
size_t leat_json_escape(leat_bytes text, char *to);

/** Enough room for the escaped text. A short one is not worth counting. */
static inline size_t leat_json_escape_room(leat_bytes text)
{
    return text.size <= 4096 ? text.size * (sizeof "\\u0000" - 1) : leat_json_escape(text, NULL);
}

#endif
