/* SPDX-License-Identifier: Apache-2.0 */
#include "job_world.h"

#include "base/log.h"
#include "engine/change/shape_wait.h"
#include "engine/offset_metadata.h"
#include "engine/pause.h"
#include "sim_placement.h"
#include "topology/patterns.h"
#include "workers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FAULTS_MS = 60000, PATIENCE_MS = 120000, TRANSACTION_MS = 5000 };

bool job_world_has_failed(const struct job_world *job)
{
    return job->verdict.failure[0] != '\0';
}

void job_world_fail(struct job_world *job, const char *reason)
{
    if (!job_world_has_failed(job)) {
        (void)snprintf(job->verdict.failure, SCENARIO_TEXT_SIZE, "%s", reason);
    }
}

/* ---- A process ---- */

static bool pause_start(void *self, int64_t ms)
{
    struct instance *instance = self;
    clock_sleep_ms(&instance->clock.clock, ms);
    return true;
}

/* An instance that ran before an import may find its mark, or topics that have changed. One that
   was paused before its first record had nothing to fence, and finds the new changelog. */
static bool is_about_import(const struct error *error)
{
    return error->code == ERROR_NO_TOPIC ||
           strstr(error->text, "an import was interrupted") != NULL ||
           strstr(error->text, "an import has replaced") != NULL ||
           strstr(error->text, "If an import") != NULL ||
           strstr(error->text, "was recreated while") != NULL ||
           strstr(error->text, " are needed: ") != NULL;
}

/* An import deletes topics and their offsets. A task that a zombie opens just then finds no mark of
   its own, and stops because its state has neither. */
static bool is_during_import(struct world *world, const struct error *error)
{
    struct offset_metadata metadata;
    metadata_read(&metadata, sim_group_metadata(world->cluster, "app", "in", 0), "app");
    return metadata.importing && strstr(error->text, "are gone (were topics deleted?)") != NULL;
}

/* A table that a new job loads first keeps its end, since the results depend on that. */
static void lower_ends(const struct job_world *job, const struct graph *graph,
                       const struct prepared_topics *prepared)
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        int64_t *ends = (int64_t *)(uintptr_t)prepared->items[t].ends;
        bool is_loaded = false;
        for (uint32_t table = 0; ends != NULL && !job->has_run && table < graph->topic_count;
             table++) {
            is_loaded |= graph->topics[table].first &&
                         graph_reaches(graph, graph->topics[t].node, graph->topics[table].node,
                                       GRAPH_ANYWHERE);
        }
        for (int32_t p = 0; ends != NULL && !is_loaded && p < prepared->items[t].partition_count;
             p++) {
            ends[p] = ends[p] * (4 - job->later_quarters) / 4;
        }
    }
}

static void watch_pauses(void *argument)
{
    const struct worker_options *options = argument;
    for (; atomic_load(options->stop) == 0; clock_sleep_ms(options->clock, 100)) {
        pause_watch_step(options->pause);
    }
}

/* Does what `topology run` does, and returns whether the process has to start again. */
static bool run_process(struct instance *instance)
{
    struct world *world = instance->world;
    struct job_world *job = world->options.context;
    struct job_process *process = &job->processes[instance->index];
    instance->broker = sim_broker_open(world->cluster, &world->options.settings);
    if (process->view != VIEW_TRUE) {
        sim_broker_set_view(instance->broker, process->view);
    }
    atomic_store(&process->stop, job->stopping);
    const struct shape_wait wait = {.program = process->program,
                                    .broker = instance->broker,
                                    .clock = &instance->clock.clock,
                                    .until_end = job->until_end,
                                    .pause = pause_start,
                                    .self = instance};
    atomic_bool ended = false;
    struct worker_options options = {.program = process->program,
                                     .broker = instance->broker,
                                     .threads = world_threads(instance),
                                     .stop = &process->stop,
                                     .ended = &ended,
                                     .revise_table =
                                         job->places_at_random ? sim_placement_shuffle : NULL,
                                     .interrupts_always = world->options.seed % 3 == 0,
                                     .until_end = job->until_end,
                                     .close_windows = job->close_windows};
    struct prepared_topics prepared = {0};
    struct error error = {0};
    enum status status = shape_wait_and_prepare(&wait, &prepared, &error);
    if (status == STATUS_OK) {
        lower_ends(job, options.program->graph, &prepared);
        if (job->watches_pauses) {
            options.pause =
                pause_watch_create(process->program->graph, instance->broker, wait.clock);
            options.clock = wait.clock;
            world_spawn(instance, watch_pauses, &options);
        }
        process->shape_version = prepared.compatibility.version;
        status = workers_run(instance, options, &prepared, &error);
        pause_watch_destroy(options.pause);
    }
    prepare_finish(&prepared);
    if (status != STATUS_OK && job->ends_at_import &&
        (is_about_import(&error) || is_during_import(world, &error))) {
        sim_note(world->sim, "%s refuses to run: %s", instance->name, error.text);
        return false;
    }
    if (status != STATUS_OK && status != STATUS_RETRY && error.code != ERROR_FENCED) {
        AUTO_FREE char *reason =
            memory_format("instance %s stopped: %s", instance->name, error.text);
        job_world_fail(job, reason);
    }
    return status != STATUS_OK || (atomic_load(&process->stop) != 0 && !job->stopping);
}

/* ---- Waiting and stopping ---- */

bool job_world_wait(struct job_world *job, bool (*condition)(struct world *world))
{
    if (!world_run(job->world, FAULTS_MS, condition)) {
        world_heal(job->world);
    }
    return world_run(job->world, PATIENCE_MS, condition);
}

void job_world_interrupt(struct instance *instance)
{
    struct job_world *job = instance->world->options.context;
    atomic_store(&job->processes[instance->index].stop, 1);
}

void job_world_stop(struct job_world *job)
{
    job->stopping = true;
    for (uint32_t i = 0; i < job->world->options.instance_count; i++) {
        job_world_interrupt(&job->world->instances[i]);
    }
}

static bool has_ended(struct world *world)
{
    bool ended = sim_cluster_settled(world->cluster);
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        ended = ended && world->instances[i].stopped;
    }
    return ended || job_world_has_failed(world->options.context);
}

void job_world_await_end(struct job_world *job)
{
    if (!job_world_wait(job, has_ended)) {
        job_world_fail(job, "it never ends");
    }
}

/* ---- The world ---- */

static int transaction_ms(const struct job_world_options *options)
{
    return options->transaction_timeout_ms > 0 ? options->transaction_timeout_ms : TRANSACTION_MS;
}

static void load_program(struct job_world *job, const struct instance *instance,
                         const struct job_world_options *options)
{
    struct job_process *process = &job->processes[instance->index];
    json_t *broker = json_pack(
        "{s:s, s:s, s:i, s:i, s:s, s:s}", "kind", "local", "directory", "none", "session_timeout",
        SCENARIO_SESSION_MS, "transaction_timeout", transaction_ms(options), "membership",
        options->dynamic ? "dynamic" : "static", "assignment",
        options->assignment != NULL ? options->assignment
                                    : sim_placement_key(job->world->options.seed));
    json_auto_t *file =
        json_pack("{s:s, s:s, s:i, s:o, s:{s:s}, s:[s, s]}", "application", "app", "instance",
                  instance->name, "workers", options->workers, "broker", broker, "state",
                  "directory", job->world->options.directory, "operator_directories",
                  JOB_OPERATORS_DIRECTORY, JOB_PLUGINS_DIRECTORY);
    ensure(json_object_update(file, options->topology) == 0);
    AUTO_FREE char *text = json_dumps(file, 0);
    struct error error;
    if (config_parse(text, strlen(text), options->name, NULL, &process->config, &error) !=
            STATUS_OK ||
        patterns_expand(process->config, options->topics, options->topic_count, &error) !=
            STATUS_OK ||
        program_load(process->config, &process->program, &error) != STATUS_OK) {
        (void)fprintf(stderr, "%s\n", error.text);
        abort();
    }
}

void job_world_reload(struct job_world *job, uint32_t index,
                      const struct job_world_options *options)
{
    ensure(job->world->instances[index].fiber_count == 0);
    program_destroy(job->processes[index].program);
    config_destroy(job->processes[index].config);
    load_program(job, &job->world->instances[index], options);
}

static void take_log(void *opaque, const char *line)
{
    struct job_world *job = opaque;
    /* That limit would hide a sorter that is stuck. */
    if (strstr(line, "has waited a minute") != NULL) {
        job_world_fail(job, "a sorter has reached the limit of its wait");
    }
    if (strstr(line, "component=group") != NULL) {
        marks_note(&job->verdict.marks, line);
    }
    if (job->read_log != NULL) {
        job->read_log(job->owner, line);
    }
    sim_note(job->world->sim, "  log: %s", line + strcspn(line, " "));
}

void job_world_init(struct job_world *job, const struct job_world_options *options)
{
    const struct world_options world = {
        .seed = options->seed,
        .instance_count = options->instance_count,
        .faults = {.slow = 50, .broken = 50, .late_ms = 2000, .marker_ms = 300, .scan_ms = 500},
        .instance_faults = options->faults,
        .settings = {.session_timeout_ms = SCENARIO_SESSION_MS,
                     .transaction_timeout_ms = transaction_ms(options),
                     .callback_timeout_ms = SCENARIO_CALLBACK_MS},
        .directory = options->directory,
        .body = run_process,
        .stop = job_world_interrupt,
        .context = job,
        .verbose = options->verbose};
    job->world = world_create(&world);
    if (options->assignment != NULL || sim_placement_is_sticky(options->seed)) {
        sim_placement_attach(job->world->cluster);
    }
    log_set_sink(take_log, job);
    sim_store_attach(job->world->sim, &(struct sim_disk_faults){.slow = 10});
    for (uint32_t i = 0; i < options->instance_count; i++) {
        load_program(job, &job->world->instances[i], options);
    }
    job->verdict.seed = options->seed;
    (void)snprintf(job->verdict.setup, sizeof job->verdict.setup,
                   "job %s, %u instances (%s) of %d workers", options->name,
                   options->instance_count, options->dynamic ? "dynamic" : "static",
                   options->workers);
}

void job_world_finish(struct job_world *job, struct verdict *verdict)
{
    if (job_world_has_failed(job)) {
        *verdict = job->verdict;
        verdict->statistics = *sim_cluster_statistics(job->world->cluster);
    } else {
        marks_add(&verdict->marks, &(struct marks){0}, &job->verdict.marks);
    }
    verdict->hash ^= sim_trace_hash(job->world->sim);
    verdict->virtual_ms += sim_now_us(job->world->sim) / 1000;
    verdict->crashes += job->world->crashes;
    verdict->pauses += job->world->pauses;
    verdict->stops += job->world->stops;
    uint32_t instance_count = job->world->options.instance_count;
    log_set_sink(NULL, NULL);
    world_destroy(job->world);
    for (uint32_t i = 0; i < instance_count; i++) {
        program_destroy(job->processes[i].program);
        config_destroy(job->processes[i].config);
    }
    sim_store_attach(NULL, NULL);
    sim_store_reset();
}
