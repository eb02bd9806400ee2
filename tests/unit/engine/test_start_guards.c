/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of a start, on a broker whose leaders are changing. */
#include "engine/setup/output_keys.h"
#include "engine/setup/past_sources.h"
#include "tests/unit/support/config_case.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct error error;
static const char *leaderless_topic;

static enum status get_range(struct broker *broker, const char *topic, int32_t partition,
                             int64_t *start, int64_t *end, struct error *failure)
{
    (void)broker, (void)partition;
    *start = 0;
    *end = 5;
    return strcmp(topic, leaderless_topic) == 0
               ? error_set(failure, STATUS_RETRY, ERROR_NO_BROKER, "Not leader for partition")
               : STATUS_OK;
}

static enum status get_topic(struct broker *broker, const char *name, struct broker_topic *topic,
                             struct error *unused)
{
    (void)broker, (void)name, (void)unused;
    *topic = (struct broker_topic){.partition_count = 2};
    return STATUS_OK;
}

static const struct broker_ops ops = {.topic_get = get_topic, .log_range = get_range};
static struct config *config;
static struct program *program;

static void load_job(void)
{
    config = config_good_in("t.json", NULL,
                            "{\"application\": \"app\", \"sources\": {\"i\": {\"topic\": \"in\"}},"
                            "\"sinks\": {\"o\": {\"topic\": \"out\", \"from\": \"i\"}}}",
                            NULL);
    cr_assert_eq(program_load(config, &program, &error), STATUS_OK, "%s", error.text);
    cr_assert_eq(program->graph->topic_count, 2);
}

static void destroy_job(void)
{
    program_destroy(program);
    config_destroy(config);
}

TestSuite(start_guards, .init = load_job, .fini = destroy_job);

/* Checks a job that has run before, and whose group has no offsets. */
static enum status check_without_leader(const char *topic)
{
    leaderless_topic = topic;
    char *folder = test_folder_make();
    AUTO_FREE char *path = memory_format("%s/.sources", folder);
    FILE *list = fopen(path, "we");
    cr_assert(list != NULL && fputs("in\n", list) >= 0 && fclose(list) == 0);
    struct topic_facts facts[] = {{.partition_count = 2}, {.partition_count = 2}};
    struct prepared_topics topics = {.items = facts, .count = 2};
    struct past_sources *sources = past_sources_open(program->graph, folder);
    enum status status = past_sources_check(sources, &(struct broker){&ops}, &topics, NULL, &error);
    past_sources_close(sources);
    test_folder_remove(folder);
    return status;
}

Test(start_guards, lost_offsets_are_not_excused_by_a_topic_that_does_not_answer)
{
    cr_assert_eq(check_without_leader("in"), STATUS_RETRY);
    cr_assert_eq(check_without_leader("out"), STATUS_RETRY);
    cr_assert_eq(check_without_leader("another"), STATUS_FATAL);
    cr_assert_eq(error.code, ERROR_OFFSET_LOST);
}

Test(start_guards, an_output_that_does_not_answer_is_not_taken_to_fit_the_partitioner)
{
    leaderless_topic = "out";
    cr_assert_eq(output_keys_check(program->graph, &(struct broker){&ops}, false, &error),
                 STATUS_RETRY);
}
