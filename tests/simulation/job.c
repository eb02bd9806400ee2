/* SPDX-License-Identifier: Apache-2.0 */
#include "job.h"

#include "job_case.h"
#include "job_world.h"
#include "workers.h"

#include <stdio.h>
#include <string.h>

enum { FEED_MS = 400 };

struct job {
    struct job_world base;
    struct job_case test;
    size_t run;        /* This is the index of the current run, which the next fields describe. */
    json_t *unmatched; /* A live run gets these records again and again. */
    int least_seconds; /* A live run lasts at least so long. */
    bool closes;       /* The run closes the windows. */
    bool continues;    /* The instances do not stop before the next run. */
    int repeats;       /* This counts how often the run has fed `unmatched`. */
    int every_ms;      /* It does so at this interval. */
    const char *late;  /* The run must warn of a late change with this text. It may be NULL. */
    bool has_warned;
    const char *suspected; /* A task without the keys may suspect this change. It may be NULL. */
};

/* ---- A run ---- */

static void feed_unmatched(void *subject, uint64_t run)
{
    struct job *job = subject;
    struct sim *sim = job->base.world->sim;
    if (job->run != run) {
        return;
    }
    job_case_feed(&job->test, job->base.world->cluster, job->unmatched, JOB_UNMATCHED_KEYS,
                  job->repeats++);
    if (!job->base.until_end) {
        sim_at(sim, sim_now_us(sim) + job->every_ms * INT64_C(1000), feed_unmatched, job, run);
    }
}

static bool has_results(struct world *world)
{
    const struct job_world *base = world->options.context;
    const struct job *job = base->owner;
    AUTO_FREE char *difference = job_case_compare(&job->test, world->cluster, job->run);
    return difference == NULL || job_world_has_failed(base);
}

static void start_run(struct job *job)
{
    struct world *world = job->base.world;
    json_t *input = NULL;
    json_t *elsewhere = NULL;
    json_t *results = NULL;
    int live = 0;
    int continues = 0;
    bool is_running = job->continues;
    int close_windows = 0;
    job->unmatched = NULL;
    job->least_seconds = 0;
    job->every_ms = FEED_MS;
    job->late = job->suspected = NULL;
    job->has_warned = false;
    ensure(json_unpack(json_array_get(job->test.runs, job->run),
                       "{s?o, s?o, s?o, s?b, s?b, s?b, s?i, s?i, s?s, s?s, s:o !}", "input", &input,
                       "elsewhere", &elsewhere, "unmatched", &job->unmatched, "live", &live,
                       "continues", &continues, "close_windows", &close_windows, "seconds",
                       &job->least_seconds, "every_ms", &job->every_ms, "late", &job->late,
                       "suspected", &job->suspected, "results", &results) == 0);
    job->base.until_end = !live;
    job->continues = continues;
    job->repeats = 0;
    job->closes = close_windows;
    job->base.has_run = job->run > 0;
    job->base.later_quarters =
        live || is_running ? 0 : (int)larger((int64_t)sim_below(world->sim, 8) - 4, 0);
    job->base.close_windows = close_windows && job->base.later_quarters == 0;
    job->base.stopping = false;
    sim_note(world->sim, "==== %s, run %zu", job->test.name, job->run + 1);
    job_case_feed(&job->test, world->cluster, input, JOB_OWN_KEYS, 0);
    job_case_feed(&job->test, world->cluster, elsewhere, JOB_KEYS_ELSEWHERE, 0);
    feed_unmatched(job, job->run);
    if (job->run == 0) {
        world_start(world);
        return;
    }
    for (uint32_t i = 0; i < world->options.instance_count && !is_running; i++) {
        world_revive(&world->instances[i]);
    }
}

static void check_warning(void *owner, const char *line)
{
    struct job *job = owner;
    /* A restart forgets the keys, so a task may then suspect the rows of `unmatched` too. */
    bool may_suspect = strstr(line, "row \"other") != NULL ||
                       (job->suspected != NULL && strstr(line, job->suspected) != NULL);
    if (strstr(line, "came too late for") == NULL ||
        (may_suspect && strstr(line, "if one of them has that key") != NULL)) {
        return;
    }
    if (job->late != NULL && strstr(line, job->late) != NULL) {
        job->has_warned = true;
    } else {
        job_world_fail(&job->base, line);
    }
}

static void check_results(struct job *job)
{
    AUTO_FREE char *difference = job_case_compare(&job->test, job->base.world->cluster, job->run);
    if (difference != NULL) {
        job_world_fail(&job->base, difference);
    }
    if (job->late != NULL && !job->has_warned) {
        job_world_fail(&job->base, "a late change gave no warning");
    }
}

/* A run that has ended before the last records must change no result of the next one (T14). */
static void run_again(struct job *job)
{
    struct world *world = job->base.world;
    job_world_await_end(&job->base);
    job->base.later_quarters = 0;
    job->base.close_windows = job->closes;
    for (uint32_t i = 0; i < world->options.instance_count && !job_world_has_failed(&job->base);
         i++) {
        world_revive(&world->instances[i]);
    }
}

static void finish_run(struct job *job)
{
    if (job->base.later_quarters > 0) {
        run_again(job);
    }
    if (!job->base.until_end) {
        sim_wait_us(job->base.world->sim, job->least_seconds * INT64_C(1000000));
        if (!job_world_wait(&job->base, has_results)) {
            check_results(job);
        }
        if (job->continues) {
            return;
        }
        job_world_stop(&job->base);
    }
    job_world_await_end(&job->base);
    check_results(job);
}

/* ---- A slow operator ---- */

/* A plugin cannot reach the simulated clock, so its callback is wrapped. */
static struct {
    const struct job *job;
    leat_operator original;
} slow;

static leat_status process_slowly(void *self, leat_context *context, const leat_record *record)
{
    sim_wait_us(slow.job->base.world->sim, slow.job->test.record_ms * INT64_C(1000));
    return slow.original.process(self, context, record);
}

static void slow_down(const struct job *job)
{
    slow.job = job;
    slow.original = job->base.processes[0].program->plugins[0]->descriptor;
    for (uint32_t i = 0; i < job->base.world->options.instance_count; i++) {
        job->base.processes[i].program->plugins[0]->descriptor.process = process_slowly;
    }
}

/* ---- What the seed decides ---- */

static void set_up(struct job *job, uint64_t seed, const char *directory, bool verbose)
{
    bool of_tables = job_has_table_seed(seed);
    const char *others =
        job_has_closing_seed(seed) ? JOB_CASES_DIRECTORY "/closing" : JOB_CASES_DIRECTORY;
    job_case_init(&job->test, of_tables ? JOB_CASES_DIRECTORY "/tables" : others,
                  seed / JOB_SEED_STEP);
    struct random random;
    random_init(&random, seed);
    struct job_world_options options = {
        .seed = seed,
        .topology = job->test.topology,
        .directory = directory,
        .faults = {.crash = 2, .pause = 2, .restart_ms = 4000, .aim = "begin", .aim_chance = 1000},
        .verbose = verbose};
    options.instance_count = 1 + (uint32_t)random_below(&random, 2);
    options.workers = 1 + (int)random_below(&random, WORKERS_LIMIT);
    options.workers = job->test.workers > 0 ? job->test.workers : options.workers;
    int partition_count = job->test.partition_count > 0 ? job->test.partition_count
                                                        : 1 + (int)random_below(&random, 4);
    options.dynamic = random_below(&random, 2) == 0;
    options.faults.pause_ms = random_below(&random, 2) == 0 ? 1500 : 6000;
    options.faults.points = 300 + random_below(&random, 3000);
    AUTO_FREE char *name = memory_format("%s, %d partitions", job->test.name, partition_count);
    options.name = name;
    job_world_init(&job->base, &options);
    job->base.owner = job;
    job->base.read_log = of_tables ? check_warning : NULL;
    if (job->test.record_ms > 0) {
        slow_down(job);
    }
    /* Each fault restarts the wait of `idle_advance`, and so could hide a clock that runs early. */
    if (random_below(&random, 3) == 0) {
        world_heal(job->base.world);
    }
    job_case_create_topics(&job->test, job->base.world->cluster, partition_count);
    if (job->test.has_old_writers) {
        sim_hide_node_holds(job->base.world->cluster);
    }
}

void job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict)
{
    AUTO_FREE char *own_directory = memory_format("%s/job", directory);
    struct job job = {0};
    set_up(&job, seed, own_directory, verbose);
    for (; job.run < json_array_size(job.test.runs) && !job_world_has_failed(&job.base);
         job.run++) {
        start_run(&job);
        finish_run(&job);
    }
    char *setup = job.base.verdict.setup;
    size_t used = strlen(setup);
    (void)snprintf(setup + used, sizeof job.base.verdict.setup - used, ", run %zu", job.run);
    job_world_finish(&job.base, verdict);
    job_case_finish(&job.test);
}
