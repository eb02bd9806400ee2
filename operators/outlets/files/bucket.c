/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/bucket.h"

#include "base/try.h"
#include "http_base/signature.h"
#include "http_base/verdict.h"
#include "record/net/percent.h"

#include <stdlib.h>
#include <string.h>

/* The address is signed as it is given, and S3 expects one encoding of it. So the user's own is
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

leat_status bucket_init(struct bucket *bucket, leat_context *ctx, const char *type)
{
    const struct web_options options = {.directory = leat_param_string(ctx, "directory"),
                                        .aws_service = "s3"};
    bucket->type = type;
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
    char *end = leat_percent_encode(mempcpy(url, bucket->service.url, origin), prefix, "-._~/");
    *leat_percent_encode(end, (leat_bytes){name, strlen(name)}, "-._~/") = 0;
    return url;
}

/* ---- Answers ---- */

#define CODES(...) ((const char *const[]){__VA_ARGS__, NULL})

/* S3 answers 409 while another PUT of the same name is under way. Several errors that pass have the
   status 400. */
static bool may_pass(const struct web_answer *answer)
{
    long status = answer->status;
    return (status == 307 && !answer->lasts) || status == 408 || status == 409 || status == 425 ||
           status == 429 || (status >= 500 && status != 501 && status != 505 && status != 511) ||
           web_has_code(answer,
                        CODES("RequestTimeout", "RequestTimeoutException", "IncompleteBody",
                              "BadDigest", "XAmzContentSHA256Mismatch", "InternalError",
                              "ServiceUnavailable", "SlowDown", "Throttling", "ThrottlingException",
                              "KMS.ThrottlingException", "RequestThrottled", "RequestLimitExceeded",
                              "PriorRequestNotComplete", "OperationAborted"));
}

static const char *advise(const struct web_answer *answer)
{
    if (web_has_code(answer, CODES("ExpiredToken", "InvalidToken", "TokenRefreshRequired"))) {
        return " (renew the file of \"session_token\" in time, or use \"token_command\")";
    }
    if (web_has_code(answer, CODES("RequestTimeTooSkewed"))) {
        return " (set this machine's clock)";
    }
    if (answer->status == 501) {
        return " (the store must take If-None-Match, and all of \"headers\")";
    }
    if (answer->status / 100 == 3) {
        return " (give the address of the bucket's region in \"url\"; redirects are not followed)";
    }
    return answer->status == 401 || answer->status == 403
               ? " (check \"user\", \"password\", \"aws_region\" and the right to put objects)"
               : " (check the bucket in \"url\", and \"aws_region\")";
}

static leat_status refuse(const struct bucket *bucket, leat_context *ctx)
{
    const struct web_transfer *transfer = &bucket->transfer;
    return may_pass(&transfer->answer)
               ? verdict_report(transfer, ctx, VERDICT_TEMPORARY)
               : verdict_fail(transfer, ctx, LEAT_ERR_FATAL, advise(&transfer->answer));
}

/* S3 can report an error in the body after it has sent the status 200. */
static leat_status judge(const struct bucket *bucket, leat_context *ctx, bool *existed)
{
    const struct web_answer *answer = &bucket->transfer.answer;
    *existed = answer->status == 412;
    bool stored = answer->status / 100 == 2 && strstr(answer->body.data, "<Error>") == NULL;
    return *existed || stored ? LEAT_OK : refuse(bucket, ctx);
}

/* ---- Requests ---- */

/* S3 checks the bucket and the signature before the right to read, which the sink need not have. */
leat_status bucket_probe(struct bucket *bucket, leat_context *ctx, int64_t deadline_ms)
{
    struct web_request request;
    TRY(web_request_init(&request, &bucket->service, ctx, NULL));
    request.url = address_of(bucket, ctx, ".leat-check");
    request.deadline_ms = deadline_ms;
    TRY(web_send(&bucket->transfer, ctx, &request));
    const struct web_answer *answer = &bucket->transfer.answer;
    if (may_pass(answer) || answer->status == 301 || answer->status == 401 ||
        web_has_code(answer, CODES("NoSuchBucket", "InvalidBucketName", "InvalidAccessKeyId",
                                   "SignatureDoesNotMatch", "AuthorizationHeaderMalformed",
                                   "ExpiredToken", "InvalidToken", "RequestTimeTooSkewed"))) {
        return refuse(bucket, ctx);
    }
    if (answer->status / 100 != 2 && !web_has_code(answer, CODES("NoSuchKey"))) {
        leat_outlet_skip_probe(
            ctx, verdict_quote(&bucket->transfer, ctx, " to a GET, which tells nothing of a PUT"));
    }
    return LEAT_OK;
}

leat_status bucket_put(struct bucket *bucket, leat_context *ctx, const char *name, leat_bytes bytes,
                       int64_t deadline_ms, bool *existed)
{
    struct web_request request;
    leat_status status = web_request_init(&request, &bucket->service, ctx, NULL);
    web_request_add_header(&request, &bucket->service, ctx, "If-None-Match: *");
    web_request_add_header(&request, &bucket->service, ctx, signature_checksum(ctx, bytes));
    request.method = "PUT";
    request.url = address_of(bucket, ctx, name);
    request.type = bucket->type;
    request.body = bytes;
    request.deadline_ms = deadline_ms;
    request.once = true; /* A 412 after a repetition by curl would look like another sink's file. */
    status = status == LEAT_OK ? web_send(&bucket->transfer, ctx, &request) : status;
    return status == LEAT_OK ? judge(bucket, ctx, existed) : status;
}

bool bucket_holds(struct bucket *bucket, leat_context *ctx, const char *name, leat_bytes bytes,
                  int64_t deadline_ms)
{
    struct web_request request;
    if (web_request_init(&request, &bucket->service, ctx, NULL) != LEAT_OK) {
        return false;
    }
    request.url = address_of(bucket, ctx, name);
    request.deadline_ms = deadline_ms;
    request.answer_limit = bytes.size + 1;
    const struct web_answer *answer = &bucket->transfer.answer;
    return web_send(&bucket->transfer, ctx, &request) == LEAT_OK && answer->status == 200 &&
           !answer->cut && answer->body.size == bytes.size &&
           memcmp(answer->body.data, bytes.data, bytes.size) == 0;
}
