/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Threads: the interface through which a worker runs a blocking call in the background. The
 * simulator implements it with fibers. The system's threads also share the set-up of timed waits.
 */
#ifndef LEAT_BASE_THREADS_H
#define LEAT_BASE_THREADS_H

#include <stdint.h>
#include <sys/types.h>
#include <time.h>

struct threads {
    /** Runs `body` on a new thread, and returns its handle. NULL: no thread could be created. */
    void *(*start)(struct threads *, void (*body)(void *), void *argument);
    /** Waits until the body has returned, and frees the handle. */
    void (*join)(struct threads *, void *thread);
};

/** Returns the system's threads: a constant object that any thread may use. */
struct threads *threads_system(void);

/** Initialises a condition whose timed waits go by CLOCK_MONOTONIC. */
void threads_condition_init(pthread_cond_t *condition);
/** Returns the time `ms` from now on a clock of the system, for a timed wait. */
struct timespec threads_deadline(clockid_t id, int64_t ms);

#endif
