/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An instance with an empty disk starts beside one that runs, and some of its builds go badly or
 * are interrupted. The waits last minutes, so these cases use virtual time.
 */
#include "sim_store.h"
#include "world.h"

#include "base/log.h"
#include "engine/change/shape_wait.h"
#include "engine/recovery/follower.h"
#include "engine/recovery/standby.h"
#include "engine/stores/open_stores.h"
#include "engine/worker.h"

#include <criterion/criterion.h>
#include <ftw.h>
#include <leat/operator.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Each changelog is too long to be read without a turn (SHORT_RESTORE in inputs.c). */
enum { INSTANCES = 3, PARTITIONS = 4, KEYS = 300, SLOTS = 16, PATIENCE_MS = 600000 };

/* How a changelog comes to instance b. */
struct supply {
    bool stalled;
    int64_t record_us; /* Each record takes so long. */
    int64_t fails_at;  /* The reader fails once after so many records, unless it is 0. */
    int64_t end_us;    /* The first end takes so long. */
    int64_t records;
    bool ended;
};

/* The broker's operations have no context, and a case has a process of its own. */
static struct {
    struct world *world;
    char *directory;
    struct config *configs[INSTANCES];
    struct program *programs[INSTANCES];
    atomic_int stop;
    const struct broker_ops *broker;
    const struct consumer_ops *consumer;
    int32_t partition_of[SLOTS];
    struct supply supplies[PARTITIONS];
    bool joined_cold;
    int64_t release_us; /* b stands still for so long after its next revocation. */
} run;

/* ---- The reader of b: its follower's, or without standby its worker's ---- */

static enum status assign(struct consumer *consumer, const struct consumer_assignment *list,
                          size_t count, struct error *error)
{
    for (size_t i = 0; i < count; i++) {
        ensure(list[i].slot < SLOTS);
        run.partition_of[list[i].slot] = list[i].partition;
    }
    return run.consumer->assign(consumer, list, count, error);
}

static enum status poll_restore(struct consumer *consumer, uint32_t slot, int64_t timeout_ms,
                                struct consumer_event *event, struct error *error)
{
    struct supply *supply = &run.supplies[run.partition_of[slot]];
    if (supply->stalled) {
        *event = (struct consumer_event){.kind = CONSUMER_NOTHING};
        return STATUS_OK;
    }
    if (supply->fails_at > 0 && supply->records == supply->fails_at) {
        supply->fails_at = 0;
        return error_set(error, STATUS_FATAL, ERROR_TIMED_OUT, "the reader has failed");
    }
    TRY(run.consumer->poll_restore(consumer, slot, timeout_ms, event, error));
    if (event->kind == CONSUMER_RECORD) {
        supply->records += 1;
        sim_wait_us(run.world->sim, supply->record_us);
    } else if (event->kind == CONSUMER_END && !supply->ended) {
        supply->ended = true;
        sim_wait_us(run.world->sim, supply->end_us);
    }
    return STATUS_OK;
}

static enum status unassign(struct consumer *consumer, struct error *error)
{
    TRY(run.consumer->unassign(consumer, error));
    if (run.release_us > 0) {
        int64_t pause_us = run.release_us;
        run.release_us = 0;
        world_pause(&run.world->instances[1], pause_us);
    }
    return STATUS_OK;
}

static enum status open_consumer(struct broker *broker, const struct consumer_options *options,
                                 struct consumer **consumer, struct error *error)
{
    static struct consumer_ops supplied;
    TRY(run.broker->consumer_open(broker, options, consumer, error));
    if ((options->group == NULL) == (run.configs[1]->state.standby > 0)) {
        run.consumer = (*consumer)->ops;
        supplied = *run.consumer;
        supplied.assign = assign;
        supplied.unassign = unassign;
        supplied.poll_restore = poll_restore;
        (*consumer)->ops = &supplied;
    }
    return STATUS_OK;
}

static void supply_readers(struct broker *broker)
{
    static struct broker_ops supplied;
    run.broker = broker->ops;
    supplied = *run.broker;
    supplied.consumer_open = open_consumer;
    broker->ops = &supplied;
}

/* ---- The instances: a runs from the beginning, b comes later, and c causes rebalances ---- */

static void sample(void *stores)
{
    atomic_bool fed = false;
    struct error error;
    (void)open_stores_run(stores, &run.stop, &fed, &error);
}

static void follow(void *argument)
{
    struct worker_options options = *(struct worker_options *)argument;
    struct error error = {0};
    options.recorder = recorder_create(options.program->graph, GRAPH_NONE);
    cr_expect_eq(follower_run(&options, &error), STATUS_OK, "%s", error.text);
    recorder_destroy(options.recorder);
}

static bool pause_start(void *clock, int64_t ms)
{
    clock_sleep_ms(clock, ms);
    return atomic_load(&run.stop) == 0;
}

static bool live(struct instance *instance)
{
    const struct program *program = run.programs[instance->index];
    struct clock *clock = &instance->clock.clock;
    instance->broker = sim_broker_open(run.world->cluster, &run.world->options.settings);
    const struct shape_wait wait = {.program = program,
                                    .broker = instance->broker,
                                    .clock = clock,
                                    .pause = pause_start,
                                    .self = clock};
    struct prepared_topics prepared = {0};
    struct error error = {0};
    ensure(shape_wait_and_prepare(&wait, &prepared, &error) == STATUS_OK);
    struct worker_options options = {.program = program,
                                     .broker = instance->broker,
                                     .recorder = recorder_create(program->graph, GRAPH_NONE),
                                     .clock = clock,
                                     .seed = instance->index,
                                     .stop = &run.stop,
                                     .topics = prepared.items,
                                     .begun = prepared.begun,
                                     .store_open = sim_store_open};
    if (instance->index == 1) {
        supply_readers(instance->broker);
    }
    if (program->config->state.standby) {
        options.stores = open_stores_create(program, clock);
        open_stores_start(options.stores, options.broker, options.topics);
        options.standby = standby_create(program->graph, options.stores);
        world_spawn(instance, sample, options.stores);
        world_spawn(instance, follow, &options);
    }
    cr_expect_eq(worker_run(&options, &error), STATUS_OK, "%s", error.text);
    while (!world_alone(instance)) {
        sim_wait_us(run.world->sim, 1000);
    }
    standby_destroy(options.standby);
    open_stores_destroy(options.stores);
    recorder_destroy(options.recorder);
    prepare_finish(&prepared);
    return false;
}

static leat_status keep_init(leat_context *context, void **self)
{
    leat_store *store = NULL;
    leat_status status = leat_store_open(context, "values", &store);
    *self = store;
    return status;
}

static leat_status keep_process(void *self, leat_context *context, const leat_record *record)
{
    leat_status status = leat_put(self, record->key, record->value);
    return status == LEAT_OK ? leat_forward(context, 0, record) : status;
}

static void start(uint32_t index, const char *standby)
{
    static const leat_store_spec stores[] = {{"values", "the last value of each key", 0}, {0}};
    static const leat_operator keep = {
        LEAT_OPERATOR_SIZES, .name = "keep",    .version = "1",         .summary = "keeps values",
        .stores = stores,    .init = keep_init, .process = keep_process};
    AUTO_FREE char *text = memory_format(
        "{\"application\": \"app\", \"instance\": \"%s\", \"workers\": 1, \"broker\": {\"kind\": "
        "\"local\", \"directory\": \"none\"}, \"state\": {\"directory\": \"%s\", \"standby\": "
        "\"%s\"}, \"sources\": {\"in\": {\"topic\": \"in\"}}, \"operators\": {\"keep\": {\"use\": "
        "\"keep\", \"from\": \"in\"}}, \"sinks\": {\"out\": {\"topic\": \"out\", \"from\": "
        "\"keep\"}}}",
        run.world->instances[index].name, run.directory, standby);
    struct error error;
    ensure(config_parse(text, strlen(text), "/standby.json", NULL, &run.configs[index], &error) ==
           STATUS_OK);
    ensure(program_adopt(run.configs[index], &keep, &run.programs[index], &error) == STATUS_OK);
    world_revive(&run.world->instances[index]);
}

/* ---- Steps ---- */

static void take_log(void *opaque, const char *line)
{
    (void)opaque;
    run.joined_cold = run.joined_cold || strstr(line, "the standby cannot keep up") != NULL;
}

static void feed(int32_t partition, int keys)
{
    for (int i = 0; i < keys; i++) {
        AUTO_FREE char *key = memory_format("%d-%d", (int)partition, i);
        (void)sim_append(run.world->cluster, "in", partition, bytes_of(key), bytes_of("x"),
                         sim_wall_ms(run.world->sim));
    }
}

static bool is_processed(struct world *world)
{
    bool all = true;
    for (int32_t p = 0; p < PARTITIONS; p++) {
        all = all && sim_group_offset(world->cluster, "app", "in", p) ==
                         sim_log_end(world->cluster, "in", p);
    }
    return all;
}

static bool has_joined_cold(struct world *world)
{
    (void)world;
    return run.joined_cold;
}

static bool has_rebalanced(struct world *world)
{
    return sim_cluster_statistics(world->cluster)->rebalances > 1;
}

static bool all_stopped(struct world *world)
{
    return world->instances[0].fiber_count == 0 && world->instances[1].fiber_count == 0 &&
           world->instances[2].fiber_count == 0;
}

/* The changelogs grow with the partition, so a follower reads them in that order. */
static void start_first(void)
{
    const char *parent = getenv("TMPDIR");
    run.directory = memory_format("%s/leat-standby-XXXXXX", parent == NULL ? "/tmp" : parent);
    ensure(mkdtemp(run.directory) != NULL);
    run.world = world_create(&(struct world_options){.seed = 1,
                                                     .instance_count = INSTANCES,
                                                     .settings = {.session_timeout_ms = 10000,
                                                                  .transaction_timeout_ms = 10000,
                                                                  .callback_timeout_ms = 60000},
                                                     .directory = run.directory,
                                                     .body = live});
    log_set_sink(take_log, NULL);
    sim_store_attach(run.world->sim, &(struct sim_disk_faults){0});
    sim_topic_make(run.world->cluster, "in", PARTITIONS, false);
    sim_topic_make(run.world->cluster, "out", 1, false);
    for (int32_t p = 0; p < PARTITIONS; p++) {
        feed(p, KEYS + 20 * p);
    }
    start(0, "none");
    cr_assert(world_run(run.world, PATIENCE_MS, is_processed));
}

static int remove_entry(const char *path, const struct stat *facts, int kind, struct FTW *place)
{
    (void)facts;
    (void)kind;
    (void)place;
    return remove(path);
}

static void stop_all(void)
{
    atomic_store(&run.stop, 2);
    ensure(world_run(run.world, PATIENCE_MS, all_stopped));
    log_set_sink(NULL, NULL);
    world_destroy(run.world);
    for (uint32_t i = 0; i < INSTANCES && run.configs[i] != NULL; i++) {
        program_destroy(run.programs[i]);
        config_destroy(run.configs[i]);
    }
    sim_store_attach(NULL, NULL);
    sim_store_reset();
    (void)nftw(run.directory, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
    free(run.directory);
}

TestSuite(sim_standby, .init = start_first, .fini = stop_all);

/* The builds of tasks 0 and 1 keep the follower's two turns, and b gets tasks 2 and 3. */
Test(sim_standby, a_worker_does_not_wait_for_a_build_that_has_not_begun)
{
    run.supplies[0].stalled = run.supplies[1].stalled = true;
    start(1, "all");
    cr_assert(world_run(run.world, PATIENCE_MS, has_joined_cold));
    cr_assert(world_run(run.world, PATIENCE_MS, has_rebalanced));
    feed(2, 1);
    feed(3, 1);
    cr_assert(world_run(run.world, PATIENCE_MS, is_processed), "the tasks of b do not run");
}

/* Each attempt takes several steps before it comes to the foreign record. */
Test(sim_standby, a_build_that_keeps_failing_ends_the_warm_up)
{
    run.supplies[0].record_us = 100;
    (void)sim_append(run.world->cluster, "app-in-changelog", 0, bytes_of("stranger"), bytes_of("1"),
                     sim_wall_ms(run.world->sim));
    start(1, "all");
    cr_assert(world_run(run.world, PATIENCE_MS, has_joined_cold), "b warms up for ever");
}

/* The second attempt needs more than a minute to come as far as the first. */
Test(sim_standby, a_long_build_is_awaited_after_one_error)
{
    run.supplies[0] = (struct supply){.record_us = 300000, .fails_at = KEYS - 10};
    start(1, "all");
    cr_assert(world_run(run.world, PATIENCE_MS, has_rebalanced));
    cr_assert_eq(run.supplies[0].fails_at, 0);
    cr_assert_not(run.joined_cold);
}

/* ---- A worker's restore across a rebalance. Task 2 is b's, with and without c. ---- */

static bool is_amid_build(struct world *world)
{
    (void)world;
    return run.supplies[2].records > KEYS / 2;
}

static bool has_read_all(struct world *world)
{
    (void)world;
    return run.supplies[2].ended;
}

static bool count_record(void *count, const struct broker_record *record)
{
    (void)record;
    *(int64_t *)count += 1;
    return true;
}

static int64_t changelog_records(void)
{
    int64_t count = 0;
    sim_read(run.world->cluster, "app-in-changelog", 2, 0, count_record, &count);
    return count;
}

Test(sim_standby, a_rebalance_does_not_restart_a_build)
{
    int64_t records = changelog_records();
    run.supplies[2].record_us = 100000;
    start(1, "none");
    cr_assert(world_run(run.world, PATIENCE_MS, is_amid_build));
    start(2, "none");
    feed(2, 1);
    cr_assert(world_run(run.world, PATIENCE_MS, is_processed));
    cr_assert_eq(sim_cluster_statistics(run.world->cluster)->rebalances, 3);
    cr_assert_eq(run.supplies[2].records, records);
}

static bool never(struct world *world)
{
    (void)world;
    return false;
}

/* b is suspended between reading and writing, and misses the generation in which c has the task. */
Test(sim_standby, a_suspended_build_replays_what_another_owner_has_committed)
{
    run.supplies[2].end_us = run.release_us = 30000000;
    start(1, "none");
    cr_assert(world_run(run.world, PATIENCE_MS, has_read_all));
    int64_t before = run.supplies[2].records;
    start(2, "none");
    feed(2, 5);
    cr_assert(world_run(run.world, PATIENCE_MS, is_processed));
    int64_t records = changelog_records();
    cr_assert_eq(run.supplies[2].records, before);
    (void)world_run(run.world, 60000, never);
    feed(2, 1);
    cr_assert(world_run(run.world, PATIENCE_MS, is_processed));
    cr_assert_eq(run.supplies[2].records, records);
}
