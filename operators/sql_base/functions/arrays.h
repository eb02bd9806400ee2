/* SPDX-License-Identifier: Apache-2.0 */
/* What other functions need of JSON arrays. */
#ifndef LEAT_SQL_ARRAYS_H
#define LEAT_SQL_ARRAYS_H

#include "call.h"

static inline bool sql_json_begins_with(const struct sql_value *value, char bracket)
{
    return value->kind == KIND_JSON && value->text.size > 0 &&
           *(const char *)value->text.data == bracket;
}

/** Returns the JSON of a scanned value, so a string has its quotes. */
static inline leat_bytes sql_json_text_of(leat_json_field field)
{
    return field.kind != LEAT_JSON_STRING
               ? field.text
               : (leat_bytes){(const char *)field.text.data - 1, field.text.size + 2};
}

/** Finds a field of an object by its name, or an item of an array by its index. */
leat_json_field sql_json_child(leat_json_field parent, const struct sql_value *step);
int64_t sql_array_count(leat_bytes array);
/** These compute array_concat and array_contains of the arguments. */
bool sql_array_concat(struct sql_call *call);
bool sql_array_contains(struct sql_call *call);

#endif
