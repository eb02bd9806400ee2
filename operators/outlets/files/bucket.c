/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/bucket.h"

#include "base/try.h"
#include "http_base/verdict.h"

#include <stdlib.h>
#include <string.h>

/* libcurl signs the address as it is given, and S3 expects one encoding of it. So the user's own is
   undone here. */
static leat_status read_prefix(struct bucket *bucket, leat_context *ctx)
{
    const char *path = bucket->service.url + template_origin_size(bucket->service.url);
    if (strpbrk(path, "?#") != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"url\" has a query or a fragment; give a bucket with an optional "
                         "prefix, as in https://BUCKET.s3.REGION.amazonaws.com/PREFIX");
    }
    char *decoded = curl_easy_unescape(NULL, path, 0, NULL);
    bucket->prefix = decoded == NULL ? NULL : malloc(strlen(decoded) + 2);
    if (bucket->prefix != NULL) {
        size_t size = strlen(decoded);
        while (size > 0 && decoded[size - 1] == '/') {
            size--;
        }
        (void)stpcpy(mempcpy(bucket->prefix, decoded, size), "/");
    }
    curl_free(decoded);
    return bucket->prefix == NULL ? leat_fail(ctx, LEAT_ERR_RETRY, "out of memory") : LEAT_OK;
}

leat_status bucket_init(struct bucket *bucket, leat_context *ctx, bool compressed)
{
    const struct web_options options = {.directory = leat_param_string(ctx, "directory"),
                                        .aws_service = "s3"};
    bucket->type =
        compressed ? "Content-Type: application/gzip" : "Content-Type: application/x-ndjson";
    TRY(web_service_init(&bucket->service, ctx, &options));
    TRY(read_prefix(bucket, ctx));
    return web_transfer_init(&bucket->transfer, &bucket->service, ctx);
}

void bucket_finish(struct bucket *bucket)
{
    web_transfer_finish(&bucket->transfer);
    web_service_finish(&bucket->service);
    free(bucket->prefix);
}

static const char *address_of(const struct bucket *bucket, leat_context *ctx, const char *name)
{
    const leat_bytes prefix = {bucket->prefix, strlen(bucket->prefix)};
    size_t origin = template_origin_size(bucket->service.url);
    char *url = leat_scratch(ctx, origin + 3 * (prefix.size + strlen(name)) + 1);
    char *end = template_encode(mempcpy(url, bucket->service.url, origin), prefix, "-._~/");
    *template_encode(end, (leat_bytes){name, strlen(name)}, "-._~/") = 0;
    return url;
}

/* S3 answers 409 while another PUT of the same name is under way. */
static leat_status judge(const struct bucket *bucket, leat_context *ctx, bool *existed)
{
    long status = bucket->transfer.answer.status;
    *existed = status == 412;
    if (*existed || status / 100 == 2) {
        return LEAT_OK;
    }
    if (status == 409 || status == 429 || status >= 500) {
        return verdict_report(&bucket->transfer, ctx, VERDICT_TEMPORARY);
    }
    return verdict_fail(&bucket->transfer, ctx, LEAT_ERR_FATAL,
                        status == 401 || status == 403
                            ? " (check \"user\", \"password\", \"aws_region\" and the right to put "
                              "objects)"
                            : " (check the bucket in \"url\", and \"aws_region\")");
}

leat_status bucket_put(struct bucket *bucket, leat_context *ctx, const char *name, leat_bytes bytes,
                       int64_t deadline_ms, bool *existed)
{
    struct web_request request;
    leat_status status = web_request_init(&request, &bucket->service, ctx, NULL);
    web_request_add_header(&request, &bucket->service, ctx, "If-None-Match: *");
    request.method = "PUT";
    request.url = address_of(bucket, ctx, name);
    request.type = bucket->type;
    request.body = bytes;
    request.deadline_ms = deadline_ms;
    request.once = true; /* A 412 after a repetition by curl would look like another sink's file. */
    status = status == LEAT_OK ? web_send(&bucket->transfer, ctx, &request) : status;
    return status == LEAT_OK ? judge(bucket, ctx, existed) : status;
}
