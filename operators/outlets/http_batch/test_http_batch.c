/* SPDX-License-Identifier: Apache-2.0 */
/* The promises of a sink plugin, against a service that drops the ids that it knows, and mistakes
   in the parameters. test_job.py has the requests and the answers. */
#include "outlets/testing_trial.h"

#include "base/bytes.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <microhttpd.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct buffer ids, lines;
static bool drops_known_ids, loses_answer;

/* Returns the status, or 0 to hang up. */
static unsigned store(const char *id, const char *body)
{
    if (strstr(body, "\"bad\"") != NULL) {
        return 400;
    }
    char *marked = memory_format("<%s>", id);
    pthread_mutex_lock(&lock);
    if (!drops_known_ids || strstr(buffer_text(&ids), marked) == NULL) {
        buffer_append_text(&ids, marked);
        buffer_append_text(&lines, body);
    }
    bool lost = loses_answer;
    loses_answer = false;
    pthread_mutex_unlock(&lock);
    free(marked);
    return lost ? 0 : 200;
}

static enum MHD_Result take(void *opaque, struct MHD_Connection *connection, const char *path,
                            const char *method, const char *version, const char *data, size_t *size,
                            void **state)
{
    (void)opaque, (void)path, (void)method, (void)version;
    struct buffer *body = *state;
    if (body == NULL) {
        *state = memory_allocate(sizeof *body);
        return MHD_YES;
    }
    if (*size > 0) {
        buffer_append(body, data, *size);
        *size = 0;
        return MHD_YES;
    }
    const char *id = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Idempotency-Key");
    unsigned status = store(id, buffer_text(body));
    buffer_finish(body);
    free(body);
    if (status == 0) {
        return MHD_NO;
    }
    struct MHD_Response *response =
        MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT);
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

static void read_rows(void *opaque, leat_rows *rows)
{
    (void)opaque;
    pthread_mutex_lock(&lock);
    const char *text = buffer_text(&lines);
    const char *end = text + lines.size;
    for (const char *at = text; at < end;) {
        const char *next = memchr(at, '\n', (size_t)(end - at));
        leat_rows_add(rows, (leat_bytes){0}, (leat_bytes){at, (size_t)(next - at)});
        at = next + 1;
    }
    pthread_mutex_unlock(&lock);
}

static void cut(void *opaque)
{
    (void)opaque;
    pthread_mutex_lock(&lock);
    loses_answer = true;
    pthread_mutex_unlock(&lock);
}

static bool prove(const char *bad_value, char *why, size_t size)
{
    const struct sockaddr_in loopback = {.sin_family = AF_INET,
                                         .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct MHD_Daemon *server =
        MHD_start_daemon(MHD_USE_INTERNAL_POLLING_THREAD, 0, NULL, NULL, take, NULL,
                         MHD_OPTION_SOCK_ADDR, &loopback, MHD_OPTION_END);
    cr_assert_not_null(server);
    char url[64];
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/in",
                   MHD_get_daemon_info(server, MHD_DAEMON_INFO_BIND_PORT)->port);
    const leat_record bad = {.key = {"a", 1}, .value = {bad_value, strlen(bad_value)}};
    const leat_outlet_trial trial = {.outlet = leat_outlet_entry(),
                                     .params = PARAMS("url", url),
                                     .read = read_rows,
                                     .cut = cut,
                                     .bad = &bad,
                                     .values_only = true};
    bool kept = leat_outlet_prove(&trial, why, size);
    MHD_stop_daemon(server);
    buffer_finish(&ids);
    buffer_finish(&lines);
    return kept;
}

Test(http_batch, keeps_the_promises_when_the_service_rejects_a_record)
{
    char why[600];
    drops_known_ids = true;
    cr_assert(prove("\"bad\"", why, sizeof why), "%s", why);
}

Test(http_batch, keeps_the_promises_with_a_value_that_is_no_json)
{
    char why[600];
    drops_known_ids = true;
    cr_assert(prove("1\n2", why, sizeof why), "%s", why);
}

Test(http_batch, the_proof_notices_a_service_that_takes_repetitions)
{
    char why[600];
    cr_assert_not(prove("\"bad\"", why, sizeof why));
    cr_assert_not_null(
        strstr(why, "a batch that is repeated changes nothing: the destination holds"), "%s", why);
}

Test(http_batch, refuses_what_cannot_work)
{
    struct trial trial = {.usual = PARAMS("url", "https://example.org/in")};
    trial_expect_refused(&trial, PARAMS("url", "https://example.org/:key/in"),
                         "\"url\" has :key, but");
    trial_expect_refused(&trial, PARAMS("headers", "X-Id: :value.id"),
                         "\"headers\" has :value.id, but");
    trial_expect_refused(&trial, PARAMS("url", "https://ann:secret@example.org/in"),
                         "holds a user or a password");
}
