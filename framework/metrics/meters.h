/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Meters: what a thread counts in each node, and what operators count by name (leat_count). One
 * thread writes, any thread reads.
 *
 * Readers see committed work only. A *work item* is the processing of one record or timer
 * (task/task.h). Its counts wait until it has succeeded, and then until its transaction is
 * committed.
 */
#ifndef LEAT_METRICS_METERS_H
#define LEAT_METRICS_METERS_H

#include "base/status.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum meter {
    METER_IN,      /* records into a node; of a source: read; of a sink or repartition: written */
    METER_OUT,     /* records out of a node; of a repartition: read */
    METER_SKIPPED, /* failed records that were skipped */
    METER_LETTERS, /* failed records that became dead letters */
    METER_RETRIES, /* retries of failed records */
    METER_LATE_FORWARDED, /* late records that another node took */
    METER_LATE_DROPPED,   /* late records that no node took */
    METER_LATE_PARTIAL,   /* records that were late for some of their windows */
    METER_FILTERED,       /* records that a condition, a join or `distinct` has dropped */
    /* Records for a further output that no node reads. A task does not count them in METER_OUT,
       and node_report.h adds them to it. */
    METER_UNREAD,
    METER_COUNT
};

/** The named counter of the records that wait in a node's sorter. */
#define METER_SORT_WAITING "sort_waiting"

/** The timers that a node has set, without those that only remove state. */
struct open_timers {
    int64_t event_time, wall_time; /* A timer for many windows counts once for each. */
    int64_t next_ms;      /* The watermark at which the first of event time fires, or INT64_MAX. */
    int64_t watermark_ms; /* Of the task that has this timer; < 0: it has none. */
    int64_t in_sorter;    /* The records that a run to the end has left in the node's sorter. */
    bool incomplete;      /* The count has stopped at a limit, so there may be more. */
};

enum { METER_NAMES = 256, METER_NAME_SIZE = 128 };

/** `busy` is one of these, or the index of the node whose callback runs. */
enum { BUSY_IDLE = 0x7ffffffd, BUSY_COMMIT, BUSY_RESTORE };

/** A counter that an operator has named. */
struct meter_name {
    uint32_t node;
    char text[METER_NAME_SIZE];
};

struct counted {
    uint32_t slot;
    int64_t delta;
};

/* A slot is a number that is counted: METER_COUNT for each node, then one for each name. */
struct meters {
    uint32_t node_count, slot_count;
    atomic_llong *committed;  /* by slot */
    int64_t *open;            /* by slot; in the running transaction */
    struct meter_name *names; /* the last one sums all names beyond METER_NAMES */
    atomic_size_t name_count;
    atomic_int busy;

    struct counted *work; /* what the running work item has counted */
    size_t work_count, work_capacity;
};

void meters_init(struct meters *meters, uint32_t node_count);
void meters_finish(struct meters *meters);

/* ---- The writer's thread only ---- */

void meters_grow_work(struct meters *meters);
/** Counts in the running work item. */
static inline void meters_add(struct meters *meters, uint32_t slot, int64_t delta)
{
    if (meters->work_count == meters->work_capacity) {
        meters_grow_work(meters);
    }
    meters->work[meters->work_count++] = (struct counted){slot, delta};
}
static inline uint32_t meter_slot(uint32_t node, enum meter meter)
{
    return node * METER_COUNT + (uint32_t)meter;
}
/** The slot of a named counter, which is added on its first use. */
uint32_t meters_name(struct meters *meters, uint32_t node, const char *name);
/** Ends the running work item. Its counts join the transaction only if it is `clean`. */
void meters_end_unit(struct meters *meters, bool clean);
/** Counts in the running transaction, whatever becomes of the work item. */
static inline void meters_count(struct meters *meters, uint32_t slot, int64_t delta)
{
    meters->open[slot] += delta;
}
/** Counts at once, for a thread without transactions. */
static inline void meters_publish(struct meters *meters, uint32_t slot, int64_t delta)
{
    atomic_fetch_add_explicit(&meters->committed[slot], delta, memory_order_relaxed);
}

/** Ends the running transaction: publishes what it counted, or forgets it. */
void meters_commit(struct meters *meters);
void meters_abort(struct meters *meters);
/** Sets `busy`, and returns its previous value. */
static inline int meters_turn_to(struct meters *meters, int busy)
{
    int before = atomic_load_explicit(&meters->busy, memory_order_relaxed);
    atomic_store_explicit(&meters->busy, busy, memory_order_relaxed);
    return before;
}

/* ---- Any thread ---- */

static inline int64_t meters_read(const struct meters *meters, uint32_t slot)
{
    return atomic_load_explicit(&meters->committed[slot], memory_order_relaxed);
}
/** The slot of a name, or UINT32_MAX. The node UINT32_MAX finds the sum of the excess names. */
uint32_t meters_find(const struct meters *meters, uint32_t node, const char *name);
/** How many names there are; name `i` has the slot meters_named(meters, i). */
size_t meters_name_count(const struct meters *meters);
static inline uint32_t meters_named(const struct meters *meters, size_t name)
{
    return meters->node_count * METER_COUNT + (uint32_t)name;
}

#endif
