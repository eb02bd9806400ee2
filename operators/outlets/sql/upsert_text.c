/* SPDX-License-Identifier: Apache-2.0 */
/* The texts of the statements of `upsert`. See upsert.h. */
#include "outlets/sql/upsert.h"

#include <stdio.h>
#include <string.h>

struct writing {
    const struct upsert_table *table;
    const struct upsert_row *row;
    char *end;
};

static void put(struct writing *w, const char *text)
{
    w->end = stpcpy(w->end, text);
}

/* Writes the pattern for some values of the row, with @ as the column and ? as the parameter. */
static void put_each(struct writing *w, size_t first, size_t end, const char *pattern,
                     const char *between)
{
    enum { MARK_SIZE = 24 };
    char quote = w->table->dialect == SQL_MYSQL ? '`' : '"';
    for (size_t i = first; i < end; i++) {
        put(w, i == first ? "" : between);
        for (const char *at = pattern; *at != 0; at++) {
            if (*at == '?' && w->table->dialect != SQL_MYSQL) {
                w->end += snprintf(w->end, MARK_SIZE, "%c%zu",
                                   w->table->dialect == SQL_SQLITE ? '?' : '$', i + 1);
                continue;
            }
            if (*at != '@') {
                *w->end++ = *at;
                continue;
            }
            *w->end++ = quote;
            for (const char *c = w->table->columns[w->row->columns[i]].name; *c != 0; c++) {
                w->end = mempcpy(w->end, (char[]){*c, *c}, *c == quote ? 2 : 1);
            }
            *w->end++ = quote;
        }
    }
    *w->end = 0;
}

/* A key finds no row whose key only the collation takes for the same. Its INSERT then fails. */
static void put_exact_keys(struct writing *w)
{
    static const char *const tests[] = {
        [SQL_SQLITE] = " AND @ = ? COLLATE BINARY",
        [SQL_POSTGRESQL] = " AND @::text COLLATE \"C\" = ?::text",
        [SQL_MYSQL] = " AND CAST(CONVERT(@ USING utf8mb4) AS BINARY) = CAST("};
    for (size_t i = w->row->count - w->row->keys; i < w->row->count; i++) {
        const struct upsert_column *column = &w->table->columns[w->row->columns[i]];
        if (column->merges) {
            put_each(w, i, i + 1, tests[w->table->dialect], "");
        }
        if (column->merges && w->table->dialect == SQL_MYSQL) {
            put(w, column->width > 0 ? "RTRIM(?) AS BINARY)" : "? AS BINARY)");
        }
    }
}

static void put_equal_key(struct writing *w, size_t index)
{
    const char *cast = w->table->columns[w->row->columns[index]].cast;
    put_each(w, index, index + 1, cast == NULL ? "@ = ?" : "@ = CAST(? AS ", "");
    put(w, cast == NULL ? "" : cast);
    put(w, cast == NULL ? "" : ")");
}

/* Writes FROM and WHERE for the rows that have the row key. */
static void put_rows_of_row_key(struct writing *w)
{
    const char *between = " WHERE ";
    put(w, " FROM ");
    put(w, w->table->name);
    for (size_t i = w->row->count - w->row->keys; i < w->row->count; i++) {
        if (w->table->columns[w->row->columns[i]].in_row_key) {
            put(w, between);
            put_equal_key(w, i);
            between = " AND ";
        }
    }
}

static void put_where(struct writing *w)
{
    size_t first = w->row->count - w->row->keys;
    put(w, " WHERE ");
    /* A column that was added after the row is NULL. */
    put_each(w, 0, w->row->deleted ? first : 0, "(@ IS NULL OR @ = ?) AND ", "");
    for (size_t i = first; i < w->row->count; i++) {
        put(w, i == first ? "" : " AND ");
        put_equal_key(w, i);
    }
    put_exact_keys(w);
    /* This is always true. It gives these parameters a type even if no INSERT follows. */
    put_each(w, first - w->row->identities, first, " AND ?::bigint IS NOT NULL", "");
}

/* How many of the row's first values an UPDATE sets. */
static size_t count_others(const struct upsert_row *row)
{
    return row->count - row->keys - row->identities;
}

static void put_update(struct writing *w)
{
    size_t others = count_others(w->row);
    put(w, "UPDATE ");
    put(w, w->table->name);
    put(w, " SET ");
    put_each(w, 0, others > 0 ? others : 1, others > 0 ? "@ = ?" : "@ = @", ", ");
    put_where(w);
}

static void put_insert(struct writing *w, const char *before, const char *after)
{
    put(w, "INSERT INTO ");
    put(w, w->table->name);
    put(w, " (");
    put_each(w, 0, w->row->count, "@", ", ");
    put(w, before);
    put_each(w, 0, w->row->count, "?", ", ");
    put(w, after);
}

static void put_plain_insert(struct writing *w)
{
    if (!w->table->is_wider) {
        put_insert(w, ") VALUES (", ")");
        return;
    }
    put_insert(w, ") SELECT ", w->table->dialect == SQL_MYSQL ? " FROM DUAL" : "");
    put(w, " WHERE NOT EXISTS (SELECT 1");
    put_rows_of_row_key(w);
    put(w, ")");
}

/* Writes the condition of the INSERT that follows the query `leat_found`. */
static void put_unless_found(struct writing *w)
{
    if (!w->table->is_wider) {
        put(w, " WHERE NOT EXISTS (SELECT FROM leat_found)");
        return;
    }
    put(w, " WHERE CASE WHEN EXISTS (SELECT FROM leat_found) THEN false ELSE (SELECT "
           "('" UPSERT_OTHER_ROW " ' || count(*))::integer");
    put_rows_of_row_key(w);
    put(w, " HAVING count(*) > 0) IS NULL END");
}

/* PostgreSQL checks NOT NULL before ON CONFLICT, so a row with absent fields is updated first. */
static void put_merge(struct writing *w)
{
    size_t others = count_others(w->row);
    if (w->row->count == w->table->count && !w->table->updates_first && !w->table->is_wider) {
        put_insert(w, ") OVERRIDING SYSTEM VALUE VALUES (", ")");
    } else {
        put(w, "WITH leat_found AS (");
        if (others > 0) {
            put_update(w);
        } else {
            put(w, "SELECT FROM ");
            put(w, w->table->name);
            put_where(w);
        }
        put(w, others > 0 ? " RETURNING 1) " : ") ");
        if (w->row->lacking != NULL) { /* Plain SQL can raise an error only by a bad cast. */
            put(w, "SELECT ('" UPSERT_NO_ROW
                   " ' || count(*))::integer FROM leat_found HAVING count(*) = 0");
            return;
        }
        put_insert(w, ") OVERRIDING SYSTEM VALUE SELECT ", "");
        put_unless_found(w);
    }
    if (w->table->updates_first) {
        return;
    }
    put(w, " ON CONFLICT (");
    put_each(w, w->row->count - w->row->keys, w->row->count, "@", ", ");
    put(w, others > 0 ? ") DO UPDATE SET " : ") DO NOTHING");
    put_each(w, 0, others, "@ = excluded.@", ", ");
}

const char *upsert_text(const struct upsert_table *table, leat_context *ctx,
                        const struct upsert_row *row, enum upsert_form form)
{
    /* A name is written at most six times, and each of its bytes twice. */
    size_t size = 3 * strlen(table->name) + 512;
    for (size_t i = 0; i < row->count; i++) {
        const struct upsert_column *column = &table->columns[row->columns[i]];
        size +=
            12 * strlen(column->name) + (column->cast == NULL ? 0 : 2 * strlen(column->cast)) + 256;
    }
    char *text = leat_scratch(ctx, size);
    struct writing w = {table, row, text};
    switch (form) {
    case UPSERT_DELETE:
        put(&w, "DELETE FROM ");
        put(&w, table->name);
        put_where(&w);
        break;
    case UPSERT_UPDATE:
        put_update(&w);
        break;
    case UPSERT_INSERT:
        put_plain_insert(&w);
        break;
    case UPSERT_MERGE:
        put_merge(&w);
        break;
    }
    return text;
}

bool upsert_repeats(const struct upsert_table *table, size_t column, enum upsert_form form)
{
    return form == UPSERT_INSERT ? table->is_wider && table->columns[column].in_row_key
                                 : table->columns[column].merges;
}
