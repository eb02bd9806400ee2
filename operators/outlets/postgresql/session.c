/* SPDX-License-Identifier: Apache-2.0 */
#include "session.h"

#include "base/scratch.h"
#include "outlets/network.h"
#include "record/extensions/sink_settings.h"
#include "record/extensions/wording.h"
#include "refusal.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { STATE_SIZE = 5, CHUNK_SIZE = 64 * 1024, COMMAND_SIZE = 64 };

void session_allow(struct session *session)
{
    session->deadline_ms = network_now_ms() + session->timeout_ms;
}

/* False: the deadline has passed. */
static bool wait_for(const struct session *session, short events)
{
    return network_wait(PQsocket(session->server), events, session->deadline_ms) != 0;
}

/* ---- What an SQLSTATE means ---- */

static bool is_among(const char *state, const char *const *classes)
{
    while (*classes != NULL && strncmp(state, *classes, strlen(*classes)) != 0) {
        classes++;
    }
    return *classes != NULL;
}

static leat_status meaning(const char *state)
{
    /* Of the record: wrong data, a constraint, too long or too deep, RAISE, ASSERT and STRICT. */
    static const char *const records[] = {"21", "22", "23", "44", "54000", "54001", "P0", NULL};
    /* Of the moment: connection, read-only, deadlock, resources, locks, shutdown, disk. The rest of
       class 55 lasts, such as a published table without a replica identity. */
    static const char *const moments[] = {"08",    "25006", "40", "53", "55006",
                                          "55P03", "57",    "58", NULL};
    return is_among(state, records)   ? LEAT_ERR_RECORD
           : is_among(state, moments) ? LEAT_ERR_RETRY
                                      : LEAT_ERR_FATAL;
}

static bool field_is_among(const PGresult *failure, int field, const char *const *beginnings)
{
    const char *text = PQresultErrorField(failure, field);
    return text != NULL && is_among(text, beginnings);
}

/* Some faults of a record share their SQLSTATE with faults of the statement, and only the place in
   the server's source tells them apart. */
static leat_status meaning_of_failure(const PGresult *failure)
{
    static const char *const parsers[] = {"tsquery",   "tsvector",  "jsonpath", "ltree_io",
                                          "ltxtquery", "hstore_io", NULL};
    static const char *const raise[] = {"exec_stmt_raise", NULL};
    static const char *const lasting[] = {"0A", "28", "3D", "3F", "42", "55", "XX", NULL};
    const char *state = PQresultErrorField(failure, PG_DIAG_SQLSTATE);
    if (state == NULL) {
        return LEAT_ERR_RETRY;
    }
    leat_status status = meaning(state);
    bool malformed =
        strcmp(state, "42601") == 0 && field_is_among(failure, PG_DIAG_SOURCE_FILE, parsers);
    bool raised =
        field_is_among(failure, PG_DIAG_SOURCE_FUNCTION, raise) && !is_among(state, lasting);
    return status == LEAT_ERR_FATAL && (malformed || raised) ? LEAT_ERR_RECORD : status;
}

bool session_failed_with(const struct session *session, const char *state)
{
    const char *found = PQresultErrorField(session->failure, PG_DIAG_SQLSTATE);
    return found != NULL && strcmp(found, state) == 0;
}

/* ---- Connecting ---- */

static const char *option(const PQconninfoOption *options, const char *name)
{
    while (strcmp(options->keyword, name) != 0) {
        options++;
    }
    return options->val == NULL ? "" : options->val;
}

/* Whether each host of a list is this machine. */
static bool are_local(const char *hosts)
{
    bool local = true;
    while (*hosts != 0 && local) {
        size_t size = strcspn(hosts, ",");
        local = network_is_local(hosts, size);
        hosts += size + (hosts[size] == ',');
    }
    return local;
}

/* Refuses what the user must say otherwise. `usual` are the defaults, also of the environment. */
static leat_status check_options(const PQconninfoOption *said, const PQconninfoOption *usual,
                                 leat_context *ctx)
{
    static const char *const secrets[] = {"password", "sslpassword"};
    static const char *const places[] = {"host", "hostaddr"};
    bool local = *option(said, "service") == 0;
    for (int i = 0; i < 2; i++) {
        if (*option(said, secrets[i]) != 0) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "\"connection\" holds \"%s\", but it is not a secret: %s", secrets[i],
                             leat_words_password(ctx));
        }
        const char *hosts = option(said, places[i]);
        local = local && are_local(*hosts != 0 ? hosts : option(usual, places[i]));
    }
    return local || *option(said, "sslmode") != 0
               ? LEAT_OK
               : leat_fail(ctx, LEAT_ERR_FATAL,
                           "\"connection\" leads over a network, so it must say \"sslmode\": "
                           "verify-full, or another one");
}

leat_status session_check(const struct session *session, leat_context *ctx)
{
    char *wrong = NULL;
    PQconninfoOption *said = PQconninfoParse(session->connection, &wrong);
    PQconninfoOption *usual = PQconndefaults();
    leat_status status = said == NULL ? leat_fail(ctx, LEAT_ERR_FATAL, "\"connection\": %s", wrong)
                         : usual == NULL ? leat_fail(ctx, LEAT_ERR_RETRY, "out of memory")
                                         : check_options(said, usual, ctx);
    PQfreemem(wrong);
    PQconninfoFree(said);
    PQconninfoFree(usual);
    return status;
}

/* While it connects, libpq tells an SQLSTATE within its text alone: "FATAL:  28P01: ". That of the
   host that was tried last counts, because it ended the search. "" = none: nobody was reached. */
static void find_state(const char *text, char state[STATE_SIZE + 1])
{
    state[0] = 0;
    for (; (text = strstr(text, ":  ")) != NULL; text += 3) {
        const char *at = text + 3;
        if (strspn(at, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == STATE_SIZE &&
            at[STATE_SIZE] == ':') {
            memcpy(state, at, STATE_SIZE);
            state[STATE_SIZE] = 0;
        }
    }
}

/* Waiting would not help, as it does after a handshake that was cut. libpq has no code for it. */
static bool is_tls_refused(const char *text)
{
    return strstr(text, " certificate ") != NULL || strstr(text, "does not support SSL") != NULL;
}

/* libpq ignores an sslcert that does not exist, and then the server refuses the login. */
static const char *find_fix(PGconn *server, const char *state)
{
    PQconninfoOption *options = strcmp(state, "28000") == 0 ? PQconninfo(server) : NULL;
    const char *certificate = options == NULL ? "" : option(options, "sslcert");
    bool is_missing = *certificate != 0 && access(certificate, F_OK) != 0;
    PQconninfoFree(options);
    return is_missing ? "the file of sslcert does not exist"
                      : refusal_fix(PQerrorMessage(server), state);
}

static leat_status refused(struct session *session, leat_context *ctx)
{
    const char *text = PQerrorMessage(session->server);
    const char *place = strstr(text, "\nLOCATION:"); /* in the server's source */
    char state[STATE_SIZE + 1];
    find_state(text, state);
    bool lasting = PQconnectionNeedsPassword(session->server) || is_tls_refused(text);
    leat_status status = *state != 0 ? meaning(state) : lasting ? LEAT_ERR_FATAL : LEAT_ERR_RETRY;
    if (strcmp(state, "55000") == 0) { /* The database takes no connections for now. */
        status = LEAT_ERR_RETRY;
    }
    int size = place == NULL ? (int)strlen(text) : (int)(place - text);
    /* Files that have worked may be in the midst of their renewal. */
    const char *fix = session->password.has_worked ? NULL : find_fix(session->server, state);
    if (fix != NULL) {
        return leat_sink_setting_status(
            ctx, leat_fail(ctx, LEAT_ERR_FATAL, "\"connection\": %s: %.*s", fix, size, text));
    }
    return leat_fail(ctx, status == LEAT_ERR_RECORD ? LEAT_ERR_FATAL : status, "%.*s", size, text);
}

static void ignore_notice(void *opaque, const PGresult *notice)
{
    (void)opaque;
    (void)notice;
}

/* The lists of the hosts that are still to be tried. NULL: as `connection` says. */
struct hosts {
    const char *names, *addresses, *ports;
};

static const char *behind_comma(const char *list)
{
    const char *comma = strchr(list, ',');
    return comma == NULL ? list : comma + 1;
}

static bool begins_with(const char *list, const char *item)
{
    size_t size = strcspn(list, ",");
    return size == strlen(item) && strncmp(list, item, size) == 0;
}

static const char *keep(leat_context *ctx, const char *text)
{
    return scratch_copy(ctx, text, strlen(text)).data;
}

/* Finds the hosts behind the one that libpq is trying. Returns how long that one may take: libpq
   ignores connect_timeout when it is polled, and would wait for a frozen server for ever. */
static int64_t host_deadline(const struct session *session, leat_context *ctx, struct hosts *rest)
{
    PQconninfoOption *options = PQconninfo(session->server);
    if (options == NULL) {
        return session->deadline_ms;
    }
    *rest =
        (struct hosts){keep(ctx, option(options, "host")), keep(ctx, option(options, "hostaddr")),
                       keep(ctx, option(options, "port"))};
    int64_t given_ms = strtol(option(options, "connect_timeout"), NULL, 10) % INT32_MAX * 1000;
    PQconninfoFree(options);
    int64_t left = 0;
    bool found = false;
    const char *list = *rest->names != 0 ? rest->names : rest->addresses;
    for (; strchr(list, ',') != NULL; list = behind_comma(list)) {
        if (!found) {
            found = begins_with(list, PQhost(session->server)) &&
                    (strcspn(rest->ports, ",") == 0 ||
                     begins_with(rest->ports, PQport(session->server)));
            *rest = (struct hosts){behind_comma(rest->names), behind_comma(rest->addresses),
                                   behind_comma(rest->ports)};
        }
        left += found;
    }
    int64_t now_ms = network_now_ms();
    int64_t share_ms = (session->deadline_ms - now_ms) / (left < 2 ? 3 : left + 1);
    return left == 0 ? session->deadline_ms
                     : now_ms + (given_ms > 0 && given_ms < share_ms ? given_ms : share_ms);
}

/* Without a terminal, OpenSSL would wait for a key's password on the standard input. */
__attribute__((constructor)) static void ask_only_terminals(void)
{
    if (!isatty(STDIN_FILENO)) {
        PQsetSSLKeyPassHook_OpenSSL(PQdefaultSSLKeyPassHook_OpenSSL);
    }
}

static bool has_socket(const char *folder, const char *port)
{
    char path[COMMAND_SIZE];
    (void)snprintf(path, sizeof path, "%s/.s.PGSQL.%s", folder, port);
    return access(path, F_OK) == 0;
}

/* Without a host, the libpq of the portable build seeks its socket only in /tmp. Returns the folder
   that Linux distributions use if the socket is only there, and else NULL. */
static const char *find_socket_folder(const struct session *session)
{
    static const char folder[] = "/var/run/postgresql";
    static const char *const places[] = {"host", "hostaddr", "service"};
    PQconninfoOption *said = PQconninfoParse(session->connection, NULL);
    PQconninfoOption *usual = PQconndefaults();
    bool applies = said != NULL && usual != NULL;
    for (size_t i = 0; applies && i < sizeof places / sizeof *places; i++) {
        applies = *option(said, places[i]) == 0 && *option(usual, places[i]) == 0;
    }
    if (applies) {
        const char *port = option(*option(said, "port") != 0 ? said : usual, "port");
        applies = !has_socket("/tmp", port) && has_socket(folder, port);
    }
    PQconninfoFree(said);
    PQconninfoFree(usual);
    return applies ? folder : NULL;
}

static PGconn *start(const struct session *session, const char *password, struct hosts hosts)
{
    char silence[24]; /* An address that does not answer leaves time for the host's next one. */
    (void)snprintf(silence, sizeof silence, "%d", (int)(session->timeout_ms / 3) + 1);
    /* What stands before "dbname" holds unless the user says otherwise. */
    const char *const names[] = {"application_name",
                                 "tcp_user_timeout",
                                 "target_session_attrs",
                                 "dbname",
                                 "password",
                                 "client_encoding",
                                 "host",
                                 "hostaddr",
                                 "port",
                                 NULL};
    const char *const values[] = {session->name, silence, "read-write", session->connection,
                                  password,      "UTF8",  hosts.names,  hosts.addresses,
                                  hosts.ports,   NULL};
    return PQconnectStartParams(names, values, 1);
}

/* Sets `*again` if a host was silent and `hosts` has others. */
static leat_status try_hosts(struct session *session, leat_context *ctx, const char *password,
                             struct hosts *hosts, bool *again)
{
    PGconn *server = session->server = start(session, password, *hosts);
    if (server == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    (void)PQsetErrorVerbosity(server, PQERRORS_VERBOSE);
    (void)PQsetNoticeReceiver(server, ignore_notice, NULL);
    PostgresPollingStatusType step =
        PQstatus(server) == CONNECTION_BAD ? PGRES_POLLING_FAILED : PGRES_POLLING_WRITING;
    for (; step != PGRES_POLLING_OK; step = PQconnectPoll(server)) {
        if (step == PGRES_POLLING_FAILED) {
            return refused(session, ctx);
        }
        int64_t deadline_ms = host_deadline(session, ctx, hosts);
        short events = step == PGRES_POLLING_READING ? POLLIN : POLLOUT;
        if (network_wait(PQsocket(server), events, deadline_ms) == 0) {
            *again = deadline_ms < session->deadline_ms;
            return leat_fail(ctx, LEAT_ERR_RETRY, "%s:%s did not let us in within \"timeout\"",
                             PQhost(server), PQport(server));
        }
    }
    return LEAT_OK;
}

/* Class 28 is "invalid authorization". pgbouncer has 08P01 for all that it refuses. */
static bool is_login_refused(const PGconn *server)
{
    static const char *const refusals[] = {"28", "08P01", NULL};
    char state[STATE_SIZE + 1];
    find_state(PQerrorMessage(server), state);
    return is_among(state, refusals);
}

static leat_status log_in(void *self, leat_context *ctx, const char *password, bool *is_refused)
{
    struct session *session = self;
    struct hosts hosts = {LEAT_OWN_LIBRARIES ? find_socket_folder(session) : NULL};
    leat_status status = LEAT_OK;
    for (bool again = true; again;) {
        again = false;
        session_disconnect(session);
        status = try_hosts(session, ctx, password, &hosts, &again);
    }
    *is_refused = status != LEAT_OK && is_login_refused(session->server);
    return status;
}

leat_status session_connect(struct session *session, leat_context *ctx)
{
    leat_status status = password_log_in(&session->password, ctx, log_in, session);
    if (status != LEAT_OK) {
        session_disconnect(session);
        return status;
    }
    /* From here on the deadline rules. The kernel would also give up a server that reads nothing
       because it works, or waits for a lock. */
    unsigned none = 0;
    (void)setsockopt(PQsocket(session->server), SOL_TCP, TCP_USER_TIMEOUT, &none, sizeof none);
    (void)PQsetErrorVerbosity(session->server, PQERRORS_DEFAULT);
    (void)PQsetnonblocking(session->server, 1);
    (void)PQenterPipelineMode(session->server);
    return LEAT_OK;
}

static void forget_answers(struct session *session)
{
    PQclear(session->failure);
    PQclear(session->last);
    session->failure = session->last = NULL;
    session->sent = session->answered = 0;
}

void session_disconnect(struct session *session)
{
    forget_answers(session);
    PQfinish(session->server);
    session->server = NULL;
}

/* ---- A pipeline ---- */

void session_begin(struct session *session)
{
    forget_answers(session);
    session->unpushed = 0;
    session->lost = session->server == NULL;
    session->updated = false;
}

static void take_answer(struct session *session, PGresult *answer)
{
    ExecStatusType status = PQresultStatus(answer);
    size_t number = session->answered++;
    if (status == PGRES_FATAL_ERROR && session->failure == NULL) {
        session->failure = answer;
        session->failed = number;
    } else if (status == PGRES_PIPELINE_SYNC || status == PGRES_PIPELINE_ABORTED ||
               status == PGRES_FATAL_ERROR) {
        PQclear(answer);
    } else {
        PQclear(session->last);
        session->last = answer;
        session->updated = session->updated || (strncmp(PQcmdStatus(answer), "UPDATE ", 7) == 0 &&
                                                *PQcmdTuples(answer) != '0');
    }
}

/* Takes the answers that are there. False: the connection is lost. */
static bool take_answers(struct session *session)
{
    bool nothing = false; /* one of it stands between two answers */
    while (session->answered < session->sent && !PQisBusy(session->server)) {
        PGresult *answer = PQgetResult(session->server);
        if (answer != NULL) {
            take_answer(session, answer);
        } else if (nothing) {
            return false;
        }
        nothing = answer == NULL;
    }
    return PQstatus(session->server) == CONNECTION_OK;
}

/* Sends all that is buffered, and reads what comes meanwhile. */
static bool push(struct session *session)
{
    int unsent = 1;
    session->unpushed = 0;
    while (unsent != 0) {
        unsent = PQflush(session->server);
        bool alive = PQconsumeInput(session->server) == 1;
        if (!take_answers(session) || !alive || unsent < 0 ||
            (unsent > 0 && !wait_for(session, POLLIN | POLLOUT))) {
            return false;
        }
    }
    return true;
}

bool session_send(struct session *session, const char *text, const struct session_values *values)
{
    static const struct session_values none;
    values = values == NULL ? &none : values;
    if (session->lost || session->failure != NULL) {
        return false;
    }
    int sent = text == NULL ? PQsendQueryPrepared(session->server, "", values->count, values->texts,
                                                  values->sizes, values->formats, 0)
                            : PQsendQueryParams(session->server, text, values->count, values->types,
                                                values->texts, values->sizes, values->formats, 0);
    session->sent += sent == 1;
    session->lost = sent != 1;
    session->unpushed += COMMAND_SIZE + values->size;
    if (session->unpushed >= CHUNK_SIZE && !session->lost) {
        session->lost = !push(session);
    }
    return !session->lost && session->failure == NULL;
}

const char *session_failure_text(const struct session *session, leat_context *ctx)
{
    enum { SIZE = 1024 };
    const char *text = PQresultErrorField(session->failure, PG_DIAG_MESSAGE_PRIMARY);
    const char *detail = PQresultErrorField(session->failure, PG_DIAG_MESSAGE_DETAIL);
    const char *hint = PQresultErrorField(session->failure, PG_DIAG_MESSAGE_HINT);
    text = text != NULL                                  ? text
           : session->failure != NULL                    ? PQresultErrorMessage(session->failure)
           : PQstatus(session->server) == CONNECTION_BAD ? PQerrorMessage(session->server)
                                                         : "no answer within \"timeout\"";
    char *whole = leat_scratch(ctx, SIZE);
    (void)snprintf(whole, SIZE, "%s%s%s%s%s", text, detail == NULL ? "" : ": ",
                   detail == NULL ? "" : detail, hint == NULL ? "" : ". ",
                   hint == NULL ? "" : hint);
    return whole;
}

static leat_status tell(const struct session *session, leat_context *ctx, const char *place,
                        leat_status status)
{
    return ctx == NULL ? status
                       : leat_fail(ctx, status, "%s%s", place, session_failure_text(session, ctx));
}

leat_status session_end(struct session *session, leat_context *ctx, const char *place)
{
    bool alive = !session->lost && PQpipelineSync(session->server) == 1;
    session->sent += alive;
    alive = alive && push(session);
    while (alive && session->answered < session->sent) {
        alive = wait_for(session, POLLIN) && push(session);
    }
    if (!alive) {
        leat_status status = tell(session, ctx, place, LEAT_ERR_RETRY);
        session_disconnect(session);
        return status;
    }
    return session->failure == NULL
               ? LEAT_OK
               : tell(session, ctx, place, meaning_of_failure(session->failure));
}

leat_status session_describe(struct session *session, leat_context *ctx, const char *text,
                             int count, const Oid *types)
{
    session_begin(session);
    session->lost = session->lost || PQsendPrepare(session->server, "", text, count, types) != 1 ||
                    PQsendDescribePrepared(session->server, "") != 1;
    session->sent += session->lost ? 0 : 2;
    return session_end(session, ctx, "");
}

leat_status session_ask(struct session *session, leat_context *ctx, const char *text,
                        const char *parameter, const char *place)
{
    const struct session_values values = {.count = 1, .texts = &parameter};
    session_begin(session);
    (void)session_send(session, text, &values);
    leat_status status = session_end(session, ctx, place);
    return status == LEAT_ERR_RECORD ? LEAT_ERR_FATAL : status;
}
