/* SPDX-License-Identifier: Apache-2.0 */
#ifndef RECIPES_NUMBERED_H
#define RECIPES_NUMBERED_H

#include <leat/operator.h>

/* The size of the key, the key, and a number. The size keeps "ann" and "anna" apart. */
static inline leat_bytes numbered(leat_context *ctx, leat_bytes key, uint64_t number)
{
    unsigned char *to = leat_scratch(ctx, 8 + key.size + 8);
    for (size_t i = 0; i < 8; i++) { /* Big-endian bytes sort as their numbers do. */
        to[i] = (unsigned char)(key.size >> (56 - 8 * i));
        to[8 + key.size + i] = (unsigned char)(number >> (56 - 8 * i));
    }
    for (size_t i = 0; i < key.size; i++) {
        to[8 + i] = ((const unsigned char *)key.data)[i];
    }
    return (leat_bytes){to, 8 + key.size + 8};
}

#endif
