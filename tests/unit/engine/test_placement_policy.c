/* SPDX-License-Identifier: Apache-2.0 */
/* The policy over histories of instances that come and go. Each table is encoded and decoded. */
#include "base/random.h"
#include "engine/placement/policy.h"

#include <criterion/criterion.h>
#include <stdio.h>

enum { MOST_INSTANCES = 128, MOST_SUBS = 12, NAME_SIZE = 128, NONE = -1 };

struct job {
    int32_t partitions[MOST_SUBS]; /* The list ends with 0. */
    int32_t copies;
    int workers[MOST_INSTANCES]; /* An absent instance has 0. */
    struct placement_table table, previous;
};

static void job_finish(struct job *job)
{
    placement_table_finish(&job->table);
    placement_table_finish(&job->previous);
}

/* The names differ early, and their order is not that of the numbers. */
static void name_instance(char name[NAME_SIZE], int instance)
{
    (void)snprintf(name, NAME_SIZE,
                   "ip-10-%d-201-%d.payments-enrichment.eu-central-1.compute.internal",
                   instance * 37 % 251, instance);
}

static uint32_t hash_of(int instance)
{
    char name[NAME_SIZE];
    name_instance(name, instance);
    return placement_instance_hash(bytes_of(name));
}

static void describe(const struct job *job, struct placement_table *table)
{
    char *names[MOST_INSTANCES * 8];
    size_t count = 0;
    for (int i = 0; i < MOST_INSTANCES; i++) {
        for (int w = 0; w < job->workers[i]; w++) {
            char name[NAME_SIZE];
            name_instance(name, i);
            names[count++] = memory_format("%s-%d", name, w);
        }
    }
    placement_table_set_members(table, (const char **)(void *)names, count);
    while (count > 0) {
        free(names[--count]);
    }
    for (int s = 0; job->partitions[s] > 0; s++) {
        AUTO_FREE char *name = memory_format("source_%d", s);
        AUTO_FREE char *left = memory_format("production.payments.card-authorisations.v%d", s);
        AUTO_FREE char *right = memory_format("payments-enrichment-by_merchant_%d-repartition", s);
        struct placement_topic topics[] = {{left, job->partitions[s]}, {right, job->partitions[s]}};
        placement_table_add_sub_topology(table, name, s != 1, topics, 2);
    }
}

static const struct placement_member *owner_of(const struct placement_table *table, int s, int p)
{
    return &table->members[table->sub_topologies[s].tasks[p].owner];
}

/* Returns how many tasks have changed their worker. */
static int rebalance(struct job *job)
{
    placement_table_finish(&job->previous);
    job->previous = job->table;
    job->table = (struct placement_table){0};
    AUTO(placement_table_finish) struct placement_table next = {0};
    AUTO_FREE struct broker_offset *offsets = placement_offsets_create("placement");
    describe(job, &next);
    placement_decide(&next, &job->previous, job->copies);
    cr_assert(placement_table_encode(&next, offsets));
    cr_assert_eq(placement_table_decode(&job->table, offsets), PLACEMENT_DECODED);
    int moved = 0;
    for (int s = 0; s < job->previous.sub_topology_count; s++) {
        for (int p = 0; p < job->previous.sub_topologies[s].task_count; p++) {
            moved += strcmp(owner_of(&job->previous, s, p)->name, owner_of(&next, s, p)->name) != 0;
        }
    }
    return moved;
}

static int change(struct job *job, int instance, int workers)
{
    job->workers[instance] = workers;
    return rebalance(job);
}

static void start(struct job *job, int instances, int workers)
{
    for (int i = 0; i < instances; i++) {
        job->workers[i] = workers;
    }
    rebalance(job);
}

/* Counts in one sub-topology, or with NONE in all. */
static int tasks_of(const struct job *job, int instance, int sub)
{
    uint32_t hash = hash_of(instance);
    int count = 0;
    for (int s = 0; job->partitions[s] > 0; s++) {
        for (int p = 0; p < job->partitions[s] && (sub == NONE || sub == s); p++) {
            count += owner_of(&job->table, s, p)->instance == hash;
        }
    }
    return count;
}

static void expect_even(const struct job *job, int instances)
{
    for (int s = 0; job->partitions[s] > 0; s++) {
        for (int i = 0; i < MOST_INSTANCES; i++) {
            if (job->workers[i] > 0) {
                cr_assert_lt(abs(tasks_of(job, i, s) * instances - job->partitions[s]), instances);
            }
        }
    }
}

static int draw_present(const struct job *job, struct random *random)
{
    for (;;) {
        int instance = (int)random_below(random, MOST_INSTANCES);
        if (job->workers[instance] > 0) {
            return instance;
        }
    }
}

static void run_history(int seed, int instances)
{
    struct random random;
    random_init(&random, (uint64_t)seed);
    AUTO(job_finish) struct job job = {0};
    for (int s = (int)random_below(&random, 4); s >= 0; s--) {
        job.partitions[s] = 1 + (int)random_below(&random, 5 * (uint64_t)instances);
    }
    int workers = 1 + (int)random_below(&random, 4);
    start(&job, instances, workers);
    for (int fresh = instances, end = instances + 8; fresh < end; fresh++) {
        int instance = draw_present(&job, &random);
        int held = tasks_of(&job, instance, NONE);
        uint64_t event = random_below(&random, 3);
        if (event == 0) {
            cr_expect_eq(change(&job, instance, 0), held, "lose, seed %d", seed);
            cr_expect_eq(change(&job, instance, workers), held, "back, seed %d", seed);
        } else if (event == 1) {
            job.workers[instance] = 0;
            cr_expect_eq(change(&job, fresh, workers), held, "replace, seed %d", seed);
        } else {
            int moved = change(&job, fresh, workers);
            cr_expect_eq(moved, tasks_of(&job, fresh, NONE), "add, seed %d", seed);
            instances++;
        }
        expect_even(&job, instances);
        cr_expect_eq(rebalance(&job), 0, "calm, seed %d", seed);
    }
}

Test(placement_policy, only_the_tasks_of_the_instance_concerned_move)
{
    for (int seed = 0; seed < 100; seed++) {
        run_history(seed, seed % 20 == 0 ? 64 : 8);
    }
}

Test(placement_policy, an_added_instance_takes_its_share_rounded_down)
{
    for (int workers = 1; workers <= 4; workers++) {
        AUTO(job_finish) struct job small = {.partitions = {32, 32}};
        start(&small, 8, workers);
        cr_expect_eq(change(&small, 8, workers), 64 / 9, "%d workers", workers);
        AUTO(job_finish) struct job large = {.partitions = {128}};
        start(&large, 64, workers);
        cr_expect_eq(change(&large, 64, workers), 128 / 65, "%d workers", workers);
    }
}

Test(placement_policy, a_hundred_instances_with_a_thousand_tasks)
{
    for (int workers = 1; workers <= 8; workers += 7) {
        AUTO(job_finish)
        struct job job = {.partitions = {400, 300, 200, 100}, .copies = workers / 8};
        start(&job, 100, workers);
        cr_expect_eq(tasks_of(&job, 42, NONE), 10);
        cr_expect_eq(change(&job, 42, 0), 10);
        cr_expect_eq(change(&job, 42, workers), 10);
    }
}

Test(placement_policy, small_topics_are_shared_by_the_number_of_workers)
{
    AUTO(job_finish) struct job job = {.partitions = {1, 1, 1, 1, 1, 1, 1, 1}};
    start(&job, 1, 2);
    change(&job, 1, 1);
    change(&job, 2, 1);
    for (int i = 0; i < 3; i++) {
        cr_expect_eq(tasks_of(&job, i, NONE), 2 * job.workers[i]);
    }
}

Test(placement_policy, after_ranges_only_an_uneven_job_moves_tasks)
{
    for (int partitions = 4; partitions <= 8; partitions += 4) {
        AUTO(job_finish)
        struct job job = {.partitions = {partitions, partitions}, .workers = {4, 4}};
        describe(&job, &job.table);
        job.table.kind = PLACEMENT_RANGES;
        ensure(job.table.sub_topologies != NULL);
        for (int t = 0; t < 2 * partitions; t++) {
            job.table.sub_topologies[t % 2].tasks[t / 2] = (struct placement_task){t / 2, t / 2};
        }
        cr_expect_eq(rebalance(&job), partitions == 4 ? 4 : 0);
        expect_even(&job, 2);
    }
}

Test(placement_policy, new_partitions_and_sub_topologies_move_nothing)
{
    AUTO(job_finish) struct job job = {.partitions = {7}};
    start(&job, 3, 2);
    job.partitions[0] = 11;
    job.partitions[1] = 5;
    cr_expect_eq(rebalance(&job), 0);
    expect_even(&job, 3);
}

Test(placement_policy, an_absent_member_is_listed_only_while_it_is_a_home)
{
    AUTO(job_finish) struct job job = {.partitions = {32}};
    start(&job, 8, 1);
    cr_expect_eq(change(&job, 3, 0), 4);
    cr_expect_eq(job.table.member_count, 8);
    cr_expect_eq(change(&job, 8, 1), 4);
    cr_expect_eq(job.table.member_count, 8);
}

Test(placement_policy, a_lost_task_goes_to_one_of_its_copies)
{
    const int32_t counts[] = {1, 2, 9, INT32_MAX};
    for (int lost = 0; lost < 8; lost++) {
        AUTO(job_finish) struct job job = {.partitions = {32}, .copies = counts[lost % 4]};
        start(&job, 8, 1 + lost / 4);
        cr_expect_eq(change(&job, lost, 0), 4);
        const struct placement_table *before = &job.previous;
        for (int p = 0; p < 32; p++) {
            int holders = 0;
            for (int i = 0; i < 8; i++) {
                holders +=
                    placement_keeps_copy(before, before->sub_topologies, p, hash_of(i), job.copies);
            }
            cr_expect_eq(holders, job.copies < 7 ? job.copies : 7);
            uint32_t owner = owner_of(&job.table, 0, p)->instance;
            cr_expect_eq(placement_keeps_copy(before, before->sub_topologies, p, owner, job.copies),
                         owner_of(before, 0, p)->instance == hash_of(lost));
        }
    }
}
