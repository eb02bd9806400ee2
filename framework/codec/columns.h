/* SPDX-License-Identifier: Apache-2.0 */
/* Lines of text with named columns: a row of CSV, or the groups of a regular expression. The
 * columns are the fields of a record type. This header is private to codec/. See walk.h. */
#ifndef LEAT_CODEC_COLUMNS_H
#define LEAT_CODEC_COLUMNS_H

#include "codec/csv_rows.h"
#include "codec/walk.h"

#include <regex.h>

/** `rows` is replaced after a failure. */
bool csv_decode(struct walk *walk, const struct type *columns, char separator,
                struct csv_rows **rows, leat_bytes line);
bool csv_encode(struct walk *walk, const struct type *columns, char separator,
                const leat_json_field *value);

/** Returns STATUS_BAD_CONFIG with the reason. After success the caller calls regfree. */
enum status regex_compile(const char *pattern, regex_t *regex, struct error *error);
/** The number of each column is its group. */
bool regex_decode(struct walk *walk, const struct type *columns, const char *pattern,
                  const regex_t *regex, leat_bytes line);

#endif
