/* SPDX-License-Identifier: Apache-2.0 */
/* The table `record`: one row, whose columns are made when they are read. */
#include "database.h"
#include "leat/json.h"
#include "record/utf8.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Behind these each field has two columns: one gives what ->> gives, and the next its bytes. */
enum column { KEY, VALUE, TIMESTAMP, TOPIC, PARTITION, OFFSET, STATE, BEFORE };

struct cursor {
    sqlite3_vtab_cursor base; /* first, as SQLite wants it */
    bool at_end;
};

struct table {
    sqlite3_vtab base; /* the same */
    struct database *database;
    struct cursor usual; /* for statements that name the table once, as nearly all do */
    bool usual_taken;
};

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
static void result_value(sqlite3_context *context, struct database *database)
{
    struct database_row *row = &database->row;
    const char *wrong = row->record->header_count > 0 ? gaps_explain_paths(database, -1) : NULL;
    if (wrong != NULL) {
        sqlite3_result_error(context, wrong, -1);
        return;
    }
    leat_bytes value = row->record->value;
    if (row->value.data == NULL && value.data != NULL &&
        leat_utf8_is_text(value.data, value.size)) {
        row->value = scratch_copy(row->ctx, value.data, value.size);
    }
    if (row->value.data != NULL) {
        sqlite3_result_text(context, row->value.data, -1, SQLITE_STATIC);
    } else {
        record_table_result(context, value);
    }
}

/* ---- Fields ---- */

const char *record_table_field(struct database *database, int field,
                               const struct leat_json_pick **found)
{
    const struct database_row *row = &database->row;
    enum field_source source = record_fields_source(database->fields, field);
    *found = NULL;
    if (source == FIELD_SOURCES) {
        return NULL;
    }
    leat_bytes text = source == FIELD_OF_VALUE   ? row->record->value
                      : source == FIELD_OF_KEY   ? row->record->key
                      : source == FIELD_OF_STATE ? row->state
                                                 : row->before;
    const char *wrong = record_fields_read(database->fields, field, text, found);
    if (*found == NULL) {
        bool may_be_gap = wrong == NULL && row->record->header_count > 0;
        return may_be_gap ? gaps_explain_field(database, field) : wrong;
    }
    if ((*found)->value.kind == LEAT_JSON_NULL) {
        *found = NULL;
    }
    return NULL;
}

bool record_table_integer(leat_bytes text, int64_t *integer)
{
    const char *at = text.data, *end = at + text.size;
    bool negative = *at == '-';
    uint64_t magnitude = 0;
    if (text.size - negative > 19) {
        return false;
    }
    for (at += negative; at < end; at++) {
        unsigned digit = (unsigned)(*at - '0');
        if (digit > 9) {
            return false;
        }
        magnitude = magnitude * 10 + digit;
    }
    *integer = (int64_t)(negative ? -magnitude : magnitude);
    return magnitude <= (uint64_t)INT64_MAX + negative;
}

/* strtod differs from SQLite in the last bit at times, and then `price = 0.1` would be false. */
bool record_table_real(struct database *database, leat_bytes text, double *real)
{
    (void)sqlite3_bind_text64(database->real, 1, text.data, text.size, SQLITE_STATIC, SQLITE_UTF8);
    bool read = sqlite3_step(database->real) == SQLITE_ROW;
    *real = read ? sqlite3_column_double(database->real, 0) : 0;
    (void)sqlite3_reset(database->real);
    (void)sqlite3_stmt_status(database->real, SQLITE_STMTSTATUS_VM_STEP, true);
    return read;
}

static void result_number(sqlite3_context *context, struct database *database, int field,
                          leat_bytes text)
{
    int64_t integer = 0;
    double real = 0;
    bool whole = record_table_integer(text, &integer);
    database_report(database, field, whole ? HOLDS_INTEGER : HOLDS_REAL, text);
    if (whole) {
        sqlite3_result_int64(context, integer);
    } else if (record_table_real(database, text, &real)) {
        sqlite3_result_double(context, real);
    } else {
        sqlite3_result_error(context, sqlite3_errmsg(database->connection), -1);
    }
}

/* A copy belongs to SQLite, since a statement may read the field any number of times. */
static void result_rewritten(sqlite3_context *context, leat_bytes text,
                             size_t (*rewrite)(leat_bytes, char *))
{
    char *made = sqlite3_malloc64(text.size);
    if (made == NULL) {
        sqlite3_result_error_nomem(context);
    } else {
        sqlite3_result_text64(context, made, rewrite(text, made), sqlite3_free, SQLITE_UTF8);
    }
}

static void result_field(sqlite3_context *context, struct database *database, int field,
                         bool as_bytes)
{
    const struct leat_json_pick *pick = NULL;
    const char *wrong = record_table_field(database, field, &pick);
    if (wrong != NULL) {
        sqlite3_result_error(context, wrong, -1);
    }
    if (pick == NULL) {
        return;
    }
    const leat_json_field *value = &pick->value;
    leat_json_kind kind = as_bytes ? LEAT_JSON_STRING : value->kind;
    if (kind == LEAT_JSON_NUMBER) {
        result_number(context, database, field, value->text);
    } else if (kind == LEAT_JSON_TRUE || kind == LEAT_JSON_FALSE) {
        sqlite3_result_int(context, kind == LEAT_JSON_TRUE);
    } else if (value->escaped || (pick->spaced && !as_bytes)) {
        result_rewritten(context, value->text,
                         value->escaped ? leat_json_unescape : leat_json_compact);
    } else {
        sqlite3_result_text64(context, value->text.data, value->text.size, SQLITE_STATIC,
                              SQLITE_UTF8);
    }
    if (kind == LEAT_JSON_OBJECT || kind == LEAT_JSON_ARRAY) {
        sqlite3_result_subtype(context, JSON_SUBTYPE);
        wrong = database->row.record->header_count > 0 ? gaps_explain_paths(database, field) : NULL;
        if (wrong != NULL) {
            sqlite3_result_error(context, wrong, -1);
        }
    } else if (kind == LEAT_JSON_STRING && !as_bytes) {
        database_report(database, field, HOLDS_STRING, value->text);
    }
}

/* ---- The table ---- */

/* The type of a field is BLOB, since any other would convert what it is compared with. */
static int declare(sqlite3 *connection, const struct database *database)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    sqlite3_str_appendf(text,
                        "CREATE TABLE record(key BLOB, value%s, timestamp INTEGER, topic HIDDEN, "
                        "partition HIDDEN, offset HIDDEN%s",
                        database->numeric_value ? " NUMERIC" : "",
                        database->keyed ? ", state HIDDEN, before HIDDEN" : "");
    for (int i = 0; i < database->field_room; i++) {
        sqlite3_str_appendf(
            text, ", \"" FIELD_COLUMN "%d\" BLOB HIDDEN, \"" BYTES_COLUMN "%d\" BLOB HIDDEN", i, i);
    }
    sqlite3_str_appendchar(text, 1, ')');
    char *sql = sqlite3_str_finish(text);
    int code = sql == NULL ? SQLITE_NOMEM : sqlite3_declare_vtab(connection, sql);
    sqlite3_free(sql);
    return code;
}

static int table_connect(sqlite3 *connection, void *self, int count, const char *const *arguments,
                         sqlite3_vtab **made, char **error)
{
    struct database *database = self;
    (void)count;
    (void)arguments;
    (void)error;
    int code = declare(connection, database);
    struct table *table = code == SQLITE_OK ? calloc(1, sizeof *table) : NULL;
    if (table == NULL) {
        return code == SQLITE_OK ? SQLITE_NOMEM : code;
    }
    table->database = database;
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
    struct database *database = ((struct table *)cursor->pVtab)->database;
    int behind = column - (database->keyed ? BEFORE : OFFSET) - 1;
    if (behind >= 0) {
        result_field(context, database, behind >> 1, (behind & 1) != 0);
        return SQLITE_OK;
    }
    struct database_row *row = &database->row;
    const leat_record *record = row->record;
    bool made_by_timer = record->topic == NULL;
    switch ((enum column)column) {
    case KEY:
        record_table_result(context, record->key);
        break;
    case VALUE:
        result_value(context, database);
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
