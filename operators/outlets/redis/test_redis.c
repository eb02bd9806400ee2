/* SPDX-License-Identifier: Apache-2.0 */
#include "base/bytes.h"
#include "base/clock.h"
#include "outlets/testing_trial.h"
#include "tests/unit/support/time_bound.h"

#include <criterion/criterion.h>
#include <hiredis/hiredis.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define PASSWORD "leat-secret"
enum { PORT = LEAT_DATABASES_PORT + 2 };

static redisContext *server; /* of the test itself */
static char connection[100];
static const char *const usual[] = {"connection", connection, "password", PASSWORD, NULL};

/* Runs a command; returns its answer as text, with a space between two elements. */
static char *ask(const char *format, ...)
{
    static char answer[4096];
    va_list arguments;
    va_start(arguments, format);
    redisReply *reply = redisvCommand(server, format, arguments);
    va_end(arguments);
    cr_assert_not_null(reply, "%s", server->errstr);
    cr_assert_neq(reply->type, REDIS_REPLY_ERROR, "%s: %s", format, reply->str);
    if (reply->type == REDIS_REPLY_INTEGER) {
        (void)snprintf(answer, sizeof answer, "%lld", reply->integer);
    } else {
        (void)snprintf(answer, sizeof answer, "%s", reply->str == NULL ? "" : reply->str);
    }
    for (size_t i = 0; i < reply->elements; i++) {
        const char *text = reply->element[i]->str;
        size_t used = strlen(answer);
        (void)snprintf(answer + used, sizeof answer - used, "%s%s", i == 0 ? "" : " ",
                       text == NULL ? "null" : text);
    }
    freeReplyObject(reply);
    return answer;
}

static void set_up(void)
{
    server = redisConnect("127.0.0.1", PORT);
    cr_assert(server != NULL && server->err == 0, "ctest starts the server");
    (void)ask("AUTH leat %s", PASSWORD);
}

/* Each test has a database of its own. */
static void use(int database)
{
    (void)snprintf(connection, sizeof connection, "redis://leat@127.0.0.1:%d/%d", PORT, database);
    (void)ask("SELECT %d", database);
    (void)ask("FLUSHDB");
}

static void clean_up(void)
{
    (void)ask("FLUSHDB");
    redisFree(server);
}

TestSuite(redis, .init = set_up, .fini = clean_up);
TestSuite(timed_redis, .init = set_up, .fini = clean_up);

/* ---- What all outlets promise ---- */

/* Rows are a list of keys and values in turn, or a hash. */
static void read_rows(void *opaque, leat_rows *rows)
{
    redisReply *reply = redisCommand(server, opaque);
    cr_assert(reply != NULL && reply->type == REDIS_REPLY_ARRAY);
    for (size_t i = 0; i + 1 < reply->elements; i += 2) {
        const redisReply *value = reply->element[i + 1];
        bool null = strcmp(value->str, "null") == 0;
        leat_rows_add(rows, (leat_bytes){reply->element[i]->str, reply->element[i]->len},
                      (leat_bytes){null ? NULL : value->str, null ? 0 : value->len});
    }
    freeReplyObject(reply);
}

/* Ends all other connections to this database. */
static void cut(void *opaque)
{
    char wanted[20];
    const char *place = strrchr(connection, '/');
    (void)opaque;
    (void)snprintf(wanted, sizeof wanted, " db=%s ", place + 1);
    char *list = strdup(ask("CLIENT LIST"));
    char *rest = NULL;
    long long self = strtoll(ask("CLIENT ID"), NULL, 10);
    for (char *line = strtok_r(list, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        long long id = strtoll(line + strlen("id="), NULL, 10);
        if (strstr(line, wanted) != NULL && id != self) {
            freeReplyObject(redisCommand(server, "CLIENT KILL ID %lld", id));
        }
    }
    free(list);
}

static void expect_kept(const char *write, const char *query, bool keyed)
{
    const leat_record bad = {.key = {"a", 1}, .value = {"1000000", 7}};
    char text[600];
    const leat_outlet_trial trial = {
        .outlet = leat_outlet_entry(),
        .params = PARAMS("connection", connection, "password", PASSWORD, "write", write),
        .read = read_rows,
        .cut = cut,
        .opaque = (void *)(uintptr_t)query,
        .bad = &bad,
        .keyed = keyed,
    };
    cr_assert(leat_outlet_prove(&trial, text, sizeof text), "%s", text);
}

Test(redis, keeps_the_promises_of_an_outlet_with_rows_that_are_added)
{
    use(1);
    expect_kept("if value and tonumber(value) >= 1000000 then error('too large') end\n"
                "redis.call('RPUSH', 'rows', key, value or 'null')",
                "LRANGE rows 0 -1", false);
}

Test(redis, keeps_the_promises_of_an_outlet_with_rows_that_are_replaced_and_deleted)
{
    use(2);
    expect_kept("if not value then return redis.call('HDEL', 'rows', key) end\n"
                "if tonumber(value) >= 1000000 then error('too large') end\n"
                "redis.call('HSET', 'rows', key, value)",
                "HGETALL rows", true);
}

/* ---- Values ---- */

Test(redis, the_script_gets_key_value_timestamp_and_offset)
{
    struct trial trial = {.usual = usual};
    use(3);
    trial_start(&trial,
                PARAMS("write", "redis.call('RPUSH', 'rows', key or 'none', value and "
                                "cjson.decode(value).n or 'none', timestamp, offset) -- end"));
    trial_add(&trial, "a\xff", "{\"n\":\"x y\"}");
    trial_add(&trial, "", NULL);
    trial.records[1].key.data = NULL;
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("LRANGE rows 0 -1"),
                     "a\xff x y 1700000000123 0 none none 1700000000123 1");
    cr_assert_str_eq(ask("HGETALL leat:test:accounts:orders:3"), "next_offset 2 last_hash 14");
    trial_close(&trial);
}

Test(redis, parameters_are_exact_texts_and_the_colons_of_lua_stay)
{
    struct trial trial = {.usual = usual};
    use(14);
    trial_start(
        &trial,
        PARAMS("write",
               "local o = {key = function(self, text) return text end} -- don't :take\n"
               "--[==[ ]] :this ]==] redis.call('RPUSH', 'a:key', :value.id, :value.\"a b\"[1],\n"
               ":value.none or \"\\\":value\", :key:upper()..:offset, o:key [[:key]], "
               "o:key(:value.o))"));
    trial_add(&trial, "k", "{\"id\":1234567890123456789,\"a b\":[0,19.990],\"o\":{\"x\":true}}");
    trial_add(&trial, "k", "no JSON");
    trial_add(&trial, "k", "{}");
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD, "%s", trial.error.text);
    cr_assert_eq(trial.bad, 1, "%s", trial.error.text);
    cr_assert_eq(trial_stored(&trial), 1);
    cr_assert_str_eq(ask("LRANGE a:key 0 -1"),
                     "1234567890123456789 19.990 \":value K0 :key {\"x\":true}");
    trial_close(&trial);
    trial_expect_refused(&trial, PARAMS("write", "return :valeu.id"), "did you mean :value");
}

/* The script that stands in a page of the manual between two texts. Free it. */
static char *script_of(const char *page, const char *begin, const char *end)
{
    static char text[64 * 1024];
    FILE *file = fopen(page, "r");
    cr_assert_not_null(file, "%s", page);
    text[fread(text, 1, sizeof text - 1, file)] = 0;
    (void)fclose(file);
    const char *at = strstr(text, begin);
    cr_assert_not_null(at, "%s", page);
    at += strlen(begin);
    return strndup(at, (size_t)(strstr(at, end) - at));
}

Test(redis, the_examples_of_the_manual_keep_every_digit_and_every_payment)
{
    struct trial trial = {.usual = usual};
    use(15);
    char *script =
        script_of(LEAT_SOURCE_DIR "/docs/reference/database-sinks.md", "```lua\n", "```");
    trial_start(&trial, PARAMS("write", script));
    trial_add(&trial, "ann", "{\"id\":1234567890123456001,\"amount\":5}");
    trial_add(&trial, "ann", "{\"id\":1234567890123456002,\"amount\":5}");
    trial_add(&trial, "ann", "{\"id\":1234567890123456001,\"amount\":5}");
    trial_expect_written(&trial);
    for (int run = 0; run < 2;
         run++) { /* A restart must not take a failed payment for a known one. */
        trial_add(&trial, "ann", "{\"id\":\"p2\",\"amount\":2.5}");
        cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD);
    }
    trial_add(&trial, "ann", "{\"amount\":1}");
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD);
    cr_assert_str_eq(ask("HGET balances ann"), "10");
    trial_close(&trial);
    free(script);

    script =
        script_of(LEAT_SOURCE_DIR "/operators/outlets/redis/README.md", "\"write\": [\"", "\"]");
    for (char *at = script;
         (at = strchr(at, '"')) != NULL;) { /* The items of the list become lines. */
        memset(at, ' ', at[1] == ',' ? 2 : 1);
    }
    trial = (struct trial){.usual = usual, .sink = "other"};
    trial_start(&trial, PARAMS("write", script));
    trial_add(&trial, "a", "{\"balance\":19.99}");
    trial_add(&trial, "b", "{\"balance\":1234567890123456789}");
    trial_add(&trial, "c", "{\"balance\":1}");
    trial_add(&trial, "c", NULL);
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("HMGET accounts a b c"), "19.99 1234567890123456789 null");
    trial_close(&trial);
    free(script);
}

/* ---- Bad records and troubles ---- */

Test(redis, those_before_a_bad_record_are_written_and_the_position_says_so)
{
    struct trial trial = {.usual = usual};
    use(4);
    trial_start(&trial, PARAMS("write", "redis.call('INCRBY', key, value)"));
    trial_add(&trial, "a", "1");
    trial_add(&trial, "b", "2");
    trial_add(&trial, "a", "x");
    trial_add(&trial, "a", "4");
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD, "%s", trial.error.text);
    trial_expect_text(&trial, "not an integer");
    cr_assert_eq(trial.bad, 2);
    cr_assert_eq(trial_stored(&trial), 2);
    cr_assert_str_eq(ask("MGET a b"), "1 2");
    cr_assert_str_eq(ask("HGET leat:test:accounts:orders:3 last_hash"), "0");
    trial_close(&trial);
}

enum { MANY = 2500, BAD = 2100 };

/* A batch that is several scripts, from 0 on. */
static enum status write_many(struct trial *trial, const char *bad, leat_batch *batch)
{
    leat_record *records = calloc(MANY, sizeof *records);
    for (int i = 0; i < MANY; i++) {
        records[i] = (leat_record){.key = {"a", 1},
                                   .value = {"1", 1},
                                   .topic = trial->at.topic,
                                   .partition = trial->at.partition,
                                   .offset = 2 * i};
    }
    records[BAD].value = (leat_bytes){bad, strlen(bad)};
    *batch = (leat_batch){.from = trial->at, .to = trial->at, .records = records, .count = MANY};
    batch->to.offset = 2 * MANY;
    batch->to.hash = 77;
    enum status status = outlet_write(trial->outlet, batch, &trial->error);
    free(records);
    return status;
}

Test(redis, a_large_batch_is_several_scripts_that_follow_one_another)
{
    struct trial trial = {.usual = usual};
    leat_batch batch;
    use(5);
    trial_start(&trial, PARAMS("write", "redis.call('INCRBY', key, value)"));
    cr_assert_eq(write_many(&trial, "x", &batch), STATUS_BAD_RECORD, "%s", trial.error.text);
    cr_assert_eq(batch.bad, BAD);
    cr_assert_eq(trial_stored(&trial), 2 * BAD - 1);
    cr_assert_str_eq(ask("GET a"), "2100");
    cr_assert_eq(write_many(&trial, "1", &batch), STATUS_ABORT, "the position is not 0 any more");
    cr_assert_str_eq(ask("GET a"), "2100");
    (void)ask("HSET leat:test:accounts:orders:3 next_offset 0 last_hash 0");
    cr_assert_eq(write_many(&trial, "1", &batch), STATUS_OK, "%s", trial.error.text);
    cr_assert_str_eq(ask("GET a"), "4600");
    cr_assert_str_eq(ask("HGETALL leat:test:accounts:orders:3"), "next_offset 5000 last_hash 77");
    trial_close(&trial);
}

Test(redis, a_trouble_in_the_middle_leaves_the_scripts_before_it)
{
    struct trial trial = {.usual = usual};
    leat_batch batch;
    use(6);
    trial_start(&trial, PARAMS("write", "if offset == 2000 then error('BUSY: a moment') end\n"
                                        "redis.call('INCR', key)"));
    cr_assert_eq(write_many(&trial, "1", &batch), STATUS_RETRY, "%s", trial.error.text);
    cr_assert_eq(trial_stored(&trial), 1999);
    cr_assert_str_eq(ask("GET a"), "1000");
    trial_close(&trial);
}

/* The position is gone as soon as the first script has ended. */
Test(redis, a_position_that_is_moved_between_two_scripts_ends_the_batch)
{
    struct trial trial = {.usual = usual};
    leat_batch batch;
    use(13);
    trial_start(&trial,
                PARAMS("write", "redis.call('INCR', key)\n"
                                "if offset == 0 then\n"
                                "  redis.call('PEXPIRE', 'leat:test:accounts:orders:3', 1)\n"
                                "  for i = 1, 1000000 do end\n"
                                "end"));
    cr_assert_eq(write_many(&trial, "1", &batch), STATUS_RETRY, "%s", trial.error.text);
    trial_expect_text(&trial, "another writer");
    cr_assert_str_eq(ask("GET a"), "1000");
    trial_close(&trial);
}

Test(redis, records_can_be_written_without_a_position)
{
    struct trial trial = {.usual = usual};
    use(7);
    cr_assert_eq(trial_open(&trial, PARAMS("write", "redis.call('INCRBY', key, value)")),
                 STATUS_OK);
    trial.at.offset = LEAT_NOT_KEPT;
    trial_add(&trial, "a", "5");
    leat_batch batch = {.from = trial.at, .to = trial.at, .records = trial.records, .count = 1};
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(outlet_write(trial.outlet, &batch, &trial.error), STATUS_OK);
    }
    cr_assert_str_eq(ask("GET a"), "10");
    cr_assert_str_eq(ask("KEYS leat:*"), "");
    trial_close(&trial);
}

Test(redis, a_script_that_the_server_has_forgotten_is_loaded_again)
{
    struct trial trial = {.usual = usual};
    use(8);
    trial_start(&trial, PARAMS("write", "redis.call('INCRBY', key, value)"));
    (void)ask("SCRIPT FLUSH");
    trial_add(&trial, "a", "5");
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("GET a"), "5");
    trial_close(&trial);
}

/* on_error must not leave records out because of these. */
Test(redis, what_is_no_fault_of_the_record_makes_none_bad)
{
    static const struct {
        const char *write;
        enum status status;
    } faults[] = {
        {"redis.call('NIX', key)", STATUS_FATAL},
        {"redis.call('SET', key)", STATUS_FATAL},
        {"redis.call('SET', key, valeu)", STATUS_FATAL},
        {"number = 1", STATUS_FATAL},
        {"redis.call('SET', key:uper(), value)", STATUS_FATAL},
        {"local absent = :header.none absent:upper()", STATUS_BAD_RECORD},
        {"cjson.decode('{}'):upper()", STATUS_BAD_RECORD},
        {"error({err = \"OOM command not allowed when used memory > 'maxmemory'.\"})",
         STATUS_RETRY},
        /* The words of Redis 6.2, of Redis 8 and of Valkey. */
        {"error({err = '@user_script: 1: The user executing the script can not'})", STATUS_FATAL},
        {"error({err = '@user_script: 1: Unknown Redis command called from Lua'})", STATUS_FATAL},
        {"error({err = '@user_script: 1: Wrong number of args calling Redis'})", STATUS_FATAL},
        {"error({err = '@user_script: 1: -OOM command not allowed'})", STATUS_RETRY},
        {"error({err = 'ERR ACL failure in script: No permissions to access'})", STATUS_FATAL},
        {"error({err = 'ERR Unknown command called from script'})", STATUS_FATAL},
        {"error({err = 'ERR This Valkey command is not allowed from script'})", STATUS_FATAL},
        {"error('unknown command ' .. value)", STATUS_BAD_RECORD},
        {"error({err = 'BUSYKEY Target key name already exists.'})", STATUS_BAD_RECORD},
        {"local handlers = {} handlers[value]()", STATUS_BAD_RECORD},
        {"redis.call('SET', key, value.a.b)", STATUS_BAD_RECORD},
        {"redis.call('SET', key, cjson.decode(value).n)", STATUS_BAD_RECORD},
    };
    use(9);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        struct trial trial = {.usual = usual};
        (void)ask("FLUSHDB");
        trial_start(&trial, PARAMS("write", faults[i].write));
        trial_add(&trial, "a", "x");
        cr_assert_eq(trial_write(&trial), faults[i].status, "%s: %s", faults[i].write,
                     trial.error.text);
        cr_assert_eq(trial_stored(&trial), 0);
        trial_close(&trial);
    }
}

Test(redis, mistakes_are_found_when_it_opens)
{
    const struct trial trial = {.usual = usual};
    char text[100];
    use(10);
    trial_expect_refused(&trial, PARAMS("write", "\n\nredis.call(]"), "user_script:3");
    trial_expect_refused(&trial, PARAMS("write", " "), "is empty");
    trial_expect_refused(&trial, PARAMS("write", "x()", "password", "wrong"), "WRONGPASS");
    trial_expect_refused(&trial, PARAMS("write", "x()", "connection", "redis://a:b@localhost"),
                         "it is not a secret");
    trial_expect_refused(&trial, PARAMS("write", "x()", "connection", "redis://db1.example:6379"),
                         "rediss://");
    trial_expect_refused(&trial, PARAMS("write", "x()", "connection", "localhost:6379"),
                         "redis://user@host:6379/0");
    trial_expect_refused(&trial, PARAMS("write", "x()", "connection", "redis://[::1]:x"),
                         "numbers");
    (void)snprintf(text, sizeof text, "redis://leat@127.0.0.1:%d/999", PORT);
    trial_expect_refused(&trial, PARAMS("write", "x()", "connection", text), "DB index");
}

Test(timed_redis, a_server_that_answers_nothing_is_given_up_in_time)
{
    struct trial trial = {.usual = usual, .timeout_ms = 500};
    use(11);
    trial_start(&trial, PARAMS("write", "redis.call('INCRBY', key, value)"));
    trial_add(&trial, "a", "5");
    (void)ask("CLIENT PAUSE 3000 WRITE");
    int64_t began_ms = clock_monotonic_ms(clock_system());
    cr_assert_eq(trial_write(&trial), STATUS_RETRY, "%s", trial.error.text);
    assert_faster_than(clock_monotonic_ms(clock_system()) - began_ms, 1500);
    trial_expect_text(&trial, "no answer within");
    (void)ask("CLIENT UNPAUSE");
    cr_assert_eq(trial_stored(&trial) * 5, strtoll(ask("GET a"), NULL, 10));
    trial_close(&trial);
}

Test(redis, tls_wants_a_certificate_that_is_trusted)
{
    struct trial trial = {.usual = usual};
    char text[100];
    use(12);
    (void)snprintf(text, sizeof text, "rediss://leat@127.0.0.1:%d/12", PORT + 1);
    const char *const *params =
        PARAMS("write", "redis.call('INCRBY', key, value)", "connection", text);
    cr_assert_eq(trial_open(&trial, params), STATUS_FATAL);
    trial_expect_text(&trial, "certificate");
    trial_close(&trial);
    (void)setenv("SSL_CERT_FILE", LEAT_DATABASES "/redis/certificate.pem", 1);
    trial_start(&trial, params);
    trial_add(&trial, "a", "5");
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("GET a"), "5");
    trial_close(&trial);
}

/* ---- Servers of a test's own: Debian's, or the program that LEAT_REDIS_SERVER names ---- */

static char folder[] = "/tmp/leat-redis-XXXXXX";
static const char *const open_to_all[] = {"connection", connection, NULL};
static struct {
    pid_t pid;
    char host[20];
    redisContext *client;
} own[2];
static size_t own_count;

/* Each server has a loopback address that follows from the pid of the test, so no two meet. From
   here on `ask` and `connection` go to this one. */
static void start_server(const char *option, const char *value)
{
    const char *program = getenv("LEAT_REDIS_SERVER");
    program = program == NULL ? "redis-server" : program;
    unsigned pid = (unsigned)getpid();
    char port[10];
    char *host = own[own_count].host;
    cr_assert(own_count > 0 || mkdtemp(folder) != NULL);
    (void)snprintf(host, sizeof own->host, "127.%zu.%u.%u", 64 * (own_count + 1) + (pid >> 16 & 63),
                   pid >> 8 & 255, pid & 255);
    (void)snprintf(port, sizeof port, "%d", PORT);
    (void)snprintf(connection, sizeof connection, "redis://%s:%d", host, PORT);
    pid_t child = fork();
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)execlp(program, program, "--bind", host, "--port", port, "--protected-mode", "no",
                     "--dir", folder, "--save", "", "--logfile", "/dev/null",
                     "--cluster-config-file", host, "--cluster-announce-ip", host, option, value,
                     NULL);
        _exit(127);
    }
    own[own_count].pid = child;
    while ((server = redisConnect(host, PORT))->err != 0) {
        redisFree(server);
        cr_assert_eq(waitpid(child, NULL, WNOHANG), 0,
                     "%s does not start; scripts/setup --tests installs it", program);
        clock_sleep_ms(clock_system(), 10);
    }
    own[own_count++].client = server;
    /* The port listens before the Unix socket exists. An answer shows that the start is over. */
    (void)ask("PING");
}

static void end_servers(void)
{
    char text[100];
    for (size_t i = 0; i < own_count; i++) {
        redisFree(own[i].client);
        (void)kill(own[i].pid, SIGKILL);
        (void)waitpid(own[i].pid, NULL, 0);
    }
    (void)snprintf(text, sizeof text, "rm -r %s", folder);
    cr_assert_eq(system(text), 0);
}

TestSuite(own_server, .fini = end_servers);

static void open_without_position(struct trial *trial, const char *write)
{
    *trial = (struct trial){.usual = open_to_all, .delivery = CONFIG_AT_LEAST_ONCE};
    cr_assert_eq(trial_open(trial, PARAMS("write", write)), STATUS_OK, "%s", trial->error.text);
}

static enum status write_without_position(struct trial *trial)
{
    leat_batch batch = {.from = trial->at, .records = trial->records, .count = trial->count};
    batch.from.offset = LEAT_NOT_KEPT;
    batch.to = batch.from;
    enum status status = outlet_write(trial->outlet, &batch, &trial->error);
    cr_assert_eq(batch.written, batch.bad, "%s", trial->error.text);
    trial->bad = batch.bad;
    trial->count = 0;
    return status;
}

Test(own_server, tells_faults_of_the_set_up_from_those_of_a_record_and_from_passing_ones)
{
    static const struct {
        const char *write;
        enum status status;
    } faults[] = {
        {"redis.call('DEL', key)", STATUS_FATAL},
        {"redis.call('SET', 'forbidden', 1)", STATUS_FATAL},
        {"redis.call('PUBLISH', 'forbidden', 1)", STATUS_FATAL},
        {"redis.call('NIX', key)", STATUS_FATAL},
        {"redis.call('OBJECT', 'NIX')", STATUS_FATAL},
        {"redis.call('MULTI')", STATUS_FATAL},
        {"redis.call('SET', key)", STATUS_FATAL},
        {"redis.call('HSET', key, 1, 2, 3)", STATUS_FATAL},
        {"redis.call('SET', key, value, 'EXX', 1)", STATUS_FATAL},
        {"redis.cal('SET', key, value)", STATUS_FATAL},
        {"redis.call('SET', key, valeu)", STATUS_FATAL},
        {"number = 1", STATUS_FATAL},
        {"redis.call('INCRBY', key, :value.n)", STATUS_BAD_RECORD},
        {"redis.call('SET', key, :value.none)", STATUS_BAD_RECORD},
        {"redis.call('SET', key, :value.n) redis.call('HGET', key, 1)", STATUS_BAD_RECORD},
        {"redis.call('SET', key, :value.n)", STATUS_RETRY},
    };
    char limited[100];
    start_server("--appendonly", "no");
    (void)ask(
        "ACL SETUSER leat on nopass ~leat:* ~a resetchannels +auth +select +info +script|load "
        "+evalsha +hmget +hset +set +hget +incrby +publish +object +multi");
    (void)snprintf(limited, sizeof limited, "redis://leat@%s:%d", own->host, PORT);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        struct trial trial = {.usual = PARAMS("connection", limited)};
        (void)ask("FLUSHDB");
        trial_start(&trial, PARAMS("write", faults[i].write));
        (void)ask("CONFIG SET maxmemory %d", faults[i].status == STATUS_RETRY);
        trial_add(&trial, "a", "{\"n\":2.5}");
        cr_assert_eq(trial_write(&trial), faults[i].status, "%s: %s", faults[i].write,
                     trial.error.text);
        cr_assert_eq(trial.bad, 0);
        cr_assert_eq(trial_stored(&trial), 0);
        trial_close(&trial);
    }
}

static void expect_failure(const char *write, enum status status, const char *part)
{
    struct trial trial = {.usual = open_to_all};
    cr_assert_eq(trial_open(&trial, PARAMS("write", write)), STATUS_OK);
    trial_add(&trial, "a", "{\"n\":2.5}");
    cr_assert_eq(trial_write(&trial), status, "%s", trial.error.text);
    trial_expect_text(&trial, part);
    trial_close(&trial);
}

Test(own_server, a_record_that_failed_after_a_write_is_not_run_again_by_a_restart)
{
    static const char twice[] = "redis.call('INCR', 'count') redis.call('INCRBY', key, :value.n)";
    static const char checked[] = "if redis.call('exists', 'ready') == 0 then error('early') end "
                                  "redis.call('INCR', 'count') redis.call('NIX')";
    start_server("--appendonly", "no");
    (void)ask("HSET leat:test:accounts:orders:3 next_offset 0 last_hash 0");
    for (int run = 0; run < 3; run++) {
        expect_failure(twice, STATUS_BAD_RECORD, "not an integer");
        expect_failure(twice, STATUS_BAD_RECORD, "had run INCR");
        cr_assert_str_eq(ask("GET count"), "1");
    }
    (void)ask("HDEL leat:test:accounts:orders:3 failed");
    expect_failure(twice, STATUS_BAD_RECORD, "HDEL leat:test:accounts:orders:3 failed");
    cr_assert_str_eq(ask("GET count"), "2");

    /* Another script runs, and so does one that has only read, or has met a fault of the set-up. */
    expect_failure(checked, STATUS_BAD_RECORD, "early");
    (void)ask("SET ready 1");
    expect_failure(checked, STATUS_FATAL, "command");
    expect_failure(checked, STATUS_FATAL, "command");
    cr_assert_str_eq(ask("GET count"), "4");
}

Test(own_server, one_that_could_drop_positions_is_refused_for_exactly_once_alone)
{
    static const char write[] = "redis.call('INCRBY', key, value)";
    struct trial trial = {.usual = open_to_all};
    start_server("--maxmemory-policy", "allkeys-lru");
    trial_expect_refused(&trial, PARAMS("write", write), "set it to noeviction");
    open_without_position(&trial, write);
    trial_add(&trial, "a", "5");
    cr_assert_eq(write_without_position(&trial), STATUS_OK, "%s", trial.error.text);
    trial_close(&trial);
    (void)ask("CONFIG SET maxmemory-policy volatile-lru");
    trial = (struct trial){.usual = open_to_all};
    trial_start(&trial, PARAMS("write", write));
    trial_add(&trial, "a", "5");
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("GET a"), "10");
    trial_close(&trial);
}

Test(own_server, a_connection_that_was_closed_while_idle_costs_no_batch)
{
    char path[64];
    struct trial trial = {.usual = open_to_all};
    start_server("--unixsocket", "socket");
    (void)snprintf(path, sizeof path, "redis://%s/socket", folder);
    trial_start(&trial, PARAMS("write", "redis.call('INCRBY', key, value)", "connection", path));
    cr_assert_str_eq(ask("CLIENT KILL TYPE normal"), "1");
    trial_add(&trial, "a", "5");
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("GET a"), "5");
    trial_close(&trial);
}

/* Two nodes with half of the slots each. The keys b, c, f and g are on the first, a, d, e and h on
   the second. */
static void start_cluster(void)
{
    for (int half = 0; half < 2; half++) {
        struct buffer command = {0};
        start_server("--cluster-enabled", "yes");
        buffer_append_text(&command, "CLUSTER ADDSLOTS");
        for (int slot = 0; slot < 8192; slot++) {
            buffer_format(&command, " %d", half * 8192 + slot);
        }
        (void)ask(buffer_text(&command));
        buffer_finish(&command);
    }
    (void)ask("CLUSTER MEET %s %d", own[0].host, PORT);
    for (int half = 0; half < 2; half++) {
        server = own[half].client;
        while (strstr(ask("CLUSTER INFO"), "cluster_state:ok") == NULL) {
            clock_sleep_ms(clock_system(), 20);
        }
    }
}

Test(own_server, a_cluster_gets_each_record_on_its_node_but_not_exactly_once)
{
    static const char *const keys[] = {"a", "b", "c", "f", "g", "b", "d", "e", "h", "a", "b", "a"};
    struct trial trial = {.usual = open_to_all};
    start_cluster();
    trial_expect_refused(&trial, PARAMS("write", "redis.call('INCRBY', key, value)"), "cluster");
    open_without_position(&trial,
                          "redis.call('TIME') pcall(redis.pcall, 'INCR', '{' .. key .. '}n')\n"
                          "redis.call('INCRBY', key, value)");
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        trial_add(&trial, keys[i], "5");
    }
    trial_add(&trial, "c", "x");
    cr_assert_eq(write_without_position(&trial), STATUS_BAD_RECORD, "%s", trial.error.text);
    cr_assert_eq(trial.bad, 12);
    cr_assert_str_eq(ask("MGET a {a}n"), "15 3");
    cr_assert_str_eq(ask("MGET h {h}n"), "5 1");
    server = own[0].client;
    cr_assert_str_eq(ask("MGET b {b}n"), "15 3");
    cr_assert_str_eq(ask("MGET g {g}n"), "5 1");
    trial_close(&trial);

    open_without_position(&trial, "redis.call('INCR', 'b') redis.call('INCR', 'a')");
    trial_add(&trial, "a", "5");
    cr_assert_eq(write_without_position(&trial), STATUS_FATAL);
    trial_expect_text(&trial, "one hash tag");
    cr_assert_str_eq(ask("GET b"), "16");
    trial_close(&trial);
}
