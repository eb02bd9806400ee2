/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Standby: what the workers and the followers of one process share (state.standby).
 *
 *   copy       the store of a task that does not run here. A follower keeps it up to date
 *              (follower.h). To the protocol it is a store that is behind (I2).
 *   wanted     A worker of this process has the task. Its follower then gives the store up.
 *   hand-over  An open store changes threads, with the lock of its directory. The one thread leaves
 *              it here, and the other takes it in R1. A store that cannot be handed over is closed,
 *              and the lock alone decides.
 *
 * Any thread may call these functions. None of them waits.
 */
#ifndef LEAT_ENGINE_RECOVERY_STANDBY_H
#define LEAT_ENGINE_RECOVERY_STANDBY_H

#include "engine/environment.h"
#include "state/directory.h"

enum copy_state {
    COPY_UNTRIED, /* its follower has not come to it yet */
    COPY_TRIED,
    COPY_LEFT_OUT /* see RESTORE_LEFT_OUT */
};

#define COPY_NOT_KEPT INT64_MAX

struct handed_store {
    struct directory *directory; /* NULL: there is none */
    struct store *store;
};

/** A stateful task of the job. */
struct standby_task {
    uint32_t sub_topology;
    int32_t partition;
    /* standby.c */
    atomic_int wanted;   /* by so many workers */
    atomic_uint returns; /* how often a worker has given it up */
    /* copy_choice.c */
    atomic_llong kept_from_us; /* when this instance begins to keep a copy, or COPY_NOT_KEPT */
    /* follower.c */
    atomic_int state;   /* enum copy_state */
    atomic_llong next;  /* the offset of its changelog that is read next */
    atomic_llong built; /* grows while its store is being built, or read ahead */
};

struct standby;

/** `stores` has been started, and says how many tasks there are. */
struct standby *standby_create(const struct graph *graph, struct open_stores *stores);
/** Takes NULL. All workers and followers must have ended. */
void standby_destroy(struct standby *standby);

/** All stateful tasks, by sub-topology and partition. */
struct standby_task *standby_tasks(struct standby *standby, size_t *count);
/** How many of them this instance runs or keeps a copy of. */
size_t standby_kept_count(struct standby *standby);
/** NULL for a task without state, and if `standby` is NULL. */
struct standby_task *standby_find(struct standby *standby, uint32_t sub_topology,
                                  int32_t partition);

/* ---- Hand-over. `task` may be NULL, and then nothing happens. ---- */

void standby_want(struct standby *standby, struct standby_task *task, bool wanted);
/** Changes with each call of standby_want. */
unsigned standby_version(struct standby *standby);
/** False: the task's follower has ended, and the caller must close the store. */
bool standby_leave_store(struct standby *standby, struct standby_task *task,
                         struct handed_store store);
struct handed_store standby_take_store(struct standby *standby, struct standby_task *task);
/** For a follower that ends: no store is left for the task from now on. */
void standby_retire(struct standby *standby, struct standby_task *task);

/* ---- Joining the group (warm_up.h) ---- */

void standby_let_join(struct standby *standby);
/** True for NULL. */
bool standby_may_join(struct standby *standby);

#endif
