/* SPDX-License-Identifier: Apache-2.0 */
/* The table `record`: one row, whose columns are made when they are read. */
#include "database.h"
#include "leat/json.h"
#include "record/topic_name.h"
#include "record/utf8.h"
#include "values/convert.h"
#include "values/sqlite_values.h"

#include <stdlib.h>
#include <string.h>

struct cursor {
    sqlite3_vtab_cursor base; /* SQLite needs this member to be the first. */
    bool at_end;
};

struct table {
    sqlite3_vtab base; /* SQLite needs this member to be the first. */
    struct database *database;
    struct cursor usual; /* for statements that name the table once, as nearly all do */
    bool usual_taken;
};

static void read_bytes(leat_bytes bytes, bool as_bytes, struct sql_value *value)
{
    value->text = bytes;
    if (bytes.data == NULL) {
        value->kind = KIND_NULL;
    } else {
        value->kind =
            !as_bytes && leat_utf8_is_text(bytes.data, bytes.size) ? KIND_TEXT : KIND_BYTES;
    }
}

static void read_state(leat_bytes state, enum state_mark mark, struct sql_value *value)
{
    const char *text = state.data;
    if (mark == STATE_SCALAR && (*text == 't' || *text == 'f')) {
        *value = sql_boolean(*text == 't');
    } else if (mark == STATE_JSON || mark == STATE_TEXT) {
        *value = (struct sql_value){mark == STATE_JSON ? KIND_JSON : KIND_TEXT, .text = state};
    } else if (text == NULL || !leat_json_is_number(state)) {
        read_bytes(state, false, value);
    } else if (sql_read_integer(state, &value->integer)) {
        value->kind = KIND_INTEGER;
    } else {
        *value = sql_real(strtod(state.data, NULL));
    }
}

void record_table_part(const struct database_row *row, enum record_part part, bool as_bytes,
                       struct sql_value *value)
{
    const leat_record *record = row->record;
    bool made_by_timer = record->topic == NULL;
    if (part == PART_KEY || part == PART_VALUE) {
        read_bytes(part == PART_KEY ? record->key : record->value, as_bytes, value);
    } else if (part == PART_STATE || part == PART_BEFORE) {
        read_state(part == PART_STATE ? row->state : row->before,
                   part == PART_STATE ? row->state_mark : row->before_mark, value);
    } else if (part == PART_TIMESTAMP) {
        *value = (struct sql_value){record->timestamp_ms < 0 ? KIND_NULL : KIND_INTEGER,
                                    .integer = record->timestamp_ms};
    } else if (made_by_timer) {
        value->kind = KIND_NULL;
    } else if (part == PART_TOPIC) {
        const char *topic = leat_topic_bare(record->topic);
        *value = sql_text(topic, strlen(topic));
    } else {
        *value = sql_integer(part == PART_PARTITION ? record->partition : record->offset);
    }
}

void record_table_carry(struct database *database, enum record_part part, enum carries carries,
                        struct sql_value *value)
{
    const struct database_row *row = &database->row;
    enum state_mark mark = part == PART_STATE    ? row->state_mark
                           : part == PART_BEFORE ? row->before_mark
                                                 : STATE_UNMARKED;
    record_table_part(row, part, false, value);
    if (mark == STATE_SCALAR && sql_is(value, KINDS_NUMBER)) {
        *value =
            (struct sql_value){KIND_JSON, .text = part == PART_STATE ? row->state : row->before};
    } else if (mark == STATE_UNMARKED && value->kind == KIND_TEXT && carries >= CARRIES_DOCUMENTS) {
        value->kind = KIND_DOCUMENT;
    }
}

/* The texts of the row stay where they are, so SQLite need not copy them. */
static inline void result_of_row(sqlite3_context *context, struct database *database)
{
    struct sql_value *value = &database->result;
    if (value->kind != KIND_TEXT && value->kind != KIND_DOCUMENT) {
        (void)sql_value_to_sqlite(&database->context, value, context);
        return;
    }
    sqlite3_result_text64(context, value->text.data, value->text.size, SQLITE_STATIC, SQLITE_UTF8);
    if (value->kind == KIND_DOCUMENT) {
        sqlite3_result_subtype(context, DOCUMENT_SUBTYPE);
    }
}

static void result_part(sqlite3_context *context, struct database *database, enum record_part part)
{
    record_table_part(&database->row, part, false, &database->result);
    result_of_row(context, database);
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
        result_part(context, database, PART_VALUE);
    }
}

/* ---- Fields ---- */

static leat_bytes group_of(struct database *database)
{
    struct database_row *row = &database->row;
    if (row->group.data == NULL) {
        row->group = group_read_key(database->group, row->ctx, row->record->key);
    }
    return row->group;
}

static void note_missing(struct missing *missing, int field, bool is_absent)
{
    if (missing->watched != NULL && missing->watched[field]) {
        missing->has_field = true;
        missing->is_absent = is_absent;
        missing->field = field;
    }
}

const char *record_table_field(struct database *database, int field,
                               const struct leat_json_pick **found)
{
    const struct database_row *row = &database->row;
    enum field_source source = record_fields_source(database->fields, field);
    *found = NULL;
    if (source == FIELD_SOURCES) {
        return NULL;
    }
    leat_bytes text = source == FIELD_OF_VALUE    ? row->record->value
                      : source == FIELD_OF_KEY    ? row->record->key
                      : source == FIELD_OF_STATE  ? row->state
                      : source == FIELD_OF_BEFORE ? row->before
                                                  : group_of(database);
    const char *wrong = record_fields_read(database->fields, field, text, found);
    if (*found == NULL) {
        note_missing(&database->missing, field, true);
        bool may_be_gap = wrong == NULL && row->record->header_count > 0;
        return may_be_gap ? gaps_explain_field(database, field) : wrong;
    }
    if ((*found)->value.kind == LEAT_JSON_NULL) {
        note_missing(&database->missing, field, false);
        *found = NULL;
    }
    return NULL;
}

/* SQLite may compare the number with one that it has read itself, so it gets the same bits. */
static void result_number(sqlite3_context *context, struct database *database, leat_bytes text)
{
    int64_t integer = 0;
    if (sql_read_integer(text, &integer)) {
        sqlite3_result_int64(context, integer);
    } else {
        sqlite3_result_double(context, sql_read_real_as_sqlite(&database->context, text));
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

/* After the columns for the parts of a record, the table has a column for each form of each
   field. */
enum field_form { FORM_VALUE, FORM_BYTES, FORM_JSON, FORM_COUNT };

static void result_as_json(sqlite3_context *context, leat_bytes text)
{
    sqlite3_result_text64(context, text.data, text.size, SQLITE_STATIC, SQLITE_UTF8);
    sqlite3_result_subtype(context, JSON_SUBTYPE);
}

static void result_field(sqlite3_context *context, struct database *database, int field,
                         enum field_form form)
{
    bool as_bytes = form == FORM_BYTES;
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
    bool is_boolean = kind == LEAT_JSON_TRUE || kind == LEAT_JSON_FALSE;
    if (form == FORM_JSON && (kind == LEAT_JSON_NUMBER || is_boolean)) {
        result_as_json(context, value->text);
    } else if (kind == LEAT_JSON_NUMBER) {
        result_number(context, database, value->text);
    } else if (is_boolean) {
        sqlite3_result_int(context, kind == LEAT_JSON_TRUE);
        sqlite3_result_subtype(context, BOOLEAN_SUBTYPE);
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
    }
}

/* ---- The table ---- */

/* The type of a field is BLOB, since any other would convert what it is compared with. */
static int declare(sqlite3 *connection, const struct database *database)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    sqlite3_str_appendf(text,
                        "CREATE TABLE record(key BLOB, value%s, timestamp INTEGER, topic HIDDEN, "
                        "partition HIDDEN, offset HIDDEN%s, \"" PRESENT_COLUMN "\" HIDDEN",
                        database->numeric_value ? " NUMERIC" : "",
                        database->keyed ? ", state HIDDEN, before HIDDEN, \"" STATE_COLUMN
                                          "\" BLOB HIDDEN, \"" BEFORE_COLUMN "\" BLOB HIDDEN"
                                        : "");
    for (int i = 0; i < database->field_room; i++) {
        sqlite3_str_appendf(text,
                            ", \"" FIELD_COLUMN "%d\" BLOB HIDDEN, \"" BYTES_COLUMN
                            "%d\" BLOB HIDDEN, \"" JSON_COLUMN "%d\" BLOB HIDDEN",
                            i, i, i);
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
    enum { STATE_COLUMNS = 2 }; /* STATE_COLUMN and BEFORE_COLUMN follow the parts. */
    int present = (database->keyed ? PART_BEFORE + STATE_COLUMNS : PART_OFFSET) + 1;
    int after = column - present - 1;
    if (after >= 0) {
        result_field(context, database, after / FORM_COUNT, (enum field_form)(after % FORM_COUNT));
    } else if (column == present) {
        sqlite3_result_int(context, 1);
    } else if (column > PART_BEFORE) {
        record_table_carry(database, (enum record_part)(column - STATE_COLUMNS), CARRIES_DOCUMENTS,
                           &database->result);
        result_of_row(context, database);
    } else if (column == PART_VALUE) {
        result_value(context, database);
    } else {
        result_part(context, database, (enum record_part)column);
    }
    return SQLITE_OK;
}

int record_table_add(struct database *database)
{
    static const sqlite3_module module = {
        .xConnect = table_connect, /* Without xCreate, the table exists without a CREATE. */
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
    return sqlite3_create_module(database->context.connection, "record", &module, database);
}
