/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sinks that write into the simulated database (sim_outlet.h): in some seeds "table" reads the
 * source itself and "derived" what the operators made. Their writers live beside the workers of a
 * process.
 */
#include "judge.h"
#include "sim_registry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PROBE_MS = 180000, MORE = 5 };

static uint64_t below(struct scenario *scenario, uint64_t bound)
{
    return random_below(&scenario->random, bound);
}

void scenario_choose_outlets(struct scenario *scenario)
{
    scenario->outlets = scenario->seed % 5 == 1;
    if (!scenario->outlets) {
        return;
    }
    scenario->epilogue = EPILOGUE_NONE; /* they harm what the engine alone reads */
    scenario->schedules = false;        /* else "derived" never comes to an end */
    if (scenario->transaction_ms > 30000) {
        scenario->transaction_ms = 30000; /* "derived" waits for that of a dead worker */
    }
    scenario->delivery = below(scenario, 4) > 0   ? CONFIG_EXACTLY_ONCE
                         : below(scenario, 2) > 0 ? CONFIG_AT_LEAST_ONCE
                                                  : CONFIG_AT_MOST_ONCE;
    scenario->intents = scenario->seed % 15 == 11;
    if (scenario->intents && scenario->delivery == CONFIG_AT_MOST_ONCE) {
        scenario->delivery = CONFIG_EXACTLY_ONCE;
    }
    bool troubled = below(scenario, 4) > 0;
    const struct sim_outlet_faults faults = {
        .broken = troubled ? (uint32_t)below(scenario, 800) : 0,
        .slow = below(scenario, 2) > 0 ? (uint32_t)below(scenario, 300) : 0,
        .dropped = troubled ? (uint32_t)below(scenario, 300) : 0,
        .away_ms = below(scenario, 3) == 0 ? 5000 + (int64_t)below(scenario, 20000) : 0,
        .back_ms = below(scenario, 3) == 0 ? 5000 + (int64_t)below(scenario, 20000) : 0,
        .refuses = below(scenario, 2) > 0 ? 31 : 0,
        .counts = below(scenario, 2) > 0,
        .keeps = below(scenario, 3) == 0,
    };
    scenario->outlet_faults = faults;
}

static void add_sink(struct scenario *scenario, struct buffer *text, const char *name,
                     const char *from, enum config_delivery delivery)
{
    static const char *const deliveries[] = {"exactly_once", "at_least_once", "at_most_once"};
    static const char *const intervals[] = {"1ms", "20ms", "100ms", "1s"};
    buffer_format(text,
                  ", \"%s\": {\"use\": \"database\", \"from\": [\"%s\"], \"workers\": %d, "
                  "\"delivery\": \"%s\", \"timeout\": \"%ds\", \"on_error\": \"%s\", "
                  "\"commit\": {\"interval\": \"%s\", \"records\": %d}}",
                  name, from, 1 + (int)below(scenario, 2), deliveries[delivery],
                  1 + (int)below(scenario, 3), scenario->letters ? "dead_letter" : "skip",
                  intervals[below(scenario, 4)], below(scenario, 2) > 0 ? 7 : 1000);
}

void scenario_add_outlets(struct scenario *scenario, struct buffer *text, const char *last)
{
    if (scenario->outlets) {
        add_sink(scenario, text, "table", "in", scenario->delivery);
    }
    if (scenario->outlets && strcmp(last, "in") != 0) {
        add_sink(scenario, text, "derived", last, CONFIG_EXACTLY_ONCE);
    }
}

uint32_t scenario_make_writers(struct instance *instance, struct scenario_writer *writers,
                               uint32_t limit)
{
    struct scenario *scenario = instance->world->options.context;
    const struct process *process = &scenario->processes[instance->index];
    const struct program *program = &process->program;
    uint32_t count = 0;
    for (uint32_t i = 0; i < program->graph->outlet_count; i++) {
        const struct graph_outlet *outlet = &program->graph->outlets[i];
        uint32_t sink = program->graph->nodes[outlet->node].config_index;
        for (uint32_t w = 0; w < program->config->sinks[sink].workers; w++) {
            struct recorder *recorder = recorder_create(program->graph, outlet->node);
            const struct writer_options options = {
                .graph = program->graph,
                .outlet = outlet,
                .plugin = program_outlet(program, sink),
                .parameters = program_outlet_parameters(program, sink),
                .broker = instance->broker,
                .clock = &instance->clock.clock,
                .index = w,
                .go_on =
                    process->continue_from == CONTINUE_OFFSETS ? WRITER_FROM_OFFSETS : WRITER_STOP,
                .recorder = recorder,
                .registry_transport = sim_registry_transport(),
            };
            ensure(count < limit);
            writers[count].recorder = recorder;
            writer_create(&options, &writers[count++].writer);
        }
    }
    return count;
}

void scenario_free_writer(struct scenario_writer *writer)
{
    writer_destroy(writer->writer);
    recorder_destroy(writer->recorder);
}

/* ---- A topic made anew ---- */

/* As long as it was and longer, so that no offset tells. */
static void fill_anew(struct scenario *scenario, int32_t partition, int64_t end)
{
    for (int64_t i = 0; i < end + MORE; i++) {
        (void)sim_append(scenario->world->cluster, "in", partition, bytes_of("new"),
                         bytes_of("0-0"), sim_wall_ms(scenario->world->sim));
    }
}

/* Whether the database knows a record that can tell. */
static bool make_anew(struct scenario *scenario)
{
    struct sim_cluster *cluster = scenario->world->cluster;
    struct broker *broker = sim_broker_open(cluster, &scenario->world->options.settings);
    struct error error;
    bool known = false;
    int64_t ends[JUDGE_PARTITION_LIMIT];
    for (int32_t p = 0; p < scenario->partitions; p++) {
        ends[p] = sim_log_end(cluster, "in", p);
        known = known || sim_outlet_written("app", "table", "in", p)->hash != 0;
    }
    sim_allow_log_changes(cluster, (struct sim_log_changes){0}); /* W2 alone must tell. */
    ensure(broker_topic_delete(broker, "in", &error) == STATUS_OK);
    broker_close(broker);
    sim_topic_make(cluster, "in", scenario->partitions, false);
    for (int32_t p = 0; p < scenario->partitions; p++) {
        fill_anew(scenario, p, ends[p]);
    }
    return known;
}

static void expect_stop(struct scenario *scenario, uint32_t one, const char *harm, const char *text)
{
    bool chosen[WORLD_INSTANCE_LIMIT] = {false};
    const struct process *process = &scenario->processes[one];
    chosen[one] = true;
    bool ended = scenario_probe(scenario, chosen, PROBE_MS);
    if (!ended || process->status != STATUS_FATAL || strstr(process->error.text, text) == NULL) {
        scenario_fail(scenario, "%s, and the run %s: %s", harm,
                      ended ? "ended otherwise" : "goes on",
                      process->status == STATUS_OK ? "" : process->error.text);
    }
}

/* ---- Positions that are gone ---- */

static bool all_fed(struct world *world)
{
    const struct scenario *scenario = world->options.context;
    return scenario->fed == scenario->records;
}

/* The group's offsets lag behind the database if a writer stopped during a rebalance. Whoever
   continues from them must first remove the newer rows, or gets these twice. */
static int64_t group_offset(void *context, const struct sim_written *written)
{
    const struct scenario *scenario = context;
    char group[80];
    snprintf(group, sizeof group, "app/%s", written->sink);
    return sim_group_offset(scenario->world->cluster, group, written->topic, written->partition);
}

/* With --continue-from offsets it goes on as if they were there. */
static void go_on_from_offsets(struct scenario *scenario, uint32_t one)
{
    bool chosen[WORLD_INSTANCE_LIMIT] = {false};
    struct process *process = &scenario->processes[one];
    chosen[one] = true;
    scenario_feed_more(scenario, MORE);
    (void)world_run(scenario->world, PROBE_MS, all_fed);
    scenario_note_ends(scenario);
    process->until_end = true;
    process->continue_from = CONTINUE_OFFSETS;
    bool ended = scenario_probe(scenario, chosen, PROBE_MS);
    if (!ended || process->status != STATUS_OK || !scenario_written(scenario)) {
        scenario_fail(scenario, "with --continue-from offsets it %s: %s",
                      ended ? "ended" : "does not end",
                      process->status == STATUS_OK ? "" : process->error.text);
    }
    judge_outlets(scenario);
}

void epilogue_outlets(struct scenario *scenario)
{
    struct sim *sim = scenario->world->sim;
    uint32_t one = (uint32_t)sim_below(sim, scenario->world->options.instance_count);
    if (scenario->intents) {
        epilogue_intents(scenario, one);
        return;
    }
    if (scenario->delivery != CONFIG_EXACTLY_ONCE) {
        return;
    }
    if (sim_chance(sim, 5000)) {
        sim_outlet_forget(group_offset);
        expect_stop(scenario, one, "the positions are gone", "the database has no position");
        go_on_from_offsets(scenario, one);
    } else if (make_anew(scenario)) {
        expect_stop(scenario, one, "a topic was recreated", "was recreated");
    }
}
