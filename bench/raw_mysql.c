/* SPDX-License-Identifier: Apache-2.0 */
/* The yardstick of the outlet mysql: MariaDB's arrays, one execution a batch. See raw_outlet.h. */
#include "raw_outlet.h"

#include <inttypes.h>
#include <mysql.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static MYSQL *server;
static MYSQL_STMT *payments;

static void check(bool good)
{
    need(good, mysql_error(server));
}

void database_open(const char *where, bool sum)
{
    const char *text = sum ? "UPDATE account SET balance = balance + ? WHERE id = ?"
                           : "INSERT INTO written (amount, account, id) VALUES (?, ?, ?)";
    unsigned port = (unsigned)strtoul(where, NULL, 10);
    server = mysql_init(NULL);
    check(mysql_options(server, MYSQL_SET_CHARSET_NAME, "utf8mb4") == 0);
    check(mysql_real_connect(server, "127.0.0.1", "leat", "leat-secret", "leat", port, NULL, 0) !=
          NULL);
    payments = mysql_stmt_init(server);
    check(mysql_stmt_prepare(payments, text, strlen(text)) == 0);
}

void database_write(struct batch *batch)
{
    unsigned count = (unsigned)batch->count;
    MYSQL_BIND columns[] = {
        {.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = batch->amounts},
        {.buffer_type = MYSQL_TYPE_STRING, .buffer = batch->keys, .length = batch->key_sizes},
        {.buffer_type = MYSQL_TYPE_LONGLONG, .buffer = batch->ids},
    };
    char move[128];
    (void)snprintf(move, sizeof move,
                   "UPDATE place SET next = %" PRId64 " WHERE id = %d AND next = %" PRId64,
                   batch->to, batch->partition, batch->from);
    check(mysql_query(server, "START TRANSACTION") == 0);
    check(mysql_query(server, move) == 0);
    need(mysql_affected_rows(server) == 1, "the position has moved");
    check(mysql_stmt_attr_set(payments, STMT_ATTR_ARRAY_SIZE, &count) == 0);
    check(mysql_stmt_bind_param(payments, columns) == 0);
    check(mysql_stmt_execute(payments) == 0);
    check(mysql_commit(server) == 0);
}

void database_close(void)
{
    (void)mysql_stmt_close(payments);
    mysql_close(server);
}
