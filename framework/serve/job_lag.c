/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/job_lag.h"

#include "base/bounds.h"
#include "base/clock.h"

#include <stdlib.h>

enum { MARK_LIMIT = 16, ASK_MS = 1000, MEASURE_MS = 3000 };

struct mark {
    int64_t end, time_ms;
};

/** The marks of a partition that its committed offset has not reached, the oldest first. */
struct marks {
    struct mark items[MARK_LIMIT];
    size_t count;
};

/** A topic as one group reads it. */
struct job_lag_input {
    const char *group, *topic;
    bool has_packs;
    struct marks *partitions;
    size_t partition_count;
};

static void add_input(struct job_lag *lag, struct job_lag_input input)
{
    lag->inputs = memory_resize(lag->inputs, (lag->input_count + 1) * sizeof input);
    lag->inputs[lag->input_count++] = input;
}

void job_lag_init(struct job_lag *lag, const struct graph *graph)
{
    *lag = (struct job_lag){0};
    for (uint32_t index = 0; index < graph->topic_count; index++) {
        const struct graph_topic *topic = &graph->topics[index];
        if (graph_is_input(topic)) {
            add_input(lag, (struct job_lag_input){.group = graph->config->application,
                                                  .topic = topic->name,
                                                  .has_packs = topic->role == TOPIC_REPARTITION});
        }
    }
    for (uint32_t index = 0; index < graph->outlet_count; index++) {
        const struct graph_outlet *sink = &graph->outlets[index];
        const char *group = graph->config->sinks[graph->nodes[sink->node].config_index].group;
        for (uint32_t topic = sink->topic; topic < sink->topic + sink->topic_count; topic++) {
            add_input(lag,
                      (struct job_lag_input){.group = group, .topic = graph->topics[topic].name});
        }
    }
}

void job_lag_finish(struct job_lag *lag)
{
    for (size_t index = 0; index < lag->input_count; index++) {
        free(lag->inputs[index].partitions);
    }
    free(lag->inputs);
}

/* Returns how long the record at `offset` has waited at least. */
static int64_t update_marks(struct marks *marks, int64_t offset, struct mark newest)
{
    size_t kept = 0;
    for (size_t index = 0; index < marks->count; index++) {
        const struct mark mark = marks->items[index];
        /* A mark beyond the end is of a log that was replaced. */
        if (offset < mark.end && mark.end <= newest.end) {
            marks->items[kept++] = mark;
        }
    }
    bool has_grown = newest.end > (kept == 0 ? offset : marks->items[kept - 1].end);
    if (has_grown && kept < MARK_LIMIT) {
        marks->items[kept++] = newest;
    }
    marks->count = kept;
    return kept == 0 ? 0 : newest.time_ms - marks->items[0].time_ms;
}

static enum status count_partitions(struct job_lag_input *input, struct broker *broker,
                                    struct error *error)
{
    struct broker_topic topic;
    TRY(broker_topic_get(broker, input->topic, &topic, error));
    if ((size_t)topic.partition_count != input->partition_count) {
        input->partition_count = (size_t)topic.partition_count;
        free(input->partitions);
        input->partitions = memory_allocate(input->partition_count * sizeof *input->partitions);
    }
    return STATUS_OK;
}

static enum status measure_input(struct job_lag_input *input, struct broker *broker, int64_t now_ms,
                                 struct job_lag_total *total, struct error *error)
{
    TRY(count_partitions(input, broker, error));
    size_t count = input->partition_count;
    AUTO_FREE struct broker_partition *partitions = memory_allocate(count * sizeof *partitions);
    AUTO_FREE struct broker_offset *offsets = memory_allocate(count * sizeof *offsets);
    AUTO_FREE int64_t *starts = memory_allocate(count * sizeof *starts);
    AUTO_FREE int64_t *ends = memory_allocate(count * sizeof *ends);
    for (size_t index = 0; index < count; index++) {
        partitions[index] = (struct broker_partition){input->topic, (int32_t)index};
        offsets[index] = (struct broker_offset){input->topic, (int32_t)index, BROKER_NO_OFFSET, ""};
    }
    TRY(broker_committed_unstable(broker, input->group, offsets, count, ASK_MS, error));
    TRY(broker_log_ranges(broker, partitions, count, starts, ends, error));
    for (size_t index = 0; index < count; index++) {
        int64_t offset = larger(offsets[index].offset, starts[index]);
        int64_t unread = larger(ends[index] - offset, 0);
        const struct mark newest = {ends[index], now_ms};
        total->lag += unread;
        total->lag_packs += input->has_packs ? unread : 0;
        total->lag_ms =
            larger(total->lag_ms, update_marks(&input->partitions[index], offset, newest));
    }
    total->partition_count += (int64_t)count;
    return STATUS_OK;
}

struct job_lag_total job_lag_measure(struct job_lag *lag, struct broker *broker, int64_t now_ms)
{
    struct job_lag_total total = {.known = true};
    int64_t until_ms = clock_system_ms() + MEASURE_MS;
    for (size_t index = 0; index < lag->input_count; index++) {
        struct error ignored; /* The watch reports a broker that does not answer. */
        if (clock_system_ms() > until_ms ||
            measure_input(&lag->inputs[index], broker, now_ms, &total, &ignored) != STATUS_OK) {
            return (struct job_lag_total){.known = false};
        }
    }
    return total;
}
