/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_BASE_TRY_H
#define LEAT_BASE_TRY_H

#include "base/status.h"

#include <stdlib.h>

/** Evaluates a status, and returns it from the calling function unless it is STATUS_OK. */
#define TRY(call)                                                                                  \
    do {                                                                                           \
        enum status tried = (call);                                                                \
        if (tried != STATUS_OK) {                                                                  \
            return tried;                                                                          \
        }                                                                                          \
    } while (0)

/** Before a declaration: `finish` gets the variable's address when its scope ends, also if TRY
 * leaves it. The variable must have an initializer. */
#define AUTO(finish) __attribute__((cleanup(finish)))
/** The same for a pointer that is to be freed. */
#define AUTO_FREE AUTO(free_pointer_at)

static inline void free_pointer_at(void *address)
{
    free(*(void **)address);
}

#endif
