/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JSON text: JSON values as they stand in text. A value is never turned into numbers of C, so that
 * nothing of it is lost: 12.50 stays 12.50, and numbers of any size are compared exactly.
 */
#ifndef LEAT_CLI_JSON_TEXT_H
#define LEAT_CLI_JSON_TEXT_H

#include "base/bytes.h"

/** Whether the bytes are a JSON object or array in which no name occurs twice. */
bool json_text_nested(struct bytes text);
/** Whether both are JSON and say the same: blanks and the order of fields do not count, numbers are
 * compared by value. */
bool json_text_same(struct bytes a, struct bytes b);

#endif
