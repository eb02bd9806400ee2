/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_OPERATORS_SCRATCH_H
#define LEAT_OPERATORS_SCRATCH_H

#include "leat/operator.h"

#include <string.h>

/** A copy in scratch memory, with a NUL after it. */
static inline leat_bytes scratch_copy(leat_context *ctx, const void *data, size_t size)
{
    char *copy = leat_scratch(ctx, size + 1);
    if (size > 0) {
        memcpy(copy, data, size);
    }
    copy[size] = 0;
    return (leat_bytes){copy, size};
}

#endif
