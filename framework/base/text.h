/* SPDX-License-Identifier: Apache-2.0 */
/* Text: UTF-8, and bytes as a string of JSON. */
#ifndef LEAT_BASE_TEXT_H
#define LEAT_BASE_TEXT_H

#include "base/bytes.h"

/** The size of the UTF-8 character at the begin of `at`, 0 if there is none. No surrogates, no
 * overlong forms, nothing beyond U+10FFFF. */
size_t text_character_size(const uint8_t *at, size_t left, uint32_t *point);
/** Printable UTF-8 as it is; any other byte, and the backslash, as \xNN. */
void text_print(struct buffer *out, struct bytes bytes);
/** A JSON string with its quotes; what is not UTF-8 becomes U+FFFD. */
void text_print_json(struct buffer *out, struct bytes bytes);

#endif
