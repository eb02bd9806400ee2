/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/testing_server.h"

#include "base/clock.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <curl/curl.h>
#include <microhttpd.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { SCRIPT_SIZE = 32, LOGGED_SIZE = 4096, HEADER_MEMORY = 256 << 10 };

static struct {
    struct MHD_Daemon *daemon;
    server_mock *mock;
    struct server_request *request; /* The mock is answering it. */
    char url[256];
    CURL *curl;
    pthread_mutex_t lock; /* of the rest */
    struct {
        unsigned status;
        const char *body;
    } script[SCRIPT_SIZE];
    size_t scripted, played;
    int delay_ms;
    struct buffer log, taken;
} server;

static void *begin_request(void *opaque, const char *target, struct MHD_Connection *connection)
{
    (void)opaque, (void)connection;
    struct server_request *request = memory_allocate(sizeof *request);
    buffer_append_text(&request->target, target);
    return request;
}

static void end_request(void *opaque, struct MHD_Connection *connection, void **state,
                        enum MHD_RequestTerminationCode code)
{
    (void)opaque, (void)connection, (void)code;
    struct server_request *request = *state;
    if (request != NULL) {
        buffer_finish(&request->target);
        buffer_finish(&request->body);
        free(request);
    }
}

/* Logs a request of the sink, and returns the status of the script or 0. */
static unsigned play(const char *method, struct server_request *request, struct buffer *answer)
{
    (void)pthread_mutex_lock(&server.lock);
    buffer_format(&server.log, "%s %s\n", method, buffer_text(&request->target));
    if (request->body.size > LOGGED_SIZE) {
        buffer_format(&server.log, "%zu bytes\n", request->body.size);
    } else {
        buffer_append_text(&server.log, buffer_text(&request->body));
    }
    unsigned status = 0;
    if (server.played < server.scripted) {
        status = server.script[server.played].status;
        buffer_append_text(answer, server.script[server.played++].body);
    }
    int delay_ms = server.delay_ms;
    (void)pthread_mutex_unlock(&server.lock);
    clock_sleep_ms(clock_system(), delay_ms);
    return status;
}

static enum MHD_Result take(void *opaque, struct MHD_Connection *connection, const char *path,
                            const char *method, const char *version, const char *data, size_t *size,
                            void **state)
{
    (void)opaque, (void)version;
    struct server_request *request = *state;
    if (!request->begun || *size > 0) {
        buffer_append(&request->body, data, *size);
        request->begun = true;
        *size = 0;
        return MHD_YES;
    }
    struct buffer answer = {0};
    bool own = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "X-Test") != NULL;
    unsigned status = own ? 0 : play(method, request, &answer);
    if (status == 0) {
        request->connection = connection;
        request->path = path;
        server.request = request;
        status = server.mock(method, buffer_text(&request->target), buffer_text(&request->body),
                             &answer);
    }
    struct MHD_Response *response =
        MHD_create_response_from_buffer(answer.size, answer.data, MHD_RESPMEM_MUST_COPY);
    if (status == 429 || request->asks_to_wait) {
        (void)MHD_add_response_header(response, "Retry-After", "2");
    }
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    buffer_finish(&answer);
    return result;
}

const char *server_start(server_mock *mock, const char *variable)
{
    const char *real = variable == NULL ? NULL : getenv(variable);
    server.mock = mock;
    server.curl = curl_easy_init();
    cr_assert_eq(pthread_mutex_init(&server.lock, NULL), 0);
    if (real != NULL) {
        (void)snprintf(server.url, sizeof server.url, "%s", real);
        return server.url;
    }
    const struct sockaddr_in loopback = {.sin_family = AF_INET,
                                         .sin_addr = {htonl(INADDR_LOOPBACK)}};
    server.daemon = MHD_start_daemon(
        MHD_USE_INTERNAL_POLLING_THREAD, 0, NULL, NULL, take, NULL, MHD_OPTION_NOTIFY_COMPLETED,
        end_request, NULL, MHD_OPTION_URI_LOG_CALLBACK, begin_request, NULL, MHD_OPTION_SOCK_ADDR,
        &loopback, MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HEADER_MEMORY, MHD_OPTION_END);
    cr_assert_not_null(server.daemon);
    (void)snprintf(server.url, sizeof server.url, "http://127.0.0.1:%u",
                   MHD_get_daemon_info(server.daemon, MHD_DAEMON_INFO_BIND_PORT)->port);
    return server.url;
}

void server_stop(void)
{
    curl_easy_cleanup(server.curl);
    if (server.daemon != NULL) {
        MHD_stop_daemon(server.daemon);
    }
    (void)pthread_mutex_destroy(&server.lock);
    buffer_finish(&server.log);
    buffer_finish(&server.taken);
    memset(&server, 0, sizeof server);
}

static size_t collect(char *data, size_t size, size_t count, void *buffer)
{
    buffer_append(buffer, data, size * count);
    return size * count;
}

long server_ask(const char *method, const char *path, const char *body, json_t **answer)
{
    static const char *const lines[] = {"X-Test: 1", "Accept: application/json",
                                        "Content-Type: application/json"};
    struct curl_slist *headers = NULL;
    for (size_t i = 0; i < (body == NULL ? 2 : 3); i++) {
        headers = curl_slist_append(headers, lines[i]);
    }
    char *url = memory_format("%s%s", server.url, path);
    struct buffer text = {0};
    CURL *curl = server.curl;
    curl_easy_reset(curl);
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, method);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, collect);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, &text);
    if (body != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    }
    CURLcode code = curl_easy_perform(curl);
    cr_assert_eq(code, CURLE_OK, "%s %s: %s", method, url, curl_easy_strerror(code));
    long status = 0;
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    if (answer != NULL) {
        *answer = json_loads(buffer_text(&text), JSON_ALLOW_NUL, NULL);
    }
    buffer_finish(&text);
    free(url);
    curl_slist_free_all(headers);
    return status;
}

struct server_request *server_request(void)
{
    return server.request;
}

void server_script(unsigned status, const char *body)
{
    (void)pthread_mutex_lock(&server.lock);
    if (server.played == server.scripted) {
        server.played = server.scripted = 0;
    }
    cr_assert_lt(server.scripted, SCRIPT_SIZE);
    server.script[server.scripted].status = status;
    server.script[server.scripted++].body = body;
    (void)pthread_mutex_unlock(&server.lock);
}

void server_delay(int delay_ms)
{
    (void)pthread_mutex_lock(&server.lock);
    server.delay_ms = delay_ms;
    (void)pthread_mutex_unlock(&server.lock);
}

const char *server_take_log(void)
{
    buffer_finish(&server.taken);
    (void)pthread_mutex_lock(&server.lock);
    server.taken = server.log;
    server.log = (struct buffer){0};
    (void)pthread_mutex_unlock(&server.lock);
    return buffer_text(&server.taken);
}
