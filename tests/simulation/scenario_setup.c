/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a seed decides, before anything runs: topology, input, instances, faults. The choices of a
 * kind of fault are a swarm's: each is off in some seeds, so that none hides another.
 */
#include "scenario.h"
#include "sim_cluster.h"
#include "sim_handover.h"
#include "sim_placement.h"
#include "sim_registry.h"

#include "sim_store.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint64_t below(struct scenario *scenario, uint64_t bound)
{
    return random_below(&scenario->random, bound);
}

static bool one_in(struct scenario *scenario, uint64_t n)
{
    return below(scenario, n) == 0;
}

/* ---- The program of a process ---- */

enum { OPERATORS = 4 }; /* at most */

/* Now and then so long that a transaction outlives a session. */
static int commit_interval_ms(struct scenario *scenario)
{
    if (one_in(scenario, 5)) {
        return scenario->transaction_ms > 5000 ? 15000 : 2400;
    }
    return one_in(scenario, 2) ? 20 : 100;
}

/* A plugin with timers gets a sorter by default. Only the seeds that judge order may have one. */
#define UNSORTED ", \"order\": \"arrival\""

/* Windows behind a repartition, or windows of windows behind two. */
static void add_windows(const struct scenario *scenario, struct buffer *text)
{
    bool two = scenario->levels == 2;
    enum front front = scenario->front;
    buffer_format(text, "\"repartitions\": {\"by_key\": {\"from\": [%s]}%s%s}, ",
                  front == FRONT_NONE      ? "\"in\""
                  : front == FRONT_DIAMOND ? "\"front\", \"round\""
                                           : "\"front\"",
                  front == FRONT_DIAMOND ? ", \"round\": {\"from\": [\"front.round\"]}" : "",
                  two ? ", \"again\": {\"from\": [\"chain\"]}" : "");
    const char *order = scenario->sorts ? "" : UNSORTED;
    buffer_format(text, "\"operators\": {\"chain\": {\"use\": \"chain\", \"from\": [\"by_key\"]%s}",
                  scenario->order_ms > 0 ? ", \"order\": \"1h\"" : order);
    if (two) {
        buffer_format(text, ", \"second\": {\"use\": \"chain\", \"from\": [\"again\"]%s}", order);
    }
    if (front != FRONT_NONE) {
        buffer_format(text, ", \"front\": {\"use\": \"front\", \"from\": %s%s}",
                      front_has_table(front) ? "{\"in\": \"in\", \"table\": \"rows\"}" : "\"in\"",
                      front == FRONT_REGROUPED ? ", \"by\": {\"table\": \"key\"}"
                      : front == FRONT_WAIT    ? UNSORTED
                                               : "");
    }
    buffer_format(text,
                  "}, \"sinks\": {\"out\": {\"topic\": \"out\", \"from\": [\"%s\"]}, "
                  "\"late\": {\"topic\": \"late\", \"from\": [\"chain.late\"]}%s}}",
                  two ? "second" : "chain",
                  two ? ", \"late2\": {\"topic\": \"late\", \"from\": [\"second.late\"]}" : "");
}

/* A lookup in a table that the job computes, in the same task or in another. */
static void add_lookup(const struct scenario *scenario, struct buffer *text)
{
    bool two = scenario->levels == 2;
    buffer_format(
        text,
        "\"repartitions\": {\"by_key\": {\"from\": \"rows\"}, %s"
        "\"round\": {\"from\": \"in\"}}, "
        "\"operators\": {\"chain\": {\"use\": \"chain\", \"from\": \"by_key\"" UNSORTED "}, "
        "\"front\": {\"use\": \"front\", \"from\": {\"in\": \"round\", \"table\": \"%s\"}}}, "
        "\"sinks\": {\"out\": {\"topic\": \"out\", \"from\": \"front\"}}}",
        two ? "\"again\": {\"from\": \"chain\"}, " : "", two ? "again" : "chain");
}

static char *topology_text(struct scenario *scenario, const char *instance)
{
    struct buffer text = {0};
    buffer_format(
        &text,
        "{\"application\": \"app\", \"instance\": \"%s\", \"broker\": {\"kind\": \"local\", "
        "\"directory\": \"none\", \"session_timeout\": %d, \"transaction_timeout\": %d, "
        "\"membership\": \"%s\", \"assignment\": \"%s\"}, \"callback_timeout\": %d, \"state\": "
        "{\"directory\": "
        "\"%s\", %s\"durability\": \"%s\", \"standby\": %s}, \"workers\": %u, \"commit\": "
        "{\"interval\": %d, \"records\": %d}, "
        "\"on_error\": \"%s\", \"dead_letter\": \"dead\", "
        "\"registry\": {\"url\": \"https://registry.invalid\"}, "
        "\"sources\": {\"in\": {\"format\": \"%s\", \"topics\": [\"in\"%s], "
        "\"on_offset_lost\": \"%s\"%s}%s}, ",
        instance, (int)SCENARIO_SESSION_MS, (int)scenario->transaction_ms,
        scenario->static_membership ? "static" : "dynamic", sim_placement_key(scenario->seed),
        (int)SCENARIO_CALLBACK_MS, scenario->directory,
        one_in(scenario, 4) ? "\"flush_interval\": 300, " : "", scenario->fast ? "fast" : "durable",
        standby_value(scenario, (uint32_t)(*instance - 'a')), scenario->workers,
        commit_interval_ms(scenario), one_in(scenario, 2) ? 10 : 1000,
        scenario->letters ? "dead_letter" : "skip",
        sim_registry_in(scenario->seed) ? "avro" : "raw", scenario->joined ? ", \"in2\"" : "",
        scenario->goes_on ? "earliest" : "stop",
        scenario->front == FRONT_TOMBSTONES ? ", \"timestamp\": \"t\", \"max_ahead\": 0" : "",
        front_has_table(scenario->front) ? ", \"rows\": {\"topic\": \"rows\"}" : "");
    const char *last = "in";
    if (scenario->topology == TOPOLOGY_WINDOWS) {
        (scenario->front == FRONT_LOOKUP ? add_lookup : add_windows)(scenario, &text);
        char *windows = memory_text(buffer_text(&text));
        buffer_finish(&text);
        return windows;
    }
    if (scenario->topology == TOPOLOGY_REGROUP) {
        buffer_append_text(&text, "\"repartitions\": {\"by_key\": {\"from\": [\"in\"]}}, ");
        last = "by_key";
    }
    if (scenario->topology != TOPOLOGY_COPY) {
        buffer_format(&text,
                      "\"operators\": {\"chain\": {\"use\": \"chain\", \"from\": [\"%s\"]" UNSORTED
                      "}}, ",
                      last);
        last = "chain";
    }
    buffer_format(&text, "\"sinks\": {\"out\": {\"topic\": \"out\", \"from\": [\"%s\"]}", last);
    scenario_add_outlets(scenario, &text, last);
    buffer_append_text(&text, "}}");
    char *result = memory_text(buffer_text(&text));
    buffer_finish(&text);
    return result;
}

static void make_program(struct scenario *scenario, struct process *process, const char *instance)
{
    struct error error;
    char *text = topology_text(scenario, instance);
    if (config_parse(text, strlen(text), "/simulation.json", NULL, &process->config, &error) !=
        STATUS_OK) {
        fprintf(stderr, "%s\n%s\n", error.text, text);
        abort();
    }
    free(text);
    struct program *program = &process->program;
    static const char *const ports[] = {"in"};
    static const char *const outputs[] = {"out", "late"};
    const struct graph_operator shape = {.inputs = ports,
                                         .input_count = 1,
                                         .outputs = outputs,
                                         .output_count = scenario->chain->output_count,
                                         .store_count = scenario->chain->store_count,
                                         .timers = scenario->chain->descriptor.timer != NULL};
    ensure(plan_add_parts(process->config, NULL, &error) == STATUS_OK);
    static const char *const front_inputs[] = {"in", "table"};
    static const char *const front_outputs[] = {"out", "round"};
    struct graph_operator shapes[OPERATORS] = {shape, shape};
    static const bool table_first[] = {false, true};
    bool regroups = scenario->front == FRONT_REGROUPED;
    size_t last = process->config->operator_count - 1;
    size_t front = scenario->front == FRONT_NONE ? SIZE_MAX : last - regroups;
    if (regroups) {
        shapes[last] = (struct graph_operator){
            .inputs = ports, .input_count = 1, .outputs = outputs, .output_count = 1};
    }
    if (front != SIZE_MAX) {
        shapes[front] =
            (struct graph_operator){.inputs = front_inputs,
                                    .input_count = scenario->front_plugin->input_count,
                                    .outputs = front_outputs,
                                    .output_count = scenario->front_plugin->output_count,
                                    .store_count = scenario->front_plugin->store_count,
                                    .first = regroups ? table_first : NULL,
                                    .timers = scenario->front == FRONT_WAIT};
    }
    program->config = process->config;
    ensure(process->config->operator_count <= OPERATORS);
    ensure(graph_build(process->config, shapes, &program->graph, &error) == STATUS_OK);
    if (scenario->combines) {
        uint32_t topic = graph_find_input(program->graph, "app-by_key-repartition");
        program->graph->topics[topic].takes_partials = true;
    }
    size_t operators = process->config->operator_count;
    size_t count = operators + process->config->sink_count;
    program->plugins = memory_allocate(count * sizeof *program->plugins);
    program->warnings = warnings_create();
    program->late = late_create(program->graph);
    program->parameters = memory_allocate(count * sizeof *program->parameters);
    const struct place place = {"/simulation.json", 1, "$.operators.chain"};
    const struct parameters_given given = {.node = &place};
    for (size_t i = 0; i < count; i++) {
        bool topic = i >= operators && process->config->sinks[i - operators].use == NULL;
        program->plugins[i] = topic                   ? NULL
                              : i == front            ? scenario->front_plugin
                              : regroups && i == last ? scenario->part_plugin
                              : i < operators         ? scenario->chain
                                                      : scenario->database;
        ensure(topic || parameters_check(program->plugins[i], &given, &program->parameters[i],
                                         &error) == STATUS_OK);
    }
    if (scenario->topology == TOPOLOGY_WINDOWS) {
        program_plan_time(program);
    }
}

void scenario_free_program(struct process *process)
{
    plan_destroy(process->program.plan);
    graph_destroy(process->program.graph);
    for (size_t i = 0; i < process->config->operator_count + process->config->sink_count; i++) {
        parameters_destroy(process->program.parameters[i]);
    }
    free(process->program.parameters);
    free(process->program.plugins);
    warnings_destroy(process->program.warnings);
    late_destroy(process->program.late);
    config_destroy(process->config);
}

/* ---- The input ---- */

/* A mark at the end of a value says what becomes of the record; see chain.c's part of scenario.h.
 */
static const char *choose_mark(struct scenario *scenario)
{
    struct sim *sim = scenario->world->sim;
    if (scenario->slow_records && scenario->fed % CHAIN_SLOW_EVERY == CHAIN_SLOW_EVERY / 2) {
        return "&";
    }
    if (!scenario->bad_records || !sim_chance(sim, 800)) {
        return "";
    }
    if (scenario->topology == TOPOLOGY_WALL && sim_chance(sim, 3000)) {
        return "~";
    }
    /* A refused record moves stream time too; with timers the oracle would have to know how. */
    bool operated = scenario->topology != TOPOLOGY_COPY;
    bool refusable = scenario->topology != TOPOLOGY_TIMERS;
    return operated && (!refusable || sim_chance(sim, 5000)) ? "!" : "?";
}

static void feed_one(struct scenario *scenario)
{
    struct sim *sim = scenario->world->sim;
    int32_t partition = (int32_t)sim_below(sim, (uint64_t)scenario->partitions);
    if (partition == scenario->empty_partition) {
        partition = (partition + 1) % scenario->partitions;
    }
    bool second = scenario->topology == TOPOLOGY_JOIN && sim_chance(sim, 5000);
    const char *mark = choose_mark(scenario);
    int64_t timestamp_ms = sim_wall_ms(sim) - sim_between(sim, 0, 2000);
    char key[32];
    char value[32];
    int length = snprintf(key, sizeof key, "%c%d", second ? 'j' : 'k',
                          (int)sim_below(sim, (uint64_t)scenario->keys));
    if (scenario->topology != TOPOLOGY_REGROUP) {
        snprintf(key + length, sizeof key - (size_t)length, "p%d", (int)partition);
    }
    snprintf(value, sizeof value, "%d-%06d%s", (int)partition, (int)scenario->fed, mark);
    if (mark[0] == CHAIN_REFUSED) {
        timestamp_ms += 24 * 3600 * 1000;
    }
    (void)sim_append(scenario->world->cluster, second ? "in2" : "in", partition, bytes_of(key),
                     bytes_of(value), timestamp_ms);
    scenario->fed++;
}

static void feed(void *subject, uint64_t number)
{
    (void)number;
    struct scenario *scenario = subject;
    struct sim *sim = scenario->world->sim;
    int64_t burst = sim_between(sim, 1, scenario->burst);
    for (int64_t i = 0; i < burst && scenario->fed < scenario->records; i++) {
        feed_one(scenario);
    }
    if (scenario->fed < scenario->records) {
        int64_t mean_us = (int64_t)scenario->faults_ms * 400 * scenario->burst / scenario->records;
        sim_at(sim, sim_now_us(sim) + sim_between(sim, 0, 2 * mean_us), feed, scenario, 0);
    }
}

void scenario_feed_more(struct scenario *scenario, int32_t count)
{
    scenario->records += count;
    sim_at(scenario->world->sim, sim_now_us(scenario->world->sim), feed, scenario, 0);
}

void scenario_note_ends(struct scenario *scenario)
{
    const struct graph *graph = scenario->graph;
    for (uint32_t t = 0; graph->topics[t].role == TOPIC_SOURCE; t++) {
        for (int32_t p = 0; p < scenario->facts[t].partition_count; p++) {
            scenario->ends[t][p] = sim_log_end(scenario->world->cluster, graph->topics[t].name, p);
        }
        scenario->facts[t].ends = scenario->ends[t];
    }
}

/* ---- The choices ---- */

/* As prepare.c finds the topics. */
static void note_topics(struct scenario *scenario)
{
    scenario->graph = scenario->processes[0].program.graph;
    ensure(scenario->graph->topic_count <= sizeof scenario->facts / sizeof *scenario->facts);
    for (uint32_t t = 0; t < scenario->graph->topic_count; t++) {
        scenario->facts[t] = (struct topic_facts){
            .partition_count =
                sim_partition_count(scenario->world->cluster, scenario->graph->topics[t].name),
            .retention_delete_ms =
                scenario->tombstone_ms > 0 ? scenario->tombstone_ms : INT64_C(604800000)};
        ensure(scenario->facts[t].partition_count > 0);
    }
}

static struct sim_faults choose_faults(struct scenario *scenario)
{
    bool broken = !one_in(scenario, 3);
    return (struct sim_faults){
        .slow = one_in(scenario, 2) ? (uint32_t)below(scenario, 200) : 0,
        .broken = broken ? (uint32_t)below(scenario, 400) : 0,
        .late_init = one_in(scenario, 3) ? (uint32_t)below(scenario, 500) : 0,
        .refused = one_in(scenario, 3) ? (uint32_t)below(scenario, 50) : 0,
        .late_ms = 1 + (int64_t)below(scenario, 8000),
        .marker_ms = one_in(scenario, 2) ? (int64_t)below(scenario, 2000) : 0,
        .fence_ms = one_in(scenario, 3) ? 3000 + (int64_t)below(scenario, 10000) : 0,
        .rebalance_ms = one_in(scenario, 3) ? 2000 + (int64_t)below(scenario, 10000) : 0,
        .compact_ms = one_in(scenario, 2) ? 1000 + (int64_t)below(scenario, 10000) : 0,
        .cut_ms = one_in(scenario, 4) ? 3000 + (int64_t)below(scenario, 15000) : 0,
        .scan_ms = 500,
        .shuffle = one_in(scenario, 2)};
}

static struct sim_disk_faults choose_disk(struct scenario *scenario)
{
    return (struct sim_disk_faults){
        .map_size = one_in(scenario, 2) ? 0 : 200,
        .map_full = one_in(scenario, 4) ? (uint32_t)below(scenario, 100) : 0,
        .slow = one_in(scenario, 4) ? (uint32_t)below(scenario, 10) : 0,
        .damaged = one_in(scenario, 4) ? (uint32_t)below(scenario, 20) : 0,
        .full = one_in(scenario, 5) ? (uint32_t)below(scenario, 60) : 0,
        .torn = one_in(scenario, 2)};
}

/* The call in which faults strike by preference. */
static const char *choose_aim(struct scenario *scenario)
{
    static const char *const calls[] = {
        "unassign",        "assign",      "begin",         "flush",         "send_offsets",
        "commit",          "committed",   "open producer", "open consumer", "ready",
        "log_range",       "abort",       "take_over",     "store open",    "store commit",
        "blocking_header", "store table", "store meta"};
    if (!one_in(scenario, 2)) {
        return NULL;
    }
    return one_in(scenario, 3) ? calls[below(scenario, 3)]
                               : calls[below(scenario, sizeof calls / sizeof *calls)];
}

static struct world_faults choose_instance_faults(struct scenario *scenario)
{
    bool crash = !one_in(scenario, 4);
    bool pause = !one_in(scenario, 3);
    static const uint32_t chances[] = {300, 2000, 10000};
    struct world_faults faults = {
        .points = 300 + below(scenario, 1 << (9 + below(scenario, 6))),
        .crash = crash ? 4 : 0,
        .pause = pause ? 4 : 0,
        .power = crash && one_in(scenario, 3) ? 2 : 0,
        .stop = one_in(scenario, 3) ? 1 : 0,
        .jump = one_in(scenario, 4) ? 1 : 0,
        .jump_ms = INT64_C(3) * 3600 * 1000,
        .pause_ms = one_in(scenario, 2) ? 1000 : 9000,
        .restart_ms = one_in(scenario, 2)   ? 100
                      : one_in(scenario, 2) ? 5000
                                            : 40000,
        .aim = choose_aim(scenario),
        .aim_chance = chances[below(scenario, 3)],
        .aim_pause_ms = one_in(scenario, 2) ? SCENARIO_SESSION_MS + 500 : 0,
    };
    if (faults.aim != NULL && one_in(scenario, 2)) {
        faults.crash = faults.crash > 0 ? 1 : 0; /* a zombie is the rarer guest */
        faults.pause = 4;
    }
    return faults;
}

/* Deletions vanish from the changelog while a store is away: long absences, time that passes, and
   clocks that are right, since they measure both. */
static void age_tombstones(struct scenario *scenario, struct world_options *options)
{
    options->faults.tombstone_ms = scenario->tombstone_ms;
    options->faults.compact_ms = 500 + (int64_t)below(scenario, 3000);
    options->faults.rebalance_ms =
        one_in(scenario, 2) ? 15000 + (int64_t)below(scenario, 30000) : 0;
    options->faults.shuffle = true;
    options->instance_faults.jump = 0;
    options->instance_faults.crash = 4;
    options->instance_faults.restart_ms = 80000;
    options->instance_faults.points *= 3;
}

/* One instance looks how far another is, and one of them fails in the midst of it. It is back
   before the group notices, for a rebalance ends every look. Where a commit fails, the offsets are
   sent, and with them times that will not count. */
static void aim_at_looks(struct scenario *scenario, struct world_options *options)
{
    struct world_faults *faults = &options->instance_faults;
    bool writer = one_in(scenario, 2);
    options->instance_count = options->instance_count < 2 ? 2 : options->instance_count;
    scenario->static_membership = true;
    faults->aim = writer ? "commit" : "committed_unstable";
    faults->aim_chance = 2000;
    faults->aim_pause_ms = 0;
    faults->crash = writer ? 4 : 0;
    faults->pause = writer ? 0 : 4;
    faults->power = 0;
    faults->restart_ms = 1000;
    faults->pause_ms = SCENARIO_SESSION_MS - 500;
}

/* A member joins late, and another fires the timers of the tasks that it has only suspended. The
   input pauses meanwhile, and the late one must live long enough to get those tasks back. */
static void aim_at_suspensions(struct scenario *scenario, struct world_options *options)
{
    options->faults.late_join = 2000;
    options->instance_count = 2;
    options->instance_faults.points *= 10;
    scenario->burst = 300;
}

static struct world_options choose_world(struct scenario *scenario, bool verbose)
{
    struct world_options options = {.seed = scenario->seed,
                                    .instance_count =
                                        1 + (uint32_t)below(scenario, one_in(scenario, 3) ? 4 : 3),
                                    .faults = choose_faults(scenario),
                                    .instance_faults = choose_instance_faults(scenario),
                                    .settings = {.session_timeout_ms = SCENARIO_SESSION_MS,
                                                 .transaction_timeout_ms = scenario->transaction_ms,
                                                 .callback_timeout_ms = SCENARIO_CALLBACK_MS},
                                    .directory = scenario->directory,
                                    .body = scenario_body,
                                    .stop = scenario_interrupt,
                                    .died = scenario_died,
                                    .context = scenario,
                                    .verbose = verbose};
    if (scenario->lmdb) {
        options.instance_faults.power = 0; /* what the kernel lost is the power-loss images' */
    }
    if (scenario->tombstone_ms > 0) {
        age_tombstones(scenario, &options);
    } else if (scenario->topology == TOPOLOGY_WALL && one_in(scenario, 2)) {
        options.faults.rebalance_ms = 700 + (int64_t)below(scenario, 3000);
        options.faults.shuffle = !one_in(scenario, 4);
        if (scenario->seed % 3 == 1) {
            aim_at_suspensions(scenario, &options);
        }
    } else if (scenario->topology == TOPOLOGY_WINDOWS && one_in(scenario, 2)) {
        aim_at_looks(scenario, &options);
    }
    return options;
}

/* Whether a repartition follows the source. */
static bool is_regrouped(const struct scenario *scenario)
{
    return scenario->topology == TOPOLOGY_REGROUP || scenario->topology == TOPOLOGY_WINDOWS;
}

static void choose_shape(struct scenario *scenario)
{
    static const enum topology topologies[] = {TOPOLOGY_COPY, TOPOLOGY_COUNT,  TOPOLOGY_REGROUP,
                                               TOPOLOGY_JOIN, TOPOLOGY_TIMERS, TOPOLOGY_WALL,
                                               TOPOLOGY_WALL, TOPOLOGY_WALL};
    random_init(&scenario->random, scenario->seed ^ 0x5eed);
    scenario->topology = topologies[below(scenario, sizeof topologies / sizeof *topologies)];
    if (sim_handover_is_on(scenario->seed) && one_in(scenario, 2)) {
        scenario->topology = TOPOLOGY_REGROUP;
    }
    scenario->sorts = scenario->seed % 10 == 7;
    if (scenario->seed % 5 == 3 || scenario->sorts) {
        scenario->topology = TOPOLOGY_WINDOWS;
    }
    scenario->partitions = 1 + (int32_t)below(scenario, 4);
    scenario->regrouped = scenario->partitions;
    scenario->keys = 1 + (int32_t)below(scenario, 12);
    scenario->records = 200 + (int32_t)below(scenario, 600);
    scenario->burst = one_in(scenario, 3) ? 100 : 20;
    scenario->faults_ms = 40000;
    if (scenario->topology == TOPOLOGY_WALL && one_in(scenario, 6)) {
        scenario->tombstone_ms = 40000;
        scenario->faults_ms = 150000;
    }
    scenario->static_membership = one_in(scenario, 2);
    scenario->bad_records = one_in(scenario, 3);
    scenario->letters = scenario->seed % 2 == 0;
    scenario->empty_partition = scenario->partitions > 1 && one_in(scenario, 4)
                                    ? (int32_t)below(scenario, (uint64_t)scenario->partitions)
                                    : -1;
    scenario->lonely = one_in(scenario, 3);
    scenario->until_end = one_in(scenario, 5);
    scenario->epilogue =
        one_in(scenario, 3) ? (enum epilogue)below(scenario, EPILOGUE_KINDS) : EPILOGUE_NONE;
    scenario->restore_batch = one_in(scenario, 2) ? 0 : 1 + (int64_t)below(scenario, 30);
    scenario->goes_on = one_in(scenario, 2);
    scenario->fast = one_in(scenario, 3);
    scenario->schedules = one_in(scenario, 2);
    scenario->workers = one_in(scenario, 2) ? 1 : 1 + (uint32_t)below(scenario, 3);
    /* Nobody may wait for a dead owner's transaction, but the successor of a stateless claim. */
    bool stateful = scenario->topology != TOPOLOGY_COPY && !is_regrouped(scenario);
    scenario->transaction_ms = one_in(scenario, 2) ? 5000 : stateful ? 600000 : 30000;
    scenario->joined = scenario->topology == TOPOLOGY_JOIN;
    if (scenario->topology == TOPOLOGY_WINDOWS) {
        scenario->epilogue = scenario->epilogue == EPILOGUE_NONE ? EPILOGUE_NONE : EPILOGUE_RESET;
        scenario_choose_windows(scenario);
    }
    scenario_choose_outlets(scenario);
}

static const leat_operator *choose_operator(const struct scenario *scenario)
{
    if (scenario->front == FRONT_LOOKUP) {
        return lookup_table_operator();
    }
    if (scenario->sorts) {
        static const int64_t graces_ms[] = {-1, INT64_MAX, 0, CHAIN_TICK_MS, INT64_MAX};
        return order_chain_operator(scenario->levels == 2, graces_ms[scenario->seed / 10 % 5]);
    }
    return scenario->topology == TOPOLOGY_TIMERS    ? timer_chain_operator()
           : scenario->topology == TOPOLOGY_WALL    ? wall_chain_operator(scenario->schedules)
           : scenario->topology == TOPOLOGY_WINDOWS ? windows_chain_operator()
                                                    : chain_operator();
}

static void attach_registry(const struct scenario *scenario)
{
    if (sim_registry_in(scenario->seed)) {
        sim_registry_attach(scenario->world->sim, scenario->world->cluster, scenario->faults_ms);
    }
}

static void make_topics(const struct scenario *scenario)
{
    struct sim_cluster *cluster = scenario->world->cluster;
    sim_topic_make(cluster, "in", scenario->partitions - scenario->grows, false);
    sim_topic_make(cluster, "out", scenario->partitions, false);
    sim_topic_make(cluster, "dead", 2, false);
    if (scenario->joined) {
        sim_topic_make(cluster, "in2", scenario->partitions, false);
    }
    if (scenario->topology != TOPOLOGY_COPY && !is_regrouped(scenario)) {
        sim_topic_make(cluster, "app-in-changelog", scenario->partitions, true);
    }
    if (sim_placement_is_sticky(scenario->seed)) {
        sim_placement_attach(cluster);
        sim_topic_make(cluster, SIM_PLACEMENT_TOPIC, PLACEMENT_PARTITIONS, false);
    }
    if (is_regrouped(scenario)) {
        sim_topic_make(cluster, "app-by_key-repartition", scenario->regrouped, false);
        if (!scenario->combines && sim_below(scenario->world->sim, 2) == 0) {
            /* Packs are then full after a few records. Partials may be larger than this. */
            sim_topic_find(cluster, "app-by_key-repartition")->facts.max_message_size = 600;
        }
        sim_topic_make(cluster, "app-by_key-changelog", scenario->regrouped, true);
    }
    if (scenario->topology == TOPOLOGY_WINDOWS) {
        sim_topic_make(cluster, "late", 1, false);
    }
    if (front_has_table(scenario->front)) {
        sim_topic_make(cluster, "rows", scenario->partitions, false);
    }
    if (scenario->front == FRONT_WAIT) {
        sim_topic_make(cluster, "app-in-changelog", scenario->partitions, true);
    }
    if (scenario->front == FRONT_REGROUPED) {
        sim_topic_make(cluster, "app-front_table-repartition", scenario->partitions, false);
        sim_topic_make(cluster, "app-front_table-changelog", scenario->partitions, true);
    }
    if (scenario->front == FRONT_DIAMOND || scenario->front == FRONT_LOOKUP) {
        sim_topic_make(cluster, "app-round-repartition", scenario->partitions, false);
    }
    if (scenario->levels == 2) {
        sim_topic_make(cluster, "app-again-repartition", scenario->regrouped, false);
        sim_topic_make(cluster, "app-again-changelog", scenario->regrouped, true);
    }
    if (scenario->outlets && scenario->topology != TOPOLOGY_COPY) {
        sim_topic_make(cluster, "app-derived-repartition", scenario->partitions, false);
    }
}

void scenario_set_up(struct scenario *scenario, enum scenario_store store, bool verbose)
{
    choose_shape(scenario);
    scenario->lmdb = store == STORE_LMDB || (store == STORE_CHOSEN && one_in(scenario, 32));
    struct world_options options = choose_world(scenario, verbose);
    scenario->compacts = options.faults.compact_ms > 0;
    scenario->world = world_create(&options);
    /* No log changes in these seeds, so comparing one must never stop a run. Under intents, the
       source loses records as if it were compacted. */
    sim_allow_log_changes(
        scenario->world->cluster,
        (struct sim_log_changes){.possible = scenario->seed % 7 == 5,
                                 .hides_policy = scenario->seed % 7 == 5 && scenario->intents});
    struct sim_disk_faults disk = choose_disk(scenario);
    sim_store_attach(scenario->world->sim, &disk);
    struct error error;
    const leat_operator *chain = choose_operator(scenario);
    ensure(plugin_adopt(chain_has_blocks(scenario) ? chain_with_blocks(chain) : chain, "chain",
                        &scenario->chain, &error) == STATUS_OK);
    if (scenario->front != FRONT_NONE) {
        ensure(plugin_adopt(front_operator(scenario->front, scenario->combines), "front",
                            &scenario->front_plugin, &error) == STATUS_OK);
    }
    if (scenario->front == FRONT_REGROUPED) {
        ensure(plugin_adopt(front_part_operator(), "part", &scenario->part_plugin, &error) ==
               STATUS_OK);
    }
    if (scenario->outlets) {
        ensure(plugin_adopt_outlet(scenario->intents ? sim_outlet_intents_descriptor()
                                                     : sim_outlet_descriptor(),
                                   "database", &scenario->database, &error) == STATUS_OK);
        sim_outlet_attach(scenario->world->sim, &scenario->outlet_faults, judge_commit, scenario);
    }
    for (uint32_t i = 0; i < options.instance_count; i++) {
        make_program(scenario, &scenario->processes[i], scenario->world->instances[i].name);
    }
    attach_registry(scenario);
    make_topics(scenario);
    note_topics(scenario);
    if (scenario->intents) {
        scenario_lose_records(scenario, 0);
    }
    scenario->slow_records = scenario->transaction_ms < CHAIN_SLOW_MS && one_in(scenario, 2);
    chain_set_sim(scenario->world->sim);
    chain_set_prepare(scenario->world->sim, scenario->seed);
    sim_at(scenario->world->sim, 0,
           scenario->topology == TOPOLOGY_WINDOWS ? scenario_feed_windows : feed, scenario, 0);
}
