/* SPDX-License-Identifier: Apache-2.0 */
#include "base/histogram.h"

const int64_t histogram_bounds_ms[HISTOGRAM_BUCKETS - 1] = {
    5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 60000, 600000, 3600000};

void histogram_add(struct histogram *histogram, int64_t us, int64_t weight)
{
    uint32_t bucket = 0;
    while (bucket < HISTOGRAM_BUCKETS - 1 && us > histogram_bounds_ms[bucket] * 1000) {
        bucket++;
    }
    atomic_fetch_add_explicit(&histogram->buckets[bucket], weight, memory_order_relaxed);
    double added = (double)us * (double)weight;
    double sum = atomic_load_explicit(&histogram->sum_us, memory_order_relaxed);
    while (!atomic_compare_exchange_weak(&histogram->sum_us, &sum, sum + added)) {
    }
}
