/* SPDX-License-Identifier: Apache-2.0 */
#include "scenario.h"

#include "history_writer.h"

#include "base/hash.h"
#include "base/log.h"
#include "sim_lmdb.h"
#include "sim_store.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    HEAL_MS = 180000,
    STOP_MS = 90000,    /* a dead instance first comes back */
    SETTLE_MS = 700000, /* a dead owner's records block readers for its time-out */
    LOOK_US = 100000,
    DUE_MS = 20000 /* timers of the last records; their owner may be new */
};

/* ---- The run ---- */

static bool note_offset(void *context, const struct broker_record *record)
{
    *(int64_t *)context = record->offset;
    return true;
}

static bool read_to_end(struct scenario *scenario, const char *topic)
{
    struct sim_cluster *cluster = scenario->world->cluster;
    for (int32_t i = 0; i < sim_partition_count(cluster, topic); i++) {
        int64_t last = -1; /* markers behind it need not be passed */
        sim_read_history(cluster, topic, i, note_offset, &last);
        if (sim_group_offset(cluster, "app", topic, i) <= last) {
            return false;
        }
    }
    return true;
}

struct pending {
    struct sim_rows rows;
    int64_t until_ms; /* later ones need not fire */
    int64_t waiting;  /* records in the sorter of the partition that is being read */
};

/* The timers that have still to fire, those that will be bad among them, and continuations. */
static bool note_pending(void *context, const struct broker_record *record)
{
    static const char prefix[] = ".timers"; /* and its NUL */
    struct pending *pending = context;
    struct sim_rows *rows = &pending->rows;
    const uint8_t *key = record->key.data;
    const uint8_t *end = key + record->key.size - 1;
    if (record->key.size > 8 && memcmp(key, ".order", 7) == 0 &&
        memchr(key + 7, 0, record->key.size - 7) == end) {
        const uint8_t *state = record->value.data;
        pending->waiting = state == NULL ? 0 : (int64_t)get_u64(state + 8);
    }
    bool continuation = record->key.size > 8 && memcmp(key, ".order\0\xff", 8) == 0;
    /* Behind it come the kind and the time, whose first bit is turned over. */
    if (!continuation &&
        (record->key.size < sizeof prefix + 9 || memcmp(key, prefix, sizeof prefix) != 0 ||
         (int64_t)(get_u64(key + sizeof prefix + 1) ^ (UINT64_C(1) << 63)) > pending->until_ms)) {
        return true;
    }
    size_t at = sim_table_at(rows, record->key);
    bool found = sim_table_has(rows, at, record->key);
    if (record->value.data == NULL && found) {
        sim_bytes_free(rows->entries[at].key);
        sim_table_take(rows, at);
    } else if (record->value.data != NULL && !found) {
        sim_table_insert(rows, at, sim_entry_make(record->key, (struct bytes){"", 0}));
    }
    return true;
}

/* Not by what readers get: a dead owner's open transaction may hide the end for its whole time-out.
   Looks ten times a second. */
static bool all_fired(struct scenario *scenario)
{
    struct world *world = scenario->world;
    if (!sim_cluster_marked(world->cluster) ||
        sim_now_us(world->sim) - scenario->looked_us < LOOK_US) {
        return false;
    }
    scenario->looked_us = sim_now_us(world->sim);
    bool windows = scenario->topology == TOPOLOGY_WINDOWS;
    bool fired = true;
    for (uint32_t t = 0; t < scenario->graph->topic_count && fired; t++) {
        const struct graph_topic *topic = &scenario->graph->topics[t];
        struct pending pending = {.until_ms = windows ? scenario->latest_ms : INT64_MAX};
        for (int32_t i = 0;
             topic->role == TOPIC_CHANGELOG && i < scenario->facts[t].partition_count; i++) {
            sim_read_committed(world->cluster, topic->name, i, note_pending, &pending);
            fired = fired && pending.waiting == 0;
        }
        fired = fired && pending.rows.count == 0;
        sim_rows_free(&pending.rows);
    }
    return fired;
}

bool scenario_settled(struct world *world)
{
    return sim_cluster_settled(world->cluster);
}

/* All windows that the sources close are closed. */
static bool all_closed(struct scenario *scenario)
{
    if (scenario->front == FRONT_LOOKUP) {
        return scenario_settled(scenario->world) && scenario_looked_up(scenario);
    }
    return scenario_settled(scenario->world) && read_to_end(scenario, "app-by_key-repartition") &&
           all_fired(scenario) &&
           (scenario->levels == 1 || read_to_end(scenario, "app-again-repartition"));
}

bool scenario_processed(struct world *world)
{
    struct scenario *scenario = world->options.context;
    if (scenario->failure[0] != '\0') {
        return true;
    }
    return scenario->fed == scenario->records && read_to_end(scenario, "in") &&
           (!scenario->joined || read_to_end(scenario, "in2")) &&
           (scenario->topology != TOPOLOGY_REGROUP ||
            (scenario_settled(world) && read_to_end(scenario, "app-by_key-repartition"))) &&
           (scenario->topology != TOPOLOGY_WALL || all_fired(scenario)) &&
           (!scenario->outlets || (scenario_settled(world) && scenario_written(scenario))) &&
           (scenario->topology != TOPOLOGY_WINDOWS || all_closed(scenario));
}

static bool all_fed(struct world *world)
{
    struct scenario *scenario = world->options.context;
    return scenario->fed == scenario->records || scenario->failure[0] != '\0';
}

static bool never(struct world *world)
{
    struct scenario *scenario = world->options.context;
    return scenario->failure[0] != '\0';
}

/* Whether no time-out ends what the dead leave open. Then they die in the middle of their work. */
static bool needs_takeover(const struct scenario *scenario)
{
    return scenario->lonely && scenario->transaction_ms > HEAL_MS;
}

/* I5: one healthy instance is enough, whatever the others left behind when they died. */
static void leave_one(struct scenario *scenario)
{
    struct world *world = scenario->world;
    uint32_t count = world->options.instance_count;
    uint32_t left = (uint32_t)sim_below(world->sim, count);
    sim_group_rebalance(world->cluster, "app"); /* so that some die in their claim */
    for (uint32_t i = 0; i < count; i++) {
        if (i != left) {
            sim_wait_us(world->sim, sim_between(world->sim, 0, 600000));
            for (int ms = 0;
                 needs_takeover(scenario) && sim_cluster_settled(world->cluster) && ms < 2000;
                 ms++) {
                sim_wait_us(world->sim, 1000);
            }
            world_retire(&world->instances[i]);
            scenario->processes[i].finished = true;
        }
    }
}

/* How those ended that ran with --until-end. */
static void check_ends(struct scenario *scenario, const bool *chosen, bool ended)
{
    if (!ended) {
        scenario_fail(scenario, "a run with --until-end does not end");
    }
    for (uint32_t i = 0; i < scenario->world->options.instance_count; i++) {
        struct process *process = &scenario->processes[i];
        process->until_end = false;
        if (chosen[i] && process->status != STATUS_OK) {
            scenario_fail(scenario, "a run with --until-end ends with: %s", process->error.text);
        }
    }
    if (!read_to_end(scenario, "in") || (scenario->joined && !read_to_end(scenario, "in2")) ||
        (scenario->outlets && !scenario_written(scenario))) {
        scenario_fail(scenario, "a run with --until-end ended before the end");
    }
    if (scenario->topology == TOPOLOGY_WINDOWS &&
        !(world_run(scenario->world, SETTLE_MS, scenario_settled) && all_closed(scenario))) {
        scenario_fail(scenario, "a run with --until-end left windows open");
    }
}

/* --until-end, by one instance alone or by all: each ends by itself when the group has committed
   all that was there when it began. Then all go on. */
static void run_to_end(struct scenario *scenario)
{
    struct world *world = scenario->world;
    uint32_t count = world->options.instance_count;
    bool all = !scenario->lonely && sim_chance(world->sim, 5000);
    uint32_t one = (uint32_t)sim_below(world->sim, count);
    bool chosen[WORLD_INSTANCE_LIMIT] = {false};
    scenario_stop(scenario);
    (void)world_run(world, HEAL_MS, all_fed);
    scenario_note_ends(scenario);
    if (scenario->closes) {
        scenario->latest_ms = INT64_MAX;
    }
    for (uint32_t i = 0; i < count; i++) {
        chosen[i] = all || i == one;
        scenario->processes[i].until_end = chosen[i];
    }
    check_ends(scenario, chosen, scenario_probe(scenario, chosen, HEAL_MS));
    for (uint32_t i = 0; i < count && scenario->failure[0] == '\0'; i++) {
        if (!scenario->lonely || chosen[i]) {
            scenario_start(scenario, i);
        }
    }
}

/* A slow callback outlasts its transaction, so it runs twice. */
static int64_t slow_callbacks_ms(const struct scenario *scenario)
{
    int64_t count = scenario->slow_records ? scenario->records / CHAIN_SLOW_EVERY + 1 : 0;
    return count * 2 * CHAIN_SLOW_MS;
}

static void run_phases(struct scenario *scenario, struct verdict *verdict)
{
    struct world *world = scenario->world;
    world_start(world);
    int64_t alone_ms = needs_takeover(scenario) ? scenario->faults_ms * 3 / 4 : 0;
    (void)world_run(world, scenario->faults_ms - alone_ms, never);
    if (scenario->lonely) {
        leave_one(scenario);
    }
    (void)world_run(world, alone_ms, never);
    world_heal(world);
    sim_outlet_heal();
    int64_t healed_us = sim_now_us(world->sim);
    if (scenario->until_end && scenario->failure[0] == '\0') {
        run_to_end(scenario);
    }
    if (scenario->outlets && world_run(world, HEAL_MS, scenario_processed)) {
        sim_outlet_go_back(); /* now that nobody has anything to write */
    }
    int64_t limit_ms = HEAL_MS + slow_callbacks_ms(scenario);
    if (!world_run(world, limit_ms, scenario_processed)) {
        scenario_fail(scenario,
                      "no progress: %d of %d records fed, not all processed %d s after everything "
                      "healed",
                      (int)scenario->fed, (int)scenario->records, (int)(limit_ms / 1000));
    }
    verdict->heal_ms = (sim_now_us(world->sim) - healed_us) / 1000;
    if (scenario->topology == TOPOLOGY_TIMERS) {
        (void)world_run(world, DUE_MS, never);
    }
    scenario_stop(scenario);
    if (!world_run(world, SETTLE_MS, scenario_settled)) {
        scenario_fail(scenario, "a transaction never ends");
    }
    history_writer_close(scenario->history);
    if (scenario->failure[0] == '\0') {
        oracle_judge(scenario);
    }
    if (scenario->failure[0] == '\0' && scenario->outlets) {
        judge_outlets(scenario);
        if (scenario->failure[0] == '\0' && sim_chance(world->sim, 5000)) {
            epilogue_outlets(scenario);
        }
    }
    if (scenario->failure[0] == '\0' && scenario->epilogue != EPILOGUE_NONE) {
        (scenario->epilogue == EPILOGUE_RESET ? epilogue_reset : epilogue_run)(scenario);
    }
}

static void describe(struct scenario *scenario, struct verdict *verdict)
{
    static const char *const names[] = {"copy",   "count", "regroup", "join",
                                        "timers", "wall",  "windows"};
    static const char *const fronts[] = {"",
                                         " with a table",
                                         " with wait",
                                         " with a diamond",
                                         " with tombstones",
                                         " with assigned time",
                                         " with a regrouped table",
                                         " as the table of a lookup"};
    const struct world_options *options = &scenario->world->options;
    const struct sim_faults *faults = &options->faults;
    snprintf(
        verdict->setup, sizeof verdict->setup,
        "%s%s%s%s%s%s%s%s, %u instances (%s%s%s), %d partitions, %d records, transactions %" PRId64
        " s%s%s; slow %u broken %u late %" PRId64 " refused %u init %u markers %" PRId64
        " fence %" PRId64 " rebalance %" PRId64 " compact %" PRId64 " points %" PRIu64
        " crash %u pause %u",
        !scenario->sorts         ? names[scenario->topology]
        : scenario->order_ms > 0 ? "order of 1h"
                                 : "order",
        scenario->levels == 2 ? " on two levels" : "",
        scenario->levels > 0 && scenario->joined ? " of two sources" : "",
        scenario->backlog ? " of a backlog" : "", fronts[scenario->front],
        scenario->combines ? ", combined" : "", scenario->closes ? ", closed" : "",
        chain_has_blocks(scenario) ? ", blocks" : "", options->instance_count,
        scenario->static_membership ? "static" : "dynamic",
        standby_in(scenario->seed, 0) ? ", standby" : "", scenario->lonely ? ", one left" : "",
        (int)scenario->partitions, (int)scenario->records, scenario->transaction_ms / 1000,
        scenario->bad_records ? ", bad records" : "",
        scenario->slow_records ? ", slow callbacks" : "", faults->slow, faults->broken,
        faults->late_ms, faults->refused, faults->late_init, faults->marker_ms, faults->fence_ms,
        faults->rebalance_ms, faults->compact_ms, options->instance_faults.points,
        options->instance_faults.crash, options->instance_faults.pause);
}

static void take_log(void *opaque, const char *line)
{
    struct scenario *scenario = opaque;
    const char *text = strchr(line, ' ');
    marks_note(&scenario->marks, line);
    scenario_watch_standby(scenario, line);
    /* No producer's clock is wrong here, and the limit would hide a sorter that is stuck. */
    if (strstr(line, "has waited a minute") != NULL) {
        scenario_fail(scenario, "a sorter has reached the limit of its wait");
    }
    sim_note(scenario->world->sim, "  log: %s", text == NULL ? line : text + 1);
}

void scenario_run(uint64_t seed, const char *directory, enum scenario_store store, bool verbose,
                  const char *history, struct verdict *verdict)
{
    struct scenario scenario = {.seed = seed, .directory = directory};
    memset(verdict, 0, sizeof *verdict);
    verdict->seed = seed;
    scenario_set_up(&scenario, store, verbose);
    scenario.history = history_writer_open(&scenario, history);
    struct world *world = scenario.world;
    log_set_sink(take_log, &scenario);
    if (verbose) {
        log_set_level(LOG_DEBUG);
        log_set_debug("all");
    }
    describe(&scenario, verdict);
    run_phases(&scenario, verdict);
    verdict->hash = sim_trace_hash(world->sim);
    verdict->virtual_ms = sim_now_us(world->sim) / 1000;
    verdict->crashes = world->crashes;
    verdict->pauses = world->pauses;
    verdict->restarts = world->restarts;
    verdict->stops = world->stops;
    verdict->jumps = world->jumps;
    verdict->power_cuts = world->power_cuts;
    verdict->aimed = world->aimed;
    verdict->disk = *sim_store_statistics();
    verdict->marks = scenario.marks;
    verdict->outlets = *sim_outlet_statistics();
    verdict->statistics = *sim_cluster_statistics(world->cluster);
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        verdict->fencings += scenario.processes[i].fencings;
    }
    memcpy(verdict->failure, scenario.failure, sizeof verdict->failure);
    log_set_sink(NULL, NULL);
    uint32_t count = world->options.instance_count;
    world_destroy(world);
    for (uint32_t i = 0; i < count; i++) {
        scenario_free_program(&scenario.processes[i]);
    }
    plugin_unload(scenario.chain);
    plugin_unload(scenario.front_plugin);
    plugin_unload(scenario.database);
    sim_outlet_attach(NULL, NULL, NULL, NULL);
    sim_store_attach(NULL, NULL);
    sim_store_reset();
    sim_lmdb_reset();
}
