/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/transfer.h"

#include "base/try.h"
#include "http_base/signature.h"
#include "record/net/curl_tls.h"
#include "record/net/user_agent.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum { LEAST_LIMIT = 4096, MOST_REDIRECTS = 6, REDIRECT_PATIENCE_MS = 600000 };

/* ---- What curl calls ---- */

static size_t take_answer(char *data, size_t size, size_t count, void *opaque)
{
    struct web_transfer *transfer = opaque;
    size_t kept = transfer->answer.body.size;
    size_t taken = size * count < transfer->limit - kept ? size * count : transfer->limit - kept;
    if (kept + taken >= transfer->capacity) {
        char *buffer = realloc(transfer->buffer, 2 * (kept + taken) + 1);
        if (buffer == NULL) {
            return 0;
        }
        transfer->buffer = buffer;
        transfer->capacity = 2 * (kept + taken) + 1;
    }
    *(char *)mempcpy(transfer->buffer + kept, data, taken) = 0;
    transfer->answer.body = (leat_bytes){transfer->buffer, kept + taken};
    transfer->answer.cut = transfer->answer.cut || taken < size * count;
    return size * count;
}

/* curl cannot go back to the beginning of such a body. So when a connection breaks that it has used
   before, it does not send the request again by itself. */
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

/* The connection stands, through a proxy and TLS too, and the first byte of the request is next. */
/* NOLINTNEXTLINE(readability-non-const-parameter): curl sets the signature. */
static int note_sending(void *opaque, char *server, char *client, int server_port, int client_port)
{
    (void)server, (void)client, (void)server_port, (void)client_port;
    ((struct web_answer *)opaque)->sent = true;
    return CURL_PREREQFUNC_OK;
}

/* ---- The handle ---- */

static void set_security(CURL *curl, const struct web_service *service)
{
    leat_tls_set_files(curl, service->ca, service->certificate, service->key);
    if (service->direct) {
        (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    }
    /* Without this, a request that times out waits for the thread that resolves the name. */
    (void)curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
}

leat_status web_transfer_init(struct web_transfer *transfer, const struct web_service *service,
                              leat_context *ctx)
{
    *transfer = (struct web_transfer){.curl = curl_easy_init(), .service = service};
    CURL *curl = transfer->curl;
    if (curl == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    set_security(curl, service);
    (void)curl_easy_setopt(curl, CURLOPT_PRIVATE, transfer);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, transfer->reason);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, LEAT_USER_AGENT);
    (void)curl_easy_setopt(curl, CURLOPT_TCP_NODELAY, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_answer);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, transfer);
    (void)curl_easy_setopt(curl, CURLOPT_READFUNCTION, give_body);
    (void)curl_easy_setopt(curl, CURLOPT_READDATA, &transfer->unsent);
    (void)curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, note_sending);
    (void)curl_easy_setopt(curl, CURLOPT_PREREQDATA, &transfer->answer);
    return LEAT_OK;
}

void web_transfer_finish(struct web_transfer *transfer)
{
    curl_easy_cleanup(transfer->curl);
    free(transfer->buffer);
    *transfer = (struct web_transfer){0};
}

/* ---- A request ---- */

static struct curl_slist *list_headers(const struct web_service *service, leat_context *ctx,
                                       const struct web_request *request, bool has_body)
{
    struct web_request all = *request;
    all.body = has_body ? request->body : (leat_bytes){"", 0};
    if (has_body) {
        web_request_add_header(&all, service, ctx,
                               request->type != NULL ? request->type
                                                     : "Content-Type: application/json");
    }
    if (service->secret_header != NULL) {
        const char *password = service->credentials->now.password;
        char *header = leat_scratch(ctx, strlen(service->secret_header) + strlen(password) + 2);
        (void)stpcpy(stpcpy(stpcpy(header, service->secret_header), " "), password);
        web_request_add_header(&all, service, ctx, header);
    }
    /* Else curl waits for permission before a long body. */
    return web_prepend(
        ctx, service->aws_region == NULL ? all.headers : signature_add(service, ctx, &all),
        "Expect:");
}

void web_begin(struct web_transfer *transfer, leat_context *ctx, const struct web_request *request)
{
    CURL *curl = transfer->curl;
    const leat_bytes body = request->body;
    bool has_body = strcmp(request->method, "GET") != 0;
    bool usual = !has_body || strcmp(request->method, "POST") == 0;
    int64_t left_ms = request->deadline_ms - network_now_ms();
    transfer->answer = (struct web_answer){.body = {"", 0}};
    transfer->limit = request->answer_limit > LEAST_LIMIT ? request->answer_limit : LEAST_LIMIT;
    transfer->unsent = body;
    const struct web_credentials *credentials = transfer->service->credentials;
    transfer->changes = credentials->changes;
    if (*credentials->now.user != 0 && transfer->service->aws_region == NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_USERNAME, credentials->now.user);
        (void)curl_easy_setopt(curl, CURLOPT_PASSWORD, credentials->now.password);
    }
    if (has_body) {
        const void *whole = body.size > 0 ? body.data : "";
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->once ? NULL : whole);
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body.size);
    } else {
        (void)curl_easy_setopt(curl, CURLOPT_HTTPGET, 1L);
    }
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, usual ? NULL : request->method);
    (void)curl_easy_setopt(curl, CURLOPT_URL, request->url);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER,
                           list_headers(transfer->service, ctx, request, has_body));
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, left_ms > 0 ? (long)left_ms : 1L);
    (void)curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, request->once && body.size == 0 ? 1L : 0L);
}

LEAT_FORMAT(4, 5)
static leat_status fail(struct web_transfer *transfer, leat_context *ctx, leat_status status,
                        const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(transfer->failure, sizeof transfer->failure, format, arguments);
    va_end(arguments);
    return leat_fail(ctx, status, "%s", transfer->failure);
}

static leat_status judge_failure(struct web_transfer *transfer, leat_context *ctx)
{
    static const char *const cures[] = {
        [LEAT_TLS_UNTRUSTED] = "check the host in \"url\", or name the file of the certificate's "
                               "authority in \"ca\" or SSL_CERT_FILE",
        [LEAT_TLS_CLIENT] = "TLS is refused: check the client's \"certificate\" and \"key\"",
        [LEAT_TLS_ABSENT] = "the port speaks no TLS, or too old a version: check the port and "
                            "https:// in \"url\""};
    CURLcode code = transfer->code;
    long proxy = 0;
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_HTTP_CONNECTCODE, &proxy);
    if (proxy == 403 || proxy == 407) {
        return fail(transfer, ctx, LEAT_ERR_FATAL, "HTTP status %ld from the proxy", proxy);
    }
    const char *kind = curl_easy_strerror(code);
    bool explained = *transfer->reason != 0;
    enum leat_tls_fault fault = leat_tls_fault(code, transfer->reason);
    if (fault != LEAT_TLS_NO_FAULT) {
        return fail(transfer, ctx, LEAT_ERR_FATAL, "%s (%s)", explained ? transfer->reason : kind,
                    cures[fault]);
    }
    if (code == CURLE_SEND_FAIL_REWIND) { /* curl wanted to repeat a request that has `once`. */
        return fail(transfer, ctx, LEAT_ERR_RETRY, "the connection was closed without an answer");
    }
    if (code == CURLE_URL_MALFORMAT) { /* The reason may quote the address. */
        return fail(transfer, ctx, LEAT_ERR_FATAL, "%s", kind);
    }
    return fail(transfer, ctx, LEAT_ERR_RETRY, "%s%s%s", kind, explained ? ": " : "",
                transfer->reason);
}

bool web_has_code(const struct web_answer *answer, const char *const *codes)
{
    const char *code = strstr(answer->body.data, "<Error");
    code = code == NULL ? NULL : strstr(code, "<Code>");
    for (; code != NULL && *codes != NULL; codes++) {
        const char *name = code + strlen("<Code>");
        if (strncmp(name, *codes, strlen(*codes)) == 0 && name[strlen(*codes)] == '<') {
            return true;
        }
    }
    return false;
}

void web_note_accepted(struct web_transfer *transfer)
{
    transfer->has_accepted = true;
}

/* A service that has worked may redirect during maintenance, so it gets more time. */
static void note_redirect(struct web_transfer *transfer)
{
    struct web_answer *answer = &transfer->answer;
    transfer->has_accepted = transfer->has_accepted || answer->status / 100 == 2;
    if (answer->status != 307 || answer->retry_after_ms > 0) {
        transfer->redirects = 0;
        return;
    }
    if (transfer->redirects++ == 0) {
        transfer->redirected_ms = network_now_ms();
    }
    answer->lasts = transfer->redirects >= MOST_REDIRECTS &&
                    (!transfer->has_accepted ||
                     network_now_ms() - transfer->redirected_ms >= REDIRECT_PATIENCE_MS);
}

leat_status web_end(struct web_transfer *transfer, leat_context *ctx, CURLcode code)
{
    struct web_answer *answer = &transfer->answer;
    (void)curl_easy_setopt(transfer->curl, CURLOPT_HTTPHEADER, NULL);
    transfer->code = code;
    if (code != CURLE_OK) {
        return judge_failure(transfer, ctx);
    }
    transfer->has_answered = true;
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &answer->status);
    curl_off_t seconds = 0;
    if (answer->status >= 300) {
        (void)curl_easy_getinfo(transfer->curl, CURLINFO_RETRY_AFTER, &seconds);
    }
    answer->retry_after_ms = (seconds < 0 ? 0 : seconds < INT32_MAX ? seconds : INT32_MAX) * 1000;
    note_redirect(transfer);
    return LEAT_OK;
}

/* ---- Credentials that expire ---- */

leat_status web_authorize(struct web_transfer *transfer, leat_context *ctx)
{
    struct web_credentials *credentials = transfer->service->credentials;
    transfer->answer = (struct web_answer){.body = {"", 0}};
    return credentials_update(credentials, ctx)
               ? LEAT_OK
               : fail(transfer, ctx, LEAT_ERR_FATAL, "%s", credentials->failure);
}

/* A 403 without these signs may as well concern one resource. */
static bool says_expired(const struct web_answer *answer)
{
    static const char *const codes[] = {"ExpiredToken",          "InvalidToken",
                                        "TokenRefreshRequired",  "InvalidAccessKeyId",
                                        "SignatureDoesNotMatch", NULL};
    return answer->status == 401 ||
           (answer->status == 403 && strcasestr(answer->body.data, "expired") != NULL) ||
           (answer->status / 100 == 4 && web_has_code(answer, codes));
}

leat_status web_renew(struct web_transfer *transfer, leat_context *ctx, bool *again)
{
    struct web_credentials *credentials = transfer->service->credentials;
    struct web_answer *answer = &transfer->answer;
    bool is_second = *again, expired = says_expired(answer);
    *again = false;
    if (!expired && answer->status != 403) {
        credentials_note_accepted(credentials);
        return LEAT_OK;
    }
    /* Another transfer may have renewed them since this request left. */
    if (!is_second && transfer->changes == credentials->changes &&
        !credentials_renew(credentials, ctx)) {
        answer->sent = false;
        return fail(transfer, ctx, LEAT_ERR_RETRY, "HTTP status %ld, and no new credentials: %s",
                    answer->status, credentials->failure);
    }
    *again = transfer->changes != credentials->changes;
    /* The user has said what a listed status means, so it is not worth a wait. */
    const bool *listed = transfer->service->listed;
    bool waits = expired && (listed == NULL || !listed[answer->status]);
    if (*again || (waits && credentials_note_expired(credentials))) {
        answer->sent = false;
        return fail(transfer, ctx, LEAT_ERR_RETRY, "HTTP status %ld: the credentials have expired",
                    answer->status);
    }
    return LEAT_OK;
}

/* ---- A service that only ever hangs up ---- */

/* Shakes hands by TLS with the service's port, sends nothing, and listens for an alert. */
static CURLcode shake_hands(CURL *curl, const char *url, bool listens, int64_t deadline_ms)
{
    int64_t left_ms = deadline_ms - network_now_ms();
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, left_ms > 0 ? (long)left_ms : 1L);
    CURLcode code = curl_easy_perform(curl);
    curl_socket_t socket = CURL_SOCKET_BAD;
    (void)curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &socket);
    if (code == CURLE_OK && listens && network_wait(socket, POLLIN, deadline_ms) != 0) {
        char byte;
        size_t size = 0;
        code = curl_easy_recv(curl, &byte, 1, &size);
    }
    return code;
}

/* A port with TLS also hangs up on plain HTTP, so the probe looks for that too. */
leat_status web_probe(struct web_transfer *transfer, leat_context *ctx, int64_t deadline_ms)
{
    const struct web_service *service = transfer->service;
    const char *slashes = strstr(service->url, "://");
    char *url = leat_scratch(ctx, strlen(service->url) + 2);
    size_t size = template_origin_size(service->url) - (size_t)(slashes - service->url);
    *(char *)mempcpy(stpcpy(url, "https"), slashes, size) = 0;
    char reason[CURL_ERROR_SIZE] = "";
    CURL *curl = curl_easy_init();
    if (curl == NULL) {
        return LEAT_ERR_RETRY;
    }
    set_security(curl, service);
    leat_tls_set_probe(curl, reason);
    if (service->plain) { /* The default port stays that of http://. */
        (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
        long port = 0;
        (void)curl_easy_getinfo(transfer->curl, CURLINFO_PRIMARY_PORT, &port);
        (void)curl_easy_setopt(curl, CURLOPT_PORT, port);
    }
    int64_t end_ms = network_now_ms() + LEAT_TLS_PROBE_MS;
    CURLcode code =
        shake_hands(curl, url, !service->plain, end_ms < deadline_ms ? end_ms : deadline_ms);
    curl_easy_cleanup(curl);
    enum leat_tls_fault fault = leat_tls_fault(code, reason);
    if (service->plain &&
        (code == CURLE_OK || fault == LEAT_TLS_UNTRUSTED || fault == LEAT_TLS_CLIENT)) {
        return fail(transfer, ctx, LEAT_ERR_FATAL,
                    "the port speaks TLS and hangs up on plain HTTP (write https:// in "
                    "\"url\")");
    }
    if (service->plain || fault != LEAT_TLS_CLIENT) {
        return LEAT_ERR_RETRY;
    }
    memcpy(transfer->reason, reason, sizeof reason);
    return judge_failure(transfer, ctx);
}

/* Whether a plain request goes through a proxy, whose port tells nothing of the service's. */
static bool may_use_proxy(const struct web_service *service)
{
    return service->plain && !service->direct &&
           (getenv("http_proxy") != NULL || getenv("all_proxy") != NULL ||
            getenv("ALL_PROXY") != NULL);
}

bool web_needs_probe(const struct web_transfer *transfer)
{
    return leat_tls_hung_up(transfer->code) && !transfer->has_answered &&
           !may_use_proxy(transfer->service);
}

leat_status web_send(struct web_transfer *transfer, leat_context *ctx,
                     const struct web_request *request)
{
    TRY(web_authorize(transfer, ctx));
    for (bool again = false;;) {
        web_begin(transfer, ctx, request);
        leat_status status = web_end(transfer, ctx, curl_easy_perform(transfer->curl));
        if (status != LEAT_OK) {
            return status == LEAT_ERR_RETRY && web_needs_probe(transfer)
                       ? web_probe(transfer, ctx, request->deadline_ms)
                       : status;
        }
        status = web_renew(transfer, ctx, &again);
        if (!again) {
            return status;
        }
    }
}
