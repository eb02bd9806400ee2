/* SPDX-License-Identifier: Apache-2.0 */
#include "database.h"

#include "record/extensions/record_limits.h"
#include "record/sql_lexer.h"

#include <stdlib.h>

enum { STEP_LIMIT = 100 * 1000 * 1000 };

/* The library at run time may be newer than the header. One before 3.52 refuses this option. */
#ifndef SQLITE_DBCONFIG_FP_DIGITS
#define SQLITE_DBCONFIG_FP_DIGITS 1023
#endif

/* SQLite counts ms from the begin of the Julian days; this is 1970. */
#define UNIX_EPOCH INT64_C(210866760000000)

/* SQLite's statistics of its memory take a lock that all threads share, for each allocation. They
 * can be turned off before its first use only, hence when the plugin is loaded. If that is too late
 * already, all is only slower. */
__attribute__((constructor)) static void database_without_statistics(void)
{
    (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
}

static int clock_now(sqlite3_vfs *clock, sqlite3_int64 *now)
{
    struct database *database = (struct database *)clock;
    int64_t timestamp_ms = database->row.record->timestamp_ms;
    database->context.clock_read = true;
    *now = UNIX_EPOCH + (timestamp_ms > 0 ? timestamp_ms : 0);
    return SQLITE_OK;
}

/* A connection finds its clock by name when it is opened, and keeps the pointer. */
static int open_with_clock(struct database *database)
{
    char name[32];
    (void)snprintf(name, sizeof name, "leat-%p", (void *)database);
    const sqlite3_vfs *usual = sqlite3_vfs_find(NULL);
    if (usual == NULL) {
        return SQLITE_ERROR;
    }
    database->clock = *usual;
    database->clock.zName = name;
    database->clock.xCurrentTimeInt64 = clock_now;
    int code = sqlite3_vfs_register(&database->clock, false);
    if (code == SQLITE_OK) {
        code = sqlite3_open_v2(":memory:", &database->context.connection,
                               SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, name);
        (void)sqlite3_vfs_unregister(&database->clock);
    }
    return code;
}

static int end_statement(void *unused)
{
    (void)unused;
    return 1;
}

/* The same record must give the same rows, and nothing of the machine may be reached. */
static bool function_allowed(const char *name)
{
    return !leat_sql_is_among(
        name, "random randomblob changes total_changes last_insert_rowid load_extension "
              "fts3_tokenizer");
}

/* Newer versions of SQLite have tables that tell of its statements, and PRAGMAs as tables. The
 * column is "" where none of a table or WITH is read. */
static bool column_allowed(const char *table, const char *column)
{
    return column[0] == 0 || leat_sql_is_among(table, "record json_each json_tree " UNNEST_TABLE);
}

static int authorize(void *self, int action, const char *first, const char *second,
                     const char *schema, const char *trigger)
{
    struct database *database = self;
    (void)schema;
    (void)trigger;
    if (database->unguarded) {
        return SQLITE_OK;
    }
    bool allowed = action == SQLITE_SELECT || action == SQLITE_RECURSIVE ||
                   (action == SQLITE_FUNCTION && function_allowed(second)) ||
                   (action == SQLITE_READ && column_allowed(first, second));
    return allowed ? SQLITE_OK : SQLITE_DENY;
}

/* The order matters: the first use of a table declares it, which the authorizer would refuse. The
   transaction never ends, or else SQLite would begin and end one for each record, which takes a
   quarter of its time. */
static int close_in(struct database *database)
{
    sqlite3 *connection = database->context.connection;
    static int (*const additions[])(struct database *) = {record_table_add, each_table_add,
                                                          leat_eval_add, collect_add, escapes_add};
    int code = sql_box_add_collation(&database->context);
    for (size_t i = 0; code == SQLITE_OK && i < sizeof additions / sizeof *additions; i++) {
        code = additions[i](database);
    }
    if (code == SQLITE_OK) { /* no temporary files either */
        code = sqlite3_exec(connection,
                            "PRAGMA temp_store = MEMORY;"
                            "SELECT 1 FROM record, json_each('[]'), json_tree('[]'), " UNNEST_TABLE
                            "('[]');"
                            "BEGIN",
                            NULL, NULL, NULL);
    }
    if (code == SQLITE_OK) {
        code = sqlite3_prepare_v2(connection, "SELECT ?", -1, &database->context.echo, NULL);
    }
    /* Else a misspelt "column" would be a text. */
    (void)sqlite3_db_config(connection, SQLITE_DBCONFIG_DQS_DML, 0, NULL);
    /* Newer versions write a REAL with 17 digits, which would change keys and results. */
    (void)sqlite3_db_config(connection, SQLITE_DBCONFIG_FP_DIGITS, 15, NULL);
    (void)sqlite3_limit(connection, SQLITE_LIMIT_LENGTH, SQL_SIZE_LIMIT);
    sqlite3_progress_handler(connection, STEP_LIMIT, end_statement, NULL);
    return code == SQLITE_OK ? sqlite3_set_authorizer(connection, authorize, database) : code;
}

static int start(struct database *database)
{
    int code = database->fields == NULL ? SQLITE_NOMEM : open_with_clock(database);
    return code == SQLITE_OK ? close_in(database) : code;
}

void database_open_dry(struct database *database, struct pattern_steps *steps)
{
    *database = (struct database){.fields = record_fields_create(NULL)};
    database->context.row = &database->row;
    database->context.pattern_steps = steps;
    database->dry_run = start(database) == SQLITE_OK;
}

leat_status database_open(struct database *database, leat_context *ctx, bool keyed)
{
    void *shared = (void *)(uintptr_t)leat_extension(ctx, LEAT_SHARED_PICKS);
    *database = (struct database){.keyed = keyed, .fields = record_fields_create(shared)};
    database->context.row = &database->row;
    const struct leat_record_limits *limits = leat_extension(ctx, LEAT_RECORD_LIMITS);
    if (limits == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "this operator needs the Leat that it came with");
    }
    database->context.pattern_steps = limits->pattern_steps(ctx);
    database->context.zone = leat_time_zone(ctx);
    int code = start(database);
    if (code != SQLITE_OK) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "SQLite does not start: %s", sqlite3_errstr(code));
    }
    return LEAT_OK;
}

void database_show(struct database *database, leat_context *ctx, const leat_record *record)
{
    database->row = (struct database_row){.ctx = ctx, .record = record};
    record_fields_forget(database->fields);
}

leat_status database_bind(struct database *database, leat_context *ctx, const leat_record *record)
{
    database_show(database, ctx, record);
    return record_fields_observe(database->fields, ctx, record, 0);
}

static bool declare_again(struct database *database)
{
    database->unguarded = true;
    int code = record_table_add(database);
    if (code == SQLITE_OK) {
        code = sqlite3_exec(database->context.connection, "SELECT 1 FROM record", NULL, NULL, NULL);
    }
    database->unguarded = false;
    return code == SQLITE_OK;
}

/* Declaring a column for each field that a node may name would take longer than the rest of its
   start. So `record` is replaced by a wider table when needed, and SQLite prepares the older
   statements again. */
bool database_declare_field(struct database *database, int field)
{
    if (field < database->field_room) {
        return true;
    }
    database->field_room = 2 * field + 8 < FIELD_LIMIT ? 2 * field + 8 : FIELD_LIMIT;
    return declare_again(database);
}

bool database_declare_numeric(struct database *database)
{
    database->numeric_value = true;
    return declare_again(database);
}

void database_close(struct database *database)
{
    (void)sqlite3_finalize(database->context.echo);
    (void)sqlite3_close(database->context.connection);
    record_fields_destroy(database->fields);
    sql_arena_finish(&database->context.arena);
    free(database->context.builder.data);
    free(database->context.passed_digits);
    free(database->expressions);
}
