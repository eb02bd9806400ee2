/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sqlite: writes records into an SQLite database. A batch is one transaction, which begins with the
 * position of its partition.
 */
#include "outlets/sql/position.h"

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { PROGRESS_STEPS = 100000 };

/* The statements of the outlet itself: those of position.h, and these. */
enum own { BEGIN = POSITION_MOVE + 1, COMMIT, ROLLBACK, OWN_COUNT };
static const char *const texts[OWN_COUNT] = {
    [BEGIN] = "BEGIN IMMEDIATE",
    [COMMIT] = "COMMIT",
    [ROLLBACK] = "ROLLBACK",
};

struct outlet {
    sqlite3 *connection;
    const char *application, *sink, *table;
    sqlite3_stmt *own[OWN_COUNT];
    struct query queries[2]; /* write, delete */
    sqlite3_stmt *compiled[2];
    struct query_value *values;
    int64_t timeout_ms, deadline_ms;
};

static int64_t now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int out_of_time(void *opaque)
{
    const struct outlet *outlet = opaque;
    return now_ms() > outlet->deadline_ms;
}

/* What a code of SQLite means for the host. */
static leat_status failed(const struct outlet *outlet, leat_context *ctx, int code)
{
    const char *text = code == SQLITE_INTERRUPT ? "it took longer than \"timeout\" allows"
                                                : sqlite3_errmsg(outlet->connection);
    switch (code & 0xff) {
    case SQLITE_CONSTRAINT:
    case SQLITE_MISMATCH:
    case SQLITE_TOOBIG:
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s", text);
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
    case SQLITE_FULL:
    case SQLITE_IOERR:
    case SQLITE_CANTOPEN:
    case SQLITE_READONLY:
    case SQLITE_NOMEM:
    case SQLITE_INTERRUPT:
    case SQLITE_PROTOCOL:
        return leat_fail(ctx, LEAT_ERR_RETRY, "%s", text);
    default:
        return leat_fail(ctx, LEAT_ERR_FATAL, "%s", text);
    }
}

/* Runs a statement to its end. */
static int run(sqlite3_stmt *statement)
{
    int code = SQLITE_ROW;
    while (code == SQLITE_ROW) {
        code = sqlite3_step(statement);
    }
    int reset = sqlite3_reset(statement);
    return code == SQLITE_DONE ? SQLITE_OK : reset != SQLITE_OK ? reset : code;
}

/* ---- Open and close ---- */

static leat_status prepare(struct outlet *outlet, leat_context *ctx, const char *text,
                           sqlite3_stmt **statement)
{
    int code = sqlite3_prepare_v3(outlet->connection, text, -1, SQLITE_PREPARE_PERSISTENT,
                                  statement, NULL);
    return code == SQLITE_OK ? LEAT_OK : failed(outlet, ctx, code);
}

static leat_status prepare_own(struct outlet *outlet, leat_context *ctx, int own)
{
    const char *text = texts[own];
    if (outlet->own[own] != NULL) {
        return LEAT_OK;
    }
    if (text == NULL) {
        text = position_text(ctx, (enum position_statement)own, QUERY_SQLITE, outlet->table);
    }
    return prepare(outlet, ctx, text, &outlet->own[own]);
}

static leat_status prepare_queries(struct outlet *outlet, leat_context *ctx)
{
    static const char *const names[] = {"write", "delete"};
    size_t most = 0;
    leat_status status = LEAT_OK;
    for (int i = 0; i < 2 && status == LEAT_OK; i++) {
        struct query *query = &outlet->queries[i];
        status = query_read(query, QUERY_SQLITE, ctx, names[i]);
        if (status == LEAT_OK && query->text != NULL) {
            status = prepare(outlet, ctx, query->text, &outlet->compiled[i]);
        }
        most = query->count > most ? query->count : most;
    }
    outlet->values = calloc(most + 1, sizeof *outlet->values);
    if (status == LEAT_OK && outlet->compiled[0] == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"write\" is empty");
    }
    return status;
}

static leat_status connect_file(struct outlet *outlet, leat_context *ctx)
{
    const char *file = leat_param_string(ctx, "file");
    const char *directory = leat_param_string(ctx, "directory");
    size_t size = strlen(directory) + strlen(file) + 2;
    char *path = leat_scratch(ctx, size);
    (void)snprintf(path, size, *file == '/' ? "%.0s%s" : "%s/%s", directory, file);
    /* One thread uses it, so no call need take a lock. */
    int code = sqlite3_open_v2(path, &outlet->connection,
                               SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL);
    if (code != SQLITE_OK) {
        return leat_fail(ctx, LEAT_ERR_RETRY,
                         "%s: %s; the file with your tables must be there before the start", path,
                         sqlite3_errmsg(outlet->connection));
    }
    (void)sqlite3_extended_result_codes(outlet->connection, 1);
    (void)sqlite3_busy_timeout(outlet->connection, (int)(outlet->timeout_ms / 2));
    sqlite3_progress_handler(outlet->connection, PROGRESS_STEPS, out_of_time, outlet);
    code = sqlite3_exec(outlet->connection, "PRAGMA journal_mode = WAL", NULL, NULL, NULL);
    return code == SQLITE_OK ? LEAT_OK : failed(outlet, ctx, code);
}

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    for (int i = 0; i < OWN_COUNT; i++) {
        (void)sqlite3_finalize(outlet->own[i]);
    }
    for (int i = 0; i < 2; i++) {
        (void)sqlite3_finalize(outlet->compiled[i]);
        query_finish(&outlet->queries[i]);
    }
    (void)sqlite3_close(outlet->connection);
    free(outlet->values);
    free(outlet);
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    outlet->application = leat_param_string(ctx, "application");
    outlet->sink = leat_node(ctx);
    outlet->table = leat_param_string(ctx, "table");
    outlet->timeout_ms = leat_param_int(ctx, "timeout");
    outlet->deadline_ms = now_ms() + outlet->timeout_ms;
    leat_status status = connect_file(outlet, ctx);
    status = status == LEAT_OK ? prepare_queries(outlet, ctx) : status;
    for (int i = BEGIN; i < OWN_COUNT && status == LEAT_OK; i++) {
        status = prepare_own(outlet, ctx, i);
    }
    if (status != LEAT_OK) {
        close_outlet(outlet);
        return status;
    }
    *self = outlet;
    return LEAT_OK;
}

/* ---- Positions ---- */

/* What each call begins with. What is written into a file that has lost its name is lost, and
   SQLite would add the log of the old file to the new one. */
static leat_status begin(struct outlet *outlet, leat_context *ctx)
{
    int moved = 0;
    const char *path = sqlite3_db_filename(outlet->connection, "main");
    outlet->deadline_ms = now_ms() + outlet->timeout_ms;
    (void)sqlite3_file_control(outlet->connection, "main", SQLITE_FCNTL_HAS_MOVED, &moved);
    return moved == 0 ? LEAT_OK
                      : leat_fail(ctx, LEAT_ERR_FATAL,
                                  "%s was replaced while it was open. While nobody uses it, put "
                                  "the new file there again, delete %s-wal and %s-shm, and start "
                                  "again (.restore of sqlite3 works at any time)",
                                  path, path, path);
}

static void bind_place(const struct outlet *outlet, sqlite3_stmt *statement,
                       const leat_position *position)
{
    (void)sqlite3_bind_text(statement, 1, outlet->application, -1, SQLITE_STATIC);
    (void)sqlite3_bind_text(statement, 2, outlet->sink, -1, SQLITE_STATIC);
    (void)sqlite3_bind_text(statement, 3, position->topic, -1, SQLITE_TRANSIENT);
    (void)sqlite3_bind_int(statement, 4, position->partition);
}

/* Makes the table at the first call that needs it: who only opens the outlet changes nothing. */
static leat_status prepare_positions(struct outlet *outlet, leat_context *ctx)
{
    if (outlet->own[POSITION_MOVE] != NULL) {
        return LEAT_OK;
    }
    leat_status status = prepare_own(outlet, ctx, POSITION_CREATE);
    int code = status == LEAT_OK ? run(outlet->own[POSITION_CREATE]) : SQLITE_OK;
    status = code == SQLITE_OK ? status : failed(outlet, ctx, code);
    for (int i = POSITION_READ; i <= POSITION_MOVE && status == LEAT_OK; i++) {
        status = prepare_own(outlet, ctx, i);
    }
    return status;
}

static leat_status read_position(void *self, leat_context *ctx, leat_position *position)
{
    struct outlet *outlet = self;
    leat_status status = begin(outlet, ctx);
    status = status == LEAT_OK ? prepare_positions(outlet, ctx) : status;
    if (status != LEAT_OK) {
        return status;
    }
    sqlite3_stmt *statement = outlet->own[POSITION_READ];
    bind_place(outlet, statement, position);
    int code = sqlite3_step(statement);
    if (code == SQLITE_ROW) {
        position->offset = sqlite3_column_int64(statement, 0);
        position->hash = sqlite3_column_int64(statement, 1);
    }
    int reset = sqlite3_reset(statement);
    return code == SQLITE_ROW || code == SQLITE_DONE ? LEAT_OK : failed(outlet, ctx, reset);
}

static leat_status move_position(struct outlet *outlet, leat_context *ctx, const leat_batch *batch)
{
    sqlite3_stmt *statement = outlet->own[batch->from.offset < 0 ? POSITION_FIRST : POSITION_MOVE];
    bind_place(outlet, statement, &batch->to);
    (void)sqlite3_bind_int64(statement, 5, batch->to.offset);
    (void)sqlite3_bind_int64(statement, 6, batch->to.hash);
    if (batch->from.offset >= 0) {
        (void)sqlite3_bind_int64(statement, 7, batch->from.offset);
        (void)sqlite3_bind_int64(statement, 8, batch->from.hash);
    }
    int code = run(statement);
    return code != SQLITE_OK                          ? failed(outlet, ctx, code)
           : sqlite3_changes(outlet->connection) == 1 ? LEAT_OK
                                                      : LEAT_MOVED;
}

/* ---- Records ---- */

/* A whole number that is too large for the database keeps its digits as a text. */
static void bind_number(sqlite3_stmt *statement, int place, leat_bytes digits)
{
    const char *text = digits.data;
    bool negative = *text == '-';
    bool large = false;
    int64_t whole = 0;
    const char *at = text + negative;
    for (; *at >= '0' && *at <= '9'; at++) { /* strtoll would cost a thirtieth of a small row */
        large = large || __builtin_mul_overflow(whole, 10, &whole) ||
                __builtin_add_overflow(whole, negative ? '0' - *at : *at - '0', &whole);
    }
    if (*at != 0) {
        (void)sqlite3_bind_double(statement, place, strtod(text, NULL));
    } else if (!large) {
        (void)sqlite3_bind_int64(statement, place, whole);
    } else {
        (void)sqlite3_bind_text(statement, place, text, (int)digits.size, SQLITE_STATIC);
    }
}

/* Text that is none, or holds a NUL, is a BLOB. A number is one here too. */
static void bind_value(sqlite3_stmt *statement, int place, const struct query_value *value)
{
    const char *text = value->bytes.data;
    int size = (int)value->bytes.size;
    switch (value->kind) {
    case QUERY_NULL:
        (void)sqlite3_bind_null(statement, place);
        return;
    case QUERY_BOOLEAN:
        (void)sqlite3_bind_int(statement, place, *text == 't');
        return;
    case QUERY_NUMBER:
        bind_number(statement, place, value->bytes);
        return;
    case QUERY_BYTES:
    case QUERY_TEXT:
        if (value->kind == QUERY_TEXT || query_is_text(value->bytes)) {
            (void)sqlite3_bind_text(statement, place, text, size, SQLITE_STATIC);
        } else {
            (void)sqlite3_bind_blob(statement, place, text, size, SQLITE_STATIC);
        }
        return;
    }
}

static leat_status write_record(struct outlet *outlet, leat_context *ctx, const leat_record *record)
{
    int which = record->value.data == NULL && outlet->compiled[1] != NULL;
    const struct query *query = &outlet->queries[which];
    leat_status status = query_bind(query, ctx, record, outlet->values);
    if (status != LEAT_OK) {
        return status;
    }
    for (size_t i = 0; i < query->count; i++) {
        bind_value(outlet->compiled[which], (int)i + 1, &outlet->values[i]);
    }
    int code = run(outlet->compiled[which]);
    return code == SQLITE_OK ? LEAT_OK : failed(outlet, ctx, code);
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    bool kept = batch->from.offset != LEAT_NOT_KEPT;
    leat_status status = begin(outlet, ctx);
    status = status == LEAT_OK && kept ? prepare_positions(outlet, ctx) : status;
    int code = status == LEAT_OK ? run(outlet->own[BEGIN]) : SQLITE_OK;
    if (status != LEAT_OK || code != SQLITE_OK) {
        return status != LEAT_OK ? status : failed(outlet, ctx, code);
    }
    status = kept ? move_position(outlet, ctx, batch) : LEAT_OK;
    for (size_t i = 0; i < batch->count && status == LEAT_OK; i++) {
        status = write_record(outlet, ctx, &batch->records[i]);
        batch->bad = status == LEAT_ERR_RECORD ? i : batch->bad;
    }
    if (status == LEAT_OK) {
        code = run(outlet->own[COMMIT]);
        status = code == SQLITE_OK ? LEAT_OK : failed(outlet, ctx, code);
        /* A constraint that is checked at the commit belongs to no record that is known. */
        batch->bad = batch->count;
    }
    if (status != LEAT_OK && sqlite3_get_autocommit(outlet->connection) == 0) {
        (void)run(outlet->own[ROLLBACK]);
    }
    return status;
}

static const leat_param params[] = {
    {"file", LEAT_PARAM_STRING, NULL, "the database; a relative path begins at the topology file"},
    {"write", LEAT_PARAM_STRING, NULL, "the statement for each record: a text or a list of lines"},
    {"delete", LEAT_PARAM_STRING, "",
     "the one for a record whose value is null; \"write\" if empty"},
    {"table", LEAT_PARAM_STRING, "leat_position", "where positions are kept; made if missing"},
    {0}};

static const leat_outlet descriptor = {
    LEAT_OUTLET_SIZES,
    .flags = LEAT_OUTLET_POSITIONS,
    .name = "sqlite",
    .version = "1.0",
    .summary = "Writes records into an SQLite database, each exactly once",
    .params = params,
    .open = open_outlet,
    .position = read_position,
    .write = write_batch,
    .close = close_outlet,
};

const leat_outlet *leat_outlet_entry(void)
{
    return &descriptor;
}
