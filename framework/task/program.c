/* SPDX-License-Identifier: Apache-2.0 */
#include "task/program.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "task/node_parts.h"
#include "task/task.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What the file says of a plugin: of an operator, or of the outlet of a sink. */
struct user {
    const char *use;
    const struct named_value *params;
    size_t param_count;
    const struct place *place;
    enum plugin_kind kind;
};

static size_t user_count(const struct config *config)
{
    return config->operator_count + config->sink_count;
}

static struct user user_of(const struct config *config, size_t index)
{
    ensure(index < user_count(config));
    if (index < config->operator_count) {
        const struct config_operator *node = &config->operators[index];
        return (struct user){node->use, node->params, node->param_count, node->place,
                             PLUGIN_OPERATOR};
    }
    const struct config_sink *sink = &config->sinks[index - config->operator_count];
    return (struct user){sink->use, sink->params, sink->param_count, sink->place, PLUGIN_OUTLET};
}

static enum status refuse_use(const struct user *user, struct error *error, const char *text)
{
    char *path = memory_format("%s.use", user->place->path);
    const struct place place = {user->place->source, user->place->line, path};
    (void)place_error(&place, error, "%s", text);
    free(path);
    return STATUS_BAD_CONFIG;
}

/* Whether the plugin is one that its user can have. */
static enum status check_kind(const struct config *config, size_t index,
                              const struct plugin *plugin, struct error *error)
{
    struct user user = user_of(config, index);
    char text[400];
    if (plugin->kind != user.kind) {
        (void)snprintf(
            text, sizeof text,
            user.kind == PLUGIN_OUTLET
                ? "expected a sink plugin, found the operator \"%s\"; name it in operators"
                : "expected an operator, found the sink plugin \"%s\"; name it in sinks",
            plugin->descriptor.name);
        return refuse_use(&user, error, text);
    }
    if (user.kind == PLUGIN_OUTLET && (plugin->outlet.flags & LEAT_OUTLET_POSITIONS) == 0 &&
        config->sinks[index - config->operator_count].delivery == CONFIG_EXACTLY_ONCE) {
        (void)snprintf(text, sizeof text,
                       "\"%s\" cannot write exactly once, for it keeps no positions; set "
                       "\"delivery\" to \"at_least_once\" or \"at_most_once\"",
                       plugin->descriptor.name);
        return refuse_use(&user, error, text);
    }
    return STATUS_OK;
}

/* The plugin of user `index`: one that is loaded already when the file is the same. */
static enum status load_plugin(struct program *program, size_t index, struct error *error)
{
    const struct config *config = program->config;
    struct user user = user_of(config, index);
    const struct plugin_path path = {config->operator_directories,
                                     config->operator_directory_count};
    if (user.use == NULL) {
        return STATUS_OK; /* refused already, or a topic */
    }
    struct plugin *plugin = NULL;
    for (size_t i = 0; i < index && plugin == NULL; i++) {
        const char *use = user_of(config, i).use;
        plugin = use != NULL && strcmp(use, user.use) == 0 ? program->plugins[i] : NULL;
    }
    if (plugin == NULL) {
        enum status status = plugin_load(user.use, &path, &plugin, error);
        if (status != STATUS_OK) {
            return refuse_use(&user, error, error->text);
        }
        for (size_t i = 0; i < index; i++) {
            if (program->plugins[i] != NULL &&
                strcmp(program->plugins[i]->file, plugin->file) == 0) {
                plugin_unload(plugin);
                plugin = program->plugins[i];
                break;
            }
        }
    }
    program->plugins[index] = plugin;
    return check_kind(config, index, plugin, error);
}

static enum status check_parameters(struct program *program, size_t index, struct error *error)
{
    struct user user = user_of(program->config, index);
    if (program->plugins[index] == NULL || (user.params == NULL && user.param_count > 0)) {
        return STATUS_OK; /* the plugin or its parameters were refused already */
    }
    if (index < program->config->operator_count && program->config->operators[index].owner) {
        return node_parts_parameters(program, index, error);
    }
    const struct parameters_given given = {user.params, user.param_count, user.place,
                                           program->config->mistakes};
    return parameters_check(program->plugins[index], &given, &program->parameters[index], error);
}

static const char **port_names(const leat_port *ports, uint32_t count)
{
    const char **names = memory_allocate((count + 1) * sizeof *names);
    for (uint32_t i = 0; i < count; i++) {
        names[i] = ports[i].name;
    }
    return names;
}

static const bool *first_inputs(const struct plugin *plugin)
{
    bool *first = memory_allocate(plugin->input_count * sizeof *first);
    for (uint32_t i = 0; i < plugin->input_count; i++) {
        first[i] = plugin->inputs[i].first;
    }
    return first;
}

static enum status build_graph(struct program *program, struct error *error)
{
    size_t count = program->config->operator_count;
    struct graph_shape *shapes = memory_allocate((count + 1) * sizeof *shapes);
    const char ***names = memory_allocate((2 * count + 1) * sizeof *names);
    for (size_t i = 0; i < count; i++) {
        const struct plugin *plugin = program->plugins[i];
        if (plugin == NULL) {
            continue;
        }
        names[2 * i] = port_names(plugin->inputs, plugin->input_count);
        names[2 * i + 1] = port_names(plugin->outputs, plugin->output_count);
        shapes[i] = (struct graph_shape){
            .inputs = names[2 * i],
            .input_count = plugin->input_count,
            .first = first_inputs(plugin),
            .outputs = names[2 * i + 1],
            .output_count = plugin->output_count,
            .store_count = plugin->store_count,
            .timers = plugin->descriptor.timer != NULL,
        };
    }
    enum status status = graph_build(program->config, shapes, &program->graph, error);
    for (size_t i = 0; i < count; i++) {
        free((void *)(uintptr_t)shapes[i].first);
    }
    for (size_t i = 0; i < 2 * count; i++) {
        free(names[i]);
    }
    free(names);
    free(shapes);
    return status;
}

static enum status check_init(const struct program *program, uint32_t index,
                              struct graph_time_use *time_use, struct error *error);

/* A mistake in an expression is one of the file, so every command reports it with its line. Where
   mistakes are collected, program_check does that. */
static enum status check_clauses(const struct program *program, struct error *error)
{
    const struct config *config = program->config;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < config->operator_count && status == STATUS_OK; i++) {
        enum config_part part = config->operators[i].part;
        if (part == CONFIG_PART_BEFORE || part == CONFIG_PART_AFTER) {
            struct graph_time_use ignored;
            status = check_init(program, i, &ignored, error);
        }
    }
    return status;
}

/* descriptor NULL: every operator by its "use". */
static enum status program_make(const struct config *config, const leat_operator *descriptor,
                                struct program **program, struct error *error)
{
    size_t count = user_count(config);
    struct program *made = memory_allocate(sizeof *made);
    made->config = config;
    made->plugins = memory_allocate((count + 1) * sizeof *made->plugins);
    made->parameters = memory_allocate((count + 1) * sizeof *made->parameters);
    made->warnings = warnings_create();
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = descriptor == NULL || i >= config->operator_count
                     ? load_plugin(made, i, error)
                     : plugin_adopt(descriptor, config->operators[i].use, &made->plugins[i], error);
        if (status == STATUS_OK) {
            status = check_parameters(made, i, error);
        }
        status = error_collect(config->mistakes, status, error);
    }
    if (status == STATUS_OK) {
        status = error_collect(config->mistakes, build_graph(made, error), error);
    }
    made->late = made->graph == NULL ? NULL : late_create(made->graph);
    if (status == STATUS_OK && config->mistakes == NULL) {
        status = check_clauses(made, error);
    }
    if (status != STATUS_OK) {
        program_destroy(made);
        made = NULL;
    }
    *program = made;
    return status;
}

enum status program_load(const struct config *config, struct program **program, struct error *error)
{
    return program_make(config, NULL, program, error);
}

enum status program_adopt(const struct config *config, const leat_operator *descriptor,
                          struct program **program, struct error *error)
{
    ensure(descriptor != NULL);
    return program_make(config, descriptor, program, error);
}

/* Opens the node alone, as if it were the whole topology: whatever is wrong with the others. */
static enum status check_init(const struct program *program, uint32_t index,
                              struct graph_time_use *time_use, struct error *error)
{
    const struct config_operator *node = &program->config->operators[index];
    uint32_t first = 0;
    struct graph_node alone = {.kind = GRAPH_OPERATOR, .name = node->name, .config_index = index};
    struct graph_sub_topology part = {.name = node->name, .nodes = &first, .node_count = 1};
    struct graph graph = {
        .nodes = &alone, .node_count = 1, .sub_topologies = &part, .sub_topology_count = 1};
    struct program part_of = *program;
    part_of.graph = &graph;
    part_of.time_planned = false;
    const struct plugin *plugin = program->plugins[index];
    struct declared declared = {
        .inputs = memory_allocate((plugin->input_count + 1) * sizeof *declared.inputs),
        .outputs = memory_allocate((plugin->output_count + 1) * sizeof *declared.outputs)};
    part_of.declaring = &declared;
    int32_t partitions = 0;
    struct random random;
    random_init(&random, 1);
    struct meters meters;
    meters_init(&meters, 1);
    struct task *task = task_create(&part_of, 0, 0, &partitions, &random, &meters);
    ensure(task->store == NULL); /* reads of its tables find nothing */
    enum status status = task_open_instances(task, clock_wall_ms(clock_system()), error);
    *time_use = task->instances[0].time_use;
    free(declared.inputs);
    free(declared.outputs);
    free(declared.note);
    free(declared.advice);
    if (status != STATUS_OK &&
        node_parts_blame(node, task->instances[0].fail_text, error) == STATUS_NOT_FOUND) {
        (void)place_error(node->place, error, "%s", error->text);
    }
    task_destroy(task);
    meters_finish(&meters);
    return status == STATUS_OK ? STATUS_OK : STATUS_BAD_CONFIG;
}

enum status program_check(const struct program *program, struct error *error)
{
    const struct config *config = program->config;
    enum status status = STATUS_OK;
    node_parts_warn(program);
    for (size_t i = 0; i < config->operator_count && status == STATUS_OK; i++) {
        /* A half of `aggregate` has the parameters of its node, and so the same mistakes. */
        if (program->parameters[i] != NULL && !config_part_is_half(config->operators[i].part)) {
            struct graph_time_use ignored;
            status = check_init(program, (uint32_t)i, &ignored, error);
            status = error_collect(config->mistakes, status, error);
        }
    }
    return status;
}

/* An init that fails here fails again in its task, which knows what to do about it. */
void program_plan_time(struct program *program)
{
    enum { DECLARES_SINCE = 3 }; /* the ABI that has leat_declare_time */
    struct graph *graph = program->graph;
    struct program trial = *program;
    trial.silent = true;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        struct graph_node *node = &graph->nodes[i];
        struct error ignored;
        if (node->kind == GRAPH_OPERATOR && graph_leads_to_timers(graph, i) &&
            program->plugins[node->config_index]->descriptor.abi_version >= DECLARES_SINCE) {
            (void)check_init(&trial, node->config_index, &node->time_use, &ignored);
        }
    }
    graph_plan_time(graph);
    program->time_planned = true;
    node_parts_warn(program);
}

void program_destroy(struct program *program)
{
    if (program == NULL) {
        return;
    }
    size_t count = user_count(program->config);
    graph_destroy(program->graph);
    for (size_t i = 0; i < count; i++) {
        parameters_destroy(program->parameters[i]);
    }
    for (size_t i = 0; i < count; i++) {
        /* A shared plugin is unloaded with the last that has it. */
        bool shared = false;
        for (size_t j = i + 1; j < count; j++) {
            shared = shared || program->plugins[j] == program->plugins[i];
        }
        if (!shared) {
            plugin_unload(program->plugins[i]);
        }
    }
    free(program->parameters);
    warnings_destroy(program->warnings);
    late_destroy(program->late);
    free(program->plugins);
    free(program);
}
