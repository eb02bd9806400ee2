/* SPDX-License-Identifier: Apache-2.0 */
/* The larger and the smaller of two times, offsets or sizes. */
#ifndef LEAT_BASE_BOUNDS_H
#define LEAT_BASE_BOUNDS_H

#include <stdint.h>

static inline int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline int64_t smaller(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

#endif
