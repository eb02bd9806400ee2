/* SPDX-License-Identifier: Apache-2.0 */
/* sql: runs one SELECT for each record and forwards its rows. See README.md. */
#include "statement.h"

#include <stdlib.h>

enum { OUT, REST };

struct sql {
    struct database database;
    struct statement select;
};

static void sql_close(void *self)
{
    struct sql *sql = self;
    statement_finish(&sql->select);
    database_close(&sql->database);
    free(sql);
}

/* The record's own timestamp is the only column with a declared type; an expression has none. */
static bool computes_timestamp(const struct statement *select)
{
    if (select->timestamp < 0) {
        return false;
    }
    const char *type = sqlite3_column_decltype(select->compiled, select->timestamp);
    return type == NULL || sqlite3_stricmp(type, "INTEGER") != 0;
}

static leat_status sql_init(leat_context *ctx, void **self)
{
    struct sql *sql = calloc(1, sizeof *sql);
    if (sql == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = database_open(&sql->database, ctx, false);
    if (status == LEAT_OK) {
        status = statement_prepare(&sql->select, &sql->database, ctx, "select");
    }
    if (status != LEAT_OK) {
        sql_close(sql);
        return status;
    }
    if (computes_timestamp(&sql->select)) {
        leat_declare_time(ctx, LEAT_TIME_ASSIGNS, OUT);
    }
    *self = sql;
    return LEAT_OK;
}

static leat_status sql_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct sql *sql = self;
    uint64_t count;
    named_fields_observe(&sql->database, ctx, record->value);
    sql->database.row = (struct database_row){.ctx = ctx, .record = record};
    leat_status status = statement_forward(&sql->select, ctx, record, &count);
    return status == LEAT_OK && count == 0 ? leat_forward(ctx, REST, record) : status;
}

static const leat_param params[] = {
    {"select", LEAT_PARAM_STRING, NULL,
     "one SELECT of SQLite over the table record; each row becomes a record"},
    {0},
};

static const leat_port outputs[] = {
    [OUT] = {"out", "the rows"},
    [REST] = {"rest", "the record, unchanged, when the statement gives no row"},
    {0},
};

static const leat_operator sql_operator = {
    LEAT_OPERATOR_SIZES,
    .name = "sql",
    .version = "0.1.0",
    .summary = "runs one SELECT for each record: filters, reshapes, re-keys, branches, explodes",
    .params = params,
    .outputs = outputs,
    .init = sql_init,
    .process = sql_process,
    .close = sql_close,
};

const leat_operator *leat_operator_entry(void)
{
    return &sql_operator;
}
