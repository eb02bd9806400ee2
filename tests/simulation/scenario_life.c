/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The life of a process: all its workers and writers, until they are asked to stop or one fails;
 * and how its end is judged.
 */
#include "scenario.h"
#include "sim_handover.h"
#include "sim_placement.h"
#include "sim_registry.h"

#include "engine/recovery/follower.h"
#include "error_name.h"
#include "sim_lmdb.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    STOP_MS = 90000,   /* a dead instance first comes back */
    CALM_US = 70000000 /* longer than the minute in which six fencings end a run */
};

void scenario_fail(struct scenario *scenario, const char *format, ...)
{
    if (scenario->failure[0] == '\0') {
        va_list arguments;
        va_start(arguments, format);
        vsnprintf(scenario->failure, sizeof scenario->failure, format, arguments);
        va_end(arguments);
    }
}

/* One thread. */
struct life {
    struct instance *instance;
    struct worker_options worker;
    bool follows;                  /* it is the follower beside that worker */
    struct scenario_writer writer; /* or this */
    bool ended;
    enum status status;
    struct error error;
};

static void run_life(void *argument)
{
    struct life *life = argument;
    ensure(life->instance != NULL);
    struct scenario *scenario = life->instance->world->options.context;
    struct process *process = &scenario->processes[life->instance->index];
    if (life->writer.writer != NULL) {
        life->status = writer_run(life->writer.writer, &process->stop, &process->fed, &life->error);
        scenario_free_writer(&life->writer);
    } else {
        life->status = (life->follows ? follower_run : worker_run)(&life->worker, &life->error);
        recorder_destroy(life->worker.recorder);
    }
    if (life->status != STATUS_OK) {
        int running = 0; /* one fails, all stop */
        (void)atomic_compare_exchange_strong(&process->stop, &running, 1);
    }
    life->ended = true;
}

/* True: to be started again. */
static bool judge_end(struct scenario *scenario, struct instance *instance, const struct life *life)
{
    struct process *process = &scenario->processes[instance->index];
    if (process->probed) {
        process->status = life->status;
        process->error = life->error;
        process->finished = true;
        return false;
    }
    if (life->status == STATUS_OK && process->asked) {
        process->finished = true;
        return false;
    }
    if (life->status == STATUS_OK && process->interrupted) {
        return true;
    }
    if (life->status == STATUS_FATAL &&
        (life->error.code == ERROR_FENCED || life->error.code == ERROR_TIMED_OUT)) {
        struct world *world = scenario->world;
        sim_note(world->sim, "fenced too often: %s", life->error.text);
        process->fencings++;
        if (world->healed && sim_now_us(world->sim) - world->healed_us > CALM_US) {
            scenario_fail(scenario, "instance %s gave up although all has been well for long: %s",
                          instance->name, life->error.text);
        }
        return true;
    }
    if (life->status == STATUS_FATAL && life->error.code == ERROR_DISK_FULL) {
        sim_note(scenario->world->sim, "exit 1: %s", life->error.text);
        marks_note(&scenario->marks, life->error.text);
        return true; /* somebody makes room and starts it again */
    }
    scenario_fail(scenario, "instance %s stopped: %s (%s, status %d, %s:%d)", instance->name,
                  life->status == STATUS_OK ? "nobody asked it to" : life->error.text,
                  error_code_name(life->error.code), (int)life->status,
                  life->error.file == NULL ? "?" : life->error.file, life->error.line);
    return false;
}

void scenario_interrupt(struct instance *instance)
{
    struct scenario *scenario = instance->world->options.context;
    struct process *process = &scenario->processes[instance->index];
    process->interrupted = true;
    atomic_store(&process->stop, sim_chance(instance->world->sim, 2000) ? 2 : 1);
}

void scenario_died(struct instance *instance)
{
    char part[16];
    snprintf(part, sizeof part, "/%s/", instance->name);
    sim_lmdb_crash(part);
    scenario_judge_copies(instance);
}

/* As prepare.c finds it out. */
static bool has_begun(const struct scenario *scenario)
{
    for (uint32_t i = 0; i < scenario->graph->topic_count; i++) {
        for (int32_t p = 0; p < scenario->facts[i].partition_count; p++) {
            if (sim_group_offset(scenario->world->cluster, "app", scenario->graph->topics[i].name,
                                 p) != BROKER_NO_OFFSET) {
                return true;
            }
        }
    }
    return false;
}

static struct worker_options make_options(struct instance *instance, atomic_bool *ended)
{
    struct scenario *scenario = instance->world->options.context;
    struct process *process = &scenario->processes[instance->index];
    return (struct worker_options){
        .program = &process->program,
        .broker = instance->broker,
        .clock = &instance->clock.clock,
        .threads = scenario->seed % 7 == 0 ? NULL : world_threads(instance),
        .seed = scenario->seed * 1000 + instance->index * 100 + instance->starts,
        .until_end = process->until_end,
        .close_windows = process->until_end && scenario->closes,
        .continue_from = process->continue_from,
        .stop = &process->stop,
        .ended = ended,
        .topics = scenario->facts,
        .begun = has_begun(scenario),
        .restore_batch = scenario->restore_batch,
        .registry_transport = sim_registry_transport(),
        .sort_lead_size = scenario->seed / 10 % 2 == 0 ? 4096 : 0,
        .summarize_watermarks = scenario->seed % 3 == 0,
        .interrupts_always = scenario->seed % 7 < 2,
        .store_open = scenario->lmdb ? sim_lmdb_open : sim_store_open};
}

/* The workers come first, and then their followers. The caller runs the first. Returns how many
   there are. */
static uint32_t make_workers(struct instance *instance, struct life *lives, atomic_bool *ended)
{
    const struct scenario *scenario = instance->world->options.context;
    struct worker_options options = make_options(instance, ended);
    scenario_interrupt_restores(instance);
    sim_placement_set_policy(&options, scenario->seed);
    sim_handover_set_options(&options, scenario->seed);
    scenario_start_standby(instance, &options);
    uint32_t count = options.standby == NULL ? scenario->workers : 2 * scenario->workers;
    for (uint32_t i = count; i-- > 0;) {
        lives[i] = (struct life){instance, options, .follows = i >= scenario->workers};
        lives[i].worker.recorder = recorder_create(options.program->graph, GRAPH_NONE);
        lives[i].worker.seed += i * 7919;
        lives[i].worker.index = i % scenario->workers;
        if (i > 0) {
            world_spawn(instance, run_life, &lives[i]);
        }
    }
    return count;
}

/* As the runtime tells the writers that nobody feeds them any more. */
static bool all_ended(const struct life *lives, uint32_t count)
{
    uint32_t ended = 0;
    while (ended < count && lives[ended].ended) {
        ended++;
    }
    return ended == count;
}

bool scenario_body(struct instance *instance)
{
    struct world *world = instance->world;
    struct scenario *scenario = world->options.context;
    struct process *process = &scenario->processes[instance->index];
    struct life lives[WORLD_FIBER_LIMIT] = {0};
    struct scenario_writer writers[WORLD_FIBER_LIMIT];
    instance->broker = sim_broker_open(world->cluster, &world->options.settings);
    atomic_store(&process->stop, process->asked ? 1 : 0);
    atomic_store(&process->fed, false);
    process->interrupted = false;
    atomic_bool ended = false;
    uint32_t count = make_workers(instance, lives, &ended);
    uint32_t writer_count = scenario_make_writers(instance, writers, WORLD_FIBER_LIMIT - count);
    for (uint32_t i = 0; i < writer_count; i++, count++) {
        lives[count].instance = instance;
        lives[count].writer = writers[i];
        world_spawn(instance, run_life, &lives[count]);
    }
    run_life(&lives[0]);
    while (!world_alone(instance)) {
        atomic_store(&process->fed, process->until_end && all_ended(lives, scenario->workers));
        sim_wait_us(world->sim, 1000);
    }
    scenario_end_standby(&lives[0].worker);
    uint32_t first = 0; /* that failed, as in the runtime */
    while (first + 1 < count && lives[first].status == STATUS_OK) {
        first++;
    }
    return judge_end(scenario, instance, &lives[first]);
}

/* ---- Starting and stopping ---- */

void scenario_start(struct scenario *scenario, uint32_t index)
{
    struct process *process = &scenario->processes[index];
    process->asked = false;
    process->finished = false;
    world_revive(&scenario->world->instances[index]);
}

bool scenario_all_stopped(struct world *world)
{
    struct scenario *scenario = world->options.context;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        if (!scenario->processes[i].finished) {
            return scenario->failure[0] != '\0';
        }
    }
    return true;
}

void scenario_stop(struct scenario *scenario)
{
    struct world *world = scenario->world;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        scenario->processes[i].asked = true;
        atomic_store(&scenario->processes[i].stop, 1);
    }
    if (!world_run(world, STOP_MS, scenario_all_stopped)) {
        scenario_fail(scenario, "an instance does not stop");
    }
}

bool scenario_probe(struct scenario *scenario, const bool *chosen, int64_t limit_ms)
{
    uint32_t count = scenario->world->options.instance_count;
    for (uint32_t i = 0; i < count; i++) {
        scenario->processes[i].probed = chosen[i];
        if (chosen[i]) {
            scenario_start(scenario, i);
        }
    }
    bool ended = world_run(scenario->world, limit_ms, scenario_all_stopped);
    for (uint32_t i = 0; i < count; i++) {
        scenario->processes[i].probed = false;
    }
    if (!ended) {
        scenario_stop(scenario);
    }
    return ended;
}
