/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Check: everything that can be wrong before the first record: the file, the graph, the operators
 * with their parameters; with --online also what the broker says about the topics, with warnings
 * (advice.h), and what databases say about the statements of sinks, and what the file does to the
 * job's state (engine/change/compatibility.h). Creates nothing.
 * It tells all errors at once, in order of lines, but none that only follows from another.
 */
#include "admin/online_check.h"
#include "base/bytes.h"
#include "base/wording.h"
#include "cli/check/describe.h"
#include "cli/check/strict.h"
#include "cli/cli.h"
#include "cli/topic_lists.h"
#include "topology/patterns.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MISTAKES_SHOWN = 20 };

static const struct option_spec options[] = {
    {"online", NULL,
     "ask the broker too: topics, partitions, and what a changed file does to the state; and "
     "databases of sinks: their statements",
     NULL},
    {"strict", NULL, "exit with 2 if there is a warning or a note", NULL},
    {0}};

static void add_warning(void *warnings, const char *node, const char *id, const char *text)
{
    char *line = memory_format("%s: %s", wording_node(node).text, text);
    (void)id;
    (void)json_array_append_new(warnings, describe_text(line));
    free(line);
}

static void print_lines(const char *prefix, const json_t *lines)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        (void)fprintf(stderr, "%s%s\n", prefix, json_string_value(json_array_get(lines, i)));
    }
}

static void print_changes(const struct compatibility *compatibility, bool good)
{
    for (size_t i = 0; compatibility->made && i < compatibility->change_count; i++) {
        const struct node_change *change = &compatibility->changes[i];
        (void)printf("%s  %s%s%s\n", change->node == NULL ? "-" : change->node,
                     compatibility_verdict_name(change->verdict), *change->text == 0 ? "" : "  ",
                     change->text);
    }
    if (compatibility->made && good) {
        (void)printf("restart: %s\n",
                     compatibility->same_shape
                         ? "one at a time"
                         : "the new file waits until all old instances have stopped");
    }
}

/* Takes the object. */
static void print_json(json_t *object, const struct compatibility *compatibility)
{
    if (compatibility->made) {
        json_t *changes = json_array();
        for (size_t i = 0; i < compatibility->change_count; i++) {
            const struct node_change *change = &compatibility->changes[i];
            (void)json_array_append_new(
                changes, json_pack("{s:s?, s:s, s:o}", "node", change->node, "verdict",
                                   compatibility_verdict_name(change->verdict), "text",
                                   describe_text(change->text)));
        }
        (void)json_object_set_new(object, "changes", changes);
        (void)json_object_set_new(object, "same_shape", json_boolean(compatibility->same_shape));
    }
    command_print_json(object);
}

static void print_unchecked(json_t *unchecked)
{
    for (void *at = json_object_iter(unchecked); at != NULL;
         at = json_object_iter_next(unchecked, at)) {
        (void)printf("not checked: sink \"%s\": %s\n", json_object_iter_key(at),
                     json_string_value(json_object_iter_value(at)));
    }
}

/* `warnings` has those of --online, and gets the others. `failures` are those of --strict. */
static void print_good(const struct command_line *line, const struct program *program,
                       json_t *warnings, json_t *unchecked, json_t *failures,
                       const struct compatibility *compatibility)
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
    json_t *notes = describe_notes(program);
    if (compatibility->lacks_queries) {
        (void)json_array_append_new(
            notes,
            json_string(
                "the last run has not recorded its queries, so the verdicts cannot tell whether an "
                "edit of FROM, ON, WHERE or a column leaves stored rows that answer the old query; "
                "if you have edited the file, first run its old version once with this release"));
    }
    if (!command_json(line)) {
        print_lines("topology: warning: ", warnings);
        print_lines("note: ", notes);
    }
    warnings_each(program->warnings, add_warning, warnings); /* The log has shown them as text. */
    if (!command_json(line)) {
        json_decref(notes);
        (void)printf("%s: good: application %s, %zu nodes, %zu sub-topolog%s%s%s\n", config->file,
                     config->application, nodes, parts, parts == 1 ? "y" : "ies", written,
                     !online ? ""
                     : outlets > 0 && json_object_size(unchecked) == 0
                         ? ", topics and databases as they must be"
                         : ", topics as they must be");
        print_unchecked(unchecked);
        print_changes(compatibility, true);
        strict_print_failures(failures);
        return;
    }
    print_json(json_pack("{s:o, s:b, s:s, s:I, s:I, s:I, s:b, s:O, s:o, s:b, s:O*, s:O*}", "file",
                         describe_text(config->file), "good", 1, "application", config->application,
                         "nodes", (json_int_t)nodes, "sub_topologies", (json_int_t)parts, "outlets",
                         (json_int_t)outlets, "online", (int)online, "warnings", warnings, "notes",
                         notes, "repeatable", (int)program->plan->is_repeatable, "not_checked",
                         json_object_size(unchecked) > 0 ? unchecked : NULL, "fails_strict",
                         json_array_size(failures) > 0 ? failures : NULL),
               compatibility);
}

/* One error and the line that it stands on. */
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

static int print_mistakes(const struct command_line *line, const struct error_list *list,
                          const struct compatibility *compatibility)
{
    const char *file = command_argument(line, 0);
    struct mistake *sorted = sort_mistakes(list, file);
    if (command_json(line)) {
        json_t *texts = json_array();
        for (size_t i = 0; i < list->count; i++) {
            (void)json_array_append_new(texts, describe_text(sorted[i].text));
        }
        print_json(
            json_pack("{s:o, s:b, s:o}", "file", describe_text(file), "good", 0, "mistakes", texts),
            compatibility);
    } else {
        print_changes(compatibility, false);
        for (size_t i = 0; i < list->count && i < MISTAKES_SHOWN; i++) {
            (void)fprintf(stderr, "topology: %s\n", sorted[i].text);
        }
        if (list->count > MISTAKES_SHOWN) {
            (void)fprintf(stderr, "topology: and %zu more\n", list->count - MISTAKES_SHOWN);
        }
        if (list->count > 1) {
            (void)fprintf(stderr, "topology: %zu errors\n", list->count);
        }
    }
    free(sorted);
    return EXIT_USAGE;
}

/* A refusal that is no error of the file keeps the exit code that `run` has for it. */
static int print_failure(const struct command_line *line, struct error *error,
                         const struct compatibility *compatibility)
{
    if (compatibility->made && command_json(line)) {
        (void)print_mistakes(line, &(struct error_list){error, 1}, compatibility);
    } else {
        print_changes(compatibility, false);
    }
    return command_failed(error);
}

static enum status list_topics(struct config **config, struct program **program,
                               struct error *error)
{
    if (!patterns_in_sources(*config)) {
        return STATUS_OK;
    }
    struct broker *broker = NULL;
    TRY(command_home_broker(*config, SETTINGS_READ, &broker, error));
    enum status status = topic_lists_load(broker, config, program, error);
    broker_close(broker);
    return status == STATUS_OK ? program_check(*program, error) : status;
}

static int run_check(const struct command_line *line)
{
    struct error_list mistakes = {0};
    struct error error = {0};
    struct config *config = NULL;
    struct program *program = NULL;
    struct compatibility compatibility = {0};
    json_t *warnings = json_array();
    json_t *hints = json_array();
    json_t *unchecked = json_object();
    enum status status = command_config_mistakes(line, 0, &mistakes, &config, &error);
    if (status == STATUS_OK && mistakes.count == 0) { /* else a wrong place may be told twice */
        status = settings_check(config, &error);
    }
    if (status == STATUS_OK && mistakes.count == 0) {
        struct value_address http;
        ensure(value_parse_address(config->http, &http));
        status = error_collect(&mistakes, config_check_port(config, &http, &error), &error);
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
    if (status == STATUS_OK && mistakes.count == 0 && command_flag(line, "online")) {
        status = list_topics(&config, &program, &error);
        config->mistakes = &mistakes;
    }
    if (status == STATUS_OK && mistakes.count == 0) {
        program_warn(program);
    }
    if (status == STATUS_OK && mistakes.count == 0 && command_flag(line, "online")) {
        status = online_check(program, &mistakes, (struct advice_texts){warnings, hints}, unchecked,
                              &compatibility, &error);
    }
    if (status == STATUS_BAD_CONFIG) {
        status = error_collect(&mistakes, status, &error);
    }
    int code = EXIT_DONE;
    if (mistakes.count > 0) {
        code = print_mistakes(line, &mistakes, &compatibility);
    } else if (status != STATUS_OK) {
        code = print_failure(line, &error, &compatibility);
    } else {
        json_t *failures = json_array();
        if (command_flag(line, "strict")) {
            (void)json_array_extend(failures, warnings);
            strict_add_failures(program, failures);
        }
        (void)json_array_extend(warnings, hints);
        for (size_t i = 0; i < compatibility.warnings.count; i++) {
            (void)json_array_append_new(warnings, describe_text(compatibility.warnings.items[i]));
        }
        print_good(line, program, warnings, unchecked, failures, &compatibility);
        code = json_array_size(failures) > 0 ? EXIT_USAGE : EXIT_DONE;
        json_decref(failures);
    }
    compatibility_finish(&compatibility);
    json_decref(unchecked);
    json_decref(hints);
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
