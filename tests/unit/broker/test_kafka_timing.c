/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/shortcuts/timing.h"

#include <criterion/criterion.h>

/* Returns how much of a millisecond a thread sleeps that reads the clock every `step_ns`. */
static int64_t slept_us(int64_t step_ns)
{
    struct kafka_timing timing = {.is_main_thread = true};
    int64_t slept = 0;
    for (int64_t awake_ns = 0; slept + awake_ns / 1000 < 1000; awake_ns += step_ns) {
        slept += kafka_timing_pause_us(&timing, slept + awake_ns / 1000);
    }
    return slept;
}

Test(kafka_timing, a_spinning_thread_sleeps_and_a_working_one_does_not)
{
    cr_assert_geq(slept_us(50), 950);
    cr_assert_leq(slept_us(50), 1200);
    cr_assert_eq(slept_us(500), 0);
}
