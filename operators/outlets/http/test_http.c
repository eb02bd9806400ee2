/* SPDX-License-Identifier: Apache-2.0 */
/* What the other side gets, and what becomes of its answers. That side is a thread of the test. */
#include "outlets/testing_trial.h"

#include "base/bytes.h"
#include "base/clock.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <microhttpd.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct MHD_Daemon *daemon_thread;
static char url[64];
static struct trial trial;
static struct buffer targets; /* a line for each request: its target as it was sent, and X-A */
static struct buffer got;     /* a line for each request */
static unsigned answers[16];  /* to the first ones; 0 and behind them: 200 */
static _Atomic(const char *) retry_after; /* a header of each answer; NULL: none */
static size_t answered;
static atomic_bool held; /* no answer until it is false */

/* ---- The other side ---- */

struct request {
    struct buffer body;
    bool begun;
};

static void *begin_request(void *opaque, const char *target, struct MHD_Connection *connection)
{
    (void)opaque;
    (void)connection;
    buffer_format(&targets, "%s", target);
    return memory_allocate(sizeof(struct request));
}

static const char *header(struct MHD_Connection *connection, const char *name)
{
    const char *value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
    return value == NULL ? "-" : value;
}

static enum MHD_Result take(void *opaque, struct MHD_Connection *connection, const char *path,
                            const char *method, const char *version, const char *data, size_t *size,
                            void **state)
{
    static char text[] = "no account 7";
    struct request *request = *state;
    (void)opaque;
    (void)version;
    if (!request->begun) {
        request->begun = true;
        buffer_format(&targets, " [%s]\n", header(connection, "X-A"));
        return MHD_YES;
    }
    if (*size > 0) {
        buffer_append(&request->body, data, *size);
        *size = 0;
        return MHD_YES;
    }
    while (atomic_load(&held)) {
        clock_sleep_ms(clock_system(), 1);
    }
    buffer_format(&got, "%s %s %s %s %s=%s\n", method, path, header(connection, "Content-Type"),
                  header(connection, "Authorization"), header(connection, "Idempotency-Key"),
                  buffer_text(&request->body));
    unsigned answer = answered < 16 && answers[answered] != 0 ? answers[answered] : 200;
    answered++;
    struct MHD_Response *response =
        MHD_create_response_from_buffer(sizeof text - 1, text, MHD_RESPMEM_PERSISTENT);
    (void)MHD_add_response_header(response, "Location", "/moved?token=1");
    if (retry_after != NULL) {
        (void)MHD_add_response_header(response, "Retry-After", retry_after);
    }
    enum MHD_Result result = MHD_queue_response(connection, answer, response);
    MHD_destroy_response(response);
    return result;
}

static void forget(void *opaque, struct MHD_Connection *connection, void **state,
                   enum MHD_RequestTerminationCode code)
{
    struct request *request = *state;
    (void)opaque;
    (void)connection;
    (void)code;
    if (request != NULL) {
        buffer_finish(&request->body);
        free(request);
    }
}

static void set_up(void)
{
    static const char *usual[] = {"url", url, NULL};
    const struct sockaddr_in loopback = {.sin_family = AF_INET,
                                         .sin_addr = {htonl(INADDR_LOOPBACK)}};
    daemon_thread =
        MHD_start_daemon(MHD_USE_INTERNAL_POLLING_THREAD, 0, NULL, NULL, take, NULL,
                         MHD_OPTION_NOTIFY_COMPLETED, forget, NULL, MHD_OPTION_URI_LOG_CALLBACK,
                         begin_request, NULL, MHD_OPTION_SOCK_ADDR, &loopback, MHD_OPTION_END);
    cr_assert_not_null(daemon_thread);
    const union MHD_DaemonInfo *info =
        MHD_get_daemon_info(daemon_thread, MHD_DAEMON_INFO_BIND_PORT);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/in", info->port);
    trial.usual = usual;
}

static void clean_up(void)
{
    trial_close(&trial);
    MHD_stop_daemon(daemon_thread);
    buffer_finish(&got);
    buffer_finish(&targets);
}
TestSuite(http, .init = set_up, .fini = clean_up);

static void open_it(const char *const *params)
{
    cr_assert_eq(trial_open(&trial, params), STATUS_OK, "%s", trial.error.text);
}

static void write_three(enum status expected)
{
    trial_add(&trial, "a", "{\"n\":1}");
    trial_add(&trial, "b", NULL);
    trial_add(&trial, "c", "{\"n\":3}");
    cr_assert_eq(trial_write(&trial), expected, "%s", trial.error.text);
}

static const char *below(const char *rest)
{
    static char longer[200];
    (void)snprintf(longer, sizeof longer, "%s%s", url, rest);
    return longer;
}

/* ---- Requests ---- */

Test(http, posts_each_value_in_order_with_a_key_that_tells_it_when_it_comes_again)
{
    open_it(NULL);
    write_three(STATUS_OK);
    cr_assert_str_eq(buffer_text(&got),
                     "POST /in application/json - orders-3-0-e10e54e403395e00={\"n\":1}\n"
                     "POST /in application/json - orders-3-1-ebf5edda9b59d7ed=\n"
                     "POST /in application/json - orders-3-2-fee3904df0580c40={\"n\":3}\n");
}

Test(http, sends_the_password_as_a_bearer_token_and_the_headers_that_were_given)
{
    open_it(PARAMS("password", "hunter2", "headers", "X-A: b,content-type: text/plain"));
    trial_add(&trial, "a", "1");
    trial_expect_written(&trial);
    cr_assert_str_eq(buffer_text(&got),
                     "POST /in text/plain Bearer hunter2 orders-3-0-86aa7f3ffe28dc36=1\n");
}

Test(http, takes_another_method_but_still_deletes)
{
    open_it(PARAMS("method", "PUT", "tombstones", "delete", "url", below("/:key")));
    write_three(STATUS_OK);
    const char *text = buffer_text(&got);
    cr_assert(strncmp(text, "PUT /in/a application/json ", 27) == 0, "%s", text);
    cr_assert(strstr(text, "\nDELETE /in/b ") && strstr(text, "\nPUT /in/c "), "%s", text);
    cr_assert_not_null(strstr(text, "={\"n\":3}\n"), "%s", text);
}

Test(http, sends_the_password_with_a_user_or_in_the_header_that_was_named)
{
    static const char *const cases[][3] = {
        {"user", "ann", " Basic YW5uOmh1bnRlcjI= "},
        {"secret_header", "Authorization: ApiKey", " ApiKey hunter2 "},
        {"secret_header", "X-A:", " application/json - "}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct trial other = {.usual = trial.usual};
        cr_assert_eq(trial_open(&other, PARAMS("password", "hunter2", cases[i][0], cases[i][1])),
                     STATUS_OK);
        trial_add(&other, "a", "1");
        trial_expect_written(&other);
        trial_close(&other);
        cr_expect_not_null(strstr(buffer_text(&got), cases[i][2]), "%s", buffer_text(&got));
    }
    cr_assert_str_eq(buffer_text(&targets), "/in [-]\n/in [-]\n/in [hunter2]\n");
}

Test(http, refuses_what_cannot_be_meant)
{
    trial_expect_refused(&trial, PARAMS("secret_header", "X-Key", "password", "hunter2"), "colon");
    trial_expect_refused(&trial, PARAMS("secret_header", "X-Key:"), "needs \"password\"");
    trial_expect_refused(&trial, PARAMS("ca", "ca.pem"), "\"ca\" needs https://");
    trial_expect_refused(&trial, PARAMS("url", "https://localhost", "ca", "none.pem"),
                         "./none.pem");
    trial_expect_refused(&trial, PARAMS("url", "https://localhost", "key", "."), "need each other");
    static const char unsafe[] = "\"password\" would go over the network unencrypted";
    trial_expect_refused(&trial, PARAMS("url", "ftp://a"), "\"url\": expected one that begins");
    trial_expect_refused(&trial, PARAMS("headers", "X"), "expected \"Name: value\", found \"X\"");
    trial_expect_refused(&trial, PARAMS("url", "http://a", "password", "hunter2"), unsafe);
    trial_expect_refused(&trial, PARAMS("url", "http://localhost.a", "password", "hunter2"),
                         unsafe);
    trial_expect_refused(&trial, PARAMS("url", "http://127.invalid", "password", "hunter2"),
                         unsafe);
    trial_expect_refused(&trial, PARAMS("url", "http://127.0.0.1@a.invalid", "password", "hunter2"),
                         unsafe);
    trial_expect_refused(
        &trial, PARAMS("url", "http://localhost:1@a.invalid", "password", "hunter2"), unsafe);
    trial_expect_refused(&trial, PARAMS("headers", "X-A: 1\r\nX-B: 2"), "X-A holds a line break");
    trial_expect_refused(&trial, PARAMS("password", "hunter2\nX-B: 2"), "holds a line break");
    trial_expect_refused(&trial, PARAMS("url", "https://:key.invalid/"),
                         "in the path and the query only");
    trial_expect_refused(&trial, PARAMS("tombstones", "delete"), "must say what is deleted");
    trial_expect_refused(&trial, PARAMS("headers", "X-A: :value.unit-price"), "double quotes");
    trial_expect_refused(&trial, PARAMS("rejected", "4xx"), "expected a status");
    open_it(PARAMS("url", "http://[::1]:1", "password", "hunter2"));
}

/* The test's server is the proxy too. A request for a proxy has the whole address as its target. */
Test(http, keeps_a_token_in_plain_text_away_from_the_proxy)
{
    (void)setenv("http_proxy", url, 1);
    (void)unsetenv("no_proxy");
    (void)unsetenv("NO_PROXY");
    open_it(PARAMS("password", "hunter2"));
    trial_add(&trial, "a", "1");
    trial_expect_written(&trial);
    cr_assert_str_eq(buffer_text(&targets), "/in [-]\n");
}

/* ---- Parameters ---- */

Test(http, encodes_parameters_so_that_they_stay_text)
{
    open_it(PARAMS("url", below("/:key/a:other?n=:value.n&at=:partition-:offset"), "headers",
                   "X-A: :value.s"));
    trial_add(&trial, "a/../b?c#d %\xc3\xa4",
              "{\"n\":1234567890123456789,\"s\":\" a b\\r\\nX-B: \\u0000%\"}");
    trial_add(&trial, "...", "{\"n\":\"a&b=c\"}");
    trial_add(&trial, "c", "{\"n\":\"\",\"s\":\"\"}");
    trial_expect_written(&trial);
    cr_assert_str_eq(buffer_text(&targets),
                     "/in/a%2F..%2Fb%3Fc%23d%20%25%C3%A4/a:other?n=1234567890123456789&at=3-0 "
                     "[%20a b%0D%0AX-B: %00%25]\n"
                     "/in/.../a:other?n=a%26b%3Dc&at=3-1 [-]\n"
                     "/in/c/a:other?n=&at=3-2 []\n");
}

Test(http, refuses_a_misspelled_parameter)
{
    static const char *const cases[][2] = {{"/{key}", "is written :key"},
                                           {"/{{id}}", "is written :value.id"},
                                           {"/a?n={value.n}", "is written :value.n"},
                                           {"/user:key", "as in -:key"},
                                           {"/:id", "is written :value.id"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        trial_expect_refused(&trial, PARAMS("url", below(cases[i][0])), cases[i][1]);
    }
    open_it(PARAMS("url", below("/things:create?query={me}")));
}

Test(http, a_record_that_would_lead_to_another_address_is_bad)
{
    static const char *const values[] = {
        "{\"id\":\"..\"}", "{\"id\":\".\"}", "{\"id\":\"\"}", "{}", "no JSON", NULL};
    open_it(PARAMS("url", below("/:value.id/x")));
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        trial_add(&trial, "a", values[i]);
        cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD, "%zu", i);
    }
    trial_expect_text(&trial, "\"tombstones\"");
    cr_assert_eq(answered, 0);
}

Test(http, an_idempotency_key_of_the_user_replaces_its_own)
{
    open_it(PARAMS("headers", "idempotency-key: :value.id"));
    trial_add(&trial, "a", "{\"id\":7}");
    trial_expect_written(&trial);
    cr_assert_str_eq(buffer_text(&got), "POST /in application/json - 7={\"id\":7}\n");
}

Test(http, deletes_for_a_tombstone_also_what_is_gone)
{
    answers[1] = 404;
    open_it(PARAMS("url", below("/:key"), "tombstones", "delete"));
    write_three(STATUS_OK);
    cr_assert_not_null(strstr(buffer_text(&got), "\nDELETE /in/b "), "%s", buffer_text(&got));
    cr_assert_not_null(strstr(buffer_text(&got), "\nPOST /in/c "), "%s", buffer_text(&got));
}

Test(http, skips_tombstones)
{
    open_it(PARAMS("url", below("/:value.n"), "tombstones", "skip"));
    write_three(STATUS_OK);
    cr_assert_str_eq(buffer_text(&targets), "/in/1 [-]\n/in/3 [-]\n");
}

/* ---- Answers ---- */

Test(http, tells_which_record_is_bad)
{
    answers[1] = 422;
    open_it(NULL);
    write_three(STATUS_BAD_RECORD);
    cr_assert_eq(trial.bad, 1);
    trial_expect_text(&trial, "HTTP status 422: no account 7");
    cr_assert_eq(answered, 2); /* the third one was not sent */
}

Test(http, tries_again_when_the_other_side_asks_for_it)
{
    static const unsigned later[] = {408, 425, 429, 500, 503, 307};
    open_it(NULL);
    for (size_t i = 0; i < sizeof later / sizeof *later; i++) {
        answered = 0;
        answers[2] = later[i];
        write_three(STATUS_RETRY);
        cr_assert_eq(trial.bad, 2, "%u", later[i]);
    }
}

Test(http, stops_at_a_fault_of_the_caller_or_the_address)
{
    static const unsigned lasting[] = {401, 403, 404, 405, 407, 414, 415, 501, 301, 302, 303, 308};
    open_it(NULL);
    for (size_t i = 0; i < sizeof lasting / sizeof *lasting; i++) {
        answered = 0;
        answers[2] = lasting[i];
        write_three(STATUS_FATAL);
        cr_assert_eq(trial.bad, 2, "%u", lasting[i]);
    }
    trial_expect_text(&trial, "offset 2: http: HTTP status 308 to http://127.0.0.1:");
    trial_expect_text(&trial, "/moved (correct \"url\"");
}

Test(http, keeps_passwords_out_of_its_messages)
{
    char with_user[100];
    (void)snprintf(with_user, sizeof with_user, "http://ann:hunter2@%s", url + strlen("http://"));
    trial_expect_refused(&trial, PARAMS("headers", "X-Token hunter2"), "found \"X-Token ...\"");
    trial_expect_refused(&trial, PARAMS("url", with_user), "holds a user or a password");
    trial_expect_refused(&trial,
                         PARAMS("url", "http://a.invalid", "headers", "authorization: hunter2"),
                         "Authorization would go over the network unencrypted");
}

Test(http, takes_the_meaning_of_a_status_from_the_user)
{
    answers[0] = 303;
    answers[1] = 404;
    open_it(PARAMS("accepted", "409,303", "rejected", "404"));
    write_three(STATUS_BAD_RECORD);
    cr_assert_eq(trial.bad, 1);
}

Test(http, a_record_is_bad_when_it_has_had_its_retries_after_server_errors)
{
    static const unsigned statuses[] = {500, 503, 500, 500};
    memcpy(answers, statuses, sizeof statuses);
    answers[4] = 500;
    open_it(PARAMS("retries", "2"));
    for (int i = 0; i < 4; i++) { /* 503 speaks of the service, and does not count. */
        write_three(i < 3 ? STATUS_RETRY : STATUS_BAD_RECORD);
    }
    trial.at.offset++;
    write_three(STATUS_RETRY);
}

Test(http, hands_retry_after_to_the_host)
{
    answers[0] = 429;
    answers[1] = answers[2] = 503;
    open_it(NULL);
    retry_after = "3";
    write_three(STATUS_RETRY);
    cr_assert_eq(trial.retry_after_ms, 3000);
    retry_after = "Thu, 01 Jan 2015 00:00:00 GMT";
    write_three(STATUS_RETRY);
    cr_assert_eq(trial.retry_after_ms, 0);
    retry_after = "Fri, 01 Jan 2100 00:00:00 GMT";
    write_three(STATUS_RETRY);
    cr_assert_gt(trial.retry_after_ms, 0);
}

Test(http, gives_up_in_time_and_tells_how_far_it_came)
{
    trial.timeout_ms = 200;
    open_it(NULL);
    trial_add(&trial, "a", "1");
    trial_expect_written(&trial);
    atomic_store(&held, true);
    write_three(STATUS_RETRY);
    atomic_store(&held, false);
    cr_assert_eq(trial.bad, 0);
}

Test(http, tries_again_when_nobody_is_there)
{
    open_it(PARAMS("url", "http://127.0.0.1:1/"));
    write_three(STATUS_RETRY);
    cr_assert_eq(trial.bad, 0);
}
