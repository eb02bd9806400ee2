/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/past_sources.h"

#include "base/log.h"
#include "base/wording.h"
#include "policy/continuation.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct past_sources {
    const struct graph *graph;
    char *path;
    bool *listed; /* It is indexed like graph->topics. */
};

struct check {
    const struct graph *graph;
    struct broker *broker;
    const struct prepared_topics *topics;
    struct continuation *continuation;
};

/* ---- The list. Each line is the name of a topic. ---- */

struct past_sources *past_sources_open(const struct graph *graph, const char *directory)
{
    struct past_sources *sources = memory_allocate(sizeof *sources);
    *sources = (struct past_sources){graph, memory_format("%s/.sources", directory),
                                     memory_allocate(graph->topic_count * sizeof(bool))};
    FILE *file = fopen(sources->path, "re");
    if (file == NULL) {
        return sources;
    }
    char line[2 * BROKER_TOPIC_SIZE]; /* The name may begin with that of a cluster. */
    while (fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = 0;
        uint32_t topic = graph_find_input(graph, line);
        if (topic != GRAPH_NONE) {
            sources->listed[topic] = true;
        }
    }
    (void)fclose(file);
    return sources;
}

void past_sources_close(struct past_sources *sources)
{
    free(sources->listed);
    free(sources->path);
    free(sources);
}

bool past_sources_are_empty(const struct past_sources *sources)
{
    return memchr(sources->listed, true, sources->graph->topic_count) == NULL;
}

static bool is_unlisted(const struct past_sources *sources, uint32_t topic)
{
    return sources->graph->topics[topic].role == TOPIC_SOURCE && !sources->listed[topic];
}

static void add_topic(struct past_sources *sources, uint32_t topic)
{
    sources->listed[topic] = true;
    FILE *file = fopen(sources->path, "ae");
    if (file != NULL) {
        (void)fprintf(file, "%s\n", sources->graph->topics[topic].name);
        (void)fclose(file);
    }
}

void past_sources_extend(struct past_sources *sources, const struct metrics *metrics)
{
    for (uint32_t t = 0; t < sources->graph->topic_count; t++) {
        if (is_unlisted(sources, t) &&
            metrics_has_committed(metrics, sources->graph->topics[t].name)) {
            add_topic(sources, t);
        }
    }
}

/* ---- The check ---- */

/* Adds the offsets between the start and the end of all partitions to `*total`. */
static enum status count_offsets(const struct check *check, uint32_t topic, int64_t *total,
                                 struct error *error)
{
    size_t count = (size_t)check->topics->items[topic].partition_count;
    AUTO_FREE struct broker_partition *partitions = memory_allocate(count * sizeof *partitions);
    AUTO_FREE int64_t *starts = memory_allocate(2 * count * sizeof *starts);
    int64_t *ends = starts + count;
    for (size_t p = 0; p < count; p++) {
        partitions[p] = (struct broker_partition){check->graph->topics[topic].name, (int32_t)p};
    }
    TRY(broker_log_ranges(check->broker, partitions, count, starts, ends, error));
    for (size_t p = 0; p < count; p++) {
        *total += ends[p] - starts[p];
    }
    return STATUS_OK;
}

/* Finds whether a sink downstream of the source may hold its results. The topics of a sink whose
   records choose theirs are not known. */
static enum status find_results(const struct check *check, uint32_t source, bool *found,
                                struct error *error)
{
    const struct graph *graph = check->graph;
    for (uint32_t t = 0; t < graph->topic_count && !*found; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        bool is_written = topic->role == TOPIC_SINK || topic->role == TOPIC_OUTLET;
        if ((is_written || topic->role == TOPIC_CHOSEN) &&
            graph_reaches(graph, source, topic->node, GRAPH_ANYWHERE)) {
            int64_t count = 0;
            TRY(is_written ? count_offsets(check, t, &count, error) : STATUS_OK);
            *found = !is_written || count > 0;
        }
    }
    return STATUS_OK;
}

static enum status check_topic(const struct check *check, uint32_t index, struct error *error)
{
    const struct graph *graph = check->graph;
    const struct graph_topic *topic = &graph->topics[index];
    const struct config_source *source =
        &graph->config->sources[graph->nodes[topic->node].config_index];
    int64_t count = 0;
    bool does_harm = source->start != CONFIG_START_EARLIEST;
    TRY(source->start == CONFIG_START_STOP ? STATUS_OK
                                           : count_offsets(check, index, &count, error));
    TRY(count == 0 ? STATUS_OK : find_results(check, topic->node, &does_harm, error));
    if (count == 0 || !does_harm) {
        return STATUS_OK;
    }
    AUTO_FREE char *loss = memory_format(
        "the group \"%s\" has lost its offsets of topic %s: they have expired or were deleted, or "
        "the topic was recreated. Its up to %" PRId64 " records are %s",
        graph->config->application, topic->name, count,
        source->start == CONFIG_START_LATEST
            ? "skipped, also those that were never processed"
            : "read from the beginning, so the outputs may get earlier results again");
    if (continuation_accepts_loss(check->continuation)) {
        continuation_note_loss(check->continuation, loss);
    } else if (config_source_may_start_again(source)) {
        log_warn("runtime", "%s", loss);
    } else {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "%s. To accept that, run once with --accept-loss; or choose the place "
                         "with topology reset FILE --to TIME --execute. Nothing was processed.",
                         loss);
    }
    return STATUS_OK;
}

enum status past_sources_check(struct past_sources *sources, struct broker *broker,
                               struct prepared_topics *topics, struct continuation *continuation,
                               struct error *error)
{
    const struct graph *graph = sources->graph;
    const struct check check = {graph, broker, topics, continuation};
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        topics->begun |= topics->items[t].committed && sources->listed[t];
        if (topics->items[t].has_own_offset && is_unlisted(sources, t)) {
            add_topic(sources, t);
        } else if (sources->listed[t] && topic->role == TOPIC_SOURCE &&
                   !topics->items[t].committed &&
                   !graph->sub_topologies[topic->sub_topology].stateful) {
            TRY(check_topic(&check, t, error));
        }
    }
    return STATUS_OK;
}
