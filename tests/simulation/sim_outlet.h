/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Simulated outlet: a database behind leat/outlet.h, in memory and in virtual time, that all
 * instances share; as nasty as tests/model/outlets.py has it.
 *
 *  - A transaction belongs to the database, not to its client: it goes on, late or never, when the
 *    client is dead, has lost the connection or waits no more. From its first statement to its end
 *    it holds the row of its position; others wait for that, and are refused after half of
 *    `timeout`.
 *  - The database may be away for a while, and may become what it was some time ago. Who is in no
 *    transaction then need not notice.
 *  - Some records are refused, with and without their number. In some seeds, as with Redis, those
 *    before the bad one are written.
 *
 * The plugin with LEAT_OUTLET_INTENTS sends each batch as several such transactions without a
 * position. So a batch is applied in part, and its parts arrive late and more than once.
 *
 * Not here: whether what it holds is right (judge_outlet.c).
 */
#ifndef LEAT_SIMULATION_SIM_OUTLET_H
#define LEAT_SIMULATION_SIM_OUTLET_H

#include "leat/outlet.h"
#include "sim.h"

#include <stddef.h>

/** What may go wrong; all zero = nothing does. Rates are per 10,000 transactions. */
struct sim_outlet_faults {
    uint32_t broken;  /* the client learns nothing: lost, done without an answer, or late */
    uint32_t slow;    /* holds its lock for up to 5 s */
    uint32_t dropped; /* the database gives it up: a deadlock, or it saw that the client is gone */
    int64_t away_ms;  /* mean time between absences of up to 9 s; 0 = never */
    int64_t back_ms;  /* mean time between returns to a backup; 0 = never */
    uint64_t refuses; /* records whose content is a multiple of it; 0 = none */
    bool counts;      /* it tells which */
    bool keeps; /* those before the bad one are written; under intents, none of its batch is */
};

struct sim_row {
    int64_t offset;
    uint64_t content;     /* see sim_outlet_content */
    int64_t end, version; /* of its batch intent, or 0 */
};

/** What one sink of an application has written of a partition. */
struct sim_written {
    char application[256], sink[256], topic[256];
    int32_t partition;
    int64_t position, hash; /* -1: none is stored, or the host keeps it (see LEAT_NOT_KEPT) */
    struct sim_row *rows;   /* in the order in which they were written */
    size_t count, capacity;
    const void *lock; /* the transaction that holds it */
    int64_t backup_position, backup_hash;
    size_t backup_count;
    int64_t rewound_version; /* the highest one among the rows that sim_outlet_rewind dropped */
};

struct sim_outlet_statistics {
    int64_t committed, moved, refused, orphans, away, back;
};

/** Called after each commit, with position and number of rows before it. */
typedef void sim_outlet_watch(void *context, const struct sim_written *written, int64_t position,
                              size_t count);

/** From now on the outlet of this process writes here. NULL ends that, and frees all. */
void sim_outlet_attach(struct sim *sim, const struct sim_outlet_faults *faults,
                       sim_outlet_watch *watch, void *context);
/** From now on nothing goes wrong but what is under way. */
void sim_outlet_heal(void);
/** No client gets an answer until sim_outlet_heal. */
void sim_outlet_mute(void);
/** Drops the rows of the sink, which is to write them again. */
void sim_outlet_rewind(const char *sink);
/** It becomes what it was at the last backup, unless that is older than some first position. */
void sim_outlet_go_back(void);
/** Loses all positions, and the rows from the offset on that `keep_below` names. */
void sim_outlet_forget(int64_t (*keep_below)(void *context, const struct sim_written *written));
const struct sim_outlet_statistics *sim_outlet_statistics(void);
/** NULL if the sink has written nothing of the partition yet, not even a position. */
const struct sim_written *sim_outlet_written(const char *application, const char *sink,
                                             const char *topic, int32_t partition);
/** Tells records apart. */
uint64_t sim_outlet_content(leat_bytes key, leat_bytes value);
/** Whether the database takes such a record. */
bool sim_outlet_takes(uint64_t content);

const leat_outlet *sim_outlet_descriptor(void);
const leat_outlet *sim_outlet_intents_descriptor(void);

#endif
