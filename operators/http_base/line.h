/* SPDX-License-Identifier: Apache-2.0 */
/* Line: a record's value as one line of JSON Lines, so that no value can begin another line. */
#ifndef LEAT_WEB_LINE_H
#define LEAT_WEB_LINE_H

#include "leat/operator.h"

/** LEAT_ERR_RECORD unless the value, which is not null, is exactly one JSON text. For an object
 * alone there is leat_json_object. */
leat_status line_check(leat_context *ctx, leat_bytes value);
/** Copies a value that is JSON, with blanks for its line breaks. Returns the end, and adds no line
 * break of its own. */
char *line_copy(char *to, leat_bytes value);

#endif
