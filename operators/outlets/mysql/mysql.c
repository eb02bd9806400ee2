/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mysql: writes records into MariaDB or MySQL. A batch is one transaction, which begins with the
 * position of its partition.
 */
#include "base/try.h"
#include "outlets/plugin.h"
#include "outlets/sql/position.h"
#include "outlets/sql/statements.h"
#include "record/extensions/sink_settings.h"
#include "records.h"

#include <stdlib.h>
#include <string.h>

/* The table of positions is made by a text, so the session has the number of that statement. */
_Static_assert((int)POSITION_CREATE == SESSION_QUESTION && POSITION_MOVE + 1 == SESSION_WRITE,
               "statements and session agree");

/* Errors of the server: a key that is there, and a table that is not. */
enum { KEY_THERE = 1062, NO_COLUMN = 1054, NO_TABLE = 1146 };

struct outlet {
    struct session session;
    const char *application, *sink, *table;
    struct records *records;
};

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    session_finish(&outlet->session);
    records_free(outlet->records);
    free(outlet);
}

/* What each call begins with. */
static leat_status connect_again(struct outlet *outlet, leat_context *ctx)
{
    struct session *session = &outlet->session;
    session_allow(session);
    if (session->server != NULL) {
        return LEAT_OK;
    }
    leat_status status = session_connect(session, ctx);
    status = status == LEAT_OK ? records_prepare(outlet->records, session, ctx) : status;
    if (status != LEAT_OK) {
        session_disconnect(session);
    }
    return status;
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    if (self == NULL) {
        return statements_check(SQL_MYSQL, ctx);
    }
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    outlet->application = leat_param_string(ctx, "application");
    outlet->sink = leat_node(ctx);
    outlet->table = leat_param_string(ctx, "table");
    leat_status status = leat_sink_setting_status(ctx, session_init(&outlet->session, ctx));
    status = status == LEAT_OK ? records_read(ctx, &outlet->records) : status;
    status = status == LEAT_OK ? connect_again(outlet, ctx) : status;
    return sink_end_open(outlet, status, self, close_outlet);
}

/* ---- Positions ---- */

static MYSQL_BIND text_parameter(const char *text)
{
    return (MYSQL_BIND){.buffer_type = MYSQL_TYPE_STRING,
                        .buffer = (void *)(uintptr_t)text,
                        .buffer_length = strlen(text)};
}

static MYSQL_BIND number_parameter(const int64_t *number)
{
    return (MYSQL_BIND){.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = (void *)(uintptr_t)number};
}

/* Makes the table at the first call that needs it: who only opens the outlet changes nothing. */
static leat_status prepare_positions(struct outlet *outlet, leat_context *ctx)
{
    struct session *session = &outlet->session;
    leat_status status = LEAT_OK;
    for (int i = POSITION_READ; i <= POSITION_MOVE && status == LEAT_OK; i++) {
        const char *text = position_text(ctx, (enum position_statement)i, SQL_MYSQL, outlet->table);
        if (session->statements[i] != NULL) {
            continue;
        }
        status = session_prepare(session, ctx, i, text, outlet->table);
        if (status == LEAT_ERR_FATAL && session_error(session, i) == NO_TABLE) {
            const char *table = position_text(ctx, POSITION_CREATE, SQL_MYSQL, outlet->table);
            status = session_run(session, ctx, table);
            if (status == LEAT_ERR_FATAL) {
                (void)leat_fail(ctx, status,
                                "the table of positions is missing; please run: %s; %s", table,
                                mysql_error(session->server));
            }
            status =
                status == LEAT_OK ? session_prepare(session, ctx, i, text, outlet->table) : status;
        }
        if (status == LEAT_ERR_FATAL && session_error(session, i) == NO_COLUMN) {
            status = position_refuse(ctx, outlet->table, mysql_stmt_error(session->statements[i]));
        }
    }
    if (status != LEAT_OK) { /* some are not prepared */
        session_disconnect(session);
    }
    return status;
}

static leat_status read_position(void *self, leat_context *ctx, leat_position *position)
{
    struct outlet *outlet = self;
    struct session *session = &outlet->session;
    leat_status status = connect_again(outlet, ctx);
    status = status == LEAT_OK ? prepare_positions(outlet, ctx) : status;
    if (status == LEAT_OK) {
        int64_t partition = position->partition;
        long long found[2];
        bool any = false;
        MYSQL_BIND place[] = {text_parameter(outlet->application), text_parameter(outlet->sink),
                              text_parameter(position->topic), number_parameter(&partition)};
        MYSQL_BIND columns[] = {
            {.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = &found[0]},
            {.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = &found[1]},
        };
        (void)mysql_stmt_bind_param(session->statements[POSITION_READ], place);
        status = session_ask(session, ctx, POSITION_READ, columns, &any);
        position->offset = any ? found[0] : position->offset;
        position->hash = any ? found[1] : position->hash;
    }
    if (status != LEAT_OK) {
        session_disconnect(session);
    }
    return status;
}

static leat_status move_position(struct outlet *outlet, leat_context *ctx, const leat_batch *batch)
{
    struct session *session = &outlet->session;
    const leat_position *from = &batch->from;
    const leat_position *to = &batch->to;
    int64_t partition = to->partition;
    int which = from->offset < 0 ? POSITION_FIRST : POSITION_MOVE;
    MYSQL_BIND place[] = {text_parameter(outlet->application), text_parameter(outlet->sink),
                          text_parameter(to->topic), number_parameter(&partition)};
    MYSQL_BIND next[] = {number_parameter(&to->offset), number_parameter(&to->hash)};
    MYSQL_BIND last[] = {number_parameter(&from->offset), number_parameter(&from->hash)};
    MYSQL_BIND first[] = {place[0], place[1], place[2], place[3], next[0], next[1]};
    MYSQL_BIND move[] = {next[0],  next[1],  place[0], place[1],
                         place[2], place[3], last[0],  last[1]};
    (void)mysql_stmt_bind_param(session->statements[which], which == POSITION_FIRST ? first : move);
    leat_status status = session_execute(session, ctx, which, SESSION_OWN);
    if (status != LEAT_OK) {
        bool there = which == POSITION_FIRST && session_error(session, which) == KEY_THERE;
        return there ? LEAT_MOVED : status;
    }
    return mysql_stmt_affected_rows(session->statements[which]) == 1 ? LEAT_OK : LEAT_MOVED;
}

/* ---- Records ---- */

static leat_status fill_transaction(struct outlet *outlet, leat_context *ctx, leat_batch *batch,
                                    bool arrays)
{
    struct session *session = &outlet->session;
    TRY(session_run(session, ctx, "START TRANSACTION"));
    if (batch->from.offset != LEAT_NOT_KEPT) {
        TRY(move_position(outlet, ctx, batch));
    }
    TRY(records_write(outlet->records, session, ctx, batch, arrays));
    return session_run(session, ctx, "COMMIT");
}

/* An error that stops the run must name its record, so an array that had one is run again as single
   rows. The host finds a failed record by itself. */
static leat_status transact(struct outlet *outlet, leat_context *ctx, leat_batch *batch)
{
    for (bool arrays = true;; arrays = false) {
        leat_status status = fill_transaction(outlet, ctx, batch, arrays);
        if (status != LEAT_OK && session_undo(&outlet->session, ctx) != LEAT_OK) {
            batch->bad = batch->count;
            return LEAT_ERR_FATAL;
        }
        if (status != LEAT_ERR_FATAL || batch->bad < batch->count || !arrays ||
            outlet->session.server == NULL) {
            return status;
        }
    }
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    struct session *session = &outlet->session;
    bool keeps = batch->from.offset != LEAT_NOT_KEPT;
    leat_status status = connect_again(outlet, ctx);
    status = status == LEAT_OK && keeps ? prepare_positions(outlet, ctx) : status;
    status = status == LEAT_OK ? records_bind(outlet->records, session, ctx, batch) : status;
    status = status == LEAT_OK ? transact(outlet, ctx, batch) : status;
    if (status == LEAT_ERR_RETRY) { /* another server may stand behind the same name by now */
        session_disconnect(session);
    }
    return status;
}

static leat_status write_watched(void *self, leat_context *ctx, leat_batch *batch)
{
    static const leat_outlet calls = {.position = read_position, .write = write_batch};
    struct outlet *outlet = self;
    return keys_write(records_keys(outlet->records), &calls, self, ctx, batch);
}

static const leat_param params[] = {
    {"connection", LEAT_PARAM_STRING, NULL,
     "where: host= port= user= dbname= tls=verify or off; a host that begins with / is a socket"},
    {"password", LEAT_PARAM_SECRET, "", "of the user, like {\"file\": \"secrets/shop\"}"},
    STATEMENTS_PARAMS,
    {0}};

SINK_PLUGIN(.flags = LEAT_OUTLET_POSITIONS | LEAT_OUTLET_CHECKS, .name = "mysql", .version = "1.0",
            .summary = "Writes records into MariaDB or MySQL, each exactly once", .params = params,
            .open = open_outlet, .position = read_position, .write = write_watched,
            .close = close_outlet);
