/* SPDX-License-Identifier: Apache-2.0 */
#include "base/watchdog.h"

#include "base/bounds.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/status.h"
#include "base/threads.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

enum { CHECK_S = 1, SUSPENSION_MS = 2000, WARNING_MS = 10000 };

/* A thread that has made a watched call. `lock` guards all fields. */
struct caller {
    struct caller *next;
    const struct watchdog_call *call;
    unsigned number; /* of the call that the last check has seen */
    int64_t waited_ms;
};

_Thread_local struct watchdog_call watchdog_call;
static _Thread_local struct caller own;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct caller *callers;
static pthread_key_t thread_exit;
static atomic_bool stop_was_asked;

static struct {
    pthread_mutex_t life; /* It guards `users` and `thread`. */
    unsigned users;
    pthread_t thread;
    pthread_cond_t wake; /* `lock` guards it and `ends`. */
    bool ends;
} watchdog = {.life = PTHREAD_MUTEX_INITIALIZER};

/* ---- Callers ---- */

static void unregister(void *caller)
{
    ensure(pthread_mutex_lock(&lock) == 0);
    struct caller **link = &callers;
    while (*link != caller) {
        link = &(*link)->next;
    }
    *link = (*link)->next;
    ensure(pthread_mutex_unlock(&lock) == 0);
}

static void prepare(void)
{
    ensure(pthread_key_create(&thread_exit, unregister) == 0);
    threads_condition_init(&watchdog.wake);
}

static void prepare_once(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    ensure(pthread_once(&once, prepare) == 0);
}

void watchdog_register(void)
{
    prepare_once();
    ensure(pthread_setspecific(thread_exit, &own) == 0 && pthread_mutex_lock(&lock) == 0);
    own = (struct caller){.next = callers, .call = &watchdog_call};
    callers = &own;
    ensure(pthread_mutex_unlock(&lock) == 0);
}

/* ---- Checks ---- */

void watchdog_note_stop(void)
{
    atomic_store(&stop_was_asked, true);
}

/* A signal stays pending if the thread that would take it is the one that hangs. */
bool watchdog_is_stopping(void)
{
    sigset_t pending;
    ensure(sigpending(&pending) == 0);
    return sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1 ||
           atomic_load(&stop_was_asked);
}

/* Returns by how much the call has outlasted its timeout. The timeout is read first, so the short
   one of the next call cannot be set against the wait of this one. */
static int64_t count_wait(struct caller *caller, int64_t elapsed_ms)
{
    int timeout_ms = atomic_load(&caller->call->timeout_ms);
    unsigned number = atomic_load(&caller->call->number);
    caller->waited_ms = number == caller->number ? caller->waited_ms + elapsed_ms : 0;
    caller->number = number;
    return caller->waited_ms - timeout_ms;
}

/* A call may only be waiting for a full log. Then the warning waits too, and no time is counted. */
const char *watchdog_check(int64_t elapsed_ms)
{
    int64_t grace_ms = watchdog_is_stopping() ? WATCHDOG_STOP_GRACE_MS : WATCHDOG_GRACE_MS;
    const char *late = NULL;
    const char *hanging = NULL;
    ensure(pthread_mutex_lock(&lock) == 0);
    for (struct caller *caller = callers; caller != NULL; caller = caller->next) {
        const char *name = atomic_load(&caller->call->name);
        int64_t late_ms = name == NULL ? 0 : count_wait(caller, elapsed_ms);
        late = late_ms >= WARNING_MS && late_ms - elapsed_ms < WARNING_MS ? name : late;
        hanging = late_ms >= grace_ms ? name : hanging;
    }
    ensure(pthread_mutex_unlock(&lock) == 0);
    if (late != NULL) {
        log_warn("runtime", "%s has not returned %d s after its timeout", late, WARNING_MS / 1000);
    }
    return hanging;
}

/* ---- Suspensions ---- */

/* The times are monotonic, and `lock` guards them. */
static struct {
    int64_t checked_ms;     /* 0 unless the thread starts or waits */
    int64_t from_ms, to_ms; /* The process was suspended between these two checks. */
} suspension;

/* A caller may wake up before the watchdog's thread does, so both come here. Returns the length of
   a suspension that has just ended, or 0. */
static int64_t note_awake(int64_t now_ms)
{
    int64_t gap_ms = suspension.checked_ms == 0 ? 0 : now_ms - suspension.checked_ms;
    if (gap_ms < SUSPENSION_MS) {
        return 0;
    }
    suspension.from_ms = suspension.checked_ms;
    suspension.to_ms = now_ms;
    return gap_ms;
}

int64_t watchdog_awake_ms(int64_t took_ms)
{
    if (took_ms < SUSPENSION_MS) {
        return took_ms;
    }
    ensure(pthread_mutex_lock(&lock) == 0);
    int64_t now_ms = clock_system_ms();
    (void)note_awake(now_ms);
    int64_t overlap_ms = suspension.to_ms - larger(suspension.from_ms, now_ms - took_ms);
    overlap_ms = suspension.to_ms == 0 ? 0 : overlap_ms;
    ensure(pthread_mutex_unlock(&lock) == 0);
    return took_ms - larger(overlap_ms, 0);
}

/* ---- The thread ---- */

/* Returns false if the thread is to end. */
static bool await_check(void)
{
    struct timespec until;
    ensure(clock_gettime(CLOCK_MONOTONIC, &until) == 0 && pthread_mutex_lock(&lock) == 0);
    until.tv_sec += CHECK_S;
    suspension.checked_ms = suspension.checked_ms != 0 ? suspension.checked_ms : clock_system_ms();
    while (!watchdog.ends && pthread_cond_timedwait(&watchdog.wake, &lock, &until) == 0) {
    }
    bool ends = watchdog.ends;
    int64_t suspended_ms = note_awake(clock_system_ms());
    suspension.checked_ms = 0;
    ensure(pthread_mutex_unlock(&lock) == 0);
    if (suspended_ms > 0) {
        log_info("runtime", "the process was suspended for up to %d s", (int)(suspended_ms / 1000));
    }
    return !ends;
}

static void *run_checks(void *unused)
{
    (void)unused;
    while (await_check()) {
        const char *hanging = watchdog_check((int64_t)CHECK_S * 1000);
        if (hanging != NULL) {
            log_error("runtime",
                      "%s hangs, so the process ends here; its next start recovers. If this "
                      "repeats, install another version of that library",
                      hanging);
            _exit(1);
        }
    }
    return NULL;
}

void watchdog_start(void)
{
    prepare_once();
    ensure(pthread_mutex_lock(&watchdog.life) == 0);
    if (watchdog.users++ == 0) {
        sigset_t all; /* The thread inherits the mask, and must take no signal from the others. */
        sigset_t before;
        watchdog.ends = false;
        ensure(pthread_mutex_lock(&lock) == 0);
        suspension.checked_ms = clock_system_ms();
        ensure(pthread_mutex_unlock(&lock) == 0);
        ensure(sigfillset(&all) == 0 && pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
        ensure(pthread_create(&watchdog.thread, NULL, run_checks, NULL) == 0);
        ensure(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    }
    ensure(pthread_mutex_unlock(&watchdog.life) == 0);
}

void watchdog_stop(void)
{
    ensure(pthread_mutex_lock(&watchdog.life) == 0 && watchdog.users > 0);
    if (--watchdog.users == 0) {
        ensure(pthread_mutex_lock(&lock) == 0);
        watchdog.ends = true;
        ensure(pthread_cond_signal(&watchdog.wake) == 0 && pthread_mutex_unlock(&lock) == 0);
        ensure(pthread_join(watchdog.thread, NULL) == 0);
    }
    ensure(pthread_mutex_unlock(&watchdog.life) == 0);
}
