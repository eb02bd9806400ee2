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

#endif
