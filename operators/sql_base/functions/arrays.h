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

int64_t sql_array_count(leat_bytes array);
/** Computes array_contains of the arguments. */
bool sql_array_contains(struct sql_call *call);

#endif
