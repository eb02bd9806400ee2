/* SPDX-License-Identifier: Apache-2.0 */
/* Histogram: how long things took, by buckets. One thread adds, any thread reads. All zero at
 * first. */
#ifndef LEAT_BASE_HISTOGRAM_H
#define LEAT_BASE_HISTOGRAM_H

#include <stdatomic.h>
#include <stdint.h>

enum { HISTOGRAM_BUCKETS = 15 };
/** Upper bounds in ms; the last bucket has none. */
extern const int64_t histogram_bounds_ms[HISTOGRAM_BUCKETS - 1];

struct histogram {
    atomic_llong buckets[HISTOGRAM_BUCKETS];
    _Atomic double sum_us; /* The delays of a backlog of old records would overflow an integer. */
};

/** Adds `weight` times `us`. */
void histogram_add(struct histogram *histogram, int64_t us, int64_t weight);

#endif
