/* SPDX-License-Identifier: Apache-2.0 */
/* What the summary says of a topic that is not read here, by the answers of the group. */
#include "serve/answers.h"

#include <criterion/criterion.h>
#include <string.h>

static const char topology[] =
    "{\"application\": \"shop\", \"broker\": {\"directory\": \"data\"},"
    " \"sources\": {\"orders\": {\"topic\": \"orders\"}, \"users\": {\"topic\": \"users\"}},"
    " \"sinks\": {\"a\": {\"topic\": \"a\", \"from\": \"orders\"},"
    "             \"b\": {\"topic\": \"b\", \"from\": \"users\"}}}";
static const struct broker_partition partitions[] = {{"orders", 0}, {"users", 0}};

static struct config *config;
static struct program *program;
static struct metrics *metrics;
static struct watch watch;
static struct broker_member member = {.instance = "", .partitions = partitions};

static enum status describe_group(struct broker *broker, const char *group, struct arena *arena,
                                  const struct broker_member **members, size_t *count,
                                  struct error *error)
{
    (void)broker, (void)group, (void)arena, (void)error;
    *members = &member;
    *count = 1;
    return STATUS_OK;
}

static enum status find_ends(struct broker *broker, const struct broker_partition *asked,
                             size_t count, int64_t *ends, struct error *error)
{
    (void)broker, (void)asked, (void)error;
    memset(ends, 0, count * sizeof *ends);
    return STATUS_OK;
}

static int64_t log_end; /* The stable end is 0. */

static enum status find_log_ends(struct broker *broker, const struct broker_partition *asked,
                                 size_t count, int64_t *ends, struct error *error)
{
    (void)broker, (void)asked, (void)error;
    for (size_t i = 0; i < count; i++) {
        ends[i] = log_end;
    }
    return STATUS_OK;
}

/* This instance has read all of "orders". */
static void set_up(void)
{
    struct error error;
    cr_assert_eq(config_parse(topology, sizeof topology - 1, "/t.json", NULL, &config, &error),
                 STATUS_OK, "%s", error.text);
    cr_assert_eq(program_load(config, &program, &error), STATUS_OK, "%s", error.text);
    metrics = metrics_create(program->graph);
    metrics_set_phase(metrics, PROCESS_RUNNING);
    struct recorder *recorder = metrics_recorder(metrics, 0);
    recorder_set_state(recorder, THREAD_RUNNING);
    struct task_metrics *task = recorder_task(recorder, 0, 0);
    gauge_set(&task->phase, PHASE_RUNNING);
    struct partition_metrics *row =
        recorder_partition(recorder, graph_find(program->graph, "orders"), "orders", 0, task);
    gauge_set(&row->committed, 0);
    gauge_set(&row->end, 0);
    watch_init(&watch, program, metrics);
}

static void clean_up(void)
{
    watch_finish(&watch);
    metrics_destroy(metrics);
    program_destroy(program);
    config_destroy(config);
}
TestSuite(watch, .init = set_up, .fini = clean_up);

static void look_at_group(size_t assigned)
{
    static const struct broker_ops ops = {
        .group = describe_group, .stable_ends = find_ends, .log_ends = find_log_ends};
    member.partition_count = assigned;
    watch_step(&watch, &(struct broker){&ops});
}

static void expect_summary(const char *start)
{
    struct view view;
    view_take(&view, &watch);
    cr_expect_eq(strncmp(view.summary, start, strlen(start)), 0, "%s", view.summary);
    cr_expect_eq(strstr(view.summary, "All is read") != NULL, strstr(start, "All is read") != NULL,
                 "%s", view.summary);
    view_finish(&view);
}

Test(watch, says_that_all_is_read_only_once_the_group_has_an_assignment)
{
    expect_summary("Running.");
    look_at_group(0);
    expect_summary("Running.");
    look_at_group(2);
    expect_summary("Running. All is read");
}

Test(watch, names_a_topic_without_a_reader_at_the_first_look)
{
    look_at_group(1);
    expect_summary("Running, but topic users is assigned to no instance.");
}

Test(watch, withholds_each_text_that_may_quote_a_record)
{
    struct recorder *recorder = metrics_recorder(metrics, 0);
    recorder_failed_record(recorder, RECENT_SKIPPED, 0, 1, "card 4111", "topic orders offset 7");
    recorder_error(recorder, RECENT_ABORTED, GRAPH_NONE, 1, "card 4111");
    warnings_once(program->warnings, "a", "odd:card", "card 4111");
    metrics_fail(metrics, "card 4111");
    struct view view;
    view_take(&view, &watch);
    cr_expect_not_null(strstr(view.summary, "4111"));
    view_withhold(&view);
    AUTO(buffer_finish) struct buffer out = {0};
    answer_status(&view, &out);
    answer_metrics(&view, &out);
    view_finish(&view);
    cr_expect_null(strstr(buffer_text(&out), "card"), "%s", buffer_text(&out));
    cr_expect_not_null(strstr(buffer_text(&out), "topic orders offset 7"));
    cr_expect_not_null(strstr(buffer_text(&out), "\"id\":\"odd\""));
}

static void look_later(int64_t end)
{
    log_end = end;
    watch.point_us -= WATCH_INTERVAL_MS * INT64_C(1000);
    look_at_group(2);
}

Test(watch, names_a_partition_that_stays_behind_an_open_transaction)
{
    look_later(3);
    expect_summary("Running. All is read");
    look_later(8);
    expect_summary("Running, but an open transaction holds back topic orders partition 0.");
    cr_expect_eq(partition_lag(metrics_next_partition(metrics, NULL)), 8);
    look_later(0);
    expect_summary("Running. All is read");
}

Test(watch, measures_the_pace_of_a_backlog_from_when_it_appeared)
{
    static const int64_t lags[] = {0, 0, 3000, 2000};
    for (size_t i = 0; i < sizeof lags / sizeof *lags; i++) {
        watch.points[watch.point_count++] = (struct watch_point){.lag = lags[i]};
    }
    struct view view;
    view_take(&view, &watch);
    cr_expect_lt(view.lag_pace, 0);
    view_finish(&view);
}
