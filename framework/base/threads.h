/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Threads: the interface through which a worker runs a blocking call in the background. The
 * simulator implements it with fibers.
 */
#ifndef LEAT_BASE_THREADS_H
#define LEAT_BASE_THREADS_H

struct threads {
    /** Runs `body` on a new thread, and returns its handle. NULL: no thread could be created. */
    void *(*start)(struct threads *, void (*body)(void *), void *argument);
    /** Waits until the body has returned, and frees the handle. */
    void (*join)(struct threads *, void *thread);
};

/** Returns the system's threads: a constant object that any thread may use. */
struct threads *threads_system(void);

#endif
