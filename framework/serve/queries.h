/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queries: the answers under /state, which docs/operate/reading-state.md describes. They know
 * nothing of the HTTP library. Only the port's thread may use them. Nothing of a request is logged.
 */
#ifndef LEAT_SERVE_QUERIES_H
#define LEAT_SERVE_QUERIES_H

#include "engine/stores/open_stores.h"
#include "serve/watch.h"

struct query_request {
    const char *target;        /* path and parameters, as they were sent */
    const char *authorization; /* the header; may be NULL */
    size_t unsent_size;        /* of the earlier answers that clients have not taken yet */
};

struct queries;

/** Both outlive the queries. The program of `watch` has the key `queries`. */
struct queries *queries_create(struct watch *watch, struct open_stores *stores);
/** Takes NULL. */
void queries_destroy(struct queries *queries);

/** Whether the header Authorization has the file's token. Both arguments may be NULL. */
bool queries_has_token(const struct queries *queries, const char *authorization);
/** Whether the target is /state or lies under it. */
bool queries_has_route(const char *target);
/** Writes JSON to the empty `body`, and returns the HTTP status. No snapshot is held afterwards. */
unsigned queries_answer(struct queries *queries, const struct query_request *request,
                        struct buffer *body);

#endif
