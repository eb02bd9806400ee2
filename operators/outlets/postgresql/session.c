/* SPDX-License-Identifier: Apache-2.0 */
#include "session.h"

#include "outlets/network.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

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
    /* Of the record: wrong data, a constraint, too long for a page or an index, RAISE. */
    static const char *const records[] = {"21", "22", "23", "44", "54000", "P0001", NULL};
    /* Of the moment: connection, read-only, deadlock, resources, locks, shutdown, disk. */
    static const char *const moments[] = {"08", "25006", "40", "53", "55", "57", "58", NULL};
    return is_among(state, records)   ? LEAT_ERR_RECORD
           : is_among(state, moments) ? LEAT_ERR_RETRY
                                      : LEAT_ERR_FATAL;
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
    char host[256];
    bool local = true;
    while (*hosts != 0 && local) {
        size_t size = strcspn(hosts, ",");
        (void)snprintf(host, sizeof host, "%.*s", (int)size, hosts);
        local = network_is_local(host);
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
                             "\"connection\" holds \"%s\", but it is no secret: give \"password\" "
                             "beside it, like {\"file\": \"secrets/shop\"}",
                             secrets[i]);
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

static leat_status refused(struct session *session, leat_context *ctx)
{
    const char *text = PQerrorMessage(session->server);
    const char *place = strstr(text, "\nLOCATION:"); /* in the server's source */
    char state[STATE_SIZE + 1];
    find_state(text, state);
    bool lasting = PQconnectionNeedsPassword(session->server) || is_tls_refused(text);
    leat_status status = *state != 0 ? meaning(state) : lasting ? LEAT_ERR_FATAL : LEAT_ERR_RETRY;
    int size = place == NULL ? (int)strlen(text) : (int)(place - text);
    return leat_fail(ctx, status == LEAT_ERR_RECORD ? LEAT_ERR_FATAL : status, "%.*s", size, text);
}

static void ignore_notice(void *opaque, const PGresult *notice)
{
    (void)opaque;
    (void)notice;
}

leat_status session_connect(struct session *session, leat_context *ctx)
{
    char silence[24]; /* a host that does not answer leaves time for the next one */
    (void)snprintf(silence, sizeof silence, "%d", (int)(session->timeout_ms / 3) + 1);
    /* What stands before "dbname" holds unless the user says otherwise. */
    const char *const names[] = {"application_name",
                                 "tcp_user_timeout",
                                 "target_session_attrs",
                                 "dbname",
                                 "password",
                                 "client_encoding",
                                 NULL};
    const char *const values[] = {session->name,     silence, "read-write", session->connection,
                                  session->password, "UTF8",  NULL};
    session->server = PQconnectStartParams(names, values, 1);
    if (session->server == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    (void)PQsetErrorVerbosity(session->server, PQERRORS_VERBOSE);
    (void)PQsetNoticeReceiver(session->server, ignore_notice, NULL);
    PostgresPollingStatusType step =
        PQstatus(session->server) == CONNECTION_BAD ? PGRES_POLLING_FAILED : PGRES_POLLING_WRITING;
    leat_status status = LEAT_OK;
    while (status == LEAT_OK && step != PGRES_POLLING_OK) {
        if (step == PGRES_POLLING_FAILED) {
            status = refused(session, ctx);
        } else if (!wait_for(session, step == PGRES_POLLING_READING ? POLLIN : POLLOUT)) {
            status = leat_fail(ctx, LEAT_ERR_RETRY, "%s:%s did not let us in within \"timeout\"",
                               PQhost(session->server), PQport(session->server));
        } else {
            step = PQconnectPoll(session->server);
        }
    }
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
                            : PQsendQueryParams(session->server, text, values->count, NULL,
                                                values->texts, values->sizes, values->formats, 0);
    session->sent += sent == 1;
    session->lost = sent != 1;
    session->unpushed += COMMAND_SIZE + values->size;
    if (session->unpushed >= CHUNK_SIZE && !session->lost) {
        session->lost = !push(session);
    }
    return !session->lost && session->failure == NULL;
}

void session_describe(struct session *session, const char *text)
{
    session->lost = session->lost || PQsendPrepare(session->server, "", text, 0, NULL) != 1 ||
                    PQsendDescribePrepared(session->server, "") != 1;
    session->sent += session->lost ? 0 : 2;
}

/* The first failure in words. */
static leat_status tell(const struct session *session, leat_context *ctx, const char *place,
                        leat_status status)
{
    const char *text = PQresultErrorField(session->failure, PG_DIAG_MESSAGE_PRIMARY);
    const char *detail = PQresultErrorField(session->failure, PG_DIAG_MESSAGE_DETAIL);
    const char *hint = PQresultErrorField(session->failure, PG_DIAG_MESSAGE_HINT);
    text = text != NULL                                  ? text
           : session->failure != NULL                    ? PQresultErrorMessage(session->failure)
           : PQstatus(session->server) == CONNECTION_BAD ? PQerrorMessage(session->server)
                                                         : "no answer within \"timeout\"";
    return ctx == NULL ? status
                       : leat_fail(ctx, status, "%s%s%s%s%s%s", place, text,
                                   detail == NULL ? "" : ": ", detail == NULL ? "" : detail,
                                   hint == NULL ? "" : ". ", hint == NULL ? "" : hint);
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
    const char *state = PQresultErrorField(session->failure, PG_DIAG_SQLSTATE);
    return session->failure == NULL
               ? LEAT_OK
               : tell(session, ctx, place, state == NULL ? LEAT_ERR_RETRY : meaning(state));
}
