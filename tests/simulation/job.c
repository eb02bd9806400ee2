/* SPDX-License-Identifier: Apache-2.0 */
#include "job.h"

#include "base/log.h"
#include "engine/change/shape_wait.h"
#include "job_case.h"
#include "workers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FAULTS_MS = 60000, PATIENCE_MS = 120000, TRANSACTION_MS = 5000, FEED_US = 400000 };

/* The state of an instance that outlives its crashes. */
struct job_process {
    struct config *config;
    struct program *program;
    atomic_int stop;
};

struct job {
    struct job_case test;
    struct world *world;
    struct job_process processes[WORLD_INSTANCE_LIMIT];
    size_t run;        /* This is the index of the current run, which the next fields describe. */
    json_t *unmatched; /* A live run gets these records again and again. */
    bool live, close_windows;
    int least_seconds; /* A live run lasts at least so long. */
    bool continues;    /* The instances do not stop before the next run. */
    int repeats;       /* This counts how often the run has fed `unmatched`. */
    bool stopping;     /* A live run has its results. */
    struct verdict verdict;
};

static bool has_failed(const struct job *job)
{
    return job->verdict.failure[0] != '\0';
}

static void fail(struct job *job, const char *reason)
{
    if (!has_failed(job)) {
        (void)snprintf(job->verdict.failure, SCENARIO_TEXT_SIZE, "run %zu: %s", job->run + 1,
                       reason);
    }
}

/* ---- A process ---- */

static bool pause_start(void *self, int64_t ms)
{
    struct instance *instance = self;
    clock_sleep_ms(&instance->clock.clock, ms);
    return true;
}

/* Does what `topology run` does, and returns whether the process has to start again. */
static bool run_process(struct instance *instance)
{
    struct world *world = instance->world;
    struct job *job = world->options.context;
    struct job_process *process = &job->processes[instance->index];
    instance->broker = sim_broker_open(world->cluster, &world->options.settings);
    atomic_store(&process->stop, job->stopping);
    const struct shape_wait wait = {.program = process->program,
                                    .broker = instance->broker,
                                    .clock = &instance->clock.clock,
                                    .until_end = !job->live,
                                    .pause = pause_start,
                                    .self = instance};
    atomic_bool ended = false;
    const struct worker_options options = {.program = process->program,
                                           .broker = instance->broker,
                                           .threads = world_threads(instance),
                                           .stop = &process->stop,
                                           .ended = &ended,
                                           .interrupts_always = world->options.seed % 3 == 0,
                                           .until_end = !job->live,
                                           .close_windows = job->close_windows};
    struct prepared_topics prepared = {0};
    struct error error = {0};
    enum status status = shape_wait_and_prepare(&wait, &prepared, &error);
    if (status == STATUS_OK) {
        status = workers_run(instance, options, &prepared, &error);
    }
    prepare_finish(&prepared);
    if (status != STATUS_OK && status != STATUS_RETRY && error.code != ERROR_FENCED) {
        AUTO_FREE char *reason =
            memory_format("instance %s stopped: %s", instance->name, error.text);
        fail(job, reason);
    }
    return status != STATUS_OK;
}

/* ---- A run ---- */

static void feed_unmatched(void *subject, uint64_t run)
{
    struct job *job = subject;
    struct sim *sim = job->world->sim;
    if (job->run != run) {
        return;
    }
    job_case_feed(&job->test, job->world->cluster, job->unmatched, true, job->repeats++);
    if (job->live) {
        sim_at(sim, sim_now_us(sim) + FEED_US, feed_unmatched, job, run);
    }
}

static bool has_results(struct world *world)
{
    const struct job *job = world->options.context;
    AUTO_FREE char *difference = job_case_compare(&job->test, world->cluster, job->run);
    return difference == NULL || has_failed(job);
}

static bool has_ended(struct world *world)
{
    bool ended = sim_cluster_settled(world->cluster);
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        ended = ended && world->instances[i].stopped;
    }
    return ended || has_failed(world->options.context);
}

/* Progress is owed only without faults, so they end if the condition takes long. */
static bool wait_until(struct world *world, bool (*condition)(struct world *world))
{
    if (!world_run(world, FAULTS_MS, condition)) {
        world_heal(world);
    }
    return world_run(world, PATIENCE_MS, condition);
}

static void start_run(struct job *job)
{
    struct world *world = job->world;
    json_t *input = NULL;
    json_t *results = NULL;
    int live = 0;
    int continues = 0;
    bool is_running = job->continues;
    int close_windows = 0;
    job->unmatched = NULL;
    job->least_seconds = 0;
    ensure(json_unpack(json_array_get(job->test.runs, job->run),
                       "{s?o, s?o, s?b, s?b, s?b, s?i, s:o !}", "input", &input, "unmatched",
                       &job->unmatched, "live", &live, "continues", &continues, "close_windows",
                       &close_windows, "seconds", &job->least_seconds, "results", &results) == 0);
    job->live = live;
    job->continues = continues;
    job->repeats = 0;
    job->close_windows = close_windows;
    job->stopping = false;
    sim_note(world->sim, "==== %s, run %zu", job->test.name, job->run + 1);
    job_case_feed(&job->test, world->cluster, input, false, 0);
    feed_unmatched(job, job->run);
    if (job->run == 0) {
        world_start(world);
        return;
    }
    for (uint32_t i = 0; i < world->options.instance_count && !is_running; i++) {
        world_revive(&world->instances[i]);
    }
}

static void finish_run(struct job *job)
{
    struct world *world = job->world;
    if (job->live) {
        sim_wait_us(world->sim, job->least_seconds * INT64_C(1000000));
        if (!wait_until(world, has_results)) {
            AUTO_FREE char *difference = job_case_compare(&job->test, world->cluster, job->run);
            fail(job, difference);
        }
        if (job->continues) {
            return;
        }
        job->stopping = true;
        for (uint32_t i = 0; i < world->options.instance_count; i++) {
            atomic_store(&job->processes[i].stop, 1);
        }
    }
    if (!wait_until(world, has_ended)) {
        fail(job, "it never ends");
    }
    AUTO_FREE char *difference = job_case_compare(&job->test, world->cluster, job->run);
    if (difference != NULL) {
        fail(job, difference);
    }
}

/* ---- What the seed decides ---- */

static void load_program(struct job *job, const struct instance *instance, int workers,
                         bool dynamic)
{
    struct job_process *process = &job->processes[instance->index];
    json_t *broker = json_pack("{s:s, s:s, s:i, s:i, s:s}", "kind", "local", "directory", "none",
                               "session_timeout", SCENARIO_SESSION_MS, "transaction_timeout",
                               TRANSACTION_MS, "membership", dynamic ? "dynamic" : "static");
    json_auto_t *file =
        json_pack("{s:s, s:s, s:i, s:o, s:{s:s}, s:[s]}", "application", "app", "instance",
                  instance->name, "workers", workers, "broker", broker, "state", "directory",
                  job->world->options.directory, "operator_directories", JOB_OPERATORS_DIRECTORY);
    ensure(json_object_update(file, job->test.topology) == 0);
    AUTO_FREE char *text = json_dumps(file, 0);
    struct error error;
    if (config_parse(text, strlen(text), job->test.name, NULL, &process->config, &error) !=
            STATUS_OK ||
        program_load(process->config, &process->program, &error) != STATUS_OK) {
        (void)fprintf(stderr, "%s\n", error.text);
        abort();
    }
}

static void take_log(void *opaque, const char *line)
{
    struct job *job = opaque;
    /* That limit would hide a sorter that is stuck. */
    if (strstr(line, "has waited a minute") != NULL) {
        fail(job, "a sorter has reached the limit of its wait");
    }
    sim_note(job->world->sim, "  log: %s", line + strcspn(line, " "));
}

static void set_up(struct job *job, uint64_t seed, const char *directory, bool verbose)
{
    job_case_init(&job->test, seed / JOB_SEED_STEP);
    struct random random;
    random_init(&random, seed);
    uint32_t instance_count = 1 + (uint32_t)random_below(&random, 2);
    int workers = 1 + (int)random_below(&random, WORKERS_LIMIT);
    int partition_count = job->test.partition_count > 0 ? job->test.partition_count
                                                        : 1 + (int)random_below(&random, 4);
    bool dynamic = random_below(&random, 2) == 0;
    int64_t longest_pause_ms = random_below(&random, 2) == 0 ? 1500 : 6000;
    const struct world_options options = {
        .seed = seed,
        .instance_count = instance_count,
        .faults = {.slow = 50, .broken = 50, .late_ms = 2000, .marker_ms = 300, .scan_ms = 500},
        .instance_faults = {.points = 300 + random_below(&random, 3000),
                            .crash = 2,
                            .pause = 2,
                            .pause_ms = longest_pause_ms,
                            .restart_ms = 4000,
                            .aim = "begin",
                            .aim_chance = 1000},
        .settings = {.session_timeout_ms = SCENARIO_SESSION_MS,
                     .transaction_timeout_ms = TRANSACTION_MS,
                     .callback_timeout_ms = SCENARIO_CALLBACK_MS},
        .directory = directory,
        .body = run_process,
        .context = job,
        .verbose = verbose};
    job->world = world_create(&options);
    log_set_sink(take_log, job);
    sim_store_attach(job->world->sim, &(struct sim_disk_faults){.slow = 10});
    /* Each fault restarts the wait of `idle_advance`, and so could hide a clock that runs early. */
    if (random_below(&random, 3) == 0 || !job->test.allows_faults) {
        world_heal(job->world);
    }
    job_case_create_topics(&job->test, job->world->cluster, partition_count);
    for (uint32_t i = 0; i < instance_count; i++) {
        load_program(job, &job->world->instances[i], workers, dynamic);
    }
    (void)snprintf(job->verdict.setup, sizeof job->verdict.setup,
                   "job %s, %u instances (%s) of %d workers, %d partitions", job->test.name,
                   instance_count, dynamic ? "dynamic" : "static", workers, partition_count);
}

static void tear_down(struct job *job)
{
    uint32_t instance_count = job->world->options.instance_count;
    log_set_sink(NULL, NULL);
    world_destroy(job->world);
    for (uint32_t i = 0; i < instance_count; i++) {
        program_destroy(job->processes[i].program);
        config_destroy(job->processes[i].config);
    }
    job_case_finish(&job->test);
    sim_store_attach(NULL, NULL);
    sim_store_reset();
}

void job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict)
{
    AUTO_FREE char *own_directory = memory_format("%s/job", directory);
    struct job job = {.verdict = {.seed = seed}};
    set_up(&job, seed, own_directory, verbose);
    for (; job.run < json_array_size(job.test.runs) && !has_failed(&job); job.run++) {
        start_run(&job);
        finish_run(&job);
    }
    if (has_failed(&job)) {
        *verdict = job.verdict;
        verdict->statistics = *sim_cluster_statistics(job.world->cluster);
    }
    verdict->hash ^= sim_trace_hash(job.world->sim);
    verdict->virtual_ms += sim_now_us(job.world->sim) / 1000;
    verdict->crashes += job.world->crashes;
    verdict->pauses += job.world->pauses;
    tear_down(&job);
}
