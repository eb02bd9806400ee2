/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Saves the CPU time that librdkafka's main thread spends in a busy wait. It rounds the time to the
 * next timer down to milliseconds, and spins through the rest. A transaction sets several such
 * timers. No setting changes that, so librdkafka's clock_gettime (wrappers.h) lets the thread
 * sleep.
 */
#ifndef LEAT_BROKER_KAFKA_SHORTCUTS_TIMING_H
#define LEAT_BROKER_KAFKA_SHORTCUTS_TIMING_H

#include <stdbool.h>
#include <stdint.h>

struct kafka_timing {
    bool is_main_thread; /* No other thread is affected. */
    unsigned readings;   /* The clock was read so often since `since_us`. */
    int64_t since_us;
};

extern _Thread_local struct kafka_timing kafka_timing;

/** Notes that a main thread has read the clock. Returns how long it should sleep, or 0. */
int64_t kafka_timing_pause_us(struct kafka_timing *timing, int64_t now_us);

#endif
