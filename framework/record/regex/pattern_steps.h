/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the work that patterns do for one record. A *step* is the work of a few nanoseconds. The
 * count depends only on the patterns and the texts, and not on a clock or a cache, so a record
 * fails in every run or in none.
 */
#ifndef LEAT_RECORD_PATTERN_STEPS_H
#define LEAT_RECORD_PATTERN_STEPS_H

#include <stdbool.h>
#include <stdint.h>

/** The default of `limits.pattern_steps`. */
#define PATTERN_STEPS_DEFAULT 200000000

/** The reason of a record that is past the limit. It takes the limit, as a long long. */
#define PATTERN_STEPS_FAILURE                                                                      \
    "the record's patterns exceed \"limits.pattern_steps\" (%lld); simplify them, or raise it"

struct pattern_steps {
    int64_t used, limit;
};

/** Counts steps, and returns false if the record is now past its limit. */
static inline bool pattern_steps_take(struct pattern_steps *steps, int64_t count)
{
    steps->used += count;
    return steps->used <= steps->limit;
}

#endif
