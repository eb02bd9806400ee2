/* SPDX-License-Identifier: Apache-2.0 */
#include "records.h"

#include "base/try.h"
#include "outlets/sql/primary_key.h"
#include "record/extensions/upgrade.h"
#include "values.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Errors of the server: a key exists, a statement takes no arrays, and a column has no default. */
enum { DUPLICATE = 1062, NO_ARRAYS = 1295, NO_DEFAULT = 1364 };

struct records {
    struct statements statements;
    struct place *places[STATEMENT_COUNT];
    bool arrays[STATEMENT_COUNT];
    struct query_value *values; /* of the current record */
    /* The rest is in scratch memory and lasts for one batch. */
    struct cell *cells; /* `stride` of them for each record */
    size_t stride;
    struct upsert_table table;
    struct place *column_places;
    struct upsert_row *rows;
    const struct upsert_row *prepared[UPSERT_MERGE]; /* A form's statement was made for this row. */
};

leat_status records_read(leat_context *ctx, struct records **out)
{
    struct records *records = *out = calloc(1, sizeof *records);
    if (records == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    TRY(statements_read(&records->statements, SQL_MYSQL, ctx));
    size_t most = records->statements.most + 1;
    records->table = upsert_open(&records->statements, SQL_MYSQL, ctx);
    records->values = calloc(most, sizeof *records->values);
    records->places[STATEMENT_WRITE] = calloc(most, sizeof(struct place));
    records->places[STATEMENT_DELETE] = calloc(most, sizeof(struct place));
    bool made = records->values != NULL && records->places[STATEMENT_WRITE] != NULL &&
                records->places[STATEMENT_DELETE] != NULL;
    return made ? LEAT_OK : leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
}

void records_free(struct records *records)
{
    if (records != NULL) {
        statements_finish(&records->statements);
        free(records->places[STATEMENT_WRITE]);
        free(records->places[STATEMENT_DELETE]);
        free(records->values);
        free(records);
    }
}

struct keys_seen *records_keys(struct records *records)
{
    return &records->table.seen;
}

/* ---- What the server knows ---- */

static leat_status describe_statements(struct records *records, struct session *session,
                                       leat_context *ctx)
{
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        TRY(values_describe(session, ctx, &records->statements.of[i], records->places[i]));
    }
    return LEAT_OK;
}

/* The description of a result does not tell which columns are generated, but the catalogue does. */
static leat_status mark_generated(struct upsert_table *table, struct session *session,
                                  leat_context *ctx, const MYSQL_FIELD *first)
{
    static const char question[] =
        "SELECT LEFT(GROUP_CONCAT(column_name SEPARATOR 0x00), 1000) FROM "
        "information_schema.columns WHERE table_schema = ? AND table_name = ? AND "
        "generation_expression <> ''";
    enum { NAMES_SIZE = 4096 };
    MYSQL_BIND place[2];
    for (int i = 0; i < 2; i++) { /* The next question frees `first`. */
        const char *name = i == 0 ? first->db : first->org_table;
        size_t size = strlen(name);
        place[i] = (MYSQL_BIND){.buffer_type = MYSQL_TYPE_STRING,
                                .buffer = memcpy(leat_scratch(ctx, size + 1), name, size + 1),
                                .buffer_length = size};
    }
    TRY(session_prepare(session, ctx, SESSION_QUESTION, question, NULL));
    char *names = memset(leat_scratch(ctx, NAMES_SIZE + 2), 0, NAMES_SIZE + 2);
    MYSQL_BIND answer = {
        .buffer_type = MYSQL_TYPE_STRING, .buffer = names, .buffer_length = NAMES_SIZE};
    bool found = false;
    (void)mysql_stmt_bind_param(session->statements[SESSION_QUESTION], place);
    leat_status status = session_ask(session, ctx, SESSION_QUESTION, &answer, &found);
    for (const char *name = names; *name != 0; name += strlen(name) + 1) {
        for (size_t i = 0; i < table->count; i++) {
            table->columns[i].generated |= strcmp(table->columns[i].name, name) == 0;
        }
    }
    return status;
}

/* The server describes a TEXT column as a BLOB. */
static bool is_verbatim(enum enum_field_types type)
{
    return type == MYSQL_TYPE_VAR_STRING || type == MYSQL_TYPE_BLOB || type == MYSQL_TYPE_SHORT ||
           type == MYSQL_TYPE_LONG || type == MYSQL_TYPE_LONGLONG;
}

static leat_status describe_table(struct records *records, struct session *session,
                                  leat_context *ctx)
{
    struct upsert_table *table = &records->table;
    const MYSQL_FIELD *columns = NULL;
    if (table->name == NULL) {
        return LEAT_OK;
    }
    TRY(session_describe(session, ctx, table->name, "\"upsert\"", &columns, &table->count));
    table->columns = leat_scratch(ctx, table->count * sizeof *table->columns);
    records->column_places = leat_scratch(ctx, table->count * sizeof(struct place));
    for (size_t i = 0; i < table->count; i++) {
        size_t size = strlen(columns[i].name) + 1;
        struct place place = records->column_places[i] = values_place_of(&columns[i]);
        table->columns[i] =
            (struct upsert_column){.name = memcpy(leat_scratch(ctx, size), columns[i].name, size),
                                   .key = (columns[i].flags & PRI_KEY_FLAG) != 0,
                                   .binary = place.column == COLUMN_BINARY,
                                   .verbatim = is_verbatim(columns[i].type),
                                   .json = place.column == COLUMN_JSON};
        if (table->columns[i].key) {
            values_describe_key(ctx, &columns[i], &table->columns[i]);
        }
    }
    upsert_index_columns(table, ctx);
    TRY(mark_generated(table, session, ctx, &columns[0]));
    return primary_key_check(table, ctx);
}

/* The server takes 0 in an AUTO_INCREMENT column as the request for a new number. That is kept for
   a statement which writes its own 0 there. */
static bool stores_counter(const struct records *records)
{
    const struct statement *write = &records->statements.of[STATEMENT_WRITE];
    for (size_t i = 0; i < write->query.count; i++) {
        struct place place = records->places[STATEMENT_WRITE][i];
        if (place.counter && place.role == USAGE_STORED && place.bare) {
            return true;
        }
    }
    return records->table.name != NULL;
}

static leat_status prepare_statement(struct records *records, struct session *session,
                                     leat_context *ctx, int kind)
{
    const struct statement *statement = &records->statements.of[kind];
    char what[16];
    (void)snprintf(what, sizeof what, "\"%s\"", statement->name);
    records->arrays[kind] =
        session->is_mariadb && statement->usage.plain && statement->query.count > 0;
    TRY(session_prepare(session, ctx, SESSION_WRITE + kind, statement->query.text, what));
    return statement_check_count(statement, ctx,
                                 mysql_stmt_param_count(session->statements[SESSION_WRITE + kind]));
}

/* Until 0.6.0, the session of a statement had the zone of the server. */
static leat_status declare_changed_zone(struct session *session, leat_context *ctx)
{
    static const char question[] = "SELECT 1 FROM DUAL WHERE UNIX_TIMESTAMP('2025-01-15') <> "
                                   "1736899200 OR UNIX_TIMESTAMP('2025-07-15') <> 1752537600";
    int64_t one = 0;
    MYSQL_BIND answer = {.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = &one};
    bool differs = false;
    TRY(session_prepare(session, ctx, SESSION_QUESTION, question, NULL));
    TRY(session_ask(session, ctx, SESSION_QUESTION, &answer, &differs));
    if (differs) {
        leat_declare_changed_meaning(
            ctx,
            "a time without an offset is now in the job's time_zone or else in UTC, and not in "
            "the server's zone, and NOW() is in UTC; for the old meaning of times set "
            "time_zone to the server's zone");
    }
    return LEAT_OK;
}

leat_status records_prepare(struct records *records, struct session *session, leat_context *ctx)
{
    TRY(describe_statements(records, session, ctx));
    if (stores_counter(records)) {
        TRY(session_run(session, ctx, "SET sql_mode = 'TRADITIONAL,NO_AUTO_VALUE_ON_ZERO'"));
    }
    if (records->table.name == NULL && leat_extension(ctx, LEAT_UPGRADE) != NULL) {
        TRY(declare_changed_zone(session, ctx));
    }
    TRY(session_run(session, ctx, "SET time_zone = '+00:00'"));
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        if (records->statements.of[i].query.text != NULL) {
            TRY(prepare_statement(records, session, ctx, i));
        }
    }
    return describe_table(records, session, ctx);
}

/* ---- Values ---- */

static leat_status bind_statement(struct records *records, const struct session *session,
                                  leat_context *ctx, const leat_record *record, struct cell *cells)
{
    enum statement_kind kind = statements_choose(&records->statements, record);
    const struct query *query = &records->statements.of[kind].query;
    TRY(statement_bind(&records->statements.of[kind], ctx, record, records->values));
    for (size_t i = 0; i < query->count; i++) {
        const struct place place = records->places[kind][i];
        const char *name = query->parameters[i].name;
        struct query_value *value = &records->values[i];
        if (place.time != TIME_NONE && place.bare && value->kind == QUERY_TEXT) {
            TRY(times_settle_offset(ctx, (struct time_place){place.time, SQL_MYSQL, name},
                                    &value->bytes));
        }
        TRY(values_convert(ctx, place, name, value, &cells[i]));
    }
    return values_check_size(session, ctx, cells, query->count);
}

static leat_status bind_row(struct records *records, const struct session *session,
                            leat_context *ctx, const leat_record *record, struct upsert_row *row,
                            struct cell *cells)
{
    TRY(upsert_bind(&records->table, ctx, record, row));
    for (size_t i = 0; i < row->count; i++) {
        struct place place = records->column_places[row->columns[i]];
        const struct upsert_column *column = &records->table.columns[row->columns[i]];
        if (place.time != TIME_NONE) {
            TRY(times_settle_offset(ctx, (struct time_place){place.time, SQL_MYSQL, column->name},
                                    &row->values[i].bytes));
        }
        TRY(values_convert(ctx, place, column->name, &row->values[i], &cells[i]));
        if (column->key) {
            TRY(values_check_compared(ctx, place, column->name, &row->values[i]));
        }
    }
    return values_check_size(session, ctx, cells, row->count);
}

/* The rows of a record's steps lie the size of the batch apart. An unused one has no columns. */
static leat_status bind_rows(struct records *records, const struct session *session,
                             leat_context *ctx, const leat_batch *batch, size_t index)
{
    leat_record steps[UPSERT_STEP_LIMIT];
    size_t count = upsert_list_steps(&records->table, ctx, &batch->records[index], steps);
    for (size_t step = 0; step < UPSERT_STEP_LIMIT; step++, index += batch->count) {
        records->rows[index].count = 0;
        if (step < count) {
            TRY(bind_row(records, session, ctx, &steps[step], &records->rows[index],
                         &records->cells[index * records->stride]));
        }
    }
    return LEAT_OK;
}

static leat_status bind_all(struct records *records, const struct session *session,
                            leat_context *ctx, leat_batch *batch)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; i < batch->count && status == LEAT_OK; i++) {
        const leat_record *record = &batch->records[i];
        struct cell *cells = &records->cells[i * records->stride];
        enum statement_kind kind = statements_choose(&records->statements, record);
        status = kind == STATEMENT_SKIP     ? LEAT_OK
                 : kind == STATEMENT_FAIL   ? statements_fail(ctx)
                 : kind == STATEMENT_UPSERT ? bind_rows(records, session, ctx, batch, i)
                                            : bind_statement(records, session, ctx, record, cells);
        batch->bad = status == LEAT_OK ? batch->count : i;
    }
    return status;
}

leat_status records_bind(struct records *records, struct session *session, leat_context *ctx,
                         leat_batch *batch)
{
    if (batch->count != 0) {
        TRY(describe_table(records, session, ctx));
    }
    size_t most = records->statements.most;
    size_t rows = records->table.name == NULL ? 0 : UPSERT_STEP_LIMIT * batch->count;
    size_t of_row = 2 * records->table.count; /* run_form repeats keys. */
    records->stride = of_row > most ? of_row : most;
    records->cells = leat_scratch(ctx, ((rows == 0 ? batch->count : rows) * records->stride + 1) *
                                           sizeof(struct cell));
    records->rows = leat_scratch(ctx, (rows + 1) * sizeof *records->rows);
    memset((void *)records->prepared, 0, sizeof records->prepared);
    if (bind_all(records, session, ctx, batch) == LEAT_OK) {
        return LEAT_OK;
    }
    /* A column may have got another type since the statement was prepared. */
    batch->bad = batch->count;
    TRY(describe_statements(records, session, ctx));
    return bind_all(records, session, ctx, batch);
}

/* ---- Executions ---- */

static leat_status run_form(struct records *records, struct session *session, leat_context *ctx,
                            size_t index, enum upsert_form form)
{
    const struct upsert_row *row = &records->rows[index];
    int slot = SESSION_UPSERT + (int)form;
    if (records->prepared[form] == NULL || !upsert_is_alike(row, records->prepared[form])) {
        const char *text = upsert_text(&records->table, ctx, row, form);
        TRY(session_prepare(session, ctx, slot, text, "\"upsert\""));
        records->prepared[form] = row;
    }
    struct cell *cells = &records->cells[index * records->stride];
    size_t count = row->count;
    for (size_t i = row->count - row->keys; i < row->count; i++) {
        if (upsert_repeats(&records->table, row->columns[i], form)) {
            cells[count++] = cells[i];
        }
    }
    values_bind(ctx, session->statements[slot], cells, count, records->stride, 1);
    return session_execute(session, ctx, slot, SESSION_RECORD);
}

/* ON DUPLICATE KEY UPDATE would also follow other unique keys, and need every NOT NULL column. */
static leat_status write_row(struct records *records, struct session *session, leat_context *ctx,
                             size_t index)
{
    if (records->rows[index].count == 0) {
        return LEAT_OK;
    }
    if (records->rows[index].deleted) {
        return run_form(records, session, ctx, index, UPSERT_DELETE);
    }
    TRY(run_form(records, session, ctx, index, UPSERT_UPDATE));
    if (mysql_stmt_affected_rows(session->statements[SESSION_UPSERT + UPSERT_UPDATE]) > 0) {
        return LEAT_OK;
    }
    if (records->rows[index].lacking != NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s", records->rows[index].lacking);
    }
    /* With a statement of the user's this error meets every record; here only those without the
       field. */
    leat_status status = run_form(records, session, ctx, index, UPSERT_INSERT);
    int slot = SESSION_UPSERT + UPSERT_INSERT;
    if (status == LEAT_OK && records->table.is_wider &&
        mysql_stmt_affected_rows(session->statements[slot]) == 0) {
        return upsert_refuse_wider(&records->table, ctx, false);
    }
    if (status == LEAT_ERR_RECORD && session_error(session, slot) == DUPLICATE &&
        strstr(mysql_stmt_error(session->statements[slot]), "PRIMARY'") != NULL) {
        return upsert_refuse_duplicate(&records->table, ctx,
                                       mysql_stmt_error(session->statements[slot]));
    }
    return status == LEAT_ERR_FATAL && session_error(session, slot) == NO_DEFAULT ? LEAT_ERR_RECORD
                                                                                  : status;
}

/* MySQL keeps the type that a number has given to a parameter, and would read a later text there as
   a number. Returns whether the statement must therefore be prepared again for these values. */
static bool outgrows_types(struct place *places, const struct cell *cells, size_t count)
{
    bool outgrown = false;
    for (size_t i = 0; i < count; i++) {
        outgrown = outgrown || (places[i].numeric && cells[i].type == MYSQL_TYPE_STRING &&
                                places[i].role != USAGE_STORED);
    }
    for (size_t i = 0; i < count; i++) {
        places[i].numeric = (places[i].numeric && !outgrown) ||
                            cells[i].type == MYSQL_TYPE_NEWDECIMAL ||
                            cells[i].type == MYSQL_TYPE_DOUBLE;
    }
    return outgrown;
}

/* Runs one execution for at most `*count` records from `first` on, and says for how many. */
static leat_status write_run(struct records *records, struct session *session, leat_context *ctx,
                             enum statement_kind kind, size_t first, size_t *count)
{
    const struct cell *cells = &records->cells[first * records->stride];
    size_t columns = records->statements.of[kind].query.count;
    int slot = SESSION_WRITE + (int)kind;
    *count = values_measure(session, ctx, cells, columns, records->stride,
                            records->arrays[kind] ? *count : 1);
    if (!session->is_mariadb && outgrows_types(records->places[kind], cells, columns)) {
        TRY(prepare_statement(records, session, ctx, (int)kind));
    }
    values_bind(ctx, session->statements[slot], cells, columns, records->stride, *count);
    leat_status status = session_execute(session, ctx, slot, SESSION_RECORD);
    if (status == LEAT_ERR_FATAL && *count > 1 && session_error(session, slot) == NO_ARRAYS) {
        records->arrays[kind] = false;
        *count = 0; /* Nothing was run. */
        return LEAT_OK;
    }
    if (status == LEAT_OK) {
        statement_observe(&records->statements.of[kind], ctx, *count,
                          mysql_stmt_affected_rows(session->statements[slot]) > 0);
    }
    return status;
}

leat_status records_write(struct records *records, struct session *session, leat_context *ctx,
                          leat_batch *batch, bool arrays)
{
    const struct statements *statements = &records->statements;
    for (size_t i = 0, end = 0, count = 0; i < batch->count; i += count) {
        enum statement_kind kind = statements_choose(statements, &batch->records[i]);
        leat_status status = LEAT_OK;
        count = 1;
        if (kind == STATEMENT_UPSERT) {
            for (size_t step = 0; step < UPSERT_STEP_LIMIT && status == LEAT_OK; step++) {
                status = write_row(records, session, ctx, i + step * batch->count);
            }
        } else if (kind != STATEMENT_SKIP) {
            for (end = end > i ? end : i + 1;
                 end < batch->count &&
                 statements_choose(statements, &batch->records[end]) == kind;) {
                end++;
            }
            count = arrays ? end - i : 1;
            status = write_run(records, session, ctx, kind, i, &count);
        }
        if (status != LEAT_OK) {
            batch->bad = count == 1 && status != LEAT_ERR_RETRY ? i : batch->count;
            return status;
        }
    }
    return LEAT_OK;
}
