/* SPDX-License-Identifier: Apache-2.0 */
#include "base/threads.h"

#include "base/bytes.h"
#include "base/status.h"

#include <pthread.h>
#include <stdlib.h>

struct system_thread {
    pthread_t id;
    void (*body)(void *);
    void *argument;
};

static void *run_body(void *handle)
{
    const struct system_thread *thread = handle;
    thread->body(thread->argument);
    return NULL;
}

static void *system_start(struct threads *threads, void (*body)(void *), void *argument)
{
    (void)threads;
    struct system_thread *thread = memory_allocate(sizeof *thread);
    thread->body = body;
    thread->argument = argument;
    if (pthread_create(&thread->id, NULL, run_body, thread) != 0) {
        free(thread);
        return NULL;
    }
    return thread;
}

static void system_join(struct threads *threads, void *handle)
{
    (void)threads;
    struct system_thread *thread = handle;
    ensure(pthread_join(thread->id, NULL) == 0);
    free(thread);
}

struct threads *threads_system(void)
{
    static struct threads system = {system_start, system_join};
    return &system;
}

void threads_condition_init(pthread_cond_t *condition)
{
    pthread_condattr_t monotonic;
    ensure(pthread_condattr_init(&monotonic) == 0);
    ensure(pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    ensure(pthread_cond_init(condition, &monotonic) == 0);
    ensure(pthread_condattr_destroy(&monotonic) == 0);
}

struct timespec threads_deadline(clockid_t id, int64_t ms)
{
    struct timespec now;
    ensure(clock_gettime(id, &now) == 0);
    int64_t ns = now.tv_nsec + ms % 1000 * 1000000;
    return (struct timespec){now.tv_sec + ms / 1000 + ns / 1000000000, ns % 1000000000};
}
