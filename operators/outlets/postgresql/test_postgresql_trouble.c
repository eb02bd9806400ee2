/* SPDX-License-Identifier: Apache-2.0 */
/* Lost connections and answers, stopped writers, and pgbouncer between. */
#include "base/clock.h"
#include "test_database.h"
#include "tests/unit/support/time_bound.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(postgresql_trouble, .init = database_set_up, .fini = database_clean_up);
TestSuite(timed_postgresql, .init = database_set_up, .fini = database_clean_up);

/* ---- Trouble ---- */

static void expect_retry(struct trial *trial, const char *part)
{
    int64_t began_ms = clock_monotonic_ms(clock_system());
    cr_assert_eq(trial_write(trial), STATUS_RETRY, "%s", trial->error.text);
    trial_expect_text(trial, part);
    int64_t took_ms = clock_monotonic_ms(clock_system()) - began_ms;
    assert_faster_than(took_ms, trial->timeout_ms + 300);
}

Test(postgresql_trouble, a_session_that_is_ended_in_the_middle_writes_nothing)
{
    struct trial trial = TRIAL;
    trial.timeout_ms = 10000;
    (void)database_ask("CREATE TABLE t (key text)");
    trial_start(&trial,
                PARAMS("write", "INSERT INTO t SELECT :key FROM (SELECT CASE WHEN :value = 'end' "
                                "THEN pg_terminate_backend(pg_backend_pid()) END) x"));
    trial_add(&trial, "a", "1");
    trial_add(&trial, "b", "end");
    trial_add(&trial, "c", "3");
    expect_retry(&trial, "terminating connection due to administrator command");
    cr_assert_eq(trial_stored(&trial), 0);
    trial_add(&trial, "d", "4");
    trial_expect_written(&trial);
    cr_assert_str_eq(database_ask("SELECT key FROM t"), "d");
    trial_close(&trial);
}

Test(timed_postgresql, no_call_takes_longer_than_the_timeout)
{
    struct trial trial = TRIAL;
    trial.timeout_ms = 400;
    (void)database_ask("CREATE TABLE t (key text)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t SELECT :key FROM pg_sleep(:value::int)"));
    trial_add(&trial, "a", "5");
    expect_retry(&trial, "no answer within \"timeout\"");
    cr_assert_eq(trial_stored(&trial), 0);
    trial_close(&trial);
}

Test(postgresql_trouble, positions_that_are_gone_are_asked_for_again)
{
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (key text)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:key)"));
    (void)database_ask("DROP TABLE leat_position");
    trial_add(&trial, "a", "1");
    cr_assert_eq(trial_write(&trial), STATUS_RETRY, "%s", trial.error.text);
    trial_expect_text(&trial, "the table of positions is gone");
    cr_assert_eq(trial_stored(&trial), -1);
    cr_assert_str_eq(database_ask("SELECT count(*) FROM t"), "0");
    trial_close(&trial);
}

/* Its process is stopped, or its network away, and the server knows nothing of that. */
Test(timed_postgresql, a_writer_that_keeps_its_locks_is_ended)
{
    struct trial trial = TRIAL;
    trial.timeout_ms = 600;
    char text[300];
    (void)database_ask("CREATE TABLE t (key text)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:key)"));
    (void)snprintf(text, sizeof text, "%s password=%s application_name=leat/test/accounts",
                   database_connection, PASSWORD);
    PGconn *stopped = PQconnectdb(text);
    PQclear(PQexec(stopped, "BEGIN; UPDATE leat_position SET last_hash = 99"));
    trial_add(&trial, "a", "1");
    expect_retry(&trial, "canceling statement due to lock timeout");
    enum status status = STATUS_RETRY;
    for (int i = 0; i < 10 && status == STATUS_RETRY; i++) {
        trial_add(&trial, "a", "1");
        status = trial_write(&trial);
    }
    cr_assert_eq(status, STATUS_OK, "%s", trial.error.text);
    PQclear(PQexec(stopped, "COMMIT"));
    cr_assert_eq(PQstatus(stopped), CONNECTION_BAD);
    PQfinish(stopped);
    trial_close(&trial);
}

/* ---- A lost answer ---- */

/* Stands between outlet and database, and cuts the connection when the answer to a COMMIT comes. */
struct wire {
    pthread_t thread;
    int listener, port;
    atomic_bool armed;
};

/* False: this side has closed, or its answer must not arrive. */
static bool pass_on(struct wire *wire, int from, int to, bool answers)
{
    char bytes[16384];
    ssize_t size = recv(from, bytes, sizeof bytes, 0);
    if (answers && atomic_load(&wire->armed) && size > 0 &&
        memmem(bytes, (size_t)size, "COMMIT", 6) != NULL) {
        atomic_store(&wire->armed, false);
        return false;
    }
    return size > 0 && send(to, bytes, (size_t)size, MSG_NOSIGNAL) == size;
}

static int reach_server(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)LEAT_DATABASES_PORT)};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int other = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(connect(other, (const struct sockaddr *)&address, sizeof address), 0);
    return other;
}

static void *run_wire(void *opaque)
{
    struct wire *wire = opaque;
    for (int client = 0; (client = accept(wire->listener, NULL, NULL)) >= 0; (void)close(client)) {
        int other = reach_server();
        struct pollfd ends[2] = {{client, POLLIN, 0}, {other, POLLIN, 0}};
        bool open = true;
        while (open && poll(ends, 2, -1) > 0) {
            open = (ends[0].revents == 0 || pass_on(wire, client, other, false)) &&
                   (ends[1].revents == 0 || pass_on(wire, other, client, true));
        }
        (void)close(other);
    }
    return NULL;
}

static int listen_anywhere(int *port, int queue)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof address;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(listener, (const struct sockaddr *)&address, sizeof address), 0);
    cr_assert_eq(listen(listener, queue), 0);
    cr_assert_eq(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    *port = ntohs(address.sin_port);
    return listener;
}

Test(postgresql_trouble, a_lost_answer_is_told_by_the_position)
{
    struct wire wire = {0};
    struct trial trial = TRIAL;
    trial.timeout_ms = 10000;
    wire.listener = listen_anywhere(&wire.port, 4);
    cr_assert_eq(pthread_create(&wire.thread, NULL, run_wire, &wire), 0);
    (void)database_ask("CREATE TABLE t (key text)");
    size_t size = strlen(database_connection);
    (void)snprintf(database_connection + size, sizeof database_connection - size,
                   " port=%d sslmode=disable", wire.port);
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:key)"));
    atomic_store(&wire.armed, true);
    trial_add(&trial, "a", "1");
    expect_retry(&trial, "server closed the connection unexpectedly");
    cr_assert_eq(trial_stored(&trial), 1);
    trial_add(&trial, "a", "1"); /* who sends it again nevertheless */
    cr_assert_eq(trial_write(&trial), STATUS_ABORT);
    cr_assert_str_eq(database_ask("SELECT key FROM t"), "a");
    trial_close(&trial);
    (void)shutdown(wire.listener, SHUT_RDWR);
    cr_assert_eq(pthread_join(wire.thread, NULL), 0);
    (void)close(wire.listener);
}

/* ---- Several hosts ---- */

/* The first one swallows what it is sent, like a firewall: its queue of connections is full. */
Test(postgresql_trouble, a_host_that_answers_nothing_leaves_time_for_the_next)
{
    struct trial trial = TRIAL;
    struct sockaddr_in address = {.sin_family = AF_INET};
    int port = 0;
    int silent = listen_anywhere(&port, 0);
    int waiting[3];
    address.sin_port = htons((uint16_t)port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    for (int i = 0; i < 3; i++) {
        waiting[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)connect(waiting[i], (const struct sockaddr *)&address, sizeof address);
    }
    trial.timeout_ms = 9000;
    (void)snprintf(database_connection, sizeof database_connection,
                   "host=127.0.0.1,127.0.0.1 port=%d,%d user=leat dbname=leat", port,
                   LEAT_DATABASES_PORT);
    cr_assert_eq(trial_open(&trial, PARAMS("write", "SELECT :key")), STATUS_OK, "%s",
                 trial.error.text);
    trial_close(&trial);
    for (int i = 0; i < 3; i++) {
        (void)close(waiting[i]);
    }
    (void)close(silent);
}

/* The kernel accepts connections for a frozen server, which then says nothing. */
Test(postgresql_trouble, a_frozen_host_leaves_time_for_the_next)
{
    struct trial trial = TRIAL;
    int port = 0;
    int frozen = listen_anywhere(&port, 4);
    (void)snprintf(database_connection, sizeof database_connection,
                   "host=127.0.0.1,127.0.0.1,127.0.0.1 port=%d,%d,%d user=leat dbname=leat "
                   "connect_timeout=1",
                   port, port, LEAT_DATABASES_PORT);
    cr_assert_eq(trial_open(&trial, PARAMS("write", "SELECT :key")), STATUS_OK, "%s",
                 trial.error.text);
    trial_close(&trial);
    (void)close(frozen);
}

Test(postgresql_trouble, a_server_that_cannot_be_written_is_tried_again)
{
    struct trial trial = TRIAL;
    (void)snprintf(database_connection, sizeof database_connection,
                   "%s options='-c default_transaction_read_only=on'", database_server);
    cr_assert_eq(trial_open(&trial, PARAMS("write", "SELECT :key")), STATUS_RETRY);
    trial_expect_text(&trial, "session is read-only");
    trial_close(&trial);
}

/* ---- pgbouncer ---- */

/* Each transaction gets another session, in which nothing is left of the one before. */
static pid_t start_bouncer(const char *folder, int port)
{
    char file[100];
    (void)snprintf(file, sizeof file, "%s/pgbouncer.ini", folder);
    FILE *settings = fopen(file, "w");
    cr_assert_not_null(settings);
    (void)fprintf(settings,
                  "[databases]\nleat = host=127.0.0.1 port=%d user=leat password=%s\n"
                  "[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = %d\nunix_socket_dir =\n"
                  "auth_type = any\npool_mode = transaction\nserver_round_robin = 1\n"
                  "server_reset_query_always = 1\nserver_reset_query = DISCARD ALL\n",
                  LEAT_DATABASES_PORT, PASSWORD, port);
    cr_assert_eq(fclose(settings), 0);
    pid_t child = fork();
    if (child == 0) {
        const char *path = "/usr/sbin/pgbouncer"; /* it refuses to be root */
        (void)execl(path, path, "-q", file, geteuid() == 0 ? "-u" : NULL, "nobody", NULL);
        _exit(127);
    }
    char text[100];
    (void)snprintf(text, sizeof text, "host=127.0.0.1 port=%d dbname=leat user=leat", port);
    for (int i = 0; i < 1200 && PQping(text) != PQPING_OK; i++) {
        clock_sleep_ms(clock_system(), 50);
    }
    return child;
}

Test(postgresql_trouble, keeps_its_promises_behind_pgbouncer_in_transaction_mode)
{
    char folder[] = "/tmp/leat-pgbouncer-XXXXXX";
    char write[100];
    char table[100];
    int port = 0;
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chmod(folder, 0755), 0);
    (void)close(listen_anywhere(&port, 4));
    pid_t bouncer = start_bouncer(folder, port);
    (void)database_ask(
        "CREATE TABLE t (number serial, key text, value int CHECK (value < 1000000))");
    (void)snprintf(write, sizeof write, "INSERT INTO %s.t (key, value) VALUES (:key, :value)",
                   database_ask("SELECT current_schema()"));
    (void)snprintf(table, sizeof table, "%s.position", database_ask("SELECT current_schema()"));
    (void)snprintf(database_connection, sizeof database_connection,
                   "host=127.0.0.1 port=%d user=leat dbname=leat", port);
    database_expect_kept(PARAMS("connection", database_connection, "write", write, "table", table),
                         "SELECT key, value FROM t ORDER BY number", false);
    cr_assert_eq(kill(bouncer, SIGKILL), 0);
    cr_assert_eq(waitpid(bouncer, NULL, 0), bouncer);
    (void)snprintf(write, sizeof write, "%s/pgbouncer.ini", folder);
    cr_assert_eq(unlink(write), 0);
    cr_assert_eq(rmdir(folder), 0);
}
