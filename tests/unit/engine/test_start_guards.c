/* SPDX-License-Identifier: Apache-2.0 */
/* A job without state that has lost its offsets, on a broker whose leaders are changing. */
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

/* Checks a job that has run before, and whose group has no offsets. */
static enum status check_without_leader(const char *topic)
{
    static const struct broker_ops ops = {.log_range = get_range};
    leaderless_topic = topic;
    char *folder = test_folder_make();
    AUTO_FREE char *path = memory_format("%s/.sources", folder);
    FILE *list = fopen(path, "we");
    cr_assert(list != NULL && fputs("in\n", list) >= 0 && fclose(list) == 0);
    struct config *config =
        config_good_in("t.json", NULL,
                       "{\"application\": \"app\", \"sources\": {\"i\": {\"topic\": \"in\"}},"
                       "\"sinks\": {\"o\": {\"topic\": \"out\", \"from\": \"i\"}}}",
                       NULL);
    struct program *program = NULL;
    cr_assert_eq(program_load(config, &program, &error), STATUS_OK, "%s", error.text);
    struct topic_facts facts[] = {{.partition_count = 1}, {.partition_count = 1}};
    cr_assert_eq(program->graph->topic_count, 2);
    struct prepared_topics topics = {.items = facts, .count = 2};
    struct past_sources *sources = past_sources_open(program->graph, folder);
    enum status status = past_sources_check(sources, &(struct broker){&ops}, &topics, NULL, &error);
    past_sources_close(sources);
    program_destroy(program);
    config_destroy(config);
    test_folder_remove(folder);
    return status;
}

Test(past_sources, a_topic_that_does_not_answer_is_not_taken_for_empty)
{
    cr_assert_eq(check_without_leader("in"), STATUS_RETRY);
    cr_assert_eq(check_without_leader("out"), STATUS_RETRY);
    cr_assert_eq(check_without_leader("another"), STATUS_FATAL);
    cr_assert_eq(error.code, ERROR_OFFSET_LOST);
}
