/* SPDX-License-Identifier: Apache-2.0 */
#include "task/outputs/shared_offsets.h"

#include "record/extensions/notes.h"

enum { IMITATED_PACK_RECORDS = 100 };

/* The records of a pack share an offset. SQL that reads it may rely on it to tell records apart. */
static bool needs_own_offsets(const struct program *program)
{
    for (uint32_t i = 0; i < program->graph->node_count; i++) {
        if ((program->graph->nodes[i].flags & NODE_READS_POSITION) != 0) {
            return true;
        }
    }
    return false;
}

bool shared_offsets_allowed(const struct program *program, const struct graph_topic *topic)
{
    return topic->role == TOPIC_REPARTITION && !needs_own_offsets(program);
}

int64_t shared_offsets_imitate(const struct program *program, const leat_record *record)
{
    const struct graph *graph = program->graph;
    uint32_t topic = record->topic == NULL ? GRAPH_NONE : graph_find_input(graph, record->topic);
    return topic != GRAPH_NONE && shared_offsets_allowed(program, &graph->topics[topic])
               ? record->offset / IMITATED_PACK_RECORDS
               : record->offset;
}
