/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wire: a connection to Redis, over TCP, TLS or a Unix socket. It sends commands and reads replies;
 * hiredis knows their format. Nothing waits beyond the deadline.
 */
#ifndef LEAT_REDIS_WIRE_H
#define LEAT_REDIS_WIRE_H

#include "leat/outlet.h"

#include <hiredis/hiredis.h>
#include <openssl/ssl.h>

/** Where a server is: redis://[user@]host[:port][/database], rediss:// for TLS, and
 * redis:///path/to/socket. */
struct wire_address {
    char *text; /* taken apart: the others point into it */
    const char *user, *host, *port, *database;
    const char *path; /* of a Unix socket; NULL: there is none */
    bool tls;
};

/** Reads the outlet's parameter "connection". Finish it, also after a failure. */
leat_status wire_address_read(struct wire_address *address, leat_context *ctx);
void wire_address_finish(struct wire_address *address);

struct wire {
    int socket; /* -1: not connected */
    SSL_CTX *authorities;
    SSL *tls; /* NULL: in the clear */
    redisReader *reader;
    int64_t deadline_ms;
};

void wire_init(struct wire *wire);
leat_status wire_connect(struct wire *wire, leat_context *ctx, const struct wire_address *address);
void wire_disconnect(struct wire *wire);
/** Whether it is connected, and the server has not closed the connection since the last reply. */
bool wire_is_open(const struct wire *wire);

/** An argument of a command. */
struct wire_part {
    const void *data;
    size_t size;
};

/** Sends a command and waits for its reply, which freeReplyObject frees. An error of the server is
 * a reply, too. Any failure disconnects: LEAT_ERR_RETRY. */
leat_status wire_ask(struct wire *wire, leat_context *ctx, const struct wire_part *parts,
                     size_t count, redisReply **reply);

#endif
