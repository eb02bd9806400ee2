/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/testing_s3.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "http_base/signature.h"
#include "http_base/testing_server.h"

#include <microhttpd.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct object {
    struct object *next;
    char *path;
    struct buffer body;
};

static struct object *objects;
static struct buffer log_of_puts;
static atomic_uint countdown, refusal;
static atomic_int delay_ms;

static const char *header(const struct server_request *request, const char *name)
{
    const char *value = MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, name);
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
static bool is_signed(struct server_request *request)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~/%";
    char hash[SHA256_TEXT_SIZE];
    sha256_text((leat_bytes){request->body.data, request->body.size}, hash);
    const char *authorization = header(request, "Authorization");
    return strstr(authorization, "AWS4-HMAC-SHA256 Credential=" S3_USER "/") == authorization &&
           strstr(authorization, "/" S3_REGION "/s3/aws4_request") != NULL &&
           strcmp(header(request, "x-amz-content-sha256"), hash) == 0 &&
           strspn(buffer_text(&request->target), plain) == request->target.size;
}

static unsigned put(struct server_request *request)
{
    clock_sleep_ms(clock_system(), delay_ms);
    if (countdown > 0 && --countdown == 0) {
        return refusal;
    }
    if (!is_signed(request)) {
        return MHD_HTTP_FORBIDDEN;
    }
    if (find(request->path) != NULL && strcmp(header(request, "If-None-Match"), "*") == 0) {
        return MHD_HTTP_PRECONDITION_FAILED;
    }
    const struct object object = {objects, memory_format("%s", request->path), request->body};
    objects = memory_copy(&object, sizeof object);
    request->body = (struct buffer){0};
    return MHD_HTTP_OK;
}

static unsigned get(const struct server_request *request, struct buffer *answer)
{
    const char *prefix =
        MHD_lookup_connection_value(request->connection, MHD_GET_ARGUMENT_KIND, "prefix");
    const struct object *found = find(request->path);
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

static unsigned s3_mock(const char *method, const char *target, const char *body,
                        struct buffer *answer)
{
    (void)body; /* The request has all of it, which may hold NUL. */
    struct server_request *request = server_request();
    bool puts = strcmp(method, "PUT") == 0;
    unsigned status = puts ? put(request) : get(request, answer);
    if (puts) {
        buffer_format(&log_of_puts, "%s %s %s %u\n", target, header(request, "Content-Type"),
                      header(request, "x-amz-security-token"), status);
    }
    request->asks_to_wait = status == refusal;
    return status;
}

const char *s3_start(void)
{
    return server_start(s3_mock, NULL);
}

void s3_stop(void)
{
    server_stop();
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
