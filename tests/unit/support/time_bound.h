/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Upper bounds on elapsed time. A busy machine can miss any of them, so they hold only where
 * LEAT_TIME_BOUNDS is set: in the tests NAME_timed, which scripts/prove runs one at a time.
 * LEAT_NO_TIME_BOUNDS turns them off again, for a run of those tests under a sanitizer.
 */
#ifndef LEAT_TESTS_TIME_BOUND_H
#define LEAT_TESTS_TIME_BOUND_H

#include <criterion/criterion.h>
#include <stdint.h>
#include <stdlib.h>

#define assert_faster_than(took_ms, bound_ms)                                                      \
    do {                                                                                           \
        long long bound_took = (took_ms);                                                          \
        cr_assert(getenv("LEAT_TIME_BOUNDS") == NULL || getenv("LEAT_NO_TIME_BOUNDS") != NULL ||   \
                      bound_took < (bound_ms),                                                     \
                  "it took %lld ms; the bound is %lld ms", bound_took, (long long)(bound_ms));     \
    } while (0)

#endif
