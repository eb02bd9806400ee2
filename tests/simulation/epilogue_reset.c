/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Epilogue, reset: somebody resets the application while nobody runs it, as `topology reset` does:
 * new offsets of the sources, the ends of the repartitions, all with the mark, in one request. Some
 * who ran it before may have died in the midst of a transaction. From then on all must be as if the
 * application had never run and the sources began there, whoever is killed on the way. So the
 * oracle forgets what was before, and judges again.
 */
#include "judge.h"

#include "engine/change/compatibility.h"

#include <stdlib.h>
#include <string.h>

enum { LIMIT_MS = 180000, MORE = 60, GONE_MS = 20000, WINDOW_MS = 600, KILLS = 8 };

static bool never(struct world *world)
{
    return ((struct scenario *)world->options.context)->failure[0] != '\0';
}

/* Waits until another task begins to empty its state, and then for some steps of that. */
static void await_emptying(struct scenario *scenario)
{
    struct sim *sim = scenario->world->sim;
    int64_t before = marks_count(&scenario->marks, "R8: reset");
    for (int i = 0; i < WINDOW_MS && marks_count(&scenario->marks, "R8: reset") == before; i++) {
        sim_wait_us(sim, 1000);
    }
    sim_wait_us(sim, sim_between(sim, 0, 100000));
}

static void start_all(struct scenario *scenario)
{
    for (uint32_t i = 0; i < scenario->world->options.instance_count; i++) {
        scenario_start(scenario, i);
    }
}

/* All run, and die at once. */
static void die_at_work(struct scenario *scenario)
{
    struct world *world = scenario->world;
    start_all(scenario);
    sim_wait_us(world->sim, sim_between(world->sim, 10000, 3000000));
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        world_retire(&world->instances[i]);
        scenario->processes[i].finished = true;
    }
}

/* Where a source is to be read from: its beginning, its end, or anywhere. */
static int64_t choose_offset(struct scenario *scenario, uint64_t when, const char *topic,
                             int32_t partition)
{
    int64_t end = sim_log_end(scenario->world->cluster, topic, partition);
    return when == 0   ? 0
           : when == 1 ? end
                       : (int64_t)sim_below(scenario->world->sim, (uint64_t)end + 1);
}

/* Everything before it is forgotten. */
static struct broker_offset *choose_offsets(struct scenario *scenario,
                                            const char mark[BROKER_METADATA_SIZE], size_t *count)
{
    struct sim_cluster *cluster = scenario->world->cluster;
    struct broker_offset *offsets = NULL;
    uint64_t when = sim_below(scenario->world->sim, 3);
    for (uint32_t t = 0; t < scenario->graph->topic_count; t++) {
        const struct graph_topic *topic = &scenario->graph->topics[t];
        for (int32_t p = 0;
             topic->role != TOPIC_CHANGELOG && p < scenario->facts[t].partition_count; p++) {
            int64_t begin = topic->role == TOPIC_SOURCE
                                ? choose_offset(scenario, when, topic->name, p)
                                : sim_log_end(cluster, topic->name, p);
            sim_forget_history(cluster, topic->name, p, begin);
            if (graph_is_input(topic)) {
                offsets = memory_resize(offsets, (*count + 1) * sizeof *offsets);
                offsets[*count] = (struct broker_offset){topic->name, p, begin};
                memcpy(offsets[*count].metadata, mark, BROKER_METADATA_SIZE);
                *count += 1;
            }
        }
    }
    return offsets;
}

/* Between the reset and the start, retention may take what was to be read. */
static void delete_some(struct scenario *scenario, const struct broker_offset *offsets,
                        size_t count)
{
    struct sim_cluster *cluster = scenario->world->cluster;
    for (size_t i = 0; i < count; i++) {
        int64_t left =
            sim_log_end(cluster, offsets[i].topic, offsets[i].partition) - offsets[i].offset;
        int64_t before =
            offsets[i].offset + (int64_t)sim_below(scenario->world->sim, (uint64_t)left + 1);
        sim_retain(cluster, offsets[i].topic, offsets[i].partition, before);
        sim_forget_history(cluster, offsets[i].topic, offsets[i].partition, before);
    }
}

static bool take_latest(void *latest_ms, const struct broker_record *record)
{
    int64_t *latest = latest_ms;
    *latest = record->timestamp_ms > *latest ? record->timestamp_ms : *latest;
    return true;
}

/* How far event time comes again. */
static void find_latest(struct scenario *scenario)
{
    scenario->latest_ms = 0;
    for (uint32_t t = 0; t < scenario->graph->topic_count; t++) {
        for (int32_t p = 0; scenario->graph->topics[t].role == TOPIC_SOURCE &&
                            p < scenario->facts[t].partition_count;
             p++) {
            sim_read_history(scenario->world->cluster, scenario->graph->topics[t].name, p,
                             take_latest, &scenario->latest_ms);
        }
    }
}

static void reset(struct scenario *scenario)
{
    struct world *world = scenario->world;
    struct broker *broker = sim_broker_open(world->cluster, &world->options.settings);
    struct error error;
    size_t count = 0;
    char mark[BROKER_METADATA_SIZE] = "";
    if (compatibility_mark_reset(scenario->graph, broker, mark, &error) != STATUS_OK) {
        scenario_fail(scenario, "the reset fails: %s", error.text);
    }
    struct broker_offset *offsets = choose_offsets(scenario, mark, &count);
    if (broker_set_offsets(broker, "app", offsets, count, &error) != STATUS_OK) {
        scenario_fail(scenario, "the reset fails: %s", error.text);
    }
    /* With "on_offset_lost": "earliest" a run would go on even if it ignored the reset's mark. */
    if (sim_below(world->sim, 3) == 0 || !scenario->goes_on) {
        delete_some(scenario, offsets, count);
    }
    if (scenario->topology == TOPOLOGY_WINDOWS) {
        find_latest(scenario);
    }
    free(offsets);
    broker_close(broker);
}

/* All is read, and every task has claimed its new state: where there is nothing to read, too. */
static bool is_done(struct world *world)
{
    struct scenario *scenario = world->options.context;
    bool claimed = true;
    for (uint32_t t = 0; t < scenario->graph->topic_count && claimed; t++) {
        for (int32_t p = 0; p < scenario->facts[t].partition_count; p++) {
            struct offset_metadata metadata;
            metadata_read(
                &metadata,
                sim_group_metadata(world->cluster, "app", scenario->graph->topics[t].name, p),
                "app");
            claimed = claimed && !metadata.reset;
        }
    }
    return never(world) || (claimed && scenario_processed(world));
}

void epilogue_reset(struct scenario *scenario)
{
    struct world *world = scenario->world;
    bool windows = scenario->topology == TOPOLOGY_WINDOWS;
    if (!windows) {
        scenario_feed_more(scenario, MORE);
    }
    if (sim_below(world->sim, 2) == 0) {
        die_at_work(scenario);
    }
    (void)world_run(world, GONE_MS, never); /* all has come in, and the group is empty */
    reset(scenario);
    sim_note(world->sim, "==== epilogue: reset");
    scenario->restore_batch = 1 + (int64_t)sim_below(world->sim, 4); /* emptying takes its time */
    start_all(scenario);
    for (uint64_t kills = sim_below(world->sim, KILLS); kills > 0; kills--) {
        await_emptying(scenario);
        uint64_t index = sim_below(world->sim, world->options.instance_count);
        world_crash(&world->instances[index], sim_between(world->sim, 1, 8000));
    }
    if (!windows) {
        scenario_feed_more(scenario, MORE);
    }
    if (!world_run(world, LIMIT_MS, is_done)) {
        scenario_fail(scenario, "after a reset, not all is processed");
    }
    scenario_stop(scenario);
    if (!world_run(world, LIMIT_MS, scenario_settled)) {
        scenario_fail(scenario, "after a reset, a transaction never ends");
    }
    if (scenario->failure[0] == '\0') {
        oracle_judge(scenario);
    }
}
