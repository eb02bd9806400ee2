/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reset: lets an application start again with empty state. One OffsetCommit request sets the
 * offsets of the sources to the target, and those of the repartitions to their ends, with the
 * offset metadata METADATA_RESET. The next start empties the state of each task that finds this
 * mark. So a reset is never half done, and nothing is left to do on other machines.
 *
 * The reset of one sink sets the offsets of that sink's group instead, and changes nothing else.
 */
#ifndef LEAT_ADMIN_RESET_H
#define LEAT_ADMIN_RESET_H

#include "admin/positions.h"

/** Where the sources start. */
struct reset_target {
    bool beginning, end;
    int64_t time_ms;                /* This counts if neither flag is set. */
    const struct config_sink *sink; /* NULL, or the only one that moves; from reset_find_sink */
};

struct reset {
    struct reset_target to;
    struct positions positions;
    int64_t *offsets; /* The new offset of each position; -1 if its topic does not exist yet. */
};

/** STATUS_BAD_CONFIG: there is no such sink, or its group does not hold its positions. */
enum status reset_find_sink(const struct program *program, const char *name,
                            const struct config_sink **sink, struct error *error);
/** Finds the new offsets, and changes nothing. reset_finish is due in any case. */
enum status reset_plan(struct reset *reset, const struct program *program, struct broker *broker,
                       struct reset_target to, struct error *error);
/** Commits them as soon as the group is empty. Fails with ERROR_NOT_OWNER if it does not empty. */
enum status reset_execute(struct reset *reset, struct error *error);
void reset_finish(struct reset *reset);
/** The bytes that the application's stores take on this machine's disk. */
int64_t reset_store_size(const struct reset *reset);

#endif
