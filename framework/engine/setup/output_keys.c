/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/output_keys.h"

#include "base/bounds.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"

enum {
    PARTITIONERS = LEAT_PARTITIONER_FNV1A + 1,
    SAMPLED_PARTITIONS = 16,
    SAMPLED_OFFSETS = 100, /* So many are read at the end of each of those partitions. */
    PATIENCE_MS = 3000,
    POLL_MS = 100
};

struct sample {
    int32_t partition_count;
    /* These are the partitions that have records, by slot. An end is 0 once it is reached. */
    struct consumer_assignment slots[SAMPLED_PARTITIONS];
    int64_t ends[SAMPLED_PARTITIONS];
    uint32_t slot_count;
    size_t key_count;
    size_t moved[PARTITIONERS]; /* Each partitioner would put so many keys elsewhere. */
};

static enum status choose_partitions(struct sample *sample, struct broker *broker,
                                     const char *topic, struct error *error)
{
    size_t count = (size_t)sample->partition_count;
    AUTO_FREE struct broker_partition *partitions = memory_allocate(count * sizeof *partitions);
    AUTO_FREE int64_t *starts = memory_allocate(count * sizeof *starts);
    AUTO_FREE int64_t *ends = memory_allocate(count * sizeof *ends);
    for (int32_t p = 0; p < sample->partition_count; p++) {
        partitions[p] = (struct broker_partition){.topic = topic, .partition = p};
    }
    TRY(broker_log_ranges(broker, partitions, count, starts, ends, error));
    for (int32_t p = 0; p < sample->partition_count && sample->slot_count < SAMPLED_PARTITIONS;
         p++) {
        if (ends[p] > starts[p]) {
            uint32_t slot = sample->slot_count++;
            sample->ends[slot] = ends[p];
            sample->slots[slot] = (struct consumer_assignment){
                .topic = topic,
                .partition = p,
                .slot = slot,
                .offset = larger(starts[p], ends[p] - SAMPLED_OFFSETS)};
        }
    }
    return STATUS_OK;
}

/* Clients spread null and empty keys in their own ways, so these say nothing. */
static void count_key(struct sample *sample, struct bytes key, int32_t partition)
{
    sample->key_count += key.size > 0;
    for (int p = 0; key.size > 0 && p < PARTITIONERS; p++) {
        sample->moved[p] += partition != leat_key_partition((enum leat_partitioner)p,
                                                            (leat_bytes){key.data, key.size},
                                                            sample->partition_count);
    }
}

static enum status read_keys(struct sample *sample, struct consumer *consumer, struct error *error)
{
    TRY(consumer_assign(consumer, sample->slots, sample->slot_count, error));
    int64_t until_ms = clock_system_ms() + PATIENCE_MS;
    uint32_t left = sample->slot_count;
    while (left > 0 && clock_system_ms() < until_ms) {
        struct consumer_event event = {.kind = CONSUMER_NOTHING};
        enum status status = consumer_poll(consumer, POLL_MS, &event, error);
        TRY(status == STATUS_RETRY ? STATUS_OK : status);
        if (status == STATUS_RETRY || event.kind == CONSUMER_NOTHING) {
            continue;
        }
        bool at_end = true;
        if (event.kind == CONSUMER_RECORD) {
            count_key(sample, event.record.key, sample->slots[event.slot].partition);
            at_end = event.record.offset + 1 >= sample->ends[event.slot];
            consumer_release(consumer, &event.record);
        }
        if (at_end && sample->ends[event.slot] > 0) {
            sample->ends[event.slot] = 0;
            left -= 1;
        }
    }
    return STATUS_OK;
}

static enum status take_sample(struct sample *sample, struct broker *broker, const char *topic,
                               struct error *error)
{
    struct broker_topic facts;
    TRY(broker_topic_get(broker, topic, &facts, error));
    sample->partition_count = facts.partition_count;
    TRY(facts.partition_count > 1 ? choose_partitions(sample, broker, topic, error) : STATUS_OK);
    if (sample->slot_count == 0) {
        return STATUS_OK;
    }
    struct consumer *consumer = NULL;
    TRY(consumer_open(broker, &(struct consumer_options){0}, &consumer, error));
    enum status status = read_keys(sample, consumer, error);
    consumer_close(consumer);
    return status;
}

static bool fits_some_partitioner(const struct sample *sample)
{
    bool fits = false;
    for (int p = 0; p < PARTITIONERS; p++) {
        fits |= sample->moved[p] == 0;
    }
    return fits;
}

static char *describe_fix(const struct sample *sample, const char *sink)
{
    for (int p = 0; p < PARTITIONERS; p++) {
        if (sample->moved[p] == 0) {
            return memory_format(
                "write %s, which fits all of them",
                wording_setting_on(sink, "partitioner", leat_partitioner_names[p]).text);
        }
    }
    return memory_format("no partitioner fits all of them. If their writer kept the partition of "
                         "its input, write %s. Otherwise the topic has grown, or has had writers "
                         "with different partitioners",
                         wording_setting_on(sink, "partition", "source").text);
}

/* Returns NULL unless the topic is that of a sink which would move keys. `error` tells why a topic
   was not read. */
static char *describe_move(const struct graph *graph, struct broker *broker,
                           const struct graph_topic *topic, bool may_be_own, struct error *error)
{
    struct sample sample = {0};
    if (topic->role != TOPIC_SINK || topic->partition != CONFIG_PARTITION_KEY) {
        return NULL;
    }
    if (take_sample(&sample, broker, topic->name, error) != STATUS_OK) {
        log_debug("check", "the keys of topic %s are not checked: %s", topic->name, error->text);
        return NULL;
    }
    *error = (struct error){0};
    if (sample.moved[topic->partitioner] == 0 || (may_be_own && !fits_some_partitioner(&sample))) {
        return NULL;
    }
    const char *sink = graph->nodes[topic->node].name;
    AUTO_FREE char *fix = describe_fix(&sample, sink);
    return memory_format(
        "topic %s: sink \"%s\" would put the keys of %zu of its %zu newest records "
        "into other partitions, which breaks their order and compaction; %s",
        topic->name, sink, sample.moved[topic->partitioner], sample.key_count, fix);
}

void output_keys_find(const struct graph *graph, struct broker *broker, struct text_list *findings)
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        char *text = describe_move(graph, broker, &graph->topics[t], false, &(struct error){0});
        if (text != NULL) {
            text_list_add(findings, text);
        }
    }
}

enum status output_keys_check(const struct graph *graph, struct broker *broker, bool may_be_own,
                              struct error *error)
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        if (topic->role != TOPIC_SINK ||
            graph->config->sinks[graph->nodes[topic->node].config_index].states_partitioner) {
            continue;
        }
        struct error failure = {0};
        AUTO_FREE char *text = describe_move(graph, broker, topic, may_be_own, &failure);
        if (failure.status == STATUS_RETRY) {
            *error = failure;
            return STATUS_RETRY;
        }
        if (text != NULL) {
            return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                             "%s. To move the keys, write %s. Nothing was processed.", text,
                             wording_setting("partitioner", "murmur2").text);
        }
    }
    return STATUS_OK;
}
