/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes some calls of a plugin fail, if the environment says so. RANDOM_FAULTS is "HOW PERIOD".
 * About one call in PERIOD is chosen by its key and time. It returns an error if HOW is "error",
 * and otherwise crashes. With "hang", about a third of these calls never return instead.
 */
#ifndef LEAT_TESTS_RANDOM_JOBS_FAULTS_H
#define LEAT_TESTS_RANDOM_JOBS_FAULTS_H

#include "leat/operator.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/** Returns whether the call must fail with an error, unless it crashes or hangs here. */
static inline bool meets_fault(leat_bytes key, int64_t time_ms)
{
    static int *volatile nowhere;
    const char *how = getenv("RANDOM_FAULTS");
    if (how == NULL) {
        return false;
    }
    uint64_t hash = (uint64_t)time_ms;
    for (size_t i = 0; i < key.size; i++) {
        hash = hash * 31 + ((const uint8_t *)key.data)[i];
    }
    hash = hash * UINT64_C(0x9e3779b97f4a7c15) >> 24;
    uint64_t period = strtoull(strchr(how, ' '), NULL, 10);
    if (hash % period != 0) {
        return false;
    }
    if (how[0] == 'e') {
        (void)fputs("A call fails as drawn.\n", stderr);
        return true;
    }
    while (how[0] == 'h' && hash / period % 3 == 0) {
        (void)pause();
    }
    if (hash / period % 2 == 0) {
        *nowhere = 1; /* NOLINT(clang-analyzer-core.NullDereference): This is the drawn crash. */
    }
    abort();
}

/** Call it first in a callback that crashes even after one of its results has failed. Leat then
 *  fails that callback without running it, so the error must come before the results too. */
static inline bool fails_at_once(leat_bytes key, int64_t time_ms)
{
    const char *how = getenv("RANDOM_FAULTS");
    return how != NULL && how[0] == 'e' && meets_fault(key, time_ms);
}

/** Call it last, so that there is something to undo. Returns the status of the callback. */
static inline leat_status finish_call(leat_context *ctx, leat_status status, leat_bytes key,
                                      int64_t time_ms)
{
    return status == LEAT_OK && meets_fault(key, time_ms)
               ? leat_fail(ctx, LEAT_ERR_RECORD, "a drawn fault")
               : status;
}

#endif
