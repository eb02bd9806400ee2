/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/advice.h"

#include "admin/positions.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "base/try.h"
#include "engine/setup/prepare.h"
#include "topology/source_time.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { DAY_SIZE = 32, SEGMENT_RULE = 5, RULES = 6, SEGMENT_LIMIT = 256 << 20 };

struct advice {
    const struct program *program;
    struct broker *broker;
    int64_t now_ms;
    struct broker_topic *facts; /* by index of graph->topics; zeroed if the topic does not exist */
    int64_t *unread_ms;         /* likewise: the oldest unread timestamp, or INT64_MAX */
};

/* ---- The oldest unread records ---- */

/* NULL unless the topic belongs to a source. */
static const struct config_source *source_of(const struct advice *advice,
                                             const struct graph_topic *topic)
{
    const struct graph_node *node = &advice->program->graph->nodes[topic->node];
    return node->kind == GRAPH_SOURCE ? &advice->program->config->sources[node->config_index]
                                      : NULL;
}

static void note_record(void *opaque, const struct position *position,
                        const struct broker_record *found)
{
    struct advice *advice = opaque;
    int64_t *unread_ms = &advice->unread_ms[position->topic - advice->program->graph->topics];
    if (found->timestamp_ms >= 0 && found->timestamp_ms < *unread_ms) {
        *unread_ms = found->timestamp_ms;
    }
}

/* A partition without a committed offset is read from its start, unless `start` says otherwise. */
static enum status gather(struct advice *advice, struct positions *positions, struct error *error)
{
    const struct graph *graph = advice->program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        advice->unread_ms[t] = INT64_MAX;
        if (graph->topics[t].role == TOPIC_CHOSEN) {
            continue;
        }
        enum status status =
            broker_topic_get(advice->broker, graph->topics[t].name, &advice->facts[t], error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    }
    TRY(positions_open(advice->program, advice->broker, POSITIONS_SINKS, positions, error));
    for (size_t i = 0; i < positions->count; i++) {
        struct position *position = &positions->items[i];
        const struct config_source *source = source_of(advice, position->topic);
        if (position->partition >= 0 && position->committed == BROKER_NO_OFFSET &&
            (source == NULL || source->start == CONFIG_START_EARLIEST)) {
            TRY(broker_log_range(advice->broker, position->topic->name, position->partition,
                                 &position->committed, &position->end, error));
            position->lag = position->end - position->committed;
        }
    }
    return positions_peek(positions, (struct peek){false, note_record, advice}, error);
}

/* ---- The rules ---- */

static const char *day(int64_t time_ms, char text[DAY_SIZE])
{
    time_t seconds = time_ms / 1000;
    struct tm utc;
    ensure(gmtime_r(&seconds, &utc) != NULL);
    ensure(strftime(text, DAY_SIZE, "%Y-%m-%d", &utc) > 0);
    return text;
}

static bool is_deleted_before(const struct broker_topic *facts, int64_t now_ms, int64_t time_ms)
{
    return facts->deleted && facts->retention_ms >= 0 && time_ms < now_ms - facts->retention_ms;
}

/* Sets the text of each rule that the topic breaks. */
static void apply_rules(const struct advice *advice, uint32_t topic, char *texts[RULES])
{
    const struct broker_topic *facts = &advice->facts[topic];
    enum topic_role role = advice->program->graph->topics[topic].role;
    char date[DAY_SIZE];
    if (facts->replicas == 1) {
        texts[0] =
            memory_text("one replica: its records are lost with the disk of that broker, and "
                        "while it is away all waits; give it 3 (kafka-reassign-partitions.sh)");
    }
    if (facts->unclean_leaders) {
        texts[1] =
            memory_text("unclean.leader.election.enable=true: a replica that lacks committed "
                        "records may lead, and they are lost; set it to false");
    }
    if (facts->replicas >= 2 && facts->min_in_sync == 1) {
        texts[2] =
            memory_format("min.insync.replicas=1 with %" PRId32 " replicas: a commit may be on "
                          "one broker alone, and is lost with it; set it to 2",
                          facts->replicas);
    }
    if (is_deleted_before(facts, advice->now_ms, advice->unread_ms[topic])) {
        texts[3] =
            memory_format("retention.ms=%" PRId64 ", but a record of %s is not read yet: Kafka "
                          "deletes it any moment; raise retention.ms until the lag is gone",
                          facts->retention_ms, day(advice->unread_ms[topic], date));
    }
    if ((role == TOPIC_REPARTITION || role == TOPIC_OUTLET) && facts->refuses_future) {
        texts[4] =
            memory_text("message.timestamp.after.max.ms is limited, so a record that is dated far "
                        "ahead fails; set it to 9223372036854775807");
    }
    if (role == TOPIC_CHANGELOG && facts->segment_size > SEGMENT_LIMIT) {
        texts[SEGMENT_RULE] = memory_format(
            "segment.bytes=%" PRId64 ": Kafka never compacts the open segment, so a restore may "
            "read that much of each partition; lower it with: kafka-configs.sh --bootstrap-server "
            "HOST:PORT --alter --topic %s --add-config segment.bytes=" PREPARE_SEGMENT_SIZE,
            facts->segment_size, advice->program->graph->topics[topic].name);
    }
}

/* Topics with the same text share one warning. Frees the texts of the rule. */
static void add_warnings(const struct graph *graph, char *(*texts)[RULES], int rule,
                         json_t *warnings)
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        AUTO_FREE char *text = texts[t][rule];
        AUTO(buffer_finish) struct buffer others = {0};
        for (uint32_t other = t + 1; text != NULL && other < graph->topic_count; other++) {
            if (texts[other][rule] != NULL && strcmp(text, texts[other][rule]) == 0) {
                buffer_format(&others, ", %s", graph->topics[other].name);
                free(texts[other][rule]);
                texts[other][rule] = NULL;
            }
        }
        if (text != NULL) {
            const char *plural = others.size > 0 ? "s" : "";
            (void)json_array_append_new(warnings, json_sprintf("topic%s %s%s: %s", plural,
                                                               graph->topics[t].name,
                                                               buffer_text(&others), text));
        }
    }
}

enum status advice_give(const struct program *program, struct broker *broker,
                        struct advice_texts texts, struct error *error)
{
    const struct graph *graph = program->graph;
    ensure(graph != NULL && json_is_array(texts.warnings) && json_is_array(texts.hints));
    if (program->config->broker.kind != CONFIG_BROKER_KAFKA) {
        return STATUS_OK;
    }
    AUTO_FREE struct broker_topic *facts = memory_allocate(graph->topic_count * sizeof *facts);
    AUTO_FREE int64_t *unread_ms = memory_allocate(graph->topic_count * sizeof *unread_ms);
    AUTO_FREE char *(*found)[RULES] = memory_allocate(graph->topic_count * sizeof *found);
    AUTO(positions_close) struct positions positions = {0};
    struct advice advice = {program, broker, clock_wall_ms(clock_system()), facts, unread_ms};
    TRY(gather(&advice, &positions, error));
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        apply_rules(&advice, t, found[t]);
    }
    for (int rule = 0; rule < RULES; rule++) {
        add_warnings(graph, found, rule, rule == SEGMENT_RULE ? texts.hints : texts.warnings);
    }
    return STATUS_OK;
}
