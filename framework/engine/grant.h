/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Grant: a task that the group has given to this worker, with its inputs and offsets, its directory
 * and its way through recovery. It ends when its partitions are revoked and do not come back. R1 to
 * R10 of docs/protocol.md are about grants. The part that runs operators is in task/.
 *
 * Invariants
 *  1. The state changes only as the table in grant.c allows it. docs/protocol.md has a picture.
 *  2. Records and timers of the task run in GRANT_RUNNING only.
 *  3. `position` and `sequence` name the last stamp that the store holds, its open transaction
 *     included. So they move after a definite OK of the broker, or with a stamp that is replayed.
 *  4. A task with a store holds the lock of its directory.
 */
#ifndef LEAT_ENGINE_GRANT_H
#define LEAT_ENGINE_GRANT_H

#include "broker/broker.h"
#include "engine/changelog.h"
#include "engine/key_watch.h"
#include "engine/owner.h"
#include "metrics/metrics.h"
#include "state/directory.h"
#include "task/task.h"

enum grant_state {
    GRANT_OPENING,   /* R1, R2: lock the directory, open the store */
    GRANT_FETCHING,  /* R3, R4: waits for the fenced producer and the stable offsets */
    GRANT_RESTORING, /* R5-R8: replays the changelog */
    GRANT_READY,     /* R9: waits for its claim (R10) */
    GRANT_RUNNING,
    GRANT_SUSPENDED, /* revoked; store, lock and memory kept */
    GRANT_STATE_COUNT
};

struct restore;
struct replacement;
struct watermark;

/** A record that waits for its turn among several inputs. */
struct waiting {
    struct broker_record record;
    int64_t time_ms; /* by which it is ordered */
};

/** An input partition of the task. */
struct input {
    const char *topic;
    int32_t partition;
    uint32_t index;    /* of the topic in the graph */
    uint32_t position; /* among the inputs of the sub-topology */
    uint32_t node, slot;
    int64_t idle_us;                   /* how long it is waited for at its end */
    const struct config_source *dated; /* its source, if that dates records; else NULL */
    int64_t next;        /* next to run: what a commit sends; BROKER_NO_OFFSET = unknown yet */
    int64_t fetched;     /* next to come from the consumer: beyond what is buffered */
    int64_t committed;   /* last known committed; BROKER_NO_OFFSET = never */
    int64_t logged_ms;   /* timestamp of the last record taken; < 0 = not known */
    uint32_t taken, bad; /* records in the running transaction */
    struct owner owner;  /* who committed that when it was fetched */
    int64_t end;         /* position of the last END event; -1 none */
    int64_t end_us;      /* when it came (monotonic) */
    bool paused;
    struct partition_metrics *row;
    struct waiting *buffer; /* ring, only of tasks with several inputs */
    size_t buffer_first, buffer_count, buffer_capacity;
    int64_t buffer_size; /* bytes */
};

/** How the changelog is read in GRANT_RESTORING. */
struct replay {
    uint32_t slot;  /* of the consumer; UINT32_MAX = not yet */
    int64_t next;   /* to read */
    int64_t target; /* the end of the changelog when the replay began */
    int64_t progress_us;
};

/** Where recovery met a transaction that does not end (an offset of the changelog, -1: in the
 *  offsets), since when (0 = nowhere), and when that was last said. Each state begins anew. */
struct blocked {
    int64_t at, since_us, said_us;
};

struct grant {
    struct task *task;
    struct task_metrics *row; /* what others see of the task */
    struct grant *next;       /* in the worker's list */
    enum grant_state state;
    struct input *inputs;
    size_t input_count;

    /* The state of a stateful task, and its proof. */
    struct directory *directory;
    struct key_watch *keys;  /* NULL: there is nothing to watch */
    int64_t locked_since_us; /* when R1 first met another holder; 0 = not */
    int64_t lock_next_us;    /* and when it is tried again */
    bool whole;              /* when loaded, the store held all of the state that its stamp names */
    bool stray; /* the store is sound, but its changelog does not continue it: to be kept */
    struct position position; /* stamp.data owned, see position_stamp */
    struct buffer position_stamp;
    uint64_t sequence;  /* of the last stamp; 0 = none */
    int64_t flushed_us; /* when the store last committed (flush_interval) */

    struct watermark *watermark; /* set and freed by whoever creates the grant */

    /* In the running transaction. */
    bool touched;             /* the task is part of it */
    size_t changes_counted;   /* bytes of the task's changes that its size holds already */
    struct buffer sent_stamp; /* of the running commit; becomes position_stamp */
    uint32_t sent_records;    /* changelog records before that stamp */

    /* On the way to GRANT_RUNNING. */
    bool resuming;          /* was suspended: goes on if offsets and owner are unchanged */
    struct blocked blocked; /* takeover.c */
    struct replay replay;
    struct restore *restore;         /* in GRANT_RESTORING */
    struct replacement *replacement; /* in GRANT_READY: the state that it gets; or NULL */
    bool chosen; /* it goes on from offsets that a user chose, until a stamp has said so */
};

/** Set in the metadata of a store that lacks data which its changelog holds. */
#define GRANT_INCOMPLETE "incomplete"

/** Takes a new task. The grant is in GRANT_OPENING, and its inputs are to be added. */
struct grant *grant_create(struct task *task, struct task_metrics *row);
/** Closes the task and its store, gives the directory back, frees. Buffered records must be
 * released before. */
void grant_destroy(struct grant *grant);
void grant_add_input(struct grant *grant, uint32_t topic, struct recorder *recorder);

/** Whether `topology reset` has set the committed offsets, and no whole state was claimed since. */
bool grant_was_reset(const struct grant *grant);

/** Sets the state; asserts that the table of legal changes has it. */
void grant_set_state(struct grant *grant, enum grant_state state);
const char *grant_state_name(enum grant_state state);

/** Whether the task has run all records that its lookup tables have at present. If no input is to
 * be read first, all inputs count. */
bool grant_caught_up(const struct grant *grant);

/** Tells others how far the committed offsets are. */
void grant_tell(struct grant *grant);
/** Counts the records that the running transaction took. */
void grant_count(struct grant *grant);

/** Takes the task out of the running transaction, which is aborted (see task_abort). */
void grant_abort(struct grant *grant);

/** Writes position and sequence into the store's open transaction. `whole` is false in the middle
 * of a replay: a compacted changelog gives a state at its end only. */
enum status grant_put_position(struct grant *grant, bool whole, struct error *error);
/** The state is that of this stamp, or the empty one for NULL: so are the watermarks. */
void grant_load_watermarks(struct grant *grant, const struct stamp *stamp);
/** Reads position, sequence, `whole` and the watermarks from the store. */
enum status grant_load_position(struct grant *grant, struct error *error);
/** Whether the store, when loaded, was left in the middle of its building: it is worth nothing. */
static inline bool grant_half_built(const struct grant *grant)
{
    return !grant->whole && grant->position.next == 0;
}

#endif
