/* SPDX-License-Identifier: Apache-2.0 */
/* sql: runs one SELECT for each record and forwards its rows. See README.md. */
#include "base/stored.h"
#include "base/try.h"
#include "record/extensions/fields.h"
#include "record/extensions/notes.h"
#include "record/extensions/parts.h"
#include "sql_base/compile/tombstones.h"
#include "sql_base/kept_fields.h"

#include <stdlib.h>

enum { OUT, REST };

struct sql {
    struct database database;
    struct statement select;
    bool table;
};

static void sql_close(void *self)
{
    struct sql *sql = self;
    kept_fields_free(&sql->select);
    statement_finish(&sql->select);
    database_close(&sql->database);
    free(sql);
}

static leat_status prepare(struct sql *sql, leat_context *ctx)
{
    leat_status status = statement_prepare(&sql->select, &sql->database, ctx, "select");
    status = status == LEAT_OK ? kept_fields_read(&sql->select, ctx) : status;
    if (status != LEAT_OK || !sql->table) {
        return status;
    }
    if (sql->select.computes_key) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "select: the key of a table names its row, and a tombstone has nothing "
                         "else to make a new key of; leave out the column key");
    }
    sql->select.one_row = true;
    return LEAT_OK;
}

static void declare_ports(const struct sql *sql, leat_context *ctx)
{
    uint32_t table = sql->table ? LEAT_PORT_TABLE : 0;
    leat_declare_input(ctx, 0, table, INT64_MAX);
    leat_declare_flags(ctx, sql->select.computes_key ? NODE_COMPUTES_KEY : 0);
    leat_declare_output(ctx, OUT, table | (sql->select.computes_key ? 0 : LEAT_PORT_KEEPS_KEY), 0);
    leat_declare_output(ctx, REST, LEAT_PORT_KEEPS_KEY, 0);
    statement_declare_fields(&sql->select, ctx);
    leat_declare_passes_fields(ctx, REST);
    if (sql->select.assigns_time) {
        leat_declare_time(ctx, LEAT_TIME_ASSIGNS, OUT);
    }
    if (sql->table && statement_maps_rows(&sql->select)) {
        leat_declare_parts(ctx, LEAT_PARTS_MAPS_ROWS, 0);
    }
    if (sql->table || (sql->select.filter == NULL && sql->select.plain == NULL)) {
        leat_declare_parts(ctx, LEAT_PARTS_PASSES_ALL, 0);
    }
    if (!sql->table) {
        leat_declare_parts(ctx, tombstones_parts(&sql->select), 0);
    }
    if (!leat_param_given(ctx, "table")) {
        uint32_t no_rows = tombstones_are_tested(&sql->select) ? LEAT_PARTS_NO_ROWS : 0;
        uint32_t deletes = tombstones_may_be_made(&sql->select) ? LEAT_PARTS_MAY_DELETE : 0;
        leat_declare_parts(ctx, LEAT_PARTS_ASKS_TABLE | no_rows | deletes, 0);
    }
}

static leat_status sql_init(leat_context *ctx, void **self)
{
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE | LEAT_NODE_PURE);
    struct sql *sql = calloc(1, sizeof *sql);
    if (sql == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    sql->table = leat_param_bool(ctx, "table");
    leat_status status = database_open(&sql->database, ctx, false);
    if (status == LEAT_OK) {
        status = prepare(sql, ctx);
    }
    if (status != LEAT_OK) {
        sql_close(sql);
        return status;
    }
    declare_ports(sql, ctx);
    *self = sql;
    return LEAT_OK;
}

static leat_status sql_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct sql *sql = self;
    uint64_t count;
    if (sql->table && record->key.data == NULL) {
        return stored_check_key(ctx, record->key,
                                "a row of a table needs one, which --key gives in produce and try");
    }
    if (sql->table && record->value.data == NULL) {
        return leat_forward(ctx, OUT, record);
    }
    TRY(database_bind(&sql->database, ctx, record));
    leat_status status = statement_forward(&sql->select, ctx, record, &count);
    if (status != LEAT_OK || count > 0) {
        return status;
    }
    if (sql->table) {
        leat_record tombstone = *record;
        tombstone.value = (leat_bytes){0};
        status = leat_forward(ctx, OUT, &tombstone);
    }
    return status == LEAT_OK ? leat_forward(ctx, REST, record) : status;
}

static const leat_param params[] = {
    {"select", LEAT_PARAM_STRING, NULL,
     "one SELECT of SQLite over the table record; each row becomes a record"},
    {"table", LEAT_PARAM_BOOL, "false",
     "the input is a table: a tombstone passes, and a record that gives no row gives a tombstone"},
    {"keep", LEAT_PARAM_LIST, "",
     "paths in the result; each object on such a path keeps only the listed fields"},
    {0},
};

static const leat_port outputs[] = {
    [OUT] = {"out", "the rows"},
    [REST] = {"rest", "the record, unchanged, when the statement gives no row"},
    {0},
};

LEAT_OPERATOR(.name = "sql", .version = "0.1.0",
              .summary =
                  "runs one SELECT for each record: filters, reshapes, re-keys, branches, explodes",
              .params = params, .outputs = outputs, .init = sql_init, .process = sql_process,
              .close = sql_close);
