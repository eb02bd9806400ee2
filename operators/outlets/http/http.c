/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http: posts each record to an address. The other side keeps no position, so a record may come
 * again after a failure; the header Idempotency-Key tells it by.
 */
#include "template.h"

#include "outlets/network.h"
#include "record/loopback.h"

#include <curl/curl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_SIZE = 200, KEY_SIZE = 400, TOPIC_SIZE = 256, STATUS_END = 600 };

/* What a status of the service means. */
enum verdict {
    VERDICT_TEMPORARY,    /* The service is busy or away. */
    VERDICT_SERVER_ERROR, /* The cause may pass, or lie in the record: `retries` decides. */
    VERDICT_ACCEPTED,
    VERDICT_REJECTED, /* The record is at fault. */
    VERDICT_SET_UP    /* The caller or the address is at fault, so every record would fail. */
};

enum tombstones { TOMBSTONES_WRITE, TOMBSTONES_SKIP, TOMBSTONES_DELETE };

/* The record of a partition that last got a server error, and how often it did. */
struct failure {
    struct failure *next;
    char topic[TOPIC_SIZE];
    int32_t partition;
    int64_t offset, count;
};

struct outlet {
    CURL *curl;
    struct query query; /* The parameters of the address and of all headers. */
    struct query_value *values;
    struct template *url;
    struct template **headers;
    size_t header_count;
    bool own_type, own_key; /* `headers` has Content-Type, or Idempotency-Key. */
    enum tombstones tombstones;
    enum verdict verdicts[STATUS_END];
    int64_t timeout_ms, retries;
    struct failure *failures;
    char answer[ANSWER_SIZE + 1]; /* how the last answer began: why it was refused */
    size_t answer_size;
    char reason[CURL_ERROR_SIZE]; /* why the last transfer failed, in curl's words */
};

static size_t take_answer(char *data, size_t size, size_t count, void *opaque)
{
    struct outlet *outlet = opaque;
    size_t room = ANSWER_SIZE - outlet->answer_size;
    size_t taken = size * count < room ? size * count : room;
    memcpy(outlet->answer + outlet->answer_size, data, taken);
    outlet->answer_size += taken;
    outlet->answer[outlet->answer_size] = 0;
    return size * count;
}

/* curl cannot go back to the beginning of such a body. So when a connection breaks that it has used
   before, it does not post the record again by itself. */
static size_t give_body(char *to, size_t size, size_t count, void *opaque)
{
    leat_bytes *body = opaque;
    size_t given = size * count < body->size ? size * count : body->size;
    if (given > 0) {
        memcpy(to, body->data, given);
        *body = (leat_bytes){(const char *)body->data + given, body->size - given};
    }
    return given;
}

/* ---- Answers ---- */

/* By RFC 9110, section 15. */
static enum verdict usual_verdict(long status)
{
    switch (status) {
    case 307:
    case 408:
    case 425:
    case 429:
    case 502:
    case 503:
    case 504:
        return VERDICT_TEMPORARY;
    case 401:
    case 402:
    case 403:
    case 404:
    case 405:
    case 406:
    case 407:
    case 410:
    case 415:
    case 421:
    case 426:
    case 428:
    case 501:
    case 505:
    case 511:
        return VERDICT_SET_UP;
    default:
        break;
    }
    /* A 302 or 303 may follow a request that was processed, but may also lead to a login page. */
    static const enum verdict by_class[] = {VERDICT_TEMPORARY, VERDICT_TEMPORARY,
                                            VERDICT_ACCEPTED,  VERDICT_SET_UP,
                                            VERDICT_REJECTED,  VERDICT_SERVER_ERROR};
    return by_class[status / 100];
}

static leat_status read_statuses(struct outlet *outlet, leat_context *ctx, const char *name,
                                 enum verdict verdict)
{
    for (size_t i = 0; i < leat_param_count(ctx, name); i++) {
        const char *text = leat_param_item(ctx, name, i);
        char *end = NULL;
        long status = strtol(text, &end, 10);
        if (*end != 0 || status < 200 || status >= STATUS_END) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "\"%s\": expected a status from 200 to 599, found \"%s\"", name, text);
        }
        outlet->verdicts[status] = verdict;
    }
    return LEAT_OK;
}

static leat_status read_verdicts(struct outlet *outlet, leat_context *ctx)
{
    for (long status = 0; status < STATUS_END; status++) {
        outlet->verdicts[status] = usual_verdict(status);
    }
    if (outlet->query.count == 0) { /* No record makes the address or the headers longer. */
        outlet->verdicts[414] = outlet->verdicts[431] = VERDICT_SET_UP;
    }
    leat_status status = read_statuses(outlet, ctx, "accepted", VERDICT_ACCEPTED);
    return status == LEAT_OK ? read_statuses(outlet, ctx, "rejected", VERDICT_REJECTED) : status;
}

/* Counts a server error of the record, and returns how many it has had. */
static int64_t count_failure(struct outlet *outlet, const leat_record *record)
{
    struct failure *failure = outlet->failures;
    while (failure != NULL && (failure->partition != record->partition ||
                               strcmp(failure->topic, record->topic) != 0)) {
        failure = failure->next;
    }
    if (failure == NULL) {
        failure = calloc(1, sizeof *failure);
        if (failure == NULL) {
            return 0;
        }
        (void)snprintf(failure->topic, sizeof failure->topic, "%s", record->topic);
        failure->partition = record->partition;
        failure->next = outlet->failures;
        outlet->failures = failure;
    }
    failure->count = failure->offset == record->offset ? failure->count + 1 : 1;
    failure->offset = record->offset;
    return failure->count;
}

static leat_status judge_transfer(const struct outlet *outlet, leat_context *ctx, CURLcode code)
{
    long proxy = 0;
    (void)curl_easy_getinfo(outlet->curl, CURLINFO_HTTP_CONNECTCODE, &proxy);
    if (proxy == 403 || proxy == 407) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "HTTP status %ld from the proxy", proxy);
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "%s (check the host in \"url\", or name the file of the certificate's "
                         "authority in SSL_CERT_FILE)",
                         *outlet->reason != 0 ? outlet->reason : curl_easy_strerror(code));
    }
    return leat_fail(ctx, code == CURLE_URL_MALFORMAT ? LEAT_ERR_FATAL : LEAT_ERR_RETRY, "%s",
                     curl_easy_strerror(code));
}

/* " to ADDRESS" after a redirect, else "". The query may hold a token, and a relative target
   inherits the password of "url", so both are left out. */
static const char *redirection(const struct outlet *outlet, leat_context *ctx)
{
    char *target = NULL;
    (void)curl_easy_getinfo(outlet->curl, CURLINFO_REDIRECT_URL, &target);
    const char *slashes = target == NULL ? NULL : strstr(target, "://");
    if (slashes == NULL) {
        return "";
    }
    const char *user_end = memrchr(target, '@', template_origin_size(target));
    const char *host = user_end != NULL && user_end > slashes ? user_end + 1 : slashes + 3;
    size_t size = strlen(target) + sizeof " to ";
    char *text = leat_scratch(ctx, size);
    (void)snprintf(text, size, " to %.*s%.*s", (int)(slashes + 3 - target), target,
                   (int)strcspn(host, "?#"), host);
    return text;
}

static leat_status refused(const struct outlet *outlet, leat_context *ctx, leat_status result,
                           long status, const char *advice)
{
    return leat_fail(ctx, result, "HTTP status %ld%s%s%s%s", status, redirection(outlet, ctx),
                     advice, outlet->answer_size == 0 ? "" : ": ", outlet->answer);
}

static const char *set_up_advice(const struct outlet *outlet, long status)
{
    if (status == 302 || status == 303) {
        return " (correct \"url\", or list the status in \"accepted\" if it means success)";
    }
    if (status < 400) {
        return " (correct \"url\"; redirects are not followed)";
    }
    if (outlet->query.count > 0 && (status == 403 || status == 404 || status == 410)) {
        return " (if it concerns this record alone, list the status in \"rejected\")";
    }
    return " (check \"url\", \"password\" and \"headers\")";
}

static leat_status judge_status(struct outlet *outlet, leat_context *ctx, const leat_record *record,
                                int64_t *retry_after_ms)
{
    long status = 0;
    (void)curl_easy_getinfo(outlet->curl, CURLINFO_RESPONSE_CODE, &status);
    enum verdict verdict = status < STATUS_END ? outlet->verdicts[status] : VERDICT_SERVER_ERROR;
    /* A DELETE that is repeated finds nothing. */
    bool deleted = record->value.data == NULL && outlet->tombstones == TOMBSTONES_DELETE &&
                   (status == 404 || status == 410);
    if (verdict == VERDICT_ACCEPTED || deleted) {
        return LEAT_OK;
    }
    if (verdict == VERDICT_SET_UP) {
        return refused(outlet, ctx, LEAT_ERR_FATAL, status, set_up_advice(outlet, status));
    }
    bool limited = verdict == VERDICT_SERVER_ERROR && outlet->retries >= 0;
    if (verdict == VERDICT_REJECTED ||
        (limited && count_failure(outlet, record) > outlet->retries)) {
        return refused(outlet, ctx, LEAT_ERR_RECORD, status, "");
    }
    curl_off_t seconds = 0;
    (void)curl_easy_getinfo(outlet->curl, CURLINFO_RETRY_AFTER, &seconds);
    if (seconds > 0) {
        char advice[64];
        (void)snprintf(advice, sizeof advice, " (Retry-After %" PRId64 " s)", (int64_t)seconds);
        *retry_after_ms = (seconds < INT32_MAX ? seconds : INT32_MAX) * 1000;
        return refused(outlet, ctx, LEAT_ERR_RETRY, status, advice);
    }
    return refused(outlet, ctx, LEAT_ERR_RETRY, status,
                   verdict == VERDICT_SERVER_ERROR && !limited
                       ? " (\"retries\" can limit the tries of one record)"
                       : "");
}

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    while (outlet->failures != NULL) {
        struct failure *next = outlet->failures->next;
        free(outlet->failures);
        outlet->failures = next;
    }
    for (size_t i = 0; i < outlet->header_count; i++) {
        template_free(outlet->headers[i]);
    }
    free(outlet->headers);
    template_free(outlet->url);
    free(outlet->values);
    query_finish(&outlet->query);
    curl_easy_cleanup(outlet->curl);
    free(outlet);
}

static bool has_header(leat_context *ctx, const char *prefix)
{
    for (size_t i = 0; i < leat_param_count(ctx, "headers"); i++) {
        if (strncasecmp(leat_param_item(ctx, "headers", i), prefix, strlen(prefix)) == 0) {
            return true;
        }
    }
    return false;
}

static leat_status read_headers(struct outlet *outlet, leat_context *ctx)
{
    size_t count = leat_param_count(ctx, "headers");
    outlet->headers = calloc(count + 1, sizeof(struct template *));
    if (outlet->headers == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    outlet->own_type = has_header(ctx, "Content-Type:");
    outlet->own_key = has_header(ctx, "Idempotency-Key:");
    leat_status status = LEAT_OK;
    for (size_t i = 0; i < count && status == LEAT_OK; i++) {
        const char *header = leat_param_item(ctx, "headers", i);
        if (strpbrk(header, "\r\n") != NULL) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "\"headers\": %.*s holds a line break; give each header as an item "
                             "of its own",
                             (int)strcspn(header, ":\r\n"), header);
        }
        if (strchr(header, ':') == NULL) {
            int name = (int)strcspn(header, " =\t"); /* What follows may be a token. */
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "\"headers\": expected \"Name: value\", found \"%.*s%s\"", name,
                             header, header[name] == 0 ? "" : " ...");
        }
        status = template_read(ctx, TEMPLATE_HEADER, header, &outlet->query,
                               &outlet->headers[outlet->header_count++]);
    }
    return status;
}

/* Finds the host with curl's own parser, which knows that 127.0.0.1@example.org is not local. */
static leat_status read_origin(leat_context *ctx, const char *url, bool *local, bool *has_user)
{
    size_t size = template_origin_size(url);
    char *origin = leat_scratch(ctx, size + 1);
    (void)snprintf(origin, size + 1, "%s", url);
    char *host = NULL;
    CURLU *parts = curl_url();
    CURLUcode code = parts == NULL ? CURLUE_OUT_OF_MEMORY : CURLUE_OK;
    if (code == CURLUE_OK && (code = curl_url_set(parts, CURLUPART_URL, origin, 0)) == CURLUE_OK) {
        code = curl_url_get(parts, CURLUPART_HOST, &host, 0);
    }
    *local = code == CURLUE_OK && leat_is_loopback_server(host, strlen(host));
    *has_user = strchr(origin, '@') != NULL;
    curl_free(host);
    curl_url_cleanup(parts);
    if (code != CURLUE_OK) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"url\": %s; parameters may stand in the path and the query only",
                         curl_url_strerror(code));
    }
    return LEAT_OK;
}

static leat_status read_address(struct outlet *outlet, leat_context *ctx)
{
    const char *url = leat_param_string(ctx, "url");
    const char *password = leat_param_string(ctx, "password");
    bool plain = strncmp(url, "http://", 7) == 0;
    if (!plain && strncmp(url, "https://", 8) != 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"url\": expected one that begins with https:// or http://");
    }
    bool local = false;
    bool has_user = false;
    leat_status status = read_origin(ctx, url, &local, &has_user);
    if (status != LEAT_OK) {
        return status;
    }
    if (*password != 0 && plain && !local) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"password\" would go over the network unencrypted: use https://");
    }
    if (strpbrk(password, "\r\n") != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"password\" holds a line break");
    }
    /* curl obeys http_proxy even for loopback, and a proxy reads all of a plain request. */
    if (plain && (local || has_user || has_header(ctx, "Authorization:"))) {
        (void)curl_easy_setopt(outlet->curl, CURLOPT_PROXY, "");
    }
    if (*password != 0) {
        (void)curl_easy_setopt(outlet->curl, CURLOPT_HTTPAUTH, (long)CURLAUTH_BEARER);
        (void)curl_easy_setopt(outlet->curl, CURLOPT_XOAUTH2_BEARER, password);
    }
    return template_read(ctx, TEMPLATE_URL, url, &outlet->query, &outlet->url);
}

static leat_status configure(struct outlet *outlet, leat_context *ctx)
{
    leat_status status = read_address(outlet, ctx);
    if (status != LEAT_OK) {
        return status;
    }
    const char *tombstones = leat_param_string(ctx, "tombstones");
    outlet->tombstones = strcmp(tombstones, "skip") == 0     ? TOMBSTONES_SKIP
                         : strcmp(tombstones, "delete") == 0 ? TOMBSTONES_DELETE
                                                             : TOMBSTONES_WRITE;
    if (outlet->tombstones == TOMBSTONES_DELETE && outlet->query.count == 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"tombstones\" is \"delete\", so \"url\" must say what is deleted, as in "
                         "https://example.org/users/:key");
    }
    status = read_headers(outlet, ctx);
    if (status != LEAT_OK) {
        return status;
    }
    outlet->values = calloc(outlet->query.count + 1, sizeof *outlet->values);
    if (outlet->values == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    outlet->timeout_ms = leat_param_int(ctx, "timeout");
    outlet->retries = leat_param_int(ctx, "retries");
    const char *authority = getenv("SSL_CERT_FILE"); /* Unlike OpenSSL, libcurl ignores it. */
    if (authority != NULL && *authority != 0) {
        (void)curl_easy_setopt(outlet->curl, CURLOPT_CAINFO, authority);
    }
    (void)curl_easy_setopt(outlet->curl, CURLOPT_ERRORBUFFER, outlet->reason);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_POST, 1L);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_TCP_NODELAY, 1L);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_WRITEFUNCTION, take_answer);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_WRITEDATA, outlet);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_READFUNCTION, give_body);
    return read_verdicts(outlet, ctx);
}

static leat_status create_outlet(leat_context *ctx, void **self)
{
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL || (outlet->curl = curl_easy_init()) == NULL) {
        free(outlet);
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    leat_status status = configure(outlet, ctx);
    if (status != LEAT_OK) {
        close_outlet(outlet);
        return status;
    }
    *self = outlet;
    return LEAT_OK;
}

/* Opening connects to nothing. A placeholder for the address, as in a build without the service's
   variables, is left for the run to refuse. */
static leat_status check_outlet(leat_context *ctx)
{
    void *outlet = NULL;
    bool placeholder = strstr(leat_param_string(ctx, "url"), "://") == NULL;
    leat_status status = placeholder ? LEAT_OK : create_outlet(ctx, &outlet);
    if (outlet != NULL) {
        close_outlet(outlet);
    }
    return status;
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    return self == NULL ? check_outlet(ctx) : create_outlet(ctx, self);
}

/* ---- Records ---- */

/* FNV-1a with 64 bits. A number goes in with its lowest byte first on every machine. */
static uint64_t hash_number(uint64_t hash, uint64_t number, int size)
{
    for (int i = 0; i < size; i++) {
        hash = (hash ^ (uint8_t)(number >> (8 * i))) * UINT64_C(0x100000001b3);
    }
    return hash;
}

/* Tells records apart that have one offset: in a topic that was recreated, or on two clusters. */
static uint64_t hash_record(const leat_record *record)
{
    const leat_bytes parts[] = {record->key, record->value};
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t p = 0; p < 2; p++) {
        const uint8_t *bytes = parts[p].data;
        hash = hash_number(hash, bytes == NULL ? UINT64_MAX : parts[p].size, 8);
        for (size_t i = 0; bytes != NULL && i < parts[p].size; i++) {
            hash = hash_number(hash, bytes[i], 1);
        }
    }
    return hash_number(hash, (uint64_t)record->timestamp_ms, 8);
}

/* The list is scratch memory, which curl only reads. NULL adds nothing. */
static void prepend(leat_context *ctx, struct curl_slist **list, char *header)
{
    if (header != NULL) {
        struct curl_slist *item = leat_scratch(ctx, sizeof *item);
        *item = (struct curl_slist){.data = header, .next = *list};
        *list = item;
    }
}

static leat_status fill_headers(const struct outlet *outlet, leat_context *ctx,
                                const leat_record *record, struct curl_slist **list)
{
    /* Else curl waits for permission before a long body, and calls it a form. */
    static char expect[] = "Expect:";
    static char type[] = "Content-Type: application/json";
    prepend(ctx, list, expect);
    prepend(ctx, list, outlet->own_type ? NULL : type);
    for (size_t i = outlet->header_count; i-- > 0;) {
        char *header = NULL;
        leat_status status = template_fill(outlet->headers[i], ctx, outlet->values, &header);
        if (status != LEAT_OK) {
            return status;
        }
        prepend(ctx, list, header);
    }
    if (!outlet->own_key) {
        char *key = leat_scratch(ctx, KEY_SIZE);
        (void)snprintf(key, KEY_SIZE, "Idempotency-Key: %s-%" PRId32 "-%" PRId64 "-%016" PRIx64,
                       record->topic, record->partition, record->offset, hash_record(record));
        prepend(ctx, list, key);
    }
    return LEAT_OK;
}

/* Gives curl the address and the headers of the record. */
static leat_status address(struct outlet *outlet, leat_context *ctx, const leat_record *record)
{
    char *url = NULL;
    struct curl_slist *headers = NULL;
    leat_status status = query_bind(&outlet->query, ctx, record, outlet->values);
    if (status != LEAT_OK) {
        return status;
    }
    status = template_fill(outlet->url, ctx, outlet->values, &url);
    if (status == LEAT_ERR_RECORD && record->value.data == NULL) {
        return leat_fail(ctx, status,
                         "the record is a tombstone, and a parameter of \"url\" has no usable "
                         "value; use :key there, or set \"tombstones\" to \"skip\"");
    }
    if (status == LEAT_OK) {
        status = fill_headers(outlet, ctx, record, &headers);
    }
    (void)curl_easy_setopt(outlet->curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_HTTPHEADER, headers);
    return status;
}

/* The host has given the time for all; what is left of it is for the next record. */
static leat_status post(struct outlet *outlet, leat_context *ctx, const leat_record *record,
                        int64_t left_ms, int64_t *retry_after_ms)
{
    bool tombstone = record->value.data == NULL;
    if (tombstone && outlet->tombstones == TOMBSTONES_SKIP) {
        return LEAT_OK;
    }
    leat_status status = address(outlet, ctx, record);
    if (status != LEAT_OK) {
        return status;
    }
    leat_bytes body = record->value;
    outlet->answer_size = 0;
    outlet->answer[0] = 0;
    (void)curl_easy_setopt(outlet->curl, CURLOPT_CUSTOMREQUEST,
                           tombstone && outlet->tombstones == TOMBSTONES_DELETE ? "DELETE" : NULL);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_TIMEOUT_MS, (long)left_ms);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body.size);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_READDATA, &body);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_FRESH_CONNECT, body.size == 0 ? 1L : 0L);
    CURLcode code = curl_easy_perform(outlet->curl);
    (void)curl_easy_setopt(outlet->curl, CURLOPT_HTTPHEADER, NULL);
    return code == CURLE_OK ? judge_status(outlet, ctx, record, retry_after_ms)
                            : judge_transfer(outlet, ctx, code);
}

/* A record that was begun without enough time would fail for that alone: each has half of it. */
static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    int64_t end_ms = network_now_ms() + outlet->timeout_ms;
    for (size_t i = 0; i < batch->count; i++) {
        int64_t left_ms = end_ms - network_now_ms();
        if (i > 0 && left_ms <= outlet->timeout_ms / 2) {
            batch->written = i;
            return LEAT_OK;
        }
        leat_status status = post(outlet, ctx, &batch->records[i], left_ms > 0 ? left_ms : 1,
                                  &batch->retry_after_ms);
        if (status != LEAT_OK) {
            batch->bad = batch->written = i;
            return status;
        }
    }
    return LEAT_OK;
}

static const leat_param params[] = {
    {"url", LEAT_PARAM_STRING, NULL,
     "where each record is posted, its value as the body; may hold :key and :value.FIELD"},
    {"headers", LEAT_PARAM_LIST, "",
     "further headers, each as \"Name: value\"; may hold :key and :value.FIELD"},
    {"password", LEAT_PARAM_SECRET, "", "a bearer token"},
    {"tombstones", LEAT_PARAM_ENUM, "write",
     "write|skip|delete: a null value is an empty POST, is left out, or is a DELETE"},
    {"retries", LEAT_PARAM_INT, "-1",
     "how often a record that gets a server error is posted again before it fails; -1 = always"},
    {"accepted", LEAT_PARAM_LIST, "", "further statuses that mean success, like \"409\""},
    {"rejected", LEAT_PARAM_LIST, "", "further statuses that make a record fail, like \"404\""},
    {0}};

static const leat_outlet descriptor = {
    LEAT_OUTLET_SIZES,
    .flags = LEAT_OUTLET_CHECKS,
    .name = "http",
    .version = "1.1",
    .summary = "Posts each record to an address, at least once or at most once",
    .params = params,
    .open = open_outlet,
    .write = write_batch,
    .close = close_outlet,
};

const leat_outlet *leat_outlet_entry(void)
{
    return &descriptor;
}
