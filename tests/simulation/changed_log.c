/* SPDX-License-Identifier: Apache-2.0 */
#include "changed_log.h"

#include "base/log.h"
#include "engine/change/shape_wait.h"
#include "sim_remote.h"
#include "workers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PARTITION_LIMIT = 3, FIRST_RECORDS = 4, ROUNDS = 20, PATIENCE_MS = 120000, CALM_MS = 15000 };

enum change_kind {
    CHANGE_NONE,
    CHANGE_COPY, /* A copy with the same records at the same offsets replaces the topic. */
    CHANGE_REPLACE,
    CHANGE_TRUNCATE, /* of partition 0 */
    CHANGE_KINDS
};

/* What the seed decides. */
struct change_plan {
    enum change_kind change;
    struct sim_log_changes told;
    int32_t partitions;
    bool remote, compacted;
    bool goes_on;   /* "on_offset_lost" is "earliest", and not "stop". */
    bool quiet;     /* "start" is "latest", and no record comes before the change. */
    bool retained;  /* Retention empties the logs before the change. */
    bool has_gap;   /* Afterwards the logs have no record where the last one was. */
    bool running;   /* The instances run during the change. */
    bool unnoticed; /* Their consumers count an interruption only after they have read on. */
};

struct host {
    struct config *config;
    struct program *program;
    struct broker *joined;
    atomic_int stop;
};

struct changed_log {
    struct change_plan plan;
    struct world *world;
    struct sim_cluster *source; /* It has the topic "in". */
    struct host hosts[WORLD_INSTANCE_LIMIT];
    int64_t serial;                          /* It is the value of the next record. */
    struct buffer expected[PARTITION_LIMIT]; /* the values that must be copied, in order */
    bool changed, proved, warned;
    char failure[SCENARIO_TEXT_SIZE];
};

static void fail(struct changed_log *self, const char *text)
{
    if (self->failure[0] == '\0') {
        (void)snprintf(self->failure, sizeof self->failure, "%s", text);
    }
}

static bool is_harmful(const struct change_plan *plan)
{
    return plan->change == CHANGE_REPLACE || plan->change == CHANGE_TRUNCATE;
}

/* ---- The life of a process ---- */

static void take_log(void *opaque, const char *line)
{
    struct changed_log *self = opaque;
    self->proved |= strstr(line, "was recreated, or its log was truncated") != NULL;
    self->warned |= strstr(line, "so run topology reset") != NULL;
    sim_note(self->world->sim, "  log: %s", line + strcspn(line, " "));
}

static struct host *host_of(const struct instance *instance)
{
    return &((struct changed_log *)instance->world->options.context)->hosts[instance->index];
}

static void drop_remote(struct instance *instance)
{
    sim_remote_drop(host_of(instance)->joined);
    host_of(instance)->joined = NULL;
}

static void interrupt(struct instance *instance)
{
    atomic_store(&host_of(instance)->stop, 1);
}

static bool pause_start(void *instance, int64_t ms)
{
    clock_sleep_ms(&((struct instance *)instance)->clock.clock, ms);
    return atomic_load(&host_of(instance)->stop) == 0;
}

static bool live(struct instance *instance)
{
    struct world *world = instance->world;
    struct changed_log *self = world->options.context;
    struct host *host = host_of(instance);
    struct broker *broker = sim_broker_open(world->cluster, &world->options.settings);
    instance->broker = broker;
    if (self->plan.remote) {
        broker = host->joined = sim_remote_join(
            instance, sim_broker_open(self->source, &world->options.settings), self->plan.goes_on);
    }
    atomic_store(&host->stop, 0);
    const struct shape_wait wait = {.program = host->program,
                                    .broker = broker,
                                    .clock = &instance->clock.clock,
                                    .pause = pause_start,
                                    .self = instance};
    struct prepared_topics prepared = {0};
    struct error error = {0};
    enum status status = shape_wait_and_prepare(&wait, &prepared, &error);
    if (status == STATUS_OK) {
        const struct worker_options options = {
            .program = host->program, .broker = broker, .stop = &host->stop};
        status = workers_run(instance, options, &prepared, &error);
    }
    prepare_finish(&prepared);
    if (status == STATUS_OK || status == STATUS_RETRY || error.code == ERROR_FENCED) {
        return true;
    }
    take_log(self, error.text);
    if (!self->changed || !is_harmful(&self->plan) || self->plan.goes_on || !self->proved) {
        fail(self, error.text);
    }
    return false;
}

/* ---- Input and results ---- */

static bool note_value(void *context, const struct broker_record *record)
{
    buffer_append(context, record->value.data, record->value.size);
    return true;
}

static void feed(struct changed_log *self, int32_t partition, int64_t count, bool expected)
{
    for (int64_t i = 0; i < count; i++) {
        char value[32];
        (void)snprintf(value, sizeof value, "%" PRId32 ":%" PRId64 " ", partition, self->serial++);
        (void)sim_append(self->source, "in", partition, bytes_of(value), bytes_of(value), 1);
        if (expected) {
            buffer_append(&self->expected[partition], value, strlen(value));
        }
    }
}

static bool note_result(void *context, const struct broker_record *record)
{
    return note_value((struct buffer *)context + (*(const char *)record->value.data - '0'), record);
}

static bool has_expected_results(const struct changed_log *self)
{
    struct buffer results[PARTITION_LIMIT] = {0};
    sim_read(self->world->cluster, "out", 0, 0, note_result, results);
    bool equal = true;
    for (int32_t p = 0; p < self->plan.partitions; p++) {
        const struct buffer *expected = &self->expected[p];
        equal =
            equal && results[p].size == expected->size &&
            (expected->size == 0 || memcmp(results[p].data, expected->data, expected->size) == 0);
        buffer_finish(&results[p]);
    }
    return equal;
}

static bool has_failed(struct world *world)
{
    return ((const struct changed_log *)world->options.context)->failure[0] != '\0';
}

static bool is_committed(struct world *world)
{
    const struct changed_log *self = world->options.context;
    bool all = sim_cluster_settled(world->cluster);
    for (int32_t p = 0; p < self->plan.partitions; p++) {
        all = all &&
              sim_group_offset(world->cluster, "app", self->plan.remote ? SIM_STAND_IN : "in", p) ==
                  sim_log_end(self->source, "in", p);
    }
    return all || has_failed(world);
}

/* ---- The phases ---- */

static void empty_logs(struct changed_log *self)
{
    for (int32_t p = 0; p < self->plan.partitions && self->plan.retained; p++) {
        sim_retain(self->source, "in", p, sim_log_end(self->source, "in", p));
    }
}

static void copy_under_faults(struct changed_log *self)
{
    struct world *world = self->world;
    for (int32_t p = 0; p < self->plan.partitions; p++) {
        feed(self, p, FIRST_RECORDS, !self->plan.quiet);
    }
    if (self->plan.quiet) {
        empty_logs(self);
        world_heal(world); /* A start that cannot read the source takes no fingerprint. */
    }
    world_start(world);
    for (int round = 0; round < ROUNDS && !self->plan.quiet; round++) {
        feed(self, round % self->plan.partitions, sim_between(world->sim, 1, 40), true);
        sim_interrupt(self->source);
        (void)world_run(world, sim_between(world->sim, 1, 1000), has_failed);
    }
    world_heal(world);
    (void)world_run(world, CALM_MS, has_failed);
    if (!world_run(world, PATIENCE_MS, is_committed) || !has_expected_results(self)) {
        fail(self, "the source is not copied exactly before its log changes");
    }
    if (self->plan.has_gap) { /* After a comparison, no earlier fingerprint can tell the change. */
        sim_interrupt(self->source);
        (void)world_run(world, CALM_MS, has_failed);
    }
    empty_logs(self);
}

/* Each new log reaches at least to the old position, so no fetch is out of range. */
static void change_partition(struct changed_log *self, int32_t partition, int64_t old_end)
{
    const struct change_plan *plan = &self->plan;
    bool harmed =
        plan->change == CHANGE_REPLACE || (plan->change == CHANGE_TRUNCATE && partition == 0);
    if (harmed && plan->change == CHANGE_TRUNCATE) {
        sim_truncate(self->source, "in", 0,
                     old_end - sim_between(self->world->sim, 1, FIRST_RECORDS));
    }
    if (harmed || !is_harmful(plan)) {
        int64_t more = sim_between(self->world->sim, plan->unnoticed || plan->has_gap, 3);
        feed(self, partition, old_end - sim_log_end(self->source, "in", partition) + more, !harmed);
    }
    if (plan->has_gap && (harmed || plan->compacted)) {
        sim_lose_record(self->source, "in", partition, old_end - 1);
    }
    if (harmed && plan->goes_on) {
        sim_read(self->source, "in", partition, 0, note_value, &self->expected[partition]);
    }
}

static void change_logs(struct changed_log *self)
{
    struct world *world = self->world;
    const struct change_plan *plan = &self->plan;
    for (uint32_t i = 0; i < world->options.instance_count && !plan->running; i++) {
        world_crash(&world->instances[i], 1000);
    }
    int64_t ends[PARTITION_LIMIT] = {0};
    for (int32_t p = 0; p < plan->partitions; p++) {
        ends[p] = sim_log_end(self->source, "in", p);
    }
    if (plan->change == CHANGE_REPLACE || plan->change == CHANGE_COPY) {
        sim_replace(self->source, "in", plan->change == CHANGE_COPY);
    }
    self->changed = true;
    for (int32_t p = 0; p < plan->partitions; p++) {
        change_partition(self, p, ends[p]);
    }
    if (plan->unnoticed) {
        (void)world_run(world, CALM_MS, has_failed);
        feed(self, 0, 1, false);
    }
    sim_interrupt(self->source);
}

static bool is_provable(const struct change_plan *plan)
{
    bool has_fingerprint = !(plan->quiet && plan->retained) && !(plan->has_gap && plan->compacted);
    return has_fingerprint ||
           (plan->change == CHANGE_REPLACE ? plan->told.has_ids
                                           : plan->told.has_reports && plan->running);
}

static void judge_outcome(struct changed_log *self)
{
    const struct change_plan *plan = &self->plan;
    (void)world_run(self->world, 2 * (int64_t)CALM_MS, has_failed);
    if (!is_harmful(plan) &&
        (self->proved || (self->warned && !(plan->has_gap && plan->compacted)))) {
        fail(self, "a log that has not changed is said to have");
    }
    if (is_harmful(plan) && !self->proved && (is_provable(plan) || !self->warned)) {
        fail(self, "a log has changed, and the job reads on");
    }
    bool may_skip = is_harmful(plan) && (self->warned || plan->unnoticed);
    if (!may_skip && !has_expected_results(self)) {
        fail(self, "the results after the change are not those that on_offset_lost asks for");
    }
}

/* ---- The set-up ---- */

static struct change_plan draw_plan(struct random *random)
{
    struct change_plan plan = {.change = (enum change_kind)random_below(random, CHANGE_KINDS),
                               .told.possible = true};
    plan.told.has_ids = plan.told.has_reports = random_below(random, 2) == 0;
    plan.partitions = 1 + (int32_t)random_below(random, PARTITION_LIMIT);
    bool *const halves[] = {&plan.remote, &plan.compacted, &plan.goes_on, &plan.has_gap,
                            &plan.running};
    for (size_t i = 0; i < sizeof halves / sizeof *halves; i++) {
        *halves[i] = random_below(random, 2) == 0;
    }
    plan.quiet = random_below(random, 4) == 0;
    plan.retained = random_below(random, 3) == 0 && plan.change != CHANGE_TRUNCATE;
    plan.unnoticed = random_below(random, 2) == 0 && plan.change == CHANGE_REPLACE &&
                     plan.running && !plan.goes_on && !plan.has_gap;
    if (plan.change == CHANGE_COPY) { /* Only its last record tells a copy from a new topic. */
        plan.retained = plan.has_gap = false;
    }
    return plan;
}

static void load_file(struct changed_log *self, uint32_t index)
{
    const struct change_plan *plan = &self->plan;
    AUTO_FREE char *text = memory_format(
        "{\"application\": \"app\", \"instance\": \"%s\", \"workers\": 1, \"broker\": {\"kind\": "
        "\"local\", \"directory\": \"none\", \"session_timeout\": %d, \"transaction_timeout\": "
        "5000}, \"state\": {\"directory\": \"%s\"}, \"sources\": {\"in\": {\"topic\": \"in\", "
        "\"start\": \"%s\", \"on_offset_lost\": \"%s\"%s}}, \"clusters\": {\"shop\": "
        "{\"directory\": \"none\"}}, \"sinks\": {\"out\": {\"topic\": \"out\", \"from\": \"in\"}}}",
        self->world->instances[index].name, (int)SCENARIO_SESSION_MS,
        self->world->options.directory, plan->quiet ? "latest" : "earliest",
        plan->goes_on ? "earliest" : "stop", plan->remote ? ", \"cluster\": \"shop\"" : "");
    struct host *host = &self->hosts[index];
    struct error error;
    ensure(config_parse(text, strlen(text), "/simulation.json", NULL, &host->config, &error) ==
           STATUS_OK);
    ensure(program_adopt(host->config, chain_operator(), &host->program, &error) == STATUS_OK);
}

static void set_up(struct changed_log *self, uint64_t seed, const char *directory, bool verbose)
{
    struct random random;
    random_init(&random, seed);
    self->plan = draw_plan(&random);
    const struct world_options options = {
        .seed = seed,
        .instance_count = 1 + (uint32_t)random_below(&random, 2),
        .faults = {.slow = 50, .broken = 50, .late_ms = 2000, .marker_ms = 300, .scan_ms = 500},
        .instance_faults = {.points = 2000,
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
        .context = self,
        .verbose = verbose};
    struct world *world = self->world = world_create(&options);
    const struct change_plan *plan = &self->plan;
    sim_note(world->sim,
             "==== changed log %d: ids=%d remote=%d compacted=%d goes_on=%d quiet=%d retained=%d "
             "gap=%d running=%d unnoticed=%d",
             (int)plan->change, plan->told.has_ids, plan->remote, plan->compacted, plan->goes_on,
             plan->quiet, plan->retained, plan->has_gap, plan->running, plan->unnoticed);
    log_set_sink(take_log, self);
    self->source =
        plan->remote ? sim_cluster_create(world->sim, &(struct sim_faults){0}) : world->cluster;
    sim_allow_log_changes(self->source, plan->told);
    sim_topic_make(self->source, "in", plan->partitions, plan->compacted);
    sim_topic_make(world->cluster, "out", 1, false);
    for (uint32_t i = 0; i < options.instance_count; i++) {
        load_file(self, i);
    }
}

void changed_log_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict)
{
    struct changed_log self = {0};
    AUTO_FREE char *own = memory_format("%s/changed", directory);
    set_up(&self, seed, own, verbose);
    copy_under_faults(&self);
    if (!has_failed(self.world)) {
        change_logs(&self);
        judge_outcome(&self);
    }
    if (has_failed(self.world)) {
        (void)snprintf(verdict->setup, sizeof verdict->setup, "changed log");
        memcpy(verdict->failure, self.failure, sizeof self.failure);
    }
    log_set_sink(NULL, NULL);
    world_destroy(self.world);
    if (self.plan.remote) {
        sim_cluster_destroy(self.source);
    }
    for (uint32_t i = 0; i < WORLD_INSTANCE_LIMIT && self.hosts[i].program != NULL; i++) {
        program_destroy(self.hosts[i].program);
        config_destroy(self.hosts[i].config);
    }
    for (int32_t p = 0; p < PARTITION_LIMIT; p++) {
        buffer_finish(&self.expected[p]);
    }
}
