/* SPDX-License-Identifier: Apache-2.0 */
#include "moved_job.h"

#include "admin/export/export.h"
#include "admin/import/import.h"
#include "engine/change/later_import.h"
#include "job_world.h"
#include "sim_cluster.h"
#include "workers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { KEY_COUNT = 9, TRY_LIMIT = 200, ZOMBIE = 0 };

struct moved_job {
    struct job_world base;
    struct job_world_options options;
    struct random random;
    char *export_directory;
    int32_t source_count;
    int fed_count, exported_count; /* Each key has got so many records, in all and at the export. */
    uint64_t steps_left;           /* The import is killed at the step that makes this 0. */
    struct broker *broker;         /* This is that of the running command. */
};

static json_t *make_topology(int partitions)
{
    return json_pack("{s:{s:{s:s}}, s:{s:{s:s, s:s, s:s, s:i, s:{s:[s]}}}, s:{s:{s:s, s:s}}}",
                     "sources", "in", "topic", "in", "operators", "totals", "use", "aggregate",
                     "from", "in", "by", "shop", "partitions", partitions, "params", "columns",
                     "count(*) AS n", "sinks", "out", "topic", "out", "from", "totals");
}

static void feed(struct moved_job *job, int count)
{
    struct world *world = job->base.world;
    for (int i = 0; i < count * KEY_COUNT; i++) {
        AUTO_FREE char *value = memory_format("{\"shop\": \"%d\"}", i % KEY_COUNT);
        (void)sim_append(world->cluster, "in",
                         (int32_t)random_below(&job->random, (uint64_t)job->source_count),
                         (struct bytes){0}, bytes_of(value), sim_wall_ms(world->sim));
    }
    job->fed_count += count;
}

static void start_all(struct moved_job *job, bool until_end)
{
    struct world *world = job->base.world;
    job->base.until_end = until_end;
    job->base.stopping = false;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        world_revive(&world->instances[i]);
    }
}

/* ---- The commands ---- */

static enum status take_step(void *self, const char *verb, const char *name, uint64_t done,
                             uint64_t total, struct error *error)
{
    (void)done;
    (void)total;
    struct moved_job *job = self;
    if (job->steps_left == 0 || --job->steps_left > 0) {
        return STATUS_OK;
    }
    sim_note(job->base.world->sim, "---- the import is killed while %s %s", verb, name);
    return error_set(error, STATUS_FATAL, ERROR_STOPPED, "killed");
}

/* A command runs as the last instance does, but outside of its life. */
static struct admin open_admin(struct moved_job *job, struct sim_clock *clock)
{
    struct world *world = job->base.world;
    *clock = world->instances[0].clock;
    job->broker = sim_broker_open(world->cluster, &world->options.settings);
    return (struct admin){job->base.processes[world->options.instance_count - 1].program,
                          job->broker, &clock->clock, take_step, job};
}

static void export_job(struct moved_job *job)
{
    struct error error = {0};
    enum status status = STATUS_RETRY;
    for (int i = 0; i < TRY_LIMIT && status != STATUS_OK && error.code != ERROR_MISMATCH; i++) {
        struct sim_clock clock;
        struct export export = {open_admin(job, &clock), job->export_directory};
        status = export_run(&export, &error);
        export_finish(&export);
        broker_close(job->broker);
    }
    if (status != STATUS_OK) {
        AUTO_FREE char *reason = memory_format("the export fails: %s", error.text);
        job_world_fail(&job->base, reason);
    }
    job->exported_count = job->fed_count;
}

static enum status try_import(struct moved_job *job, struct error *error)
{
    struct sim_clock clock;
    struct import import = {open_admin(job, &clock),
                            {job->export_directory, .rewind = true,
                             .seed = random_next(&job->random),
                             .batch_records = 1 + random_below(&job->random, 4),
                             .temporary_directory = job->export_directory}};
    enum status status = import_plan(&import, error);
    if (status == STATUS_OK) {
        status = import_execute(&import, error);
    }
    import_finish(&import);
    broker_close(job->broker);
    return status;
}

/* ---- The phases ---- */

static bool never(struct world *world)
{
    return job_world_has_failed(world->options.context);
}

static bool has_offsets_in_transaction(struct world *world)
{
    return never(world) || sim_group_has_pending(world->cluster, "app");
}

/* The first instance is paused for longer than a session, often after it has sent its offsets. All
   others die. */
static void go_on_and_leave_zombie(struct moved_job *job)
{
    struct world *world = job->base.world;
    feed(job, 3);
    start_all(job, false);
    for (uint64_t i = random_below(&job->random, 4); i > 0; i--) {
        (void)world_run(world, 2000, never);
        feed(job, 2);
    }
    for (int i = 0; i < 5000 && !has_offsets_in_transaction(world); i++) {
        sim_wait_us(world->sim, 500);
    }
    job->base.ends_at_import = true;
    for (uint32_t i = 0; i < world->options.instance_count; i++) {
        if (i == ZOMBIE && world->instances[i].fiber_count > 0) {
            world_pause(&world->instances[i], sim_between(world->sim, 3000000, 14000000));
        } else {
            world_retire(&world->instances[i]);
        }
    }
}

/* Between two tries somebody may start an instance with the new file. It must not process anything
   unless the import has not begun. */
static void start_meanwhile(struct moved_job *job)
{
    struct world *world = job->base.world;
    struct instance *last = &world->instances[world->options.instance_count - 1];
    struct offset_metadata metadata;
    metadata_read(&metadata, sim_group_metadata(world->cluster, "app", "in", 0), "app");
    if (metadata.importing && last->fiber_count == 0 && random_below(&job->random, 3) == 0) {
        world_revive(last);
    }
}

/* A transaction whose offsets were accepted can commit without the group, so it must be fenced. */
static void check_fence(struct moved_job *job)
{
    const char *id = sim_group_find_pending_writer(job->base.world->cluster, "app");
    if (id != NULL) {
        AUTO_FREE char *reason = memory_format("%s can still commit after the import", id);
        job_world_fail(&job->base, reason);
    }
}

static void import_job(struct moved_job *job)
{
    struct world *world = job->base.world;
    uint64_t kills = random_below(&job->random, 6);
    struct error error = {0};
    for (int i = 0; i < TRY_LIMIT && !never(world); i++) {
        job->steps_left = (uint64_t)i < kills ? 1 + random_below(&job->random, 24) : 0;
        if (try_import(job, &error) == STATUS_OK) {
            check_fence(job);
            return;
        }
        sim_note(world->sim, "the import fails: %s", error.text);
        if (error.code == ERROR_NOT_OWNER) { /* An instance runs again. */
            job_world_stop(&job->base);
        }
        start_meanwhile(job);
        sim_wait_us(world->sim, sim_between(world->sim, 1, 1000000));
    }
    AUTO_FREE char *reason = memory_format("the import never ends: %s", error.text);
    job_world_fail(&job->base, reason);
}

/* ---- The verdict ---- */

/* Each key counts from 1, goes back to its exported row at most once, and counts to the end. */
struct tally {
    struct moved_job *job;
    int counts[KEY_COUNT];
    bool went_back[KEY_COUNT];
};

static bool take_result(void *self, const struct broker_record *record)
{
    struct tally *tally = self;
    json_auto_t *value = json_loadb(record->value.data, record->value.size, 0, NULL);
    int count = (int)json_integer_value(json_object_get(value, "n"));
    int key = *(const char *)record->key.data - '0';
    ensure(record->key.size == 1 && key >= 0 && key < KEY_COUNT);
    bool goes_back = count == larger(tally->job->exported_count, 1) &&
                     count <= tally->counts[key] && !tally->went_back[key];
    if (count != tally->counts[key] + 1 && !goes_back) {
        AUTO_FREE char *reason =
            memory_format("key %d has the count %d after %d", key, count, tally->counts[key]);
        job_world_fail(&tally->job->base, reason);
    }
    tally->went_back[key] |= goes_back;
    tally->counts[key] = count;
    return true;
}

static void judge(struct moved_job *job)
{
    struct tally tally = {job};
    sim_read_committed(job->base.world->cluster, "out", 0, take_result, &tally);
    for (int key = 0; key < KEY_COUNT; key++) {
        if (tally.counts[key] != job->fed_count) {
            AUTO_FREE char *reason = memory_format("key %d ends with the count %d instead of %d",
                                                   key, tally.counts[key], job->fed_count);
            job_world_fail(&job->base, reason);
        }
    }
}

/* A zombie that wakes after the import must commit nothing, unless it has started again. */
static void check_zombie(struct moved_job *job)
{
    struct world *world = job->base.world;
    AUTO_FREE char *prefix = memory_format("app/%s/", world->instances[ZOMBIE].name);
    for (int32_t p = 0; p < job->source_count; p++) {
        const char *metadata = sim_group_metadata(world->cluster, "app", "in", p);
        if (job->base.processes[ZOMBIE].shape_version < IMPORT_VERSION_STEP &&
            strstr(metadata, prefix) == metadata) {
            job_world_fail(&job->base, "a process from before the import has committed");
        }
    }
}

static void run_imported_job(struct moved_job *job)
{
    struct world *world = job->base.world;
    struct instance *last = &world->instances[world->options.instance_count - 1];
    feed(job, 2);
    if (last->fiber_count == 0 && random_below(&job->random, 4) > 0) {
        job->base.stopping = false;
        world_revive(last);
    }
    for (int i = 0; i < 30; i++) {
        (void)world_run(world, 600, never);
        check_zombie(job);
        feed(job, 1);
    }
    job_world_stop(&job->base);
    job_world_await_end(&job->base);
    if (never(world)) {
        return;
    }
    job_world_reload(&job->base, ZOMBIE, &job->options);
    job->base.ends_at_import = false;
    feed(job, 2);
    start_all(job, true);
    job_world_await_end(&job->base);
    judge(job);
}

static void run_phases(struct moved_job *job, int partitions)
{
    struct world *world = job->base.world;
    feed(job, 1 + (int)random_below(&job->random, 4));
    job->base.until_end = true;
    world_start(world);
    job_world_await_end(&job->base);
    if (!never(world)) {
        export_job(job);
    }
    if (never(world)) {
        return;
    }
    go_on_and_leave_zombie(job);
    json_decref(job->options.topology);
    int factor = 1 + (int)random_below(&job->random, 3);
    world->cluster->deletes_no_topics = job->options.seed % 4 == 0;
    job->options.topology =
        make_topology(partitions * (world->cluster->deletes_no_topics ? 1 : factor));
    for (uint32_t i = ZOMBIE + 1; i < world->options.instance_count; i++) {
        job_world_reload(&job->base, i, &job->options);
    }
    sim_note(world->sim, "==== import");
    import_job(job);
    sim_note(world->sim, "==== the imported job");
    if (!never(world)) {
        run_imported_job(job);
    }
}

static void remove_export(const struct moved_job *job, int partitions)
{
    for (int p = -1; p < partitions; p++) {
        AUTO_FREE char *path =
            p < 0 ? memory_format("%s/" MANIFEST_NAME, job->export_directory)
                  : memory_format("%s/totals_by-%d.state", job->export_directory, p);
        (void)unlink(path);
    }
    (void)rmdir(job->export_directory);
}

void moved_job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict)
{
    AUTO_FREE char *own_directory = memory_format("%s/moved", directory);
    struct moved_job job = {.export_directory = memory_format("%s/export", directory)};
    random_init(&job.random, seed);
    int partitions = 1 + (int)random_below(&job.random, 3);
    job.source_count = 1 + (int32_t)random_below(&job.random, 3);
    job.options = (struct job_world_options){.seed = seed,
                                             .name = "that is exported and imported",
                                             .topology = make_topology(partitions),
                                             .directory = own_directory,
                                             .instance_count = 2,
                                             .verbose = verbose};
    job.options.workers = 1 + (int)random_below(&job.random, WORKERS_LIMIT);
    job.options.dynamic = random_below(&job.random, 2) == 0;
    job.options.transaction_timeout_ms = 60000; /* The zombie's transaction outlasts its session. */
    job_world_init(&job.base, &job.options);
    sim_topic_make(job.base.world->cluster, "in", job.source_count, false);
    sim_topic_make(job.base.world->cluster, "out", 1, false);
    run_phases(&job, partitions);
    job_world_finish(&job.base, verdict);
    remove_export(&job, partitions);
    json_decref(job.options.topology);
    free(job.export_directory);
}
