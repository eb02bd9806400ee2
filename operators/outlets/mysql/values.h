/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The types in which values go to MariaDB and MySQL. These servers compare a text column with a
 * number as doubles, so that 7 equals '007', and they compute with a text as a double. So the type
 * of a value depends on its place.
 */
#ifndef LEAT_MYSQL_VALUES_H
#define LEAT_MYSQL_VALUES_H

#include "outlets/sql/statements.h"
#include "outlets/sql/times.h"
#include "outlets/sql/upsert.h"
#include "session.h"

enum column_kind {
    COLUMN_NONE,    /* No column stands beside the value. */
    COLUMN_UNKNOWN, /* It is another table's, or the user may not read the table. */
    COLUMN_TEXT,
    COLUMN_BINARY,
    COLUMN_JSON,
    COLUMN_INTEGER,
    COLUMN_FRACTIONAL,
    COLUMN_BITS,
    COLUMN_GEOMETRY,
    COLUMN_OTHER
};

struct place {
    enum usage_role role;
    enum column_kind column;
    enum usage_flow rounded; /* How the value reaches a column for integers. */
    int shifted; /* That column gets the value with its point moved by so many places. */
    enum time_kind time;
    bool bare;
    bool counter; /* The column is AUTO_INCREMENT. */
    bool numeric; /* The prepared statement has had a number here. */
};

/** A value as the library takes it. */
struct cell {
    enum enum_field_types type;
    leat_bytes bytes;
};

/** The place of a value that is stored in this column. */
struct place values_place_of(const MYSQL_FIELD *column);
/** Fills in what the column does to a value of the primary key. The cast is scratch memory. */
void values_describe_key(leat_context *ctx, const MYSQL_FIELD *field, struct upsert_column *column);
/** Fills the place of each parameter of the statement. */
leat_status values_describe(struct session *session, leat_context *ctx,
                            const struct statement *statement, struct place *places);
/** Refuses a text that is no number for a comparison with a numeric column. The server would take
 * "5x" for 5 and "abc" for 0, and change that row. */
leat_status values_check_compared(leat_context *ctx, struct place place, const char *name,
                                  const struct query_value *value);
/** LEAT_ERR_RECORD, which begins with `name`: the server would change the value in silence. */
leat_status values_convert(leat_context *ctx, struct place place, const char *name,
                           const struct query_value *value, struct cell *cell);
/** LEAT_ERR_RECORD if the server would close the connection for the size of these values. */
leat_status values_check_size(const struct session *session, leat_context *ctx,
                              const struct cell *cells, size_t count);
/** How many of `count` rows can be one execution; at least one. Rows are `stride` cells apart. */
size_t values_measure(const struct session *session, leat_context *ctx, const struct cell *cells,
                      size_t columns, size_t stride, size_t count);
/** Binds that many rows to a prepared statement. Several rows go as arrays. */
void values_bind(leat_context *ctx, MYSQL_STMT *statement, const struct cell *cells, size_t columns,
                 size_t stride, size_t count);

#endif
