/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/advice.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "topology/source_time.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { ANSWER_MS = 5000, DAY_SIZE = 32 };

struct advice {
    const struct program *program;
    struct broker *broker;
    int64_t now_ms;
    struct broker_topic *facts; /* by index of graph->topics; no partitions: it is not made yet */
    int64_t *unread_ms;         /* time of the oldest record that is read next; INT64_MAX: none */
    int64_t event_ms;           /* event time of the oldest one of all sources */
};

/* ---- What is read next ---- */

struct unread {
    const struct graph_outlet *outlet; /* that reads by itself; NULL: the tasks */
    struct consumer_assignment *items;
    uint32_t *topics; /* by slot */
    size_t count;
};

static bool is_read(const struct advice *advice, const struct unread *unread, uint32_t topic)
{
    return unread->outlet == NULL ? graph_is_input(&advice->program->graph->topics[topic])
                                  : topic >= unread->outlet->topic &&
                                        topic < unread->outlet->topic + unread->outlet->topic_count;
}

/* Where it would go on in each partition that is read, unless at the end. */
static enum status find_positions(const struct advice *advice, struct unread *unread,
                                  struct error *error)
{
    const struct graph *graph = advice->program->graph;
    const struct config *config = advice->program->config;
    const char *group = unread->outlet == NULL
                            ? config->application
                            : config->sinks[graph->nodes[unread->outlet->node].config_index].group;
    struct broker_offset *offsets = NULL;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        int32_t count = is_read(advice, unread, t) ? advice->facts[t].partition_count : 0;
        for (int32_t p = 0; p < count; p++) {
            offsets = memory_resize(offsets, (unread->count + 1) * sizeof *offsets);
            unread->topics =
                memory_resize(unread->topics, (unread->count + 1) * sizeof *unread->topics);
            unread->topics[unread->count] = t;
            offsets[unread->count++] =
                (struct broker_offset){graph->topics[t].name, p, BROKER_NO_OFFSET, ""};
        }
    }
    enum status status = unread->count == 0
                             ? STATUS_OK
                             : broker_committed_unstable(advice->broker, group, offsets,
                                                         unread->count, ANSWER_MS, error);
    unread->items = memory_allocate(unread->count * sizeof *unread->items);
    for (size_t i = 0; i < unread->count && status == STATUS_OK; i++) {
        const struct graph_node *node = &graph->nodes[graph->topics[unread->topics[i]].node];
        bool skip = node->kind == GRAPH_SOURCE &&
                    config->sources[node->config_index].start != CONFIG_START_EARLIEST;
        int64_t start = 0;
        int64_t end = 0;
        status = broker_log_range(advice->broker, offsets[i].topic, offsets[i].partition, &start,
                                  &end, error);
        int64_t position = offsets[i].offset != BROKER_NO_OFFSET ? offsets[i].offset
                           : skip                                ? end
                                                                 : start;
        unread->items[i] = (struct consumer_assignment){.topic = offsets[i].topic,
                                                        .partition = offsets[i].partition,
                                                        .slot = (uint32_t)i,
                                                        .offset = position};
    }
    free(offsets);
    return status;
}

/* `dates`: results of it are written to topics. */
static void note_record(struct advice *advice, uint32_t topic, bool dates,
                        const struct broker_record *found)
{
    const struct graph_node *node =
        &advice->program->graph->nodes[advice->program->graph->topics[topic].node];
    leat_record record = {.value = {found->value.data, found->value.size},
                          .timestamp_ms = found->timestamp_ms};
    if (record.timestamp_ms >= 0 && record.timestamp_ms < advice->unread_ms[topic]) {
        advice->unread_ms[topic] = record.timestamp_ms;
    }
    struct error ignored; /* a record that tells no time: `run` will say so */
    if (dates && node->kind == GRAPH_SOURCE) {
        const struct config_source *source = &advice->program->config->sources[node->config_index];
        if ((!source_time_used(source) ||
             source_time(source,
                         (struct source_reading){.now_ms = advice->now_ms, .has_time = true},
                         &record, &ignored) == STATUS_OK) &&
            record.timestamp_ms >= 0 && record.timestamp_ms < advice->event_ms) {
            advice->event_ms = record.timestamp_ms;
        }
    }
}

/* The first record of each partition is enough. */
static enum status read_first(struct advice *advice, const struct unread *unread,
                              struct error *error)
{
    const struct consumer_options plain = {.group = NULL};
    struct consumer *reader = NULL;
    enum status status = consumer_open(advice->broker, &plain, &reader, error);
    if (status == STATUS_OK) {
        status = consumer_assign(reader, unread->items, unread->count, error);
    }
    int64_t end = clock_monotonic_ms(clock_system()) + ANSWER_MS;
    for (size_t left = unread->count; left > 0 && status == STATUS_OK;) {
        struct consumer_event event = {.kind = CONSUMER_NOTHING};
        status = consumer_poll(reader, 100, &event, error);
        status = status == STATUS_RETRY ? STATUS_OK : status;
        if (event.kind == CONSUMER_RECORD) {
            note_record(advice, unread->topics[event.slot], unread->outlet == NULL, &event.record);
            consumer_release(reader, &event.record);
        }
        if (event.kind == CONSUMER_RECORD || event.kind == CONSUMER_END) {
            status = consumer_pause(reader, event.slot, true, error); /* nothing more of it */
        }
        left -= event.kind != CONSUMER_NOTHING;
        if (clock_monotonic_ms(clock_system()) > end) {
            break; /* advice is not worth more time */
        }
    }
    consumer_close(reader);
    return status;
}

static enum status look_at(struct advice *advice, const struct graph_outlet *outlet,
                           struct error *error)
{
    struct unread unread = {.outlet = outlet};
    enum status status = find_positions(advice, &unread, error);
    status = status == STATUS_OK && unread.count > 0 ? read_first(advice, &unread, error) : status;
    free(unread.items);
    free(unread.topics);
    return status;
}

/* ---- What is unwise ---- */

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

/* Each gives a text, or NULL if all is well. */

static char *lone(const struct advice *advice, uint32_t topic)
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

/* Topics of which the same is to be said share one warning. */
static void tell(const struct advice *advice, char *(*judge)(const struct advice *, uint32_t),
                 json_t *warnings)
{
    uint32_t count = advice->program->graph->topic_count;
    char **texts = memory_allocate(count * sizeof *texts);
    for (uint32_t t = 0; t < count; t++) {
        texts[t] = judge(advice, t);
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
    enum status status = STATUS_OK;
    for (uint32_t t = 0; t < graph->topic_count && status == STATUS_OK; t++) {
        advice.unread_ms[t] = INT64_MAX;
        status = broker_topic_get(broker, graph->topics[t].name, &advice.facts[t], error);
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = status == STATUS_OK ? look_at(&advice, NULL, error) : status;
    for (uint32_t i = 0; i < graph->outlet_count && status == STATUS_OK; i++) {
        status = look_at(&advice, &graph->outlets[i], error);
    }
    if (status == STATUS_OK) {
        char *(*const judges[])(const struct advice *, uint32_t) = {
            lone, unclean, too_few_in_sync, lagging, dated_in_the_past, refuses_future};
        for (size_t i = 0; i < sizeof judges / sizeof *judges; i++) {
            tell(&advice, judges[i], warnings);
        }
    }
    free(advice.facts);
    free(advice.unread_ms);
    return status;
}
