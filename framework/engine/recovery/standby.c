/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/standby.h"

#include "engine/stores/open_stores.h"

#include <pthread.h>
#include <stdlib.h>

/* Where the store of a task waits for its next thread. */
struct hatch {
    struct handed_store store;
    bool retired;
};

struct standby {
    struct standby_task *tasks;
    size_t count;
    atomic_uint version;
    atomic_bool may_join;
    pthread_mutex_t lock;  /* guards `hatches` */
    struct hatch *hatches; /* as `tasks` */
};

struct standby *standby_create(const struct graph *graph, struct open_stores *stores)
{
    struct standby *standby = memory_allocate(sizeof *standby);
    size_t count = 0;
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        count += (size_t)open_stores_partitions(stores, s);
    }
    standby->tasks = memory_allocate((count + 1) * sizeof *standby->tasks);
    standby->hatches = memory_allocate((count + 1) * sizeof *standby->hatches);
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        for (int32_t p = 0; p < open_stores_partitions(stores, s); p++) {
            atomic_init(&standby->tasks[standby->count].kept_from_us,
                        graph->config->state.standby == CONFIG_STANDBY_ALL ? 0 : COPY_NOT_KEPT);
            standby->tasks[standby->count].sub_topology = s;
            standby->tasks[standby->count++].partition = p;
        }
    }
    ensure(pthread_mutex_init(&standby->lock, NULL) == 0);
    return standby;
}

void standby_destroy(struct standby *standby)
{
    if (standby == NULL) {
        return;
    }
    for (size_t i = 0; i < standby->count; i++) {
        ensure(standby->hatches[i].store.directory == NULL);
    }
    (void)pthread_mutex_destroy(&standby->lock);
    free(standby->hatches);
    free(standby->tasks);
    free(standby);
}

struct standby_task *standby_tasks(struct standby *standby, size_t *count)
{
    *count = standby->count;
    return standby->tasks;
}

size_t standby_kept_count(struct standby *standby)
{
    size_t count = 0;
    for (size_t i = 0; i < standby->count; i++) {
        count += atomic_load(&standby->tasks[i].kept_from_us) != COPY_NOT_KEPT;
    }
    return count;
}

struct standby_task *standby_find(struct standby *standby, uint32_t sub_topology, int32_t partition)
{
    for (size_t i = 0; standby != NULL && i < standby->count; i++) {
        struct standby_task *task = &standby->tasks[i];
        if (task->sub_topology == sub_topology && task->partition == partition) {
            return task;
        }
    }
    return NULL;
}

/* ---- Hand-over ---- */

void standby_want(struct standby *standby, struct standby_task *task, bool wanted)
{
    if (task != NULL) {
        atomic_fetch_add(&task->returns, wanted ? 0U : 1U);
        atomic_fetch_add(&task->wanted, wanted ? 1 : -1);
        atomic_fetch_add(&standby->version, 1);
    }
}

unsigned standby_version(struct standby *standby)
{
    return atomic_load(&standby->version);
}

static struct hatch *lock_hatch(struct standby *standby, const struct standby_task *task)
{
    ensure(pthread_mutex_lock(&standby->lock) == 0);
    return &standby->hatches[task - standby->tasks];
}

static void unlock_hatch(struct standby *standby)
{
    ensure(pthread_mutex_unlock(&standby->lock) == 0);
}

bool standby_leave_store(struct standby *standby, struct standby_task *task,
                         struct handed_store store)
{
    if (task == NULL) {
        return false;
    }
    struct hatch *hatch = lock_hatch(standby, task);
    ensure(hatch->store.directory == NULL); /* the caller holds the directory's lock */
    bool left = !hatch->retired;
    if (left) {
        hatch->store = store;
    }
    unlock_hatch(standby);
    return left;
}

struct handed_store standby_take_store(struct standby *standby, struct standby_task *task)
{
    if (task == NULL) {
        return (struct handed_store){0};
    }
    struct hatch *hatch = lock_hatch(standby, task);
    struct handed_store store = hatch->store;
    hatch->store = (struct handed_store){0};
    unlock_hatch(standby);
    return store;
}

void standby_retire(struct standby *standby, struct standby_task *task)
{
    lock_hatch(standby, task)->retired = true;
    unlock_hatch(standby);
}

/* ---- Joining the group ---- */

void standby_let_join(struct standby *standby)
{
    atomic_store(&standby->may_join, true);
}

bool standby_may_join(struct standby *standby)
{
    return standby == NULL || atomic_load(&standby->may_join);
}
