/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/change/key_formats.h"

#include "base/hash.h"
#include "engine/offset_metadata.h"

#include <string.h>

static int64_t hash_format(const struct graph *graph, const struct graph_node *source)
{
    const char *name =
        format_name(graph->config->sources[source->config_index].formats.key.options.type);
    return hash_crc32c(0, name, strlen(name)) & UINT16_MAX;
}

void key_formats_write(const struct graph *graph, uint32_t sub_topology,
                       char metadata[BROKER_METADATA_SIZE])
{
    const struct graph_sub_topology *sub = &graph->sub_topologies[sub_topology];
    if (!sub->stateful && !graph_feeds_state(graph, sub_topology)) {
        return;
    }
    for (uint32_t i = 0; i < sub->input_count; i++) {
        const struct graph_node *node = &graph->nodes[graph->topics[sub->inputs[i]].node];
        if (node->kind == GRAPH_SOURCE &&
            metadata_find(metadata, METADATA_KEY_FORMAT, node->name_hash, -1) < 0 &&
            strlen(metadata) < BROKER_METADATA_SIZE / 2) {
            (void)metadata_add(metadata, METADATA_KEY_FORMAT, node->name_hash,
                               hash_format(graph, node));
        }
    }
}

/* One offset that agrees means no change, since the run that wrote it has passed this check. */
static bool has_changed(const struct graph *graph, const struct graph_node *source,
                        const struct broker_offset *offsets, size_t count)
{
    bool differs = false;
    for (size_t i = 0; i < count; i++) {
        int64_t stored =
            metadata_find(offsets[i].metadata, METADATA_KEY_FORMAT, source->name_hash, -1);
        if (stored == hash_format(graph, source)) {
            return false;
        }
        differs |= stored >= 0;
    }
    return differs;
}

const struct graph_node *key_formats_find_changed(const struct graph *graph, uint32_t node,
                                                  const struct broker_offset *offsets, size_t count)
{
    for (uint32_t n = 0; n < graph->node_count; n++) {
        const struct graph_node *source = &graph->nodes[n];
        if (source->kind == GRAPH_SOURCE && has_changed(graph, source, offsets, count) &&
            graph_passes_keys(graph, n, node)) {
            return source;
        }
    }
    return NULL;
}
