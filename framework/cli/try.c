/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command try: runs a job on a sample and prints the results. It is `run --until-end
 * --close-windows` on a temporary embedded broker, whose engine hands the results to a tap.
 */
#include "base/log.h"
#include "cli/input_options.h"
#include "cli/progress.h"
#include "cli/try/arguments.h"
#include "cli/try/print.h"
#include "cli/try/save.h"
#include "cli/try/workspace.h"
#include "engine/runtime.h"
#include "metrics/node_report.h"

#include <stdio.h>
#include <unistd.h>

static const struct option_spec options[] = {
    {"input", "SOURCE=PATH", "a file for this source, or for one of its topics; repeatable", NULL},
    {"key", "SOURCE=FIELD",
     "take the keys of its files from this field; FIELD alone if there is one source", NULL},
    {"last", "N",
     "a source without a file reads so many of the newest records of each partition (default "
     "1000), or all if it feeds only tables",
     NULL},
    {"show", "NODE[.PORT]", "print this output in place of what the sinks would get; repeatable",
     NULL},
    {"updates", NULL, "print each update of a table, not its final rows", NULL},
    {"output", "FORMAT", "how results are printed; the default is json unless stdout is a terminal",
     PRINT_FORMATS},
    {"keep-order", NULL, "do not sort files by time", NULL},
    {"save", "CASE.jsonl", "write the input and the results as a case for topology test", NULL},
    INPUT_FORMAT_OPTION,
    INPUT_LAYOUT_OPTIONS,
    {0}};

struct trial {
    const struct command_line *line;
    enum print_format format;
    struct trial_job job;
    struct sample sample;
    const char *directory;
    struct broker *broker; /* the temporary one */
    struct origins *origins;
    struct metrics *metrics;
    struct results *results;
};

/* ---- The log ---- */

/* The start of a line, as text and as JSON. Its time stands before it. */
#define LINE_START(level, component, text)                                                         \
    "Z level=" level " component=" component " " text,                                             \
        "Z\",\"level\":\"" level "\",\"component\":\"" component "\",\"text\":\"" text

/* What the engine says of its temporary topics, tasks and group would only confuse, and no topic's
   settings matter. The results tell of the dead letters, and people get the nodes as a table. */
static void print_unless_noise(void *unused, const char *line)
{
    static const char *const noise[] = {
        LINE_START("info", "runtime", ""),
        LINE_START("info", "statistics", ""),
        LINE_START("info", "topics", ""),
        LINE_START("info", "group", ""),
        LINE_START("info", "recovery", ""),
        LINE_START("info", "task", "running "),
        LINE_START("warn", "task", "dead letter for "),
        LINE_START("warn", "broker", "its settings may not be read"),
        "Z level=info component=nodes "};
    (void)unused;
    const char *start = strchr(line, 'Z');
    for (size_t i = 0; start != NULL && i < sizeof noise / sizeof *noise; i++) {
        if (strncmp(start, noise[i], strlen(noise[i])) == 0) {
            return;
        }
    }
    progress_print_line(line);
}

static void print_nodes(const struct trial *trial)
{
    const struct graph *graph = trial->job.program->graph;
    if (command_choice(trial->line, "log-format") != 0 || !log_enabled(LOG_INFO, "nodes")) {
        return;
    }
    AUTO(node_report_finish) struct node_report report = {0};
    AUTO(buffer_finish) struct buffer text = {0};
    node_report_take(&report, trial->metrics, graph, COUNTED_AT_END);
    size_t added = trial->job.config->sink_count - trial->job.own_sink_count;
    for (size_t i = graph->node_count - added; i < graph->node_count; i++) {
        report.nodes[i].hidden = true; /* The file does not have this sink. */
    }
    node_report_print(&report, &text);
    (void)fprintf(stderr, "%s%s", trial->format == PRINT_TABLE ? "\n" : "", buffer_text(&text));
}

/* A program that reads the log as JSON learns why, too. */
static int trial_failed(const struct trial *trial, const struct error *error)
{
    progress_erase();
    if (command_choice(trial->line, "log-format") == 0) {
        return command_failed(error);
    }
    log_error("try", "%s", error->text);
    return command_exit_code(error);
}

/* Names the options whose absence often fails a trial. */
static void log_hints(const struct trial *trial)
{
    for (size_t i = 0; i < trial->sample.file_count; i++) {
        const struct sample_file *file = &trial->sample.files[i];
        enum record_format format = file->reading.format;
        if (strcmp(file->path, "-") == 0 && command_option(trial->line, "format") == NULL) {
            log_info("try", "each line of standard input was a value; for CSV, add --format csv");
        }
        if (file->reading.key_field == NULL && format != RECORD_KEY_VALUE &&
            format != RECORD_JSON && trial_job_feeds_only_tables(&trial->job, file->source)) {
            log_info("try",
                     "the rows of %s have no keys; unless \"by\" sets them, add --key %s=FIELD",
                     file->reading.name, trial->job.config->sources[file->source].name);
        }
    }
}

/* ---- Options ---- */

static int choose_output(struct trial *trial)
{
    const struct command_line *line = trial->line;
    const char *given = command_option(line, "output");
    trial->format = (enum print_format)command_choice(line, "output");
    if (given == NULL && (command_json(line) || !isatty(STDOUT_FILENO))) {
        trial->format = PRINT_JSON;
    }
    if (command_json(line) && trial->format != PRINT_JSON) {
        return command_usage(line, "--json and --output %s exclude each other", given);
    }
    AUTO(buffer_finish) struct buffer names = {0};
    size_t count = 0;
    for (const char *name; (name = command_option_at(line, "show", count)) != NULL; count++) {
        buffer_append(&names, (const void *)&name, sizeof name);
    }
    trial_job_show(&trial->job, (const char *const *)(void *)names.data, count);
    if (trial->format != PRINT_CSV || trial->job.shown_count < 2) {
        return EXIT_DONE;
    }
    names.size = 0;
    for (size_t i = 0; i < trial->job.shown_count; i++) {
        buffer_format(&names, "%s%s", i == 0 ? "" : ", ", trial->job.shown[i].name);
    }
    return command_usage(line, "--output csv takes one node, found %s; choose it with --show",
                         buffer_text(&names));
}

/* ---- The trial ---- */

static enum status prepare(struct trial *trial, struct error *error)
{
    TRY(workspace_open(&trial->directory, error));
    TRY(sample_choose_topics(&trial->sample, trial->job.config, error));
    TRY(trial_job_load(&trial->job, trial->directory, error));
    TRY(trial_job_open_broker(&trial->job, &trial->broker, error));
    trial->origins = origins_create(trial->job.program->graph);
    if (command_option(trial->line, "save") != NULL) {
        trial->sample.steps = external_sort_create();
    }
    return sample_write(&trial->sample, &trial->job, trial->broker, trial->origins, error);
}

static enum status run_engine(struct trial *trial, struct error *error)
{
    trial->metrics = metrics_create(trial->job.program->graph);
    trial->results =
        results_create(&trial->job, trial->origins, trial->metrics, trial->sample.record_count);
    const struct runtime_options run = {.until_end = true,
                                        .close_windows = true,
                                        .metrics = trial->metrics,
                                        .tap = results_tap(trial->results)};
    enum status status = runtime_run(trial->job.program, trial->broker, &run, error);
    broker_close(trial->broker);
    trial->broker = NULL;
    workspace_take_signals();
    progress_erase();
    if (status != STATUS_OK) {
        log_hints(trial);
    }
    if (status == STATUS_OK && metrics_process(trial->metrics).phase != PROCESS_RUNNING) {
        workspace_stop();
    }
    return status;
}

static enum status run_trial(struct trial *trial, struct error *error)
{
    const char *save = command_option(trial->line, "save");
    TRY(prepare(trial, error));
    TRY(run_engine(trial, error));
    TRY(print_results(&trial->job, trial->results, trial->format,
                      command_flag(trial->line, "updates"), error));
    TRY(results_log_dead_letters(trial->results, error));
    if (save != NULL && save_case(trial->sample.steps, trial->job.program, trial->directory, save,
                                  error) != STATUS_OK) {
        return error_prefix(error, "--save");
    }
    if (save != NULL && trial->job.own_sink_count == 0) {
        log_warn("try", "--save: the case has no results, since the job has no sink; add one");
    }
    print_nodes(trial);
    return STATUS_OK;
}

static int run_try(const struct command_line *line)
{
    struct trial trial = {.line = line};
    struct error error = {0};
    workspace_take_signals();
    progress_begin();
    if (!log_enabled(LOG_DEBUG, "runtime")) {
        log_set_sink(print_unless_noise, NULL);
    }
    int code = command_config_trial(line, &trial.job.config, &error) == STATUS_OK
                   ? arguments_read_sample(line, trial.job.config, &trial.sample)
                   : trial_failed(&trial, &error);
    code = code == EXIT_DONE ? choose_output(&trial) : code;
    if (code == EXIT_DONE && run_trial(&trial, &error) != STATUS_OK) {
        code = trial_failed(&trial, &error);
    }
    results_destroy(trial.results);
    metrics_destroy(trial.metrics);
    origins_destroy(trial.origins);
    broker_close(trial.broker);
    sample_finish(&trial.sample);
    external_sort_destroy(trial.sample.steps);
    free(trial.sample.files);
    trial_job_finish(&trial.job);
    workspace_close();
    return code;
}

const struct command command_try = {
    .name = "try",
    .arguments = "FILE [INPUT...]",
    .summary = "Runs a topology on files or on the newest records of its topics, prints the "
               "results, and leaves nothing behind.",
    .options = options,
    .argument_min = 1,
    .argument_max = SIZE_MAX,
    .run = run_try,
};
