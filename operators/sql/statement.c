/* SPDX-License-Identifier: Apache-2.0 */
#include "statement.h"

#include <math.h>
#include <string.h>
#include <strings.h>

#define HEADER "header."
enum { HEADER_SIZE = sizeof HEADER - 1 };

static const char *header_name(const struct statement *statement, int column)
{
    return sqlite3_column_name(statement->compiled, column) + HEADER_SIZE;
}

static bool is_header(const struct statement *statement, int column)
{
    return column != statement->key && column != statement->value && column != statement->timestamp;
}

/* Each column must have its place in a record. */
static leat_status find_columns(struct statement *statement, leat_context *ctx)
{
    int count = sqlite3_column_count(statement->compiled);
    statement->key = statement->value = statement->timestamp = -1;
    for (int i = 0; i < count; i++) {
        const char *name = sqlite3_column_name(statement->compiled, i);
        int *place = name == NULL                         ? NULL
                     : strcasecmp(name, "key") == 0       ? &statement->key
                     : strcasecmp(name, "value") == 0     ? &statement->value
                     : strcasecmp(name, "timestamp") == 0 ? &statement->timestamp
                                                          : NULL;
        if (place != NULL && *place >= 0) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "%s: two columns are called \"%s\"",
                             statement->name, name);
        }
        if (place != NULL) {
            *place = i;
        } else if (name != NULL && strncasecmp(name, HEADER, HEADER_SIZE) == 0 &&
                   name[HEADER_SIZE] != 0) {
            statement->header_count++;
        } else {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "%s: column \"%s\" is no part of a record; put it into "
                             "json_object(...) AS value",
                             statement->name, name == NULL ? "" : name);
        }
    }
    return LEAT_OK;
}

/* What SQLite lets pass and the authorizer is not asked about; NULL = nothing. */
static const char *what_is_wrong(struct database *database, const struct statement *statement,
                                 const char *rest)
{
    sqlite3_stmt *compiled = statement->compiled;
    if (compiled == NULL || sqlite3_column_count(compiled) == 0 ||
        sqlite3_stmt_isexplain(compiled)) {
        return "expected one SELECT";
    }
    if (sqlite3_bind_parameter_count(compiled) > 0) {
        return "a parameter (\"?\") has no value here";
    }
    while (*rest != 0) { /* blanks, comments and semicolons are no statement */
        sqlite3_stmt *second = NULL;
        int code = sqlite3_prepare_v2(database->connection, rest, -1, &second, &rest);
        (void)sqlite3_finalize(second);
        if (code != SQLITE_OK || second != NULL) {
            return "something stands behind the statement; expected one SELECT";
        }
    }
    return NULL;
}

/* An error of SQLite, with its place in `sql`, which stands in the statement behind `head_size`
 * bytes. */
static leat_status refuse(const struct statement *statement, struct database *database,
                          leat_context *ctx, const char *sql, int head_size)
{
    const char *what = sqlite3_errmsg(database->connection);
    int offset = sqlite3_error_offset(database->connection) - head_size;
    if (strcmp(what, "not authorized") == 0) { /* a statement of another kind */
        what = "expected one SELECT";
    }
    /* Who comes from a database writes the name of a field as a column. */
    const char *hint = strncmp(what, "no such column", strlen("no such column")) == 0
                           ? "; a field of the value is value->>'NAME'"
                           : "";
    if (offset < 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "%s: %s%s", statement->name, what, hint);
    }
    int line = 1;
    int column = 1;
    for (const char *at = sql; *at != 0 && at < sql + offset; at++) {
        column = *at == '\n' ? 1 : column + 1;
        line += *at == '\n';
    }
    return leat_fail(ctx, LEAT_ERR_FATAL, "%s: %s, at line %d, column %d%s", statement->name, what,
                     line, column, hint);
}

/* `head` and `tail` make a SELECT of what the parameter holds. */
static leat_status prepare(struct statement *statement, struct database *database,
                           leat_context *ctx, const char *head, const char *tail)
{
    const char *sql = leat_param_string(ctx, statement->name);
    if (strcasestr(sql, "'localtime'") != NULL || strcasestr(sql, "'utc'") != NULL) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "%s: 'localtime' and 'utc' follow the time zone of the machine; a field of "
            "that name is '$.utc'",
            statement->name);
    }
    char *text = sqlite3_mprintf("%s%s%s", head, sql, tail);
    if (text == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    const char *rest = "";
    leat_status status = LEAT_OK;
    if (sqlite3_prepare_v3(database->connection, text, -1, SQLITE_PREPARE_PERSISTENT,
                           &statement->compiled, &rest) != SQLITE_OK) {
        status = refuse(statement, database, ctx, sql, (int)strlen(head));
    } else {
        const char *wrong = what_is_wrong(database, statement, rest);
        if (wrong != NULL) {
            status = leat_fail(ctx, LEAT_ERR_FATAL, "%s: %s", statement->name, wrong);
        }
    }
    statement->plain = statement->compiled;
    statement->database = database;
    if (status == LEAT_OK && !named_fields_add(database, text)) {
        status = leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    sqlite3_free(text);
    return status;
}

leat_status statement_prepare(struct statement *statement, struct database *database,
                              leat_context *ctx, const char *name)
{
    *statement = (struct statement){.name = name};
    leat_status status = prepare(statement, database, ctx, "", "");
    return status == LEAT_OK ? find_columns(statement, ctx) : status;
}

leat_status statement_prepare_expression(struct statement *statement, struct database *database,
                                         leat_context *ctx, const char *name)
{
    *statement = (struct statement){.name = name};
    /* The new line ends a comment. */
    return prepare(statement, database, ctx, "SELECT (", "\n) FROM record");
}

void statement_finish(struct statement *statement)
{
    if (statement->unescaping != statement->plain) {
        (void)sqlite3_finalize(statement->unescaping);
    }
    (void)sqlite3_finalize(statement->plain);
}

static void prepare_unescaping(struct statement *statement, leat_context *ctx)
{
    char *text = escapes_variant(sqlite3_sql(statement->plain), &statement->computes_paths);
    if (text == NULL ||
        sqlite3_prepare_v3(statement->database->connection, text, -1, SQLITE_PREPARE_PERSISTENT,
                           &statement->unescaping, NULL) != SQLITE_OK) {
        leat_warn_once(ctx, "escaped_names",
                       "%s: SQLite before 3.45 may miss a field whose name a record writes with "
                       "escapes; put what stands before each -> and ->> in brackets",
                       statement->name);
        statement->unescaping = statement->plain;
    }
    sqlite3_free(text);
}

static void begin_run(struct statement *statement, leat_context *ctx)
{
    statement->compiled = statement->plain;
    if (!escapes_in_row(&statement->database->row)) {
        return;
    }
    if (statement->unescaping == NULL) {
        prepare_unescaping(statement, ctx);
    }
    statement->compiled = statement->unescaping;
    statement->database->mentions =
        statement->computes_paths ? NULL : sqlite3_sql(statement->plain);
}

leat_status statement_next(struct statement *statement, leat_context *ctx)
{
    if (!sqlite3_stmt_busy(statement->compiled)) {
        begin_run(statement, ctx);
    }
    sqlite3_stmt *compiled = statement->compiled;
    switch (sqlite3_step(compiled)) {
    case SQLITE_ROW:
        return LEAT_OK;
    case SQLITE_DONE:
        return LEAT_NOT_FOUND;
    case SQLITE_NOMEM: /* also for a column of the row before */
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    case SQLITE_INTERRUPT:
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s: ended after 100 million steps of SQLite",
                         statement->name);
    default:
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s: %s", statement->name,
                         sqlite3_errmsg(sqlite3_db_handle(compiled)));
    }
}

void statement_reset(struct statement *statement)
{
    (void)sqlite3_reset(statement->compiled);
    /* The limit of steps is for each run. */
    (void)sqlite3_stmt_status(statement->compiled, SQLITE_STMTSTATUS_VM_STEP, true);
}

/* The text of a number, too. */
static leat_bytes column_bytes(const struct statement *statement, int column)
{
    const void *data = sqlite3_column_blob(statement->compiled, column);
    if (data != NULL) {
        return (leat_bytes){data, (size_t)sqlite3_column_bytes(statement->compiled, column)};
    }
    bool null = sqlite3_column_type(statement->compiled, column) == SQLITE_NULL;
    return (leat_bytes){null ? NULL : "", 0};
}

/* ->> makes a REAL of an integer beyond 64 bits, so different ids would become one key. */
static leat_status read_key(const struct statement *statement, leat_context *ctx, leat_bytes *key)
{
    bool lossy = sqlite3_column_type(statement->compiled, statement->key) == SQLITE_FLOAT &&
                 fabs(sqlite3_column_double(statement->compiled, statement->key)) >= 0x1p63;
    *key = column_bytes(statement, statement->key);
    if (!lossy) {
        return LEAT_OK;
    }
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "%s: key is the REAL %.*s, so digits were lost; write -> in place of ->> to "
                     "keep all digits of a number",
                     statement->name, (int)key->size, (const char *)key->data);
}

static leat_status read_timestamp(const struct statement *statement, leat_context *ctx,
                                  int64_t *timestamp_ms)
{
    sqlite3_stmt *compiled = statement->compiled;
    int type = sqlite3_column_type(compiled, statement->timestamp);
    sqlite3_int64 found = sqlite3_column_int64(compiled, statement->timestamp);
    if (type == SQLITE_NULL) {
        *timestamp_ms = -1;
    } else if (type != SQLITE_INTEGER || found < 0) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "%s: timestamp is \"%s\"; expected an INTEGER of ms since 1970, or NULL",
                         statement->name,
                         (const char *)sqlite3_column_text(compiled, statement->timestamp));
    } else if (found > 0) {
        if (found >= 1000000000 && found < 10000000000) {
            leat_warn_once(ctx, "seconds",
                           "the column timestamp is %lld, which is in 1970 as milliseconds; if it "
                           "counts seconds, multiply it by 1000",
                           (long long)found);
        }
        *timestamp_ms = found;
    }
    return LEAT_OK;
}

/* The headers of `own` that no column names, then those of the columns that are not NULL. */
static uint32_t read_headers(const struct statement *statement, const leat_record *own,
                             leat_header *headers)
{
    int columns = sqlite3_column_count(statement->compiled);
    uint32_t count = 0;
    for (uint32_t i = 0; i < own->header_count; i++) {
        bool replaced = false;
        for (int column = 0; column < columns; column++) {
            replaced =
                replaced || (is_header(statement, column) &&
                             strcmp(header_name(statement, column), own->headers[i].name) == 0);
        }
        if (!replaced) {
            headers[count++] = own->headers[i];
        }
    }
    for (int column = 0; column < columns; column++) {
        leat_bytes value = column_bytes(statement, column);
        if (is_header(statement, column) && value.data != NULL) {
            headers[count++] = (leat_header){header_name(statement, column), value};
        }
    }
    return count;
}

leat_status statement_forward(struct statement *statement, leat_context *ctx,
                              const leat_record *own, uint64_t *count)
{
    leat_header *headers = NULL;
    if (statement->header_count > 0) {
        size_t most = own->header_count + (size_t)statement->header_count;
        headers = leat_scratch(ctx, most * sizeof *headers);
    }
    leat_status status;
    *count = 0;
    while ((status = statement_next(statement, ctx)) == LEAT_OK) {
        leat_record out = *own;
        if (statement->key >= 0) {
            status = read_key(statement, ctx, &out.key);
        }
        if (statement->value >= 0) {
            out.value = column_bytes(statement, statement->value);
        }
        if (status == LEAT_OK && statement->timestamp >= 0) {
            status = read_timestamp(statement, ctx, &out.timestamp_ms);
        }
        if (headers != NULL) {
            out.header_count = read_headers(statement, own, headers);
            out.headers = headers;
        }
        if (status == LEAT_OK) {
            status = leat_forward(ctx, 0, &out);
        }
        if (status != LEAT_OK) {
            break;
        }
        ++*count;
    }
    statement_reset(statement);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}
