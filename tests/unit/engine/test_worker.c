/* SPDX-License-Identifier: Apache-2.0 */
/* A worker on the embedded broker, whose answers the tests count or replace. */
#include "base/log.h"
#include "engine/setup/prepare.h"
#include "engine/setup/settings.h"
#include "engine/worker.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

static char *folder;
static struct config *config;
static struct program *program;
static struct broker *broker;
static struct worker_options options;
static struct error error;
static atomic_int stop;

/* ---- The broker, with some of its calls replaced ---- */

static struct consumer *consumer; /* the real ones */
static struct producer *producer;

static struct {
    int assignments, commits, range_requests, records, errors, polls, warnings;
    int64_t first_range_ms;
    int committed_records, single_commits;
    size_t largest_purge;
    uint32_t purged;                     /* a bit for each partition */
    int64_t purged_offset, group_offset; /* the last ones */
} seen;
static struct {
    int after;          /* so many records, */
    enum status status; /* every poll fails with this; STATUS_OK: none does */
    enum error_code code;
    bool unassigned;       /* the group never answers */
    int64_t leaderless_ms; /* how long the requests for log ranges fail */
    int64_t stores_us;     /* how long the stores take after each commit of the broker */
    int empty_polls;       /* after the first record; each takes 3 ms */
    int64_t lag;
    int64_t offsets_behind; /* by how much the group's offsets lag behind its commits */
    int64_t offsets_us;     /* how long the answer with the group's offsets takes to be read */
} fault;

static int64_t skipped_us, pending_us;

/* The worker reads the clock once between the broker's commit and that of its stores. */
static int64_t skipping_us(struct clock *self)
{
    (void)self;
    int64_t now_us = clock_monotonic_us(clock_system()) + skipped_us;
    skipped_us += pending_us;
    pending_us = 0;
    return now_us;
}

/* Defines forward_NAME, which calls the real object. */
#define FORWARD(type, object, name, parameters, ...)                                               \
    static type forward_##name parameters                                                          \
    {                                                                                              \
        (void)self;                                                                                \
        return object##_##name(object, __VA_ARGS__);                                               \
    }

// clang-format off
FORWARD(enum status, broker, committed_unstable,
        (struct broker *self, const char *group, struct broker_offset *offsets, size_t count,
         int64_t ms, struct error *why), group, offsets, count, ms, why)
FORWARD(enum status, broker, topic_get,
        (struct broker *self, const char *name, struct broker_topic *topic, struct error *why),
        name, topic, why)
FORWARD(enum status, broker, group,
        (struct broker *self, const char *name, struct arena *arena,
         const struct broker_member **members, size_t *count, struct error *why),
        name, arena, members, count, why)
FORWARD(enum status, consumer, poll_restore,
        (struct consumer *self, uint32_t slot, int64_t ms, struct consumer_event *event,
         struct error *why), slot, ms, event, why)
FORWARD(enum status, consumer, committed,
        (struct consumer *self, struct broker_offset *offsets, size_t count, int64_t ms,
         struct error *why), offsets, count, ms, why)
FORWARD(enum status, producer, ready, (struct producer *self, int64_t ms, struct error *why),
        ms, why)
FORWARD(enum status, producer, topic,
        (struct producer *self, const char *name, uint32_t *topic, int32_t *count,
         struct error *why), name, topic, count, why)
FORWARD(enum status, producer, begin, (struct producer *self, struct error *why), why)
FORWARD(enum status, producer, send,
        (struct producer *self, const struct broker_output *output, struct error *why), output, why)
FORWARD(enum status, producer, flush, (struct producer *self, int64_t ms, struct error *why),
        ms, why)
FORWARD(enum status, producer, abort, (struct producer *self, int64_t ms, struct error *why),
        ms, why)
FORWARD(int64_t, producer, last_offset, (struct producer *self, uint32_t topic, int32_t partition),
        topic, partition)
// clang-format on

static enum status poll(struct consumer *self, int64_t timeout_ms, struct consumer_event *event,
                        struct error *why)
{
    (void)self;
    if (fault.unassigned) {
        event->kind = CONSUMER_NOTHING;
        atomic_store(&stop, ++seen.polls > 100 ? 2 : 0);
        return STATUS_OK;
    }
    if (fault.status != STATUS_OK && seen.records == fault.after) {
        atomic_store(&stop, ++seen.errors > 2 ? 2 : 0); /* 2: without a last commit */
        return error_set(why, fault.status, fault.code, "as the test asks");
    }
    if (seen.records == 1 && fault.empty_polls-- > 0) {
        clock_sleep_ms(clock_system(), 3);
        event->kind = CONSUMER_NOTHING;
        return STATUS_OK;
    }
    enum status status = consumer_poll(consumer, timeout_ms, event, why);
    seen.records += status == STATUS_OK && event->kind == CONSUMER_RECORD;
    return status;
}

static void release(struct consumer *self, struct broker_record *record)
{
    (void)self;
    consumer_release(consumer, record);
}

static enum status assign(struct consumer *self, const struct consumer_assignment *partitions,
                          size_t count, struct error *why)
{
    (void)self;
    seen.assignments += 1;
    return consumer_assign(consumer, partitions, count, why);
}

static bool owns(struct consumer *self)
{
    (void)self;
    return consumer_owns(consumer);
}

static int64_t lag(struct consumer *self, uint32_t slot)
{
    (void)self, (void)slot;
    return fault.lag;
}

static void close_consumer(struct consumer *self)
{
    (void)self;
    consumer_close(consumer);
}

static enum status open_consumer(struct broker *self, const struct consumer_options *wanted,
                                 struct consumer **opened, struct error *why)
{
    static const struct consumer_ops ops = {.poll = poll,
                                            .poll_restore = forward_poll_restore,
                                            .release = release,
                                            .assign = assign,
                                            .committed = forward_committed,
                                            .owns = owns,
                                            .lag = lag,
                                            .close = close_consumer};
    static struct consumer wrapper = {&ops};
    (void)self;
    *opened = &wrapper;
    return consumer_open(broker, wanted, &consumer, why);
}

static enum status send_offsets(struct producer *self, struct consumer *member,
                                const struct broker_offset *offsets, size_t count,
                                struct error *why)
{
    (void)self, (void)member;
    return producer_send_offsets(producer, consumer, offsets, count, why);
}

static enum status commit(struct producer *self, int64_t timeout_ms, struct error *why)
{
    (void)self;
    seen.commits += 1;
    seen.single_commits += seen.records == seen.committed_records + 1;
    seen.committed_records = seen.records;
    pending_us = seen.records > 0 ? fault.stores_us : 0;
    return producer_commit(producer, timeout_ms, why);
}

static bool suspect(struct producer *self)
{
    (void)self;
    return producer_suspect(producer);
}

static void close_producer(struct producer *self)
{
    (void)self;
    producer_close(producer);
}

static enum status open_producer(struct broker *self, const char *id, struct producer **opened,
                                 struct error *why)
{
    static const struct producer_ops ops = {.ready = forward_ready,
                                            .topic = forward_topic,
                                            .begin = forward_begin,
                                            .send = forward_send,
                                            .flush = forward_flush,
                                            .last_offset = forward_last_offset,
                                            .send_offsets = send_offsets,
                                            .commit = commit,
                                            .abort = forward_abort,
                                            .suspect = suspect,
                                            .close = close_producer};
    static struct producer wrapper = {&ops};
    (void)self;
    *opened = &wrapper;
    return producer_open(broker, id, &producer, why);
}

static enum status log_range(struct broker *self, const char *topic, int32_t partition,
                             int64_t *start, int64_t *end, struct error *why)
{
    (void)self;
    seen.range_requests += 1;
    return broker_log_range(broker, topic, partition, start, end, why);
}

/* Like Kafka, it answers for many partitions at once. */
static enum status log_bounds(const struct broker_partition *partitions, size_t count, int side,
                              int64_t *offsets, struct error *why)
{
    int64_t now_ms = clock_monotonic_ms(clock_system());
    seen.first_range_ms = seen.range_requests++ == 0 ? now_ms : seen.first_range_ms;
    if (now_ms - seen.first_range_ms < fault.leaderless_ms) {
        seen.errors += 1;
        return error_set(why, STATUS_RETRY, ERROR_NO_BROKER, "no leader");
    }
    for (size_t i = 0; i < count; i++) {
        int64_t range[2];
        TRY(broker_log_range(broker, partitions[i].topic, partitions[i].partition, &range[0],
                             &range[1], why));
        offsets[i] = range[side];
    }
    return STATUS_OK;
}

static enum status log_starts(struct broker *self, const struct broker_partition *partitions,
                              size_t count, int64_t *offsets, struct error *why)
{
    (void)self;
    return log_bounds(partitions, count, 0, offsets, why);
}

static enum status log_ends(struct broker *self, const struct broker_partition *partitions,
                            size_t count, int64_t *offsets, struct error *why)
{
    (void)self;
    return log_bounds(partitions, count, 1, offsets, why);
}

static enum status purge(struct broker *self, const struct broker_position *positions, size_t count,
                         struct error *why)
{
    (void)self, (void)why;
    seen.largest_purge = count > seen.largest_purge ? count : seen.largest_purge;
    for (size_t i = 0; i < count; i++) {
        seen.purged |= UINT32_C(1) << positions[i].partition;
        seen.purged_offset = positions[i].offset;
    }
    return STATUS_OK;
}

static enum status committed_unstable(struct broker *self, const char *group,
                                      struct broker_offset *offsets, size_t count, int64_t ms,
                                      struct error *why)
{
    TRY(forward_committed_unstable(self, group, offsets, count, ms, why));
    for (size_t i = 0; i < count; i++) {
        offsets[i].offset -= offsets[i].offset > 0 ? fault.offsets_behind : 0;
        seen.group_offset = offsets[i].offset;
    }
    skipped_us += fault.offsets_us;
    return STATUS_OK;
}

/* ---- An application ---- */

static void must(enum status status)
{
    cr_assert_eq(status, STATUS_OK, "%s", error.text);
}

static leat_status on_record(void *self, leat_context *context, const leat_record *record)
{
    (void)self;
    return leat_forward(context, 0, record);
}

static leat_status on_timer(void *self, leat_context *context, const leat_timer *timer)
{
    (void)self, (void)context, (void)timer;
    return LEAT_OK;
}

/* The sources a and b, and `nodes` as further keys. Every operator has state and a watermark. */
static void create(const char *nodes, int32_t partitions)
{
    static const leat_operator descriptor = {LEAT_OPERATOR_SIZES,  .name = "x",
                                             .version = "1",       .summary = "x",
                                             .process = on_record, .timer = on_timer};
    log_set_level(LOG_ERROR);
    folder = test_folder_make();
    char *path = memory_format("%s/t.json", folder);
    char *text = memory_format(
        "{'application': 't', 'instance': 'a', 'broker': {'kind': 'local', 'directory': 'log'}, "
        "'state': {'directory': 'state'}, 'commit': {'interval': '3s'}, "
        "'sources': {'a': {'topic': 'a'}, 'b': {'topic': 'b'}}, %s}",
        nodes);
    for (char *quote = strchr(text, '\''); quote != NULL; quote = strchr(quote, '\'')) {
        *quote = '"';
    }
    must(config_parse(text, strlen(text), path, NULL, &config, &error));
    free(text);
    free(path);
    must(program_adopt(config, &descriptor, &program, &error));
    must(settings_open_broker(config, SETTINGS_RUN, &broker, &error));
    static const char *const topics[] = {"a", "b", "out"};
    for (size_t i = 0; i < 3; i++) {
        must(broker_topic_create(broker, topics[i], partitions, -1, NULL, 0, &error));
    }
    static const struct broker_ops ops = {.log_range = log_range,
                                          .group = forward_group,
                                          .log_starts = log_starts,
                                          .log_ends = log_ends,
                                          .purge = purge,
                                          .topic_get = forward_topic_get,
                                          .committed_unstable = committed_unstable,
                                          .consumer_open = open_consumer,
                                          .producer_open = open_producer};
    static struct broker wrapper = {&ops};
    options = (struct worker_options){.program = program,
                                      .broker = &wrapper,
                                      .clock = clock_system(),
                                      .until_end = true,
                                      .never_hands_over = true,
                                      .stop = &stop,
                                      .store_open = store_lmdb_open};
}

static void destroy(void)
{
    broker_close(broker);
    program_destroy(program);
    config_destroy(config);
    test_folder_remove(folder);
}
TestSuite(worker, .fini = destroy, .timeout = 120);

static void produce(const char *topic, int count, int64_t timestamp_ms)
{
    struct broker_output output = {.value = bytes_of("v"), .timestamp_ms = timestamp_ms};
    int32_t partitions = 0;
    must(producer_open(broker, NULL, &producer, &error));
    must(producer_ready(producer, 10000, &error));
    must(producer_topic(producer, topic, &output.topic, &partitions, &error));
    for (int i = 0; i < count; i++) {
        must(producer_send(producer, &output, &error));
    }
    must(producer_flush(producer, 10000, &error));
    producer_close(producer);
}

static enum status run(void)
{
    struct prepared_topics topics = {0};
    must(prepare_survey(program, broker, (struct change_options){0}, &topics, &error));
    must(prepare_create(program, broker, true, &topics, &error));
    options.topics = topics.items;
    options.begun = topics.begun;
    options.recorder = recorder_create(program->graph, GRAPH_NONE);
    memset(&seen, 0, sizeof seen);
    enum status status = worker_run(&options, &error);
    recorder_destroy(options.recorder);
    prepare_finish(&topics);
    return status;
}

static int64_t committed(const char *topic)
{
    struct broker_offset offset = {topic, 0, BROKER_NO_OFFSET, ""};
    must(broker_committed_unstable(broker, "t", &offset, 1, 1000, &error));
    return offset.offset;
}

/* ---- The tests ---- */

static const char copy[] = "'sinks': {'out': {'topic': 'out', 'from': 'a'}, "
                           "'other': {'topic': 'out', 'from': 'b'}}";

Test(worker, commits_while_the_consumer_has_only_errors)
{
    create(copy, 1);
    produce("a", 5, 1000);
    fault.after = 3;
    fault.status = STATUS_RETRY;
    fault.code = ERROR_OTHER;
    must(run());
    cr_expect_eq(committed("a"), 3);
}

Test(worker, commits_the_records_before_a_damaged_batch)
{
    create(copy, 1);
    produce("a", 5, 1000);
    fault.after = 3;
    fault.status = STATUS_FATAL;
    fault.code = ERROR_CORRUPT;
    cr_expect_eq(run(), STATUS_FATAL);
    cr_expect_eq(error.code, ERROR_CORRUPT);
    cr_expect_eq(committed("a"), 3);
}

Test(worker, does_not_wait_for_the_group_when_another_worker_has_found_the_end)
{
    atomic_bool ended = false;
    create(copy, 1);
    options.ended = &ended;
    must(run());
    cr_expect(atomic_load(&ended));
    fault.unassigned = true;
    must(run());
    cr_expect_eq(atomic_load(&stop), 0);
}

/* The bounds leave room for a machine that is so slow that some restores miss the common claim. */
Test(worker, restarts_many_tasks_with_few_requests)
{
    create("'operators': {'x': {'use': 'x', 'from': ['a', 'b']}}, "
           "'sinks': {'out': {'topic': 'out', 'from': 'x'}}",
           32);
    must(run());
    must(run());
    cr_expect_lt(seen.assignments, 12);
    cr_expect_lt(seen.commits, 12);
    cr_expect_lt(seen.range_requests, 32);
}

/* Transactions then hold ten records, and their stores take longer than commit.interval. */
static void slow_down_stores(void)
{
    static struct clock clock;
    clock = *clock_system();
    clock.monotonic_us = skipping_us;
    clock.coarse_us = NULL;
    options.clock = &clock;
    config->commit.records = 10;
    fault.stores_us = 4000000;
}

Test(worker, slow_stores_do_not_use_up_the_interval_of_the_next_transaction)
{
    create(copy, 1);
    produce("a", 50, 1000);
    slow_down_stores();
    must(run());
    cr_expect_eq(committed("a"), 50);
    cr_expect_eq(seen.single_commits, 0);
}

static int single_commits_with_slow_fetch(int64_t offsets_behind)
{
    create(copy, 1);
    produce("a", 50, 1000);
    fault.empty_polls = 10;
    fault.lag = offsets_behind;
    must(run());
    cr_expect_eq(committed("a"), 50);
    return seen.single_commits;
}

Test(worker, commits_when_the_input_pauses)
{
    cr_expect_eq(single_commits_with_slow_fetch(49), 1);
}

Test(worker, does_not_commit_while_it_waits_for_the_next_fetch_of_a_backlog)
{
    cr_expect_eq(single_commits_with_slow_fetch(100000), 0);
}

Test(worker, purges_many_partitions_a_few_at_a_time)
{
    create("'repartitions': {'r': {'from': ['a', 'b'], 'partition': 'all', 'partitions': 12}}, "
           "'sinks': {'out': {'topic': 'out', 'from': 'r'}}",
           1);
    produce("a", 1, 1000);
    must(run());
    produce("a", 12, 1000);
    slow_down_stores();
    must(run());
    cr_expect_eq(seen.purged, 0xfff, "%x", seen.purged);
    cr_expect_eq(seen.largest_purge, 8);
}

/* The next run then finds processed records in a repartition, and lasts until a purge is due. */
static void prepare_purge(void)
{
    create("'repartitions': {'r': {'from': ['a', 'b'], 'partition': 'all', 'partitions': 1}}, "
           "'sinks': {'out': {'topic': 'out', 'from': 'r'}}",
           1);
    for (int i = 0; i < 2; i++) {
        produce("a", 1, 1000);
        must(run());
    }
    produce("a", 12, 1000);
    slow_down_stores();
}

/* Kafka answers a commit before the group shows its offsets. */
Test(worker, purges_up_to_the_offsets_of_the_group_if_these_lag)
{
    prepare_purge();
    fault.offsets_behind = 1;
    must(run());
    cr_expect_gt(seen.purged_offset, 0);
    cr_expect_eq(seen.purged_offset, seen.group_offset);
}

static void count_skipped_purge(void *opaque, const char *line)
{
    (void)opaque;
    seen.warnings += strstr(line, "records of a repartition are not deleted") != NULL;
}

/* An import may have replaced the repartition while the process was suspended. */
Test(worker, does_not_purge_by_offsets_from_before_a_suspension)
{
    prepare_purge();
    fault.offsets_us = 6000000;
    log_set_level(LOG_WARN);
    log_set_sink(count_skipped_purge, NULL);
    must(run());
    cr_expect_gt(seen.warnings, 0);
    cr_expect_eq(seen.purged, 0);
}

static void count_warning(void *opaque, const char *line)
{
    (void)opaque;
    seen.warnings += strstr(line, "no leader") != NULL;
}

Test(worker, reports_a_changelog_without_a_leader_and_pauses_between_requests)
{
    create("'operators': {'x': {'use': 'x', 'from': ['a', 'b']}}, "
           "'sinks': {'out': {'topic': 'out', 'from': 'x'}}",
           1);
    produce("a", 1, 1000);
    log_set_level(LOG_WARN);
    log_set_sink(count_warning, NULL);
    fault.leaderless_ms = 300;
    must(run());
    cr_expect_eq(committed("a"), 1);
    cr_expect_eq(seen.warnings, 1);
    cr_expect_leq(seen.errors, 4, "%d requests failed", seen.errors);
}

/* One task, in which 300 nodes are ahead of the one that follows b. */
Test(worker, runs_a_task_whose_watermarks_do_not_fit_into_the_offset_metadata)
{
    struct buffer nodes = {0};
    buffer_append_text(&nodes, "'operators': {'slow': {'use': 'x', 'from': 'b'}");
    for (int i = 0; i < 300; i++) {
        buffer_format(&nodes, ", 'n%d': {'use': 'x', 'from': 'a'}", i);
    }
    buffer_append_text(&nodes, "}, 'sinks': {'out': {'topic': 'out', 'from': ['slow'");
    for (int i = 0; i < 300; i++) {
        buffer_format(&nodes, ", 'n%d'", i);
    }
    buffer_append_text(&nodes, "]}}");
    create(buffer_text(&nodes), 1);
    buffer_finish(&nodes);
    for (int64_t round = 1; round <= 2; round++) {
        produce("a", 1, 1700000000000 + round);
        produce("b", 1, 1600000000000 + round);
        must(run());
        cr_expect_eq(committed("a"), round);
        cr_expect_eq(committed("b"), round);
    }
}
