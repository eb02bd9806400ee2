/* SPDX-License-Identifier: Apache-2.0 */
/* What the formats of lines with named columns share. This header is private to codec/. */
#ifndef LEAT_CODEC_COLUMNS_H
#define LEAT_CODEC_COLUMNS_H

#include "codec/codec.h"

/** Makes the format's type: a record whose fields are the columns, numbered from 1. Only
 *  those that stay text have a type. */
enum status columns_bind(struct format *format, struct error *error);
/** Whether a JSON number is more likely a code, as 0E0 and 12e4 are. */
bool number_is_code(const char *number, size_t size);
/** An empty cell is null, one that is a JSON number is that number, and all else is text. So is a
 *  code such as 0E0. */
bool print_cell(struct walk *walk, const struct type_field *column, leat_bytes text,
                bool decimal_comma);
/** Whether a format that gets the cells of `source` unchanged needs this column as text. */
bool columns_written_as_text(const struct format *source, leat_bytes name);

#endif
