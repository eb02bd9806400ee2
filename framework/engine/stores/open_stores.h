/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Open stores: the stores of a process that hold a committed state, and how old that state is.
 *
 *   holder  the worker or follower that has a task's store open. It alone writes the store.
 *   sample  what the broker said of a task at one moment: the stable end of its changelog, and the
 *           sequence and instance that its committed offsets name
 *   age     the time since the last sample whose transactions the store is known to hold. It grows
 *           when the store lags, and when the broker cannot be asked.
 *   owner   the instance that last committed the task's offsets
 *
 * A store is listed from its first open_stores_note until it is closed or withdrawn. So it stays
 * listed, with its age, when one holder hands it to another. The lock that keeps a snapshot from
 * close and growth is the store's own (store_snapshot).
 *
 * Any thread may call these functions. No lock is held across a call to the broker or a sleep, and
 * the time is that of the given clock, so the simulator can use the list too.
 */
#ifndef LEAT_ENGINE_OPEN_STORES_H
#define LEAT_ENGINE_OPEN_STORES_H

#include "engine/environment.h"
#include "engine/offset_metadata.h"

enum { OPEN_STORES_NO_AGE = -1 };

/** What is known of one stateful task, wherever it runs. */
struct open_store {
    bool listed;
    uint64_t sequence;  /* as noted last; 0 unless it is listed */
    int64_t age_ms;     /* OPEN_STORES_NO_AGE: it is not listed, or has not caught up yet */
    int64_t stable_end; /* of its changelog, in the last sample; -1: there is none */
    char owner[TRANSACTIONAL_ID_SIZE]; /* "": not known */
};

struct open_stores;
struct task;

struct open_stores *open_stores_create(const struct program *program, struct clock *clock);
/** All listed stores must be closed. Takes NULL. */
void open_stores_destroy(struct open_stores *stores);
/** Says how many partitions there are, once, before the first note or sample. `broker` must outlive
 * the last sample. */
void open_stores_start(struct open_stores *stores, struct broker *broker,
                       const struct topic_facts *topics);

/* ---- For holders. `stores` may be NULL: then nothing is done. ---- */

/** Lists task->store, and says what its last commit holds: the whole state of the marker `sequence`
 * (CONTENT_COMPLETE), and all committed changes below `offset` of the changelog. A reader that has
 * passed control records and aborted records gives its position. Call it only once the store is
 * known to continue its changelog (R6), and has been replayed to the end once. */
void open_stores_note(struct open_stores *stores, const struct task *task, uint64_t sequence,
                      int64_t offset);
/** The listed store is known to have held all committed changes at this time. */
void open_stores_note_current(struct open_stores *stores, const struct task *task, int64_t at_us);
/** Unlists a store that stays open, but must not be read any more. store_close does this too. */
void open_stores_withdraw(struct open_stores *stores, const struct task *task);

/* ---- Samples ---- */

/** Samples all stateful tasks if the last attempt began a second ago. A failure only lets the ages
 * grow. One caller at a time; it may wait for the broker for some seconds. */
void open_stores_sample(struct open_stores *stores);
/** Calls open_stores_sample until `stop` or `fed` is set. It is a companion (runtime.h). */
enum status open_stores_run(void *self, const atomic_int *stop, const atomic_bool *fed,
                            struct error *error);

/* ---- For readers ---- */

/** The tasks of a stateful sub-topology; 0 before open_stores_start. */
int32_t open_stores_partitions(struct open_stores *stores, uint32_t sub_topology);
/** For a partition that does not exist, or before open_stores_start, nothing is listed or known. */
void open_stores_find(struct open_stores *stores, uint32_t sub_topology, int32_t partition,
                      struct open_store *found);
/** The same, with a snapshot that is at least as new as `found` says. STATUS_NOT_FOUND: the store
 * has no age. End the snapshot with store_close, before any other call on this list. */
enum status open_stores_snapshot(struct open_stores *stores, uint32_t sub_topology,
                                 int32_t partition, struct open_store *found,
                                 struct store **snapshot, struct error *error);

#endif
