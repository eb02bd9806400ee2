/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A slot has one transfer of the pool, and takes the next record when it is free. It keeps a record
 * through the pauses between its tries, so a service in trouble gets fewer requests.
 *
 * An answer of LEAT_ERR_RETRY or LEAT_ERR_FATAL ends the transaction in its record's turn. The
 * records after it are therefore given up at once, and those before it go on.
 *
 * A service goes on working on requests that have timed out. So each timeout halves the number of
 * slots in use, and answers raise it again.
 */
#include "requests.h"

#include "base/joined.h"
#include "base/try.h"
#include "decode.h"

#include <zlib.h>

enum {
    BODY_LIMIT = 1 << 20,
    FIRST_PAUSE_MS = 100,
    LONGEST_PAUSE_MS = 5000,
    LONGEST_RETRY_AFTER_MS = 24 * 60 * 60 * 1000,
    LONGEST_POLL_MS = 1000,
    LONGEST_BATCH_TIMEOUTS = 8 /* With few slots, a batch would keep the worker from its group. */
};

enum slot_state { SLOT_FREE, SLOT_WAITING, SLOT_SENT };

struct slot {
    enum slot_state state;
    size_t record;
    struct web_transfer *transfer;
    struct web_request request;
    int64_t next_try_ms, last_try_ms, pause_ms;
    bool renewed;        /* as `again` of web_renew */
    const char *failure; /* why the last try failed */
};

struct batch {
    struct lookup *lookup;
    leat_context *ctx;
    struct pool *pool;
    const leat_record *records;
    leat_answer *answers;
    size_t next, end; /* The records between these are still to be given to a slot. */
    struct slot *slots;
    size_t slot_count;
    size_t busy_count; /* of slots that are not free; advance_all counts them */
    int64_t began_ms;
    bool has_probed;
};

leat_status requests_make(const struct lookup *lookup, leat_context *ctx, const leat_record *record,
                          struct web_request *request)
{
    TRY(joined_check_json(ctx, record->value));
    TRY(web_request_init(request, &lookup->service, ctx, record));
    web_request_add_header(request, &lookup->service, ctx, "Accept: application/json");
    request->method = lookup->method;
    request->body = record->value;
    request->answer_limit = BODY_LIMIT;
    return LEAT_OK;
}

/* ---- Answers ---- */

static void give_failure(struct batch *batch, struct slot *slot, leat_status status,
                         const char *text)
{
    const leat_bytes copy = scratch_copy(batch->ctx, text, strlen(text));
    batch->answers[slot->record] = (leat_answer){status, copy};
    slot->state = SLOT_FREE;
    while (status != LEAT_ERR_RECORD && batch->end > slot->record + 1) {
        batch->answers[--batch->end] = (leat_answer){LEAT_ERR_RETRY, copy};
    }
}

static void expect_find(struct lookup *lookup, leat_context *ctx, bool found)
{
    if (!found) { /* The query and the path may hold a token. */
        leat_expect_text(ctx, "not_found",
                         "%.*s has answered each request with 404, so \"right\" is always null; "
                         "check \"url\"",
                         (int)template_origin_size(lookup->service.url), lookup->service.url);
    }
    lookup->expects_find = leat_expect(ctx, "not_found", found);
}

/* Many services end a body with a line break, which would cut the result's line in two. */
static leat_bytes trim(leat_bytes json)
{
    const char *text = json.data;
    size_t begin = strspn(text, " \t\r\n");
    while (strchr(" \t\r\n", text[json.size - 1]) != NULL) {
        json.size--;
    }
    return (leat_bytes){text + begin, json.size - begin};
}

static void give_body(struct batch *batch, struct slot *slot)
{
    const struct web_answer *answer = &slot->transfer->answer;
    leat_bytes right = {"null", 4};
    if (batch->lookup->expects_find) {
        expect_find(batch->lookup, batch->ctx, answer->status != 404);
    }
    if (answer->status != 404 && answer->body.size > 0) {
        size_t at = 0;
        const char *wrong = answer->cut ? "" : leat_json_scan(answer->body, NULL, 0, &at);
        if (wrong != NULL) {
            char advice[160] = " with a body above 1 MiB";
            if (!answer->cut) {
                (void)snprintf(advice, sizeof advice,
                               " with a body that is not JSON (%s at byte %zu)", wrong, at);
            }
            give_failure(batch, slot, LEAT_ERR_RECORD,
                         verdict_quote(slot->transfer, batch->ctx, advice));
            return;
        }
        right = trim(answer->body);
        right = scratch_copy(batch->ctx, right.data, right.size);
    }
    batch->answers[slot->record].bytes = right;
    slot->state = SLOT_FREE;
}

/* LEAT_OK if the service has answered and the status is accepted; otherwise it sets `failure`. */
static leat_status judge(struct batch *batch, struct slot *slot, CURLcode code)
{
    struct web_transfer *transfer = slot->transfer;
    if (pools_has_accepted(batch->lookup->pools)) {
        web_note_accepted(transfer);
    }
    leat_status status = web_end(transfer, batch->ctx, code);
    status = status == LEAT_OK ? web_renew(transfer, batch->ctx, &slot->renewed) : status;
    if (status == LEAT_ERR_RETRY && !batch->pool->has_answered && !batch->has_probed &&
        web_needs_probe(transfer)) {
        batch->has_probed = true;
        status = web_probe(transfer, batch->ctx, slot->request.deadline_ms);
    }
    if (status != LEAT_OK) {
        slot->failure = transfer->failure;
        return status;
    }
    batch->pool->has_answered = true;
    if (transfer->answer.status / 100 == 2 || transfer->answer.status == 404) {
        pools_note_accepted(batch->lookup->pools);
    }
    decode_answer(batch->ctx, &transfer->answer, BODY_LIMIT);
    enum verdict verdict = verdicts_find(&batch->lookup->verdicts, &transfer->answer);
    if (verdict == VERDICT_SET_UP && transfer->answer.status < 400) {
        /* The usual advice names a parameter that only the sink has. */
        slot->failure =
            verdict_quote(transfer, batch->ctx, " (correct \"url\"; redirects are not followed)");
        return LEAT_ERR_FATAL;
    }
    return verdict == VERDICT_ACCEPTED
               ? LEAT_OK
               : verdict_explain(transfer, batch->ctx, verdict, &slot->failure);
}

/* ---- A slow service ---- */

static void adapt_concurrency(struct batch *batch, const struct slot *slot, int64_t now_ms)
{
    struct pool *pool = batch->pool;
    const struct web_transfer *transfer = slot->transfer;
    int64_t timeout_ms = batch->lookup->timeout_ms;
    int64_t took_ms = now_ms - (slot->request.deadline_ms - timeout_ms);
    bool is_late = took_ms > timeout_ms / 2;
    if (transfer->code == CURLE_OPERATION_TIMEDOUT || transfer->answer.status == 504 ||
        (transfer->code == CURLE_ABORTED_BY_CALLBACK && is_late)) {
        if (pool->allowed >= 2) {
            leat_warn_once(
                batch->ctx, "slow",
                "requests time out, so fewer are sent at a time until the service "
                "answers faster; if that is its usual speed, lower \"concurrency\" (%zu) "
                "or raise \"timeout\"",
                pool->size);
        }
        pool->allowed = pool->allowed >= 2 ? pool->allowed / 2 : 1;
    } else if (transfer->code == CURLE_OK && pool->allowed < (double)pool->size) {
        /* In the time of one call it doubles, or grows by one, or by a quarter. */
        pool->allowed += took_ms < timeout_ms / 4 ? 1 : (is_late ? 0.25 : 1) / pool->allowed;
    }
}

static uint64_t hash_request(const struct slot *slot, const leat_record *record)
{
    const char *url = slot->request.url;
    uLong hash = crc32_z(0, (const Bytef *)url, strlen(url));
    hash = record->key.size == 0 ? hash : crc32_z(hash, record->key.data, record->key.size);
    return (uint64_t)hash << 32 | crc32_z(0, record->value.data, record->value.size);
}

static bool is_earliest(const struct batch *batch, const struct slot *slot)
{
    for (size_t i = 0; i < batch->slot_count; i++) {
        if (batch->slots[i].state != SLOT_FREE && batch->slots[i].record < slot->record) {
            return false;
        }
    }
    return slot->record < batch->end;
}

/* Returns whether the record is to fail by `max_timeouts`. A request that has not left does not
   count, since its record cannot be the cause. */
static bool count_try(const struct batch *batch, const struct slot *slot)
{
    const struct lookup *lookup = batch->lookup;
    const struct web_transfer *transfer = slot->transfer;
    if (lookup->max_timeouts == 0 || !transfer->answer.sent) {
        return false;
    }
    uint64_t hash = hash_request(slot, &batch->records[slot->record]);
    if (transfer->code == CURLE_OK) {
        pools_count_answer(lookup->pools, hash);
    } else if (transfer->code == CURLE_OPERATION_TIMEDOUT && is_earliest(batch, slot)) {
        return pools_count_timeout(lookup->pools, hash, lookup->max_timeouts);
    } else if (transfer->code == CURLE_OPERATION_TIMEDOUT ||
               transfer->code == CURLE_ABORTED_BY_CALLBACK) {
        pools_count_abandoned(lookup->pools);
    }
    return false;
}

/* ---- Slots ---- */

static void end_try(struct batch *batch, struct slot *slot, CURLcode code)
{
    (void)curl_multi_remove_handle(batch->pool->multi, slot->transfer->curl);
    leat_status status = judge(batch, slot, code);
    int64_t now_ms = network_now_ms();
    adapt_concurrency(batch, slot, now_ms);
    if (count_try(batch, slot)) {
        status = LEAT_ERR_RECORD;
        slot->failure = "its request has timed out as often as \"max_timeouts\" allows";
    } else if (code == CURLE_OPERATION_TIMEDOUT && slot->transfer->answer.sent &&
               batch->lookup->max_timeouts == 0) {
        slot->failure = "the request has timed out; raise \"timeout\", or set \"max_timeouts\" to "
                        "give up a record that never gets an answer";
    }
    int64_t asked_ms = slot->transfer->answer.retry_after_ms;
    if (status == LEAT_ERR_RETRY && asked_ms > 0) {
        asked_ms = asked_ms < LONGEST_RETRY_AFTER_MS ? asked_ms : LONGEST_RETRY_AFTER_MS;
        pools_pause(batch->lookup->pools, now_ms + asked_ms + 1); /* The clock rounds down. */
    }
    if (slot->record >= batch->end) {
        slot->state = SLOT_FREE;
    } else if (status == LEAT_OK) {
        give_body(batch, slot);
    } else if (status != LEAT_ERR_RETRY) {
        give_failure(batch, slot, status, slot->failure);
    } else {
        slot->state = SLOT_WAITING;
        slot->next_try_ms = now_ms + slot->pause_ms;
        slot->pause_ms =
            2 * slot->pause_ms < LONGEST_PAUSE_MS ? 2 * slot->pause_ms : LONGEST_PAUSE_MS;
    }
}

static void take_record(struct batch *batch, struct slot *slot, int64_t now_ms)
{
    size_t allowed = (size_t)batch->pool->allowed;
    while (slot->state == SLOT_FREE && batch->next < batch->end && batch->busy_count < allowed) {
        const leat_record *record = &batch->records[slot->record = batch->next++];
        if ((now_ms - batch->began_ms) / LONGEST_BATCH_TIMEOUTS > batch->lookup->timeout_ms) {
            give_failure(batch, slot, LEAT_ERR_RETRY,
                         "the service is slow, so the results so far are committed first");
        } else if (record->value.data != NULL &&
                   requests_make(batch->lookup, batch->ctx, record, &slot->request) == LEAT_OK) {
            batch->busy_count++;
            slot->state = SLOT_WAITING;
            slot->next_try_ms = now_ms;
            slot->last_try_ms = now_ms + batch->lookup->timeout_ms;
            slot->pause_ms = FIRST_PAUSE_MS;
            slot->renewed = false;
            slot->failure = "the service has asked for a pause by Retry-After";
        }
    }
}

static void begin_try(struct batch *batch, struct slot *slot, int64_t now_ms)
{
    struct web_transfer *transfer = slot->transfer;
    const struct web_service *service = &batch->lookup->service;
    if (transfer->curl != NULL || web_transfer_init(transfer, service, batch->ctx) == LEAT_OK) {
        transfer->service = service; /* The instance that used the transfer last may be closed. */
        if (web_authorize(transfer, batch->ctx) != LEAT_OK) {
            give_failure(batch, slot, LEAT_ERR_FATAL, transfer->failure);
            return;
        }
        slot->request.deadline_ms = now_ms + batch->lookup->timeout_ms;
        web_begin(transfer, batch->ctx, &slot->request);
        if (curl_multi_add_handle(batch->pool->multi, transfer->curl) == CURLM_OK) {
            slot->state = SLOT_SENT;
            return;
        }
    }
    give_failure(batch, slot, LEAT_ERR_RETRY, "out of memory");
}

/* Moves the slot on as far as it can go now. */
static void advance(struct batch *batch, struct slot *slot, int64_t now_ms, int64_t paused_until_ms)
{
    if (slot->state != SLOT_FREE && slot->record >= batch->end) {
        if (slot->state == SLOT_SENT) {
            end_try(batch, slot, CURLE_ABORTED_BY_CALLBACK);
        }
        slot->state = SLOT_FREE;
    }
    take_record(batch, slot, now_ms);
    if (slot->state != SLOT_WAITING) {
        return;
    }
    slot->next_try_ms = slot->next_try_ms > paused_until_ms ? slot->next_try_ms : paused_until_ms;
    if (slot->next_try_ms > slot->last_try_ms) {
        give_failure(batch, slot, LEAT_ERR_RETRY, slot->failure);
    } else if (slot->next_try_ms <= now_ms) {
        begin_try(batch, slot, now_ms);
    }
}

/* Returns how long to wait for the network at most, or -1 if all records have their answers. */
static int advance_all(struct batch *batch)
{
    int64_t now_ms = network_now_ms();
    int64_t paused_until_ms = pools_paused_until(batch->lookup->pools);
    int64_t wait_ms = LONGEST_POLL_MS;
    size_t end = batch->end;
    bool busy = false;
    batch->busy_count = 0;
    for (size_t i = 0; i < batch->slot_count; i++) {
        batch->busy_count += batch->slots[i].state != SLOT_FREE;
    }
    for (struct slot *slot = batch->slots; slot < batch->slots + batch->slot_count; slot++) {
        advance(batch, slot, now_ms, paused_until_ms);
        busy = busy || slot->state != SLOT_FREE;
        if (slot->state == SLOT_WAITING && slot->next_try_ms - now_ms < wait_ms) {
            wait_ms = slot->next_try_ms - now_ms;
        }
    }
    return !busy ? -1 : batch->end < end ? 0 : (int)wait_ms;
}

static void end_tries(struct batch *batch)
{
    int left = 0;
    const CURLMsg *message = NULL;
    while ((message = curl_multi_info_read(batch->pool->multi, &left)) != NULL) {
        void *transfer = NULL;
        (void)curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
        end_try(batch, &batch->slots[(struct web_transfer *)transfer - batch->pool->transfers],
                message->data.result);
    }
}

leat_status requests_answer(void *self, leat_context *ctx, const leat_record *records,
                            leat_answer *answers, size_t count)
{
    struct lookup *lookup = self;
    struct batch batch = {
        .lookup = lookup, .ctx = ctx, .records = records, .answers = answers, .end = count};
    batch.began_ms = network_now_ms();
    batch.pool = pools_borrow(lookup->pools, lookup->concurrency);
    if (batch.pool == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    batch.slot_count = count < lookup->concurrency ? count : lookup->concurrency;
    batch.slots = leat_scratch(ctx, batch.slot_count * sizeof *batch.slots);
    for (size_t i = 0; i < batch.slot_count; i++) {
        batch.slots[i] = (struct slot){.transfer = &batch.pool->transfers[i]};
    }
    CURLMcode code = CURLM_OK;
    for (int wait_ms = advance_all(&batch); wait_ms >= 0; wait_ms = advance_all(&batch)) {
        int running = 0;
        code = curl_multi_poll(batch.pool->multi, NULL, 0, wait_ms, NULL);
        code = code == CURLM_OK ? curl_multi_perform(batch.pool->multi, &running) : code;
        end_tries(&batch);
        if (code != CURLM_OK) {
            batch.end = 0;
            (void)advance_all(&batch);
            break;
        }
    }
    pools_give_back(lookup->pools, batch.pool);
    return code == CURLM_OK ? LEAT_OK
                            : leat_fail(ctx, LEAT_ERR_RETRY, "%s", curl_multi_strerror(code));
}
