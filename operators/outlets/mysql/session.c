/* SPDX-License-Identifier: Apache-2.0 */
#include "session.h"

#include "base/try.h"
#include "outlets/network.h"
#include "record/extensions/wording.h"

#include <dlfcn.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The library runs a call on a stack of its own so that it can pause. A handshake needs some. */
enum { STACK_SIZE = 512 * 1024, PORT = 3306, TEXT_SIZE = 256 };
/* Errors of the library: it could not connect, or lost the server; the last is of TLS. */
enum { CLIENT_FIRST = 2002, CLIENT_LAST = 2013, CLIENT_TLS = 2026 };

/* ---- Errors ---- */

static bool is_among(unsigned code, const unsigned *codes)
{
    while (*codes != 0 && *codes != code) {
        codes++;
    }
    return *codes != 0;
}

/* Whether the error speaks of the data. The server gives many of these no SQLSTATE of their own. */
static bool is_of_record(unsigned code, const char *state)
{
    static const unsigned records[] = {
        1118, 1263, 1265, 1292, 1301, 1366, 1367, 1411, 1441, 1525, /* a value that does not fit */
        1298, 1916, 1917, 1918, 1919, 1958,       /* a zone, an overflow, base64 */
        1267, 1270, 1271, 1300, 1977, 3854, 3988, /* a character that the column lacks */
        1369, 3819, 4025, 1643, 1644,             /* CHECK and SIGNAL */
        1526, 1591, 1172, 1242, 1329,             /* no partition; too many rows, or none */
        1416, 3037,                               /* geometry */
        3140, 3141, 3144, 3146, 3156, 3157, 3158, /* JSON in MySQL */
        4035, 4036, 4037, 4038, 4039, 4040,       /* JSON in MariaDB */
        0};
    enum { AMBIGUOUS_COLUMN = 1052 };
    return is_among(code, records) || strncmp(state, "22", 2) == 0 ||
           (strncmp(state, "23", 2) == 0 && code != AMBIGUOUS_COLUMN);
}

static leat_status meaning(unsigned code)
{
    /* Full disk, connections, shutdown, full table, lock, deadlock, read-only, killed; network,
       users' connections, a cluster that is not ready, commit, interrupted, too slow, a statement
       that must be prepared again, lost TLS. */
    static const unsigned moments[] = {1021, 1040, 1053, 1114, 1205, 1213, 1290,       1927,
                                       1158, 1159, 1160, 1161, 1203, 1226, 1047,       1180,
                                       1317, 1836, 1969, 4031, 1243, 1615, CLIENT_TLS, 0};
    return is_among(code, moments) || (code >= CLIENT_FIRST && code <= CLIENT_LAST)
               ? LEAT_ERR_RETRY
               : LEAT_ERR_FATAL;
}

/* Waiting would not help. It has the number of a handshake that was cut, so the text must tell. */
static bool is_tls_refused(unsigned code, const char *text)
{
    return code == CLIENT_TLS &&
           (strstr(text, "certificate") != NULL || strstr(text, "SSL is required") != NULL);
}

static leat_status failed(leat_context *ctx, unsigned code, const char *text)
{
    leat_status status = is_tls_refused(code, text) ? LEAT_ERR_FATAL : meaning(code);
    return leat_fail(ctx, status, "%s (%u)", text, code);
}

unsigned session_error(const struct session *session, int statement)
{
    return mysql_stmt_errno(session->statements[statement]);
}

/* ---- Waiting ---- */

void session_allow(struct session *session)
{
    session->deadline_ms = network_now_ms() + session->timeout_ms;
}

/* What a paused call of the library waits for; it fails when it is told of a time-out. */
static int wait_for(const struct session *session, int wanted)
{
    short events = (short)((wanted & MYSQL_WAIT_READ ? POLLIN : 0) |
                           (wanted & MYSQL_WAIT_WRITE ? POLLOUT : 0) |
                           (wanted & MYSQL_WAIT_EXCEPT ? POLLPRI : 0));
    short found =
        network_wait((int)mysql_get_socket(session->server), events, session->deadline_ms);
    if (found == 0) {
        return MYSQL_WAIT_TIMEOUT;
    }
    bool broken = (found & (POLLERR | POLLHUP | POLLNVAL)) != 0;
    return broken
               ? wanted & ~MYSQL_WAIT_TIMEOUT
               : (found & POLLIN ? MYSQL_WAIT_READ : 0) | (found & POLLOUT ? MYSQL_WAIT_WRITE : 0) |
                     (found & POLLPRI ? MYSQL_WAIT_EXCEPT : 0);
}

/* ---- The parameter "connection" ---- */

static leat_status read_word(struct session *session, leat_context *ctx, char *name, char *value)
{
    char *end = NULL;
    if (strcmp(name, "host") == 0) {
        session->host = value;
    } else if (strcmp(name, "user") == 0) {
        session->user = value;
    } else if (strcmp(name, "dbname") == 0) {
        session->database = value;
    } else if (strcmp(name, "port") == 0) {
        unsigned long port = strtoul(value, &end, 10);
        session->has_port = true;
        session->port = port > 0 && port < 65536 && *end == 0 ? (unsigned)port : 0;
        return session->port != 0 ? LEAT_OK
                                  : leat_fail(ctx, LEAT_ERR_FATAL,
                                              "\"connection\": port=%s is not in 1..65535", value);
    } else if (strcmp(name, "tls") == 0) {
        session->tls = strcmp(value, "verify") == 0;
        return session->tls || strcmp(value, "off") == 0
                   ? LEAT_OK
                   : leat_fail(ctx, LEAT_ERR_FATAL,
                               "\"connection\": tls=%s is neither verify nor off", value);
    } else if (strcmp(name, "password") == 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"connection\" holds \"password\", but it is not a secret: %s",
                         leat_words_password(ctx));
    } else {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "\"connection\" has the unknown word \"%s\"; there are host=, port=, user=, "
            "dbname= and tls=",
            name);
    }
    return LEAT_OK;
}

leat_status session_init(struct session *session, leat_context *ctx)
{
    session->timeout_ms = leat_param_int(ctx, "timeout");
    session->words = strdup(leat_param_string(ctx, "connection"));
    session->host = "";
    session->port = PORT;
    if (session->words == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    bool decided = false;
    char *rest = NULL;
    for (char *word = strtok_r(session->words, " \t\n", &rest); word != NULL;
         word = strtok_r(NULL, " \t\n", &rest)) {
        char *value = strchr(word, '=');
        if (value == NULL) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "\"connection\" is written like \"host=db1 user=leat dbname=shop "
                             "tls=verify\"; \"%s\" has no =",
                             word);
        }
        *value++ = 0;
        decided = decided || strcmp(word, "tls") == 0;
        TRY(read_word(session, ctx, word, value));
    }
    return decided || network_is_local(session->host, strlen(session->host))
               ? LEAT_OK
               : leat_fail(ctx, LEAT_ERR_FATAL,
                           "\"connection\" leads over a network, so it must say tls=verify or "
                           "tls=off");
}

void session_finish(struct session *session)
{
    session_disconnect(session);
    password_finish(&session->password);
    free(session->words);
}

/* ---- Connecting ---- */

void session_disconnect(struct session *session)
{
    if (session->server == NULL) {
        return;
    }
    mysql_close(session->server); /* statements then only free their memory */
    session->server = NULL;
    for (int i = 0; i < SESSION_STATEMENTS; i++) {
        if (session->statements[i] != NULL) {
            (void)mysql_stmt_close(session->statements[i]);
            session->statements[i] = NULL;
        }
    }
}

/* The library looks for its authentication plugins where it was built. The portable archive may lie
   anywhere, and has them in the folder plugin beside the library. */
static void set_plugin_folder(MYSQL *server)
{
    Dl_info library;
    if (getenv("MARIADB_PLUGIN_DIR") != NULL || dladdr(mysql_get_client_info(), &library) == 0) {
        return;
    }
    const char *slash = strrchr(library.dli_fname, '/');
    char folder[PATH_MAX];
    (void)snprintf(folder, sizeof folder, "%.*s/plugin",
                   slash == NULL ? 0 : (int)(slash - library.dli_fname), library.dli_fname);
    if (slash != NULL && access(folder, X_OK) == 0) {
        (void)mysql_options(server, MYSQL_PLUGIN_DIR, folder);
    }
}

/* For "localhost", the library of the portable build seeks its socket only in /tmp. Returns that of
   Debian, RHEL or SUSE if it is only there, and else NULL. */
static const char *find_socket(void)
{
    static const char *const paths[] = {"/run/mysqld/mysqld.sock", "/var/lib/mysql/mysql.sock",
                                        "/run/mysql/mysql.sock"};
    if (!LEAT_OWN_LIBRARIES || getenv("MYSQL_UNIX_PORT") != NULL ||
        access(MARIADB_UNIX_ADDR, F_OK) == 0) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        if (access(paths[i], F_OK) == 0) {
            return paths[i];
        }
    }
    return NULL;
}

static void set_options(const struct session *session)
{
    size_t stack = STACK_SIZE;
    my_bool tls = session->tls;
    unsigned timeout_s = (unsigned)(session->timeout_ms / 1000 + 1);
    set_plugin_folder(session->server);
    (void)mysql_options(session->server, MYSQL_OPT_NONBLOCK, &stack);
    (void)mysql_options(session->server, MYSQL_SET_CHARSET_NAME, "utf8mb4");
    (void)mysql_options(session->server, MYSQL_OPT_SSL_ENFORCE, &tls);
    (void)mysql_options(session->server, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &tls);
    if (session->has_port && *session->host != '/') { /* Else "localhost" is the usual socket. */
        unsigned protocol = MYSQL_PROTOCOL_TCP;
        (void)mysql_options(session->server, MYSQL_OPT_PROTOCOL, &protocol);
    }
    /* For the few calls that cannot pause, as the one that closes. */
    (void)mysql_options(session->server, MYSQL_OPT_CONNECT_TIMEOUT, &timeout_s);
    (void)mysql_options(session->server, MYSQL_OPT_READ_TIMEOUT, &timeout_s);
    (void)mysql_options(session->server, MYSQL_OPT_WRITE_TIMEOUT, &timeout_s);
}

/* Values that do not fit are errors, rather than cut; who is paused with locks held is ended. */
static leat_status set_up(struct session *session, leat_context *ctx)
{
    char text[TEXT_SIZE];
    char idle[TEXT_SIZE / 4] = "";
    int64_t half_s = session->timeout_ms / 2000;
    if (session->is_mariadb) {
        (void)snprintf(idle, sizeof idle, ", idle_write_transaction_timeout = %d",
                       (int)((session->timeout_ms + 999) / 1000));
    }
    (void)snprintf(text, sizeof text,
                   "SET SESSION sql_mode = 'TRADITIONAL', innodb_lock_wait_timeout = %d%s",
                   (int)(half_s > 0 ? half_s : 1), idle);
    TRY(session_run(session, ctx, text));
    return session_run(session, ctx, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED");
}

static leat_status read_packet_size(struct session *session, leat_context *ctx)
{
    long long size = 0;
    bool found = false;
    MYSQL_BIND column = {.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = &size};
    leat_status status =
        session_prepare(session, ctx, SESSION_QUESTION, "SELECT @@max_allowed_packet", NULL);
    status =
        status == LEAT_OK ? session_ask(session, ctx, SESSION_QUESTION, &column, &found) : status;
    session->packet_size = (size_t)size;
    return status;
}

static leat_status log_in(void *self, leat_context *ctx, const char *password, bool *refused)
{
    /* The server has two errors for denied access, and two for an expired password. */
    static const unsigned refusals[] = {1045, 1698, 1820, 1862, 0};
    struct session *session = self;
    bool path = *session->host == '/';
    session->server = mysql_init(NULL);
    if (session->server == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    set_options(session);
    MYSQL *connected = NULL;
    for (int events = mysql_real_connect_start(
             &connected, session->server, path ? NULL : session->host, session->user, password,
             session->database, path ? 0 : session->port, path ? session->host : find_socket(),
             CLIENT_FOUND_ROWS);
         events != 0;) {
        events = mysql_real_connect_cont(&connected, session->server, wait_for(session, events));
    }
    leat_status status = LEAT_OK;
    if (connected == NULL) {
        status = failed(ctx, mysql_errno(session->server), mysql_error(session->server));
    } else {
        session->is_mariadb = mariadb_connection(session->server) != 0;
        status = set_up(session, ctx);
    }
    status = status == LEAT_OK ? read_packet_size(session, ctx) : status;
    if (status != LEAT_OK) {
        *refused = is_among(mysql_errno(session->server), refusals);
        session_disconnect(session);
    }
    return status;
}

leat_status session_connect(struct session *session, leat_context *ctx)
{
    return password_log_in(&session->password, ctx, log_in, session);
}

/* ---- Statements ---- */

static int run(struct session *session, const char *text)
{
    int code = 0;
    for (int events = mysql_real_query_start(&code, session->server, text, strlen(text));
         events != 0;) {
        events = mysql_real_query_cont(&code, session->server, wait_for(session, events));
    }
    return code;
}

leat_status session_run(struct session *session, leat_context *ctx, const char *text)
{
    return run(session, text) == 0
               ? LEAT_OK
               : failed(ctx, mysql_errno(session->server), mysql_error(session->server));
}

leat_status session_prepare(struct session *session, leat_context *ctx, int statement,
                            const char *text, const char *what)
{
    MYSQL_STMT **made = &session->statements[statement];
    *made = *made == NULL ? mysql_stmt_init(session->server) : *made;
    if (*made == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    int code = 0;
    for (int events = mysql_stmt_prepare_start(&code, *made, text, strlen(text)); events != 0;) {
        events = mysql_stmt_prepare_cont(&code, *made, wait_for(session, events));
    }
    if (code == 0) {
        return LEAT_OK;
    }
    unsigned number = session_error(session, statement);
    return leat_fail(ctx, meaning(number), "%s%s%s (%u)", what == NULL ? "" : what,
                     what == NULL ? "" : ": ", mysql_stmt_error(*made), number);
}

leat_status session_describe(struct session *session, leat_context *ctx, const char *table,
                             const char *what, const MYSQL_FIELD **columns, size_t *count)
{
    size_t size = strlen(table) + sizeof "SELECT * FROM ";
    char *text = leat_scratch(ctx, size);
    (void)snprintf(text, size, "SELECT * FROM %s", table);
    TRY(session_prepare(session, ctx, SESSION_QUESTION, text, what));
    *columns = mariadb_stmt_fetch_fields(session->statements[SESSION_QUESTION]);
    *count = mysql_stmt_field_count(session->statements[SESSION_QUESTION]);
    return LEAT_OK;
}

static int execute(struct session *session, int statement)
{
    MYSQL_STMT *running = session->statements[statement];
    int code = 0;
    for (int events = mysql_stmt_execute_start(&code, running); events != 0;) {
        events = mysql_stmt_execute_cont(&code, running, wait_for(session, events));
    }
    return code;
}

/* A procedure may return several results, each of which can still be an error. */
static int drop_results(struct session *session, int statement)
{
    MYSQL_STMT *running = session->statements[statement];
    int code = 0;
    while (code == 0 && (mysql_stmt_field_count(running) > 0 || mysql_stmt_more_results(running))) {
        my_bool ignored = 0;
        for (int events = mysql_stmt_free_result_start(&ignored, running); events != 0;) {
            events = mysql_stmt_free_result_cont(&ignored, running, wait_for(session, events));
        }
        if (!mysql_stmt_more_results(running)) {
            return 0;
        }
        for (int events = mysql_stmt_next_result_start(&code, running); events != 0;) {
            events = mysql_stmt_next_result_cont(&code, running, wait_for(session, events));
        }
    }
    return code > 0 ? code : 0; /* -1: there was no further one */
}

leat_status session_execute(struct session *session, leat_context *ctx, int statement,
                            enum session_cause cause)
{
    int code = execute(session, statement);
    code = code == 0 ? drop_results(session, statement) : code;
    if (code == 0) {
        return LEAT_OK;
    }
    MYSQL_STMT *running = session->statements[statement];
    unsigned number = mysql_stmt_errno(running);
    leat_status status = failed(ctx, number, mysql_stmt_error(running));
    bool of_record = cause == SESSION_RECORD && is_of_record(number, mysql_stmt_sqlstate(running));
    return status == LEAT_ERR_FATAL && of_record ? LEAT_ERR_RECORD : status;
}

leat_status session_ask(struct session *session, leat_context *ctx, int statement,
                        MYSQL_BIND *columns, bool *found)
{
    MYSQL_STMT *running = session->statements[statement];
    int code = execute(session, statement);
    code = code == 0 ? mysql_stmt_bind_result(running, columns) : code;
    if (code == 0) {
        for (int events = mysql_stmt_store_result_start(&code, running); events != 0;) {
            events = mysql_stmt_store_result_cont(&code, running, wait_for(session, events));
        }
    }
    code = code == 0 ? mysql_stmt_fetch(running) : code;
    *found = code == 0;
    if (code != 0 && code != MYSQL_NO_DATA) {
        return failed(ctx, session_error(session, statement), mysql_stmt_error(running));
    }
    (void)mysql_stmt_free_result(running); /* which is here already */
    return LEAT_OK;
}

leat_status session_undo(struct session *session, leat_context *ctx)
{
    if (session->server == NULL || run(session, "ROLLBACK") != 0) {
        session_disconnect(session);
        return LEAT_OK;
    }
    return mysql_warning_count(session->server) == 0
               ? LEAT_OK
               : leat_fail(ctx, LEAT_ERR_FATAL,
                           "\"write\" changes a table that cannot undo it, so records may be there "
                           "twice: such tables must be ENGINE=InnoDB");
}
