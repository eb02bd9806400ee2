/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The owners are chosen in four steps:
 *
 *  1. A task goes home if that worker is present, and otherwise stays with its owner.
 *  2. An orphan, which is a task without an owner, goes to the lightest worker beside one of its
 *     copies, or else to the lightest of all.
 *  3. Arriving workers take tasks from the heaviest, and new ones become their home.
 *  4. A staying worker takes tasks only from a worker that is above the bound (see bound_of).
 *
 * Weights are compared by the tasks of the sub-topology in question, first of the worker and then
 * of its instance, and after that by all tasks in the same way. A task moves only to a worker that
 * is lighter than its owner would be without it. So each move improves the balance, and moves end.
 *
 * Invariants
 *  - From step 2 on, each task has a present owner, and is counted once in the load of that worker.
 *  - In the end, a task's home is its owner or an absent member.
 */
#include "engine/placement/policy.h"

#include "base/hash.h"

/* ---- Copies ---- */

static uint64_t task_hash(const struct placement_sub_topology *sub, int32_t partition)
{
    return ((uint64_t)hash_crc32c(0, sub->name, strlen(sub->name)) << 32) +
           0x9e3779b97f4a7c15 * ((uint64_t)partition + 1);
}

/* This is rendezvous hashing, with the finalizer of SplitMix64. */
static uint64_t rank_of(uint64_t task, uint32_t instance)
{
    uint64_t x = task + instance;
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
    x = (x ^ x >> 27) * 0x94d049bb133111eb;
    return x ^ x >> 31;
}

/* The lowest rank of an instance that keeps a copy of the task. */
static uint64_t lowest_copy_rank(const struct placement_table *table, uint64_t task, int32_t owner,
                                 int32_t copies)
{
    uint64_t lowest = copies < table->member_count ? UINT64_MAX : 0;
    for (int32_t c = 0; c < copies && lowest > 0; c++) {
        uint64_t next = 0;
        for (int32_t m = 0; m < table->member_count; m++) {
            const struct placement_member *member = &table->members[m];
            uint64_t rank = rank_of(task, member->instance);
            if (member->present && member->instance != table->members[owner].instance &&
                rank < lowest && rank > next) {
                next = rank;
            }
        }
        lowest = next;
    }
    return lowest;
}

bool placement_keeps_copy(const struct placement_table *table,
                          const struct placement_sub_topology *sub, int32_t partition,
                          uint32_t instance, int32_t copies)
{
    ensure(partition >= 0 && partition < sub->task_count);
    int32_t owner = sub->tasks[partition].owner;
    uint64_t task = task_hash(sub, partition);
    return sub->stateful && owner != PLACEMENT_NOBODY &&
           table->members[owner].instance != instance &&
           rank_of(task, instance) >= lowest_copy_rank(table, task, owner, copies);
}

/* ---- Weights ---- */

enum arrival {
    STAYING = 1,
    RETURNING = 2, /* It arrives, and the previous table has an absent worker of its instance. */
    NEW = 4,
    ANY_ARRIVAL = STAYING | RETURNING | NEW
};

struct worker {
    enum arrival arrival;
    int32_t first; /* The first worker of its instance, which holds the instance's counts. */
    int32_t instance_size; /* in workers */
};

struct load {
    int32_t worker, instance; /* tasks */
};

struct plan {
    struct placement_table *next;
    const struct placement_table *previous;
    int32_t copies;
    int32_t worker_count; /* The present members come first in `next`. */
    struct worker *workers;
    struct load *loads; /* A row of workers for each sub-topology, and a last row for all. */
    bool after_loss;
    bool weighs_all; /* Weights include the tasks of the other sub-topologies. */
};

struct weight {
    struct load own, all;
    int32_t instance_size;
};

static struct load *row_of(const struct plan *plan, int32_t sub)
{
    return plan->loads + (size_t)sub * (size_t)plan->worker_count;
}

static void count_task(struct plan *plan, int32_t sub, int32_t worker, int32_t change)
{
    ensure(worker >= 0 && worker < plan->worker_count);
    struct load *rows[] = {row_of(plan, sub), row_of(plan, plan->next->sub_topology_count)};
    for (size_t r = 0; r < 2; r++) {
        rows[r][worker].worker += change;
        rows[r][plan->workers[worker].first].instance += change;
        ensure(rows[r][worker].worker >= 0);
    }
}

static struct weight weight_of(const struct plan *plan, int32_t sub, int32_t worker)
{
    const struct load *own = row_of(plan, sub);
    const struct load *all = row_of(plan, plan->next->sub_topology_count);
    int32_t first = plan->workers[worker].first;
    return (struct weight){{own[worker].worker, own[first].instance},
                           {all[worker].worker, all[first].instance},
                           plan->workers[first].instance_size};
}

/* Instances are compared by their tasks per worker. */
static int64_t compare_loads(struct load a, int64_t a_size, struct load b, int64_t b_size)
{
    return a.worker != b.worker ? a.worker - b.worker : a.instance * b_size - b.instance * a_size;
}

static int64_t compare_own(struct weight a, struct weight b)
{
    return compare_loads(a.own, a.instance_size, b.own, b.instance_size);
}

static int64_t compare_all(struct weight a, struct weight b)
{
    return compare_loads(a.all, a.instance_size, b.all, b.instance_size);
}

static int64_t compare(struct weight a, struct weight b)
{
    return compare_own(a, b) != 0 ? compare_own(a, b) : compare_all(a, b);
}

/* Only workers of these `arrivals` count whose instance has at least `least_rank` for `task`. */
static int32_t lightest(const struct plan *plan, int32_t sub, enum arrival arrivals, uint64_t task,
                        uint64_t least_rank)
{
    int32_t best = PLACEMENT_NOBODY;
    for (int32_t w = 0; w < plan->worker_count; w++) {
        if ((plan->workers[w].arrival & arrivals) != 0 &&
            (least_rank == 0 || rank_of(task, plan->next->members[w].instance) >= least_rank) &&
            (best == PLACEMENT_NOBODY ||
             compare(weight_of(plan, sub, w), weight_of(plan, sub, best)) < 0)) {
            best = w;
        }
    }
    return best;
}

/* ---- Steps 1 and 2 ---- */

static enum arrival arrival_of(const struct placement_table *previous,
                               const struct placement_member *member)
{
    enum arrival arrival = NEW;
    for (int32_t m = 0; m < previous->member_count; m++) {
        const struct placement_member *earlier = &previous->members[m];
        if (earlier->instance != member->instance) {
            continue;
        }
        if (!earlier->present) {
            arrival = RETURNING;
        } else if (strcmp(earlier->name, member->name) == 0) {
            return STAYING;
        }
    }
    return arrival;
}

static void list_workers(struct plan *plan)
{
    const struct placement_member *members = plan->next->members;
    for (int32_t w = 0; w < plan->worker_count; w++) {
        ensure(members[w].present);
        struct worker *worker = &plan->workers[w];
        /* Ranges can leave a whole instance idle within the bound, so after them all are new. */
        worker->arrival = plan->previous->kind == PLACEMENT_OWNERS
                              ? arrival_of(plan->previous, &members[w])
                              : NEW;
        while (members[worker->first].instance != members[w].instance) {
            worker->first++;
        }
        plan->workers[worker->first].instance_size++;
    }
}

/* The indexes in the result are those of the previous table. */
static struct placement_task previous_task(const struct plan *plan, int32_t sub, int32_t partition)
{
    const struct placement_sub_topology *earlier =
        placement_table_sub_topology(plan->previous, plan->next->sub_topologies[sub].name);
    return earlier != NULL && partition < earlier->task_count
               ? earlier->tasks[partition]
               : (struct placement_task){PLACEMENT_NOBODY, PLACEMENT_NOBODY};
}

static int32_t if_present(const struct plan *plan, int32_t previous_member)
{
    return previous_member == PLACEMENT_NOBODY
               ? PLACEMENT_NOBODY
               : placement_table_member(plan->next, plan->previous->members[previous_member].name);
}

/* Until set_home, a task's `home` is PLACEMENT_NOBODY unless that worker is present. */
static void keep_task(struct plan *plan, int32_t sub, int32_t partition)
{
    struct placement_task earlier = previous_task(plan, sub, partition);
    struct placement_task *task = &plan->next->sub_topologies[sub].tasks[partition];
    task->home = if_present(plan, earlier.home);
    task->owner = task->home != PLACEMENT_NOBODY ? task->home : if_present(plan, earlier.owner);
    if (task->owner != PLACEMENT_NOBODY) {
        count_task(plan, sub, task->owner, 1);
    } else if (earlier.owner != PLACEMENT_NOBODY) {
        plan->after_loss = true;
    }
}

/* A new worker wins a tie, so that an instance that replaces another becomes the home of all its
   tasks. */
static int32_t lightest_or_new(const struct plan *plan, int32_t sub)
{
    int32_t any = lightest(plan, sub, ANY_ARRIVAL, 0, 0);
    int32_t fresh = lightest(plan, sub, NEW, 0, 0);
    bool ties = fresh != PLACEMENT_NOBODY &&
                compare_own(weight_of(plan, sub, fresh), weight_of(plan, sub, any)) == 0;
    return ties ? fresh : any;
}

static void place_orphan(struct plan *plan, int32_t sub, int32_t partition)
{
    const struct placement_sub_topology *sub_topology = &plan->next->sub_topologies[sub];
    struct placement_task *task = &sub_topology->tasks[partition];
    if (task->owner != PLACEMENT_NOBODY) {
        return;
    }
    int32_t lost = previous_task(plan, sub, partition).owner;
    if (sub_topology->stateful && plan->copies > 0 && lost != PLACEMENT_NOBODY) {
        uint64_t hash = task_hash(sub_topology, partition);
        task->owner = lightest(plan, sub, STAYING, hash,
                               lowest_copy_rank(plan->previous, hash, lost, plan->copies));
    }
    if (task->owner == PLACEMENT_NOBODY) {
        task->owner = lightest_or_new(plan, sub);
    }
    count_task(plan, sub, task->owner, 1);
}

/* ---- Steps 3 and 4 ---- */

struct move {
    struct placement_task *task; /* NULL if there is no move */
    int32_t sub, to;
    struct weight from; /* The owner's weight without the task. */
    uint64_t rank;
};

/* The even share of a worker, rounded up. With standby, a task beside its copy is worth some
   imbalance: a quarter more, or twice the share right after a loss. */
static int32_t bound_of(const struct plan *plan, const struct placement_sub_topology *sub)
{
    int64_t quarters = 4;
    if (sub->stateful && plan->copies > 0) {
        quarters = plan->after_loss ? 8 : 5;
    }
    int64_t divisor = 4 * (int64_t)plan->worker_count;
    return (int32_t)((quarters * sub->task_count + divisor - 1) / divisor);
}

static bool is_away(const struct move *move)
{
    return move->task->home == PLACEMENT_NOBODY;
}

static bool is_allowed(const struct plan *plan, const struct move *move, struct weight to)
{
    if ((plan->weighs_all ? compare(to, move->from) : compare_own(to, move->from)) >= 0) {
        return false;
    }
    switch (plan->workers[move->to].arrival) {
    case STAYING:
        return move->from.own.worker >= bound_of(plan, &plan->next->sub_topologies[move->sub]);
    case RETURNING: /* A restart should end as it began, so small gains do not count. */
        return is_away(move) || to.own.worker < move->from.own.worker;
    default:
        return true;
    }
}

/* Among equals the rank decides, so that the receiver most likely has the task's copy. */
static bool is_better(const struct move *a, const struct move *b)
{
    int64_t order = a->sub == b->sub ? compare_own(a->from, b->from) : 0;
    order = order != 0 ? order : (int)is_away(a) - (int)is_away(b);
    order = order != 0 ? order : compare_all(a->from, b->from);
    return order != 0 ? order > 0 : a->rank > b->rank;
}

static struct move best_move(struct plan *plan, int32_t sub, enum arrival receivers)
{
    const struct placement_sub_topology *sub_topology = &plan->next->sub_topologies[sub];
    int32_t to = lightest(plan, sub, receivers, 0, 0);
    struct move best = {0};
    for (int32_t p = 0; p < sub_topology->task_count && to != PLACEMENT_NOBODY; p++) {
        struct placement_task *task = &sub_topology->tasks[p];
        count_task(plan, sub, task->owner, -1);
        struct move move = {task, sub, to, weight_of(plan, sub, task->owner), 0};
        if (is_allowed(plan, &move, weight_of(plan, sub, to))) {
            move.rank = rank_of(task_hash(sub_topology, p), plan->next->members[to].instance);
            best = best.task == NULL || is_better(&move, &best) ? move : best;
        }
        count_task(plan, sub, task->owner, 1);
    }
    return best;
}

static bool move_one(struct plan *plan, enum arrival receivers)
{
    struct move best = {0};
    for (int32_t s = 0; s < plan->next->sub_topology_count; s++) {
        struct move move = best_move(plan, s, receivers);
        if (move.task != NULL && (best.task == NULL || is_better(&move, &best))) {
            best = move;
        }
    }
    if (best.task != NULL) {
        ensure(best.to != best.task->owner);
        count_task(plan, best.sub, best.task->owner, -1);
        count_task(plan, best.sub, best.to, 1);
        best.task->owner = best.to;
    }
    return best.task != NULL;
}

static void balance(struct plan *plan)
{
    while (move_one(plan, NEW | RETURNING) || move_one(plan, NEW) || move_one(plan, STAYING)) {
    }
}

static void set_home(struct plan *plan, int32_t sub, int32_t partition)
{
    struct placement_task *task = &plan->next->sub_topologies[sub].tasks[partition];
    int32_t home = previous_task(plan, sub, partition).home;
    bool awaited = home != PLACEMENT_NOBODY && task->home == PLACEMENT_NOBODY &&
                   plan->workers[task->owner].arrival != NEW;
    task->home = awaited ? placement_table_add_home(plan->next, plan->previous->members[home].name)
                         : task->owner;
    ensure(plan->next->members[task->owner].present);
    ensure(task->home == task->owner || !plan->next->members[task->home].present);
}

static void for_each_task(struct plan *plan, void (*step)(struct plan *, int32_t, int32_t))
{
    for (int32_t s = 0; s < plan->next->sub_topology_count; s++) {
        for (int32_t p = 0; p < plan->next->sub_topologies[s].task_count; p++) {
            step(plan, s, p);
        }
    }
}

void placement_decide(struct placement_table *next, const struct placement_table *previous,
                      int32_t copies)
{
    ensure(next->member_count > 0 && copies >= 0);
    size_t count = (size_t)next->member_count;
    AUTO_FREE struct worker *workers = memory_allocate(count * sizeof *workers);
    AUTO_FREE struct load *loads =
        memory_allocate(((size_t)next->sub_topology_count + 1) * count * sizeof *loads);
    struct plan plan = {next, previous, copies, next->member_count, workers, loads, false, false};
    list_workers(&plan);
    for_each_task(&plan, keep_task);
    for_each_task(&plan, place_orphan);
    /* Totals count only once each sub-topology is even. Until then an arriving worker looks too
       light, and would take more than its share. */
    balance(&plan);
    plan.weighs_all = true;
    balance(&plan);
    for_each_task(&plan, set_home);
    next->kind = PLACEMENT_OWNERS;
}
