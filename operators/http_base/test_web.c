/* SPDX-License-Identifier: Apache-2.0 */
/* What `http` does not use of the HTTP layer, through a small sink of the test. */
#include "http_base/signature.h"
#include "http_base/verdict.h"
#include "outlets/testing_trial.h"

#include "base/bytes.h"
#include "record/net/percent.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <microhttpd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECRET "wJalrXUtnFEMI"
enum { HASH_SIZE = 32, BLOCK_SIZE = 64, ANSWER_SIZE = 5000 };

static struct MHD_Daemon *daemon_thread;
static char url[64];
static struct trial trial;
static struct buffer got;   /* a line for each request */
static struct buffer names; /* a line for each filled template */

/* ---- The sink: it PUTs each value under its `name`, and GETs it for a tombstone ---- */

static struct {
    struct web_service service;
    struct web_transfer transfer;
    struct query query;
    struct template *name;
} sink;

static char *refuse_dots(char *to, leat_bytes value, bool first)
{
    return first && *(const char *)value.data == '.' ? NULL : leat_percent_encode(to, value, "-._");
}
static struct template_rules rules = {.label = "name", .dated = true, .refusal = "has a dot"};

static void close_sink(void *self)
{
    (void)self;
    template_free(sink.name);
    query_finish(&sink.query);
    web_transfer_finish(&sink.transfer);
    web_service_finish(&sink.service);
    sink.name = NULL;
}

static leat_status open_sink(leat_context *ctx, void **self)
{
    leat_status status =
        web_service_init(&sink.service, ctx, &(struct web_options){.aws_service = "s3"});
    status = status == LEAT_OK ? web_transfer_init(&sink.transfer, &sink.service, ctx) : status;
    if (status == LEAT_OK) {
        status =
            template_read(ctx, &rules, leat_param_string(ctx, "name"), &sink.query, &sink.name);
    }
    if (status != LEAT_OK) {
        close_sink(self);
    }
    return status;
}

/* It goes through curl's multi interface. */
static leat_status send_request(leat_context *ctx, const struct web_request *request)
{
    CURLM *multi = curl_multi_init();
    web_begin(&sink.transfer, ctx, request);
    cr_assert_eq(curl_multi_add_handle(multi, sink.transfer.curl), CURLM_OK);
    int count = 0;
    while (curl_multi_perform(multi, &count) == CURLM_OK && count > 0) {
        (void)curl_multi_poll(multi, NULL, 0, 100, NULL);
    }
    leat_status status =
        web_end(&sink.transfer, ctx, curl_multi_info_read(multi, &count)->data.result);
    (void)curl_multi_remove_handle(multi, sink.transfer.curl);
    (void)curl_multi_cleanup(multi);
    return status;
}

static leat_status write_sink(void *self, leat_context *ctx, leat_batch *batch)
{
    (void)self;
    const leat_record *record = batch->records;
    struct query_value values[8];
    leat_bytes name;
    struct web_request request;
    cr_assert_eq(query_bind(&sink.query, ctx, record, values), LEAT_OK);
    leat_status status = template_fill(sink.name, ctx, values, record->timestamp_ms, &name);
    if (status != LEAT_OK || *(const char *)name.data != '/') {
        buffer_format(&names, "%s\n", status == LEAT_OK ? (const char *)name.data : "failed");
        return status;
    }
    cr_assert_eq(web_request_init(&request, &sink.service, ctx, NULL), LEAT_OK);
    web_request_append(&request, ctx, name.data);
    request.method = record->value.data == NULL ? "GET" : "PUT";
    request.body = record->value;
    request.deadline_ms = network_now_ms() + 10000;
    return send_request(ctx, &request);
}

const leat_outlet *leat_outlet_entry(void)
{
    static const leat_param params[] = {{"url", LEAT_PARAM_STRING, NULL, ""},
                                        {"name", LEAT_PARAM_STRING, "/:key", ""},
                                        WEB_PARAMS,
                                        WEB_AWS_PARAMS,
                                        {0}};
    static const leat_outlet descriptor = {
        LEAT_OUTLET_SIZES, .name = "web",     .version = "1",      .summary = "test",
        .params = params,  .open = open_sink, .write = write_sink, .close = close_sink};
    return &descriptor;
}

/* ---- The other side, which checks signatures by AWS's description of version 4 ---- */

static void hash(const struct buffer *text, uint8_t *to)
{
    char digits[SHA256_TEXT_SIZE];
    sha256_text((leat_bytes){text->data, text->size}, digits);
    for (size_t i = 0; i < HASH_SIZE; i++) {
        to[i] = (uint8_t)strtol((char[]){digits[2 * i], digits[2 * i + 1], 0}, NULL, 16);
    }
}

/* Replaces the key with its HMAC of the text. */
static void sign(uint8_t key[BLOCK_SIZE], const char *text)
{
    uint8_t inner[HASH_SIZE];
    for (int round = 0; round < 2; round++) {
        struct buffer padded = {0};
        for (size_t i = 0; i < BLOCK_SIZE; i++) {
            buffer_append(&padded, &(uint8_t){key[i] ^ (round == 0 ? 0x36 : 0x5c)}, 1);
        }
        buffer_append(&padded, round == 0 ? (const void *)text : inner,
                      round == 0 ? strlen(text) : HASH_SIZE);
        hash(&padded, inner);
        buffer_finish(&padded);
    }
    memset(mempcpy(key, inner, HASH_SIZE), 0, BLOCK_SIZE - HASH_SIZE);
}

static const char *header(struct MHD_Connection *connection, const char *name)
{
    const char *value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
    return value == NULL ? "-" : value;
}

static bool is_signed(struct MHD_Connection *connection, const char *method, const char *target,
                      const struct buffer *body)
{
    char day[9], list[200], given[SHA256_TEXT_SIZE], digits[SHA256_TEXT_SIZE], text[300];
    if (sscanf(header(connection, "Authorization"),
               "AWS4-HMAC-SHA256 Credential=AKID/%8[0-9]/eu-west-1/s3/aws4_request, "
               "SignedHeaders=%199[^,], Signature=%64s",
               day, list, given) != 3) {
        return false;
    }
    struct buffer request = {0};
    buffer_format(&request, "%s\n%s\n\n", method, target);
    for (const char *name = list; *name != 0; name += strlen(text) + (name[strlen(text)] != 0)) {
        (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(name, ";"), name);
        buffer_format(&request, "%s:%s\n", text, header(connection, text));
    }
    sha256_text((leat_bytes){body->data, body->size}, digits);
    buffer_format(&request, "\n%s\n%s", list, digits);
    sha256_text((leat_bytes){request.data, request.size}, digits);
    buffer_finish(&request);
    (void)snprintf(text, sizeof text, "AWS4-HMAC-SHA256\n%s\n%s/eu-west-1/s3/aws4_request\n%s",
                   header(connection, "X-Amz-Date"), day, digits);
    uint8_t key[BLOCK_SIZE] = "AWS4" SECRET;
    const char *const steps[] = {day, "eu-west-1", "s3", "aws4_request", text};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        sign(key, steps[i]);
    }
    for (size_t i = 0; i < HASH_SIZE; i++) {
        (void)snprintf(digits + 2 * i, 3, "%02x", key[i]);
    }
    return strcmp(digits, given) == 0;
}

static struct buffer target, body;

static void *begin_request(void *opaque, const char *text, struct MHD_Connection *connection)
{
    (void)opaque, (void)connection;
    target.size = body.size = 0;
    buffer_append_text(&target, text);
    return NULL;
}

static enum MHD_Result take(void *opaque, struct MHD_Connection *connection, const char *path,
                            const char *method, const char *version, const char *data, size_t *size,
                            void **state)
{
    static char answer[ANSWER_SIZE];
    (void)opaque, (void)path, (void)version;
    if (*state == NULL || *size > 0) {
        buffer_append(&body, *size > 0 ? data : "", *size);
        *state = &body;
        *size = 0;
        return MHD_YES;
    }
    buffer_format(&got, "%s %s %s %s =%s\n", method, buffer_text(&target),
                  is_signed(connection, method, buffer_text(&target), &body) ? "signed" : "-",
                  header(connection, "x-amz-security-token"), buffer_text(&body));
    struct MHD_Response *response =
        MHD_create_response_from_buffer(sizeof answer, answer, MHD_RESPMEM_PERSISTENT);
    enum MHD_Result result = MHD_queue_response(connection, 200, response);
    MHD_destroy_response(response);
    return result;
}

static void set_up(void)
{
    static const char *usual[] = {"url", url, NULL};
    const struct sockaddr_in loopback = {.sin_family = AF_INET,
                                         .sin_addr = {htonl(INADDR_LOOPBACK)}};
    daemon_thread = MHD_start_daemon(MHD_USE_INTERNAL_POLLING_THREAD, 0, NULL, NULL, take, NULL,
                                     MHD_OPTION_URI_LOG_CALLBACK, begin_request, NULL,
                                     MHD_OPTION_SOCK_ADDR, &loopback, MHD_OPTION_END);
    cr_assert_not_null(daemon_thread);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/lake/",
                   MHD_get_daemon_info(daemon_thread, MHD_DAEMON_INFO_BIND_PORT)->port);
    trial.usual = usual;
}

static void clean_up(void)
{
    trial_close(&trial);
    MHD_stop_daemon(daemon_thread);
    buffer_finish(&got);
    buffer_finish(&names);
    buffer_finish(&target);
    buffer_finish(&body);
}
TestSuite(web, .init = set_up, .fini = clean_up);

static void open_it(const char *const *params)
{
    cr_assert_eq(trial_open(&trial, params), STATUS_OK, "%s", trial.error.text);
}

static void write_one(const char *key, const char *value, int64_t timestamp_ms)
{
    trial_add(&trial, key, value);
    trial.records[0].timestamp_ms = timestamp_ms;
    (void)trial_write(&trial);
}

/* ---- Tests ---- */

Test(web, hashes_the_examples_of_the_standard)
{
    static const char *const cases[][2] = {
        {"", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"},
        {"abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"},
        {"abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq",
         "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[SHA256_TEXT_SIZE];
        sha256_text((leat_bytes){cases[i][0], strlen(cases[i][0])}, text);
        cr_expect_str_eq(text, cases[i][1]);
    }
}

Test(web, signs_requests_for_aws)
{
    rules.encode = refuse_dots;
    open_it(PARAMS("aws_region", "eu-west-1", "user", "AKID", "password", SECRET, "session_token",
                   "FQoG", "headers", "If-None-Match: *"));
    write_one("day=1 +", "text", 0);
    write_one("a", NULL, 0);
    write_one("b", "", 0);
    cr_assert_str_eq(buffer_text(&got), "PUT /lake/day%3D1%20%2B signed FQoG =text\n"
                                        "GET /lake/a signed FQoG =\n"
                                        "PUT /lake/b signed FQoG =\n");
    cr_assert(sink.transfer.answer.cut && sink.transfer.answer.body.size == 4096);
}

Test(web, keeps_the_query_of_the_address_at_the_end)
{
    char with_query[100];
    (void)snprintf(with_query, sizeof with_query, "%s?a=1", url);
    open_it(PARAMS("url", with_query));
    write_one("x", "1", 0);
    write_one("y?b=2", "2", 0);
    cr_assert_str_eq(buffer_text(&got), "PUT /lake/x?a=1 - - =1\nPUT /lake/y?b=2&a=1 - - =2\n");
}

Test(web, refuses_what_only_the_first_sink_may_do)
{
    trial_expect_refused(&trial, PARAMS("url", "https://ann:x@localhost"), "holds a user");
    trial_expect_refused(&trial, PARAMS("url", "http://a.invalid", "headers", "authorization: x"),
                         "unencrypted");
    trial_expect_refused(&trial, PARAMS("session_token", "FQoG"), "needs \"aws_region\"");
    trial_expect_refused(&trial, PARAMS("aws_region", "eu-west-1"), "the key's id");
    trial_expect_refused(&trial, PARAMS("aws_region", "a:b"), "expected a region");
    trial_expect_refused(&trial, PARAMS("name", "logs-%y"), "has %y; there are %Y");
    trial_expect_refused(&trial, PARAMS("name", ":value.tenant-logs"), "double quotes");
}

Test(web, fills_a_name_once_and_by_utc)
{
    open_it(PARAMS("name", ":value.\"tenant\"-logs-%Y.%m.%d-%H:key:partition%%"));
    write_one(":value", "{\"tenant\":\"%Y :key\"}", 1709251199999);
    write_one("k", "{\"tenant\":7}", 0);
    write_one("k", "{\"tenant\":7}", -1);
    write_one("k", "{\"tenant\":null}", 0);
    trial_expect_text(&trial, ":value.\"tenant\" in \"name\" is null or absent");
    cr_assert_str_eq(buffer_text(&names), "%Y :key-logs-2024.02.29-23:value3%\n"
                                          "7-logs-1970.01.01-00k3%\nfailed\nfailed\n");
}

Test(web, writes_values_by_the_rules_of_the_sink)
{
    rules.encode = refuse_dots;
    rules.null_text = "__HIVE_DEFAULT_PARTITION__";
    open_it(PARAMS("name", ":key/c=:value.c"));
    write_one("a/b", "{}", 0);
    write_one("a", "{\"c\":\".x\"}", 0);
    write_one(".a", "{}", 0);
    trial_expect_text(&trial, ":key in \"name\" has a dot");
    cr_assert_str_eq(buffer_text(&names), "a%2Fb/c=__HIVE_DEFAULT_PARTITION__\na/c=.x\nfailed\n");
}
