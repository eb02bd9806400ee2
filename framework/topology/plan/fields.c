/* SPDX-License-Identifier: Apache-2.0 */
/* Plan fields: follows the names of fields through the job, and refuses one that cannot exist. */
#include "base/bytes.h"
#include "base/text_list.h"
#include "topology/config/tree.h"
#include "topology/plan/findings.h"

#include <stdlib.h>
#include <string.h>

/* The fields that records may have. The names belong to the declarations. */
struct names {
    const char **items;
    size_t count;
    bool unknown; /* They may have any others too. */
};

static bool has_name(const struct names *names, const char *name)
{
    return texts_have(names->items, names->count, name);
}

static void add_name(struct names *names, const char *name)
{
    if (!has_name(names, name)) {
        names->items = memory_resize(names->items, (names->count + 1) * sizeof *names->items);
        names->items[names->count++] = name;
    }
}

/* Adds what an output of the node gives, if its inputs have the fields of `input`. */
static void add_output(const struct planning *planning, uint32_t node, uint32_t output,
                       const struct names *input, struct names *names)
{
    const struct declared *declared = planning_declared(planning, node);
    bool passes = planning->graph->nodes[node].kind == GRAPH_REPARTITION ||
                  (declared != NULL &&
                   (config_part_is_half(planning_given(planning, node)->part) ||
                    (output < declared->output_count && declared->outputs[output].passes_fields)));
    bool gives = false;
    for (size_t i = 0; passes && i < input->count; i++) {
        add_name(names, input->items[i]);
    }
    for (size_t i = 0; declared != NULL && output == 0 && i < declared->field_count; i++) {
        if (declared->fields[i].use == LEAT_FIELD_GIVEN) {
            add_name(names, declared->fields[i].name);
            gives = true;
        }
    }
    names->unknown |= passes ? input->unknown : !gives;
}

/* A checked row gets the columns of its primary key from the record's key. */
static void add_key_columns(const struct config_row *row, struct names *names)
{
    for (size_t i = 0; i < row->key.count; i++) {
        add_name(names, row->key.items[i].name);
    }
}

static void refuse(struct planning *planning, uint32_t node, const char *name,
                   const struct names *names, bool of_results)
{
    char list[200] = "";
    for (size_t i = 0, size = 0; i < names->count && size < sizeof list; i++) {
        size += (size_t)snprintf(list + size, sizeof list - size, "%s%s", i == 0 ? "" : ", ",
                                 names->items[i]);
    }
    findings_add(
        planning, PLAN_ERROR, node, of_results ? "unknown_result_field" : "unknown_field",
        "the field \"%.200s\" is always NULL in the node's %s; the fields there are: %s%s", name,
        of_results ? "results, which \"having\" and \"select\" read" : "input", list,
        of_results ? "; an aggregate also has the items of \"by\", spelled as they are there" : "");
}

/* An operator that is not pure may need the time of its records. */
static bool feeds_state(const struct graph *graph, uint32_t node)
{
    bool found = false;
    for (uint32_t i = 0; i < graph->node_count && !found; i++) {
        found = i != node && graph->nodes[i].kind == GRAPH_OPERATOR &&
                !graph_is_pure(&graph->nodes[i]) && graph_reaches(graph, node, i, GRAPH_ANYWHERE);
    }
    return found;
}

static void check_reads(struct planning *planning, uint32_t node, const struct names *input)
{
    const struct declared *declared = planning_declared(planning, node);
    struct names output = {0};
    add_output(planning, node, 0, input, &output);
    for (size_t i = 0; declared != NULL && i < declared->field_count; i++) {
        const struct declared_field *field = &declared->fields[i];
        bool after = field->use == LEAT_FIELD_READ_AFTER;
        const struct names *names = after ? &output : input;
        if ((after || field->use == LEAT_FIELD_READ) && !names->unknown && names->count > 0 &&
            !has_name(names, field->name) && !has_name(names, field->text)) {
            refuse(planning, node, field->name, names,
                   after || planning_given(planning, node)->part == CONFIG_PART_AFTER);
        }
        if (field->use == LEAT_FIELD_TIME && !feeds_state(planning->graph, node)) {
            findings_add(planning, PLAN_WARNING, node, "timestamp_column",
                         "its column timestamp sets the time of the record, and is "
                         "not written as a field; write AS \"value.timestamp\" for "
                         "a field of that name");
        }
    }
    free(output.items);
}

/* The list lives as long as the configuration. */
static struct leat_names keep_names(struct arena *arena, const struct names *names)
{
    struct leat_names kept = {config_take(arena, (names->count + 1) * sizeof(char *))};
    while (kept.count < names->count) {
        kept.items[kept.count] = config_format(arena, "%s", names->items[kept.count]);
        kept.count++;
    }
    return kept;
}

void findings_on_fields(struct planning *planning)
{
    const struct graph *graph = planning->graph;
    struct names *inputs = memory_allocate((graph->node_count + 1) * sizeof *inputs);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t index = graph->order[i];
        const struct graph_node *node = &graph->nodes[index];
        check_reads(planning, index, &inputs[index]);
        for (uint32_t o = 0; o < node->output_count; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                add_output(planning, index, o, &inputs[index], &inputs[edge->node]);
                if (edge->takes_rows && node->outputs[o].rows_of->kind == GRAPH_OPERATOR) {
                    add_key_columns(&planning_given(planning, node->owner)->row,
                                    &inputs[edge->node]);
                }
            }
        }
    }
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        struct graph_outlet *outlet = &graph->outlets[i];
        outlet->input.fields = keep_names(graph->config->arena, &inputs[outlet->node]);
    }
    for (uint32_t i = 0; i < graph->node_count; i++) {
        free(inputs[i].items);
    }
    free(inputs);
}
