/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Check: everything that can be wrong before the first record: the file, the graph, the operators
 * with their parameters; with --online also what the broker says about the topics, with warnings
 * (advice.h), and what databases say about the statements of sinks. Creates nothing.
 * It tells all mistakes at once, in order of lines, but none that only follows from another.
 */
#include "admin/online_check.h"
#include "base/bytes.h"
#include "cli/cli.h"
#include "task/program.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MISTAKES_SHOWN = 20 };

static const struct option_spec options[] = {
    {"online", NULL,
     "ask the broker too: topics, partitions; and databases of sinks: their statements", NULL},
    {0}};

/* A file's name, and an error that shows it, may be any bytes. */
static json_t *text_json(const char *text)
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

static void add_warning(void *warnings, const char *node, const char *id, const char *text)
{
    char *line = memory_format("node \"%s\": %s", node, text);
    (void)id;
    (void)json_array_append_new(warnings, text_json(line));
    free(line);
}

/* Takes the warnings. */
static void print_good(const struct command_line *line, const struct program *program,
                       json_t *warnings)
{
    ensure(program != NULL);
    const struct config *config = program->config;
    bool online = command_flag(line, "online");
    size_t nodes = 0;
    for (uint32_t i = 0; i < program->graph->node_count; i++) {
        nodes += !graph_is_part(program->graph, i);
    }
    size_t parts = program->graph->sub_topology_count;
    size_t outlets = program->graph->outlet_count;
    ensure(parts + outlets > 0);
    char written[40] = "";
    if (outlets > 0) {
        (void)snprintf(written, sizeof written, ", %zu sink plugin%s", outlets,
                       outlets == 1 ? "" : "s");
    }
    if (!command_json(line)) {
        for (size_t i = 0; i < json_array_size(warnings); i++) {
            (void)fprintf(stderr, "topology: warning: %s\n",
                          json_string_value(json_array_get(warnings, i)));
        }
        json_decref(warnings);
        (void)printf("%s: good: application %s, %zu nodes, %zu sub-topolog%s%s%s\n", config->file,
                     config->application, nodes, parts, parts == 1 ? "y" : "ies", written,
                     !online       ? ""
                     : outlets > 0 ? ", topics and databases as they must be"
                                   : ", topics as they must be");
        return;
    }
    warnings_each(program->warnings, add_warning, warnings); /* The log has shown them as text. */
    command_print_json(json_pack("{s:o, s:b, s:s, s:I, s:I, s:I, s:b, s:o}", "file",
                                 text_json(config->file), "good", 1, "application",
                                 config->application, "nodes", (json_int_t)nodes, "sub_topologies",
                                 (json_int_t)parts, "outlets", (json_int_t)outlets, "online",
                                 (int)online, "warnings", warnings));
}

/* One mistake and the line that it stands on. */
struct mistake {
    const char *text;
    long line; /* 0: not of the file but of the command line */
};

static int compare_mistakes(const void *a, const void *b)
{
    const struct mistake *left = a;
    const struct mistake *right = b;
    ensure(left->line >= 0 && right->line >= 0);
    int order = (left->line > right->line) - (left->line < right->line);
    /* Mistakes of one line stay as they were found: their texts lie in one array. */
    return order != 0 ? order : (left->text > right->text) - (left->text < right->text);
}

static struct mistake *sort_mistakes(const struct error_list *list, const char *file)
{
    struct mistake *sorted = memory_allocate(list->count * sizeof *sorted);
    size_t size = strlen(file);
    for (size_t i = 0; i < list->count; i++) {
        const char *text = list->items[i].text;
        bool placed = strncmp(text, file, size) == 0 && text[size] == ':';
        sorted[i] = (struct mistake){text, placed ? strtol(text + size + 1, NULL, 10) : 0};
    }
    ensure(list->count > 0);
    qsort(sorted, list->count, sizeof *sorted, compare_mistakes);
    return sorted;
}

static int print_mistakes(const struct command_line *line, const struct error_list *list)
{
    const char *file = command_argument(line, 0);
    struct mistake *sorted = sort_mistakes(list, file);
    if (command_json(line)) {
        json_t *texts = json_array();
        for (size_t i = 0; i < list->count; i++) {
            (void)json_array_append_new(texts, text_json(sorted[i].text));
        }
        command_print_json(
            json_pack("{s:o, s:b, s:o}", "file", text_json(file), "good", 0, "mistakes", texts));
    } else {
        for (size_t i = 0; i < list->count && i < MISTAKES_SHOWN; i++) {
            (void)fprintf(stderr, "topology: %s\n", sorted[i].text);
        }
        if (list->count > MISTAKES_SHOWN) {
            (void)fprintf(stderr, "topology: and %zu more\n", list->count - MISTAKES_SHOWN);
        }
        if (list->count > 1) {
            (void)fprintf(stderr, "topology: %zu mistakes\n", list->count);
        }
    }
    free(sorted);
    return EXIT_USAGE;
}

/* A plugin of a release, or of the user, may be called aggregate too. */
static bool has_window_key(const struct plugin *plugin)
{
    for (uint32_t i = 0; i < plugin->param_count; i++) {
        if (strcmp(plugin->params[i].name, "window_key") == 0) {
            return true;
        }
    }
    return false;
}

/* Such a node works as it always has, so a run does not warn of it. */
static void warn_of_sessions(const struct program *program)
{
    for (size_t i = 0; i < program->config->operator_count; i++) {
        const struct config_operator *node = &program->config->operators[i];
        const struct parameters *given = program->parameters[i];
        if (has_window_key(program->plugins[i]) && config_uses_aggregate(node) &&
            strcmp(parameters_string(given, "window"), "session") == 0 &&
            strcmp(parameters_string(given, "emit"), "update") == 0 &&
            !parameters_bool(given, "window_key")) {
            warnings_once(program->warnings, node->name, "window_key",
                          "with emit \"update\", nothing withdraws the results of a session whose "
                          "start moves or that merges into another; \"window_key\": true puts the "
                          "start into the key and sends tombstones for them");
        }
    }
}

static int run_check(const struct command_line *line)
{
    struct error_list mistakes = {0};
    struct error error = {0};
    struct config *config = NULL;
    struct program *program = NULL;
    json_t *warnings = json_array();
    enum status status = command_config_mistakes(line, 0, &mistakes, &config, &error);
    if (status == STATUS_OK && mistakes.count == 0) { /* else a wrong place may be told twice */
        status = settings_check(config, &error);
    }
    if (status == STATUS_OK) {
        status = program_load(config, &program, &error);
    }
    if (status == STATUS_OK) {
        status = program_check(program, &error);
    }
    if (status == STATUS_OK && mistakes.count == 0) { /* A refused secret has no value. */
        status = online_check_parameters(program, &error);
    }
    if (status == STATUS_OK && mistakes.count == 0) {
        warn_of_sessions(program);
    }
    if (status == STATUS_OK && mistakes.count == 0 && command_flag(line, "online")) {
        program_plan_time(program);
        status = online_check(program, &mistakes, warnings, &error);
    }
    if (status == STATUS_BAD_CONFIG) {
        status = error_collect(&mistakes, status, &error);
    }
    int code = EXIT_DONE;
    if (mistakes.count > 0) {
        code = print_mistakes(line, &mistakes);
    } else if (status != STATUS_OK) {
        code = command_failed(&error);
    } else {
        print_good(line, program, json_incref(warnings));
    }
    json_decref(warnings);
    program_destroy(program);
    config_destroy(config);
    free(mistakes.items);
    return code;
}

const struct command command_check = {
    .name = "check",
    .arguments = "FILE",
    .summary = "Checks the file, the graph, the operators and their parameters; with --online also "
               "the topics, with warnings about a cluster that may lose records.",
    .options = options,
    .argument_min = 1,
    .argument_max = 1,
    .run = run_check,
};
