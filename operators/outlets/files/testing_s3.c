/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/testing_s3.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "http_base/signature.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <microhttpd.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct object {
    struct object *next;
    char *path;
    struct buffer body;
};

struct request {
    char *target;
    struct buffer body;
    bool begun;
};

static struct MHD_Daemon *server;
static struct object *objects;
static struct buffer log_of_puts;
static atomic_uint countdown, refusal;
static atomic_int delay_ms;

static const char *header(struct MHD_Connection *connection, const char *name)
{
    const char *value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
    return value == NULL ? "-" : value;
}

static struct object *find(const char *path)
{
    struct object *object = objects;
    while (object != NULL && strcmp(object->path, path) != 0) {
        object = object->next;
    }
    return object;
}

/* A real server signs its own encoding of the path, so any other one gives another signature. */
static bool is_signed(struct MHD_Connection *connection, const struct request *request)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~/%";
    char hash[SHA256_TEXT_SIZE];
    sha256_text((leat_bytes){request->body.data, request->body.size}, hash);
    const char *authorization = header(connection, "Authorization");
    return strstr(authorization, "AWS4-HMAC-SHA256 Credential=" S3_USER "/") == authorization &&
           strstr(authorization, "/" S3_REGION "/s3/aws4_request") != NULL &&
           strcmp(header(connection, "x-amz-content-sha256"), hash) == 0 &&
           request->target[strspn(request->target, plain)] == 0;
}

static unsigned put(struct MHD_Connection *connection, const char *path, struct request *request)
{
    clock_sleep_ms(clock_system(), delay_ms);
    if (countdown > 0 && --countdown == 0) {
        return refusal;
    }
    if (!is_signed(connection, request)) {
        return MHD_HTTP_FORBIDDEN;
    }
    if (find(path) != NULL && strcmp(header(connection, "If-None-Match"), "*") == 0) {
        return MHD_HTTP_PRECONDITION_FAILED;
    }
    const struct object object = {objects, memory_format("%s", path), request->body};
    objects = memory_copy(&object, sizeof object);
    request->body = (struct buffer){0};
    return MHD_HTTP_OK;
}

static unsigned get(struct MHD_Connection *connection, const char *path, struct buffer *answer)
{
    const char *prefix = MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "prefix");
    const struct object *found = find(path);
    if (found != NULL) {
        buffer_append(answer, found->body.data, found->body.size);
    }
    for (const struct object *at = objects; prefix != NULL && at != NULL; at = at->next) {
        const char *key = at->path + strlen("/leat/");
        if (strncmp(key, prefix, strlen(prefix)) == 0) {
            buffer_format(answer, "<Key>%s</Key>", key);
        }
    }
    return found != NULL || prefix != NULL ? MHD_HTTP_OK : MHD_HTTP_NOT_FOUND;
}

static enum MHD_Result take(void *opaque, struct MHD_Connection *connection, const char *path,
                            const char *method, const char *version, const char *data, size_t *size,
                            void **state)
{
    struct request *request = *state;
    (void)opaque, (void)version;
    if (!request->begun || *size > 0) {
        buffer_append(&request->body, data, *size);
        request->begun = true;
        *size = 0;
        return MHD_YES;
    }
    struct buffer answer = {0};
    bool puts = strcmp(method, "PUT") == 0;
    unsigned status = puts ? put(connection, path, request) : get(connection, path, &answer);
    if (puts) {
        buffer_format(&log_of_puts, "%s %s %s %u\n", request->target,
                      header(connection, "Content-Type"),
                      header(connection, "x-amz-security-token"), status);
    }
    struct MHD_Response *response =
        MHD_create_response_from_buffer(answer.size, answer.data, MHD_RESPMEM_MUST_FREE);
    if (status == refusal) {
        (void)MHD_add_response_header(response, "Retry-After", "2");
    }
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

static void *begin(void *opaque, const char *target, struct MHD_Connection *connection)
{
    (void)opaque, (void)connection;
    const struct request request = {.target = memory_format("%s", target)};
    return memory_copy(&request, sizeof request);
}

static void forget(void *opaque, struct MHD_Connection *connection, void **state,
                   enum MHD_RequestTerminationCode code)
{
    struct request *request = *state;
    (void)opaque, (void)connection, (void)code;
    if (request != NULL) {
        buffer_finish(&request->body);
        free(request->target);
        free(request);
    }
}

const char *s3_start(void)
{
    static char url[32];
    const struct sockaddr_in loopback = {.sin_family = AF_INET,
                                         .sin_addr = {htonl(INADDR_LOOPBACK)}};
    server =
        MHD_start_daemon(MHD_USE_INTERNAL_POLLING_THREAD, 0, NULL, NULL, take, NULL,
                         MHD_OPTION_NOTIFY_COMPLETED, forget, NULL, MHD_OPTION_URI_LOG_CALLBACK,
                         begin, NULL, MHD_OPTION_SOCK_ADDR, &loopback, MHD_OPTION_END);
    cr_assert_not_null(server);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u",
                   MHD_get_daemon_info(server, MHD_DAEMON_INFO_BIND_PORT)->port);
    return url;
}

void s3_stop(void)
{
    if (server != NULL) {
        MHD_stop_daemon(server);
    }
    while (objects != NULL) {
        struct object *next = objects->next;
        buffer_finish(&objects->body);
        free(objects->path);
        free(objects);
        objects = next;
    }
    buffer_finish(&log_of_puts);
}

void s3_refuse(unsigned skipped, unsigned status)
{
    refusal = status;
    countdown = skipped + 1;
}

void s3_delay(int ms)
{
    delay_ms = ms;
}

const char *s3_puts(void)
{
    return buffer_text(&log_of_puts);
}
