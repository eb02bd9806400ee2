/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Session: a connection to PostgreSQL. Commands go out one behind the other, without waiting for
 * answers, up to session_end: that is one pipeline.
 *
 * Invariants
 *  - Nothing waits beyond the deadline.
 *  - Answers are read while commands are sent. Else both sides would wait for ever as soon as the
 *    buffers between them are full.
 *  - A pipeline needs nothing that an earlier one left in the server: pgbouncer may give each
 *    transaction another one. So there is the unnamed statement alone.
 */
#ifndef LEAT_OUTLETS_POSTGRESQL_SESSION_H
#define LEAT_OUTLETS_POSTGRESQL_SESSION_H

#include "leat/outlet.h"
#include "outlets/password.h"

#include <libpq-fe.h>

struct session {
    const char *connection; /* as the user wrote it */
    struct password password;
    char name[256]; /* the application's, for the server */
    int64_t timeout_ms, deadline_ms;
    PGconn *server;  /* NULL: not connected */
    bool lost;       /* the connection, within this pipeline */
    bool updated;    /* An UPDATE of this pipeline has found a row. */
    size_t unpushed; /* about so many bytes wait in memory */
    size_t sent, answered;
    size_t failed;     /* the number of the first command that failed, counted from 0 */
    PGresult *failure; /* what it answered; NULL: none failed */
    PGresult *last;    /* the answer of the last command */
};

/** The parameters of a command, as PQsendQueryParams takes them. */
struct session_values {
    int count;
    const char *const *texts;
    const int *sizes, *formats; /* of text, format 0, the size is not looked at */
    size_t size;                /* of all */
    const Oid *types;           /* NULL, or 0 for one of them, leaves the type to the server. */
};

/** Refuses a `connection` that holds a password or is none. */
leat_status session_check(const struct session *session, leat_context *ctx);
leat_status session_connect(struct session *session, leat_context *ctx);
void session_disconnect(struct session *session);

/** From now on there is `timeout_ms`. */
void session_allow(struct session *session);
/** Begins a pipeline. */
void session_begin(struct session *session);
/** Sends a command; text NULL: the same as before with other values. False: a command has failed or
 * the connection is lost, so that sending more is of no use. */
bool session_send(struct session *session, const char *text, const struct session_values *values);
/** Waits for all answers. Says what the first failure means, with `place` before the database's
 * text. A lost connection is LEAT_ERR_RETRY and closed. ctx NULL: nobody wants the text. */
leat_status session_end(struct session *session, leat_context *ctx, const char *place);
/** A pipeline that asks which parameters a statement has: then `last` tells. The first `count` of
 * them have these types. */
leat_status session_describe(struct session *session, leat_context *ctx, const char *text,
                             int count, const Oid *types);
/** A pipeline with one question of the sink's own, which has one parameter; `last` answers. */
leat_status session_ask(struct session *session, leat_context *ctx, const char *text,
                        const char *parameter, const char *place);
/** The first failure in words, in scratch memory. */
const char *session_failure_text(const struct session *session, leat_context *ctx);
/** Whether a command failed with this SQLSTATE. */
bool session_failed_with(const struct session *session, const char *state);

#endif
