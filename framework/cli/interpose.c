/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Functions of the C library that the program wraps, because librdkafka has no hooks for its memory
 * and its waits. broker/kafka/pool.h and timing.h give the reasons, and say which calls change. All
 * others go on to the next definition, so an allocator or a sanitizer in LD_PRELOAD still works.
 */
#undef _FORTIFY_SOURCE /* It would define poll in the header. */

#include "base/clock.h"
#include "broker/kafka/pool.h"
#include "broker/kafka/timing.h"

#include <dlfcn.h>
#include <malloc.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* An older dlsym allocates memory itself, and 32-bit systems have two kinds of clock_gettime. */
#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 34 && defined(__LP64__)

#define EXPORTED __attribute__((visibility("default")))

static struct next {
    void *(*malloc)(size_t);
    void *(*realloc)(void *, size_t);
    void (*free)(void *);
    size_t (*malloc_usable_size)(void *);
    int (*clock_gettime)(clockid_t, struct timespec *);
    int (*poll)(struct pollfd *, nfds_t, int);
} functions;

static void find(void *function, const char *name)
{
    void *address = dlsym(RTLD_NEXT, name);
    memcpy(function, (const void *)&address, sizeof address);
}

__attribute__((cold, noinline)) static void find_all(void)
{
    find((void *)&functions.malloc, "malloc");
    find((void *)&functions.realloc, "realloc");
    find((void *)&functions.free, "free");
    find((void *)&functions.malloc_usable_size, "malloc_usable_size");
    find((void *)&functions.clock_gettime, "clock_gettime");
    find((void *)&functions.poll, "poll");
}

/* The first call comes before any constructor, while the process has one thread. */
static inline const struct next *next(void)
{
    if (functions.poll == NULL) {
        find_all();
    }
    return &functions;
}

/* ---- Memory ---- */

EXPORTED void *malloc(size_t size)
{
    void *block = kafka_pool_wanted ? kafka_pool_take(size) : NULL;
    return block != NULL ? block : next()->malloc(size);
}

EXPORTED void free(void *ptr)
{
    if (kafka_pool_owns(ptr)) {
        kafka_pool_free(ptr);
    } else if (ptr != NULL) {
        next()->free(ptr);
    }
}

EXPORTED void *realloc(void *ptr, size_t size)
{
    if (!kafka_pool_owns(ptr)) {
        return next()->realloc(ptr, size);
    }
    void *moved = next()->malloc(size);
    if (moved != NULL) {
        size_t old_size = kafka_pool_block_size(ptr);
        memcpy(moved, ptr, size < old_size ? size : old_size);
        kafka_pool_free(ptr);
    }
    return moved;
}

EXPORTED size_t malloc_usable_size(void *ptr)
{
    return kafka_pool_owns(ptr) ? kafka_pool_block_size(ptr) : next()->malloc_usable_size(ptr);
}

/* ---- Time ---- */

__attribute__((noinline)) static int read_clock_or_pause(struct timespec *now)
{
    int result = next()->clock_gettime(CLOCK_MONOTONIC, now);
    int64_t now_us = result == 0 ? now->tv_sec * 1000000 + now->tv_nsec / 1000 : 0;
    int64_t pause_us = kafka_timing_pause_us(&kafka_timing, now_us);
    if (pause_us == 0) {
        return result;
    }
    clock_system()->sleep_us(clock_system(), pause_us);
    return next()->clock_gettime(CLOCK_MONOTONIC, now);
}

EXPORTED int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    if (clock_id == CLOCK_MONOTONIC && kafka_timing.mode == KAFKA_TIMING_MAIN_THREAD) {
        return read_clock_or_pause(tp);
    }
    bool coarse = clock_id == CLOCK_MONOTONIC && kafka_timing.mode == KAFKA_TIMING_COARSE;
    return next()->clock_gettime(coarse ? CLOCK_MONOTONIC_COARSE : clock_id, tp);
}

EXPORTED int poll(struct pollfd *fds, nfds_t nfds, int timeout)
{
    kafka_pool_wanted = false; /* A fetching thread has parsed its response. */
    int ready = next()->poll(fds, nfds, kafka_timing_poll_ms(&kafka_timing, timeout));
    kafka_timing_note_poll(&kafka_timing, timeout, ready);
    return ready;
}

/* A library that was built with _FORTIFY_SOURCE calls poll by this name. */
int checked_poll(struct pollfd *fds, nfds_t nfds, int timeout, size_t size) __asm__("__poll_chk");

EXPORTED int checked_poll(struct pollfd *fds, nfds_t nfds, int timeout, size_t size)
{
    if (size / sizeof *fds < nfds) {
        abort();
    }
    return poll(fds, nfds, timeout);
}

#endif
