/* SPDX-License-Identifier: Apache-2.0 */
/* The yardstick of the outlet sqlite: a prepared statement. See raw_outlet.h. */
#include "raw_outlet.h"

#include <sqlite3.h>
#include <stddef.h>

static sqlite3 *database;
static sqlite3_stmt *move, *payment;
static bool adds;

static void check(int code)
{
    if (code != SQLITE_OK && code != SQLITE_DONE) {
        need(false, sqlite3_errmsg(database));
    }
}

static void run(sqlite3_stmt *statement)
{
    check(sqlite3_step(statement));
    check(sqlite3_reset(statement));
}

void database_open(const char *where, bool sum)
{
    const char *text = sum ? "UPDATE account SET balance = balance + ? WHERE id = ?"
                           : "INSERT INTO written (amount, account, id) VALUES (?, ?, ?)";
    adds = sum;
    check(sqlite3_open_v2(where, &database, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL));
    check(sqlite3_exec(database, "PRAGMA journal_mode = WAL", NULL, NULL, NULL));
    check(sqlite3_prepare_v2(database, "UPDATE place SET next = ? WHERE id = ? AND next = ?", -1,
                             &move, NULL));
    check(sqlite3_prepare_v2(database, text, -1, &payment, NULL));
}

void database_write(struct batch *batch)
{
    check(sqlite3_exec(database, "BEGIN IMMEDIATE", NULL, NULL, NULL));
    check(sqlite3_bind_int64(move, 1, batch->to));
    check(sqlite3_bind_int(move, 2, batch->partition));
    check(sqlite3_bind_int64(move, 3, batch->from));
    run(move);
    need(sqlite3_changes(database) == 1, "the position has moved");
    for (int i = 0; i < batch->count; i++) {
        check(sqlite3_bind_int64(payment, 1, batch->amounts[i]));
        check(
            sqlite3_bind_text(payment, 2, batch->keys[i], (int)batch->key_sizes[i], SQLITE_STATIC));
        if (!adds) {
            check(sqlite3_bind_int64(payment, 3, batch->ids[i]));
        }
        run(payment);
    }
    check(sqlite3_exec(database, "COMMIT", NULL, NULL, NULL));
}

void database_close(void)
{
    check(sqlite3_finalize(move));
    check(sqlite3_finalize(payment));
    check(sqlite3_close(database));
}
