/* SPDX-License-Identifier: Apache-2.0 */
#include "rollout.h"

#include "base/hash.h"
#include "base/log.h"
#include "engine/change/shape_wait.h"
#include "sim_placement.h"
#include "sim_remote.h"
#include "workers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEYS = 12, FAULTS_MS = 40000, PATIENCE_MS = 120000, FEED_US = 150000 };

enum file {
    FILE_NARROW,    /* It counts the keys of "in". */
    FILE_WIDE,      /* It counts those of "more" too. */
    FILE_REFUSED,   /* It is the narrow one, and its node has another signature. */
    FILE_REGROUPED, /* It is the wide one, and reads "in" through a repartition. */
    FILES
};

static const char *const topics[] = {"in", "more"};

struct host {
    struct config *configs[FILES];
    struct program *programs[FILES];
    enum file file, next; /* It runs the first, and starts with the second. */
    atomic_int stop;
    struct broker *joined;          /* NULL unless "in" is remote. */
    bool refused, grown, recreated; /* It has ended so since the flag was cleared. */
    int64_t started_us;
};

struct rollout {
    struct world *world;
    struct sim_cluster *remote;   /* It has the topic "in"; NULL if the job's own cluster has. */
    struct sim_cluster *replaced; /* The former remote one, in the last phase. */
    struct host hosts[WORLD_INSTANCE_LIMIT];
    uint32_t workers;
    int32_t partitions;
    bool orderly; /* No two shapes can meet, so no instance may end for that reason. */
    bool feeding, growing, probed, ending;
    int64_t fed[2][KEYS], seen[2][KEYS]; /* By topic and key. */
    struct verdict *verdict;
};

__attribute__((format(printf, 2, 3))) static void fail(struct rollout *rollout, const char *format,
                                                       ...)
{
    if (rollout->verdict->failure[0] == '\0') {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(rollout->verdict->failure, SCENARIO_TEXT_SIZE, format, arguments);
        va_end(arguments);
    }
}

static bool has_failed(struct world *world)
{
    const struct rollout *rollout = world->options.context;
    return rollout->verdict->failure[0] != '\0';
}

static struct sim_cluster *cluster_of(const struct rollout *rollout, const char *topic)
{
    return rollout->remote != NULL && strcmp(topic, "in") == 0 ? rollout->remote
                                                               : rollout->world->cluster;
}

/* ---- The files ---- */

static leat_status open_first(leat_context *context, void **self)
{
    leat_declare_state(context, 1, NULL, 0);
    return chain_open(context, self);
}

static leat_status open_second(leat_context *context, void **self)
{
    leat_declare_state(context, 2, NULL, 0);
    return chain_open(context, self);
}

static void load_file(struct rollout *rollout, uint32_t index, enum file file, bool dynamic)
{
    static leat_operator operators[2];
    struct host *host = &rollout->hosts[index];
    bool wide = file == FILE_WIDE || file == FILE_REGROUPED;
    AUTO_FREE char *regroup = memory_format("\"in\": {\"from\": \"in_all\", \"partitions\": %d}",
                                            (int)rollout->partitions);
    AUTO_FREE char *text = memory_format(
        "{\"application\": \"app\", \"instance\": \"%s\", \"workers\": %u, \"broker\": {\"kind\": "
        "\"local\", \"directory\": \"none\", \"session_timeout\": %d, \"transaction_timeout\": "
        "5000, \"membership\": \"%s\", \"assignment\": \"%s\"}, \"state\": {\"directory\": "
        "\"%s\"}, \"sources\": {\"%s\": "
        "{\"topic\": \"in\"%s}%s}, \"clusters\": {\"shop\": {\"directory\": \"none\"}}, "
        "\"repartitions\": {%s}, \"operators\": {\"chain\": {\"use\": "
        "\"chain\", \"from\": [\"in\"%s]}}, \"sinks\": {\"out\": {\"topic\": \"out\", \"from\": "
        "\"chain\"}}}",
        rollout->world->instances[index].name, rollout->workers, (int)SCENARIO_SESSION_MS,
        dynamic ? "dynamic" : "static", sim_placement_key(rollout->world->options.seed),
        rollout->world->options.directory, file == FILE_REGROUPED ? "in_all" : "in",
        rollout->remote != NULL ? ", \"cluster\": \"shop\"" : "",
        wide ? ", \"more\": {\"topic\": \"more\"}" : "", file == FILE_REGROUPED ? regroup : "",
        wide ? ", \"more\"" : "");
    leat_operator *descriptor = &operators[file == FILE_REFUSED];
    *descriptor = *chain_operator();
    descriptor->init = file == FILE_REFUSED ? open_second : open_first;
    struct error error;
    ensure(config_parse(text, strlen(text), "/simulation.json", NULL, &host->configs[file],
                        &error) == STATUS_OK);
    ensure(program_adopt(host->configs[file], descriptor, &host->programs[file], &error) ==
           STATUS_OK);
}

/* ---- The life of a process ---- */

static struct host *host_of(const struct instance *instance)
{
    struct rollout *rollout = instance->world->options.context;
    return &rollout->hosts[instance->index];
}

static struct broker *broker_of(const struct instance *instance)
{
    return host_of(instance)->joined != NULL ? host_of(instance)->joined : instance->broker;
}

static void drop_remote(struct instance *instance)
{
    sim_remote_drop(host_of(instance)->joined);
    host_of(instance)->joined = NULL;
}

/* The first process that starts after the healing tests its consumer. */
static void join_remote(struct rollout *rollout, struct instance *instance)
{
    struct broker *remote = sim_broker_open(rollout->remote, &instance->world->options.settings);
    host_of(instance)->joined = sim_remote_join(instance, remote, false);
    if (rollout->orderly && !rollout->probed) {
        rollout->probed = true;
        if (!sim_remote_keeps_rebalance_rule(broker_of(instance))) {
            fail(rollout, "a remote record comes between a rebalance event and its answer");
        }
    }
}

static bool pause_start(void *self, int64_t ms)
{
    struct instance *instance = self;
    clock_sleep_ms(&instance->clock.clock, ms);
    return atomic_load(&host_of(instance)->stop) == 0;
}

static void judge_end(struct rollout *rollout, const struct instance *instance, enum status status,
                      const struct error *error)
{
    struct host *host = host_of(instance);
    if (status == STATUS_OK || status == STATUS_RETRY || error->code == ERROR_FENCED) {
        return;
    }
    sim_note(rollout->world->sim, "%s ends: %s", instance->name, error->text);
    if (host->file == FILE_REFUSED && status == STATUS_BAD_CONFIG) {
        host->refused = true;
    } else if (rollout->growing && strstr(error->text, "in has grown") != NULL) {
        host->grown = true;
    } else if (rollout->replaced != NULL && strstr(error->text, "shop/in was recreated") != NULL) {
        host->recreated = true;
    } else if (rollout->orderly || strstr(error->text, "another version of the file") == NULL) {
        fail(rollout, "instance %s stopped: %s", instance->name, error->text);
    }
}

static bool live(struct instance *instance)
{
    struct world *world = instance->world;
    struct rollout *rollout = world->options.context;
    struct host *host = host_of(instance);
    instance->broker = sim_broker_open(world->cluster, &world->options.settings);
    if (rollout->remote != NULL) {
        join_remote(rollout, instance);
    }
    atomic_store(&host->stop, rollout->ending);
    host->file = host->next;
    host->started_us = sim_now_us(world->sim);
    sim_note(world->sim, "%s starts with file %d", instance->name, (int)host->file);
    const struct shape_wait wait = {.program = host->programs[host->file],
                                    .broker = broker_of(instance),
                                    .clock = &instance->clock.clock,
                                    .pause = pause_start,
                                    .self = instance};
    struct prepared_topics prepared = {0};
    struct error error = {0};
    enum status status = shape_wait_and_prepare(&wait, &prepared, &error);
    if (status == STATUS_OK && host->file == FILE_REFUSED) {
        fail(rollout, "instance %s joins with a file that cannot read the state", instance->name);
    }
    if (status == STATUS_OK) {
        const struct worker_options options = {
            .program = wait.program, .broker = wait.broker, .stop = &host->stop};
        status = workers_run(instance, options, &prepared, &error);
    }
    prepare_finish(&prepared);
    judge_end(rollout, instance, status, &error);
    return !rollout->ending;
}

static void interrupt(struct instance *instance)
{
    atomic_store(&host_of(instance)->stop, 1);
}

/* ---- Input and results ---- */

static void feed(void *subject, uint64_t number)
{
    struct rollout *rollout = subject;
    struct world *world = rollout->world;
    if (rollout->feeding) {
        uint64_t topic = sim_below(world->sim, 2);
        uint64_t index = sim_below(world->sim, KEYS);
        const char key[] = {(char)('0' + topic), (char)('a' + index), '\0'};
        struct sim_cluster *cluster = cluster_of(rollout, topics[topic]);
        int32_t count = sim_partition_count(cluster, topics[topic]);
        (void)sim_append(cluster, topics[topic], hash_partition(key, 2, count), bytes_of(key),
                         bytes_of("x"), sim_wall_ms(world->sim));
        rollout->fed[topic][index] += 1;
    }
    if (!rollout->ending) {
        sim_at(world->sim, sim_now_us(world->sim) + sim_between(world->sim, 0, FEED_US), feed,
               rollout, number);
    }
}

/* The results of a key count from 1, without a gap or a repeat. */
static bool judge_result(void *context, const struct broker_record *record)
{
    struct rollout *rollout = context;
    const char *key = record->key.data;
    char text[CHAIN_TEXT_SIZE];
    (void)snprintf(text, sizeof text, "%.*s", (int)record->value.size,
                   (const char *)record->value.data);
    int64_t *seen = &rollout->seen[key[0] - '0'][key[1] - 'a'];
    if (strtoll(text, NULL, 10) != ++*seen) {
        fail(rollout, "result %lld of key %.2s is %s", (long long)*seen, key, text);
    }
    return true;
}

/* Whether every instance runs its next file, and all that this file reads has its result. */
static bool is_done(struct world *world)
{
    struct rollout *rollout = world->options.context;
    memset(rollout->seen, 0, sizeof rollout->seen);
    sim_read_committed(world->cluster, "out", 0, judge_result, rollout);
    size_t size =
        rollout->hosts[0].next == FILE_NARROW ? sizeof *rollout->fed : sizeof rollout->fed;
    bool done = memcmp(rollout->seen, rollout->fed, size) == 0;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        const struct host *host = &rollout->hosts[i];
        done = done && host->file == host->next && world->instances[i].fiber_count > 0 &&
               sim_now_us(world->sim) - host->started_us > SCENARIO_SESSION_MS * INT64_C(4000);
    }
    return done || has_failed(world);
}

/* ---- The phases ---- */

static void restart(struct rollout *rollout, uint32_t index, enum file file)
{
    rollout->hosts[index].next = file;
    interrupt(&rollout->world->instances[index]);
}

static void roll_to(struct rollout *rollout, enum file file)
{
    struct world *world = rollout->world;
    rollout->feeding = true;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        restart(rollout, i, file);
        (void)world_run(world, sim_between(world->sim, 1, 4000), has_failed);
    }
    (void)world_run(world, 2000, has_failed);
    rollout->feeding = false;
    if (!world_run(world, PATIENCE_MS, is_done)) {
        fail(rollout, "no progress after a rolling restart to file %d", (int)file);
    }
}

static void deploy_at_random(struct rollout *rollout)
{
    struct world *world = rollout->world;
    enum file target = FILE_NARROW;
    rollout->feeding = true;
    while (sim_now_us(world->sim) < FAULTS_MS * INT64_C(1000) && !has_failed(world)) {
        (void)world_run(world, sim_between(world->sim, 1, 3000), has_failed);
        target = sim_chance(world->sim, 1500) ? (enum file)(FILE_WIDE - target) : target;
        uint32_t index = (uint32_t)sim_below(world->sim, world->options.instance_count);
        if (rollout->hosts[index].next != target) {
            restart(rollout, index, target);
        }
    }
}

static bool is_refused(struct world *world)
{
    return host_of(&world->instances[0])->refused || has_failed(world);
}

static bool all_saw_growth(struct world *world)
{
    bool all = true;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        all = all && host_of(&world->instances[i])->grown;
    }
    return all || has_failed(world);
}

static bool all_stopped(struct world *world)
{
    bool all = true;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        all = all && world->instances[i].stopped;
    }
    return all;
}

static bool saw_recreation(struct world *world)
{
    return host_of(&world->instances[0])->recreated || has_failed(world);
}

/* While no instance runs, another cluster with longer logs takes the place of the remote one. */
static void recreate_remote(struct rollout *rollout)
{
    struct world *world = rollout->world;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        world_crash(&world->instances[i], 1000);
    }
    rollout->replaced = rollout->remote;
    rollout->remote = sim_cluster_create(world->sim, &(struct sim_faults){0});
    int32_t count = sim_partition_count(rollout->replaced, "in");
    sim_topic_make(rollout->remote, "in", count, false);
    for (int32_t p = 0; p < count; p++) {
        for (int64_t left = sim_log_end(rollout->replaced, "in", p); left >= 0; left--) {
            (void)sim_append(rollout->remote, "in", p, bytes_of("0a"), bytes_of("y"), 1);
        }
    }
    if (!world_run(world, PATIENCE_MS, saw_recreation)) {
        fail(rollout, "an instance goes on in a remote topic that was recreated");
    }
}

static void run_phases(struct rollout *rollout)
{
    struct world *world = rollout->world;
    world_start(world);
    deploy_at_random(rollout);
    world_heal(world);
    if (rollout->remote != NULL) {
        sim_cluster_heal(rollout->remote);
    }
    roll_to(rollout, FILE_WIDE);
    rollout->orderly = true;
    roll_to(rollout, FILE_NARROW);
    restart(rollout, 0, FILE_REFUSED);
    if (!world_run(world, PATIENCE_MS, is_refused)) {
        fail(rollout, "a file with another signature is not refused");
    }
    roll_to(rollout, FILE_WIDE);

    rollout->growing = rollout->feeding = true;
    sim_topic_grow(cluster_of(rollout, "in"), "in", rollout->partitions + 2);
    if (!world_run(world, PATIENCE_MS, all_saw_growth)) {
        fail(rollout, "an instance does not stop after its source has grown");
    }
    if (rollout->remote != NULL) {
        sim_topic_grow(world->cluster, SIM_STAND_IN, rollout->partitions + 2);
    }
    roll_to(rollout, FILE_REGROUPED);
    if (rollout->remote != NULL) {
        recreate_remote(rollout);
    }
    rollout->ending = true;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        interrupt(&world->instances[i]);
    }
    if (!world_run(world, PATIENCE_MS, all_stopped)) {
        fail(rollout, "an instance does not stop");
    }
}

static void take_log(void *opaque, const char *line)
{
    struct rollout *rollout = opaque;
    marks_note(&rollout->verdict->marks, line);
    sim_note(rollout->world->sim, "  log: %s", line + strcspn(line, " "));
}

static void set_up(struct rollout *rollout, uint64_t seed, const char *directory, bool verbose,
                   bool remote)
{
    struct random random;
    random_init(&random, seed);
    const struct world_options options = {
        .seed = seed,
        .instance_count = 1 + (uint32_t)random_below(&random, 3),
        .faults = {.slow = 50, .broken = 50, .late_ms = 2000, .marker_ms = 300, .scan_ms = 500},
        .instance_faults = {.points = 1000 + random_below(&random, 8000),
                            .crash = 2,
                            .pause = 4,
                            .stop = 1,
                            .pause_ms = 9000,
                            .restart_ms = 4000},
        .settings = {.session_timeout_ms = SCENARIO_SESSION_MS,
                     .transaction_timeout_ms = 5000,
                     .callback_timeout_ms = SCENARIO_CALLBACK_MS},
        .directory = directory,
        .body = live,
        .stop = interrupt,
        .died = drop_remote,
        .context = rollout,
        .verbose = verbose};
    bool dynamic = random_below(&random, 4) == 0;
    rollout->workers = 1 + (uint32_t)random_below(&random, WORKERS_LIMIT);
    rollout->partitions = (int32_t)(options.instance_count * rollout->workers);
    struct world *world = rollout->world = world_create(&options);
    if (sim_placement_is_sticky(seed)) {
        sim_placement_attach(world->cluster);
    }
    log_set_sink(take_log, rollout);
    sim_store_attach(world->sim, &(struct sim_disk_faults){0});
    if (remote) {
        const struct sim_faults faults = {
            .slow = 50, .broken = 50, .late_ms = 2000, .cut_ms = 8000};
        rollout->remote = sim_cluster_create(world->sim, &faults);
    }
    sim_topic_make(cluster_of(rollout, "in"), "in", rollout->partitions, false);
    sim_topic_make(world->cluster, "more", rollout->partitions, false);
    sim_topic_make(world->cluster, "out", 1, false);
    for (uint32_t i = 0; i < options.instance_count * FILES; i++) {
        load_file(rollout, i / FILES, (enum file)(i % FILES), dynamic);
    }
    (void)snprintf(rollout->verdict->setup, sizeof rollout->verdict->setup,
                   "rollout%s, %u instances (%s) of %u workers",
                   remote ? " with a remote source" : "", options.instance_count,
                   dynamic ? "dynamic" : "static", rollout->workers);
    sim_at(world->sim, 0, feed, rollout, 0);
}

static void run_once(uint64_t seed, const char *directory, bool verbose, bool remote,
                     struct verdict *verdict)
{
    struct rollout rollout = {.verdict = verdict};
    *verdict = (struct verdict){.seed = seed};
    set_up(&rollout, seed, directory, verbose, remote);
    run_phases(&rollout);
    struct world *world = rollout.world;
    verdict->hash = sim_trace_hash(world->sim);
    verdict->virtual_ms = sim_now_us(world->sim) / 1000;
    verdict->crashes = world->crashes;
    verdict->pauses = world->pauses;
    verdict->stops = world->stops;
    verdict->statistics = *sim_cluster_statistics(world->cluster);
    log_set_sink(NULL, NULL);
    uint32_t count = world->options.instance_count;
    world_destroy(world);
    if (rollout.remote != NULL) {
        sim_cluster_destroy(rollout.remote);
    }
    if (rollout.replaced != NULL) {
        sim_cluster_destroy(rollout.replaced);
    }
    for (uint32_t i = 0; i < count * FILES; i++) {
        program_destroy(rollout.hosts[i / FILES].programs[i % FILES]);
        config_destroy(rollout.hosts[i / FILES].configs[i % FILES]);
    }
    sim_store_attach(NULL, NULL);
    sim_store_reset();
}

void rollout_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict)
{
    run_once(seed, directory, verbose, false, verdict);
    if (verdict->failure[0] == '\0') {
        AUTO_FREE char *second = memory_format("%s/remote", directory);
        struct verdict remote;
        run_once(seed, second, verbose, true, &remote);
        verdict->crashes += remote.crashes;
        verdict->pauses += remote.pauses;
        *verdict = remote.failure[0] != '\0' ? remote : *verdict;
    }
}
