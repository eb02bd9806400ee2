/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/partitioners.h"

#include "base/wording.h"

#include <stdio.h>
#include <string.h>

#define FIELD " partitioner="

void partitioners_note(const struct graph_topic *topic, char metadata[BROKER_METADATA_SIZE])
{
    if (topic->partitioner == LEAT_PARTITIONER_MURMUR2) {
        return;
    }
    size_t size = strlen(metadata);
    int added = snprintf(metadata + size, BROKER_METADATA_SIZE - size, FIELD "%s",
                         leat_partitioner_names[topic->partitioner]);
    ensure(added > 0 && size + (size_t)added < BROKER_METADATA_SIZE);
}

enum status partitioners_check(const struct graph *graph, const struct graph_topic *topic,
                               const struct broker_offset *offset, struct broker *broker,
                               struct error *error)
{
    const char *field = strstr(offset->metadata, FIELD);
    const char *used =
        field != NULL ? field + strlen(FIELD) : leat_partitioner_names[LEAT_PARTITIONER_MURMUR2];
    const char *wanted = leat_partitioner_names[topic->partitioner];
    size_t size = strcspn(used, " ");
    if (topic->role != TOPIC_REPARTITION || topic->partition != CONFIG_PARTITION_KEY ||
        (size == strlen(wanted) && memcmp(used, wanted, size) == 0) ||
        !(graph->sub_topologies[topic->sub_topology].stateful ||
          graph_feeds_state(graph, topic->sub_topology))) {
        return STATUS_OK;
    }
    int64_t start = 0;
    int64_t end = offset->offset;
    TRY(broker == NULL
            ? STATUS_OK
            : broker_log_range(broker, topic->name, offset->partition, &start, &end, error));
    if (end == 0) {
        return STATUS_OK;
    }
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "repartition \"%s\" was written with %s and now has \"%s\", but there is state downstream "
        "of it: keys would move away from their state. Nothing was processed. To go on: set the "
        "old partitioner again; or run topology reset; or run under another %s",
        graph->nodes[topic->node].name,
        wording_setting("partitioner", wording_format("%.*s", (int)size, used).text).text, wanted,
        wording_key("application"));
}
