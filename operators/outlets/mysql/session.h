/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Session: a connection to MariaDB or MySQL with its prepared statements.
 *
 * Invariants: no call waits beyond the deadline, which session_allow sets. Without a connection
 * there is no statement either. A function that fails has set the text.
 */
#ifndef LEAT_MYSQL_SESSION_H
#define LEAT_MYSQL_SESSION_H

#include "leat/outlet.h"
#include "outlets/password.h"

#include <mysql.h>

/* The numbers of the prepared statements. The first is the session's own. Those of position.h
   follow, then `write` and `delete`, then one for each form of upsert.h. */
enum { SESSION_QUESTION, SESSION_WRITE = 4, SESSION_UPSERT = 6, SESSION_STATEMENTS = 9 };

struct session {
    /* Of the parameter "connection". */
    char *words; /* its text, taken apart: the others point into it */
    const char *host, *user, *database;
    unsigned port;
    bool has_port, tls;
    struct password password;
    int64_t timeout_ms, deadline_ms;

    MYSQL *server; /* NULL: not connected */
    MYSQL_STMT *statements[SESSION_STATEMENTS];
    bool is_mariadb;
    size_t packet_size; /* the server takes no larger ones */
};

/** Whose fault an error is where the record could be it. */
enum session_cause { SESSION_OWN, SESSION_RECORD };

/** Reads "connection" and "timeout". */
leat_status session_init(struct session *session, leat_context *ctx);
/** Disconnects. */
void session_finish(struct session *session);

/** A call begins: it has `timeout` from now on. */
void session_allow(struct session *session);
/** LEAT_ERR_FATAL: refused. */
leat_status session_connect(struct session *session, leat_context *ctx);
void session_disconnect(struct session *session);

/** Runs a text without parameters that has no result. */
leat_status session_run(struct session *session, leat_context *ctx, const char *text);
/** Prepares a statement, `what` of the parameters; NULL = one of the outlet's own. */
leat_status session_prepare(struct session *session, leat_context *ctx, int statement,
                            const char *text, const char *what);
/** The columns of a table, which are valid until the next such call. `what` is as above. */
leat_status session_describe(struct session *session, leat_context *ctx, const char *table,
                             const char *what, const MYSQL_FIELD **columns, size_t *count);
/** Runs a prepared statement, whose parameters are bound, and drops what it returns. */
leat_status session_execute(struct session *session, leat_context *ctx, int statement,
                            enum session_cause cause);
/** The same for a question: binds the columns of its answer and fetches the first row. */
leat_status session_ask(struct session *session, leat_context *ctx, int statement,
                        MYSQL_BIND *columns, bool *found);
/** Ends the transaction without a trace, or else the connection, which has the same effect. The
 * text of the failure before stays. LEAT_ERR_FATAL: something could not be undone. */
leat_status session_undo(struct session *session, leat_context *ctx);
/** The number of the last error of a statement. */
unsigned session_error(const struct session *session, int statement);

#endif
