/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Standby in the simulator: in half of the seeds the instances keep copies. The oracle judges these
 * like all stores (I2). This file adds what no result shows: an instance joins only with warm
 * copies, and a follower leaves a kept store alone.
 */
#include "judge.h"
#include "sim_placement.h"

#include "engine/recovery/standby.h"
#include "engine/stores/changelog.h"
#include "engine/stores/open_stores.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { STALLED_US = 60000000, TASK_LIMIT = 64 };

/* What is known of the present life of an instance. */
struct warm_up {
    struct instance *instance;
    struct standby *standby;
    struct open_stores *stores;
    int64_t began_us;
    int64_t
        needed[TASK_LIMIT]; /* by task: the offset after the last change that was visible then */
    bool excused; /* it has joined, was told that it is alone, or has lost a store meanwhile */
};

/* The broker's operations have no context, and a seed has a process of its own. */
static struct warm_up warm_ups[WORLD_INSTANCE_LIMIT];
static const struct broker_ops *plain;

bool standby_in(uint64_t seed, uint32_t instance)
{
    /* The other choices that depend on the seed alone take its remainders. */
    uint64_t mixed = seed * UINT64_C(0x9e3779b97f4a7c15) >> 61;
    return mixed >= 4 && (mixed != 7 || instance != 1);
}

const char *standby_value(const struct scenario *scenario, uint32_t instance)
{
    static const char *const values[] = {"\"all\"", "1", "1", "1", "2"};
    if (!standby_in(scenario->seed, instance)) {
        return "\"none\"";
    }
    bool takes_number = scenario->static_membership && sim_placement_is_sticky(scenario->seed);
    return values[takes_number ? scenario->seed / 7 % 5 : 0];
}

static struct scenario *scenario_of(const struct instance *instance)
{
    return instance->world->options.context;
}

static const struct graph_sub_topology *sub_of(const struct warm_up *self,
                                               const struct standby_task *task)
{
    return &scenario_of(self->instance)->graph->sub_topologies[task->sub_topology];
}

/* ---- No cold instance joins ---- */

static bool note_marker(void *context, const struct broker_record *record)
{
    if (marker_is_key(record->key)) {
        *(int64_t *)context = record->offset + 1;
    }
    return true;
}

static void find_checkpoint(void *context, struct bytes key, struct bytes value)
{
    struct store_position position;
    struct error error;
    if (bytes_equal(key, bytes_of("position")) &&
        position_decode(value, &position, &error) == STATUS_OK) {
        *(int64_t *)context = position.next;
    }
}

/* A copy that is at most 5 s old is newer than the start of its process, whatever pauses follow. */
static void judge_join(const struct warm_up *self)
{
    struct scenario *scenario = scenario_of(self->instance);
    size_t count = 0;
    const struct standby_task *tasks = standby_tasks(self->standby, &count);
    for (size_t i = 0; i < count; i++) {
        AUTO_FREE char *directory =
            memory_format("%s/app/%s/%s-%" PRId32, scenario->directory, self->instance->name,
                          sub_of(self, &tasks[i])->name, tasks[i].partition);
        int64_t checkpoint = 0;
        bool sound = sim_store_read(directory, "", find_checkpoint, &checkpoint);
        bool kept = atomic_load(&tasks[i].kept_from_us) != COPY_NOT_KEPT;
        if (kept && sound && checkpoint < self->needed[i]) {
            scenario_fail(scenario,
                          "a cold instance joins: %s is at offset %" PRId64 ", and %" PRId64
                          " was committed before it started",
                          directory, checkpoint, self->needed[i]);
        }
    }
}

static struct warm_up *warm_up_of(const struct broker *broker)
{
    struct warm_up *self = warm_ups;
    while (self->instance == NULL || self->instance->broker != broker) {
        self++;
    }
    return self;
}

static enum status open_consumer(struct broker *broker, const struct consumer_options *options,
                                 struct consumer **consumer, struct error *error)
{
    struct warm_up *self = warm_up_of(broker);
    if (options->group != NULL && strcmp(options->group, "app") == 0) {
        if (!self->excused &&
            sim_now_us(self->instance->world->sim) - self->began_us < STALLED_US) {
            judge_join(self);
        }
        self->excused = true;
    }
    return plain->consumer_open(broker, options, consumer, error);
}

static enum status list_members(struct broker *broker, const char *group, struct arena *arena,
                                const struct broker_member **members, size_t *count,
                                struct error *error)
{
    struct warm_up *self = warm_up_of(broker);
    TRY(plain->group(broker, group, arena, members, count, error));
    size_t own = 0;
    for (size_t i = 0; i < *count; i++) {
        own += (*members)[i].instance[0] == self->instance->name[0];
    }
    self->excused = self->excused || own == *count;
    return STATUS_OK;
}

static void watch_join(struct warm_up *self)
{
    static struct broker_ops watched;
    struct broker *broker = self->instance->broker;
    plain = broker->ops;
    watched = *plain;
    watched.consumer_open = open_consumer;
    watched.group = list_members;
    broker->ops = &watched;

    size_t count = 0;
    const struct standby_task *tasks = standby_tasks(self->standby, &count);
    ensure(count <= TASK_LIMIT);
    for (size_t i = 0; i < count; i++) {
        sim_read(self->instance->world->cluster, sub_of(self, &tasks[i])->changelog,
                 tasks[i].partition, 0, note_marker, &self->needed[i]);
    }
}

/* ---- No follower replaces a kept store ---- */

/* Followers are spawned after the sampler, and before all other threads. */
static bool is_follower(const struct instance *instance, uint32_t fiber)
{
    return fiber >= 2 && fiber < 2 + scenario_of(instance)->workers;
}

static void watch_fiber(struct warm_up *self, uint32_t fiber, const char *line)
{
    struct scenario *scenario = scenario_of(self->instance);
    const char *task = strstr(line, " task=");
    self->excused =
        self->excused || strstr(line, " aside") != NULL || strstr(line, "no copy is kept") != NULL;
    if (task == NULL || !is_follower(self->instance, fiber) ||
        strstr(line, "the store is kept aside") == NULL) {
        return;
    }
    task += strlen(" task=");
    AUTO_FREE char *kept = memory_format("%s/app/%s/%.*s.kept", scenario->directory,
                                         self->instance->name, (int)strcspn(task, " \n"), task);
    if (access(kept, F_OK) == 0) {
        scenario_fail(scenario, "a follower replaces %s", kept);
    }
}

void scenario_watch_standby(struct scenario *scenario, const char *line)
{
    const struct sim_fiber *current = sim_current(scenario->world->sim);
    for (struct warm_up *self = warm_ups; self < warm_ups + WORLD_INSTANCE_LIMIT; self++) {
        for (uint32_t f = 0; self->standby != NULL && f < self->instance->fiber_count; f++) {
            if (self->instance->fibers[f] == current) {
                watch_fiber(self, f, line);
            }
        }
    }
}

/* A store seldom diverges twice before its task runs here again. So where tombstones vanish, a
   process may find a kept store beside each of its own. These are empty. */
static void plant_kept_stores(const struct warm_up *self)
{
    const struct scenario *scenario = scenario_of(self->instance);
    if (scenario->tombstone_ms == 0 || !sim_chance(scenario->world->sim, 3000)) {
        return;
    }
    for (int32_t p = 0; p < scenario->partitions; p++) {
        AUTO_FREE char *kept = memory_format("%s/app/%s/in-%" PRId32 ".kept", scenario->directory,
                                             self->instance->name, p);
        struct error error;
        ensure(directory_make(kept, &error) == STATUS_OK);
    }
}

/* ---- A life ---- */

/* A replay mends a copy that was committed between two markers, so the end of the run is too late
   to see that. */
void scenario_judge_copies(struct instance *instance)
{
    struct scenario *scenario = scenario_of(instance);
    if (warm_ups[instance->index].standby != NULL && !instance->world->healed) {
        judge_stores_left(scenario, instance->name);
    }
}

static void sample_ages(void *argument)
{
    struct warm_up *self = argument;
    struct process *process = &scenario_of(self->instance)->processes[self->instance->index];
    struct error error;
    (void)open_stores_run(self->stores, &process->stop, &process->fed, &error);
}

void scenario_start_standby(struct instance *instance, struct worker_options *options)
{
    const struct scenario *scenario = scenario_of(instance);
    struct warm_up *self = &warm_ups[instance->index];
    *self = (struct warm_up){0};
    if (!options->program->config->state.standby || options->until_end) {
        return;
    }
    options->stores = open_stores_create(options->program, options->clock);
    open_stores_start(options->stores, options->broker, options->topics);
    options->standby = standby_create(options->program->graph, options->stores);
    *self = (struct warm_up){.instance = instance,
                             .standby = options->standby,
                             .stores = options->stores,
                             .began_us = sim_now_us(instance->world->sim),
                             .excused = scenario->lmdb /* it cannot be read while it is open */};
    watch_join(self);
    plant_kept_stores(self);
    world_spawn(instance, sample_ages, self);
}

void scenario_end_standby(const struct worker_options *options)
{
    standby_destroy(options->standby);
    open_stores_destroy(options->stores);
}
