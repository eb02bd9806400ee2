/* SPDX-License-Identifier: Apache-2.0 */
/* Transfer: one curl handle, which sends one request at a time and keeps its connection. */
#ifndef LEAT_WEB_TRANSFER_H
#define LEAT_WEB_TRANSFER_H

#include "http_base/service.h"
#include "outlets/network.h"

/** What became of the last request. It is valid until the next one begins. */
struct web_answer {
    long status;     /* 0 without an answer */
    leat_bytes body; /* never null, and followed by a NUL */
    bool cut;        /* The body was longer than `answer_limit`. */
    bool sent;       /* False: it had no effect, since it has not left or its token had expired. */
    bool lasts;      /* The status is 307, and has been for too long to pass. */
    int64_t retry_after_ms; /* the pause that an answer above 299 asks for, or 0 */
};

/** It must not move after web_transfer_init, because curl points at it. */
struct web_transfer {
    CURL *curl; /* for curl's multi interface; CURLINFO_PRIVATE is the transfer */
    const struct web_service *service;
    struct web_answer answer;
    CURLcode code;     /* how the last request ended, such as CURLE_OPERATION_TIMEDOUT */
    char failure[512]; /* why it got no answer, as given to leat_fail */

    /* The rest belongs to transfer.c. */
    leat_bytes unsent; /* the rest of a body that is sent once */
    char *buffer;
    size_t capacity, limit;
    bool has_answered;                /* The service has answered some request of this transfer. */
    bool has_accepted;                /* It has accepted one, perhaps of another transfer. */
    int64_t redirects, redirected_ms; /* how many answers in a row were 307, and since when */
    int64_t changes;                  /* of the credentials, when the request began */
    char reason[CURL_ERROR_SIZE];
};

/** The service outlives the transfer. Call web_transfer_finish in any case; it also takes a
 * transfer that is all zero. */
leat_status web_transfer_init(struct web_transfer *transfer, const struct web_service *service,
                              leat_context *ctx);
void web_transfer_finish(struct web_transfer *transfer);

/** Sends the request and waits for the answer, at most until its deadline. LEAT_OK: there is an
 * answer, of any status. LEAT_ERR_RETRY: there is none. LEAT_ERR_FATAL: TLS, the proxy or the
 * address is at fault, and the request had no effect. */
leat_status web_send(struct web_transfer *transfer, leat_context *ctx,
                     const struct web_request *request);

/** The two halves of web_send for curl's multi interface: call web_begin before the handle is
 * added, and web_end with the result of its message. Both belong in one callback of the plugin. */
void web_begin(struct web_transfer *transfer, leat_context *ctx, const struct web_request *request);
leat_status web_end(struct web_transfer *transfer, leat_context *ctx, CURLcode code);
/** Comes before web_begin, and runs `token_command` if it is time. LEAT_ERR_FATAL: there are no
 * credentials. */
leat_status web_authorize(struct web_transfer *transfer, leat_context *ctx);
/** Comes after a web_end with LEAT_OK, and renews credentials that the service has refused.
 * LEAT_OK: the answer stands. Otherwise it is LEAT_ERR_RETRY, and `*again` tells that new
 * credentials are there. It is false for a new request, and keeps its value between the tries. */
leat_status web_renew(struct web_transfer *transfer, leat_context *ctx, bool *again);
/** Tells before web_end that the service has accepted some request, also of another transfer. A
 * redirect may then be maintenance. */
void web_note_accepted(struct web_transfer *transfer);
/** Whether the last request failed as it would by a fault of TLS that only web_probe can tell. */
bool web_needs_probe(const struct web_transfer *transfer);
/** Opens one more connection, for a second at most. Returns LEAT_ERR_FATAL if TLS is at fault, and
 * otherwise LEAT_ERR_RETRY with the message unchanged. web_send does this itself. */
leat_status web_probe(struct web_transfer *transfer, leat_context *ctx, int64_t deadline_ms);

/** Whether the answer is an error of S3 with one of these codes. The list ends with NULL. */
bool web_has_code(const struct web_answer *answer, const char *const *codes);

/** Whether a further request should begin in a call that has `timeout_ms` in all. One that began
 * late would fail for that alone, so each gets half of the time. */
static inline bool web_has_time(int64_t deadline_ms, int64_t timeout_ms)
{
    return deadline_ms - network_now_ms() > timeout_ms / 2;
}

#endif
