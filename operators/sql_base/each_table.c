/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tables json_each and json_tree, and the table behind UNNEST. The first two replace those of
 * SQLite and have the same columns. A further hidden column gives each value in a box, with the
 * kind and the digits that SQLite's own tables lose.
 */
#include "database.h"
#include "values/carried.h"
#include "values/sqlite_values.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum each_column {
    EACH_KEY,
    EACH_VALUE,
    EACH_TYPE,
    EACH_ATOM,
    EACH_ID,
    EACH_PARENT,
    EACH_FULLKEY,
    EACH_PATH,
    EACH_JSON,
    EACH_ROOT,
    EACH_BOX,
    EACH_POSITION
};

struct table {
    sqlite3_vtab base; /* SQLite needs this member to be the first. */
    struct database *database;
    bool is_tree, is_unnest;
    sqlite3_stmt *lookup; /* It applies a path, and is prepared when it is first needed. */
};

/* A value on the way from the root to the present row. */
struct item {
    leat_json_field name; /* Its kind is LEAT_JSON_ABSENT in an array and for the root. */
    leat_json_field value;
    int64_t index, id;
};

struct cursor {
    sqlite3_vtab_cursor base;               /* SQLite needs this member to be the first. */
    struct json_text given, root, document; /* The document is what the root names, compact. */
    struct item *items;
    int count, room;      /* There are no items after the last row. */
    int64_t row, last_id; /* An id counts the names and values before it. */
};

/* ---- Walking a valid, compact document that ends with a NUL ---- */

static const char *skip_string(const char *at, bool *escaped)
{
    for (at++; *(at += strcspn(at, "\"\\")) == '\\'; at += 2) {
        *escaped = true;
    }
    return at + 1;
}

/* Adds the names and values in an object or array to `*count`. */
static const char *skip_container(const char *at, int64_t *count)
{
    bool escaped = false;
    int depth = 0;
    do {
        bool opens = *at == '[' || *at == '{';
        *count += *at == ',' || *at == ':' || (opens && at[1] != ']' && at[1] != '}');
        depth += opens - (*at == ']' || *at == '}');
        at = *at == '"' ? skip_string(at, &escaped) : at + 1;
    } while (depth > 0);
    return at;
}

/* The size of an object or array stays 0, since json_tree seldom needs it. */
static leat_json_field read_value(const char *at)
{
    leat_json_field field = {.text = {at, 0}};
    if (*at == '"') {
        field.kind = LEAT_JSON_STRING;
        field.text = (leat_bytes){at + 1, (size_t)(skip_string(at, &field.escaped) - at - 2)};
    } else if (*at == '[' || *at == '{') {
        field.kind = *at == '[' ? LEAT_JSON_ARRAY : LEAT_JSON_OBJECT;
    } else {
        field.kind = *at == 't'   ? LEAT_JSON_TRUE
                     : *at == 'f' ? LEAT_JSON_FALSE
                     : *at == 'n' ? LEAT_JSON_NULL
                                  : LEAT_JSON_NUMBER;
        field.text.size = strcspn(at, ",]}");
    }
    return field;
}

static bool is_container(const leat_json_field *field)
{
    return field->kind == LEAT_JSON_ARRAY || field->kind == LEAT_JSON_OBJECT;
}

static const char *end_of(const leat_json_field *field)
{
    return (const char *)field->text.data + field->text.size + (field->kind == LEAT_JSON_STRING);
}

/* Finds the size of the present object or array. json_each will skip its ids. */
static void measure(struct cursor *cursor)
{
    leat_json_field *value = &cursor->items[cursor->count - 1].value;
    if (is_container(value) && value->text.size == 0) {
        int64_t count = 0;
        const char *start = value->text.data;
        value->text.size = (size_t)(skip_container(start, &count) - start);
        cursor->last_id += ((struct table *)cursor->base.pVtab)->is_tree ? 0 : count;
    }
}

/* Makes what begins at `at` the last item. */
static void read_item(struct cursor *cursor, const char *at, int64_t index)
{
    struct item *item = &cursor->items[cursor->count - 1];
    *item = (struct item){.index = index};
    if (cursor->count > 1 && item[-1].value.kind == LEAT_JSON_OBJECT) {
        item->name = read_value(at);
        at = end_of(&item->name) + 1;
        cursor->last_id++;
    }
    item->value = read_value(at);
    item->id = ++cursor->last_id;
}

static int descend(struct cursor *cursor, const char *at)
{
    if (cursor->count == cursor->room) {
        size_t room = 2 * (size_t)cursor->room + 4;
        struct item *items = realloc(cursor->items, room * sizeof *items);
        if (items == NULL) {
            return SQLITE_NOMEM;
        }
        cursor->items = items;
        cursor->room = (int)room;
    }
    cursor->count++;
    read_item(cursor, at, 0);
    return SQLITE_OK;
}

static bool has_children(const leat_json_field *field)
{
    const char *text = field->text.data;
    return is_container(field) && text[1] != ']' && text[1] != '}';
}

static int cursor_next(sqlite3_vtab_cursor *base)
{
    struct cursor *cursor = (struct cursor *)base;
    const leat_json_field *value = &cursor->items[cursor->count - 1].value;
    cursor->row++;
    if (((struct table *)base->pVtab)->is_tree && has_children(value)) {
        return descend(cursor, (const char *)value->text.data + 1);
    }
    measure(cursor);
    const char *at = end_of(value);
    for (; cursor->count > 1 && *at != ','; at++) {
        cursor->count--;
    }
    if (cursor->count == 1) {
        cursor->count = 0;
    } else {
        read_item(cursor, at + 1, cursor->items[cursor->count - 1].index + 1);
    }
    return SQLITE_OK;
}

/* ---- Beginning ---- */

static bool set_text(struct json_text *text, const char *from)
{
    text->size = 0;
    json_text_add(text, from, strlen(from) + 1);
    return !text->failed;
}

static int fail(struct table *table, int code, const char *format, const char *text)
{
    sqlite3_free(table->base.zErrMsg);
    table->base.zErrMsg = sqlite3_mprintf(format, text);
    return code;
}

/* SQLite applies a path, and judges a document that Leat's scanner refuses. The document stays
 * empty if the path names nothing. */
static int look_up(struct table *table, struct cursor *cursor, sqlite3_value *json)
{
    sqlite3 *connection = table->database->context.connection;
    if (cursor->root.data[0] != '$') {
        return fail(table, SQLITE_ERROR, "JSON path error near '%q'", cursor->root.data);
    }
    int code = table->lookup != NULL
                   ? SQLITE_OK
                   : sqlite3_prepare_v2(connection, "SELECT ? -> ?", -1, &table->lookup, NULL);
    code = code == SQLITE_OK ? sqlite3_bind_value(table->lookup, 1, json) : code;
    if (code == SQLITE_OK) {
        (void)sqlite3_bind_text(table->lookup, 2, cursor->root.data, -1, SQLITE_STATIC);
        code = sqlite3_step(table->lookup);
    }
    if (code == SQLITE_ROW) {
        const char *found = (const char *)sqlite3_column_text(table->lookup, 0);
        code = set_text(&cursor->document, found == NULL ? "" : found) ? SQLITE_OK : SQLITE_NOMEM;
    } else {
        (void)fail(table, code, "%s", sqlite3_errmsg(connection));
    }
    if (table->lookup != NULL) {
        (void)sqlite3_reset(table->lookup);
        (void)sqlite3_stmt_status(table->lookup, SQLITE_STMTSTATUS_VM_STEP, true);
    }
    return code;
}

static int read_document(struct table *table, struct cursor *cursor, sqlite3_value *json)
{
    const leat_bytes given = {cursor->given.data, cursor->given.size - 1};
    leat_json_field root;
    size_t wrong_at;
    if (strcmp(cursor->root.data, "$") != 0 || leat_json_check(given, &root, &wrong_at) != NULL) {
        return look_up(table, cursor, json);
    }
    if (!set_text(&cursor->document, given.data)) {
        return SQLITE_NOMEM;
    }
    cursor->document.data[leat_json_compact(given, cursor->document.data)] = 0;
    return SQLITE_OK;
}

static int cursor_first(sqlite3_vtab_cursor *base, int plan, const char *plan_text, int count,
                        sqlite3_value **arguments)
{
    struct cursor *cursor = (struct cursor *)base;
    struct table *table = (struct table *)base->pVtab;
    const char *given = count > 0 ? (const char *)sqlite3_value_text(arguments[0]) : NULL;
    const char *root = count > 1 ? (const char *)sqlite3_value_text(arguments[1]) : "$";
    (void)plan;
    (void)plan_text;
    cursor->count = 0;
    cursor->row = 0;
    cursor->last_id = -1;
    if (given == NULL || root == NULL) {
        return SQLITE_OK;
    }
    if (!set_text(&cursor->given, given) || !set_text(&cursor->root, root)) {
        return SQLITE_NOMEM;
    }
    int code = read_document(table, cursor, arguments[0]);
    if (code != SQLITE_OK || cursor->document.data[0] == 0) {
        return code;
    }
    code = descend(cursor, cursor->document.data);
    if (code != SQLITE_OK || table->is_tree || !is_container(&cursor->items->value)) {
        return code;
    }
    if (has_children(&cursor->items->value)) {
        return descend(cursor, cursor->document.data + 1);
    }
    cursor->count = 0;
    return SQLITE_OK;
}

/* ---- Columns ---- */

/* As in SQLite, only a name of letters and digits goes without quotes. */
static void add_step(sqlite3_str *path, const struct item *item)
{
    const unsigned char *name = item->name.text.data;
    size_t size = item->name.text.size;
    if (item->name.kind == LEAT_JSON_ABSENT) {
        sqlite3_str_appendf(path, "[%lld]", (long long)item->index);
        return;
    }
    bool is_plain = size > 0 && isalpha(name[0]);
    for (size_t i = 0; is_plain && i < size; i++) {
        is_plain = name[i] < 0x80 && isalnum(name[i]);
    }
    sqlite3_str_appendf(path, is_plain ? ".%.*s" : ".\"%.*s\"", (int)size, name);
}

/* Returns the last step of a path with its dot or bracket, or the path's end if it has none. */
static const char *last_step(const char *path)
{
    const char *last = path + strlen(path);
    bool quoted = false;
    for (; *path != 0; path++) {
        quoted ^= *path == '"';
        last = !quoted && (*path == '.' || *path == '[') ? path : last;
    }
    return last;
}

/* Gives the path of the first `count` items. That of no item is the path of the root's parent. */
static void result_path(sqlite3_context *context, const struct cursor *cursor, int count)
{
    sqlite3_str *path = sqlite3_str_new(NULL);
    const char *root = cursor->root.data;
    sqlite3_str_append(path, root, count == 0 ? (int)(last_step(root) - root) : (int)strlen(root));
    for (int i = 1; i < count; i++) {
        add_step(path, &cursor->items[i]);
    }
    char *text = sqlite3_str_finish(path);
    if (text == NULL) {
        sqlite3_result_error_nomem(context);
    } else {
        sqlite3_result_text(context, text, -1, sqlite3_free);
    }
}

static const char *type_of(const leat_json_field *value)
{
    static const char *const names[] = {
        [LEAT_JSON_NULL] = "null",   [LEAT_JSON_TRUE] = "true",   [LEAT_JSON_FALSE] = "false",
        [LEAT_JSON_STRING] = "text", [LEAT_JSON_ARRAY] = "array", [LEAT_JSON_OBJECT] = "object"};
    if (value->kind != LEAT_JSON_NUMBER) {
        return names[value->kind];
    }
    return strspn(value->text.data, "-0123456789") < value->text.size ? "real" : "integer";
}

/* The root of json_tree has the name by which its path ends. */
static bool read_key(const struct table *table, const struct cursor *cursor, struct sql_value *key)
{
    const struct item *item = &cursor->items[cursor->count - 1];
    if (cursor->count > 1) {
        *key = sql_integer(item->index);
        return item->name.kind == LEAT_JSON_ABSENT ||
               sql_value_of_json(&table->database->context, &item->name, false, key);
    }
    const char *step = last_step(cursor->root.data);
    if (table->is_tree && *step == '.') {
        size_t quote = step[1] == '"';
        *key = sql_text(step + 1 + quote, strlen(step) - 1 - 2 * quote);
    }
    return true;
}

/* UNNEST gives a boolean as JSON, so that a key made of it is true or false. SQLite may compare a
 * REAL with one that it has read itself, so it gets the same bits. */
static bool read_item_value(const struct table *table, struct cursor *cursor, bool in_box,
                            struct sql_value *value)
{
    struct sql_context *context = &table->database->context;
    const leat_json_field *field = &cursor->items[cursor->count - 1].value;
    measure(cursor);
    if (!sql_carried_of_json(context, field, in_box, value)) {
        return false;
    }
    if (value->kind == KIND_BOOLEAN && table->is_unnest) {
        *value = (struct sql_value){KIND_JSON, .text = field->text};
    } else if (value->kind == KIND_BOOLEAN && !in_box) {
        value->kind = KIND_INTEGER;
    } else if (value->kind == KIND_REAL && !in_box) {
        value->real = sql_read_real_as_sqlite(context, field->text);
    }
    return !in_box || value->kind == KIND_NULL || sql_box(context, true, value);
}

static bool read_column(const struct table *table, struct cursor *cursor, enum each_column column,
                        struct sql_value *value)
{
    const struct item *item = &cursor->items[cursor->count - 1];
    const char *text = column == EACH_JSON ? cursor->given.data : cursor->root.data;
    switch (column) {
    case EACH_KEY:
        return read_key(table, cursor, value);
    case EACH_ATOM:
        return is_container(&item->value) || read_item_value(table, cursor, false, value);
    case EACH_VALUE:
    case EACH_BOX:
        return read_item_value(table, cursor, column == EACH_BOX, value);
    case EACH_ID:
    case EACH_POSITION:
        *value = sql_integer(column == EACH_ID ? item->id : cursor->row + 1);
        return true;
    case EACH_PARENT:
        *value = table->is_tree && cursor->count > 1 ? sql_integer(item[-1].id) : *value;
        return true;
    default:
        text = column == EACH_TYPE ? type_of(&item->value) : text;
        *value = sql_text(text, strlen(text));
        return true;
    }
}

static int cursor_column(sqlite3_vtab_cursor *base, sqlite3_context *context, int column)
{
    struct cursor *cursor = (struct cursor *)base;
    const struct table *table = (struct table *)base->pVtab;
    struct database *database = table->database;
    struct sql_value value = {KIND_NULL};
    if (column == EACH_FULLKEY) {
        result_path(context, cursor, cursor->count);
    } else if (column == EACH_PATH) {
        result_path(context, cursor, table->is_tree ? cursor->count - 1 : 1);
    } else if (!read_column(table, cursor, (enum each_column)column, &value) ||
               !sql_value_to_sqlite(&database->context, &value, context)) {
        sql_error_to_sqlite(&database->context, context);
    }
    database_free_values(database);
    return SQLITE_OK;
}

/* ---- The table ---- */

static int table_connect(sqlite3 *connection, void *database, int count,
                         const char *const *arguments, sqlite3_vtab **made, char **error)
{
    (void)count;
    (void)error;
    int code = sqlite3_declare_vtab(
        connection,
        "CREATE TABLE x(key, value, type, atom, id, parent, fullkey, path, json HIDDEN, "
        "root HIDDEN, \"" BOX_COLUMN "\" BLOB HIDDEN, \"" POSITION_COLUMN "\" HIDDEN)");
    struct table *table = code == SQLITE_OK ? calloc(1, sizeof *table) : NULL;
    if (table == NULL) {
        return code == SQLITE_OK ? SQLITE_NOMEM : code;
    }
    table->database = database;
    table->is_tree = strcmp(arguments[0], "json_tree") == 0;
    table->is_unnest = strcmp(arguments[0], UNNEST_TABLE) == 0;
    *made = &table->base;
    return SQLITE_OK;
}

static int table_disconnect(sqlite3_vtab *table)
{
    (void)sqlite3_finalize(((struct table *)table)->lookup);
    free(table);
    return SQLITE_OK;
}

/* The document and the root are the arguments, so the tables that give them must come first. */
static int table_plan(sqlite3_vtab *table, sqlite3_index_info *plan)
{
    int usable[2] = {-1, -1};
    bool waits[2] = {false, false};
    (void)table;
    for (int i = 0; i < plan->nConstraint; i++) {
        const struct sqlite3_index_constraint *constraint = &plan->aConstraint[i];
        int argument = constraint->iColumn - EACH_JSON;
        if (argument != 0 && argument != 1) {
            continue;
        }
        waits[argument] |= !constraint->usable;
        if (constraint->usable && constraint->op == SQLITE_INDEX_CONSTRAINT_EQ) {
            usable[argument] = i;
        }
    }
    if ((waits[0] && usable[0] < 0) || (waits[1] && usable[1] < 0)) {
        return SQLITE_CONSTRAINT;
    }
    for (int i = 0; i < 2 && usable[i] >= 0; i++) {
        plan->aConstraintUsage[usable[i]].argvIndex = i + 1;
        plan->aConstraintUsage[usable[i]].omit = 1;
        plan->estimatedCost = 1;
    }
    return SQLITE_OK;
}

static int cursor_open(sqlite3_vtab *table, sqlite3_vtab_cursor **made)
{
    struct cursor *cursor = calloc(1, sizeof *cursor);
    (void)table;
    *made = (sqlite3_vtab_cursor *)cursor;
    return cursor == NULL ? SQLITE_NOMEM : SQLITE_OK;
}

static int cursor_close(sqlite3_vtab_cursor *base)
{
    struct cursor *cursor = (struct cursor *)base;
    free(cursor->given.data);
    free(cursor->root.data);
    free(cursor->document.data);
    free(cursor->items);
    free(cursor);
    return SQLITE_OK;
}

static int cursor_at_end(sqlite3_vtab_cursor *cursor)
{
    return ((struct cursor *)cursor)->count == 0;
}

static int cursor_row_id(sqlite3_vtab_cursor *cursor, sqlite3_int64 *id)
{
    *id = ((struct cursor *)cursor)->row;
    return SQLITE_OK;
}

int each_table_add(struct database *database)
{
    static const sqlite3_module module = {
        .xConnect = table_connect,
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
    static const char *const names[] = {"json_each", "json_tree", UNNEST_TABLE};
    int code = SQLITE_OK;
    for (size_t i = 0; code == SQLITE_OK && i < sizeof names / sizeof *names; i++) {
        code = sqlite3_create_module(database->context.connection, names[i], &module, database);
    }
    return code;
}
