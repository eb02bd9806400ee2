/* SPDX-License-Identifier: Apache-2.0 */
#include "context.h"

#include <string.h>

bool sql_fail(struct sql_context *context, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(context->error, sizeof context->error, format, arguments);
    va_end(arguments);
    return false;
}

bool sql_fail_for_memory(struct sql_context *context)
{
    context->out_of_memory = true;
    return sql_fail(context, "out of memory");
}

char *sql_allocate(struct sql_context *context, size_t size)
{
    if (size > SQL_SIZE_LIMIT) {
        (void)sql_fail(context, "string or blob too big");
        return NULL;
    }
    char *memory = sql_arena_allocate(&context->arena, size + 1);
    if (memory == NULL) {
        (void)sql_fail_for_memory(context);
    }
    return memory;
}

bool sql_copy(struct sql_context *context, enum value_kind kind, leat_bytes bytes,
              struct sql_value *value)
{
    char *copy = sql_allocate(context, bytes.size);
    if (copy == NULL) {
        return false;
    }
    if (bytes.size > 0) {
        memcpy(copy, bytes.data, bytes.size);
    }
    copy[bytes.size] = 0;
    *value = (struct sql_value){kind, .text = {copy, bytes.size}};
    return true;
}

bool sql_take_built(struct sql_context *context, enum value_kind kind, struct sql_value *value)
{
    const struct json_text *built = &context->builder;
    if (built->failed) {
        return sql_fail_for_memory(context);
    }
    return sql_copy(context, kind, (leat_bytes){built->data, built->size}, value);
}
