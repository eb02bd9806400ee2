/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/rebootstrap.h"

#include "base/clock.h"
#include "base/log.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>

/* librdkafka has this function from 2.10.0 on. */
#if RD_KAFKA_VERSION < 0x020a00ff
int32_t *rd_kafka_brokers_learned_ids(rd_kafka_t *rk, size_t *count);
#endif
#pragma weak rd_kafka_brokers_learned_ids

enum { CHECK_MS = 1000 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct kafka_rebootstrap *handles; /* The lock guards the list and its items. */

/* librdkafka keeps a copy of each list that is added, so the pause between two attempts doubles.
   That delays no connection: only an answer drops the servers again, and it ends the pause. */
static void check_handle(struct kafka_rebootstrap *watched)
{
    size_t count = 0;
    free(KAFKA_UNTIMED(rd_kafka_brokers_learned_ids, watched->rk, &count));
    if (count == 0 && atomic_load(&watched->has_connected) &&
        __builtin_popcount(atomic_fetch_add(&watched->empty_checks, 1) + 1) == 1) {
        log_debug("broker", "%s has no broker left, and bootstraps again",
                  rd_kafka_name(watched->rk));
        (void)KAFKA_UNTIMED(rd_kafka_brokers_add, watched->rk, watched->servers);
    }
}

static void *run_checks(void *unused)
{
    (void)unused;
    for (;;) {
        clock_sleep_ms(clock_system(), CHECK_MS);
        ensure(pthread_mutex_lock(&lock) == 0);
        for (struct kafka_rebootstrap *watched = handles; watched != NULL;
             watched = watched->next) {
            check_handle(watched);
        }
        ensure(pthread_mutex_unlock(&lock) == 0);
    }
    return NULL;
}

static void start_thread(void)
{
    pthread_t thread;
    sigset_t all; /* The thread inherits the mask, and must take no signal from the others. */
    sigset_t before;
    ensure(sigfillset(&all) == 0 && pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    ensure(pthread_create(&thread, NULL, run_checks, NULL) == 0 && pthread_detach(thread) == 0);
    ensure(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
}

void kafka_rebootstrap_watch(struct kafka_rebootstrap *watched, rd_kafka_t *rk, const char *servers)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (rd_kafka_brokers_learned_ids == NULL) {
        return;
    }
    ensure(pthread_once(&once, start_thread) == 0);
    ensure(pthread_mutex_lock(&lock) == 0);
    watched->rk = rk;
    watched->servers = servers;
    watched->next = handles;
    handles = watched;
    ensure(pthread_mutex_unlock(&lock) == 0);
}

void kafka_rebootstrap_note_metadata(struct kafka_rebootstrap *watched)
{
    atomic_store(&watched->has_connected, true);
    atomic_store(&watched->empty_checks, 0);
}

void kafka_rebootstrap_unwatch(struct kafka_rebootstrap *watched)
{
    ensure(pthread_mutex_lock(&lock) == 0);
    for (struct kafka_rebootstrap **link = &handles; *link != NULL; link = &(*link)->next) {
        if (*link == watched) {
            *link = watched->next;
            break;
        }
    }
    atomic_store(&watched->has_connected, false);
    ensure(pthread_mutex_unlock(&lock) == 0);
}
