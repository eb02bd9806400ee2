/* SPDX-License-Identifier: Apache-2.0 */
/*
 * elasticsearch: writes documents into Elasticsearch or OpenSearch by bulk requests. Each action
 * has an external version, so the server itself drops what comes again or too late.
 *
 * The *queue* holds the actions that are made but not done, in the order of their records. A
 * request takes some from its front, and those that the server asks for again stay there.
 */
#include "base/try.h"
#include "http_base/verdict.h"
#include "outlets/elasticsearch/action.h"
#include "outlets/elasticsearch/answer.h"
#include "outlets/elasticsearch/blame.h"
#include "outlets/elasticsearch/names.h"
#include "outlets/plugin.h"
#include "outlets/tombstones.h"

#include <poll.h>

enum {
    REQUEST_LIMIT = 4 << 20,
    ANSWER_LIMIT = 64 << 20,
    GROWTH_REQUESTS = 32, /* After so many good requests a reduced limit doubles. */
    BEFORE_ADVICE = 280,  /* Of a reason so many bytes leave room for advice in a message. */
    FIRST_PAUSE_MS = 25,
    LAST_PAUSE_MS = 800 /* Longer ones are left to the host, which reports them. */
};

struct outlet {
    struct web_service service;
    struct web_transfer transfer;
    struct action_rules rules;
    struct names names;
    struct blame blame;
    int64_t timeout_ms;
    size_t limit, ceiling; /* of a request in bytes, and what that may grow to */
    size_t good_requests;  /* since the limit has changed */
    bool has_forgotten;    /* The last answer has made the sink forget the names. */
    bool omits_ids;        /* The index makes its own. */
    struct body queue;
};

struct item {
    size_t record; /* its index in the batch */
    size_t size;   /* of its lines */
    const char *name;
    bool again; /* The server has answered it with a temporary error. */
};

/* One call of write. */
struct attempt {
    struct outlet *outlet;
    leat_context *ctx;
    leat_batch *batch;
    int64_t deadline_ms, pause_ms;
    bool has_asked;
    size_t next;        /* the first record that has not reached the queue */
    struct item *items; /* of the queue */
    size_t count;
    struct sent *sent; /* of the last request */
    struct result *results;
};

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    free(outlet->queue.data);
    names_finish(&outlet->names);
    action_rules_finish(&outlet->rules);
    web_transfer_finish(&outlet->transfer);
    web_service_finish(&outlet->service);
    free(outlet);
}

/* Amazon's OpenSearch Serverless has a name of its own in signatures. */
static const char *name_for_aws(leat_context *ctx)
{
    bool serverless = strstr(leat_param_string(ctx, "url"), ".aoss.amazonaws.com") != NULL;
    return serverless && !leat_param_given(ctx, "aws_service")
               ? "aoss"
               : leat_param_string(ctx, "aws_service");
}

/* Opening connects to nothing but for `check --online`, so it is the check too. */
static leat_status open_outlet(leat_context *ctx, void **self)
{
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    outlet->timeout_ms = leat_param_int(ctx, "timeout");
    outlet->limit = outlet->ceiling = REQUEST_LIMIT;
    outlet->names.may_double = strcmp(leat_param_string(ctx, "delivery"), "at_least_once") == 0;
    leat_status status = action_rules_init(&outlet->rules, ctx);
    outlet->names.replaces = outlet->rules.id != NULL;
    outlet->blame.dated = status == LEAT_OK && template_is_dated(outlet->rules.index);
    if (status == LEAT_OK && (self != NULL || !web_is_placeholder(ctx))) {
        const struct web_options options = {.directory = leat_param_string(ctx, "directory"),
                                            .aws_service = name_for_aws(ctx)};
        status = web_service_init(&outlet->service, ctx, &options);
    }
    if (status == LEAT_OK && self != NULL) {
        status = web_transfer_init(&outlet->transfer, &outlet->service, ctx);
    }
    if (status == LEAT_OK && self != NULL && leat_outlet_is_probing(ctx)) {
        const char *name =
            template_is_constant(outlet->rules.index) ? outlet->rules.index_text : NULL;
        status = names_probe(&outlet->names, ctx, &outlet->transfer, name,
                             network_now_ms() + outlet->timeout_ms);
    }
    return sink_end_open(outlet, status, self, close_outlet);
}

/* ---- The queue ---- */

static leat_status begin_request(struct attempt *attempt)
{
    if (attempt->has_asked && !web_has_time(attempt->deadline_ms, attempt->outlet->timeout_ms)) {
        return leat_fail(attempt->ctx, LEAT_ERR_RETRY,
                         "the batch takes longer than half of \"timeout\"");
    }
    attempt->has_asked = true;
    return LEAT_OK;
}

static leat_status enqueue(struct attempt *attempt, const struct action *action)
{
    struct outlet *outlet = attempt->outlet;
    leat_context *ctx = attempt->ctx;
    const struct name *name = NULL;
    while ((name = names_find(&outlet->names, action->index.data)) == NULL) {
        TRY(begin_request(attempt));
        TRY(names_resolve(&outlet->names, ctx, &outlet->transfer, action->index.data,
                          attempt->deadline_ms));
    }
    if (name->is_stream && outlet->rules.has_version) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "%s is a data stream, which only takes new documents, so the highest "
                         "\"version\" would not win; write to an index, or remove \"version\"",
                         name->text);
    }
    if (name->is_stream && action->source.data == NULL) {
        (void)tombstones_fail(ctx, "a data stream only takes new documents", "");
        return leat_outlet_reject(ctx, attempt->next, NULL);
    }
    size_t before = outlet->queue.size;
    if (!action_write(action, name->is_stream, &outlet->queue)) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    attempt->items[attempt->count++] =
        (struct item){attempt->next, outlet->queue.size - before, action->index.data};
    return LEAT_OK;
}

static leat_status fill_queue(struct attempt *attempt)
{
    struct outlet *outlet = attempt->outlet;
    const leat_batch *batch = attempt->batch;
    for (; attempt->next < batch->count && outlet->queue.size <= outlet->limit; attempt->next++) {
        struct action action;
        leat_status status = action_make(&outlet->rules, attempt->ctx, batch,
                                         &batch->records[attempt->next], &action);
        if (status == LEAT_ERR_RECORD) {
            status = leat_outlet_reject(attempt->ctx, attempt->next, NULL);
        } else if (status == LEAT_OK && action.index.data != NULL) {
            action.id = outlet->omits_ids ? (leat_bytes){0} : action.id;
            status = enqueue(attempt, &action);
        }
        if (status != LEAT_OK) {
            return status;
        }
    }
    return LEAT_OK;
}

/* Removes the first `count` items, but for those whose result is a temporary error. */
static void dequeue(struct attempt *attempt, size_t count)
{
    struct body *queue = &attempt->outlet->queue;
    size_t kept = 0, from = 0, to = 0;
    for (size_t i = 0; i < attempt->count; i++) {
        struct item item = attempt->items[i];
        if (i >= count || attempt->results[i].outcome == OUTCOME_TEMPORARY) {
            memmove(queue->data + to, queue->data + from, item.size);
            to += item.size;
            item.again = item.again || i < count;
            attempt->items[kept++] = item;
        }
        from += item.size;
    }
    attempt->count = kept;
    queue->size = to;
}

/* ---- Answers ---- */

static const char *explain(const struct attempt *attempt, const struct result *result)
{
    char *text = leat_scratch(attempt->ctx, ANSWER_TEXT_SIZE);
    answer_explain(result, text);
    web_service_hide(&attempt->outlet->service, attempt->ctx, text);
    return text;
}

static void count_superseded(const struct attempt *attempt)
{
    leat_count(attempt->ctx, "superseded", 1);
    if (!attempt->outlet->rules.has_version) {
        leat_warn_once(attempt->ctx, "superseded",
                       "another writer holds a higher version of a document, so a record had no "
                       "effect; such records are counted as superseded. Check who else writes to "
                       "the index, and the clocks of the instances");
    }
}

/* Waits before the items with a temporary error are sent again. `why` is the first of those
   errors. */
static leat_status wait_for_server(struct attempt *attempt, const char *why)
{
    if (attempt->pause_ms > LAST_PAUSE_MS ||
        !web_has_time(attempt->deadline_ms - attempt->pause_ms, attempt->outlet->timeout_ms)) {
        attempt->batch->bad = attempt->items[0].record;
        return leat_fail(attempt->ctx, LEAT_ERR_RETRY, "%s", why);
    }
    (void)poll(NULL, 0, (int)attempt->pause_ms);
    attempt->pause_ms *= 2;
    return LEAT_OK;
}

/* An index template can make a data stream of a name at the first write to it, so the names are
   resolved once more. */
static leat_status refuse_set_up(struct attempt *attempt, size_t item)
{
    struct outlet *outlet = attempt->outlet;
    const struct result *result = &attempt->results[item];
    attempt->batch->bad = attempt->items[item].record;
    const char *advice =
        result->outcome == OUTCOME_SET_UP
            ? ""
            : " (if it concerns this record alone, list the error's type in \"rejected\")";
    if (answer_refuses_id(result)) {
        advice = " (an index in time_series mode makes its own ids: set \"delivery\" to "
                 "\"at_least_once\", and give no \"id\")";
        if (outlet->names.may_double && !outlet->names.replaces && !outlet->omits_ids) {
            outlet->omits_ids = true;
            return leat_fail(attempt->ctx, LEAT_ERR_RETRY,
                             "the index makes its own ids, so the sink sends none from now on");
        }
    }
    outlet->has_forgotten = !outlet->has_forgotten && answer_names_stream(result);
    names_forget(&outlet->names);
    const char *text = explain(attempt, result);
    size_t size =
        leat_utf8_prefix(text, strnlen(text, *advice == 0 ? ANSWER_TEXT_SIZE : BEFORE_ADVICE));
    return leat_fail(attempt->ctx, outlet->has_forgotten ? LEAT_ERR_RETRY : LEAT_ERR_FATAL,
                     "%.*s%s", (int)size, text, advice);
}

/* An alias may roll over at any time. This comes last, since a request replaces the answer that the
   results point into. */
static leat_status follow_names(struct attempt *attempt, size_t count)
{
    struct outlet *outlet = attempt->outlet;
    for (size_t i = 0; i < count; i++) {
        const struct result *result = &attempt->results[i];
        if (result->outcome == OUTCOME_WRITTEN &&
            names_has_moved(&outlet->names, attempt->sent[i].name, result->index)) {
            return names_follow(&outlet->names, attempt->ctx, &outlet->transfer,
                                attempt->sent[i].name, attempt->deadline_ms);
        }
    }
    return LEAT_OK;
}

static leat_status apply_results(struct attempt *attempt, size_t count)
{
    const struct result *results = attempt->results, *temporary = NULL;
    for (size_t i = 0; i < count; i++) {
        const struct item *item = &attempt->items[i];
        attempt->sent[i] =
            (struct sent){item->name, attempt->batch->records[item->record].timestamp_ms};
    }
    blame_records(&attempt->outlet->blame, attempt->ctx, attempt->sent, attempt->results, count);
    /* This comes first, since the next run repeats the request and its dead letters. */
    for (size_t i = 0; i < count; i++) {
        if (results[i].outcome >= OUTCOME_SET_UP) {
            return refuse_set_up(attempt, i);
        }
    }
    attempt->outlet->has_forgotten = false;
    for (size_t i = 0; i < count; i++) {
        const struct item *item = &attempt->items[i];
        if (results[i].outcome == OUTCOME_REJECTED) {
            TRY(leat_outlet_reject(attempt->ctx, item->record, explain(attempt, &results[i])));
        } else if (results[i].outcome == OUTCOME_TEMPORARY && temporary == NULL) {
            temporary = &results[i];
        } else if (results[i].outcome == OUTCOME_CONFLICT && !item->again &&
                   !attempt->batch->repeated) {
            count_superseded(attempt);
        }
    }
    size_t before = attempt->count;
    dequeue(attempt, count);
    attempt->pause_ms = attempt->count < before ? FIRST_PAUSE_MS : attempt->pause_ms;
    const char *why = temporary == NULL ? NULL : explain(attempt, temporary);
    TRY(follow_names(attempt, count));
    return why == NULL ? LEAT_OK : wait_for_server(attempt, why);
}

/* ---- Requests ---- */

static leat_status post(struct attempt *attempt, size_t size)
{
    struct outlet *outlet = attempt->outlet;
    struct web_request request;
    leat_status status = web_request_init(&request, &outlet->service, attempt->ctx, NULL);
    /* AWS signs the encoded form of a query, so it gets that. */
    web_request_append(
        &request, attempt->ctx,
        outlet->service.aws_region == NULL
            ? "/_bulk?filter_path=errors,items.*.status,items.*.error,items.*._index"
            : "/_bulk?filter_path=errors%2Citems.%2A.status%2Citems.%2A.error%2Citems.%2A._index");
    request.method = "POST";
    request.type = "Content-Type: application/x-ndjson";
    request.body = (leat_bytes){outlet->queue.data, size};
    request.deadline_ms = attempt->deadline_ms;
    request.answer_limit = ANSWER_LIMIT;
    request.once = true; /* The conflicts of curl's own repetition would count as superseded. */
    return status == LEAT_OK ? web_send(&outlet->transfer, attempt->ctx, &request) : status;
}

/* 413 comes from a setting of the server, so it lowers the limit for good. A timeout or 429 may
   have nothing to do with the size, and small requests are slow, so the limit grows again. */
static void adapt_limit(struct outlet *outlet, size_t size, size_t count)
{
    const struct web_answer *answer = &outlet->transfer.answer;
    if (answer->status == 413 || answer->status == 429 || answer->cut ||
        (outlet->transfer.code == CURLE_OPERATION_TIMEDOUT && answer->sent)) {
        outlet->limit = count > 1 ? size / 2 : outlet->limit;
        outlet->ceiling = count > 1 && answer->status == 413 ? size / 2 : outlet->ceiling;
        outlet->good_requests = 0;
    } else if (answer->status / 100 == 2 && ++outlet->good_requests == GROWTH_REQUESTS) {
        outlet->limit = 2 * outlet->limit < outlet->ceiling ? 2 * outlet->limit : outlet->ceiling;
        outlet->good_requests = 0;
    }
}

/* Sends the front of the queue. Items that go again have a request to themselves. */
static leat_status send_request(struct attempt *attempt)
{
    struct outlet *outlet = attempt->outlet;
    const struct item *items = attempt->items;
    size_t count = 1, size = items[0].size;
    while (count < attempt->count && items[count].again == items[0].again &&
           size + items[count].size <= outlet->limit) {
        size += items[count++].size;
    }
    leat_status status = post(attempt, size);
    const struct web_transfer *transfer = &outlet->transfer;
    const struct web_answer *answer = &transfer->answer;
    adapt_limit(outlet, size, count);
    if (status != LEAT_OK || (answer->status == 413 && count > 1)) {
        return status;
    }
    if (answer->status == 413) {
        status = leat_outlet_reject(attempt->ctx, items[0].record,
                                    verdict_quote(transfer, attempt->ctx, " (too large)"));
        attempt->results[0].outcome = OUTCOME_REJECTED;
        dequeue(attempt, status == LEAT_OK ? 1 : 0);
        return status;
    }
    if (answer->status / 100 != 2) {
        return verdict_refuse(transfer, attempt->ctx);
    }
    if (!answer_read(answer->body, attempt->results, count)) {
        return verdict_fail(transfer, attempt->ctx, answer->cut ? LEAT_ERR_RETRY : LEAT_ERR_FATAL,
                            ", but not a result for each item of _bulk (check \"url\")");
    }
    return apply_results(attempt, count);
}

/* `progress` is the first offset that is not done. */
static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    struct attempt attempt = {outlet,
                              ctx,
                              batch,
                              .deadline_ms = network_now_ms() + outlet->timeout_ms,
                              .pause_ms = FIRST_PAUSE_MS,
                              .items = leat_scratch(ctx, batch->count * sizeof(struct item)),
                              .sent = leat_scratch(ctx, batch->count * sizeof(struct sent)),
                              .results = leat_scratch(ctx, batch->count * sizeof(struct result))};
    outlet->queue.size = 0;
    while (attempt.next < batch->count && batch->records[attempt.next].offset < batch->progress) {
        attempt.next++;
    }
    const size_t first = attempt.next;
    leat_status status = fill_queue(&attempt);
    while (status == LEAT_OK && attempt.count > 0) {
        status = begin_request(&attempt);
        status = status == LEAT_OK ? send_request(&attempt) : status;
        status = status == LEAT_OK ? fill_queue(&attempt) : status;
    }
    size_t open = attempt.count > 0 ? attempt.items[0].record : attempt.next;
    if (open > first) {
        batch->progress = open < batch->count ? batch->records[open].offset : batch->to.offset;
    }
    if (status == LEAT_ERR_RETRY) {
        batch->retry_after_ms = outlet->transfer.answer.retry_after_ms;
    }
    return status;
}

static const leat_param params[] = {
    {"url", LEAT_PARAM_STRING, NULL, "the address of a node or a load balancer"},
    {"index", LEAT_PARAM_STRING, NULL,
     "where documents go; may hold :key, :value.FIELD, and %Y %m %d %H of the timestamp"},
    {"id", LEAT_PARAM_STRING, "",
     "the document that a record replaces, such as :key; without it each record is a new one"},
    {"routing", LEAT_PARAM_STRING, "", "the routing value, such as :key.tenant"},
    {"version", LEAT_PARAM_STRING, "",
     "a parameter such as :value.version; the highest wins, and not the last record"},
    {"tombstones", LEAT_PARAM_ENUM, "delete",
     "delete|skip|write: a null value deletes the document, is left out, or is stored as {}"},
    {"rejected", LEAT_PARAM_LIST, "",
     "further types or statuses of an item's error that make a failed record, like "
     "\"index_closed_exception\""},
    WEB_PARAMS,
    WEB_AWS_PARAMS,
    {"aws_service", LEAT_PARAM_ENUM, "es",
     "es|aoss: the name in signatures; aoss for an address of OpenSearch Serverless"},
    {0}};

SINK_PLUGIN(.flags = LEAT_OUTLET_INTENTS | LEAT_OUTLET_CHECKS, .name = "elasticsearch",
            .version = "1.0",
            .summary = "Writes documents into Elasticsearch or OpenSearch, exactly once",
            .params = params, .open = open_outlet, .write = write_batch, .close = close_outlet);
