/* SPDX-License-Identifier: Apache-2.0 */
/* Compares and hashes leat_bytes. Null counts as empty, except in leat_bytes_same. */
#ifndef LEAT_RECORD_BYTES_H
#define LEAT_RECORD_BYTES_H

#include "leat/operator.h"

#include <string.h>

static inline bool leat_bytes_equal(leat_bytes a, leat_bytes b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

/** Whether both are null, or neither is and they are equal. */
static inline bool leat_bytes_same(leat_bytes a, leat_bytes b)
{
    return a.data == NULL || b.data == NULL ? a.data == b.data : leat_bytes_equal(a, b);
}

/** Gives the byte order, in which a prefix sorts before what it begins. */
static inline int leat_bytes_compare(leat_bytes a, leat_bytes b)
{
    size_t size = a.size < b.size ? a.size : b.size;
    int order = size == 0 ? 0 : memcmp(a.data, b.data, size);
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

static inline bool leat_bytes_are(leat_bytes bytes, const char *text)
{
    return leat_bytes_equal(bytes, (leat_bytes){text, strlen(text)});
}

/** `prefix` is not empty. */
static inline bool leat_bytes_begin_with(leat_bytes bytes, const char *prefix)
{
    return bytes.size >= strlen(prefix) && memcmp(bytes.data, prefix, strlen(prefix)) == 0;
}

static inline bool leat_bytes_contain(leat_bytes bytes, const char *text)
{
    return bytes.data != NULL && memmem(bytes.data, bytes.size, text, strlen(text)) != NULL;
}

#define LEAT_FNV_START UINT64_C(0xcbf29ce484222325)

/** Adds the bytes to a hash by FNV-1a with 64 bits. Stores hold such hashes. */
static inline uint64_t leat_bytes_fnv(uint64_t hash, leat_bytes bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        hash = (hash ^ ((const unsigned char *)bytes.data)[i]) * UINT64_C(0x100000001b3);
    }
    return hash;
}

#endif
