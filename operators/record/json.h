/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the JSON scanner that Leat itself uses beyond leat/json.h. */
#ifndef LEAT_RECORD_JSON_H
#define LEAT_RECORD_JSON_H

#include "leat/json.h"

/** The object or array that a scanned text is. For other values the kind is LEAT_JSON_ABSENT. */
leat_json_field leat_json_root(leat_bytes text);
/** The size with quotes of the JSON string that `text` begins with, or 0 if it is malformed. */
size_t leat_json_string_size(leat_bytes text, bool *escaped);
/** Whether two texts are equal once those that are `escaped`, and were scanned, are unescaped. */
bool leat_json_same(leat_bytes a, bool a_escaped, leat_bytes b, bool b_escaped);

#endif
