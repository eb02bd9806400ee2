/* SPDX-License-Identifier: Apache-2.0 */
#include "statement.h"

#include "base/unchanged.h"
#include "columns.h"
#include "shortcut.h"

#include <math.h>
#include <string.h>

static void prepare_unescaping(struct statement *statement, leat_context *ctx)
{
    char *text = escapes_variant(sqlite3_sql(statement->plain), &statement->literals);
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
    statement->running = true;
    statement->database->gaps.running = statement->paths;
    statement->database->gaps.deferred = NULL;
    if (!statement->applies_paths || !escapes_in_row(&statement->database->row)) {
        return;
    }
    if (statement->unescaping == NULL) {
        prepare_unescaping(statement, ctx);
    }
    statement->compiled = statement->unescaping;
    statement->database->mentions = statement->literals;
}

leat_status statement_next(struct statement *statement, leat_context *ctx)
{
    if (!statement->running) {
        begin_run(statement, ctx);
    }
    sqlite3_stmt *compiled = statement->compiled;
    switch (sqlite3_step(compiled)) {
    case SQLITE_ROW:
        return statement->database->gaps.deferred == NULL
                   ? LEAT_OK
                   : leat_fail(ctx, LEAT_ERR_RECORD, "%s: %s", statement->name,
                               statement->database->gaps.deferred);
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
    statement->running = false;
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
leat_status statement_read_key(const struct statement *statement, leat_context *ctx, int column,
                               leat_bytes *key)
{
    bool lossy = sqlite3_column_type(statement->compiled, column) == SQLITE_FLOAT &&
                 fabs(sqlite3_column_double(statement->compiled, column)) >= 0x1p63;
    *key = column_bytes(statement, column);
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
    const struct result_column *columns = statement->columns;
    uint32_t count = 0;
    for (uint32_t i = 0; i < own->header_count; i++) {
        bool replaced = false;
        for (int column = 0; column < statement->column_count; column++) {
            replaced = replaced || (columns[column].role == COLUMN_HEADER &&
                                    strcmp(columns[column].name, own->headers[i].name) == 0);
        }
        if (!replaced) {
            headers[count++] = own->headers[i];
        }
    }
    for (int column = 0; column < statement->column_count; column++) {
        if (columns[column].role != COLUMN_HEADER) {
            continue;
        }
        leat_bytes value = column_bytes(statement, column);
        if (value.data != NULL) {
            headers[count++] = (leat_header){columns[column].name, value};
        }
    }
    return count;
}

static leat_status read_members(struct statement *statement, leat_context *ctx, bool has_gaps,
                                leat_bytes *value)
{
    struct json_text *json = &statement->json;
    json->size = 0;
    for (int i = 0; i < statement->column_count; i++) {
        const struct result_column *column = &statement->columns[i];
        if (column->role != COLUMN_MEMBER || (has_gaps && gaps_omit(statement, i))) {
            continue;
        }
        json_text_add(json, column->before.data, column->before.size);
        const struct leat_json_pick *field = NULL;
        /* An outer join or an aggregate function may give a row without the record. */
        if (column->field >= 0 && sqlite3_column_type(statement->compiled, i) != SQLITE_NULL) {
            (void)record_table_field(statement->database, column->field, &field);
        }
        if (field != NULL) {
            json_text_add_field(json, field);
            continue;
        }
        const char *wrong =
            json_text_add_result(json, sqlite3_column_value(statement->compiled, i));
        if (wrong != NULL) {
            return leat_fail(ctx, LEAT_ERR_RECORD, "%s: \"%s\" is %s, which JSON cannot hold",
                             statement->name, column->name, wrong);
        }
    }
    json_text_add(json, has_gaps && json->size == 0 ? "{}" : "}",
                  has_gaps && json->size == 0 ? 2 : 1);
    if (has_gaps && !json->failed) {
        json->data[0] = '{'; /* It is a comma if the first member was left out. */
    }
    *value = (leat_bytes){json->data, json->size};
    return json->failed ? leat_fail(ctx, LEAT_ERR_FATAL, "out of memory") : LEAT_OK;
}

/* Changes what the present row says of the record. */
static leat_status read_row(struct statement *statement, leat_context *ctx, bool has_gaps,
                            leat_record *out)
{
    leat_status status = LEAT_OK;
    if (statement->value >= 0) {
        out->value = column_bytes(statement, statement->value);
    }
    if (statement->key >= 0) {
        status = statement_read_key(statement, ctx, statement->key, &out->key);
    }
    if (status == LEAT_OK && statement->member_count > 0) {
        status = read_members(statement, ctx, has_gaps, &out->value);
    }
    if (status == LEAT_OK && statement->timestamp >= 0) {
        status = read_timestamp(statement, ctx, &out->timestamp_ms);
    }
    return status;
}

static leat_status forward_rows(struct statement *statement, leat_context *ctx,
                                const leat_record *own, bool has_gaps, uint64_t *count)
{
    leat_header *headers = NULL;
    if (statement->header_count > 0) {
        size_t most = own->header_count + (size_t)statement->header_count;
        headers = leat_scratch(ctx, most * sizeof *headers);
    }
    leat_status status;
    while ((status = statement_next(statement, ctx)) == LEAT_OK) {
        leat_record out = *own;
        status = statement->one_row && *count > 0
                     ? leat_fail(ctx, LEAT_ERR_RECORD,
                                 "%s: the record gives a second row, but a table has one for a key",
                                 statement->name)
                     : read_row(statement, ctx, has_gaps, &out);
        if (headers != NULL) {
            out.header_count = read_headers(statement, own, headers);
            out.headers = headers;
        }
        if (status == LEAT_OK && has_gaps) {
            unchanged_set_note(ctx, &out, gaps_note(statement));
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

leat_status statement_forward(struct statement *statement, leat_context *ctx,
                              const leat_record *own, uint64_t *count)
{
    int64_t truth = 1;
    bool decided =
        statement->shortcut == NULL ||
        shortcut_compute(statement->shortcut, statement->database, &truth) >= SHORTCUT_NULL;
    *count = 0;
    if (decided && truth == 0) {
        return LEAT_OK;
    }
    bool has_gaps = statement->member_count > 0 && unchanged_note(own).data != NULL;
    leat_record out = *own;
    if (!decided || !statement->has_plain_row || has_gaps || !plain_row_make(statement, &out)) {
        return forward_rows(statement, ctx, own, has_gaps, count);
    }
    leat_status status = leat_forward(ctx, 0, &out);
    *count = status == LEAT_OK;
    return status;
}
