/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/past_sources.h"

#include "base/log.h"
#include "base/wording.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct check {
    const struct graph *graph;
    struct broker *broker;
    const struct prepared_topics *topics;
};

/* Marks the inputs that the file lists. Each line is the name of a topic. */
static void read_list(const struct graph *graph, const char *path, bool *listed)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return;
    }
    char line[2 * BROKER_TOPIC_SIZE]; /* The name may begin with that of a cluster. */
    while (fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = 0;
        uint32_t topic = graph_find_input(graph, line);
        if (topic != GRAPH_NONE) {
            listed[topic] = true;
        }
    }
    (void)fclose(file);
}

static void extend_list(const struct graph *graph, const char *path, const bool *listed)
{
    AUTO(buffer_finish) struct buffer lines = {0};
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph->topics[t].role == TOPIC_SOURCE && !listed[t]) {
            buffer_format(&lines, "%s\n", graph->topics[t].name);
        }
    }
    FILE *file = lines.size == 0 ? NULL : fopen(path, "ae");
    if (file != NULL) {
        (void)fputs(buffer_text(&lines), file);
        (void)fclose(file);
    }
}

/* The offsets between the start and the end of all partitions, or 0 if that is not known. */
static int64_t count_offsets(const struct check *check, uint32_t topic)
{
    size_t count = (size_t)check->topics->items[topic].partition_count;
    AUTO_FREE struct broker_partition *partitions = memory_allocate(count * sizeof *partitions);
    AUTO_FREE int64_t *starts = memory_allocate(2 * count * sizeof *starts);
    int64_t *ends = starts + count;
    for (size_t p = 0; p < count; p++) {
        partitions[p] = (struct broker_partition){check->graph->topics[topic].name, (int32_t)p};
    }
    struct error ignored;
    if (broker_log_ranges(check->broker, partitions, count, starts, ends, &ignored) != STATUS_OK) {
        return 0;
    }
    int64_t total = 0;
    for (size_t p = 0; p < count; p++) {
        total += ends[p] - starts[p];
    }
    return total;
}

/* Whether a sink downstream of the source may hold its results. The topics of a sink whose records
   choose theirs are not known. */
static bool has_results(const struct check *check, uint32_t source)
{
    const struct graph *graph = check->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        bool is_written = topic->role == TOPIC_SINK || topic->role == TOPIC_OUTLET;
        if ((is_written || topic->role == TOPIC_CHOSEN) &&
            graph_reaches(graph, source, topic->node, GRAPH_ANYWHERE) &&
            (!is_written || count_offsets(check, t) > 0)) {
            return true;
        }
    }
    return false;
}

static void warn_of_topic(const struct check *check, uint32_t index)
{
    const struct graph *graph = check->graph;
    const struct graph_topic *topic = &graph->topics[index];
    enum config_start start = graph->config->sources[graph->nodes[topic->node].config_index].start;
    int64_t count = start == CONFIG_START_STOP ? 0 : count_offsets(check, index);
    if (count == 0 || (start == CONFIG_START_EARLIEST && !has_results(check, topic->node))) {
        return;
    }
    log_warn(
        "runtime",
        "the group \"%s\" has no offsets of topic %s, though this instance has run with it before: "
        "they have expired or were deleted, or the topic was recreated. Its up to %" PRId64
        " records are %s. With %s the run would stop here",
        graph->config->application, topic->name, count,
        start == CONFIG_START_LATEST
            ? "skipped, also those that were never processed"
            : "read from the beginning, so the outputs get earlier results again",
        wording_setting("start", "stop").text);
}

void past_sources_check(const struct graph *graph, struct broker *broker,
                        const struct prepared_topics *topics, const char *directory)
{
    const struct check check = {graph, broker, topics};
    AUTO_FREE char *path = memory_format("%s/.sources", directory);
    AUTO_FREE bool *listed = memory_allocate(graph->topic_count * sizeof *listed);
    read_list(graph, path, listed);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        if (listed[t] && topic->role == TOPIC_SOURCE && !topics->items[t].committed &&
            !graph->sub_topologies[topic->sub_topology].stateful) {
            warn_of_topic(&check, t);
        }
    }
    extend_list(graph, path, listed);
}
