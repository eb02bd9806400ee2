/* SPDX-License-Identifier: Apache-2.0 */
#include "task/node_parts.h"

#include "base/bytes.h"

#include <stdlib.h>
#include <string.h>

enum { TABLES_SINCE = 3 }; /* The ABI that has table ports. */

static bool has_param(const struct plugin *plugin, const char *name, leat_param_type type)
{
    for (uint32_t i = 0; i < plugin->param_count; i++) {
        if (strcmp(plugin->params[i].name, name) == 0) {
            return plugin->params[i].type == type;
        }
    }
    return false;
}

static bool is_table(const leat_port *port)
{
    return port->summary != NULL && strncmp(port->summary, LEAT_TABLE, strlen(LEAT_TABLE)) == 0;
}

static bool is_table_port(const struct config_operator *part, const struct plugin *plugin,
                          const struct parameters *parameters)
{
    if (plugin->descriptor.abi_version < TABLES_SINCE) {
        return false;
    }
    if (has_param(plugin, "table", LEAT_PARAM_BOOL) && parameters_bool(parameters, "table")) {
        return true;
    }
    if (part->part == CONFIG_PART_BEFORE) {
        for (uint32_t i = 0; i < plugin->input_count; i++) {
            if (part->port == NULL || strcmp(plugin->inputs[i].name, part->port) == 0) {
                return is_table(&plugin->inputs[i]);
            }
        }
        return false;
    }
    if (config_uses_aggregate(part->owner) && has_param(plugin, "window", LEAT_PARAM_ENUM) &&
        has_param(plugin, "emit", LEAT_PARAM_ENUM)) {
        return strcmp(parameters_string(parameters, "window"), "none") == 0 ||
               strcmp(parameters_string(parameters, "emit"), "update") == 0;
    }
    return is_table(&plugin->outputs[0]);
}

/* The form of `by` decides what NULL means and what the repartition is called, so it must fit the
   operator and not only the inputs that the file uses. */
static enum status check_form(const struct config_clauses *clauses, const struct plugin *plugin,
                              struct error *error)
{
    const struct config_clause *clause = clauses->items;
    if (clauses->count == 0 || (clause->port != NULL) == (plugin->input_count > 1)) {
        return STATUS_OK;
    }
    if (clause->port != NULL) {
        return place_error(clause->given.place, error,
                           "expected no object, since operator \"%s\" has one input; found one",
                           plugin->descriptor.name);
    }
    return place_error(clause->given.place, error,
                       "expected an object with an entry for some or all inputs, as in {\"%s\": "
                       "...}, since operator \"%s\" has several; found no object",
                       plugin->inputs[0].name, plugin->descriptor.name);
}

static enum status check_ports(const struct config_operator *part, const struct plugin *plugin,
                               struct error *error)
{
    if (part->part == CONFIG_PART_AFTER && plugin->output_count == 0) {
        return place_error(part->params[0].place, error,
                           "expected an operator with an output, found \"%s\", which has none",
                           plugin->descriptor.name);
    }
    if (part->part != CONFIG_PART_BEFORE) {
        return STATUS_OK;
    }
    enum status status = check_form(&part->owner->where, plugin, error);
    if (status != STATUS_OK) {
        return status;
    }
    return check_form(&part->owner->by, plugin, error);
}

enum status node_parts_parameters(struct program *program, size_t index, struct error *error)
{
    const struct config *config = program->config;
    const struct config_operator *part = &config->operators[index];
    const struct plugin *plugin = program->plugins[part->owner - config->operators];
    const struct parameters *of_owner = program->parameters[part->owner - config->operators];
    if (config_part_is_half(part->part) && of_owner == NULL) {
        return STATUS_OK;
    }
    enum status status = of_owner == NULL ? STATUS_OK : check_ports(part, plugin, error);
    if (status != STATUS_OK) {
        return status;
    }
    struct named_value *values = memory_allocate((part->param_count + 1) * sizeof *values);
    size_t count = part->param_count;
    memcpy(values, part->params, count * sizeof *values);
    /* After a mistake in the node its expressions are still checked, as those of a stream. */
    if (!config_part_is_half(part->part) && of_owner != NULL &&
        is_table_port(part, plugin, of_owner)) {
        values[count++] = (struct named_value){.name = "table",
                                               .value = {.kind = VALUE_BOOLEAN, .boolean = true},
                                               .place = part->place};
    }
    const struct parameters_given given = {values, count, part->place, config->mistakes};
    status = parameters_check(program->plugins[index], &given, &program->parameters[index], error);
    free(values);
    return status;
}

void node_parts_warn(const struct program *program)
{
    const struct graph *graph = program->graph;
    for (uint32_t t = 0; graph != NULL && t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        if (topic->first && topic->looped && graph_is_part(graph, topic->node)) {
            const struct graph_node *repartition = &graph->nodes[topic->node];
            warnings_once(program->warnings, graph->nodes[repartition->owner].name, "looped_table",
                          "its tasks regroup the table %s themselves, so they cannot wait for it, "
                          "and a record may come before its row; give the other inputs \"by\" too, "
                          "and nodes that share a source or sink with it",
                          repartition->name);
        }
    }
}

enum status node_parts_blame(const struct config_operator *node, const char *why,
                             struct error *error)
{
    for (size_t i = 0; i < node->param_count; i++) {
        const struct named_value *param = &node->params[i];
        size_t size = strlen(param->name);
        if (strncmp(why, param->name, size) == 0 && strncmp(why + size, ": ", 2) == 0) {
            return place_error(param->place, error, "%s", why + size + 2);
        }
    }
    return STATUS_NOT_FOUND;
}
