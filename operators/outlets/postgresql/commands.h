/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the records of a batch into commands for PostgreSQL, before its transaction begins. */
#ifndef LEAT_OUTLETS_POSTGRESQL_COMMANDS_H
#define LEAT_OUTLETS_POSTGRESQL_COMMANDS_H

#include "outlets/sql/keys.h"
#include "outlets/sql/query.h"
#include "session.h"

struct command {
    const char *text; /* The same pointer means the same statement. */
    struct session_values values;
    const struct query *query; /* NULL for a statement that the sink has made */
    const size_t *columns;     /* of the parameters of such a statement */
    const char *lacking;       /* as in upsert_row */
    size_t record;             /* its index in the batch */
};

struct commands;

/** Reads the sink's statements. Call commands_free in any case. */
leat_status commands_read(leat_context *ctx, struct commands **out);
/** Takes NULL. */
void commands_free(struct commands *commands);
struct keys_seen *commands_keys(struct commands *commands);
/** Has a new connection check the statements. */
leat_status commands_describe(struct commands *commands, struct session *session,
                              leat_context *ctx);
/** Makes the list, in scratch memory. LEAT_ERR_RECORD sets batch->bad. */
leat_status commands_make(struct commands *commands, struct session *session, leat_context *ctx,
                          leat_batch *batch, struct command **list, size_t *count);
/** Notes that a batch has been committed, and whether an UPDATE in it found a row. */
void commands_observe(struct commands *commands, leat_context *ctx, const leat_batch *batch,
                      bool found);
/** Returns `answer` for a command that failed, with the parameter or column at fault if known. */
leat_status commands_blame(const struct commands *commands, const struct session *session,
                           leat_context *ctx, const struct command *command, leat_status answer);

#endif
