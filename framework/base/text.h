/* SPDX-License-Identifier: Apache-2.0 */
/* Text: UTF-8, and bytes as a string of JSON. */
#ifndef LEAT_BASE_TEXT_H
#define LEAT_BASE_TEXT_H

#include "base/bytes.h"

/** Appends `size` bytes for a function of record/json/print.h. text_end gives back what is
 *  unused. */
static inline char *text_room(struct buffer *out, size_t size)
{
    return (char *)buffer_extend(out, size);
}
static inline void text_end(struct buffer *out, const char *end)
{
    out->size = (size_t)(end - (const char *)out->data);
}

/** Printable UTF-8 as it is; any other byte, and the backslash, as \xNN. */
void text_print(struct buffer *out, struct bytes bytes);
/** A JSON string with its quotes; what is not UTF-8 becomes U+FFFD. */
void text_print_json(struct buffer *out, struct bytes bytes);
/** `"NAME":"..."`; `"NAME_base64":"..."` for bytes that are not UTF-8; `"NAME":null`. */
void text_print_field(struct buffer *out, const char *name, struct bytes bytes);
/** A number with a comma between thousands, such as 12,345. */
void text_print_count(struct buffer *out, int64_t count);
/** A time in ISO 8601 and UTC, with milliseconds only if it has some. */
void text_print_time(struct buffer *out, int64_t time_ms);
/** Valid JSON without the white space between its parts. */
void text_compact_json(struct buffer *out, struct bytes json);

#endif
