/* SPDX-License-Identifier: Apache-2.0 */
/* The yardstick of the outlet postgresql: a pipeline a batch, in binary. See raw_outlet.h. */
#include "raw_outlet.h"

#include <endian.h>
#include <inttypes.h>
#include <libpq-fe.h>

static PGconn *server;
static int parameters;

static void check(bool good)
{
    need(good, PQerrorMessage(server));
}

void database_open(const char *where, bool sum)
{
    const char *text = sum ? "UPDATE account SET balance = balance + $1 WHERE id = $2"
                           : "INSERT INTO written (amount, account, id) VALUES ($1, $2, $3)";
    parameters = sum ? 2 : 3;
    server = PQsetdbLogin("127.0.0.1", where, NULL, NULL, "leat", "leat", "leat-secret");
    check(PQstatus(server) == CONNECTION_OK);
    check(PQenterPipelineMode(server) == 1);
    check(PQsendPrepare(server, "payment", text, 0, NULL) == 1);
}

/* All up to the sync is one transaction. While libpq waits to send, it takes in the answers. */
void database_write(struct batch *batch)
{
    static const int binary[] = {1, 1, 1};
    char move[256];
    (void)snprintf(move, sizeof move,
                   "WITH moved AS (UPDATE place SET next = %" PRId64
                   " WHERE id = %d AND next = %" PRId64
                   " RETURNING 1) SELECT 1 / count(*) FROM moved",
                   batch->to, batch->partition, batch->from);
    check(PQsendQueryParams(server, move, 0, NULL, NULL, NULL, NULL, 0) == 1);
    for (int i = 0; i < batch->count; i++) {
        uint64_t amount = htobe64((uint64_t)batch->amounts[i]);
        uint64_t id = htobe64((uint64_t)batch->ids[i]);
        const char *values[] = {(const char *)&amount, batch->keys[i], (const char *)&id};
        const int sizes[] = {sizeof amount, (int)batch->key_sizes[i], sizeof id};
        check(PQsendQueryPrepared(server, "payment", parameters, values, sizes, binary, 0) == 1);
    }
    check(PQpipelineSync(server) == 1);
    for (ExecStatusType status = PGRES_COMMAND_OK; status != PGRES_PIPELINE_SYNC;) {
        PGresult *answer = PQgetResult(server); /* NULL stands between two */
        status = answer == NULL ? PGRES_COMMAND_OK : PQresultStatus(answer);
        check(status != PGRES_FATAL_ERROR && PQstatus(server) == CONNECTION_OK);
        PQclear(answer);
    }
}

void database_close(void)
{
    PQfinish(server);
}
