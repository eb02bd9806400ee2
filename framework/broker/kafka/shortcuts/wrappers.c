/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/shortcuts/wrappers.h"

#include "base/clock.h"
#include "base/status.h"
#include "broker/kafka/shortcuts/pool.h"
#include "broker/kafka/shortcuts/redirect.h"
#include "broker/kafka/shortcuts/timing.h"

#include <malloc.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* ---- Time ---- */

static int read_clock_or_pause(clockid_t clock, struct timespec *now)
{
    int result = clock_gettime(clock, now);
    if (result != 0 || clock != CLOCK_MONOTONIC || !kafka_timing.is_main_thread) {
        return result;
    }
    int64_t pause_us =
        kafka_timing_pause_us(&kafka_timing, now->tv_sec * 1000000 + now->tv_nsec / 1000);
    if (pause_us == 0) {
        return 0;
    }
    clock_system()->sleep_us(clock_system(), pause_us);
    return clock_gettime(clock, now);
}

bool kafka_wrap_clock(void)
{
    return REDIRECT(LIBRARY_KAFKA, "clock_gettime", read_clock_or_pause) == REDIRECT_DONE;
}

/* ---- Memory ---- */

static int waiting_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    kafka_pool_wanted = false; /* A fetching thread has parsed its response. */
    return poll(fds, count, timeout_ms);
}

static int checked_poll(struct pollfd *fds, nfds_t count, int timeout_ms, size_t size)
{
    ensure(count <= size / sizeof *fds);
    return waiting_poll(fds, count, timeout_ms);
}

/* A library that was built with _FORTIFY_SOURCE may call poll by the second name. */
static bool wrap_poll(void)
{
    enum redirect_result plain = REDIRECT(LIBRARY_KAFKA, "poll", waiting_poll);
    enum redirect_result checked = REDIRECT(LIBRARY_KAFKA, "__poll_chk", checked_poll);
    return plain != REDIRECT_REFUSED && checked != REDIRECT_REFUSED &&
           (plain == REDIRECT_DONE || checked == REDIRECT_DONE);
}

static void *pool_malloc(size_t size)
{
    void *block = kafka_pool_wanted ? kafka_pool_take(size) : NULL;
    return block != NULL ? block : malloc(size);
}

static void *pool_calloc(size_t count, size_t size)
{
    size_t total = 0;
    bool wanted = kafka_pool_wanted && !__builtin_mul_overflow(count, size, &total);
    void *block = wanted ? kafka_pool_take(total) : NULL;
    return block != NULL ? memset(block, 0, total) : calloc(count, size);
}

static void pool_free(void *block)
{
    if (kafka_pool_owns(block)) {
        kafka_pool_free(block);
    } else {
        free(block);
    }
}

static void *pool_realloc(void *block, size_t size)
{
    if (!kafka_pool_owns(block)) {
        return realloc(block, size);
    }
    void *moved = malloc(size);
    if (moved != NULL) {
        size_t old_size = kafka_pool_block_size(block);
        memcpy(moved, block, size < old_size ? size : old_size);
        kafka_pool_free(block);
    }
    return moved;
}

static size_t pool_usable_size(void *block)
{
    return kafka_pool_owns(block) ? kafka_pool_block_size(block) : malloc_usable_size(block);
}

/* No block is handed out until each function that can receive one is redirected. */
bool kafka_wrap_allocator(void)
{
    return wrap_poll() && REDIRECT(LIBRARY_KAFKA, "free", pool_free) == REDIRECT_DONE &&
           REDIRECT(LIBRARY_KAFKA, "realloc", pool_realloc) == REDIRECT_DONE &&
           REDIRECT(LIBRARY_KAFKA, "malloc_usable_size", pool_usable_size) != REDIRECT_REFUSED &&
           REDIRECT(LIBRARY_KAFKA, "malloc", pool_malloc) == REDIRECT_DONE &&
           REDIRECT(LIBRARY_KAFKA, "calloc", pool_calloc) == REDIRECT_DONE;
}
