/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_OPERATORS_TRY_H
#define LEAT_OPERATORS_TRY_H

#include "leat/operator.h"

/** Returns the status of `call` from the calling function, unless it is LEAT_OK. LEAT_NOT_FOUND is
 *  returned too. Do not use it where a clean-up must follow. */
#define TRY(call)                                                                                  \
    do {                                                                                           \
        leat_status tried = (call);                                                                \
        if (tried != LEAT_OK) {                                                                    \
            return tried;                                                                          \
        }                                                                                          \
    } while (0)

#endif
