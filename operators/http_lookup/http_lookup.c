/* SPDX-License-Identifier: Apache-2.0 */
/* http_lookup: joins each record with what a service answers for it. See README.md. */
#include "base/joined.h"
#include "base/try.h"
#include "record/extensions/notes.h"
#include "requests.h"

#include <inttypes.h>
#include <stdlib.h>

/* A batch ends with its slowest request, so it has several records for each connection. */
enum { MOST_CONCURRENCY = 1000, RECORDS_PER_CONNECTION = 4 };

static void lookup_close(void *self)
{
    struct lookup *lookup = self;
    web_service_finish(&lookup->service);
    free(lookup);
}

static leat_status configure(struct lookup *lookup, leat_context *ctx)
{
    int64_t concurrency = leat_param_int(ctx, "concurrency");
    if (concurrency < 1 || concurrency > MOST_CONCURRENCY) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "concurrency: \"concurrency\" must be 1 to %d, found %" PRId64,
                         MOST_CONCURRENCY, concurrency);
    }
    lookup->concurrency = (size_t)concurrency;
    lookup->method = leat_param_string(ctx, "method");
    lookup->timeout_ms = joined_duration(ctx, "timeout");
    lookup->expects_find = true;
    if (lookup->timeout_ms < 1) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "timeout: \"timeout\" must be at least 1ms");
    }
    lookup->max_timeouts = leat_param_int(ctx, "max_timeouts");
    if (lookup->max_timeouts < 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "max_timeouts: \"max_timeouts\" must be at least 0");
    }
    const struct web_options options = {.for_operator = true, .templates = true};
    TRY(web_service_init(&lookup->service, ctx, &options));
    verdicts_init(&lookup->verdicts, &lookup->service);
    lookup->verdicts.of[404] = VERDICT_ACCEPTED;
    TRY(verdicts_read(&lookup->verdicts, ctx, "rejected", VERDICT_REJECTED));
    lookup->pools = pools_get(ctx);
    return lookup->pools == NULL
               ? LEAT_ERR_FATAL
               : leat_prepare(ctx, requests_answer, RECORDS_PER_CONNECTION * lookup->concurrency);
}

static leat_status lookup_init(leat_context *ctx, void **self)
{
    leat_declare_flags(ctx, NODE_READS_TOPIC | LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE |
                                LEAT_NODE_PURE | NODE_SENDS_REQUESTS);
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY, 0);
    leat_declare_note(
        ctx, "it asks a service, which may give another answer in a replay; for repeatable "
             "results, load the table into a topic and use join_table");
    struct lookup *lookup = calloc(1, sizeof *lookup);
    if (lookup == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = configure(lookup, ctx);
    if (status != LEAT_OK) {
        lookup_close(lookup);
        return status;
    }
    *self = lookup;
    return LEAT_OK;
}

static leat_status lookup_process(void *self, leat_context *ctx, const leat_record *record)
{
    if (record->value.data == NULL) {
        return leat_forward(ctx, 0, record);
    }
    const leat_bytes right = leat_prepared(ctx);
    if (right.data == NULL) { /* Making the request fails again, and now its message counts. */
        struct web_request request;
        (void)requests_make(self, ctx, record, &request);
        return LEAT_ERR_RECORD;
    }
    return joined_forward(ctx, record, joined_side(ctx, record), right);
}

static const leat_param params[] = {
    {"url", LEAT_PARAM_STRING, NULL,
     "what is asked for each record; may hold :key and :value.FIELD, as \"headers\" may"},
    {"method", LEAT_PARAM_ENUM, "GET", "GET|POST: POST sends the value as the body"},
    {"concurrency", LEAT_PARAM_INT, "32", "the most requests in flight for each worker, 1 to 1000"},
    {"timeout", LEAT_PARAM_DURATION, "10s", "of one request"},
    {"max_timeouts", LEAT_PARAM_INT, "0",
     "a record fails when its request has timed out so often; 0: never"},
    {"rejected", LEAT_PARAM_LIST, "", "further statuses that make a record fail, like \"404\""},
    WEB_PARAMS,
    {0},
};

LEAT_OPERATOR(
        .name = "http_lookup", .version = "0.1.0",
        .summary =
            "joins each record with the answer of an HTTP service, with many requests in flight",
        .params = params, .init = lookup_init, .process = lookup_process, .close = lookup_close);
