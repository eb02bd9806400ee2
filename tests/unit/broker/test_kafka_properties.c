/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/broker.h"
#include "broker/kafka/handle.h"

#include <criterion/criterion.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static void refuses(const char *name, const char *word)
{
    const char *reason = kafka_property_refusal("properties", name);
    cr_assert_not_null(reason, "%s is allowed", name);
    cr_assert(strstr(reason, word) != NULL, "%s: \"%s\" lacks \"%s\"", name, reason, word);
}

Test(kafka_properties, what_connects_and_secures_is_allowed_for_all_handles_together)
{
    const char *const names[] = {"bootstrap.servers", "security.protocol", "sasl.mechanism",
                                 "sasl.password",     "ssl.ca.location",   "client.id"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        cr_assert_null(kafka_property_refusal("properties", names[i]), "%s", names[i]);
        const char *reason = kafka_property_refusal("consumer", names[i]);
        cr_assert_not_null(reason, "%s", names[i]);
        cr_assert(strstr(reason, "broker.properties") != NULL, "%s", reason);
    }
}

Test(kafka_properties, what_tunes_is_allowed_where_it_has_an_effect)
{
    cr_assert_null(kafka_property_refusal("producer", "linger.ms"));
    cr_assert_null(kafka_property_refusal("producer", "compression.type"));
    cr_assert_null(kafka_property_refusal("properties", "linger.ms"));
    cr_assert_null(kafka_property_refusal("consumer", "fetch.wait.max.ms"));
    cr_assert_null(kafka_property_refusal("consumer", "socket.timeout.ms"));
    const char *reason = kafka_property_refusal("consumer", "linger.ms");
    cr_assert(reason != NULL && strstr(reason, "broker.producer") != NULL, "%s", reason);
    reason = kafka_property_refusal("producer", "fetch.min.bytes");
    cr_assert(reason != NULL && strstr(reason, "broker.consumer") != NULL, "%s", reason);
}

Test(kafka_properties, what_decides_exactly_once_is_refused)
{
    const char *const names[] = {"enable.auto.commit",
                                 "isolation.level",
                                 "enable.idempotence",
                                 "acks",
                                 "retries",
                                 "enable.auto.offset.store",
                                 "max.in.flight.requests.per.connection",
                                 "auto.commit.interval.ms",
                                 "request.required.acks"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        refuses(names[i], "decides exactly-once");
    }
}

Test(kafka_properties, what_has_a_key_of_its_own_names_it)
{
    refuses("group.id", "\"application\"");
    refuses("group.instance.id", "\"instance\"");
    refuses("transactional.id", "\"application\"");
    refuses("session.timeout.ms", "\"broker.session_timeout\"");
    refuses("transaction.timeout.ms", "\"broker.transaction_timeout\"");
    refuses("max.poll.interval.ms", "\"callback_timeout\"");
    refuses("queued.max.messages.kbytes", "\"broker.prefetch\"");
    refuses("auto.offset.reset", "\"sources.NAME.start\"");
    refuses("partitioner", "\"sinks.NAME.partitioner\"");
}

Test(kafka_properties, what_loads_or_runs_code_or_trusts_anybody_is_refused)
{
    refuses("plugin.library.paths", "load code");
    refuses("ssl.engine.location", "load code");
    refuses("ssl.engine.id", "load code");
    refuses("ssl.providers", "load code");
    refuses("sasl.kerberos.kinit.cmd", "shell");
    refuses("enable.ssl.certificate.verification", "always verified");
    refuses("ssl.endpoint.identification.algorithm", "always verified");
}

Test(kafka_properties, what_nobody_thought_about_is_refused)
{
    refuses("some.new.property", "docs/operate/kafka.md");
    refuses("Linger.ms", "docs/operate/kafka.md"); /* names are exact */
    refuses("Enable.Auto.Commit", "decides exactly-once");
    refuses("test.mock.num.brokers", "tests");
    refuses("error_cb", "callback");
}

/* ---- What this librdkafka can do ---- */

static struct error error;

static struct broker_settings settings_with(const struct broker_property *properties, size_t count)
{
    return (struct broker_settings){.connect_timeout_ms = 1500,
                                    .session_timeout_ms = 6000,
                                    .transaction_timeout_ms = 10000,
                                    .callback_timeout_ms = 60000,
                                    .common = properties,
                                    .common_count = count};
}

/* "" if it is accepted. */
static const char *checked(const char *mechanism, const char *name, const char *value,
                           const char *token_file)
{
    const struct broker_property properties[] = {{"bootstrap.servers", "127.0.0.1:1"},
                                                 {"security.protocol", "SASL_SSL"},
                                                 {"sasl.mechanism", mechanism},
                                                 {name, value}};
    struct broker_settings settings = settings_with(properties, name == NULL ? 3 : 4);
    settings.token_file = token_file;
    enum status status = broker_kafka_check(&settings, &error);
    cr_assert(status == STATUS_OK || status == STATUS_BAD_CONFIG);
    return status == STATUS_OK ? "" : error.text;
}

Test(kafka_properties, what_librdkafka_cannot_do_is_refused_without_a_connection)
{
    cr_expect_str_eq(checked("PLAIN", NULL, NULL, NULL), "");
    cr_expect_str_eq(checked("OAUTHBEARER", "sasl.oauthbearer.extensions", "a=b", "absent"), "");
    cr_expect_not_null(strstr(checked("AWS_MSK_IAM", NULL, NULL, NULL), "OAUTHBEARER"));
    cr_expect_not_null(strstr(checked("OAUTHBEARER", NULL, NULL, NULL), "broker.token_command"));
    cr_expect_not_null(strstr(checked("PLAIN", NULL, NULL, "token"), "sasl.mechanism=OAUTHBEARER"));
    cr_expect_not_null(strstr(checked("PLAIN", "compression.type", "zip", NULL), "zip"));
    cr_expect_not_null(strstr(checked("PLAIN", "linger.ms", "10000", NULL), "transaction_timeout"));
    const char *oidc = checked("OAUTHBEARER", "sasl.oauthbearer.method", "oidc", NULL);
    cr_expect_eq(strstr(oidc, "broker.token_command") == NULL, kafka_has_feature("oidc"), "%s",
                 oidc);
}

/* ---- Connecting ---- */

static void *close_each_connection(void *opaque)
{
    for (int client; (client = accept(*(int *)opaque, NULL, NULL)) >= 0;) {
        char hello[4096];
        cr_assert_geq(read(client, hello, sizeof hello), 0);
        (void)close(client);
    }
    return NULL;
}

/* Opens a broker behind a port forwarder that closes each connection. */
static void open_starting(const char *protocol, const char *token_command, int64_t timeout_ms)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert(bind(listener, (struct sockaddr *)&address, size) == 0 && listen(listener, 16) == 0);
    cr_assert_eq(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, close_each_connection, &listener), 0);
    char servers[32];
    (void)snprintf(servers, sizeof servers, "127.0.0.1:%d", ntohs(address.sin_port));
    const struct broker_property properties[] = {{"bootstrap.servers", servers},
                                                 {"security.protocol", protocol},
                                                 {"sasl.mechanism", "OAUTHBEARER"}};
    const char *const command[] = {"/bin/sh", "-c", token_command, NULL};
    struct broker_settings settings = settings_with(properties, 3);
    settings.connect_timeout_ms = timeout_ms;
    settings.token_command = token_command == NULL ? NULL : command;
    struct broker *broker = NULL;
    cr_assert_eq(broker_kafka_open(&settings, &broker, &error), STATUS_FATAL);
    cr_assert(shutdown(listener, SHUT_RDWR) == 0 && pthread_join(thread, NULL) == 0);
    (void)close(listener);
}

Test(kafka_properties, a_tls_broker_that_is_starting_is_waited_for)
{
    open_starting("SSL", NULL, 1500);
    cr_assert_eq(error.code, ERROR_NO_BROKER, "%s", error.text);
}

Test(kafka_properties, a_command_without_a_usable_leat_sql_is_named_but_not_its_output)
{
    static const char *const cases[][2] = {
        {"echo canary; exit 3", "exit code 3"},
        {"kill -TERM $$", "signal 15"},
        {"true", "found nothing"},
        {"echo Bearer canary", "without spaces"},
        {"yes canary", "64 KiB"},
        {"echo '{\"error\": \"canary\"}'", "access_token"},
        {"echo '{\"access_token\": \"canary\", \"expires_in\": 0}'", "expired"},
        {"echo canary.eyJleHAiOjEwMDB9.", "expired"}, /* {"exp":1000} */
        {"echo ' canary '", "no broker answers"},
        {"echo '{\"access_token\": \"canary\", \"expires_in\": 1e300}'", "no broker answers"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        open_starting("SASL_PLAINTEXT", cases[i][0], 1);
        cr_expect_not_null(strstr(error.text, cases[i][1]), "%s: %s", cases[i][0], error.text);
        cr_expect_null(strstr(error.text, "canary"), "%s", error.text);
    }
}
