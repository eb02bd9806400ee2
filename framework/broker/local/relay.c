/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/local/relay.h"

#include <pthread.h>

enum { WAIT_MS = 1000 };

struct local_relay {
    struct local_lock *lock;
    pthread_t thread;
    pthread_mutex_t mutex; /* It guards all that follows. */
    struct consumer *sleeper;
    uint32_t seen; /* The number of commits that the sleeper knows of. */
    bool stop;
};

static void *relay_commits(void *argument)
{
    struct local_relay *relay = argument;
    ensure(pthread_mutex_lock(&relay->mutex) == 0);
    while (!relay->stop) {
        uint32_t commits = local_lock_commits(relay->lock);
        if (relay->sleeper != NULL && commits != relay->seen) {
            relay->sleeper->ops->wake(relay->sleeper);
            relay->sleeper = NULL;
        }
        ensure(pthread_mutex_unlock(&relay->mutex) == 0);
        local_lock_wait(relay->lock, commits, WAIT_MS);
        ensure(pthread_mutex_lock(&relay->mutex) == 0);
    }
    ensure(pthread_mutex_unlock(&relay->mutex) == 0);
    return NULL;
}

struct local_relay *local_relay_create(struct local_lock *lock)
{
    struct local_relay *relay = memory_allocate(sizeof *relay);
    relay->lock = lock;
    ensure(pthread_mutex_init(&relay->mutex, NULL) == 0);
    ensure(pthread_create(&relay->thread, NULL, relay_commits, relay) == 0);
    return relay;
}

void local_relay_destroy(struct local_relay *relay)
{
    if (relay == NULL) {
        return;
    }
    ensure(pthread_mutex_lock(&relay->mutex) == 0);
    relay->stop = true;
    ensure(pthread_mutex_unlock(&relay->mutex) == 0);
    local_lock_announce(relay->lock);
    ensure(pthread_join(relay->thread, NULL) == 0);
    ensure(pthread_mutex_destroy(&relay->mutex) == 0);
    free(relay);
}

void local_relay_set(struct local_relay *relay, struct consumer *sleeper)
{
    ensure(pthread_mutex_lock(&relay->mutex) == 0);
    relay->sleeper = sleeper;
    relay->seen = local_lock_commits(relay->lock);
    ensure(pthread_mutex_unlock(&relay->mutex) == 0);
}
