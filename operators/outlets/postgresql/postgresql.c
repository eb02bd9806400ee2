/* SPDX-License-Identifier: Apache-2.0 */
/*
 * postgresql: writes records into PostgreSQL. A batch is one transaction, which goes out as one
 * pipeline: BEGIN, the position, a command for each record, COMMIT.
 */
#include "base/try.h"
#include "commands.h"
#include "outlets/plugin.h"
#include "outlets/sql/position.h"
#include "outlets/sql/statements.h"
#include "record/extensions/sink_settings.h"
#include "record/extensions/time_zone.h"
#include "record/extensions/upgrade.h"
#include "record/time/zone.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ZONE_COMMAND_SIZE = 320 };

struct outlet {
    struct session session;
    const char *application, *sink, *table;
    struct commands *commands;
    char set_zone[ZONE_COMMAND_SIZE];
    bool check_interval; /* the server can notice that a client is gone while it works for it */
};

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    session_disconnect(&outlet->session);
    password_finish(&outlet->session.password);
    commands_free(outlet->commands);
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
    if (status == LEAT_OK) {
        session_begin(session);
        (void)session_send(
            session, "SELECT set_config('client_connection_check_interval', '1s', true)", NULL);
        outlet->check_interval = session_end(session, NULL, "") == LEAT_OK;
        status = commands_describe(outlet->commands, session, ctx);
    }
    if (status != LEAT_OK) {
        session_disconnect(session);
    }
    return status;
}

/* The server would count the text '+01:00' west of Greenwich, but it counts a number east. */
static void choose_zone(struct outlet *outlet, leat_context *ctx)
{
    const struct leat_time_zone zone = leat_time_zone(ctx);
    if (zone.rules == NULL || leat_zone_is_utc(zone.rules) || strchr("+-", zone.name[0]) == NULL) {
        (void)snprintf(outlet->set_zone, sizeof outlet->set_zone, "SET LOCAL TIME ZONE $z$%s$z$",
                       zone.rules == NULL || leat_zone_is_utc(zone.rules) ? "UTC" : zone.name);
    } else {
        (void)snprintf(outlet->set_zone, sizeof outlet->set_zone,
                       "SET LOCAL TIME ZONE INTERVAL '%d seconds'",
                       zone.rules->periods->type.offset_s);
    }
}

/* Until 0.6.0, a session had the zone of the server, which only the server knows. */
static void declare_changed_zone(struct outlet *outlet, leat_context *ctx)
{
    const char *own = PQparameterStatus(outlet->session.server, "TimeZone");
    const struct leat_time_zone job = leat_time_zone(ctx);
    leat_zone *zone = NULL;
    bool is_utc = own != NULL && leat_zone_open(own, &zone) == NULL && leat_zone_is_utc(zone);
    leat_zone_close(zone);
    if (own != NULL &&
        (job.rules == NULL || leat_zone_is_utc(job.rules) ? !is_utc : strcmp(own, job.name) != 0)) {
        char text[400];
        (void)snprintf(text, sizeof text,
                       "a time without an offset is now in the job's time_zone or else in UTC, and "
                       "not in the server's zone; for the old meaning set time_zone to %.100s",
                       own);
        leat_declare_changed_meaning(ctx, text);
    }
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    if (self == NULL) {
        return statements_check(SQL_POSTGRESQL, ctx);
    }
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    struct session *session = &outlet->session;
    outlet->application = leat_param_string(ctx, "application");
    outlet->sink = leat_node(ctx);
    outlet->table = leat_param_string(ctx, "table");
    session->connection = leat_param_string(ctx, "connection");
    session->timeout_ms = leat_param_int(ctx, "timeout");
    (void)snprintf(session->name, sizeof session->name, "leat/%s/%s", outlet->application,
                   outlet->sink);
    choose_zone(outlet, ctx);
    leat_status status = leat_sink_setting_status(ctx, session_check(session, ctx));
    status = status == LEAT_OK ? commands_read(ctx, &outlet->commands) : status;
    status = status == LEAT_OK ? connect_again(outlet, ctx) : status;
    if (status == LEAT_OK && leat_extension(ctx, LEAT_UPGRADE) != NULL) {
        declare_changed_zone(outlet, ctx);
    }
    return sink_end_open(outlet, status, self, close_outlet);
}

/* ---- Positions ---- */

enum { PLACE_COUNT = 4, POSITION_COUNT = 8, NUMBER_SIZE = 24 };

/* Sends a statement of position.h; `to` and `from` may be NULL as far as it has no such parameters.
 */
static void send_position(struct outlet *outlet, leat_context *ctx,
                          enum position_statement statement, const leat_position *place,
                          const leat_position *to, const leat_position *from)
{
    char numbers[POSITION_COUNT][NUMBER_SIZE];
    const char *texts[POSITION_COUNT] = {outlet->application, outlet->sink, place->topic,
                                         numbers[3]};
    struct session_values values = {.count = PLACE_COUNT, .texts = texts};
    (void)snprintf(numbers[3], NUMBER_SIZE, "%" PRId32, place->partition);
    for (const leat_position *position = to; position != NULL;
         position = position == to ? from : NULL) {
        int i = values.count;
        (void)snprintf(numbers[i], NUMBER_SIZE, "%" PRId64, position->offset);
        (void)snprintf(numbers[i + 1], NUMBER_SIZE, "%" PRId64, position->hash);
        texts[i] = numbers[i];
        texts[i + 1] = numbers[i + 1];
        values.count += 2;
    }
    (void)session_send(&outlet->session,
                       position_text(ctx, statement, SQL_POSTGRESQL, outlet->table), &values);
}

static leat_status create_table(struct outlet *outlet, leat_context *ctx)
{
    struct session *session = &outlet->session;
    const char *text = position_text(ctx, POSITION_CREATE, SQL_POSTGRESQL, outlet->table);
    session_begin(session);
    (void)session_send(session, text, NULL);
    leat_status status = session_end(session, ctx, "");
    /* Another writer has made it at the same time. The server notices that by a key of its
       catalogue, by the name of the table, or by the name of its type. */
    if (status == LEAT_ERR_RECORD || session_failed_with(session, "42P07") ||
        session_failed_with(session, "42710")) {
        return LEAT_OK;
    }
    const char *why = PQresultErrorField(session->failure, PG_DIAG_MESSAGE_PRIMARY);
    return status != LEAT_ERR_FATAL
               ? status
               : leat_fail(ctx, status,
                           "the table for positions is missing and cannot be made: %s. Please make "
                           "it, and grant SELECT, INSERT and UPDATE on it: %s",
                           why, text);
}

static leat_status ask_position(struct outlet *outlet, leat_context *ctx, leat_position *position)
{
    struct session *session = &outlet->session;
    session_begin(session);
    send_position(outlet, ctx, POSITION_READ, position, NULL, NULL);
    TRY(session_end(session, ctx, ""));
    if (PQntuples(session->last) == 1) {
        position->offset = strtoll(PQgetvalue(session->last, 0, 0), NULL, 10);
        position->hash = strtoll(PQgetvalue(session->last, 0, 1), NULL, 10);
    }
    return LEAT_OK;
}

static leat_status read_position(void *self, leat_context *ctx, leat_position *position)
{
    struct outlet *outlet = self;
    leat_status status = connect_again(outlet, ctx);
    status = status == LEAT_OK ? ask_position(outlet, ctx, position) : status;
    if (session_failed_with(&outlet->session, "42P01")) {
        status = create_table(outlet, ctx);
        status = status == LEAT_OK ? ask_position(outlet, ctx, position) : status;
    }
    return session_failed_with(&outlet->session, "42703")
               ? position_refuse(
                     ctx, outlet->table,
                     PQresultErrorField(outlet->session.failure, PG_DIAG_MESSAGE_PRIMARY))
               : status;
}

/* ---- Records ---- */

/* Sends the commands, until the database refuses something. */
static void send_commands(struct session *session, const struct command *commands, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct command *command = &commands[i];
        bool same = i > 0 && command->text == command[-1].text &&
                    command->values.types == command[-1].values.types;
        if (!session_send(session, same ? NULL : command->text, &command->values)) {
            return;
        }
    }
}

static void send_begin(struct outlet *outlet)
{
    struct session *session = &outlet->session;
    char text[64];
    (void)snprintf(text, sizeof text, "SET LOCAL lock_timeout = %" PRId64,
                   session->timeout_ms / 2 + 1);
    session_begin(session);
    (void)session_send(session, "BEGIN", NULL);
    (void)session_send(session, text, NULL);
    (void)session_send(session, outlet->set_zone, NULL);
    if (outlet->check_interval) {
        (void)session_send(session, "SET LOCAL client_connection_check_interval = '1s'", NULL);
    }
}

/* A writer that was stopped within its pipeline keeps its locks, and no time-out of the server ends
   it. It is known by its name and by its lock on the positions. */
static void end_stopped(struct outlet *outlet, leat_context *ctx)
{
    struct session *session = &outlet->session;
    char age[NUMBER_SIZE];
    (void)snprintf(age, sizeof age, "%" PRId64 "ms", session->timeout_ms);
    const char *const texts[] = {outlet->table, age};
    const struct session_values values = {.count = 2, .texts = texts};
    session_begin(session);
    (void)session_send(session,
                       "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE "
                       "application_name = current_setting('application_name') AND "
                       "usename = current_user AND pid <> pg_backend_pid() AND pid IN "
                       "(SELECT pid FROM pg_locks WHERE relation = to_regclass($1)) AND "
                       "xact_start < now() - $2::interval",
                       &values);
    if (session_end(session, NULL, "") == LEAT_OK && PQntuples(session->last) > 0) {
        leat_log(ctx, LEAT_LOG_WARN,
                 "ended a transaction of a stopped writer, which was older than \"timeout\"");
    }
}

/* The commands of a batch's records. */
struct sent {
    struct command *commands;
    size_t count;
    size_t begin; /* the number of the first one in the pipeline */
};

/* What a refused batch means. */
static leat_status classify(const struct outlet *outlet, leat_context *ctx, leat_batch *batch,
                            const struct sent *sent, leat_status answer)
{
    const struct session *session = &outlet->session;
    bool of_position = batch->from.offset != LEAT_NOT_KEPT && session->failed + 1 == sent->begin;
    if (of_position && session_failed_with(session, "22012")) {
        return LEAT_MOVED;
    }
    if (of_position && session_failed_with(session, "42P01")) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "the table of positions is gone");
    }
    if (answer == LEAT_ERR_RETRY) {
        return answer;
    }
    if (session->failed < sent->begin || sent->count == 0) {
        return LEAT_ERR_FATAL;
    }
    if (session->failed >= sent->begin + sent->count) {
        return answer; /* A constraint that is checked at the commit names no record. */
    }
    const struct command *command = &sent->commands[session->failed - sent->begin];
    batch->bad = command->record;
    return commands_blame(outlet->commands, session, ctx, command, answer);
}

static void roll_back(struct session *session)
{
    if (session->server != NULL && PQtransactionStatus(session->server) != PQTRANS_IDLE) {
        session_begin(session);
        (void)session_send(session, "ROLLBACK", NULL);
        (void)session_end(session, NULL, "");
    }
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    struct session *session = &outlet->session;
    TRY(connect_again(outlet, ctx));
    struct sent sent = {0};
    TRY(commands_make(outlet->commands, session, ctx, batch, &sent.commands, &sent.count));
    send_begin(outlet);
    if (batch->from.offset != LEAT_NOT_KEPT) {
        bool first = batch->from.offset < 0;
        send_position(outlet, ctx, first ? POSITION_FIRST : POSITION_MOVE, &batch->to, &batch->to,
                      first ? NULL : &batch->from);
    }
    sent.begin = session->sent;
    send_commands(session, sent.commands, sent.count);
    (void)session_send(session, "COMMIT", NULL);
    leat_status answer = session_end(session, ctx, "");
    bool locked = session_failed_with(session, "55P03");
    leat_status status = LEAT_OK;
    if (answer != LEAT_OK) {
        status = classify(outlet, ctx, batch, &sent, answer);
    } else if (strcmp(PQcmdStatus(session->last), "COMMIT") != 0) {
        status =
            leat_fail(ctx, LEAT_ERR_RETRY, "COMMIT was answered by %s", PQcmdStatus(session->last));
    } else {
        commands_observe(outlet->commands, ctx, batch, session->updated);
    }
    roll_back(session);
    if (locked) {
        end_stopped(outlet, ctx);
    }
    return status;
}

static leat_status write_watched(void *self, leat_context *ctx, leat_batch *batch)
{
    static const leat_outlet calls = {.position = read_position, .write = write_batch};
    struct outlet *outlet = self;
    return keys_write(commands_keys(outlet->commands), &calls, self, ctx, batch);
}

static const leat_param params[] = {
    {"connection", LEAT_PARAM_STRING, NULL,
     "where the database is, in the words of libpq or as a URI; without a password"},
    {"password", LEAT_PARAM_SECRET, "", "the user's password"},
    STATEMENTS_PARAMS,
    {"nul", LEAT_PARAM_ENUM, "fail", "fail|strip: a NUL in a text, which PostgreSQL cannot store"},
    {0}};

SINK_PLUGIN(.flags = LEAT_OUTLET_POSITIONS | LEAT_OUTLET_CHECKS, .name = "postgresql",
            .version = "1.0", .summary = "Writes records into PostgreSQL, each exactly once",
            .params = params, .open = open_outlet, .position = read_position,
            .write = write_watched, .close = close_outlet);
