/* SPDX-License-Identifier: Apache-2.0 */
/* What the registry shows of several workers. */
#include "base/bytes.h"
#include "base/log.h"
#include "metrics/metrics.h"
#include "task/program.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

static const char topology[] =
    "{\"application\": \"t\", \"workers\": 2, \"sources\": {\"s\": {\"topic\": \"in\"}}, "
    "\"operators\": {\"n\": {\"use\": \"x\", \"from\": \"s\"}}, "
    "\"sinks\": {\"k\": {\"topic\": \"out\", \"from\": \"n\"}}}";

static leat_status on_record(void *self, leat_context *context, const leat_record *record)
{
    (void)self, (void)context, (void)record;
    return LEAT_OK;
}

/* Appends " NAME=SUM". */
static void list_name(void *text, const char *node, const char *name, int64_t sum)
{
    (void)node;
    if (strncmp(name, "many", 4) != 0) {
        buffer_format(text, " %s=%d", name, (int)sum);
    }
}

static struct config *config;
static struct program *program;
static struct metrics *metrics;

static void set_up(void)
{
    static const leat_operator descriptor = {LEAT_OPERATOR_SIZES, .name = "x", .version = "1",
                                             .summary = "x", .process = on_record};
    struct error error;
    cr_assert_eq(config_parse(topology, sizeof topology - 1, "/t.json", NULL, &config, &error),
                 STATUS_OK, "%s", error.text);
    cr_assert_eq(program_adopt(config, &descriptor, &program, &error), STATUS_OK, "%s", error.text);
    metrics = metrics_create(program->graph);
}

static void clean_up(void)
{
    metrics_destroy(metrics);
    program_destroy(program);
    config_destroy(config);
}
TestSuite(metrics, .init = set_up, .fini = clean_up);

Test(metrics, tells_each_name_once_and_what_is_beyond_the_limit_whichever_worker_counted_it)
{
    struct buffer text = {0};
    for (uint32_t w = 0; w < 2; w++) {
        struct meters *meters = recorder_meters(metrics_recorder(metrics, w));
        meters->open[meters_name(meters, 0, "both")] += 1 + w;
        for (int i = 0; i < METER_NAMES && w == 1; i++) {
            char name[16];
            (void)snprintf(name, sizeof name, "many%d", i);
            meters->open[meters_name(meters, 0, name)] += 5;
        }
        meters_commit(meters);
    }
    metrics_each_count(metrics, false, list_name, &text);
    cr_expect_str_eq(buffer_text(&text), " both=3 other=5");
    buffer_finish(&text);
}

/* Whoever reaches the port reads them, and systemd takes a second line for an order. */
Test(metrics, shows_texts_without_secrets_and_without_a_second_line)
{
    log_redact("hunter22");
    metrics_fail(metrics, "refused: hunter22\nSTOPPING=1");
    cr_expect_str_eq(metrics_process(metrics).failure, "refused: ******** STOPPING=1");
    recorder_error(metrics_recorder(metrics, 0), RECENT_ABORTED, GRAPH_NONE, 1, "hunter22");
    struct recent_error errors[RECENT_LIMIT];
    cr_assert_eq(metrics_errors(metrics, errors), 1);
    cr_expect_str_eq(errors[0].text, "********");
}
