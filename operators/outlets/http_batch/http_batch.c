/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_batch: sends each batch to an address as one request. The host fixes a batch by an intent,
 * so every repetition has the same id and the same records, and the other side can drop it.
 */
#include "base/try.h"
#include "base/unchanged.h"
#include "http_base/line.h"
#include "http_base/multi_status.h"
#include "http_base/verdict.h"
#include "outlets/plugin.h"
#include "outlets/tombstones.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define PARAMETER ":batch"
#define KEY_HEADER "Idempotency-Key: "

enum { NUMBERS_SIZE = 64, CONFLICT = 409 };

struct outlet {
    struct web_service service;
    struct web_transfer transfer;
    struct verdicts verdicts;
    const char *method;
    bool array, skips_tombstones;
    int64_t timeout_ms;
};

/* ---- The parameter :batch ---- */

static const char *header_value(const char *header)
{
    return strchr(header, ':') + 1;
}

/* The next colon from `from` on that can begin a parameter, or NULL. As in templates, a colon after
   a letter or digit is text. Something stands before `from`. */
static const char *next_colon(const char *from)
{
    const char *colon = strchr(from, ':');
    while (colon != NULL && isalnum((unsigned char)colon[-1])) {
        colon = strchr(colon + 1, ':');
    }
    return colon;
}

static bool is_batch(const char *colon)
{
    size_t size = strlen(PARAMETER);
    return strncmp(colon, PARAMETER, size) == 0 && !isalnum((unsigned char)colon[size]);
}

/* A service that gets the same id each time drops all batches but the first. In a path, a colon
   within a word is usual, as in /events:batch. */
static leat_status check_spelling(leat_context *ctx, const char *label, const char *from)
{
    const char *path_end = *from == '/' ? from + strcspn(from, "?") : from;
    for (const char *at = from; (at = strpbrk(at, ":{")) != NULL; at++) {
        bool in_word = *at == ':' && isalnum((unsigned char)at[-1]);
        bool is_text = in_word ? at >= path_end : !is_batch(at);
        if (is_text && strncasecmp(at + 1, "batch", strlen("batch")) == 0) {
            return leat_fail(
                ctx, LEAT_ERR_FATAL,
                "\"%s\" has %.*s, which would be sent as it stands; the batch's id is written "
                ":batch, with no letter or digit before or after it",
                label, (int)strcspn(at + 1, "/?&:; ") + 1, at);
        }
    }
    return LEAT_OK;
}

/* A request holds many records, so a part of one would be sent as plain text. */
static leat_status check_parameters(leat_context *ctx, const char *label, const char *from)
{
    TRY(check_spelling(ctx, label, from));
    for (const char *at = next_colon(from); at != NULL; at = next_colon(at + 1)) {
        if (query_is_parameter(at)) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "\"%s\" has :%.*s, but a request holds many records, so the only "
                             "parameter is :batch; the sink \"http\" sends them one by one",
                             label, (int)strcspn(at + 1, "/?&:; "), at + 1);
        }
    }
    return LEAT_OK;
}

/* `text` with the id for each :batch from `from` on. A topic's name needs no encoding. */
static char *fill(leat_context *ctx, const char *text, const char *from, const char *id)
{
    size_t size = strlen(text);
    char *filled = leat_scratch(ctx, size + size / strlen(PARAMETER) * strlen(id) + 1);
    char *to = filled;
    for (const char *at = next_colon(from); at != NULL; at = next_colon(at + 1)) {
        if (is_batch(at)) {
            to = stpcpy(mempcpy(to, text, (size_t)(at - text)), id);
            text = at + strlen(PARAMETER);
        }
    }
    (void)stpcpy(to, text);
    return filled;
}

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    web_transfer_finish(&outlet->transfer);
    web_service_finish(&outlet->service);
    free(outlet);
}

static leat_status configure(struct outlet *outlet, leat_context *ctx)
{
    struct web_service *service = &outlet->service;
    const struct web_options options = {.directory = leat_param_string(ctx, "directory")};
    TRY(web_service_init(service, ctx, &options));
    TRY(check_parameters(ctx, "url", service->url + template_origin_size(service->url)));
    for (size_t i = 0; i < service->header_count; i++) {
        TRY(check_parameters(ctx, "headers", header_value(service->headers[i].text)));
    }
    outlet->method = leat_param_string(ctx, "method");
    outlet->array = strcmp(leat_param_string(ctx, "body"), "array") == 0;
    outlet->skips_tombstones = tombstones_are_skipped(ctx);
    outlet->timeout_ms = leat_param_int(ctx, "timeout");
    verdicts_init(&outlet->verdicts, service);
    outlet->verdicts.of[CONFLICT] = VERDICT_TEMPORARY; /* See judge. */
    TRY(verdicts_read(&outlet->verdicts, ctx, "accepted", VERDICT_ACCEPTED));
    TRY(verdicts_read(&outlet->verdicts, ctx, "rejected", VERDICT_REJECTED));
    return web_transfer_init(&outlet->transfer, service, ctx);
}

/* Opening connects to nothing, so it is the check too. */
static leat_status open_outlet(leat_context *ctx, void **self)
{
    if (self == NULL && web_is_placeholder(ctx)) {
        return LEAT_OK;
    }
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    leat_status status = configure(outlet, ctx);
    if (status == LEAT_OK && self != NULL) {
        leat_outlet_skip_probe(ctx, "any request to its service could have an effect");
    }
    return sink_end_open(outlet, status, self, close_outlet);
}

/* ---- A batch ---- */

struct body {
    leat_bytes bytes;
    size_t count, last; /* of the records in it, and the index of the last one */
};

static leat_status check_value(leat_context *ctx, const leat_record *record)
{
    if (record->value.data == NULL) {
        return tombstones_fail(ctx, "a request holds only values", "");
    }
    TRY(line_check(ctx, record->value));
    return unchanged_check_whole(ctx, record, "the body");
}

static leat_status make_body(const struct outlet *outlet, leat_context *ctx,
                             const leat_batch *batch, struct body *body)
{
    size_t size = 1;
    for (size_t i = 0; i < batch->count; i++) {
        size += batch->records[i].value.size + 1;
    }
    char *text = leat_scratch(ctx, size);
    char *to = text;
    *to = '[';
    to += outlet->array;
    for (size_t i = 0; i < batch->count; i++) {
        const leat_bytes value = batch->records[i].value;
        if (value.data == NULL && outlet->skips_tombstones) {
            continue;
        }
        if (check_value(ctx, &batch->records[i]) != LEAT_OK) {
            TRY(leat_outlet_reject(ctx, i, NULL));
            continue;
        }
        to = line_copy(to, value);
        *to++ = outlet->array ? ',' : '\n';
        body->count++;
        body->last = i;
    }
    if (outlet->array && body->count > 0) {
        to[-1] = ']';
    }
    body->bytes = (leat_bytes){text, (size_t)(to - text)};
    return LEAT_OK;
}

/* Sets the address and the headers. Services store the ids, so their form must never change. */
static void name_batch(const struct web_service *service, leat_context *ctx,
                       const leat_batch *batch, struct web_request *request)
{
    size_t size = strlen(KEY_HEADER) + strlen(batch->to.topic) + NUMBERS_SIZE;
    char *key = leat_scratch(ctx, size);
    (void)snprintf(key, size, KEY_HEADER "%s-%" PRId32 "-%" PRId64 "-%" PRId64, batch->to.topic,
                   batch->to.partition, batch->to.offset, batch->version);
    const char *id = key + strlen(KEY_HEADER);
    request->url = fill(ctx, service->url, service->url + template_origin_size(service->url), id);
    for (struct curl_slist *item = request->headers; item != NULL; item = item->next) {
        item->data = fill(ctx, item->data, header_value(item->data), id);
    }
    web_request_add_header(request, service, ctx, key);
}

/* Services answer 409 to an id that they know, or are still busy with. Halves under new ids would
   then double the records, so that is a rejection only at the first try, unless a list names it. */
static leat_status judge(const struct outlet *outlet, leat_context *ctx, size_t count,
                         bool repeated)
{
    const struct web_transfer *transfer = &outlet->transfer;
    enum verdict verdict = verdicts_find(&outlet->verdicts, &transfer->answer);
    /* The service has taken the other records, so halves under new ids would double them. */
    if (verdict == VERDICT_ACCEPTED && multi_status_has_failed(&transfer->answer, ctx)) {
        return count == 1 ? verdict_report(transfer, ctx, VERDICT_REJECTED)
                          : verdict_fail(transfer, ctx, LEAT_ERR_FATAL,
                                         " with failed items (list it in \"rejected\" to find them "
                                         "by halves, which sends "
                                         "the others again, or in \"accepted\" to lose them)");
    }
    if (transfer->answer.status != CONFLICT || verdict != VERDICT_TEMPORARY) {
        return verdict_report(transfer, ctx, verdict);
    }
    return repeated ? verdict_fail(transfer, ctx, LEAT_ERR_RETRY,
                                   " for a repeated batch (if that lasts, list it in \"accepted\" "
                                   "if the service has the batch, or else in \"rejected\")")
                    : verdict_report(transfer, ctx, VERDICT_REJECTED);
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    struct body body = {0};
    TRY(make_body(outlet, ctx, batch, &body));
    if (body.count == 0) {
        return LEAT_OK;
    }
    struct web_request request;
    TRY(web_request_init(&request, &outlet->service, ctx, NULL));
    name_batch(&outlet->service, ctx, batch, &request);
    request.method = outlet->method;
    request.type = outlet->array ? NULL : "Content-Type: application/x-ndjson";
    request.body = body.bytes;
    request.deadline_ms = network_now_ms() + outlet->timeout_ms;
    request.answer_limit = MULTI_STATUS_LIMIT;
    request.once = true; /* A repetition by curl would count as the first try. */
    TRY(web_send(&outlet->transfer, ctx, &request));
    batch->retry_after_ms = outlet->transfer.answer.retry_after_ms;
    leat_status status = judge(outlet, ctx, body.count, batch->repeated);
    if (status == LEAT_ERR_RECORD && body.count == 1) {
        batch->bad = body.last;
    }
    return status;
}

static const leat_param params[] = {
    {"url", LEAT_PARAM_STRING, NULL,
     "where each batch is sent; may hold :batch, the batch's id, as \"headers\" may"},
    WEB_PARAMS,
    TOMBSTONES_PARAM,
    {"body", LEAT_PARAM_ENUM, "lines", "lines|array: one value a line, or a JSON array of them"},
    {"method", LEAT_PARAM_ENUM, "POST", "POST|PUT|PATCH: the method of each request"},
    {"accepted", LEAT_PARAM_LIST, "", "further statuses that mean success, like \"409\""},
    {"rejected", LEAT_PARAM_LIST, "",
     "further statuses that blame a record of the batch, like \"500\""},
    {0}};

SINK_PLUGIN(.flags = LEAT_OUTLET_INTENTS | LEAT_OUTLET_AT_LEAST_ONCE | LEAT_OUTLET_CHECKS,
            .name = "http_batch", .version = "1.0",
            .summary = "Sends each batch to an address as one request, at least once",
            .params = params, .open = open_outlet, .write = write_batch, .close = close_outlet,
            .commit_interval_ms = 1000, .commit_size = 4 << 20);
