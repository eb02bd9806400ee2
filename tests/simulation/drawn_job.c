/* SPDX-License-Identifier: Apache-2.0 */
#include "drawn_job.h"

#include "base/hash.h"
#include "drawn_judge.h"
#include "job_world.h"
#include "workers.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    SECOND_US = 1000000,
    FEED_US = 400000,
    TABLE_LEAD_MS = DRAWN_BURST_STEP_MS / 3, /* No result of a burst is so far from its start. */
    KEY_SIZE = 24
};

struct drawn_job {
    struct job_world base;
    struct drawn_plan plan;
    int32_t partition_count;
    bool has_old_writers; /* Some tasks publish no holds, and nothing goes wrong. */
    bool has_busy_table;
    size_t fed_bursts, awaited_results;
    int64_t table_ms;       /* The table's last rows have this time. */
    int64_t table_leads_us; /* Until then, the table stays behind the results of the last burst. */
};

/* ---- Input ---- */

static void append(const struct drawn_job *job, const char *topic, const char *key,
                   const char *value, int64_t timestamp_ms)
{
    (void)sim_append(job->base.world->cluster, topic,
                     hash_partition(key, strlen(key), job->partition_count), bytes_of(key),
                     bytes_of(value), timestamp_ms);
}

/* Gives each partition of the table a row that no record looks up. */
static void keep_table_busy(void *subject, uint64_t number)
{
    struct drawn_job *job = subject;
    struct sim *sim = job->base.world->sim;
    int64_t lead_ms = sim_now_us(sim) >= job->table_leads_us ? TABLE_LEAD_MS : 0;
    job->table_ms =
        larger(job->table_ms + 1, job->plan.bursts[job->fed_bursts - 1].start_ms + lead_ms);
    for (int32_t partition = 0; partition < job->partition_count; partition++) {
        char key[KEY_SIZE];
        int tries = 0;
        do {
            (void)snprintf(key, sizeof key, "other%d", tries++);
        } while (hash_partition(key, strlen(key), job->partition_count) != partition);
        append(job, "rows", key, "{\"w\": 0}", job->table_ms);
    }
    if (!job->base.stopping) {
        sim_at(sim, sim_now_us(sim) + FEED_US, keep_table_busy, job, number);
    }
}

static void create_topics(const struct drawn_job *job)
{
    struct sim_cluster *cluster = job->base.world->cluster;
    sim_topic_make(cluster, "events", job->partition_count, false);
    sim_topic_make(cluster, "rows", job->partition_count, false);
    sim_topic_make(cluster, "out", 1, false);
    for (size_t i = 1; i <= job->plan.stage_count; i++) {
        AUTO_FREE char *late = memory_format("late%zu", i);
        sim_topic_make(cluster, late, 1, false);
    }
    for (int i = 0; i < DRAWN_KEY_COUNT; i++) {
        AUTO_FREE char *key = memory_format("%d", i);
        AUTO_FREE char *value = memory_format("{\"w\": %" PRId64 "}", drawn_row(i));
        append(job, "rows", key, value, job->plan.bursts[0].start_ms - 1);
    }
}

static void feed_burst(struct drawn_job *job)
{
    struct sim *sim = job->base.world->sim;
    const struct drawn_burst *burst = &job->plan.bursts[job->fed_bursts++];
    sim_note(sim, "==== burst %zu, from time %" PRId64, job->fed_bursts, burst->start_ms);
    for (size_t i = 0; i < burst->record_count; i++) {
        const struct drawn_record *record = &burst->records[i];
        AUTO_FREE char *key = memory_format("%d", record->key);
        AUTO_FREE char *value =
            memory_format("{\"n\": %" PRId64 ", \"v\": %" PRId64 "}", record->n, record->v);
        append(job, "events", key, value, record->timestamp_ms);
    }
    job->awaited_results = drawn_count_results(&job->plan, job->fed_bursts);
    job->table_leads_us =
        sim_now_us(sim) + (sim_chance(sim, 5000) ? 0 : sim_between(sim, 0, 25) * SECOND_US);
    if (job->has_busy_table && job->fed_bursts == 1) {
        keep_table_busy(job, 0);
    }
}

/* ---- A pause ---- */

static bool count_record(void *count, const struct broker_record *record)
{
    (void)record;
    *(size_t *)count += 1;
    return true;
}

static bool can_be_judged(struct world *world)
{
    const struct job_world *base = world->options.context;
    const struct drawn_job *job = base->owner;
    size_t count = 0;
    sim_read_committed(world->cluster, "out", 0, count_record, &count);
    AUTO_FREE char *late = drawn_find_late(&job->plan, world->cluster);
    return count >= job->awaited_results || late != NULL || job_world_has_failed(base);
}

static void judge(struct drawn_job *job)
{
    struct sim_cluster *cluster = job->base.world->cluster;
    AUTO_FREE char *late = drawn_find_late(&job->plan, cluster);
    AUTO_FREE char *difference = drawn_compare(&job->plan, cluster, job->fed_bursts);
    if (late != NULL || difference != NULL) {
        job_world_fail(&job->base, late != NULL ? late : difference);
    }
}

/* Sets the clocks of one instance back while the others run on. Faults by chance are either too
   rare to strike then, or so frequent that no clock starts. */
static void restart_one(struct world *world)
{
    struct sim *sim = world->sim;
    struct instance *instance = &world->instances[sim_below(sim, world->options.instance_count)];
    if (world->healed || instance->fiber_count == 0) {
        return;
    }
    if (sim_chance(sim, 3000)) {
        sim_note(sim, "---- %s is asked to stop", instance->name);
        world->stops++;
        job_world_interrupt(instance);
    } else {
        world_crash(instance, sim_between(sim, 1, world->options.instance_faults.restart_ms));
    }
}

/* The next burst may come while windows are open. */
static void pause_input(struct drawn_job *job)
{
    struct sim *sim = job->base.world->sim;
    sim_wait_us(sim, sim_between(sim, SECOND_US, INT64_C(12) * SECOND_US));
    restart_one(job->base.world);
    if (job->fed_bursts < job->plan.burst_count && sim_chance(sim, 5000)) {
        sim_wait_us(sim, sim_between(sim, 0, INT64_C(8) * SECOND_US));
        return;
    }
    (void)job_world_wait(&job->base, can_be_judged);
    judge(job);
}

/* ---- What the seed decides ---- */

static struct world_faults draw_faults(struct random *random)
{
    static const int64_t absences_ms[] = {100, 1500, 4000, 30000};
    struct world_faults faults = {.crash = 2, .pause = 2, .stop = 1};
    faults.points = random_below(random, 3) == 0 ? 0 : 2000 + random_below(random, 20000);
    faults.pause_ms = random_below(random, 2) == 0 ? 2500 : 9000;
    faults.restart_ms = absences_ms[random_below(random, 4)];
    faults.aim = random_below(random, 3) == 0 ? "commit" : NULL;
    faults.aim_chance = 1000;
    return faults;
}

static void set_up(struct drawn_job *job, struct job_world_options options)
{
    struct random random;
    random_init(&random, options.seed);
    job->has_old_writers = random_below(&random, 8) == 0;
    drawn_plan_init(&job->plan, &random, job->has_old_writers);
    job->has_busy_table = job->plan.has_join && random_below(&random, 4) > 0;
    job->partition_count = 1 + (int32_t)random_below(&random, 4);
    options.instance_count = 1 + (uint32_t)random_below(&random, 3);
    options.workers = 1 + (int)random_below(&random, WORKERS_LIMIT);
    options.dynamic = random_below(&random, 3) == 0;
    options.faults = draw_faults(&random);
    AUTO_FREE char *stages = drawn_plan_describe(&job->plan);
    AUTO_FREE char *name = memory_format("(%s), %d partitions%s", stages, job->partition_count,
                                         job->has_old_writers ? ", some without holds" : "");
    json_auto_t *topology = drawn_plan_topology(&job->plan);
    options.name = name;
    options.topology = topology;
    job_world_init(&job->base, &options);
    job->base.owner = job;
    AUTO_FREE char *text = json_dumps(topology, 0);
    sim_note(job->base.world->sim, "==== %s", text);
    create_topics(job);
    /* If all tasks of the first stage have one time, the entries 'd' must suffice. */
    if (job->plan.stages[0].modulus > 0 && (job->has_old_writers || options.seed / 10 % 3 > 0)) {
        sim_hide_node_holds(job->base.world->cluster);
    }
    if (job->has_old_writers) {
        uint64_t all = (UINT64_C(1) << job->partition_count) - 1;
        sim_hide_holds(job->base.world->cluster, (uint32_t)(1 + random_below(&random, all)));
        world_heal(job->base.world);
    }
}

void drawn_job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict)
{
    AUTO_FREE char *own_directory = memory_format("%s/drawn", directory);
    struct drawn_job job = {0};
    set_up(&job, (struct job_world_options){
                     .seed = seed, .directory = own_directory, .verbose = verbose});
    struct world *world = job.base.world;
    world_start(world);
    if (job.has_old_writers) {
        /* An instance that joins sets clocks back, which a head start does not cover. */
        sim_wait_us(world->sim, INT64_C(12) * SECOND_US);
    }
    while (job.fed_bursts < job.plan.burst_count && !job_world_has_failed(&job.base)) {
        feed_burst(&job);
        pause_input(&job);
    }
    job_world_stop(&job.base);
    job_world_await_end(&job.base);
    judge(&job);
    sim_cancel(world->sim, &job);
    job_world_finish(&job.base, verdict);
}
