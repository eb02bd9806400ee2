/* SPDX-License-Identifier: Apache-2.0 */
/* Waiting for a broker that may be cold or busy. The limit only ends a hang. */
#ifndef LEAT_TESTS_EVENTUALLY_H
#define LEAT_TESTS_EVENTUALLY_H

#include "base/clock.h"
#include "base/status.h"

enum { PATIENCE_MS = 60000 };

/** The status of a call that is repeated while it answers STATUS_RETRY. */
#define EVENTUALLY(call)                                                                           \
    __extension__({                                                                                \
        int64_t eventually_end = clock_monotonic_ms(clock_system()) + PATIENCE_MS;                 \
        enum status eventually = STATUS_RETRY;                                                     \
        while (eventually == STATUS_RETRY &&                                                       \
               clock_monotonic_ms(clock_system()) < eventually_end) {                              \
            eventually = (call);                                                                   \
        }                                                                                          \
        eventually;                                                                                \
    })

#endif
