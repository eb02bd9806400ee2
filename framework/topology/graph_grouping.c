/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graph grouping: a hash of what `by` and `table` do to the keys that reach a node. It is stored
 * with the offsets (engine/change/groupings.h), so a change here stops the runs of existing
 * applications.
 */
#include "base/bytes.h"
#include "base/hash.h"
#include "base/try.h"
#include "record/extensions/notes.h"
#include "topology/by_hash.h"
#include "topology/graph_build.h"

#include <stdlib.h>
#include <string.h>

/* The `by` that made the repartition, or NULL if it is the file's, a sink's or a broadcast. */
static const struct value *by_of(const struct config_repartition *repartition)
{
    const struct config_operator *owner = repartition->owner;
    const struct config_step *step = owner == NULL ? NULL : owner->steps;
    if (step == NULL || owner->routes || repartition->partition == CONFIG_PARTITION_ALL) {
        return NULL;
    }
    while (step->repartition != repartition) {
        step++;
    }
    const struct config_clause *by = owner->by.items;
    while (by->port != step->port) {
        by++;
    }
    return &by->given.value;
}

/* Returns a hash of the job's time zone if the operator or one of its parts depends on it. */
static uint32_t hash_zone(const struct graph *graph, const struct config_operator *owner)
{
    const char *zone = graph->config->time_zone;
    for (uint32_t n = 0; zone != NULL && n < graph->node_count; n++) {
        const struct graph_node *node = &graph->nodes[n];
        if (node->kind == GRAPH_OPERATOR && (node->flags & NODE_READS_CALENDAR) != 0) {
            const struct config_operator *given = &graph->config->operators[node->config_index];
            if (given == owner || given->owner == owner) {
                return hash_crc32c(0, zone, strlen(zone));
            }
        }
    }
    return 0;
}

/* The hashes are added up, so the order of the file does not matter. */
static uint32_t hash_inputs(const struct graph *graph, const uint32_t *hashes, uint32_t index)
{
    uint32_t sum = 0;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        sum += graph_reaches(graph, n, index, GRAPH_IN_TASK) ? hashes[n] : 0;
    }
    return sum;
}

/* What is upstream of a repartition counts too, if its key is made of the key before it. */
static uint32_t hash_repartition(const struct graph *graph, const uint32_t *hashes, uint32_t index)
{
    const struct graph_node *node = &graph->nodes[index];
    const struct config_repartition *given = &graph->config->repartitions[node->config_index];
    const struct value *by = by_of(given);
    bool reads_key = true;
    uint32_t hash = by == NULL
                        ? 0
                        : hash_crc32c(by_hash(by, &reads_key), node->name, strlen(node->name)) +
                              hash_zone(graph, given->owner);
    return hash + (reads_key ? hash_inputs(graph, hashes, index) : 0);
}

/* An operator that gets the keys may copy them into its values, of which `by` then makes keys. */
static bool may_copy_keys(const struct graph *graph, const uint32_t *marks, uint32_t to)
{
    for (uint32_t n = 0; n < graph->node_count; n++) {
        const struct graph_node *node = &graph->nodes[n];
        if (node->kind == GRAPH_OPERATOR && node->owner == n &&
            graph_reaches(graph, n, to, GRAPH_ANYWHERE) && hash_inputs(graph, marks, n) > 0) {
            return true;
        }
    }
    return false;
}

bool graph_passes_keys(const struct graph *graph, uint32_t from, uint32_t to)
{
    /* It marks `from`, and each repartition whose keys are made of those. */
    AUTO_FREE uint32_t *marks = memory_allocate(graph->node_count * sizeof *marks);
    marks[from] = 1;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t index = graph->order[i];
        const struct graph_node *node = &graph->nodes[index];
        if (node->kind == GRAPH_REPARTITION) {
            const struct value *by = by_of(&graph->config->repartitions[node->config_index]);
            bool reads_key = by == NULL;
            if (by != NULL) {
                (void)by_hash(by, &reads_key);
            }
            marks[index] = reads_key && hash_inputs(graph, marks, index) > 0;
        }
    }
    return hash_inputs(graph, marks, to) > 0 || may_copy_keys(graph, marks, to);
}

void graph_find_groupings(struct graph *graph)
{
    uint32_t *hashes = memory_allocate(graph->node_count * sizeof *hashes); /* of repartitions */
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t index = graph->order[i];
        struct graph_node *node = &graph->nodes[index];
        if (node->kind == GRAPH_REPARTITION) {
            hashes[index] = hash_repartition(graph, hashes, index);
        } else if (node->has_store && !graph_is_part(graph, index)) {
            const struct config_operator *given = &graph->config->operators[node->config_index];
            bool table = given->inputs[0].rows != NULL;
            node->grouping =
                (node->flags & NODE_MIRRORS_SINK) != 0
                    ? 0
                    : table + hash_inputs(graph, hashes, index) + hash_zone(graph, given);
        }
    }
    free(hashes);
}
