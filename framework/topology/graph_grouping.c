/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graph grouping: a hash of what `by` and `table` do to the keys that reach a node. It is stored
 * with the offsets (engine/groupings.h), so a change here stops the runs of existing applications.
 */
#include "base/bytes.h"
#include "base/hash.h"
#include "topology/graph_build.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const char *behind(const char *at, const char *end)
{
    const char *found = strstr(at, end);
    return found == NULL ? at + strlen(at) : found + strlen(end);
}

static const char *skip_blanks_and_comments(const char *at)
{
    for (;;) {
        at += strspn(at, " \t\r\n\f");
        if (strncmp(at, "--", 2) != 0 && strncmp(at, "/*", 2) != 0) {
            return at;
        }
        at = behind(at + 2, *at == '-' ? "\n" : "*/");
    }
}

/* A token is a text or name in quotes, a word, or else one character. */
static const char *end_of_token(const char *at)
{
    if (strchr("'\"`[", *at) != NULL) {
        const char quote[] = {(char)(*at == '[' ? ']' : *at), 0};
        return behind(at + 1, quote);
    }
    const char *end = at;
    while (isalnum((unsigned char)*end) || *end == '_' || *end == '$' || (*end & 0x80) != 0) {
        end++;
    }
    return end == at ? at + 1 : end;
}

/* Hashes the tokens of `by`, so that white space and comments do not count. */
static uint32_t hash_by(const struct value *by, bool *reads_key)
{
    uint32_t hash = 0;
    *reads_key = false;
    for (size_t i = 0; i < by->item_count; i++) {
        for (const char *at = skip_blanks_and_comments(by->items[i]); *at != 0;) {
            size_t size = (size_t)(end_of_token(at) - at);
            hash = hash_crc32c(hash_crc32c(hash, at, size), " ", 1);
            *reads_key = *reads_key || (size == 3 && strncasecmp(at, "key", 3) == 0);
            at = skip_blanks_and_comments(at + size);
        }
        hash = hash_crc32c(hash, ",", 1);
    }
    return hash;
}

/* The `by` that made the repartition, or NULL if the file has it. */
static const struct value *by_of(const struct config_repartition *repartition)
{
    const struct config_operator *owner = repartition->owner;
    const struct config_step *step = owner == NULL ? NULL : owner->steps;
    if (step == NULL) {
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

/* The hashes are added up, so the order of the file does not matter. */
static uint32_t hash_inputs(const struct graph *graph, const uint32_t *hashes, uint32_t index)
{
    uint32_t sum = 0;
    for (uint32_t n = 0; n < graph->node_count; n++) {
        sum += graph_reaches(graph, n, index, GRAPH_IN_TASK) ? hashes[n] : 0;
    }
    return sum;
}

/* What is above a repartition counts too, if its key is made of the key before it. */
static uint32_t hash_repartition(const struct graph *graph, const uint32_t *hashes, uint32_t index)
{
    const struct graph_node *node = &graph->nodes[index];
    const struct value *by = by_of(&graph->config->repartitions[node->config_index]);
    bool reads_key = true;
    uint32_t hash =
        by == NULL ? 0 : hash_crc32c(hash_by(by, &reads_key), node->name, strlen(node->name));
    return hash + (reads_key ? hash_inputs(graph, hashes, index) : 0);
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
            bool table = graph->config->operators[node->config_index].inputs[0].rows != NULL;
            node->grouping = table + hash_inputs(graph, hashes, index);
        }
    }
    free(hashes);
}
