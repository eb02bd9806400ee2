/* SPDX-License-Identifier: Apache-2.0 */
/* Requests: asks the service about a batch of records, with many requests in flight. */
#ifndef LEAT_HTTP_LOOKUP_REQUESTS_H
#define LEAT_HTTP_LOOKUP_REQUESTS_H

#include "http_base/verdict.h"
#include "pools.h"

/** One instance of the operator. */
struct lookup {
    struct web_service service;
    struct verdicts verdicts;
    struct pools *pools;
    const char *method;
    size_t concurrency;
    int64_t timeout_ms;
    int64_t max_timeouts; /* 0: no record is given up */
    bool expects_find; /* No request has found anything yet, and the node has not warned of it. */
};

/** Makes the request for a record that is no tombstone. LEAT_ERR_RECORD says why there is none. */
leat_status requests_make(const struct lookup *lookup, leat_context *ctx, const leat_record *record,
                          struct web_request *request);
/** The leat_prepare_fn of a `struct lookup`. A good answer is the JSON text of `right`. It is null
 * for a tombstone, and for a record that can have no request. */
leat_status requests_answer(void *self, leat_context *ctx, const leat_record *records,
                            leat_answer *answers, size_t count);

#endif
