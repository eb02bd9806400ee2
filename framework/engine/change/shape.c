/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the hash that tells versions of a topology file apart, and encodes what committed
 * offsets say about each stateful node. With these, a process can find out at its start whether its
 * file fits the stored state.
 *
 *   shape       a hash of the file's sub-topologies, their inputs and their stateful nodes
 *   signature   a number that stands for the meaning of a node's stored values
 *   node entry  a node's name hash, its signature and whether it has state, in offset metadata
 */
#include "engine/change/shape.h"

#include "base/hash.h"

#include <string.h>

uint32_t shape_name_hash(const char *name)
{
    return hash_crc32c(0, name, strlen(name));
}

/* Continues a CRC with a number, in a byte order that is the same on every machine. */
static uint32_t add_number(uint32_t hash, uint32_t number)
{
    uint8_t bytes[4];
    put_u32(bytes, number);
    return hash_crc32c(hash, bytes, sizeof bytes);
}

/* Mixes the bits of a hash before it is added to a sum. The hashes of topics and nodes are summed,
   so their order in the file does not matter. The multiplication keeps changes to two hashes from
   cancelling out, as they easily do in a sum of CRCs. */
static uint32_t mix_bits(uint32_t hash)
{
    return (hash ^ hash >> 15) * UINT32_C(0x9e3779b1);
}

uint32_t shape_hash(const struct graph *graph)
{
    uint32_t hash = 0;
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &graph->sub_topologies[s];
        uint32_t topics = 0;
        uint32_t nodes = 0;
        for (uint32_t i = 0; i < sub->input_count; i++) {
            topics += mix_bits(shape_name_hash(graph->topics[sub->inputs[i]].name));
        }
        for (uint32_t i = 0; i < sub->node_count; i++) {
            const struct graph_node *node = &graph->nodes[sub->nodes[i]];
            if (shape_is_stateful(node)) {
                const struct graph_signature *signature = shape_signature(graph, node);
                nodes += mix_bits(
                    add_number(node->name_hash, signature->value + signature->layout_hash));
            }
        }
        hash = add_number(add_number(add_number(hash, shape_name_hash(sub->name)), topics), nodes);
    }
    return hash;
}

const struct graph_node *shape_find_node(const struct graph *graph,
                                         const struct graph_sub_topology *sub, uint32_t name_hash)
{
    for (uint32_t i = 0; i < sub->node_count; i++) {
        const struct graph_node *node = &graph->nodes[sub->nodes[i]];
        if (shape_is_stateful(node) && node->name_hash == name_hash) {
            return node;
        }
    }
    return NULL;
}

/* The parts of a node take the hashes after its own, beginning with the part for `having` and
   `select`. So the hash of a part with state moves by one when those clauses come or go. */
const struct graph_node *shape_find_entry(const struct graph *graph,
                                          const struct graph_sub_topology *sub,
                                          struct node_entry entry)
{
    const struct graph_node *found = shape_find_node(graph, sub, entry.name_hash);
    for (uint32_t i = 0; found == NULL && i < sub->node_count; i++) {
        const struct graph_node *node = &graph->nodes[sub->nodes[i]];
        bool is_beside =
            node->name_hash + 1 == entry.name_hash || node->name_hash - 1 == entry.name_hash;
        if (is_beside && shape_is_stateful(node) && node->owner != sub->nodes[i] &&
            graph->nodes[node->owner].name_hash != entry.name_hash) {
            found = node;
        }
    }
    return found;
}

bool shape_add_entry(char metadata[BROKER_METADATA_SIZE], struct node_entry entry)
{
    return metadata_add(metadata, METADATA_STATE, entry.name_hash,
                        2 * (int64_t)entry.signature + entry.has_state);
}

bool shape_next_entry(const char **metadata, struct node_entry *entry)
{
    int64_t number = 0;
    bool found = metadata_next(metadata, METADATA_STATE, &entry->name_hash, &number);
    entry->signature = (uint32_t)(number / 2);
    entry->has_state = number % 2 == 1;
    return found;
}

enum signature_match shape_match(const struct graph_signature *signature, uint32_t stored)
{
    if (stored == 0 || stored == signature->value) {
        return SIGNATURE_SAME;
    }
    for (uint32_t i = 0; i < signature->older_count; i++) {
        if (signature->older[i] == stored) {
            return SIGNATURE_OLDER;
        }
    }
    return SIGNATURE_OTHER;
}

bool shape_may_keep(const struct graph *graph, const struct graph_node *node, uint32_t stored,
                    const char *metadata)
{
    const struct graph_signature *signature = shape_signature(graph, node);
    bool may_keep =
        metadata_find(metadata, METADATA_OUTLINE, node->name_hash, -1) == signature->outline;
    for (uint32_t i = 0; i < signature->former_count; i++) {
        may_keep |= signature->former[i] == stored;
    }
    return may_keep;
}
