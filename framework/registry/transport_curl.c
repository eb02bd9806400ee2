/* SPDX-License-Identifier: Apache-2.0 */
/* The transport over libcurl's multi interface. See transport.h. */
#include "registry/transport.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/secret_source.h"
#include "record/net/curl_tls.h"
#include "record/net/pem_files.h"
#include "record/net/user_agent.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { BODY_LIMIT = 7 * SCHEMA_SIZE_LIMIT }; /* An escape takes up to six bytes. */

struct curl_transport {
    struct transport transport;
    const struct config_registry *settings;
    CURLM *multi;
    struct curl_slist *headers;
    bool has_answered;
    char *secret; /* the password or the token, as last read; NULL: none */
    int64_t renewals;
};

struct transport_request {
    CURL *easy;
    bool done, too_large;
    int64_t renewals; /* of the secret, when it was sent */
    CURLcode result;
    struct buffer body;
    char problem[CURL_ERROR_SIZE];
    CURLcode hang_up;     /* It is CURLE_OK until the handle has become a probe. */
    int64_t probe_end_ms; /* on the monotonic clock */
    char alert[CURL_ERROR_SIZE];
};

static size_t take_body(char *data, size_t size, size_t count, void *opaque)
{
    struct transport_request *request = opaque;
    request->too_large = request->body.size + size * count > BODY_LIMIT;
    if (request->too_large) {
        return 0;
    }
    buffer_append(&request->body, data, size * count);
    return size * count;
}

static void set_security(CURL *easy, const struct config_registry *settings)
{
    (void)curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    if (settings->loopback) {
        /* A proxy of the environment would see the secret. */
        (void)curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
    }
    leat_tls_set_files(easy, settings->ca, settings->certificate, settings->key);
}

static void set_credentials(const struct curl_transport *curl, struct transport_request *request)
{
    if (curl->settings->user != NULL) {
        (void)curl_easy_setopt(request->easy, CURLOPT_USERNAME, curl->settings->user);
        (void)curl_easy_setopt(request->easy, CURLOPT_PASSWORD, curl->secret);
    } else if (curl->secret != NULL) {
        (void)curl_easy_setopt(request->easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        (void)curl_easy_setopt(request->easy, CURLOPT_XOAUTH2_BEARER, curl->secret);
    }
    request->renewals = curl->renewals;
}

/* Reads the secret's file again, and repeats a refused request if that had an older secret. */
static bool repeat_if_renewed(struct curl_transport *curl, struct transport_request *request)
{
    char *text = NULL;
    if (curl->settings->secret_file != NULL &&
        secret_source_file(curl->settings->secret_file, &text) && *text != 0 &&
        strpbrk(text, "\r\n") == NULL && strcmp(text, curl->secret) != 0) {
        log_redact(text);
        free(curl->secret);
        curl->secret = memory_text(text);
        curl->renewals++;
    }
    free(text);
    if (request->renewals == curl->renewals) {
        return false;
    }
    (void)curl_multi_remove_handle(curl->multi, request->easy);
    set_credentials(curl, request);
    request->done = false;
    request->body.size = 0;
    ensure(curl_multi_add_handle(curl->multi, request->easy) == CURLM_OK);
    return true;
}

static struct transport_request *start(struct transport *transport, const char *path,
                                       const char *body)
{
    const struct curl_transport *curl = (struct curl_transport *)transport;
    struct transport_request *request = memory_allocate(sizeof *request);
    CURL *easy = request->easy = curl_easy_init();
    ensure(easy != NULL);
    char *url = memory_format("%s%s", curl->settings->url, path);
    (void)curl_easy_setopt(easy, CURLOPT_URL, url);
    free(url);
    (void)curl_easy_setopt(easy, CURLOPT_PRIVATE, request);
    (void)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_body);
    (void)curl_easy_setopt(easy, CURLOPT_WRITEDATA, request);
    (void)curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, request->problem);
    (void)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, curl->headers);
    (void)curl_easy_setopt(easy, CURLOPT_USERAGENT, LEAT_USER_AGENT);
    (void)curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)curl->settings->timeout_ms);
    (void)curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    /* Without this, a request that times out waits for the thread that resolves the name. */
    (void)curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
    if (body != NULL) {
        (void)curl_easy_setopt(easy, CURLOPT_COPYPOSTFIELDS, body);
    }
    set_security(easy, curl->settings);
    set_credentials(curl, request);
    ensure(curl_multi_add_handle(curl->multi, easy) == CURLM_OK);
    return request;
}

static bool is_refusal(const struct transport_request *request)
{
    return request->result == CURLE_URL_MALFORMAT ||
           leat_tls_fault(request->result, request->problem) != LEAT_TLS_NO_FAULT;
}

static void start_probe(const struct curl_transport *curl, struct transport_request *request)
{
    (void)curl_multi_remove_handle(curl->multi, request->easy);
    request->hang_up = request->result;
    request->done = false;
    request->probe_end_ms = clock_system_ms() + LEAT_TLS_PROBE_MS;
    leat_tls_set_probe(request->easy, request->alert);
    ensure(curl_multi_add_handle(curl->multi, request->easy) == CURLM_OK);
}

/* Returns false while the probe listens. Only a refusal replaces the request's own failure. */
static bool end_probe(struct transport_request *request)
{
    char byte;
    size_t size = 0;
    if (request->result == CURLE_OK &&
        curl_easy_recv(request->easy, &byte, 1, &size) == CURLE_AGAIN &&
        clock_system_ms() < request->probe_end_ms) {
        return false;
    }
    request->result = request->hang_up;
    if (leat_tls_fault(CURLE_RECV_ERROR, request->alert) == LEAT_TLS_CLIENT) {
        memcpy(request->problem, request->alert, sizeof request->problem);
    }
    return true;
}

static bool needs_probe(const struct curl_transport *curl, const struct transport_request *request)
{
    return request->hang_up == CURLE_OK && leat_tls_hung_up(request->result) &&
           !is_refusal(request) && !curl->has_answered &&
           strncasecmp(curl->settings->url, "https:", strlen("https:")) == 0;
}

static enum transport_outcome poll_request(struct transport *transport,
                                           struct transport_request *request,
                                           struct transport_response *response)
{
    struct curl_transport *curl = (struct curl_transport *)transport;
    int count = 0;
    (void)curl_multi_perform(curl->multi, &count);
    for (const CURLMsg *message; (message = curl_multi_info_read(curl->multi, &count)) != NULL;) {
        void *opaque = NULL;
        (void)curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &opaque);
        struct transport_request *ended = opaque;
        ended->done = true;
        ended->result = message->data.result;
    }
    if (request->done && needs_probe(curl, request)) {
        start_probe(curl, request);
    }
    if (!request->done || (request->hang_up != CURLE_OK && !end_probe(request))) {
        return TRANSPORT_PENDING;
    }
    if (request->too_large) {
        response->problem = "the answer is larger than the limit of 4 MiB for a schema";
        return TRANSPORT_REFUSED;
    }
    if (request->result != CURLE_OK) {
        response->problem =
            *request->problem != 0 ? request->problem : curl_easy_strerror(request->result);
        return is_refusal(request) ? TRANSPORT_REFUSED : TRANSPORT_SILENT;
    }
    curl->has_answered = true;
    long status = 0;
    curl_off_t seconds = 0;
    (void)curl_easy_getinfo(request->easy, CURLINFO_RESPONSE_CODE, &status);
    if ((status == 401 || status == 403) && repeat_if_renewed(curl, request)) {
        return TRANSPORT_PENDING;
    }
    (void)curl_easy_getinfo(request->easy, CURLINFO_RETRY_AFTER, &seconds);
    response->status = (int)status;
    response->retry_after_ms = 1000 * (seconds < 0 ? 0 : seconds > 3600 ? 3600 : seconds);
    response->body = (struct bytes){buffer_text(&request->body), request->body.size};
    return TRANSPORT_ANSWERED;
}

static void release(struct transport *transport, struct transport_request *request)
{
    (void)curl_multi_remove_handle(((struct curl_transport *)transport)->multi, request->easy);
    curl_easy_cleanup(request->easy);
    buffer_finish(&request->body);
    free(request);
}

enum status transport_check_curl(const struct config_registry *settings, struct error *error)
{
    const struct leat_pem_fault fault =
        leat_pem_check(settings->ca, settings->certificate, settings->key);
    if (fault.setting != NULL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "registry.%s: expected %s, found none in %s", fault.setting,
                         fault.expected, fault.path);
    }
    CURLU *parts = curl_url();
    ensure(parts != NULL);
    CURLUcode code = curl_url_set(parts, CURLUPART_URL, settings->url, 0);
    curl_url_cleanup(parts);
    return code == CURLUE_OK
               ? STATUS_OK
               : error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                           "registry.url: %s; write https://HOST:PORT", curl_url_strerror(code));
}

struct transport *transport_open_curl(const struct config_registry *settings)
{
    static const char *const headers[] = {
        "Accept: application/vnd.schemaregistry.v1+json, application/json",
        "Content-Type: application/vnd.schemaregistry.v1+json", "Expect:"};
    ensure(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
    struct curl_transport *curl = memory_allocate(sizeof *curl);
    *curl = (struct curl_transport){.transport = {start, poll_request, release},
                                    .settings = settings,
                                    .multi = curl_multi_init()};
    const char *secret = settings->user != NULL ? settings->password : settings->token;
    curl->secret = secret == NULL ? NULL : memory_text(secret);
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        curl->headers = curl_slist_append(curl->headers, headers[i]);
    }
    ensure(curl->multi != NULL && curl->headers != NULL);
    return &curl->transport;
}

void transport_close_curl(struct transport *transport)
{
    struct curl_transport *curl = (struct curl_transport *)transport;
    (void)curl_multi_cleanup(curl->multi);
    curl_slist_free_all(curl->headers);
    free(curl->secret);
    free(curl);
    curl_global_cleanup();
}
