/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/position.h"

#include <string.h>

/* @ is the table, ? the mark of a numbered parameter. */
static const char *const texts[] = {
    [POSITION_CREATE] =
        "CREATE TABLE IF NOT EXISTS @ (application text NOT NULL, sink text NOT NULL, "
        "topic text NOT NULL, topic_partition integer NOT NULL, next_offset bigint NOT NULL, "
        "last_hash bigint NOT NULL, written_at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP, "
        "PRIMARY KEY (application, sink, topic, topic_partition))",
    [POSITION_READ] = "SELECT next_offset, last_hash FROM @ WHERE application = ?1 AND sink = ?2 "
                      "AND topic = ?3 AND topic_partition = ?4",
    [POSITION_FIRST] =
        "INSERT INTO @ (application, sink, topic, topic_partition, next_offset, last_hash) "
        "VALUES (?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT DO NOTHING",
    [POSITION_MOVE] =
        "UPDATE @ SET next_offset = ?5, last_hash = ?6, written_at = CURRENT_TIMESTAMP WHERE "
        "application = ?1 AND sink = ?2 AND topic = ?3 AND topic_partition = ?4 AND "
        "next_offset = ?7 AND last_hash = ?8",
};

/* Where MySQL needs other words. A key is limited in bytes. */
static const char *const mysql_texts[] = {
    [POSITION_CREATE] =
        "CREATE TABLE IF NOT EXISTS @ (application varchar(100), sink varchar(100), topic "
        "varchar(249), topic_partition integer, next_offset bigint NOT NULL, last_hash bigint NOT "
        "NULL, written_at timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP, PRIMARY KEY (application, "
        "sink, topic, topic_partition)) CHARACTER SET ascii COLLATE ascii_bin ENGINE=InnoDB",
    [POSITION_FIRST] =
        "INSERT INTO @ (application, sink, topic, topic_partition, next_offset, last_hash) "
        "VALUES (?, ?, ?, ?, ?, ?)",
    [POSITION_MOVE] = NULL,
};

/* One answer tells whether the position moved, without a round trip before the records. */
static const char check_begin[] = "WITH moved AS (";
static const char check_end[] = " RETURNING 1) SELECT 1 / count(*) FROM moved";

const char *position_text(leat_context *ctx, enum position_statement statement,
                          enum sql_dialect dialect, const char *table)
{
    bool mysql = dialect == SQL_MYSQL;
    const char *text =
        mysql && mysql_texts[statement] != NULL ? mysql_texts[statement] : texts[statement];
    bool postgresql = dialect == SQL_POSTGRESQL;
    bool checked = postgresql && statement >= POSITION_FIRST;
    char *whole =
        leat_scratch(ctx, sizeof check_begin + strlen(text) + strlen(table) + sizeof check_end);
    char *end = stpcpy(whole, checked ? check_begin : "");
    for (; *text != 0; text++) {
        if (*text == '@') {
            end = stpcpy(end, table);
        } else {
            *end++ = *text == '?' && postgresql ? '$' : *text;
            text += *text == '?' && mysql && text[1] >= '1' && text[1] <= '9'; /* its number */
        }
    }
    (void)stpcpy(end, checked ? check_end : "");
    return whole;
}

leat_status position_refuse(leat_context *ctx, const char *table, const char *why)
{
    return leat_fail(
        ctx, LEAT_ERR_FATAL,
        "\"table\" names where the sink keeps its positions, and %s is not such a table "
        "(%s); leave \"table\" out, and name the table for records in \"write\" or "
        "\"upsert\"",
        table, why);
}
