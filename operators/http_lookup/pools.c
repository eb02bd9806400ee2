/* SPDX-License-Identifier: Apache-2.0 */
#include "pools.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { SUSPECTS = 256 };

struct pools {
    pthread_mutex_t mutex;
    struct pool *idle;
    int64_t paused_until_ms;
    atomic_bool has_accepted;
    int64_t abandoned; /* requests since the service last answered, or one was given up */
    struct suspect {
        uint64_t hash;
        int64_t timeouts;
    } suspects[SUSPECTS]; /* They outlast the abort that follows a timeout. */
    size_t next_suspect;
};

static void *create_pools(leat_context *ctx)
{
    struct pools *pools = calloc(1, sizeof *pools);
    if (pools == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        free(pools);
        (void)leat_fail(ctx, LEAT_ERR_FATAL, "libcurl cannot start");
        return NULL;
    }
    (void)pthread_mutex_init(&pools->mutex, NULL);
    return pools;
}

static void destroy_pools(void *self)
{
    struct pools *pools = self;
    while (pools->idle != NULL) {
        struct pool *pool = pools->idle;
        pools->idle = pool->next;
        for (size_t i = 0; i < pool->size; i++) {
            web_transfer_finish(&pool->transfers[i]);
        }
        (void)curl_multi_cleanup(pool->multi);
        free(pool);
    }
    (void)pthread_mutex_destroy(&pools->mutex);
    free(pools);
}

struct pools *pools_get(leat_context *ctx)
{
    return leat_shared(ctx, create_pools, destroy_pools);
}

static struct pool *create_pool(size_t size)
{
    struct pool *pool = calloc(1, sizeof *pool + size * sizeof *pool->transfers);
    if (pool == NULL || (pool->multi = curl_multi_init()) == NULL) {
        free(pool);
        return NULL;
    }
    pool->size = size;
    pool->allowed = (double)size;
    /* By default curl closes connections as the last requests of a batch end. */
    (void)curl_multi_setopt(pool->multi, CURLMOPT_MAXCONNECTS, (long)size);
    return pool;
}

struct pool *pools_borrow(struct pools *pools, size_t size)
{
    (void)pthread_mutex_lock(&pools->mutex);
    struct pool *pool = pools->idle;
    pools->idle = pool == NULL ? NULL : pool->next;
    (void)pthread_mutex_unlock(&pools->mutex);
    return pool != NULL ? pool : create_pool(size);
}

void pools_give_back(struct pools *pools, struct pool *pool)
{
    (void)pthread_mutex_lock(&pools->mutex);
    pool->next = pools->idle;
    pools->idle = pool;
    (void)pthread_mutex_unlock(&pools->mutex);
}

void pools_pause(struct pools *pools, int64_t until_ms)
{
    (void)pthread_mutex_lock(&pools->mutex);
    if (until_ms > pools->paused_until_ms) {
        pools->paused_until_ms = until_ms;
    }
    (void)pthread_mutex_unlock(&pools->mutex);
}

int64_t pools_paused_until(struct pools *pools)
{
    (void)pthread_mutex_lock(&pools->mutex);
    int64_t until_ms = pools->paused_until_ms;
    (void)pthread_mutex_unlock(&pools->mutex);
    return until_ms;
}

void pools_note_accepted(struct pools *pools)
{
    atomic_store(&pools->has_accepted, true);
}

bool pools_has_accepted(struct pools *pools)
{
    return atomic_load(&pools->has_accepted);
}

/* ---- Timeouts ---- */

static struct suspect *find_suspect(struct pools *pools, uint64_t hash)
{
    for (size_t i = 0; i < SUSPECTS && i < pools->next_suspect; i++) {
        if (pools->suspects[i].hash == hash) {
            return &pools->suspects[i];
        }
    }
    return NULL;
}

bool pools_count_timeout(struct pools *pools, uint64_t hash, int64_t most)
{
    (void)pthread_mutex_lock(&pools->mutex);
    struct suspect *suspect = find_suspect(pools, hash);
    if (suspect == NULL) {
        suspect = &pools->suspects[pools->next_suspect++ % SUSPECTS];
        *suspect = (struct suspect){.hash = hash};
    }
    suspect->timeouts++;
    bool gives_up = suspect->timeouts >= most && suspect->timeouts > pools->abandoned;
    pools->abandoned = gives_up ? 0 : pools->abandoned;
    (void)pthread_mutex_unlock(&pools->mutex);
    return gives_up;
}

void pools_count_abandoned(struct pools *pools)
{
    (void)pthread_mutex_lock(&pools->mutex);
    pools->abandoned++;
    (void)pthread_mutex_unlock(&pools->mutex);
}

void pools_count_answer(struct pools *pools, uint64_t hash)
{
    (void)pthread_mutex_lock(&pools->mutex);
    struct suspect *suspect = find_suspect(pools, hash);
    if (suspect != NULL) {
        suspect->timeouts = 0;
    }
    pools->abandoned = 0;
    (void)pthread_mutex_unlock(&pools->mutex);
}
