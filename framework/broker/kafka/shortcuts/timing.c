/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/shortcuts/timing.h"

enum {
    SPIN_READINGS = 48, /* A thread that reads the clock so often in SPIN_US does no work. */
    SPIN_US = 10,
    PAUSE_US = 150 /* Nothing can wake the thread from this pause, so it is short. */
};

_Thread_local struct kafka_timing kafka_timing;

int64_t kafka_timing_pause_us(struct kafka_timing *timing, int64_t now_us)
{
    if (now_us - timing->since_us > SPIN_US) {
        timing->since_us = now_us;
        timing->readings = 0;
    }
    return ++timing->readings == SPIN_READINGS ? PAUSE_US : 0;
}
