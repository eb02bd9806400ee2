/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hand-over: a worker that runs every task of the job gives the records of a repartition to their
 * task in memory, in the transaction that made them. O1 to O8 name rows of
 * docs/internals/protocol.md. This module decides whether that is allowed, and keeps the records.
 * process.c runs them, and transaction.c spills them.
 *
 *   sole      a worker that runs every task of the job
 *   eligible  a sub-topology that never has to leave a record waiting, and the repartitions that it
 *             reads
 *   open      The records for eligible repartitions go into the queue of their sub-topology. While
 *             the hand-over is *closed*, they go to their topics.
 *   spill     to send the queued records to their topics, which closes the hand-over
 *   rank      a place in the order in which the queues run. The writers of an eligible sub-topology
 *             have lower ranks than it has.
 *
 * Invariants
 *  - While it is open, no eligible repartition has an unread record of this job. So a queued record
 *    overtakes none.
 *  - The queues are empty between two transactions.
 */
#ifndef LEAT_ENGINE_HANDOVER_H
#define LEAT_ENGINE_HANDOVER_H

#include "engine/input.h"
#include "engine/packs/packer.h"

/** A queued record. Its offset is HANDED_OFFSET, and it has Leat's headers. */
struct handed {
    struct handed *next;
    const struct input *input;
    leat_record record;
};

/** These are read for each record, so the caller keeps the pointer. */
struct handover_flags {
    bool is_open;
    bool is_full;        /* A queue has reached its size, and is to be run. */
    bool pauses_sources; /* The tasks that read sources wait until it has opened (O8). */
};

struct handover;

struct handover *handover_create(struct environment *env, const struct assignment *assignment);
void handover_destroy(struct handover *handover);
const struct handover_flags *handover_flags(const struct handover *handover);

/* ---- Opening and closing ---- */

/** Closes the hand-over if a task has changed its state. Returns whether it is time to commit, and
 *  to call handover_try_open. */
bool handover_may_open(struct handover *handover);
/** Between two transactions: asks the broker whether O1 holds, and opens or pauses the sources. */
void handover_try_open(struct handover *handover, const struct packer *packer);
/** Closes it, after the queued records were sent to their topics. */
void handover_note_spill(struct handover *handover);
/** `work` counts the records and timers of the transaction. An abort empties the queues (O6). */
void handover_end_transaction(struct handover *handover, bool committed, uint64_t work);
/** Whether the open transaction has queued a record. */
bool handover_was_used(const struct handover *handover);
/** Whether it is open, and the sub-topology is eligible. */
bool handover_serves(const struct handover *handover, uint32_t sub_topology);
/** The partition counts with which it has opened, by index of graph->topics. */
const int32_t *handover_partitions(const struct handover *handover);

/* ---- The queues ---- */

/** Queues a copy of an output for a repartition. False: it must go to its topic. */
bool handover_add(struct handover *handover, const struct task_output *output);
bool handover_has_records(const struct handover *handover);
uint32_t handover_rank(const struct handover *handover, uint32_t sub_topology);
/** Returns the sub-topology that has this rank. */
uint32_t handover_ranked(const struct handover *handover, uint32_t rank);
/** Returns the first record for a sub-topology, or NULL. It lasts until handover_pop. */
const struct handed *handover_first(const struct handover *handover, uint32_t sub_topology);
void handover_pop(struct handover *handover, uint32_t sub_topology);

#endif
