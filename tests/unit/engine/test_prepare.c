/* SPDX-License-Identifier: Apache-2.0 */
/* Internal topics on a cluster that limits their settings, or where somebody made them before. */
#include "engine/setup/prepare.h"
#include "tests/unit/support/config_case.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

static struct error error;

/* A cluster with the topics "in" and "out" that records how the others are created. */
static struct {
    int64_t size_limit;
    const char *refused[3]; /* beginnings of the names of settings */
    bool made[2];           /* the repartition, the changelog */
    struct broker_topic facts[2];
    struct buffer settings;
} cluster;

static enum status get_topic(struct broker *broker, const char *name, struct broker_topic *topic,
                             struct error *unused)
{
    (void)broker, (void)unused;
    bool internal = strncmp(name, "app-", 4) == 0;
    bool changelog = strstr(name, "-changelog") != NULL;
    *topic = internal ? cluster.facts[changelog] : (struct broker_topic){0};
    topic->partition_count = 1;
    return internal && !cluster.made[changelog] ? STATUS_NOT_FOUND : STATUS_OK;
}

static enum status create_topic(struct broker *broker, const char *name, int32_t partitions,
                                int32_t replication, const struct broker_property *properties,
                                size_t count, struct error *refusal)
{
    (void)broker, (void)partitions, (void)replication;
    cluster.settings.size = 0;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(properties[i].name, "max.message.bytes") == 0 &&
            strtoll(properties[i].value, NULL, 10) > cluster.size_limit) {
            return error_set(refusal, STATUS_FATAL, ERROR_LIMIT, "policy: max.message.bytes");
        }
        for (size_t r = 0; r < 3 && cluster.refused[r] != NULL; r++) {
            if (strncmp(properties[i].name, cluster.refused[r], strlen(cluster.refused[r])) == 0) {
                return error_set(refusal, STATUS_BAD_CONFIG, ERROR_CONFIG, "%s",
                                 properties[i].name);
            }
        }
        buffer_format(&cluster.settings, "%s=%s ", properties[i].name, properties[i].value);
    }
    cluster.made[strstr(name, "-changelog") != NULL] = true;
    return STATUS_OK;
}

static enum status get_range(struct broker *broker, const char *topic, int32_t partition,
                             int64_t *start, int64_t *end, struct error *unused)
{
    (void)broker, (void)topic, (void)partition, (void)unused;
    *start = *end = 0;
    return STATUS_OK;
}

static enum status get_offsets(struct broker *broker, const char *group,
                               struct broker_offset *offsets, size_t count, int64_t timeout_ms,
                               struct error *unused)
{
    (void)broker, (void)group, (void)offsets, (void)count, (void)timeout_ms, (void)unused;
    return STATUS_OK;
}

static enum status list_offsets(struct broker *broker, const char *group, struct arena *arena,
                                const struct broker_group_offset **offsets, size_t *count,
                                struct error *unused)
{
    (void)broker, (void)group, (void)arena, (void)unused;
    *offsets = NULL;
    *count = 0;
    return STATUS_OK;
}

/* Prepares a count behind a repartition, with these `internal_topics.properties`. */
static enum status prepare(const char *properties, const char *parameters)
{
    static const struct broker_ops ops = {.topic_get = get_topic,
                                          .topic_create = create_topic,
                                          .log_range = get_range,
                                          .group_offsets = list_offsets,
                                          .committed_unstable = get_offsets};
    char *text = memory_format(
        "{\"application\": \"app\", \"operator_directories\": [\"" LEAT_TEST_OPERATORS "\"],"
        "\"broker\": {\"kind\": \"kafka\", \"properties\": {\"bootstrap.servers\": \"localhost\"}},"
        "\"internal_topics\": {\"properties\": {%s}}, \"sources\": {\"i\": {\"topic\": \"in\"}},"
        "\"repartitions\": {\"r\": {\"from\": \"i\"}},"
        "\"operators\": {\"n\": {\"use\": \"aggregate\", \"from\": \"r\", \"params\": {%s}}},"
        "\"sinks\": {\"o\": {\"topic\": \"out\", \"from\": \"n\"}}}",
        properties, parameters);
    struct config *config = config_good_in("t.json", NULL, text, NULL);
    struct program *program = NULL;
    cr_assert_eq(program_load(config, &program, &error), STATUS_OK, "%s", error.text);
    struct prepared_topics topics = {0};
    struct broker broker = {&ops};
    enum status status =
        prepare_survey(program, &broker, (struct change_options){0}, &topics, &error);
    status =
        status == STATUS_OK ? prepare_create(program, &broker, false, &topics, &error) : status;
    prepare_finish(&topics);
    program_destroy(program);
    config_destroy(config);
    free(text);
    return status;
}

static void set_up(void)
{
    cluster.size_limit = INT64_MAX;
    cluster.facts[0] = (struct broker_topic){.deleted = true, .retention_ms = -1};
    cluster.facts[1] = (struct broker_topic){.compacted = true, .retention_ms = 1000};
}

static void clean_up(void)
{
    buffer_finish(&cluster.settings);
}

TestSuite(prepare, .init = set_up, .fini = clean_up);

Test(prepare, a_cluster_with_a_limit_of_8_mib_gets_that_and_all_other_settings)
{
    cluster.size_limit = 8 << 20;
    cr_assert_eq(prepare("", ""), STATUS_OK, "%s", error.text);
    cr_assert_str_eq(buffer_text(&cluster.settings),
                     "max.message.bytes=8388608 cleanup.policy=compact "
                     "delete.retention.ms=86400000 message.timestamp.type=CreateTime "
                     "message.timestamp.before.max.ms=9223372036854775807 "
                     "message.timestamp.after.max.ms=9223372036854775807 retention.bytes=-1 "
                     "segment.bytes=67108864 ");
}

Test(prepare, a_repartition_gets_small_segments_if_the_cluster_allows_that)
{
    cluster.made[1] = true;
    cr_assert_eq(prepare("", ""), STATUS_OK, "%s", error.text);
    cr_assert_not_null(strstr(buffer_text(&cluster.settings), "segment.bytes=20971520 "));
    cluster.made[0] = false;
    cluster.refused[0] = "segment.bytes";
    cr_assert_eq(prepare("", ""), STATUS_OK, "%s", error.text);
    cr_assert_not_null(strstr(buffer_text(&cluster.settings), "retention.ms=-1 "));
    cr_assert_null(strstr(buffer_text(&cluster.settings), "segment.bytes"));
}

Test(prepare, a_segment_holds_the_largest_record_that_the_file_allows)
{
    cluster.made[1] = true;
    cr_assert_eq(prepare("\"max.message.bytes\": 30000000", ""), STATUS_OK, "%s", error.text);
    cr_assert_not_null(strstr(buffer_text(&cluster.settings), "segment.bytes=30000000 "));
    cluster.made[1] = false;
    cr_assert_eq(prepare("\"max.message.bytes\": 30000000", ""), STATUS_OK, "%s", error.text);
    cr_assert_not_null(strstr(buffer_text(&cluster.settings), "segment.bytes=67108864 "));
}

Test(prepare, settings_that_a_cluster_does_not_allow_are_left_out)
{
    cluster.size_limit = 1 << 20;
    cluster.refused[0] = "delete.retention.ms";
    cluster.refused[1] = "message.timestamp.before";
    cluster.refused[2] = "segment.bytes";
    cr_assert_eq(prepare("", ""), STATUS_OK, "%s", error.text);
    cr_assert_str_eq(
        buffer_text(&cluster.settings),
        "cleanup.policy=compact message.timestamp.type=CreateTime retention.bytes=-1 ");
}

Test(prepare, a_refused_setting_that_is_needed_or_chosen_is_named)
{
    cluster.size_limit = 8 << 20;
    cr_assert_eq(prepare("\"max.message.bytes\": 9000000", ""), STATUS_FATAL);
    cr_assert(strstr(error.text, "internal_topics.properties") != NULL &&
                  strstr(error.text, "max.message.bytes") != NULL,
              "%s", error.text);
    cluster.refused[0] = "retention.ms";
    cr_assert_eq(prepare("", ""), STATUS_BAD_CONFIG);
    cr_assert_not_null(strstr(error.text, "retention.ms"), "%s", error.text);
}

Test(prepare, a_topic_made_beforehand_is_checked_unless_the_file_chose_its_setting)
{
    const struct {
        struct broker_topic facts;
        const char *needed, *chosen;
    } cases[] = {
        {{.retention_ms = -1, .append_time = true},
         "message.timestamp.type=CreateTime",
         "\"message.timestamp.type\": \"LogAppendTime\""},
        {{.retention_ms = 604800000}, "retention.ms=-1", "\"retention.ms\": 604800000"},
        {{.retention_ms = -1, .retention_capped = true},
         "retention.bytes=-1",
         "\"retention.bytes\": 1000000"},
        {{.retention_ms = -1, .refuses_past = true},
         "message.timestamp.before.max.ms=",
         "\"message.timestamp.before.max.ms\": 1000"},
    };
    cluster.made[0] = true;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cluster.facts[0] = cases[i].facts;
        cluster.facts[0].deleted = true;
        cr_assert_eq(prepare("\"retention.ms\": -1", ""), STATUS_FATAL, "%s", cases[i].needed);
        cr_assert_eq(error.code, ERROR_MISMATCH);
        cr_assert(strstr(error.text, cases[i].needed) != NULL &&
                      strstr(error.text, "app-r-repartition") != NULL,
                  "%s", error.text);
        cr_assert_eq(prepare(cases[i].chosen, ""), STATUS_OK, "%s", error.text);
    }
    cluster.facts[0] =
        (struct broker_topic){.deleted = true, .retention_ms = -1, .append_time = true};
    cr_assert_eq(prepare(cases[0].chosen, "\"window\": \"tumbling\", \"size\": \"1h\""),
                 STATUS_FATAL, "windows would be wrong");
}
