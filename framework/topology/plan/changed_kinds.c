/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notes the columns that release 0.4.0 wrote with another kind, if a reader downstream can see the
 * difference. A schema that Leat encodes by takes both kinds, so its sink needs no note.
 */
#include "topology/config/sql.h"
#include "topology/plan/findings.h"

#include <string.h>

static bool sees_kind(const struct planning *planning, uint32_t index, enum leat_field_use use)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    if (node->kind == GRAPH_SINK) {
        const struct config_sink *sink = &planning->graph->config->sinks[node->config_index];
        enum format_type type = sink->formats.value.options.type;
        bool writes_json = format_has(type, FORMAT_WRITES_JSON);
        /* A boolean in plain JSON is too usual for a note, and 0.4.0 warned of its 1 or 0. */
        return !sink->only_shows && writes_json &&
               (use == LEAT_FIELD_NESTED || format_has(type, TAKES_SCHEMA));
    }
    const struct declared *declared = planning_declared(planning, index);
    if (declared == NULL || declared->descriptor == NULL) {
        return false;
    }
    const leat_operator *descriptor = declared->descriptor;
    return descriptor->reserved != LEAT_KIND_SHIPPED ||
           strncmp(descriptor->name, "python", strlen("python")) == 0;
}

static uint32_t find_reader(const struct planning *planning, uint32_t node, enum leat_field_use use)
{
    const struct graph *graph = planning->graph;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t reader = graph->order[i];
        if (reader != node && sees_kind(planning, reader, use) &&
            graph_reaches(graph, node, reader, GRAPH_ANYWHERE)) {
            return reader;
        }
    }
    return GRAPH_NONE;
}

/* Returns whether the node gets the words of `split`, or the number of a plain `aggregate`. */
static bool gets_plain_values(const struct planning *planning, uint32_t node)
{
    const struct graph *graph = planning->graph;
    bool is_plain = false;
    for (uint32_t i = 0; i < graph->node_count && graph->order[i] != node; i++) {
        const struct declared *declared = planning_declared(planning, graph->order[i]);
        if (declared == NULL || declared->descriptor == NULL ||
            !graph_reaches(graph, graph->order[i], node, GRAPH_ANYWHERE) ||
            config_part_is_half(planning_given(planning, graph->order[i])->part)) {
            continue;
        }
        const char *name = declared->descriptor->name;
        is_plain = strcmp(name, "split") == 0 || strcmp(name, "aggregate") == 0 ||
                   (is_plain && declared->output_count > 0 && declared->outputs[0].passes_fields);
        for (size_t j = 0; j < declared->field_count; j++) {
            is_plain &= declared->fields[j].use != LEAT_FIELD_GIVEN;
        }
    }
    return is_plain;
}

static void check_field(struct planning *planning, uint32_t node,
                        const struct declared_field *field)
{
    bool nests = field->use == LEAT_FIELD_NESTED;
    uint32_t reader = nests || field->use == LEAT_FIELD_BOOLEAN
                          ? find_reader(planning, node, field->use)
                          : GRAPH_NONE;
    if (reader == GRAPH_NONE ||
        (strcmp(field->text, "value") == 0 && gets_plain_values(planning, node))) {
        return;
    }
    const char *name = findings_name(planning, reader);
    const char *sql = field->text;
    if (nests) {
        bool is_name = strchr(sql, ' ') == NULL;
        findings_doubt(findings_add(
            planning, PLAN_NOTE, node, "nested_json",
            "%.200s nests an object or array, where Leat 0.4.0 wrote a string; if \"%s\" needs "
            "the string, write %s%s%s::text, and else json(%s)",
            field->name, name, is_name ? "" : "(", sql, is_name ? "" : ")", sql));
    } else {
        findings_doubt(findings_add(
            planning, PLAN_NOTE, node, "written_boolean",
            "%.200s has true or false, where Leat 0.4.0 wrote 1 or 0; if \"%s\" needs the "
            "number, write (%s)::int, and else cast it to boolean",
            field->name, name, sql));
    }
}

void findings_on_changed_kinds(struct planning *planning)
{
    if (config_is_sql(planning->graph->config->file)) {
        return; /* That release had no jobs in SQL. */
    }
    for (uint32_t node = 0; node < planning->graph->node_count; node++) {
        const struct declared *declared = planning_declared(planning, node);
        for (size_t i = 0; declared != NULL && i < declared->field_count; i++) {
            check_field(planning, node, &declared->fields[i]);
        }
    }
}
