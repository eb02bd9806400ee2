/* SPDX-License-Identifier: Apache-2.0 */
#include "live_export.h"

#include "admin/export/export.h"
#include "admin/export/pause_request.h"
#include "admin/import/import.h"
#include "job_world.h"
#include "workers.h"

#include <glob.h>
#include <unistd.h>

enum { KEY_COUNT = 7, TRY_LIMIT = 8, INSTANCE_COUNT = 2, FREED_MS = 10000 };

struct live_export {
    struct job_world base;
    struct job_world_options options;
    struct random random;
    char *directory;
    int32_t source_count;
    bool feeds;
    int64_t feed_gap_us;
    int fed_count;     /* Each key has got so many records. */
    int64_t paused_ms; /* This is the longest pause that a worker has logged. */
    struct sim_clock clock;
};

/* Small transactions end inside packs. */
static json_t *make_topology(int partitions, const char *output)
{
    return json_pack(
        "{s:{s:i}, s:{s:{s:s}}, s:{s:{s:s, s:s, s:s, s:i, s:{s:[s]}}}, s:{s:{s:s, s:s}}}", "commit",
        "records", 11, "sources", "in", "topic", "in", "operators", "totals", "use", "aggregate",
        "from", "in", "by", "shop", "partitions", partitions, "params", "columns", "count(*) AS n",
        "sinks", "out", "topic", output, "from", "totals");
}

static void feed(struct live_export *job)
{
    struct world *world = job->base.world;
    for (int key = 0; key < KEY_COUNT; key++) {
        AUTO_FREE char *value = memory_format("{\"shop\": \"%d\"}", key);
        (void)sim_append(world->cluster, "in",
                         (int32_t)random_below(&job->random, (uint64_t)job->source_count),
                         (struct bytes){0}, bytes_of(value), sim_wall_ms(world->sim));
    }
    job->fed_count += 1;
}

static void keep_feeding(void *self, uint64_t round)
{
    struct live_export *job = self;
    struct world *world = job->base.world;
    if (!job->feeds) {
        return;
    }
    feed(job);
    if (round % 16 == 0 && sim_group_offset(world->cluster, "app", "in", 0) > 0) {
        sim_compact(world->cluster, "app-totals_by-changelog", true);
    }
    int64_t due_us = sim_now_us(world->sim) + sim_between(world->sim, 1, job->feed_gap_us);
    sim_at(world->sim, due_us, keep_feeding, job, round + 1);
}

static void read_log(void *self, const char *line)
{
    struct live_export *job = self;
    const char *found = strstr(line, "paused for an export ms=");
    if (found != NULL) {
        job->paused_ms = larger(job->paused_ms, strtoll(strchr(found, '=') + 1, NULL, 10));
    }
}

static bool has_failed(struct world *world)
{
    return job_world_has_failed(world->options.context);
}

static bool has_begun(struct world *world)
{
    return has_failed(world) || sim_group_offset(world->cluster, "app", "in", 0) > 0;
}

/* ---- The commands ---- */

static enum status try_export(struct live_export *job, struct admin admin, struct error *error)
{
    struct export export = {admin, job->directory, .is_live = job->base.watches_pauses};
    enum status status = export_run(&export, error);
    export_finish(&export);
    return status;
}

static enum status try_import(struct live_export *job, struct admin admin, struct error *error)
{
    struct import import = {
        admin,
        {job->directory, .rewind = true, .seed = random_next(&job->random), .batch_records = 20}};
    enum status status = import_plan(&import, error);
    status = status == STATUS_OK ? import_execute(&import, error) : status;
    import_finish(&import);
    return status;
}

/* An export dies right after its request. A worker must pause, and go on in time. */
static enum status abandon_pause(struct live_export *job, struct admin admin, struct error *error)
{
    struct pause_request request = {&admin};
    enum status status = pause_request_send(&request, error);
    request.is_sent = false;
    pause_request_finish(&request);
    TRY(status);
    (void)world_run(job->base.world, FREED_MS, has_failed);
    return job->paused_ms > 0 && job->paused_ms < FREED_MS
               ? STATUS_OK
               : error_set(error, STATUS_FATAL, ERROR_OTHER, "the longest pause took %d ms",
                           (int)job->paused_ms);
}

/* A request that the broker does not answer may end a command, so it gets several tries. */
static void run_command(struct live_export *job,
                        enum status (*command)(struct live_export *, struct admin, struct error *))
{
    struct world *world = job->base.world;
    struct error error = {0};
    for (int i = 0; i < TRY_LIMIT && error.code != ERROR_MISMATCH && !has_failed(world); i++) {
        struct broker *broker = sim_broker_open(world->cluster, &world->options.settings);
        enum status status = command(
            job, (struct admin){job->base.processes[0].program, broker, &job->clock.clock}, &error);
        broker_close(broker);
        if (status == STATUS_OK) {
            return;
        }
        sim_note(world->sim, "the command fails: %s", error.text);
        world_heal(world);
    }
    job_world_fail(&job->base, error.text);
}

/* ---- The verdict ---- */

/* Each key counts up without a gap. In the copy it may begin above 1. */
struct tally {
    struct live_export *job;
    bool is_copy;
    int counts[KEY_COUNT];
};

static bool take_result(void *self, const struct broker_record *record)
{
    struct tally *tally = self;
    json_auto_t *value = json_loadb(record->value.data, record->value.size, 0, NULL);
    int count = (int)json_integer_value(json_object_get(value, "n"));
    int *last = &tally->counts[*(const char *)record->key.data - '0'];
    if (count != *last + 1 && !(tally->is_copy && *last == 0)) {
        AUTO_FREE char *reason = memory_format("a key has the count %d after %d", count, *last);
        job_world_fail(&tally->job->base, reason);
    }
    *last = count;
    return true;
}

static void run_to_end(struct live_export *job, const char *output)
{
    struct world *world = job->base.world;
    if (has_failed(world)) {
        return;
    }
    job->base.until_end = true;
    job->base.stopping = job->base.watches_pauses = false;
    world_revive(&world->instances[0]);
    job_world_await_end(&job->base);
    struct tally tally = {job, strcmp(output, "copy") == 0};
    sim_read_committed(world->cluster, output, 0, take_result, &tally);
    for (int key = 0; key < KEY_COUNT; key++) {
        if (tally.counts[key] != job->fed_count) {
            AUTO_FREE char *reason =
                memory_format("key %d of topic %s ends with the count %d instead of %d", key,
                              output, tally.counts[key], job->fed_count);
            job_world_fail(&job->base, reason);
        }
    }
}

/* ---- The phases ---- */

static void export_while_feeding(struct live_export *job)
{
    struct world *world = job->base.world;
    job->feeds = true;
    keep_feeding(job, 0);
    world_start(world);
    if (!job_world_wait(&job->base, has_begun)) {
        job_world_fail(&job->base, "no progress before the export");
    }
    sim_wait_us(world->sim, sim_between(world->sim, 1, 1000000));
    if (job->base.watches_pauses && job->feed_gap_us > 200000 && job->options.faults.points == 0) {
        run_command(job, abandon_pause);
    }
    for (uint32_t i = 0; i < INSTANCE_COUNT && !job->base.watches_pauses; i++) {
        world_retire(&world->instances[i]);
    }
    sim_note(world->sim, "==== export");
    run_command(job, try_export);
    job->feeds = false;
    feed(job);
    world_heal(world);
    job_world_stop(&job->base);
    job_world_await_end(&job->base);
}

static void import_copy(struct live_export *job, int partitions)
{
    json_decref(job->options.topology);
    job->options.topology = make_topology(partitions, "copy");
    job_world_reload(&job->base, 0, &job->options);
    sim_note(job->base.world->sim, "==== import");
    run_command(job, try_import);
}

static void remove_export(const char *directory)
{
    AUTO_FREE char *pattern = memory_format("%s/*", directory);
    AUTO(globfree) glob_t files = {0};
    (void)glob(pattern, 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        (void)unlink(files.gl_pathv[i]);
    }
    (void)rmdir(directory);
}

void live_export_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict)
{
    AUTO_FREE char *own_directory = memory_format("%s/exported", directory);
    struct live_export job = {.directory = memory_format("%s/backup", directory)};
    random_init(&job.random, seed);
    int partitions = 1 + (int)random_below(&job.random, 3);
    job.source_count = 1 + (int32_t)random_below(&job.random, 3);
    job.feed_gap_us = random_below(&job.random, 3) == 0 ? 400000 : 60000;
    job.options = (struct job_world_options){.seed = seed,
                                             .name = "that is exported while input comes",
                                             .topology = make_topology(partitions, "out"),
                                             .directory = own_directory,
                                             .instance_count = INSTANCE_COUNT,
                                             .verbose = verbose};
    job.options.workers = 1 + (int)random_below(&job.random, WORKERS_LIMIT);
    if (random_below(&job.random, 3) == 0) {
        job.options.faults = (struct world_faults){
            .points = 3000, .crash = 2, .pause = 1, .pause_ms = 4000, .restart_ms = 1000};
    }
    job_world_init(&job.base, &job.options);
    job.base.watches_pauses = random_below(&job.random, 4) > 0;
    job.base.read_log = read_log;
    job.base.owner = &job;
    job.clock = job.base.world->instances[0].clock;
    sim_topic_make(job.base.world->cluster, "in", job.source_count, false);
    sim_topic_make(job.base.world->cluster, "out", 1, false);
    sim_topic_make(job.base.world->cluster, "copy", 1, false);
    export_while_feeding(&job);
    run_to_end(&job, "out");
    if (!job_world_has_failed(&job.base)) {
        import_copy(&job, partitions * (1 + (int)random_below(&job.random, 3)));
        run_to_end(&job, "copy");
    }
    job_world_finish(&job.base, verdict);
    remove_export(job.directory);
    json_decref(job.options.topology);
    free(job.directory);
}
