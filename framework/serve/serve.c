/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/serve.h"

#include "base/clock.h"
#include "base/threads.h"
#include "serve/http.h"
#include "serve/notify.h"
#include "serve/terminal.h"

#include <signal.h>
#include <stdlib.h>
#include <time.h>

enum { SAMPLE_MS = 20, SHOW_MS = 500, STEP_MS = 1000 };

struct serve {
    struct watch watch;
    struct http *http; /* NULL = off */
    struct terminal terminal;
    struct notify notify;
    _Atomic(struct broker *) broker;
    pthread_t thread;
    pthread_mutex_t lock; /* of `rests` */
    pthread_cond_t wake;
    bool rests;
};

static void show(struct serve *serve)
{
    struct view view;
    view_take(&view, &serve->watch);
    terminal_show(&serve->terminal, &view);
    notify_tell(&serve->notify, &view);
    view_finish(&view);
}

/* Waits; false when it is time to end. */
static bool wait_for(struct serve *serve, int64_t ms)
{
    const struct timespec until = threads_deadline(CLOCK_MONOTONIC, ms);
    ensure(pthread_mutex_lock(&serve->lock) == 0);
    int code = 0;
    while (!serve->rests && code == 0) {
        code = pthread_cond_timedwait(&serve->wake, &serve->lock, &until);
    }
    bool goes_on = !serve->rests;
    ensure(pthread_mutex_unlock(&serve->lock) == 0);
    return goes_on;
}

static void *follow(void *argument)
{
    struct serve *serve = argument;
    int64_t shown_ms = 0;
    int64_t stepped_ms = 0;
    while (wait_for(serve, serve->http != NULL ? SAMPLE_MS : SHOW_MS)) {
        int64_t now_ms = clock_system_ms();
        if (serve->http != NULL) {
            watch_sample(&serve->watch);
        }
        if (now_ms - stepped_ms >= STEP_MS) {
            stepped_ms = now_ms;
            watch_step(&serve->watch, atomic_load(&serve->broker));
        }
        if (now_ms - shown_ms >= SHOW_MS) {
            shown_ms = now_ms;
            show(serve);
        }
    }
    show(serve); /* why it ended */
    return NULL;
}

static void start(struct serve *serve)
{
    ensure(pthread_mutex_init(&serve->lock, NULL) == 0);
    threads_condition_init(&serve->wake);
    ensure(pthread_create(&serve->thread, NULL, follow, serve) == 0);
}

enum status serve_open(const struct serve_options *options, struct serve **out, struct error *error)
{
    struct serve *serve = memory_allocate(sizeof *serve);
    enum status status = STATUS_OK;
    sigset_t signals; /* they are for the run */
    sigset_t before;
    ensure(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGTERM) == 0 &&
           sigaddset(&signals, SIGINT) == 0);
    ensure(pthread_sigmask(SIG_BLOCK, &signals, &before) == 0);
    watch_init(&serve->watch, options->program, options->metrics);
    if (options->http.port != 0) {
        status = http_open(&options->http, &serve->watch, options->stores, &serve->http, error);
    }
    if (status == STATUS_OK) {
        terminal_init(&serve->terminal, options->block, options->until_end);
        notify_init(&serve->notify);
        start(serve);
        *out = serve;
    } else {
        watch_finish(&serve->watch);
        free(serve);
    }
    ensure(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    return status;
}

void serve_set_broker(struct serve *serve, struct broker *broker)
{
    ensure(atomic_load(&serve->broker) == NULL && broker != NULL);
    atomic_store(&serve->broker, broker);
}

void serve_rest(struct serve *serve)
{
    if (serve == NULL) {
        return;
    }
    ensure(pthread_mutex_lock(&serve->lock) == 0);
    ensure(!serve->rests);
    serve->rests = true;
    ensure(pthread_cond_signal(&serve->wake) == 0);
    ensure(pthread_mutex_unlock(&serve->lock) == 0);
    ensure(pthread_join(serve->thread, NULL) == 0);
    terminal_finish(&serve->terminal);
    notify_finish(&serve->notify);
}

void serve_close(struct serve *serve)
{
    if (serve == NULL) {
        return;
    }
    ensure(serve->rests);
    http_close(serve->http);
    watch_finish(&serve->watch);
    ensure(pthread_cond_destroy(&serve->wake) == 0);
    ensure(pthread_mutex_destroy(&serve->lock) == 0);
    free(serve);
}
