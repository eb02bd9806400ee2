/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reset moves: the offset that a reset gives to each partition. A source that feeds only tables
 * (source_use.h) starts at its beginning, whatever the target is. Nothing here changes the broker.
 */
#ifndef LEAT_ADMIN_RESET_MOVES_H
#define LEAT_ADMIN_RESET_MOVES_H

#include "admin/positions.h"
#include "admin/reset_leftovers.h"

#include <jansson.h>

/** Where the sources start. */
struct reset_target {
    bool beginning, end;
    int64_t time_ms;                /* This counts if neither flag is set. */
    const struct config_sink *sink; /* NULL, or the only one that moves; from reset_find_sink */
};

/** What the reset does to one partition. */
struct reset_move {
    int64_t offset; /* The new offset; -1 if the topic does not exist yet. */
    int64_t log_start, log_end;
    int64_t deleted; /* The offsets before `log_start`, unless only compaction has removed them. */
    bool compacted;
    bool is_table; /* It starts at its beginning. */
};

struct reset {
    struct reset_target to;
    struct positions positions;
    struct reset_move *moves; /* by position */
    struct reset_leftovers leftovers;
    json_t *warnings;  /* An array of the texts that were logged. */
    struct error loss; /* It is set if the reset gives up state that cannot be rebuilt. */
};

/** Fills `positions` and `moves` by `to`. reset_finish is due in any case. */
enum status reset_find_moves(struct reset *reset, const struct program *program,
                             struct broker *broker, struct error *error);
/** Fetches the ends of the repartitions again. */
enum status reset_update_ends(struct reset *reset, struct error *error);
void reset_finish(struct reset *reset);
/** The bytes that the application's stores take on this machine's disk. */
int64_t reset_store_size(const struct reset *reset);

#endif
