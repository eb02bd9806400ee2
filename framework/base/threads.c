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
