/* SPDX-License-Identifier: Apache-2.0 */
/* SQL functions that use the calls of leat/function.h. */
#include "leat/function.h"

static leat_value twice(leat_call *call, const leat_value *arguments)
{
    if (arguments[0].integer < 0) {
        return leat_call_fail(call, "the probe takes no negative number");
    }
    return leat_value_integer(2 * arguments[0].integer);
}

/* Returns the first characters of a text, or a dash for NULL. */
static leat_value head(leat_call *call, const leat_value *arguments)
{
    if (arguments[0].kind == LEAT_VALUE_NULL) {
        return leat_value_text("-", 1);
    }
    size_t size = (size_t)arguments[1].integer;
    size = size < arguments[0].bytes.size ? size : arguments[0].bytes.size;
    char *text = leat_call_memory(call, size);
    for (size_t i = 0; text != NULL && i < size; i++) {
        text[i] = ((const char *)arguments[0].bytes.data)[i];
    }
    return leat_value_text(text, size);
}

/* Only the right stride finds the second row. */
static const leat_function functions[] = {
    {"probe_twice", {LEAT_VALUE_INTEGER}, LEAT_VALUE_INTEGER, "doubles", twice, false},
    {"probe_head", {LEAT_VALUE_TEXT, LEAT_VALUE_INTEGER}, LEAT_VALUE_TEXT, "cuts", head, true},
};
LEAT_FUNCTIONS(functions);
