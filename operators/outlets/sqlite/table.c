/* SPDX-License-Identifier: Apache-2.0 */
#include "table.h"

#include <stdio.h>
#include <string.h>

/* The columns of the answer to table_xinfo. */
enum { INFO_NAME = 1, INFO_TYPE, INFO_KEY = 5, INFO_HIDDEN };

static const char *text_of(leat_context *ctx, sqlite3_stmt *statement, int column)
{
    const char *text = (const char *)sqlite3_column_text(statement, column);
    return text == NULL ? "" : scratch_copy(ctx, text, strlen(text)).data;
}

/* The collation stays unknown if the table's name is written in quotes, so it may merge keys. */
static void read_collation(sqlite3 *connection, const char *table, struct upsert_column *column)
{
    const char *collation = NULL;
    column->merges = column->key;
    if (column->key && sqlite3_table_column_metadata(connection, NULL, table, column->name, NULL,
                                                     &collation, NULL, NULL, NULL) == SQLITE_OK) {
        column->merges = sqlite3_stricmp(collation, "BINARY") != 0;
    }
}

int table_describe(struct table *target, sqlite3 *connection, leat_context *ctx)
{
    struct upsert_table *table = &target->table;
    size_t most = (size_t)sqlite3_limit(connection, SQLITE_LIMIT_COLUMN, -1);
    size_t size = strlen(table->name) + sizeof "PRAGMA table_xinfo()";
    char *text = leat_scratch(ctx, size);
    sqlite3_stmt *asking = NULL;
    (void)snprintf(text, size, "PRAGMA table_xinfo(%s)", table->name);
    table->columns = leat_scratch(ctx, most * sizeof *table->columns);
    target->forms = leat_scratch(ctx, most * sizeof *target->forms);
    table->count = 0;
    int code = sqlite3_prepare_v2(connection, text, -1, &asking, NULL);
    if (code != SQLITE_OK) {
        return code;
    }
    while (table->count < most && sqlite3_step(asking) == SQLITE_ROW) {
        const char *type = text_of(ctx, asking, INFO_TYPE);
        target->forms[table->count] = values_form_of(type);
        table->columns[table->count++] =
            (struct upsert_column){.name = text_of(ctx, asking, INFO_NAME),
                                   .key = sqlite3_column_int(asking, INFO_KEY) > 0,
                                   .generated = sqlite3_column_int(asking, INFO_HIDDEN) > 0,
                                   .verbatim = true,
                                   .binary = strcasestr(type, "BLOB") != NULL};
        read_collation(connection, table->name, &table->columns[table->count - 1]);
    }
    upsert_index_columns(table, ctx);
    return sqlite3_finalize(asking);
}

static int run(struct table *target, sqlite3 *connection, leat_context *ctx,
               const struct upsert_row *row, enum upsert_form form)
{
    const char *text = upsert_text(&target->table, ctx, row, form);
    sqlite3_stmt **statement = &target->compiled[form];
    if (*statement == NULL || strcmp(sqlite3_sql(*statement), text) != 0) {
        (void)sqlite3_finalize(*statement);
        int code = sqlite3_prepare_v2(connection, text, -1, statement, NULL);
        if (code != SQLITE_OK) {
            return code;
        }
    }
    for (size_t i = 0; i < row->count; i++) {
        const struct upsert_column *column = &target->table.columns[row->columns[i]];
        const struct query_value *value = &row->values[i];
        if (column->binary && value->kind != QUERY_NULL) {
            (void)sqlite3_bind_blob(*statement, (int)i + 1, value->bytes.data,
                                    (int)value->bytes.size, SQLITE_STATIC);
        } else if (values_bind(ctx, *statement, (int)i + 1, column->name, value,
                               target->forms[row->columns[i]]) != LEAT_OK) {
            return SQLITE_RANGE;
        }
    }
    (void)sqlite3_step(*statement);
    return sqlite3_reset(*statement);
}

int table_write(struct table *target, sqlite3 *connection, leat_context *ctx,
                const struct upsert_row *row)
{
    int code = run(target, connection, ctx, row, row->deleted ? UPSERT_DELETE : UPSERT_UPDATE);
    bool missing = code == SQLITE_OK && !row->deleted && sqlite3_changes(connection) == 0;
    if (missing && row->lacking != NULL) {
        return SQLITE_NOTFOUND;
    }
    return missing ? run(target, connection, ctx, row, UPSERT_INSERT) : code;
}

void table_finish(struct table *target)
{
    for (int i = 0; i < UPSERT_MERGE; i++) {
        (void)sqlite3_finalize(target->compiled[i]);
    }
}
