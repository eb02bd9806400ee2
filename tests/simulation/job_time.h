/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between timestamps and the seconds in which a job case (job_case.h) gives its times. */
#ifndef LEAT_SIMULATION_JOB_TIME_H
#define LEAT_SIMULATION_JOB_TIME_H

#include <stdint.h>

#define JOB_START_MS INT64_C(1600002000000) /* This is a full hour, before the simulated clock. */

static inline int64_t job_time_ms(int64_t second)
{
    return JOB_START_MS + second * 1000;
}

static inline int64_t job_time_second(int64_t time_ms)
{
    return (time_ms - JOB_START_MS) / 1000;
}

#endif
