/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_BASE_TRY_H
#define LEAT_BASE_TRY_H

#include "base/status.h"

/** Evaluates a status, and returns it from the calling function unless it is STATUS_OK. */
#define TRY(call)                                                                                  \
    do {                                                                                           \
        enum status tried = (call);                                                                \
        if (tried != STATUS_OK) {                                                                  \
            return tried;                                                                          \
        }                                                                                          \
    } while (0)

#endif
