/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The yardstick of the outlet redis: MULTI, a command for each payment, the position, EXEC, in one
 * round trip. MULTI cannot compare the position, so this is safe for one writer only. See
 * raw_outlet.h.
 */
#include "raw_outlet.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdlib.h>

static redisContext *server;
static bool adds;

static void check(int code)
{
    need(code == REDIS_OK, server->errstr);
}

static void take_answers(int count)
{
    for (int i = 0; i < count; i++) {
        void *answer = NULL;
        check(redisGetReply(server, &answer));
        const redisReply *reply = answer;
        need(reply->type != REDIS_REPLY_ERROR, reply->str);
        freeReplyObject(answer);
    }
}

void database_open(const char *where, bool sum)
{
    adds = sum;
    server = redisConnect("127.0.0.1", (int)strtol(where, NULL, 10));
    check(redisAppendCommand(server, "AUTH leat leat-secret"));
    take_answers(1);
}

void database_write(struct batch *batch)
{
    check(redisAppendCommand(server, "MULTI"));
    for (int i = 0; i < batch->count; i++) {
        if (adds) {
            char amount[24];
            int size = snprintf(amount, sizeof amount, "%" PRId64, batch->amounts[i]);
            const char *words[] = {"HINCRBY", "balances", batch->keys[i], amount};
            const size_t sizes[] = {7, 8, batch->key_sizes[i], (size_t)size};
            check(redisAppendCommandArgv(server, 4, words, sizes));
        } else {
            const char *words[] = {"SET", batch->keys[i], batch->values[i]};
            const size_t sizes[] = {3, batch->key_sizes[i], batch->value_sizes[i]};
            check(redisAppendCommandArgv(server, 3, words, sizes));
        }
    }
    check(redisAppendCommand(server, "HSET place %d %" PRId64, batch->partition, batch->to));
    check(redisAppendCommand(server, "EXEC"));
    take_answers(batch->count + 3);
}

void database_close(void)
{
    redisFree(server);
}
