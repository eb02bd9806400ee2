/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of a site, for what is costly to make of a text: a pattern, a format or a time zone. */
#ifndef LEAT_SQL_CACHE_H
#define LEAT_SQL_CACHE_H

#include "call.h"

struct sql_cache_type {
    size_t size;
    /*
     * Fills in an object that is all zero. The key ends with a NUL. Returns false after an error.
     */
    bool (*init)(struct sql_call *call, leat_bytes key, unsigned variant, void *object);
    void (*finish)(void *object); /* It is optional, and is also called if init has failed. */
};

/** Returns the object for a key and a variant, which is valid during this call of the function.
 *  Returns NULL after an error. */
void *sql_cache_get(struct sql_call *call, const struct sql_cache_type *type, leat_bytes key,
                    unsigned variant);

#endif
