/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describe: what a topology consists of, from its file and its operators alone: no broker is asked.
 * One walk tells it twice: each function appends its lines to `text` and returns the same as JSON.
 */
#include "cli/check/describe.h"

#include "base/wording.h"
#include "cli/cli.h"
#include "cli/text.h"
#include "plugin/parameter_secrets.h"
#include "topology/config/keys.h"
#include "topology/sql_facts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SECRET "(secret)" /* as config_visit_settings has it */

static const char *const policies[] = {"fail", "skip", "dead_letter"};

/* The names of what feeds a node, as the file writes them. */
static void describe_feeds(const struct config_feeds *feeds, json_t *names, struct buffer *text)
{
    for (size_t i = 0; i < feeds->count; i++) {
        buffer_format(text, "%s%s", json_array_size(names) == 0 ? "" : ", ", feeds->names[i]);
        (void)json_array_append_new(names, json_string(feeds->names[i]));
    }
}

static json_t *describe_string(const char *name, const char *value, struct buffer *text)
{
    char *shown = parameter_secrets_hide(name, value);
    text_print_json(text, bytes_of(shown));
    json_t *json = json_string(shown);
    free(shown);
    return json;
}

/* The value in effect, the operator's default included. */
static json_t *describe_parameter(const struct parameters *parameters, const leat_param *param,
                                  struct buffer *text)
{
    const char *name = param->name;
    char number[32];
    if (param->type == LEAT_PARAM_PERIOD && parameters_int(parameters, name) < 0) {
        (void)snprintf(number, sizeof number, "%llumo",
                       0 - (unsigned long long)parameters_int(parameters, name));
        buffer_append_text(text, number);
        return json_string(number);
    }
    switch (param->type) {
    case LEAT_PARAM_INT:
    case LEAT_PARAM_PERIOD:
    case LEAT_PARAM_DURATION:
    case LEAT_PARAM_SIZE:
        config_key_format(param->type == LEAT_PARAM_INT    ? KEY_INTEGER
                          : param->type == LEAT_PARAM_SIZE ? KEY_SIZE
                                                           : KEY_DURATION,
                          parameters_int(parameters, name), number, sizeof number);
        buffer_append_text(text, number);
        return json_integer(parameters_int(parameters, name));
    case LEAT_PARAM_DOUBLE:
        buffer_format(text, "%.15g", parameters_double(parameters, name));
        return json_real(parameters_double(parameters, name));
    case LEAT_PARAM_BOOL:
        buffer_append_text(text, parameters_bool(parameters, name) ? "true" : "false");
        return json_boolean(parameters_bool(parameters, name));
    case LEAT_PARAM_SECRET:
        buffer_append_text(text, SECRET);
        return json_string(SECRET);
    case LEAT_PARAM_STRING:
    case LEAT_PARAM_ENUM:
        return describe_string(name, parameters_string(parameters, name), text);
    default:
        break;
    }
    json_t *list = json_array();
    ensure(param->type == LEAT_PARAM_LIST);
    buffer_append_text(text, "[");
    for (size_t i = 0; i < parameters_count(parameters, name); i++) {
        const char *item = parameters_item(parameters, name, i);
        buffer_append_text(text, i == 0 ? "" : ", ");
        (void)json_array_append_new(list, describe_string(name, item, text));
    }
    buffer_append_text(text, "]");
    return list;
}

static json_t *describe_parameters(const struct plugin *plugin, const struct parameters *parameters,
                                   struct buffer *text)
{
    json_t *params = json_object();
    for (uint32_t i = 0; i < plugin->param_count; i++) {
        const leat_param *param = &plugin->params[i];
        buffer_format(text, "    parameter  %s = ", param->name);
        json_t *value = describe_parameter(parameters, param, text);
        (void)json_object_set_new(params, param->name, value != NULL ? value : json_null());
        buffer_append_text(text, "\n");
    }
    return params;
}

static json_t *describe_step(const struct program *program, const struct config_step *step,
                             struct buffer *text)
{
    json_t *part = json_pack("{s:s, s:s?}", "kind", step->kind, "input", step->port);
    buffer_format(text, "    %-10s %s%s", step->kind, step->port == NULL ? "" : step->port,
                  step->port == NULL ? "" : ": ");
    if (step->rows != NULL) {
        const leat_store_spec *store =
            program->plugins[step->rows - program->config->operators]->stores;
        buffer_format(text, "store %s/%s: %s\n", step->rows->name, store->name, store->summary);
        (void)json_object_set_new(part, "store", json_string(store->name));
        return part;
    }
    if (step->repartition != NULL) {
        buffer_format(text, "%s, topic %s\n", step->repartition->name, step->repartition->topic);
        (void)json_object_set_new(part, "name", json_string(step->repartition->name));
        (void)json_object_set_new(part, "topic", json_string(step->repartition->topic));
        return part;
    }
    json_t *expressions = json_array();
    for (size_t i = 0; i < step->expression_count; i++) {
        buffer_append_text(text, i == 0 ? "" : ", ");
        text_print_json(text, bytes_of(step->expressions[i]));
        (void)json_array_append_new(expressions, json_string(step->expressions[i]));
    }
    buffer_append_text(text, "\n");
    (void)json_object_set_new(part, "expressions", expressions);
    return part;
}

json_t *describe_text(const char *text)
{
    json_t *json = json_string(text);
    if (json == NULL) {
        char *ascii = memory_text(text);
        for (char *at = ascii; *at != 0; at++) {
            *at = (unsigned char)*at < 0x80 ? *at : '?';
        }
        json = json_string(ascii);
        free(ascii);
    }
    ensure(json != NULL);
    return json;
}

static json_t *describe_sql_notes(const struct config *config)
{
    json_t *notes = json_array();
    for (const struct sql_message *message = sql_first_message(config->sql); message != NULL;
         message = message->next) {
        if (!message->is_warning) {
            (void)json_array_append_new(notes, describe_text(message->text));
        }
    }
    return notes;
}

json_t *describe_notes(const struct program *program)
{
    json_t *notes = json_array(), *of_sql = describe_sql_notes(program->config);
    for (size_t i = 0; i < program->plan->finding_count; i++) {
        const struct plan_finding *note = &program->plan->findings[i];
        if (note->level == PLAN_NOTE) {
            char *line =
                note->node == GRAPH_NONE
                    ? memory_text(note->text)
                    : memory_format("%s: %s",
                                    wording_node(program->graph->nodes[note->node].name).text,
                                    note->text);
            (void)json_array_append_new(notes, describe_text(line));
            free(line);
        }
    }
    (void)json_array_extend(notes, of_sql);
    json_decref(of_sql);
    return notes;
}

static void append_duration(struct buffer *text, const char *before, int64_t ms)
{
    char duration[32];
    config_key_format(KEY_DURATION, ms, duration, sizeof duration);
    buffer_format(text, "%s%s", before, duration);
}

/* What the operator's inputs receive, and what it waits for. */
static json_t *describe_plan(const struct program *program, const struct graph_node *node,
                             struct buffer *text)
{
    const struct graph_node *nodes = program->graph->nodes;
    const struct plan_node *planned = &program->plan->nodes[node - nodes];
    const struct plugin *plugin = program->plugins[node->config_index];
    json_t *inputs = json_array();
    for (uint32_t i = 0; i < plugin->input_count; i++) {
        const struct plan_input *input = &planned->inputs[i];
        const char *kind = input->table ? "table" : "stream";
        const char *order = plan_order_name(input->order);
        buffer_format(text, "    input      %s: %s, %s", plugin->inputs[i].name, kind, order);
        append_duration(text, ", delay ", input->delay_ms);
        buffer_append_text(text, "\n");
        (void)json_array_append_new(
            inputs, json_pack("{s:s, s:s, s:s, s:I}", "name", plugin->inputs[i].name, "kind", kind,
                              "order", order, "delay_ms", (json_int_t)input->delay_ms));
    }
    bool sorter = planned->sorted_for != GRAPH_NONE;
    if (sorter) {
        buffer_append_text(text, "    sorter     by time");
        if (node->waiting.order_ms > 0) {
            append_duration(text, ", also within a partition by up to ", node->waiting.order_ms);
        }
        const struct graph_node *asker = &nodes[planned->sorted_for];
        buffer_format(text, ", since %s %s\n", asker->name,
                      asker->waiting.only_for_table    ? "waits for its table"
                      : asker->waiting.only_for_timers ? "has timers"
                                                       : "needs order");
    }
    if (node->waiting.extra_grace_ms > 0) {
        append_duration(text, "    waits      extra grace ", node->waiting.extra_grace_ms);
        buffer_format(text, ", for the delay of %s\n", nodes[planned->delayed_by].name);
    }
    return json_pack("{s:o, s:b, s:I}", "inputs", inputs, "sorter", (int)sorter, "extra_grace_ms",
                     (json_int_t)node->waiting.extra_grace_ms);
}

static json_t *describe_operator(const struct program *program, const struct graph_node *node,
                                 struct buffer *text)
{
    const struct config_operator *given = &program->config->operators[node->config_index];
    const struct plugin *plugin = program->plugins[node->config_index];
    const char *on_error = policies[given->on_error];
    json_t *from = json_array();
    json_t *stores = json_array();
    buffer_format(text, "  operator     %s: %s%s%s, from ", node->name, plugin->descriptor.name,
                  plugin->descriptor.version[0] == 0 ? "" : " ", plugin->descriptor.version);
    for (size_t i = 0; i < given->input_count; i++) {
        describe_feeds(&given->inputs[i].from, from, text);
    }
    buffer_format(text, ", on_error %s", on_error);
    if (given->retries > 0) {
        buffer_format(text, ", retries %" PRId64 ", backoff %" PRId64 "ms", given->retries,
                      given->backoff_ms);
    }
    buffer_append_text(text, "\n");
    json_t *parts = json_array();
    for (size_t i = 0; i < given->step_count; i++) {
        (void)json_array_append_new(parts, describe_step(program, &given->steps[i], text));
    }
    if (given->implies_table) {
        buffer_append_text(text,
                           "    implied    table, since its records are the rows of a table\n");
    }
    if (given->implies_by) {
        buffer_append_text(text,
                           "    implied    a repartition, since its records have a new key\n");
    }
    json_t *params = describe_parameters(plugin, program->parameters[node->config_index], text);
    for (uint32_t i = 0; i < plugin->store_count; i++) {
        buffer_format(text, "    store      %s/%s: %s\n", node->name, plugin->stores[i].name,
                      plugin->stores[i].summary == NULL ? "" : plugin->stores[i].summary);
        (void)json_array_append_new(stores, json_string(plugin->stores[i].name));
    }
    json_t *object = json_pack(
        "{s:s, s:s, s:o, s:s, s:o?, s:o?, s:o, s:o, s:s, s:I, s:I, s:o}", "name", node->name,
        "kind", "operator", "from", from, "use", plugin->descriptor.name, "version",
        json_string(plugin->descriptor.version), "file", json_string(plugin->file), "params",
        params, "stores", stores, "on_error", on_error, "retries", (json_int_t)given->retries,
        "backoff_ms", (json_int_t)given->backoff_ms, "parts", parts);
    (void)json_object_update_new(object, describe_plan(program, node, text));
    return object;
}

static void describe_format_key(json_t *object, const char *name, const char *value,
                                struct buffer *text)
{
    if (value != NULL) {
        buffer_format(text, ", %s %s", name, value);
        (void)json_object_set_new(object, name, json_string(value));
    }
}

/* Raw bytes get no line and no member. */
static void describe_format(const struct config_format *format, const char *name, json_t *node,
                            struct buffer *text)
{
    const struct format_options *options = &format->options;
    if (format->compiled == NULL) {
        return;
    }
    json_t *object = json_pack("{s:s}", "type", format_name(options->type));
    buffer_format(text, "    %-10s %s", name, format_name(options->type));
    describe_format_key(object, "use", format->use, text);
    describe_format_key(object, "framing", options->bare ? "none" : NULL, text);
    describe_format_key(object, "schema", format->schema, text);
    describe_format_key(object, "message", options->message, text);
    describe_format_key(object, "subject", format->subject, text);
    describe_format_key(object, "version", format->version, text);
    describe_format_key(object, "unwrap", options->unwrap ? "debezium" : NULL, text);
    buffer_append_text(text, "\n");
    (void)json_object_set_new(node, name, object);
}

/* Returns `node`. */
static json_t *describe_formats(const struct config_formats *formats, json_t *node,
                                struct buffer *text)
{
    describe_format(&formats->key, "key_format", node, text);
    describe_format(&formats->value, "format", node, text);
    return node;
}

static json_t *describe_sink(const struct config_sink *sink, struct buffer *text)
{
    json_t *from = json_array();
    buffer_format(text, "  sink         %s: %s %s, from ", sink->name,
                  sink->topic_by != NULL ? "topics that match" : "topic", sink->topic);
    describe_feeds(&sink->from, from, text);
    if (sink->partition_by != NULL) {
        buffer_format(text, ", into the partition %s", sink->partition_by);
    }
    buffer_append_text(text, sink->use != NULL ? ", where its plugin reads it\n"
                             : sink->partition == CONFIG_PARTITION_SOURCE
                                 ? ", keeps the partition of the source\n"
                                 : "\n");
    json_t *node = json_pack("{s:s, s:s, s:o, s:s, s:s}", "name", sink->name, "kind", "sink",
                             "from", from, "topic", sink->topic, "partition",
                             sink->partition == CONFIG_PARTITION_SOURCE ? "source"
                             : sink->partition_by != NULL               ? "expression"
                                                                        : "key");
    if (sink->partition_by != NULL) {
        (void)json_object_set_new(node, "partition_by", json_string(sink->partition_by));
    }
    if (sink->topic_by != NULL) {
        (void)json_object_set_new(node, "pattern", json_string(sink->pattern.text));
        (void)json_object_set_new(node, "topic_by", json_string(sink->topic_by));
    }
    return describe_formats(&sink->formats, node, text);
}

static json_t *describe_repartition(const struct config_repartition *repartition,
                                    struct buffer *text)
{
    json_t *from = json_array();
    buffer_format(text, "  repartition  %s: topic %s, from ", repartition->name,
                  repartition->topic);
    bool all = repartition->partition == CONFIG_PARTITION_ALL;
    describe_feeds(&repartition->from, from, text);
    buffer_append_text(text, all ? ", each record to all partitions\n" : "\n");
    return json_pack("{s:s, s:s, s:o, s:s, s:s}", "name", repartition->name, "kind", "repartition",
                     "from", from, "topic", repartition->topic, "partition", all ? "all" : "key");
}

static json_t *describe_node(const struct program *program, const struct graph_node *node,
                             struct buffer *text)
{
    ensure(node->kind != GRAPH_SOURCE); /* an input of its part */
    return node->kind == GRAPH_OPERATOR ? describe_operator(program, node, text)
           : node->kind == GRAPH_SINK
               ? describe_sink(&program->config->sinks[node->config_index], text)
               : describe_repartition(&program->config->repartitions[node->config_index], text);
}

static json_t *describe_inputs(const struct graph *graph, const struct graph_sub_topology *part,
                               struct buffer *text)
{
    static const char *const starts[] = {"earliest", "latest", "stop"};
    json_t *inputs = json_array();
    for (uint32_t i = 0; i < part->input_count; i++) {
        const char *topic = graph->topics[part->inputs[i]].name;
        const struct graph_node *node = &graph->nodes[graph->topics[part->inputs[i]].node];
        json_t *input = json_pack("{s:s, s:s}", "topic", topic, "node", node->name);
        if (node->kind == GRAPH_REPARTITION) {
            buffer_format(text, "  reads        %s (repartition %s)\n", topic, node->name);
        } else {
            const struct config_source *source = &graph->config->sources[node->config_index];
            bool has_pattern = source->pattern.text != NULL;
            if (has_pattern) {
                (void)json_object_set_new(input, "pattern", json_string(topic));
            }
            buffer_format(text, "  reads        %s%s (source %s, start %s%s)\n",
                          has_pattern ? "the topics that match " : "", topic, node->name,
                          starts[source->start],
                          graph->topics[part->inputs[i]].loaded ? ", in the initial load" : "");
            (void)describe_formats(&source->formats, input, text);
        }
        (void)json_array_append_new(inputs, input);
    }
    return inputs;
}

static json_t *describe_part(const struct program *program, const struct graph_sub_topology *part,
                             struct buffer *text)
{
    struct buffer tasks = {0};
    json_t *nodes = json_array();
    buffer_append_text(&tasks, "one per partition of ");
    for (uint32_t i = 0; i < part->input_count; i++) {
        const char *between = i == 0 ? "" : i + 1 == part->input_count ? " and " : ", ";
        buffer_format(&tasks, "%s%s", between, program->graph->topics[part->inputs[i]].name);
    }
    if (part->input_count > 1 && part->stateful) {
        buffer_append_text(&tasks, ", which have one partition count");
    }
    buffer_format(text, "\nsub-topology %s: %s, tasks: %s\n", part->name,
                  part->stateful ? "stateful" : "stateless", buffer_text(&tasks));
    json_t *inputs = describe_inputs(program->graph, part, text);
    for (uint32_t i = 0; i < part->node_count; i++) {
        const struct graph_node *node = &program->graph->nodes[part->nodes[i]];
        if (!graph_is_part(program->graph, part->nodes[i])) {
            (void)json_array_append_new(nodes, describe_node(program, node, text));
        } else if (node->kind == GRAPH_REPARTITION) {
            buffer_format(text, "  writes       %s (repartition %s)\n",
                          program->graph->topics[node->topic].name, node->name);
        }
    }
    if (part->stateful) {
        buffer_format(text, "  changelog    %s\n  directory    %s/%s/%s/%s-N\n", part->changelog,
                      program->config->state.directory, program->config->application,
                      program->config->instance, part->name);
    }
    json_t *object = json_pack("{s:s, s:b, s:s, s:o, s:o, s:s?}", "name", part->name, "stateful",
                               (int)part->stateful, "tasks", buffer_text(&tasks), "inputs", inputs,
                               "nodes", nodes, "changelog", part->changelog);
    buffer_finish(&tasks);
    return object;
}

/* ---- Sinks that sink plugins write: they belong to no sub-topology ---- */

static json_t *describe_reads(const struct graph *graph, const struct graph_outlet *outlet,
                              struct buffer *text)
{
    json_t *reads = json_array();
    for (uint32_t t = outlet->topic; t < outlet->topic + outlet->topic_count; t++) {
        const char *topic = graph->topics[t].name;
        if (outlet->source == GRAPH_NONE) {
            buffer_format(text, "  reads        %s (made by Leat, for this sink alone)\n", topic);
        } else {
            buffer_format(text, "  reads        %s (source %s)\n", topic,
                          graph->nodes[outlet->source].name);
        }
        (void)json_array_append_new(reads, json_string(topic));
    }
    return reads;
}

/* Of a sink with batch intents, whose plugin may have given the values. */
static json_t *describe_batches(const struct config_sink *sink, struct buffer *text)
{
    char interval[32];
    char size[32];
    config_key_format(KEY_DURATION, sink->commit.interval_ms, interval, sizeof interval);
    config_key_format(KEY_SIZE, sink->commit.size, size, sizeof size);
    buffer_format(text, "  batches      under intents, after %s, %" PRId64 " records or %s\n",
                  interval, sink->commit.records, size);
    return json_pack("{s:b, s:{s:I, s:I, s:I}}", "intents", 1, "commit", "interval_ms",
                     (json_int_t)sink->commit.interval_ms, "records",
                     (json_int_t)sink->commit.records, "size", (json_int_t)sink->commit.size);
}

static json_t *describe_outlet(const struct program *program, const struct graph_outlet *outlet,
                               struct buffer *text)
{
    static const char *const deliveries[] = {"exactly_once", "at_least_once", "at_most_once"};
    uint32_t index = program->graph->nodes[outlet->node].config_index;
    const struct config_sink *sink = &program->config->sinks[index];
    const struct plugin *plugin = program_outlet(program, index);
    json_t *from = json_array();
    buffer_format(text, "\nsink %s: %s%s%s, from ", sink->name, plugin->descriptor.name,
                  plugin->descriptor.version[0] == 0 ? "" : " ", plugin->descriptor.version);
    describe_feeds(&sink->from, from, text);
    buffer_format(text, ", delivery %s, on_error %s\n", deliveries[sink->delivery],
                  policies[sink->on_error]);
    json_t *reads = describe_reads(program->graph, outlet, text);
    json_t *formats = json_object();
    if (outlet->source != GRAPH_NONE) {
        uint32_t source = program->graph->nodes[outlet->source].config_index;
        (void)describe_formats(&program->config->sources[source].formats, formats, text);
    }
    buffer_format(text, "  group        %s\n", sink->group);
    bool intents = (plugin->outlet.flags & LEAT_OUTLET_INTENTS) != 0;
    json_t *batches = intents ? describe_batches(sink, text) : json_object();
    json_t *params = describe_parameters(plugin, program_outlet_parameters(program, index), text);
    json_t *object = json_pack(
        "{s:s, s:o, s:s, s:o?, s:o?, s:o, s:s, s:s, s:s, s:I, s:o}", "name", sink->name, "from",
        from, "use", plugin->descriptor.name, "version", json_string(plugin->descriptor.version),
        "file", json_string(plugin->file), "reads", reads, "group", sink->group, "delivery",
        deliveries[sink->delivery], "on_error", policies[sink->on_error], "workers",
        (json_int_t)sink->workers, "params", params);
    (void)json_object_update_new(object, batches);
    (void)json_object_update_new(object, formats);
    return object;
}

/* ---- Internal topics ---- */

static bool follows_other_inputs(const struct graph *graph, const struct graph_topic *topic)
{
    bool follows = false;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        follows = follows || graph_sets_partitions(graph, &graph->topics[t], topic);
    }
    return follows;
}

/* Each where it is read. */
static void describe_topic(const struct graph *graph, const struct graph_topic *topic,
                           json_t *topics, struct buffer *text)
{
    bool changelog = topic->role == TOPIC_CHANGELOG;
    if (topic->role != TOPIC_REPARTITION && topic->role != TOPIC_OUTLET && !changelog) {
        return;
    }
    buffer_format(text, "%s  %s: ", json_array_size(topics) == 0 ? "\ninternal topics\n" : "",
                  topic->name);
    if (topic->partitions > 0) {
        buffer_format(text, "%d partition%s", topic->partitions, topic->partitions == 1 ? "" : "s");
    } else {
        const struct graph_sub_topology *part = &graph->sub_topologies[topic->sub_topology];
        buffer_format(text, "as many partitions as %s",
                      changelog ? graph->topics[part->inputs[0]].name
                      : topic->partition == CONFIG_PARTITION_ALL
                          ? "the topics that are read with it"
                      : follows_other_inputs(graph, topic) ? "the inputs of its node without by"
                                                           : "the largest source upstream");
    }
    buffer_append_text(text, changelog ? ", compacted\n" : "\n");
    (void)json_array_append_new(
        topics, json_pack("{s:s, s:s, s:o?}", "name", topic->name, "kind",
                          changelog ? "changelog" : "repartition", "partitions",
                          topic->partitions > 0 ? json_integer(topic->partitions) : NULL));
}

static void describe_stand_in(const struct config_remote_topic *topic, json_t *topics,
                              struct buffer *text)
{
    buffer_format(text, "%s  %s: as many partitions as %s, empty, for its offsets\n",
                  json_array_size(topics) == 0 ? "\ninternal topics\n" : "", topic->stand_in,
                  topic->name);
    (void)json_array_append_new(topics, json_pack("{s:s, s:s, s:n}", "name", topic->stand_in,
                                                  "kind", "offsets", "partitions"));
}

static json_t *describe_topics(const struct graph *graph, struct buffer *text)
{
    json_t *topics = json_array();
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        const struct graph_sub_topology *part = &graph->sub_topologies[i];
        for (uint32_t j = 0; j < part->input_count; j++) {
            describe_topic(graph, &graph->topics[part->inputs[j]], topics, text);
        }
        if (part->stateful) {
            describe_topic(graph, &graph->topics[part->changelog_topic], topics, text);
        }
    }
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        describe_topic(graph, &graph->topics[graph->outlets[i].topic], topics, text);
    }
    for (size_t i = 0; i < graph->config->remote_topic_count; i++) {
        describe_stand_in(&graph->config->remote_topics[i], topics, text);
    }
    return topics;
}

struct settings {
    json_t *json;
    struct buffer *text;
};

static void describe_setting(void *opaque, const struct config_setting *setting)
{
    const struct settings *settings = opaque;
    json_t *value = setting->boolean  ? json_boolean(strcmp(setting->value, "true") == 0)
                    : setting->number ? json_integer(strtoll(setting->value, NULL, 10))
                                      : json_string(setting->value);
    buffer_format(settings->text, "  %s = %s\n", setting->path, setting->value);
    (void)json_object_set_new(settings->json, setting->path, value != NULL ? value : json_null());
}

json_t *describe_program(const struct program *program, struct buffer *text)
{
    const struct config *config = program->config;
    json_t *parts = json_array();
    buffer_format(text, "application %s, instance %s, file %s\n", config->application,
                  config->instance, config->file);
    for (uint32_t i = 0; i < program->graph->sub_topology_count; i++) {
        const struct graph_sub_topology *part = &program->graph->sub_topologies[i];
        (void)json_array_append_new(parts, describe_part(program, part, text));
    }
    json_t *outlets = json_array();
    for (uint32_t i = 0; i < program->graph->outlet_count; i++) {
        (void)json_array_append_new(outlets,
                                    describe_outlet(program, &program->graph->outlets[i], text));
    }
    json_t *topics = describe_topics(program->graph, text);
    json_t *notes = describe_notes(program);
    for (size_t i = 0; i < json_array_size(notes); i++) {
        buffer_format(text, "%snote: %s\n", i == 0 ? "\n" : "",
                      json_string_value(json_array_get(notes, i)));
    }
    struct settings settings = {json_object(), text};
    buffer_append_text(text, "\nsettings\n");
    config_visit_settings(config, describe_setting, &settings);
    return json_pack("{s:s, s:s, s:o?, s:o, s:o, s:o, s:o, s:o}", "application",
                     config->application, "instance", config->instance, "file",
                     json_string(config->file), "sub_topologies", parts, "outlets", outlets,
                     "internal_topics", topics, "notes", notes, "settings", settings.json);
}

static const struct option_spec options[] = {
    {"format", "FORMAT", "how it is printed; --json is the same as --format json", "text,json"},
    {0}};

static int run_describe(const struct command_line *line)
{
    struct error error = {0};
    struct config *config = NULL;
    struct program *program = NULL;
    int code = EXIT_DONE;
    if (command_config(line, 0, &config, &error) != STATUS_OK ||
        program_load(config, &program, &error) != STATUS_OK) {
        code = command_failed(&error);
    } else {
        struct buffer text = {0};
        json_t *json = describe_program(program, &text);
        if (command_json(line) || command_choice(line, "format") == 1) {
            command_print_json(json);
        } else {
            json_decref(json);
            (void)fputs(buffer_text(&text), stdout);
        }
        buffer_finish(&text);
    }
    program_destroy(program);
    config_destroy(config);
    return code;
}

const struct command command_describe = {
    .name = "describe",
    .arguments = "FILE",
    .summary = "Shows sub-topologies, tasks, stores, sink plugins, internal topics and effective "
               "settings.",
    .options = options,
    .argument_min = 1,
    .argument_max = 1,
    .run = run_describe,
};
