/* SPDX-License-Identifier: Apache-2.0 */
#include "handed_job.h"

#include "job_world.h"

#include <stdlib.h>

enum {
    KEYS = 5,
    STEP_MS = 70,
    WINDOW_MS = 200,
    BURSTS = 8,
    BACKLOG = 600,
    CALM_US = 80000000,
    DAY_MS = 86400000
};

struct handed_job {
    struct job_world base;
    struct random random;
    int32_t partition_count;
    bool has_hold; /* Otherwise no task with state reads a source, so a can grow. */
    bool has_grown;
    int64_t b_ends_ms; /* Unless it is 0, only a gets records after this time. */
    int64_t time_ms;
    int records[KEYS], good[KEYS]; /* A record that is not good fails in the sum. */
    int in_windows[KEYS], in_order[KEYS], totals[KEYS];
    int64_t ordered_ms[KEYS], mixed_ms;
    uint64_t total_serials[KEYS]; /* of the transaction that has the last total */
    int in_topics;
};

static void add_aggregate(json_t *topology, const char *name, const char *keys)
{
    json_t *node = json_loads(keys, 0, NULL);
    json_object_set_new(node, "use", json_string("aggregate"));
    json_object_set_new(json_object_get(topology, "operators"), name, node);
    AUTO_FREE char *sink = memory_format("%s_out", name);
    json_object_set_new(json_object_get(topology, "sinks"), sink,
                        json_pack("{s:s, s:s}", "topic", name, "from", name));
}

#define COUNT "\"columns\": [\"count(*) AS n\"]"
#define WINDOWS "\"window\": \"tumbling\", \"size\": \"200ms\", \"grace\": \"0ms\", " COUNT

/* The windows of b stay open while it is idle, and their results are sorted among the records of a.
   Both meet in one task, whose watermark then passes those windows. */
static void add_hold(json_t *topology)
{
    add_aggregate(topology, "held",
                  "{\"from\": \"b\", \"per_partition\": true, \"params\": {" WINDOWS "}}");
    add_aggregate(
        topology, "mixed",
        "{\"from\": [\"a\", \"held\"], \"by\": \"'0'\", \"order\": \"time\", \"params\": {" COUNT
        "}}");
}

/* The pages of a simulated store are so large that the usual commit.size would cause spills. */
static json_t *make_topology(struct random *random, bool has_hold)
{
    json_t *topology =
        json_loads("{\"on_error\": \"skip\", \"operators\": {}, \"sinks\": {}, "
                   "\"sources\": {\"a\": {\"topic\": \"a\"}, \"b\": {\"topic\": \"b\"}}, "
                   "\"repartitions\": {\"ra\": {\"from\": \"a\"}, \"rb\": {\"from\": \"b\"}}}",
                   0, NULL);
    int records = 10 + (int)random_below(random, 40);
    json_object_set_new(topology, "commit",
                        json_pack("{s:i, s:s}", "records", records, "size", "4GiB"));
    add_aggregate(topology, "totals",
                  "{\"from\": [\"a\", \"b\"], \"by\": \"k\", "
                  "\"params\": {\"emit\": \"commit\", \"columns\": [\"sum(amount) AS n\"]}}");
    add_aggregate(topology, "windows",
                  "{\"from\": [\"ra\", \"rb\"], \"by\": \"k\", \"params\": {" WINDOWS "}}");
    add_aggregate(topology, "ordered",
                  "{\"from\": [\"ra\", \"rb\"], \"order\": \"time\", \"params\": {" COUNT "}}");
    if (has_hold) {
        add_hold(topology);
    }
    return topology;
}

/* Both sources together are in order of time, so no record may be late or out of order. */
static void feed(struct handed_job *job, int count, int bad_percent)
{
    for (int i = 0; i < count; i++) {
        int index = (int)random_below(&job->random, KEYS);
        bool is_good = (int)random_below(&job->random, 100) >= bad_percent;
        AUTO_FREE char *key = memory_format("%d", index);
        AUTO_FREE char *value =
            memory_format("{\"k\": \"%s\", \"amount\": %s}", key, is_good ? "1" : "\"none\"");
        bool is_a = job->b_ends_ms > 0 || random_below(&job->random, 2) == 0;
        int32_t partitions = job->partition_count + (is_a && job->has_grown);
        int32_t partition = (int32_t)random_below(&job->random, (uint64_t)partitions);
        job->time_ms += STEP_MS;
        (void)sim_append(job->base.world->cluster, is_a ? "a" : "b", partition, bytes_of(key),
                         bytes_of(value), job->time_ms);
        job->records[index] += 1;
        job->good[index] += is_good;
    }
}

/* ---- The results ---- */

static int key_of(const struct broker_record *record)
{
    return *(const char *)record->key.data - '0';
}

static int number_of(const struct broker_record *record)
{
    json_auto_t *value = json_loadb(record->value.data, record->value.size, 0, NULL);
    return (int)json_integer_value(json_object_get(value, "n"));
}

static bool check_total(void *self, const struct broker_record *record)
{
    struct handed_job *job = self;
    int key = key_of(record);
    uint64_t serial = sim_transaction_at(job->base.world->cluster, "totals", 0, record->offset);
    if (job->total_serials[key] == serial) {
        job_world_fail(&job->base, "a transaction has two totals of one key");
    }
    job->total_serials[key] = serial;
    job->totals[key] = number_of(record);
    return true;
}

static bool add_window(void *self, const struct broker_record *record)
{
    ((struct handed_job *)self)->in_windows[key_of(record)] += number_of(record);
    return true;
}

static bool check_order(void *self, const struct broker_record *record)
{
    struct handed_job *job = self;
    int key = key_of(record);
    if (number_of(record) != ++job->in_order[key] || record->timestamp_ms <= job->ordered_ms[key]) {
        job_world_fail(&job->base, "a sorter has lost a record, or released it out of order");
    }
    job->ordered_ms[key] = record->timestamp_ms;
    return true;
}

/* The last windows of b must come before the records that a gets after their end. Earlier, a task
   may take one source for idle while the first records of a burst are on their way. */
static bool check_mixed(void *self, const struct broker_record *record)
{
    struct handed_job *job = self;
    if (record->timestamp_ms < job->mixed_ms && job->mixed_ms > job->b_ends_ms + WINDOW_MS) {
        job_world_fail(&job->base, "a record has passed an open window");
    }
    job->mixed_ms = record->timestamp_ms;
    return true;
}

static void check_results(struct handed_job *job)
{
    struct sim_cluster *cluster = job->base.world->cluster;
    sim_read_committed(cluster, "totals", 0, check_total, job);
    sim_read_committed(cluster, "windows", 0, add_window, job);
    sim_read_committed(cluster, "ordered", 0, check_order, job);
    sim_read_committed(cluster, "mixed", 0, check_mixed, job);
    for (int key = 0; key < KEYS; key++) {
        if (job->totals[key] != job->good[key] || job->in_windows[key] != job->records[key] ||
            job->in_order[key] != job->records[key]) {
            AUTO_FREE char *reason = memory_format(
                "key %d has the total %d of %d, and of %d records %d in windows and %d in order",
                key, job->totals[key], job->good[key], job->records[key], job->in_windows[key],
                job->in_order[key]);
            job_world_fail(&job->base, reason);
        }
    }
}

/* ---- The run ---- */

static bool count_record(void *self, const struct broker_record *record)
{
    (void)record;
    ((struct handed_job *)self)->in_topics += 1;
    return true;
}

/* Counts the committed records in the repartitions of the two sources. */
static int count_in_topics(struct handed_job *job)
{
    job->in_topics = 0;
    for (int32_t p = 0; p < job->partition_count; p++) {
        sim_read_history(job->base.world->cluster, "app-ra-repartition", p, count_record, job);
        sim_read_history(job->base.world->cluster, "app-rb-repartition", p, count_record, job);
    }
    return job->in_topics;
}

static void restart(struct handed_job *job, bool to_end)
{
    job_world_stop(&job->base);
    job_world_await_end(&job->base);
    job->base.stopping = false;
    job->base.until_end = job->base.close_windows = to_end;
    if (!job_world_has_failed(&job->base)) {
        world_revive(&job->base.world->instances[0]);
    }
}

/* A worker that interrupts its tasks after each timer spills whenever a window closes. */
static void run_calmly(struct handed_job *job)
{
    struct world *world = job->base.world;
    bool must_bypass = job->base.processes[0].config->workers == 1 && world->options.seed % 3 != 0;
    world_heal(world);
    restart(job, false);
    sim_wait_us(world->sim, CALM_US);
    int before = count_in_topics(job);
    feed(job, BACKLOG, 0);
    sim_wait_us(world->sim, CALM_US);
    if (must_bypass && count_in_topics(job) != before) {
        job_world_fail(&job->base, "a calm sole worker has written to its repartitions");
    }
    feed(job, 1, 100);
    feed(job, BACKLOG, 0);
    sim_wait_us(world->sim, CALM_US);
    struct worker_options options = {0};
    sim_handover_set_options(&options, world->options.seed);
    if (must_bypass && options.handover_is_hasty && count_in_topics(job) - before > BACKLOG / 2) {
        job_world_fail(&job->base, "no progress: the hand-over stays closed under a backlog");
    }
}

/* Event time must wait for the idle source, or for a partition that the group does not know yet. */
static void hold_time_back(struct handed_job *job)
{
    struct world *world = job->base.world;
    job->b_ends_ms = job->has_hold ? job->time_ms : 0;
    job->has_grown = !job->has_hold;
    if (job->has_grown) {
        sim_topic_grow(world->cluster, "a", job->partition_count + 1);
    }
    feed(job, BACKLOG / 10, 0);
    sim_wait_us(world->sim, CALM_US / 4);
}

/* Some pauses are long enough for the sources to become idle. */
static void run_job(struct handed_job *job)
{
    struct world *world = job->base.world;
    int bad_percent = (int)random_below(&job->random, 3);
    world_start(world);
    for (int i = 0; i < BURSTS && !job_world_has_failed(&job->base); i++) {
        feed(job, 1 + (int)random_below(&job->random, 60), bad_percent);
        sim_wait_us(world->sim, sim_between(world->sim, 1, 8000000));
    }
    run_calmly(job);
    hold_time_back(job);
    restart(job, true);
    job_world_await_end(&job->base);
    check_results(job);
}

void handed_job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict)
{
    AUTO_FREE char *own_directory = memory_format("%s/handed", directory);
    struct handed_job job = {0};
    random_init(&job.random, seed);
    job.has_hold = random_below(&job.random, 2) == 0;
    json_auto_t *topology = make_topology(&job.random, job.has_hold);
    struct job_world_options options = {
        .seed = seed,
        .name = "with a hand-over",
        .topology = topology,
        .directory = own_directory,
        .faults = {.crash = 2, .pause = 1, .stop = 1, .pause_ms = 4000, .restart_ms = 8000},
        .verbose = verbose};
    options.instance_count = 1 + (uint32_t)random_below(&job.random, 2);
    options.workers = random_below(&job.random, 8) == 0 ? 2 : 1;
    options.dynamic = random_below(&job.random, 2) == 0;
    options.faults.points = 500 + random_below(&job.random, 10000);
    job.partition_count = 1 + (int32_t)random_below(&job.random, 3);
    job_world_init(&job.base, &options);
    job.base.owner = &job;
    job.time_ms = sim_wall_ms(job.base.world->sim) - DAY_MS;
    sim_topic_make(job.base.world->cluster, "a", job.partition_count, false);
    sim_topic_make(job.base.world->cluster, "b", job.partition_count, false);
    static const char *const outputs[] = {"totals", "windows", "ordered", "held", "mixed"};
    for (size_t i = 0; i < sizeof outputs / sizeof *outputs; i++) {
        sim_topic_make(job.base.world->cluster, outputs[i], 1, false);
    }
    run_job(&job);
    job_world_finish(&job.base, verdict);
}
