/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Text: how bytes stand in what a command prints and reads: keys and values of records and stores,
 * which may be anything.
 */
#ifndef LEAT_CLI_TEXT_H
#define LEAT_CLI_TEXT_H

#include "base/bytes.h"
#include "base/text.h"

/** `hex:6b6579` or the text itself. False: hex digits are wrong or odd. */
bool text_read_key(const char *text, struct buffer *key);

#endif
