/* SPDX-License-Identifier: Apache-2.0 */
/* The table `record`: one row, whose columns are made when they are read. */
#include "database.h"
#include "leat/json.h"
#include "record/utf8.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum column { KEY, VALUE, TIMESTAMP, TOPIC, PARTITION, OFFSET, STATE, BEFORE };

struct cursor {
    sqlite3_vtab_cursor base; /* first, as SQLite wants it */
    bool at_end;
};

struct table {
    sqlite3_vtab base; /* the same */
    struct database_row *row;
    struct cursor usual; /* for statements that name the table once, as nearly all do */
    bool usual_taken;
};

leat_bytes record_table_keep(leat_context *ctx, const void *data, size_t size)
{
    char *kept = leat_scratch(ctx, size + 1);
    if (size > 0) {
        memcpy(kept, data, size);
    }
    kept[size] = 0;
    return (leat_bytes){kept, size};
}

void record_table_result(sqlite3_context *context, leat_bytes bytes)
{
    if (bytes.data == NULL) {
        sqlite3_result_null(context);
    } else if (leat_utf8_is_text(bytes.data, bytes.size)) {
        sqlite3_result_text64(context, bytes.data, bytes.size, SQLITE_STATIC, SQLITE_UTF8);
    } else {
        sqlite3_result_blob64(context, bytes.data, bytes.size, SQLITE_STATIC);
    }
}

/* A state is kept as text, and a number again if it is a JSON number. */
static void result_state(sqlite3_context *context, leat_bytes state)
{
    const char *text = state.data;
    if (text == NULL || !leat_json_is_number(state)) {
        record_table_result(context, state);
        return;
    }
    errno = 0;
    long long integer = strtoll(text, NULL, 10);
    if (errno == 0 && text[strcspn(text, ".eE")] == 0) {
        sqlite3_result_int64(context, integer);
    } else {
        sqlite3_result_double(context, strtod(text, NULL));
    }
}

/* Most statements read the value several times, and each time SQLite would copy a text that has no
 * NUL behind it. To learn that there is one it must look for the end itself. */
static void result_value(sqlite3_context *context, struct database_row *row)
{
    leat_bytes value = row->record->value;
    if (row->value.data == NULL && value.data != NULL &&
        leat_utf8_is_text(value.data, value.size)) {
        row->value = record_table_keep(row->ctx, value.data, value.size);
    }
    if (row->value.data != NULL) {
        sqlite3_result_text(context, row->value.data, -1, SQLITE_STATIC);
    } else {
        record_table_result(context, value);
    }
}

static int table_connect(sqlite3 *connection, void *self, int count, const char *const *arguments,
                         sqlite3_vtab **made, char **error)
{
    struct database *database = self;
    (void)count;
    (void)arguments;
    (void)error;
#define COLUMNS "key, value, timestamp INTEGER, topic HIDDEN, partition HIDDEN, offset HIDDEN"
    int code =
        sqlite3_declare_vtab(connection, database->keyed ? "CREATE TABLE record(" COLUMNS
                                                           ", state HIDDEN, before HIDDEN)"
                                                         : "CREATE TABLE record(" COLUMNS ")");
    struct table *table = code == SQLITE_OK ? calloc(1, sizeof *table) : NULL;
    if (table == NULL) {
        return code == SQLITE_OK ? SQLITE_NOMEM : code;
    }
    table->row = &database->row;
    *made = &table->base;
    return SQLITE_OK;
}

static int table_disconnect(sqlite3_vtab *table)
{
    free(table);
    return SQLITE_OK;
}

static int table_plan(sqlite3_vtab *table, sqlite3_index_info *plan)
{
    (void)table;
    plan->estimatedRows = 1;
    plan->estimatedCost = 1;
    plan->idxFlags = SQLITE_INDEX_SCAN_UNIQUE;
    return SQLITE_OK;
}

static int cursor_open(sqlite3_vtab *base, sqlite3_vtab_cursor **made)
{
    struct table *table = (struct table *)base;
    struct cursor *cursor = table->usual_taken ? calloc(1, sizeof *cursor) : &table->usual;
    if (cursor == NULL) {
        return SQLITE_NOMEM;
    }
    table->usual_taken = true;
    *made = &cursor->base;
    return SQLITE_OK;
}

static int cursor_close(sqlite3_vtab_cursor *cursor)
{
    struct table *table = (struct table *)cursor->pVtab;
    if (cursor == &table->usual.base) {
        table->usual_taken = false;
    } else {
        free(cursor);
    }
    return SQLITE_OK;
}

static int cursor_first(sqlite3_vtab_cursor *cursor, int plan, const char *plan_text, int count,
                        sqlite3_value **arguments)
{
    (void)plan;
    (void)plan_text;
    (void)count;
    (void)arguments;
    ((struct cursor *)cursor)->at_end = false;
    return SQLITE_OK;
}

static int cursor_next(sqlite3_vtab_cursor *cursor)
{
    ((struct cursor *)cursor)->at_end = true;
    return SQLITE_OK;
}

static int cursor_at_end(sqlite3_vtab_cursor *cursor)
{
    return ((struct cursor *)cursor)->at_end;
}

static int cursor_row_id(sqlite3_vtab_cursor *cursor, sqlite3_int64 *id)
{
    (void)cursor;
    *id = 1;
    return SQLITE_OK;
}

static int cursor_column(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column)
{
    struct database_row *row = ((struct table *)cursor->pVtab)->row;
    const leat_record *record = row->record;
    bool made_by_timer = record->topic == NULL;
    switch ((enum column)column) {
    case KEY:
        record_table_result(context, record->key);
        break;
    case VALUE:
        result_value(context, row);
        break;
    case TIMESTAMP: /* without a result it is NULL */
        if (record->timestamp_ms >= 0) {
            sqlite3_result_int64(context, record->timestamp_ms);
        }
        break;
    case TOPIC:
        sqlite3_result_text(context, record->topic, -1, SQLITE_STATIC);
        break;
    case PARTITION:
        if (!made_by_timer) {
            sqlite3_result_int(context, record->partition);
        }
        break;
    case OFFSET:
        if (!made_by_timer) {
            sqlite3_result_int64(context, record->offset);
        }
        break;
    case STATE:
        result_state(context, row->state);
        break;
    case BEFORE:
        result_state(context, row->before);
        break;
    }
    return SQLITE_OK;
}

int record_table_add(struct database *database)
{
    static const sqlite3_module module = {
        .xConnect = table_connect, /* without xCreate: it is there without a CREATE */
        .xBestIndex = table_plan,
        .xDisconnect = table_disconnect,
        .xOpen = cursor_open,
        .xClose = cursor_close,
        .xFilter = cursor_first,
        .xNext = cursor_next,
        .xEof = cursor_at_end,
        .xColumn = cursor_column,
        .xRowid = cursor_row_id,
    };
    return sqlite3_create_module(database->connection, "record", &module, database);
}
