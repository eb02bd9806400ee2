/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/advice.h"

#include "admin/positions.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "base/try.h"
#include "topology/source_time.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { DAY_SIZE = 32 };

struct advice {
    const struct program *program;
    struct broker *broker;
    int64_t now_ms;
    struct broker_topic *facts; /* by index of graph->topics; zeroed if the topic does not exist */
    int64_t *unread_ms;         /* likewise: the oldest unread timestamp, or INT64_MAX */
    int64_t event_ms;           /* the oldest unread event time of all sources */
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
    /* Only what the tasks read passes its event time on to a topic. */
    const struct config_source *source = source_of(advice, position->topic);
    if (source == NULL || strcmp(position->group, advice->program->config->application) != 0) {
        return;
    }
    leat_record record = {.value = {found->value.data, found->value.size},
                          .timestamp_ms = found->timestamp_ms};
    const struct source_reading reading = {.now_ms = advice->now_ms, .has_time = true};
    struct error ignored; /* `run` reports a record without a valid time. */
    if ((!source_time_used(source) ||
         source_time(source, reading, &record, &ignored) == STATUS_OK) &&
        record.timestamp_ms >= 0 && record.timestamp_ms < advice->event_ms) {
        advice->event_ms = record.timestamp_ms;
    }
}

/* A partition without a committed offset is read from its start, unless `start` says otherwise. */
static enum status read_unread(struct advice *advice, struct positions *positions,
                               struct error *error)
{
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

static enum status gather(struct advice *advice, struct error *error)
{
    const struct graph *graph = advice->program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        advice->unread_ms[t] = INT64_MAX;
        enum status status =
            broker_topic_get(advice->broker, graph->topics[t].name, &advice->facts[t], error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    }
    struct positions positions;
    enum status status = read_unread(advice, &positions, error);
    positions_close(&positions);
    return status;
}

/* ---- The rules ---- */

static void day(int64_t time_ms, char text[DAY_SIZE])
{
    time_t seconds = time_ms / 1000;
    struct tm utc;
    ensure(gmtime_r(&seconds, &utc) != NULL);
    ensure(strftime(text, DAY_SIZE, "%Y-%m-%d", &utc) > 0);
}

static bool is_deleted_before(const struct broker_topic *facts, int64_t now_ms, int64_t time_ms)
{
    return facts->deleted && facts->retention_ms >= 0 && time_ms < now_ms - facts->retention_ms;
}

/* Each rule returns a warning about the topic, or NULL. */

static char *unreplicated(const struct advice *advice, uint32_t topic)
{
    return advice->facts[topic].replicas != 1
               ? NULL
               : memory_text(
                     "one replica: its records are lost with the disk of that broker, and "
                     "while it is away all waits; give it 3 (kafka-reassign-partitions.sh)");
}

static char *unclean(const struct advice *advice, uint32_t topic)
{
    return !advice->facts[topic].unclean_leaders
               ? NULL
               : memory_text("unclean.leader.election.enable=true: a replica that lacks committed "
                             "records may lead, and they are lost; set it to false");
}

static char *too_few_in_sync(const struct advice *advice, uint32_t topic)
{
    const struct broker_topic *facts = &advice->facts[topic];
    return facts->replicas < 2 || facts->min_in_sync != 1
               ? NULL
               : memory_format("min.insync.replicas=1 with %" PRId32
                               " replicas: a commit may be on "
                               "one broker alone, and is lost with it; set it to 2",
                               facts->replicas);
}

static char *lagging(const struct advice *advice, uint32_t topic)
{
    const struct broker_topic *facts = &advice->facts[topic];
    char of[DAY_SIZE];
    if (!is_deleted_before(facts, advice->now_ms, advice->unread_ms[topic])) {
        return NULL;
    }
    day(advice->unread_ms[topic], of);
    return memory_format("retention.ms=%" PRId64 ", but a record of %s is not read yet: Kafka "
                         "deletes it any moment; raise retention.ms until the lag is gone",
                         facts->retention_ms, of);
}

static char *dated_in_the_past(const struct advice *advice, uint32_t topic)
{
    const struct broker_topic *facts = &advice->facts[topic];
    enum topic_role role = advice->program->graph->topics[topic].role;
    char of[DAY_SIZE];
    if ((role != TOPIC_SINK && role != TOPIC_DEAD_LETTER) || !facts->create_time ||
        !is_deleted_before(facts, advice->now_ms, advice->event_ms)) {
        return NULL;
    }
    day(advice->event_ms, of);
    return memory_format("retention.ms=%" PRId64 ", but the sources are at %s, and results carry "
                         "that time: Kafka deletes them within minutes; set retention.ms=-1",
                         facts->retention_ms, of);
}

static char *refuses_future(const struct advice *advice, uint32_t topic)
{
    enum topic_role role = advice->program->graph->topics[topic].role;
    if ((role != TOPIC_REPARTITION && role != TOPIC_OUTLET) ||
        !advice->facts[topic].refuses_future) {
        return NULL;
    }
    return memory_text("message.timestamp.after.max.ms is limited, so a record that is dated far "
                       "ahead fails; set it to 9223372036854775807");
}

/* Topics with the same text share one warning. */
static void apply_rule(const struct advice *advice, char *(*rule)(const struct advice *, uint32_t),
                       json_t *warnings)
{
    uint32_t count = advice->program->graph->topic_count;
    char **texts = memory_allocate(count * sizeof *texts);
    for (uint32_t t = 0; t < count; t++) {
        texts[t] = rule(advice, t);
    }
    for (uint32_t t = 0; t < count; t++) {
        struct buffer names = {0};
        bool several = false;
        for (uint32_t other = t + 1; texts[t] != NULL && other < count; other++) {
            if (texts[other] != NULL && strcmp(texts[t], texts[other]) == 0) {
                buffer_format(&names, ", %s", advice->program->graph->topics[other].name);
                several = true;
                free(texts[other]);
                texts[other] = NULL;
            }
        }
        if (texts[t] != NULL) {
            (void)json_array_append_new(warnings,
                                        json_sprintf("topic%s %s%s: %s", several ? "s" : "",
                                                     advice->program->graph->topics[t].name,
                                                     several ? buffer_text(&names) : "", texts[t]));
        }
        buffer_finish(&names);
        free(texts[t]);
    }
    free(texts);
}

enum status advice_give(const struct program *program, struct broker *broker, json_t *warnings,
                        struct error *error)
{
    const struct graph *graph = program->graph;
    ensure(graph != NULL && json_is_array(warnings));
    if (program->config->broker.kind != CONFIG_BROKER_KAFKA) {
        return STATUS_OK;
    }
    struct advice advice = {.program = program,
                            .broker = broker,
                            .now_ms = clock_wall_ms(clock_system()),
                            .facts = memory_allocate(graph->topic_count * sizeof *advice.facts),
                            .unread_ms =
                                memory_allocate(graph->topic_count * sizeof *advice.unread_ms),
                            .event_ms = INT64_MAX};
    enum status status = gather(&advice, error);
    if (status == STATUS_OK) {
        char *(*const rules[])(const struct advice *, uint32_t) = {
            unreplicated, unclean, too_few_in_sync, lagging, dated_in_the_past, refuses_future};
        for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
            apply_rule(&advice, rules[i], warnings);
        }
    }
    free(advice.facts);
    free(advice.unread_ms);
    return status;
}
