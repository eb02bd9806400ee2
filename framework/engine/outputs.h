/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Outputs: what a worker writes: its transactional producer, the numbers of the topics there, and
 * the open transaction. The commit is in transaction.c, the sending in outputs.c.
 */
#ifndef LEAT_ENGINE_OUTPUTS_H
#define LEAT_ENGINE_OUTPUTS_H

#include "engine/judged.h"

struct worker;

/* Where an output of the transaction came from: broker_output.origin. */
#define ORIGIN_NONE UINT64_MAX /* a changelog record */
#define ORIGIN_TIMER_SLOT UINT64_C(0xffff)
#define ORIGIN_LETTER (UINT64_C(1) << 47) /* beside the others: the output is a dead letter */
static inline uint64_t origin_of(uint32_t slot, int64_t offset)
{
    return (uint64_t)slot << 48 | ((uint64_t)offset & (ORIGIN_LETTER - 1));
}

enum transaction_state {
    TRANSACTION_IDLE,
    TRANSACTION_OPEN,    /* begun; callbacks run, records may be on their way */
    TRANSACTION_FLUSHED, /* every record acknowledged */
    TRANSACTION_OFFERED, /* offsets sent */
    TRANSACTION_DECIDED, /* definite OK; stores follow */
    TRANSACTION_STATE_COUNT
};

struct transaction {
    enum transaction_state state;
    int64_t opened_us; /* first unit */
    int64_t sent_us;   /* first record handed to the producer: the broker's clock; 0 = none yet */
    int64_t gap_until_us;
    int64_t committed_us; /* when the last one was */
    uint64_t units;
    int64_t size;       /* bytes of inputs, outputs and changes */
    struct arena arena; /* outputs that wait for the gap, timers' identities */
    struct pending *pending, **pending_tail;
    struct unit *timers; /* those that ran, by origin */
    size_t timer_count, timer_capacity;
    struct judged *judged; /* its last unit, if that is judged */
};

struct outputs {
    struct producer *producer;
    bool ready;          /* the producer is fenced in and the topics are known */
    uint32_t *numbers;   /* by index of graph->topics, of those written: the producer's number */
    int32_t *partitions; /* the same: the partition count */
    struct transaction transaction;
    uint64_t unit_limit; /* of a transaction: 1 after a death by time, doubling with each commit */
    int64_t growth;      /* of a transaction beyond `commit`: see transaction_due */
    uint64_t commits;    /* so far: stores take turns by it */
};

/* ---- outputs.c ---- */

/** Replaces the producer; it is not ready. */
enum status outputs_open(struct worker *worker, struct error *error);
/** Waits for the producer and makes the topics known to it. STATUS_RETRY: not yet. */
enum status outputs_ready(struct worker *worker, int64_t timeout_ms, struct error *error);
/** Sends one record of the transaction. STATUS_ABORT: the broker will not take it (see judged). */
enum status outputs_send(struct worker *worker, const struct broker_output *output,
                         struct error *error);
/** Sends what has waited for the gap after the last commit. */
enum status outputs_send_pending(struct worker *worker, struct error *error);
/** What to do about a record that the broker refused. `exact`: its answer is about this one. */
enum status outputs_refused(struct worker *worker, uint64_t origin, bool exact,
                            struct error *error);
/** Hands the outputs of the task's clean unit to the producer. */
enum status outputs_take(struct worker *worker, struct grant *grant, uint64_t origin,
                         struct error *error);
/** Notes a timer's identity and returns the origin for its outputs. */
uint64_t outputs_timer_origin(struct worker *worker, struct grant *grant);

/* ---- transaction.c ---- */

/** Makes the task part of the transaction, beginning one when none is open. */
enum status transaction_touch(struct worker *worker, struct grant *grant, struct error *error);
/** Whether the transaction must be committed before the next callback, or may be now. */
bool transaction_due(const struct worker *worker);
bool transaction_old(const struct worker *worker);
/** Commits: step 3 to step 8. STATUS_OK: committed, and the producer was replaced if it had to be.
 * Anything else: recover. */
enum status transaction_commit(struct worker *worker, struct error *error);
/** Drops everything the open transaction did. False: the producer is dead and must be replaced. */
bool transaction_abort(struct worker *worker);
/** Commits the stores that lag and are not in the open transaction; `all` = although flush_interval
 * is not over. */
enum status transaction_flush_stores(struct worker *worker, bool all, struct error *error);

#endif
