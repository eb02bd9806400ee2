/* SPDX-License-Identifier: Apache-2.0 */
/* libcurl can sign too, but 7.88 sorts a header wrongly whose name begins with another. */
#include "http_base/signature.h"

#include "record/base64.h"
#include "record/net/percent.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define UNRESERVED "-._~"

/* A header, or a parameter of the query, in its canonical form. */
struct pair {
    const char *name, *value;
    size_t order;
};

LEAT_FORMAT(2, 3)
static char *format_text(leat_context *ctx, const char *format, ...)
{
    va_list arguments, again;
    va_start(arguments, format);
    va_copy(again, arguments);
    size_t size = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    char *text = leat_scratch(ctx, size);
    (void)vsnprintf(text, size, format, again);
    va_end(again);
    va_end(arguments);
    return text;
}

/* ---- Hashes ---- */

static void write_hash(const uint8_t hash[SHA256_DIGEST_LENGTH], char text[SHA256_TEXT_SIZE])
{
    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++) {
        (void)snprintf(text + 2 * i, 3, "%02x", hash[i]);
    }
}

void sha256_text(leat_bytes bytes, char text[SHA256_TEXT_SIZE])
{
    uint8_t hash[SHA256_DIGEST_LENGTH] = {0};
    (void)SHA256(bytes.data, bytes.size, hash);
    write_hash(hash, text);
}

/* All stores know Content-MD5, while some refuse the newer header. But FIPS mode has no MD5. */
const char *signature_checksum(leat_context *ctx, leat_bytes body)
{
    uint8_t hash[EVP_MAX_MD_SIZE] = {0};
    size_t size = 0;
    const char *name = "Content-MD5";
    if (EVP_Q_digest(NULL, "MD5", NULL, body.data, body.size, hash, &size) != 1) {
        ERR_clear_error(); /* curl would take it for a fault of TLS. */
        name = "x-amz-checksum-sha256";
        size = SHA256_DIGEST_LENGTH;
        (void)SHA256(body.data, body.size, hash);
    }
    char encoded[2 * EVP_MAX_MD_SIZE];
    leat_base64_encode((leat_bytes){hash, size}, encoded);
    return format_text(ctx, "%s: %.*s", name, (int)leat_base64_size(size), encoded);
}

/* `steps` are the parts of the scope and then the text to sign. Each result is the key of the
   next. */
static void sign(const char *secret, const char *const *steps, char text[SHA256_TEXT_SIZE])
{
    uint8_t key[SHA256_DIGEST_LENGTH] = {0};
    for (leat_bytes last = {secret, strlen(secret)}; *steps != NULL; steps++) {
        uint8_t next[SHA256_DIGEST_LENGTH] = {0};
        (void)HMAC(EVP_sha256(), last.data, (int)last.size, (const uint8_t *)*steps, strlen(*steps),
                   next, NULL);
        last = (leat_bytes){memcpy(key, next, sizeof key), sizeof key};
    }
    write_hash(key, text);
}

/* ---- The canonical request ---- */

static const char *encode(leat_context *ctx, leat_bytes text, const char *kept)
{
    char *encoded = leat_scratch(ctx, 3 * text.size + 1);
    *leat_percent_encode(encoded, text, kept) = 0;
    return encoded;
}

static const char *encode_anew(leat_context *ctx, const char *text, size_t size)
{
    int plain_size = 0;
    char *plain = size == 0 ? NULL : curl_easy_unescape(NULL, text, (int)size, &plain_size);
    const char *encoded =
        plain == NULL ? "" : encode(ctx, (leat_bytes){plain, (size_t)plain_size}, UNRESERVED);
    curl_free(plain);
    return encoded;
}

static int compare_parameters(const void *a, const void *b)
{
    const struct pair *left = a, *right = b;
    int order = strcmp(left->name, right->name);
    return order != 0 ? order : strcmp(left->value, right->value);
}

static const char *canonical_query(leat_context *ctx, const char *query)
{
    struct pair *pairs = leat_scratch(ctx, (strlen(query) + 1) * sizeof *pairs);
    size_t count = 0;
    for (const char *at = query; *(at += strspn(at, "&")) != 0; at += strcspn(at, "&")) {
        size_t name_size = strcspn(at, "=&");
        const char *value = at + name_size + (at[name_size] == '=');
        pairs[count++] = (struct pair){encode_anew(ctx, at, name_size),
                                       encode_anew(ctx, value, strcspn(value, "&"))};
    }
    qsort(pairs, count, sizeof *pairs, compare_parameters);
    const char *text = "";
    for (size_t i = 0; i < count; i++) {
        text =
            format_text(ctx, "%s%s%s=%s", text, i == 0 ? "" : "&", pairs[i].name, pairs[i].value);
    }
    return text;
}

/* The lines of the path and the query. All services but S3 encode the path a second time. */
static const char *canonical_target(const struct web_service *service, leat_context *ctx,
                                    const char *url)
{
    char *path = NULL, *query = NULL;
    CURLU *parts = curl_url();
    if (parts != NULL && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK) {
        (void)curl_url_get(parts, CURLUPART_PATH, &path, 0);
        (void)curl_url_get(parts, CURLUPART_QUERY, &query, 0);
    }
    const char *line = path == NULL ? "/" : path;
    if (strcmp(service->aws_service, "s3") != 0) {
        line = encode(ctx, (leat_bytes){line, strlen(line)}, UNRESERVED "/");
    }
    const char *text =
        format_text(ctx, "%s\n%s", line, canonical_query(ctx, query == NULL ? "" : query));
    curl_free(path);
    curl_free(query);
    curl_url_cleanup(parts);
    return text;
}

/* The name is in lower case, and the value has single blanks between its words. */
static struct pair read_header(leat_context *ctx, const char *header, size_t order)
{
    char *name = leat_scratch(ctx, strlen(header) + 2), *to = name;
    for (; *header != ':' && *header != 0; header++) {
        *to++ = (char)tolower((unsigned char)*header);
    }
    *to++ = 0;
    const char *value = to;
    for (header += *header != 0; *(header += strspn(header, " \t")) != 0;
         header += strcspn(header, " \t")) {
        to = mempcpy(to == value ? to : stpcpy(to, " "), header, strcspn(header, " \t"));
    }
    *to = 0;
    return (struct pair){name, value, order};
}

/* curl does not send a header without a value, and a proxy may change the others that are left
   out. */
static bool is_signed(const struct pair *header)
{
    static const char *const unsigned_names[] = {"authorization", "connection",
                                                 "expect",        "transfer-encoding",
                                                 "user-agent",    "x-amzn-trace-id"};
    for (size_t i = 0; i < sizeof unsigned_names / sizeof *unsigned_names; i++) {
        if (strcmp(header->name, unsigned_names[i]) == 0) {
            return false;
        }
    }
    return *header->value != 0;
}

static int compare_headers(const void *a, const void *b)
{
    const struct pair *left = a, *right = b;
    int order = strcmp(left->name, right->name);
    return order != 0 ? order : (left->order > right->order) - (left->order < right->order);
}

/* Returns the lines of the headers without the last line break. Those of one name share a line. */
static const char *canonical_headers(leat_context *ctx, const struct curl_slist *list,
                                     const char **names)
{
    size_t count = 0;
    for (const struct curl_slist *item = list; item != NULL; item = item->next) {
        count++;
    }
    struct pair *pairs = leat_scratch(ctx, count * sizeof *pairs);
    for (count = 0; list != NULL; list = list->next) {
        pairs[count] = read_header(ctx, list->data, count);
        count += is_signed(&pairs[count]);
    }
    qsort(pairs, count, sizeof *pairs, compare_headers);
    const char *text = *names = "";
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && strcmp(pairs[i].name, pairs[i - 1].name) == 0) {
            text = format_text(ctx, "%s,%s", text, pairs[i].value);
        } else {
            text = format_text(ctx, "%s%s%s:%s", text, i == 0 ? "" : "\n", pairs[i].name,
                               pairs[i].value);
            *names = format_text(ctx, "%s%s%s", *names, i == 0 ? "" : ";", pairs[i].name);
        }
    }
    return text;
}

/* ---- A request ---- */

struct curl_slist *signature_add(const struct web_service *service, leat_context *ctx,
                                 const struct web_request *request)
{
    const struct web_secrets *secrets = &service->credentials->now;
    const time_t now = time(NULL);
    struct tm date = {0};
    char moment[sizeof "20240501T120000Z"], body_hash[SHA256_TEXT_SIZE], hash[SHA256_TEXT_SIZE];
    (void)gmtime_r(&now, &date);
    (void)strftime(moment, sizeof moment, "%Y%m%dT%H%M%SZ", &date);
    sha256_text(request->body, body_hash);
    const char *host = strstr(request->url, "://") + 3;
    struct web_request all = *request;
    web_request_add_header(&all, service, ctx,
                           format_text(ctx, "Host: %.*s", (int)strcspn(host, "/?#"), host));
    web_request_add_header(&all, service, ctx, format_text(ctx, "x-amz-date: %s", moment));
    web_request_add_header(&all, service, ctx,
                           format_text(ctx, "x-amz-content-sha256: %s", body_hash));
    if (*secrets->session_token != 0) {
        web_request_add_header(
            &all, service, ctx,
            format_text(ctx, "x-amz-security-token: %s", secrets->session_token));
    }
    const char *names = NULL, *headers = canonical_headers(ctx, all.headers, &names);
    const char *canonical =
        format_text(ctx, "%s\n%s\n%s\n\n%s\n%s", request->method,
                    canonical_target(service, ctx, request->url), headers, names, body_hash);
    sha256_text((leat_bytes){canonical, strlen(canonical)}, hash);
    const char *day = format_text(ctx, "%.8s", moment);
    const char *scope =
        format_text(ctx, "%s/%s/%s/aws4_request", day, service->aws_region, service->aws_service);
    const char *const steps[] = {
        day,
        service->aws_region,
        service->aws_service,
        "aws4_request",
        format_text(ctx, "AWS4-HMAC-SHA256\n%s\n%s\n%s", moment, scope, hash),
        NULL};
    sign(format_text(ctx, "AWS4%s", secrets->password), steps, hash);
    web_request_add_header(
        &all, service, ctx,
        format_text(
            ctx, "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
            secrets->user, scope, names, hash));
    return all.headers;
}
