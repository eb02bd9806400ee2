/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/feedback.h"

#include "admin/positions.h"
#include "base/log.h"
#include "base/try.h"

#include <inttypes.h>
#include <string.h>

static bool is_fed_back(const struct graph *graph, const struct graph_topic *source)
{
    for (uint32_t t = 0; source->role == TOPIC_SOURCE && t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        if ((topic->role == TOPIC_SINK || topic->role == TOPIC_DEAD_LETTER) &&
            strcmp(topic->name, source->name) == 0) {
            return true;
        }
    }
    return false;
}

void feedback_warn_of_unread(const struct program *program, struct broker *broker, bool closed)
{
    const struct graph *graph = program->graph;
    bool has_loop = false;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        has_loop |= is_fed_back(graph, &graph->topics[t]);
    }
    AUTO(positions_close) struct positions positions = {0};
    struct error error;
    if (!has_loop) {
        return;
    }
    if (positions_open(program, broker, 0, &positions, &error) != STATUS_OK ||
        positions_peek(&positions, (struct peek){0}, &error) != STATUS_OK) {
        log_warn("runtime",
                 "whether the job has read what it wrote to its own source is not known: %s",
                 error.text);
        return;
    }
    for (size_t first = 0, after; first < positions.count; first = after) {
        after = positions_end_of_topic(&positions, first);
        int64_t unread = 0;
        for (size_t i = first; i < after; i++) {
            unread += positions.items[i].lag > 0 ? positions.items[i].lag : 0;
        }
        if (unread > 0 && is_fed_back(graph, positions.items[first].topic)) {
            log_warn(
                "runtime",
                "topic %s has up to %" PRId64 " unread record%s, since the job writes to that "
                "source itself, and --until-end reads only what was there at its start; run it "
                "again until this warning ends%s",
                positions.items[first].topic->name, unread, unread == 1 ? "" : "s",
                closed ? ". They are late for the windows that --close-windows has closed, so "
                         "give that option only to the last run"
                       : "");
        }
    }
}
