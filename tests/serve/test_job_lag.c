/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/job_lag.h"
#include "task/program.h"

#include <criterion/criterion.h>

static const char topology[] =
    "{\"application\": \"shop\", \"sources\": {\"orders\": {\"topic\": \"orders\"}},"
    " \"sinks\": {\"copy\": {\"topic\": \"copy\", \"from\": \"orders\"}}}";

static struct config *config;
static struct program *program;
static struct job_lag lag;

/* All partitions of the topic are alike. */
static int32_t partition_count = 2;
static int64_t log_start, log_end, committed;
static enum status answer = STATUS_OK;

static enum status get_topic(struct broker *broker, const char *name, struct broker_topic *topic,
                             struct error *error)
{
    (void)broker, (void)name, (void)error;
    *topic = (struct broker_topic){.partition_count = partition_count};
    return STATUS_OK;
}

static enum status find_offsets(struct broker *broker, const char *group,
                                struct broker_offset *offsets, size_t count, int64_t timeout_ms,
                                struct error *error)
{
    (void)broker, (void)timeout_ms, (void)error;
    cr_assert_str_eq(group, "shop");
    for (size_t index = 0; index < count; index++) {
        offsets[index].offset = committed;
    }
    return answer;
}

static enum status find_range(struct broker *broker, const char *topic, int32_t partition,
                              int64_t *start, int64_t *end, struct error *error)
{
    (void)broker, (void)topic, (void)partition, (void)error;
    *start = log_start;
    *end = log_end;
    return STATUS_OK;
}

static void set_up(void)
{
    struct error error;
    cr_assert_eq(config_parse(topology, sizeof topology - 1, "/t.json", NULL, &config, &error),
                 STATUS_OK, "%s", error.text);
    cr_assert_eq(program_load(config, &program, &error), STATUS_OK, "%s", error.text);
    job_lag_init(&lag, program->graph);
}

static void clean_up(void)
{
    job_lag_finish(&lag);
    program_destroy(program);
    config_destroy(config);
}
TestSuite(job_lag, .init = set_up, .fini = clean_up);

static struct job_lag_total measure(int64_t now_ms, int64_t offset, int64_t end)
{
    static const struct broker_ops ops = {
        .topic_get = get_topic, .committed_unstable = find_offsets, .log_range = find_range};
    committed = offset;
    log_end = end;
    return job_lag_measure(&lag, &(struct broker){&ops}, now_ms);
}

Test(job_lag, a_record_has_waited_since_it_was_first_seen)
{
    cr_expect_eq(measure(0, 0, 100).lag_ms, 0);
    cr_expect_eq(measure(5000, 99, 150).lag_ms, 5000);
    const struct job_lag_total total = measure(10000, 120, 180);
    cr_expect(total.known && total.lag == 120 && total.lag_ms == 5000);
    cr_expect_eq(measure(15000, 180, 180).lag_ms, 0);
    cr_expect_eq(measure(20000, 180, 181).lag_ms, 0);
}

Test(job_lag, a_long_wait_is_never_overstated)
{
    for (int64_t step = 0; step < 100; step++) {
        cr_expect_eq(measure(step * 1000, 0, step + 1).lag_ms, step * 1000);
    }
    cr_expect_leq(measure(100000, 50, 101).lag_ms, 50000);
}

Test(job_lag, only_retained_records_count)
{
    log_start = 70;
    cr_expect_eq(measure(0, BROKER_NO_OFFSET, 100).lag, 60);
    cr_expect_eq(measure(0, 10, 100).lag, 60);
}

Test(job_lag, a_new_log_and_new_partitions_are_noticed)
{
    cr_expect_eq(measure(0, 0, 100).partition_count, 2);
    cr_expect_eq(measure(5000, 0, 3).lag_ms, 0);
    partition_count = 3;
    cr_expect_eq(measure(10000, 0, 3).lag, 9);
}

Test(job_lag, is_unknown_without_an_answer)
{
    answer = STATUS_RETRY;
    cr_expect_not(measure(0, 0, 100).known);
}
