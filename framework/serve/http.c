/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/http.h"

#include "base/bytes.h"
#include "base/log.h"
#include "record/net/loopback.h"
#include "serve/answers.h"

#include <arpa/inet.h>
#include <errno.h>
#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

enum { SILENT_S = 10, OK = 200, PEM_MOST = 256 << 10 };

struct limits {
    unsigned connections, of_one_address;
    size_t memory; /* of a connection, for its request line and headers */
};

static const struct limits status_limits = {32, 8, 16 << 10};
/* A key of 64 KiB takes 192 KiB when it is percent-encoded. The request line may have 256 KiB. */
static const struct limits query_limits = {256, 64, (256 + 32) << 10};

struct http {
    struct watch *watch;
    struct queries *queries; /* NULL: the file has none */
    struct MHD_Daemon *daemon;
    struct buffer certificate, key; /* PEM; both are empty without TLS. */
    bool loopback;                  /* only this machine reaches it */
    size_t unsent_size;             /* of all answers; only the daemon's thread uses it */
};

/* With `queries`, from the request line until the answer is sent. */
struct request {
    bool has_headers;
    size_t answer_size;
    char target[]; /* libmicrohttpd's own copy is decoded, so a %00 would end it. */
};

/* ---- Answers ---- */

struct answer {
    unsigned status;
    const char *type;
    const char *header, *header_value; /* one more; may be NULL */
    struct buffer body;
};

static const char plain[] = "text/plain; charset=utf-8";

static void answer_text(struct answer *answer, unsigned status, const char *text)
{
    answer->status = status;
    answer->type = plain;
    buffer_format(&answer->body, "%s\n", text);
}

static void answer_path(struct answer *answer, struct watch *watch, const char *path, bool trusted)
{
    struct view view;
    view_take(&view, watch);
    if (!trusted) {
        view_withhold(&view);
    }
    answer->status = OK;
    if (strcmp(path, "/") == 0) {
        answer->type = "text/html; charset=utf-8";
        buffer_append(&answer->body, answer_page, answer_page_size);
    } else if (strcmp(path, "/status.json") == 0) {
        answer->type = "application/json";
        watch_want_job_lag(watch);
        answer_status(&view, &answer->body);
    } else if (strcmp(path, "/metrics") == 0) {
        answer->type = "text/plain; version=0.0.4";
        answer_metrics(&view, &answer->body);
    } else if (strcmp(path, "/ready") == 0) {
        answer_text(answer, view_is_ready(&view) ? OK : 503, view.summary);
    } else if (strcmp(path, "/live") == 0) {
        bool alive = view_alive(watch);
        answer_text(answer, alive ? OK : 503, alive ? "Alive." : "A worker hangs.");
    } else {
        answer_text(answer, 404, "There are /, /status.json, /metrics, /ready and /live.");
    }
    view_finish(&view);
}

static enum MHD_Result send_answer(struct MHD_Connection *connection, struct answer *answer)
{
    static const char *const headers[][2] = {
        {"Cache-Control", "no-store"},
        {"X-Content-Type-Options", "nosniff"},
        {"Content-Security-Policy",
         "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; "
         "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
         "frame-ancestors 'none'"},
    };
    struct MHD_Response *response = MHD_create_response_from_buffer(
        answer->body.size, answer->body.data, MHD_RESPMEM_MUST_FREE);
    if (response == NULL) {
        buffer_finish(&answer->body);
        return MHD_NO;
    }
    enum MHD_Result good = MHD_add_response_header(response, "Content-Type", answer->type);
    for (size_t i = 0; i < sizeof headers / sizeof *headers && good == MHD_YES; i++) {
        good = MHD_add_response_header(response, headers[i][0], headers[i][1]);
    }
    if (answer->header != NULL && good == MHD_YES) {
        good = MHD_add_response_header(response, answer->header, answer->header_value);
    }
    good = good == MHD_YES ? MHD_queue_response(connection, answer->status, response) : good;
    MHD_destroy_response(response);
    return good;
}

static const char *find_header(struct MHD_Connection *connection, const char *name)
{
    return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}

static void answer_query(struct answer *answer, const struct http *http,
                         struct MHD_Connection *connection, const char *target)
{
    const struct query_request request = {target, find_header(connection, "Authorization"),
                                          http->unsent_size};
    answer->type = "application/json";
    answer->status = queries_answer(http->queries, &request, &answer->body);
    if (answer->status == 401) {
        answer->header = "WWW-Authenticate";
        answer->header_value = "Bearer";
    } else if (answer->status == 503) {
        answer->header = "Retry-After";
        answer->header_value = "1";
    }
}

/* ---- Requests ---- */

static void *begin_request(void *opaque, const char *target, struct MHD_Connection *connection)
{
    (void)connection;
    const struct http *http = opaque;
    if (http->queries == NULL || target == NULL) {
        return NULL;
    }
    size_t size = strlen(target) + 1;
    struct request *request = memory_allocate(sizeof *request + size);
    memcpy(request->target, target, size);
    return request;
}

static void end_request(void *opaque, struct MHD_Connection *connection, void **context,
                        enum MHD_RequestTerminationCode why)
{
    (void)connection, (void)why;
    struct http *http = opaque;
    struct request *request = *context;
    http->unsent_size -= request == NULL ? 0 : request->answer_size;
    free(request);
    *context = NULL;
}

static bool has_body(struct MHD_Connection *connection)
{
    const char *length = find_header(connection, "Content-Length");
    return (length != NULL && strcmp(length, "0") != 0) ||
           find_header(connection, "Transfer-Encoding") != NULL;
}

/* libmicrohttpd calls this once after the headers, and again after the body. An answer in the first
   call closes the connection, so no body is ever read. */
static enum MHD_Result answer_request(void *opaque, struct MHD_Connection *connection,
                                      const char *path, const char *method, const char *version,
                                      const char *data, size_t *data_size, void **context)
{
    (void)version, (void)data, (void)data_size;
    struct http *http = opaque;
    struct request *request = *context;
    if (request != NULL && !request->has_headers && !has_body(connection)) {
        request->has_headers = true;
        return MHD_YES;
    }
    struct answer answer = {0};
    const char *host = find_header(connection, "Host");
    /* A page of a foreign site may give its own name our address: DNS rebinding. */
    if (http->loopback && (host == NULL || !leat_is_loopback_server(host, strlen(host)))) {
        answer_text(&answer, 403, "This port is for this machine: ask for localhost.");
    } else if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0) {
        answer_text(&answer, 405, "Only GET and HEAD.");
        answer.header = "Allow";
        answer.header_value = "GET, HEAD";
    } else if (request != NULL && queries_has_route(request->target)) {
        answer_query(&answer, http, connection, request->target);
    } else {
        bool trusted = http->loopback ||
                       queries_has_token(http->queries, find_header(connection, "Authorization"));
        /* The path is NULL for %00. */
        answer_path(&answer, http->watch, path != NULL ? path : "", trusted);
    }
    if (request != NULL) {
        request->answer_size = answer.body.size;
        http->unsent_size += answer.body.size;
    }
    return send_answer(connection, &answer);
}

/* ---- The port ---- */

/* A socket that listens there; -1 and errno. */
static int listen_at(const struct addrinfo *at, bool every)
{
    const int on = 1;
    const int off = 0;
    int fd = socket(at->ai_family, at->ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, at->ai_protocol);
    if (fd < 0) {
        return -1;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (at->ai_family == AF_INET6) {
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, every ? &off : &on, sizeof on);
    }
    if (bind(fd, at->ai_addr, at->ai_addrlen) != 0 ||
        listen(fd, (int)query_limits.connections) != 0) {
        int why = errno;
        (void)close(fd);
        errno = why;
        return -1;
    }
    return fd;
}

static bool is_loopback(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET6) {
        struct sockaddr_in6 six;
        memcpy(&six, address, sizeof six);
        return IN6_IS_ADDR_LOOPBACK(&six.sin6_addr);
    }
    struct sockaddr_in four;
    memcpy(&four, address, sizeof four);
    return ntohl(four.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

/* Every address is that of IPv6 with IPv4 in it, or that of IPv4 where there is no IPv6. */
static int open_port(const struct value_address *address, const char *name, bool *loopback,
                     struct error *error)
{
    bool every = *address->host == 0;
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    struct addrinfo *found = NULL;
    char port[16];
    (void)snprintf(port, sizeof port, "%d", address->port);
    const char *const hosts[] = {every ? "::" : address->host, every ? "0.0.0.0" : NULL};
    int fd = -1;
    char why[128] = "";
    for (size_t i = 0; i < 2 && hosts[i] != NULL && fd < 0; i++) {
        int code = getaddrinfo(hosts[i], port, &hints, &found);
        (void)snprintf(why, sizeof why, "%s", code == 0 ? "" : gai_strerror(code));
        for (const struct addrinfo *at = code == 0 ? found : NULL; at != NULL && fd < 0;
             at = at->ai_next) {
            fd = listen_at(at, every);
            *loopback = is_loopback(at->ai_addr);
            if (fd < 0) {
                (void)snprintf(why, sizeof why, "%s", strerror(errno));
            }
        }
        if (code == 0) {
            freeaddrinfo(found);
        }
    }
    if (fd < 0) {
        (void)error_set(error, STATUS_FATAL, ERROR_IO,
                        "http: cannot listen at %s: %s; choose another port, or \"off\"", name,
                        why);
    }
    return fd;
}

/* ---- The server ---- */

static enum status read_pem(const char *name, const char *path, const char *mark,
                            struct buffer *text, struct error *error)
{
    FILE *file = fopen(path, "re");
    int code = errno;
    if (file != NULL) {
        size_t size = fread(buffer_extend(text, PEM_MOST), 1, PEM_MOST, file);
        code = ferror(file) != 0 ? errno : size == PEM_MOST ? EFBIG : 0;
        text->size = size;
        (void)fclose(file);
    }
    if (code != 0) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, "http_tls.%s: cannot read %s: %s",
                         name, path, strerror(code));
    }
    return strstr(buffer_text(text), mark) != NULL
               ? STATUS_OK
               : error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                           "http_tls.%s: %s has no %s in the format PEM", name, path, name);
}

static enum status read_tls(struct http *http, const struct config *config, struct error *error)
{
    if (MHD_is_feature_supported(MHD_FEATURE_TLS) != MHD_YES) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "http_tls: this libmicrohttpd was built without TLS; use a proxy");
    }
    TRY(read_pem("certificate", config->http_tls.certificate, "BEGIN CERTIFICATE-----",
                 &http->certificate, error));
    return read_pem("key", config->http_tls.key, "PRIVATE KEY-----", &http->key, error);
}

static enum status start_daemon(struct http *http, const struct config *config, int fd,
                                struct error *error)
{
    static char versions[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
    bool has_tls = config->http_tls.certificate != NULL;
    if (has_tls) {
        TRY(read_tls(http, config, error));
    }
    struct MHD_OptionItem tls[] = {{MHD_OPTION_HTTPS_MEM_CERT, 0, http->certificate.data},
                                   {MHD_OPTION_HTTPS_MEM_KEY, 0, http->key.data},
                                   {MHD_OPTION_HTTPS_PRIORITIES, 0, versions},
                                   {MHD_OPTION_END}};
    const struct limits *limits = http->queries != NULL ? &query_limits : &status_limits;
    /* Not select(): it ends at descriptor 1,023, and a few hundred stores take more. */
    unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC | (has_tls ? MHD_USE_TLS : 0);
    http->daemon = MHD_start_daemon(
        flags, 0, NULL, NULL, answer_request, http, MHD_OPTION_LISTEN_SOCKET, fd,
        MHD_OPTION_CONNECTION_LIMIT, limits->connections, MHD_OPTION_PER_IP_CONNECTION_LIMIT,
        limits->of_one_address, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)SILENT_S,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, limits->memory, MHD_OPTION_URI_LOG_CALLBACK,
        begin_request, http, MHD_OPTION_NOTIFY_COMPLETED, end_request, http,
#if MHD_VERSION >= 0x01000201 /* Otherwise the library refuses %00 itself, without Leat's JSON. */
        MHD_OPTION_ALLOW_BIN_ZERO_IN_URI_PATH, 1,
#endif
        has_tls ? MHD_OPTION_ARRAY : MHD_OPTION_END, tls, MHD_OPTION_END);
    if (http->daemon == NULL && has_tls) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "http_tls: the server does not start; check that %s is the unencrypted "
                         "key of the first certificate in %s",
                         config->http_tls.key, config->http_tls.certificate);
    }
    return http->daemon != NULL
               ? STATUS_OK
               : error_set(error, STATUS_FATAL, ERROR_IO, "http: the server does not start");
}

enum status http_open(const struct value_address *address, struct watch *watch,
                      struct open_stores *stores, struct http **out, struct error *error)
{
    bool loopback = false;
    bool six = strchr(address->host, ':') != NULL;
    char name[sizeof address->host + 16];
    (void)snprintf(name, sizeof name, "%s%s%s:%d", six ? "[" : "",
                   *address->host == 0 ? "*" : address->host, six ? "]" : "", address->port);
    int fd = open_port(address, name, &loopback, error);
    if (fd < 0) {
        return error->status;
    }
    const struct config *config = watch->program->config;
    bool reads = config->queries.nodes.count > 0;
    bool chose_tls = config->http_tls.off || config->http_tls.certificate != NULL;
    if (reads && !loopback && (config->queries.token == NULL || !chose_tls)) {
        (void)close(fd);
        return error_set(
            error, STATUS_BAD_CONFIG, ERROR_CONFIG,
            "http: %s is not a loopback address here, so queries needs a token and http_tls", name);
    }
    struct http *http = memory_allocate(sizeof *http);
    *http = (struct http){.watch = watch,
                          .queries = reads ? queries_create(watch, stores) : NULL,
                          .loopback = loopback};
    if (start_daemon(http, config, fd, error) != STATUS_OK) {
        (void)close(fd);
        http_close(http);
        return error->status;
    }
    log_info("http", "listening at %s://%s/", http->key.size > 0 ? "https" : "http", name);
    *out = http;
    return STATUS_OK;
}

void http_close(struct http *http)
{
    if (http != NULL) {
        if (http->daemon != NULL) {
            MHD_stop_daemon(http->daemon); /* and closes the socket */
        }
        buffer_finish(&http->certificate);
        buffer_finish(&http->key);
        queries_destroy(http->queries);
        free(http);
    }
}
