/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pools: what the instances of one node share in a process. A pool is a set of connections. A
 * worker borrows one for each batch, so there are no more pools than workers, however many tasks.
 */
#ifndef LEAT_HTTP_LOOKUP_POOLS_H
#define LEAT_HTTP_LOOKUP_POOLS_H

#include "http_base/transfer.h"

struct pool {
    struct pool *next;
    CURLM *multi;
    bool has_answered; /* The service has answered some request of this pool. */
    double allowed;    /* requests in flight, from 1 to `size`; requests.c adapts it */
    size_t size;
    struct web_transfer transfers[]; /* Each is all zero until its first use. */
};

struct pools;

/** In init. NULL means that init has failed. Any thread may call the other functions. */
struct pools *pools_get(leat_context *ctx);
/** `size` is the same in each call. Returns NULL without memory. */
struct pool *pools_borrow(struct pools *pools, size_t size);
void pools_give_back(struct pools *pools, struct pool *pool);

/** No request may begin before this time of network_now_ms. An earlier time changes nothing. */
void pools_pause(struct pools *pools, int64_t until_ms);
int64_t pools_paused_until(struct pools *pools);

/** Whether the service has answered any request of the node with 2xx or 404. */
void pools_note_accepted(struct pools *pools);
bool pools_has_accepted(struct pools *pools);

/** Counts a timeout of the request with this hash, which holds up its batch. Returns whether to
 * give it up: it has timed out `most` times, and more often than requests wait at the service. */
bool pools_count_timeout(struct pools *pools, uint64_t hash, int64_t most);
/** Counts any other request that was left without an answer. The service may still work on it. */
void pools_count_abandoned(struct pools *pools);
/** The service has answered the request with this hash. */
void pools_count_answer(struct pools *pools, uint64_t hash);

#endif
