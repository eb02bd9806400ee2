/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Refuses a path that a node reads, and that `fields` of its source drops. It follows the path
 * upstream, through nodes that pass their fields on, and into the sides of a join.
 */
#include "topology/plan/findings.h"

#include "base/bytes.h"
#include "base/try.h"

#include <string.h>

#define ANY_INPUT UINT32_MAX

/* Returns whether `path` is `start`, or lies inside it. */
static bool lies_in(const char *path, const char *start)
{
    size_t size = strlen(start);
    return strncmp(path, start, size) == 0 &&
           (path[size] == 0 || path[size] == '.' || path[size] == '[');
}

/* Only plain names are compared, so any other spelling in the list may keep the path. */
static bool may_keep(const struct config_source *source, const char *path)
{
    bool keeps = source->field_count == 0;
    for (size_t i = 0; i < source->field_count && !keeps; i++) {
        const char *kept = source->fields[i];
        keeps = strpbrk(kept, "\"[$") != NULL || lies_in(path, kept) || lies_in(kept, path);
    }
    for (size_t i = 0; i < source->row.key.count; i++) { /* These may come from the key. */
        keeps |= lies_in(path, source->row.key.items[i].name);
    }
    return keeps;
}

static bool gives_fields(const struct declared *declared)
{
    for (size_t i = 0; i < declared->field_count; i++) {
        if (declared->fields[i].use == LEAT_FIELD_GIVEN) {
            return true;
        }
    }
    return false;
}

static bool passes_fields(const struct planning *planning, uint32_t node, uint32_t output)
{
    const struct declared *declared = planning_declared(planning, node);
    if (declared == NULL) {
        return planning->graph->nodes[node].kind == GRAPH_REPARTITION;
    }
    return config_part_is_half(planning_given(planning, node)->part) ||
           (declared->input_count == 1 && output < declared->output_count &&
            declared->outputs[output].passes_fields && !gives_fields(declared));
}

static uint32_t find_dropping_source(const struct planning *planning, uint32_t node, uint32_t input,
                                     const char *path);

/* Returns the source that drops the path from all records of an output, or GRAPH_NONE. */
static uint32_t follow_output(const struct planning *planning, uint32_t node, uint32_t output,
                              const char *path)
{
    const struct graph *graph = planning->graph;
    const struct declared *declared = planning_declared(planning, node);
    if (graph->nodes[node].kind == GRAPH_SOURCE) {
        return may_keep(&graph->config->sources[graph->nodes[node].config_index], path) ? GRAPH_NONE
                                                                                        : node;
    }
    if (passes_fields(planning, node, output)) {
        return find_dropping_source(planning, node, ANY_INPUT, path);
    }
    /* A shipped join writes each side under the name of its input. */
    bool is_join = declared != NULL && declared->input_count == 2 && output == 0 &&
                   graph->nodes[node].time_use.shipped;
    for (uint32_t i = 0; is_join && i < declared->input_count; i++) {
        const char *side = declared->descriptor->inputs[i].name;
        if (lies_in(path, side) && path[strlen(side)] == '.') {
            return find_dropping_source(planning, node, i, path + strlen(side) + 1);
        }
    }
    return GRAPH_NONE;
}

/* The same for all records of an input. */
static uint32_t find_dropping_source(const struct planning *planning, uint32_t node, uint32_t input,
                                     const char *path)
{
    const struct graph *graph = planning->graph;
    uint32_t source = GRAPH_NONE;
    for (uint32_t from = 0; from < graph->node_count; from++) {
        for (uint32_t o = 0; o < graph->nodes[from].output_count; o++) {
            const struct graph_output *output = &graph->nodes[from].outputs[o];
            for (uint32_t e = 0; e < output->edge_count; e++) {
                const struct graph_edge *edge = &output->edges[e];
                if (edge->node == node && (input == ANY_INPUT || edge->input == input) &&
                    (source = follow_output(planning, from, o, path)) == GRAPH_NONE) {
                    return GRAPH_NONE;
                }
            }
        }
    }
    return source;
}

static bool has_fields(const struct graph *graph)
{
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (graph->nodes[n].reduces) {
            return true;
        }
    }
    return false;
}

/* The dropped paths that the parts of one node read. A node has only one finding of a kind. */
struct dropped_paths {
    const char *first;
    uint32_t source;      /* It drops the first. */
    struct buffer others; /* Each is quoted, and follows a comma. */
};

static void add_path(struct dropped_paths *dropped, const char *path, uint32_t source)
{
    AUTO_FREE char *item = memory_format(", \"%.200s\"", path);
    if (dropped->first == NULL) {
        dropped->first = path;
        dropped->source = source;
    } else if (strcmp(path, dropped->first) != 0 &&
               strstr(buffer_text(&dropped->others), item) == NULL) {
        buffer_append_text(&dropped->others, item);
    }
}

static void collect_paths(const struct planning *planning, uint32_t node,
                          struct dropped_paths *dropped)
{
    const struct declared *declared = planning_declared(planning, node);
    for (size_t i = 0; declared != NULL && i < declared->field_count; i++) {
        const struct declared_field *field = &declared->fields[i];
        bool is_path =
            lies_in(field->text, field->name) && strpbrk(field->text, "\"[ (:+-*/%|<>=") == NULL;
        const char *path = is_path ? field->text : field->name;
        uint32_t source = field->use == LEAT_FIELD_READ
                              ? find_dropping_source(planning, node, ANY_INPUT, path)
                              : GRAPH_NONE;
        if (source != GRAPH_NONE) {
            add_path(dropped, path, source);
        }
    }
}

void findings_on_kept_fields(struct planning *planning)
{
    const struct graph *graph = planning->graph;
    uint32_t count = has_fields(graph) ? graph->node_count : 0;
    for (uint32_t owner = 0; owner < count; owner++) {
        struct dropped_paths dropped = {0};
        for (uint32_t node = 0; node < count; node++) {
            if (graph->nodes[node].owner == owner) {
                collect_paths(planning, node, &dropped);
            }
        }
        if (dropped.first != NULL) {
            bool has_others = dropped.others.size > 0;
            findings_add(planning, PLAN_ERROR, owner, "dropped_field",
                         "the field \"%.200s\" is always NULL, since source \"%s\" drops it; add "
                         "it to %s of that source%s%s",
                         dropped.first, findings_name(planning, dropped.source),
                         wording_key("fields"),
                         has_others ? ". Other dropped fields that the node reads: " : "",
                         has_others ? buffer_text(&dropped.others) + strlen(", ") : "");
        }
        buffer_finish(&dropped.others);
    }
}
