/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sqlite: writes records into an SQLite database. A batch is one transaction, which begins with the
 * position of its partition.
 */
#include "base/try.h"
#include "outlets/plugin.h"
#include "outlets/sql/position.h"
#include "outlets/sql/primary_key.h"
#include "record/extensions/sink_settings.h"
#include "record/extensions/wording.h"
#include "table.h"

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
    struct statements statements;
    sqlite3_stmt *compiled[STATEMENT_COUNT];
    enum number_form *forms[STATEMENT_COUNT];
    struct table target;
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

/* SQLite's own handler soon sleeps for 100 ms, and so misses the short gaps between the batches of
   another sink. */
static int await_lock(void *opaque, int tries)
{
    const struct outlet *outlet = opaque;
    (void)tries;
    (void)sqlite3_sleep(1);
    return now_ms() < outlet->deadline_ms - outlet->timeout_ms / 2;
}

/* Runs a statement that reads before it writes. SQLite does not wait for the lock then, since that
   could be a deadlock. */
static int run_when_free(struct outlet *outlet, const char *text)
{
    int code = sqlite3_exec(outlet->connection, text, NULL, NULL, NULL);
    while ((code & 0xff) == SQLITE_BUSY && await_lock(outlet, 0)) {
        code = sqlite3_exec(outlet->connection, text, NULL, NULL, NULL);
    }
    return code;
}

/* What a code of SQLite means for the host, unless a record is at fault. */
static leat_status failed(const struct outlet *outlet, leat_context *ctx, int code)
{
    const char *text = code == SQLITE_INTERRUPT ? "it took longer than \"timeout\" allows"
                                                : sqlite3_errmsg(outlet->connection);
    if (code == SQLITE_READONLY || code == SQLITE_READONLY_DIRECTORY) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "%s: the file and its directory must be writable",
                         text);
    }
    switch (code & 0xff) {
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

/* The same for the statement of a record. SQLITE_ERROR is also the code of a missing table or a
   wrong JSON path, which would fail every record, so only the text tells a fault of the data. */
static leat_status record_failed(const struct outlet *outlet, leat_context *ctx, int code)
{
    static const char *const faults[] = {"malformed JSON",       "JSON cannot hold BLOB",
                                         "JSON nested too deep", "json_object() labels",
                                         "integer overflow",     "LIKE or GLOB pattern too",
                                         "fts5: syntax error",   "unterminated string"};
    const char *text = sqlite3_errmsg(outlet->connection);
    int primary = code & 0xff;
    bool of_record =
        primary == SQLITE_CONSTRAINT || primary == SQLITE_MISMATCH || primary == SQLITE_TOOBIG;
    for (size_t i = 0; i < sizeof faults / sizeof *faults && code == SQLITE_ERROR; i++) {
        of_record = of_record || strncmp(text, faults[i], strlen(faults[i])) == 0;
    }
    return of_record ? leat_fail(ctx, LEAT_ERR_RECORD, "%s", text) : failed(outlet, ctx, code);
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
        text = position_text(ctx, (enum position_statement)own, SQL_SQLITE, outlet->table);
    }
    return prepare(outlet, ctx, text, &outlet->own[own]);
}

static leat_status prepare_statement(struct outlet *outlet, leat_context *ctx, int kind)
{
    const struct statement *statement = &outlet->statements.of[kind];
    leat_status status = prepare(outlet, ctx, statement->query.text, &outlet->compiled[kind]);
    if (status != LEAT_OK) {
        size_t offset = (size_t)sqlite3_error_offset(outlet->connection);
        const struct query_parameter *parameter = query_parameter_at(&statement->query, offset);
        return parameter == NULL || parameter->offset != offset
                   ? status
                   : leat_fail(ctx, status, "%s: %s", parameter->name,
                               sqlite3_errmsg(outlet->connection));
    }
    if (outlet->compiled[kind] == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"%s\" is empty", statement->name);
    }
    TRY(statement_check_count(statement, ctx,
                              (size_t)sqlite3_bind_parameter_count(outlet->compiled[kind])));
    outlet->forms[kind] = calloc(statement->query.count + 1, sizeof(enum number_form));
    if (outlet->forms[kind] == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    int code = values_describe(outlet->connection, statement, outlet->forms[kind]);
    return code == SQLITE_OK ? LEAT_OK : failed(outlet, ctx, code);
}

static leat_status describe_table(struct outlet *outlet, leat_context *ctx)
{
    struct upsert_table *table = &outlet->target.table;
    if (table->name == NULL) {
        return LEAT_OK;
    }
    int code = table_describe(&outlet->target, outlet->connection, ctx);
    if (code != SQLITE_OK) {
        return failed(outlet, ctx, code);
    }
    return table->count > 0
               ? primary_key_check(table, ctx)
               : leat_fail(ctx, LEAT_ERR_FATAL, "\"upsert\": no such table: %s", table->name);
}

static leat_status prepare_queries(struct outlet *outlet, leat_context *ctx)
{
    TRY(statements_read(&outlet->statements, SQL_SQLITE, ctx));
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        if (outlet->statements.of[i].query.text != NULL) {
            TRY(prepare_statement(outlet, ctx, i));
        }
    }
    outlet->target.table = upsert_open(&outlet->statements, SQL_SQLITE, ctx);
    outlet->values = calloc(outlet->statements.most + 1, sizeof *outlet->values);
    return outlet->values != NULL ? describe_table(outlet, ctx)
                                  : leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
}

/* SQLite enforces foreign keys only on a connection that asks for it. */
static leat_status choose_foreign_keys(struct outlet *outlet, leat_context *ctx)
{
    if (leat_param_given(ctx, "foreign_keys")) {
        int code = sqlite3_db_config(outlet->connection, SQLITE_DBCONFIG_ENABLE_FKEY,
                                     (int)leat_param_bool(ctx, "foreign_keys"), NULL);
        return code == SQLITE_OK ? LEAT_OK : failed(outlet, ctx, code);
    }
    sqlite3_stmt *asking = NULL;
    leat_status status = prepare(outlet, ctx,
                                 "SELECT t.name FROM sqlite_schema t, "
                                 "pragma_foreign_key_list(t.name) WHERE t.type = 'table'",
                                 &asking);
    if (status == LEAT_OK && !leat_sink_input(ctx).only_reads &&
        sqlite3_step(asking) == SQLITE_ROW) {
        status = leat_fail(ctx, LEAT_ERR_FATAL,
                           "the table %s declares a foreign key, which SQLite enforces only on "
                           "request; write %s to enforce it, or false to write as without it",
                           (const char *)sqlite3_column_text(asking, 0),
                           leat_words_either(ctx, "\"foreign_keys\": true in \"params\"",
                                             "params.foreign_keys = true"));
        status = leat_sink_setting_status(ctx, status);
    }
    (void)sqlite3_finalize(asking);
    return status;
}

/* SQLite's statistics of its memory take a lock for each allocation, and each row makes some. They
   can be turned off only before its first use. */
__attribute__((constructor)) static void turn_statistics_off(void)
{
    (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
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
                         "%s: %s; the sink makes no database, and waits for this one. Correct "
                         "\"file\", or create it with your tables",
                         path, sqlite3_errmsg(outlet->connection));
    }
    (void)sqlite3_extended_result_codes(outlet->connection, 1);
    (void)sqlite3_busy_handler(outlet->connection, await_lock, outlet);
    sqlite3_progress_handler(outlet->connection, PROGRESS_STEPS, out_of_time, outlet);
    code = run_when_free(outlet, "PRAGMA journal_mode = WAL");
    return code == SQLITE_OK ? choose_foreign_keys(outlet, ctx) : failed(outlet, ctx, code);
}

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    for (int i = 0; i < OWN_COUNT; i++) {
        (void)sqlite3_finalize(outlet->own[i]);
    }
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        (void)sqlite3_finalize(outlet->compiled[i]);
        free(outlet->forms[i]);
    }
    table_finish(&outlet->target);
    statements_finish(&outlet->statements);
    (void)sqlite3_close(outlet->connection);
    free(outlet->values);
    free(outlet);
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    if (self == NULL) {
        return statements_check(SQL_SQLITE, ctx);
    }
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
    return sink_end_open(outlet, status, self, close_outlet);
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
    int code =
        run_when_free(outlet, position_text(ctx, POSITION_CREATE, SQL_SQLITE, outlet->table));
    leat_status status = code == SQLITE_OK ? LEAT_OK : failed(outlet, ctx, code);
    for (int i = POSITION_READ; i <= POSITION_MOVE && status == LEAT_OK; i++) {
        status = prepare_own(outlet, ctx, i);
    }
    const char *why = sqlite3_errmsg(outlet->connection);
    return status == LEAT_ERR_FATAL && strstr(why, "no such column") != NULL
               ? position_refuse(ctx, outlet->table, why)
               : status;
}

static leat_status read_position(void *self, leat_context *ctx, leat_position *position)
{
    struct outlet *outlet = self;
    TRY(begin(outlet, ctx));
    TRY(prepare_positions(outlet, ctx));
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

static leat_status write_row(struct outlet *outlet, leat_context *ctx, const leat_record *record)
{
    struct upsert_row row;
    TRY(upsert_bind(&outlet->target.table, ctx, record, &row));
    int code = table_write(&outlet->target, outlet->connection, ctx, &row);
    if (code == SQLITE_NOTFOUND && row.lacking != NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s", row.lacking);
    }
    if (code == SQLITE_OK && !row.deleted && outlet->target.table.is_wider &&
        sqlite3_changes(outlet->connection) == 0) {
        return upsert_refuse_wider(&outlet->target.table, ctx, false);
    }
    if (code == SQLITE_RANGE) {
        return LEAT_ERR_RECORD;
    }
    if (code == SQLITE_CONSTRAINT_PRIMARYKEY) {
        return upsert_refuse_duplicate(&outlet->target.table, ctx,
                                       sqlite3_errmsg(outlet->connection));
    }
    if (code == SQLITE_MISMATCH) { /* Only an INTEGER PRIMARY KEY gives this code. */
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "column %s: %s; this primary key takes only integers",
                         outlet->target.table.columns[row.columns[row.count - 1]].name,
                         sqlite3_errmsg(outlet->connection));
    }
    return code == SQLITE_OK ? LEAT_OK : record_failed(outlet, ctx, code);
}

static leat_status write_rows(struct outlet *outlet, leat_context *ctx, const leat_record *record)
{
    leat_record steps[UPSERT_STEP_LIMIT];
    size_t count = upsert_list_steps(&outlet->target.table, ctx, record, steps);
    for (size_t i = 0; i < count; i++) {
        TRY(write_row(outlet, ctx, &steps[i]));
    }
    return LEAT_OK;
}

static leat_status write_record(struct outlet *outlet, leat_context *ctx, const leat_record *record)
{
    enum statement_kind kind = statements_choose(&outlet->statements, record);
    if (kind >= STATEMENT_COUNT) {
        return kind == STATEMENT_UPSERT ? write_rows(outlet, ctx, record)
               : kind == STATEMENT_FAIL ? statements_fail(ctx)
                                        : LEAT_OK;
    }
    const struct query *query = &outlet->statements.of[kind].query;
    TRY(statement_bind(&outlet->statements.of[kind], ctx, record, outlet->values));
    for (size_t i = 0; i < query->count; i++) {
        TRY(values_bind(ctx, outlet->compiled[kind], (int)i + 1, query->parameters[i].name,
                        &outlet->values[i], outlet->forms[kind][i]));
    }
    /* The total also counts what the trigger of a view changes. */
    sqlite3_int64 before = sqlite3_total_changes64(outlet->connection);
    int code = run(outlet->compiled[kind]);
    if (code != SQLITE_OK) {
        return record_failed(outlet, ctx, code);
    }
    statement_observe(&outlet->statements.of[kind], ctx, 1,
                      sqlite3_total_changes64(outlet->connection) != before);
    return LEAT_OK;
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
    if (status == LEAT_OK) {
        status = describe_table(outlet, ctx);
    }
    for (size_t i = 0; i < batch->count && status == LEAT_OK; i++) {
        status = write_record(outlet, ctx, &batch->records[i]);
        batch->bad = status == LEAT_ERR_RECORD || status == LEAT_ERR_FATAL ? i : batch->bad;
    }
    if (status == LEAT_OK) {
        code = run(outlet->own[COMMIT]);
        status = code == SQLITE_OK ? LEAT_OK : record_failed(outlet, ctx, code);
        /* A constraint that is checked at the commit belongs to no record that is known. */
        batch->bad = batch->count;
    }
    if (status != LEAT_OK && sqlite3_get_autocommit(outlet->connection) == 0) {
        (void)run(outlet->own[ROLLBACK]);
    }
    return status;
}

static leat_status write_watched(void *self, leat_context *ctx, leat_batch *batch)
{
    static const leat_outlet calls = {.position = read_position, .write = write_batch};
    struct outlet *outlet = self;
    return keys_write(&outlet->target.table.seen, &calls, self, ctx, batch);
}

static const leat_param params[] = {
    {"file", LEAT_PARAM_STRING, NULL, "the database; a relative path begins at the topology file"},
    STATEMENTS_PARAMS,
    {"foreign_keys", LEAT_PARAM_BOOL, "false",
     "whether SQLite enforces foreign keys; required if the schema has any"},
    {0}};

SINK_PLUGIN(.flags = LEAT_OUTLET_POSITIONS | LEAT_OUTLET_CHECKS, .name = "sqlite", .version = "1.0",
            .summary = "Writes records into an SQLite database, each exactly once",
            .params = params, .open = open_outlet, .position = read_position,
            .write = write_watched, .close = close_outlet);
