/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command try: runs a job on a sample and prints the results. It is `run --until-end
 * --close-windows` on a temporary embedded broker, whose engine hands the results to a tap.
 */
#include "base/log.h"
#include "base/wording.h"
#include "cli/progress_bar.h"
#include "cli/topics/input_options.h"
#include "cli/try/arguments.h"
#include "cli/try/print.h"
#include "cli/try/save.h"
#include "cli/try/workspace.h"
#include "engine/runtime.h"
#include "metrics/node_report.h"
#include "task/failures/crash.h"
#include "topology/sql_facts.h"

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

struct try_run {
    const struct command_line *line;
    enum print_format format;
    struct try_job job;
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
    progress_bar_print_line(line);
}

static void print_nodes(const struct try_run *run)
{
    const struct graph *graph = run->job.program->graph;
    if (command_choice(run->line, "log-format") != 0 || !log_enabled(LOG_INFO, "nodes")) {
        return;
    }
    AUTO(node_report_finish) struct node_report report = {0};
    AUTO(buffer_finish) struct buffer text = {0};
    node_report_take(&report, run->metrics, graph, COUNTED_AT_END);
    size_t added = run->job.config->sink_count - run->job.own_sink_count;
    for (size_t i = graph->node_count - added; i < graph->node_count; i++) {
        report.nodes[i].hidden = true; /* The file does not have this sink. */
    }
    node_report_print(&report, &text);
    (void)fprintf(stderr, "%s%s", run->format == PRINT_TABLE ? "\n" : "", buffer_text(&text));
}

/* A program that reads the log as JSON learns why, too. */
static int report_failure(const struct try_run *run, const struct error *error)
{
    progress_bar_erase();
    if (command_choice(run->line, "log-format") == 0) {
        return command_failed(error);
    }
    log_error("try", "%s", error->text);
    return command_exit_code(error);
}

/* Names the options whose absence often fails `topology try`. */
static void log_hints(const struct try_run *run)
{
    for (size_t i = 0; i < run->sample.file_count; i++) {
        const struct sample_file *file = &run->sample.files[i];
        enum record_format format = file->reading.format;
        if (strcmp(file->path, "-") == 0 && command_option(run->line, "format") == NULL) {
            log_info("try", "each line of standard input was a value; for CSV, add --format csv");
        }
        if (file->reading.key_field == NULL && format != RECORD_KEY_VALUE &&
            format != RECORD_JSON &&
            run->job.config->sources[file->source].row.columns.count == 0 &&
            try_job_feeds_only_tables(&run->job, file->source)) {
            log_info("try", "the rows of %s have no keys; unless %s sets them, add --key %s=FIELD",
                     file->reading.name, wording_key("by"),
                     run->job.config->sources[file->source].name);
        }
    }
}

/* ---- Options ---- */

static int choose_output(struct try_run *run)
{
    const struct command_line *line = run->line;
    const char *given = command_option(line, "output");
    run->format = (enum print_format)command_choice(line, "output");
    if (given == NULL && (command_json(line) || !isatty(STDOUT_FILENO))) {
        run->format = PRINT_JSON;
    }
    if (command_json(line) && run->format != PRINT_JSON) {
        return command_usage(line, "--json and --output %s exclude each other", given);
    }
    AUTO(buffer_finish) struct buffer names = {0};
    size_t count = 0;
    for (const char *name; (name = command_option_at(line, "show", count)) != NULL; count++) {
        buffer_append(&names, (const void *)&name, sizeof name);
    }
    try_job_show(&run->job, (const char *const *)(void *)names.data, count);
    const struct sql_facts *sql = run->job.config->sql;
    if (sql != NULL && sql->final_select.node != NULL && command_option(line, "save") != NULL) {
        return command_usage(line, "--save does not take a final SELECT, since topology test does "
                                   "not; make a view and a sink of it");
    }
    if (run->format != PRINT_CSV || run->job.shown_count < 2) {
        return EXIT_DONE;
    }
    names.size = 0;
    for (size_t i = 0; i < run->job.shown_count; i++) {
        buffer_format(&names, "%s%s", i == 0 ? "" : ", ", run->job.shown[i].name);
    }
    return command_usage(line, "--output csv takes one node, found %s; choose it with --show",
                         buffer_text(&names));
}

/* ---- The run ---- */

static enum status prepare(struct try_run *run, struct error *error)
{
    TRY(workspace_open(&run->directory, error));
    TRY(sample_choose_topics(&run->sample, run->job.config, error));
    TRY(try_job_load(&run->job, run->directory, error));
    TRY(try_job_open_broker(&run->job, &run->broker, error));
    run->origins = origins_create(run->job.program->graph);
    if (command_option(run->line, "save") != NULL) {
        run->sample.steps = external_sort_create();
    }
    return sample_write(&run->sample, &run->job, run->broker, run->origins, error);
}

/* Reading the origins takes no lock and allocates nothing, as a signal handler needs. */
static void name_crashed_record(void *origins, const char *topic, int64_t offset, char *place,
                                size_t size)
{
    origins_name(origins, (struct tap_origin){topic, offset}, place, size);
}

static enum status run_engine(struct try_run *run, struct error *error)
{
    run->metrics = metrics_create(run->job.program->graph);
    run->results = results_create(&run->job, run->origins, run->metrics, run->sample.record_count);
    const struct runtime_options settings = {.until_end = true,
                                             .close_windows = true,
                                             .metrics = run->metrics,
                                             .tap = results_tap(run->results)};
    crash_name_records(name_crashed_record, run->origins);
    enum status status = runtime_run(run->job.program, run->broker, &settings, error);
    crash_name_records(NULL, NULL);
    broker_close(run->broker);
    run->broker = NULL;
    workspace_take_signals();
    progress_bar_erase();
    if (status != STATUS_OK) {
        log_hints(run);
    }
    if (status == STATUS_OK && metrics_process(run->metrics).phase != PROCESS_RUNNING) {
        workspace_stop();
    }
    return status;
}

static enum status try_job_on_sample(struct try_run *run, struct error *error)
{
    const char *save = command_option(run->line, "save");
    TRY(prepare(run, error));
    TRY(run_engine(run, error));
    TRY(print_results(&run->job, run->results, run->format, command_flag(run->line, "updates"),
                      error));
    TRY(results_log_dead_letters(run->results, error));
    if (save != NULL &&
        save_case(run->sample.steps, run->job.program, run->directory, save, error) != STATUS_OK) {
        return error_prefix(error, "--save");
    }
    if (save != NULL && run->job.own_sink_count == 0) {
        log_warn("try", "--save: the case has no results, since the job has no sink; add one");
    }
    print_nodes(run);
    return STATUS_OK;
}

static int run_try(const struct command_line *line)
{
    struct try_run run = {.line = line};
    struct error error = {0};
    workspace_take_signals();
    progress_bar_begin();
    if (!log_enabled(LOG_DEBUG, "runtime")) {
        log_set_sink(print_unless_noise, NULL);
    }
    int code = command_config_for_try(line, &run.job.config, &error) == STATUS_OK
                   ? arguments_read_sample(line, run.job.config, &run.sample)
                   : report_failure(&run, &error);
    code = code == EXIT_DONE ? choose_output(&run) : code;
    if (code == EXIT_DONE && try_job_on_sample(&run, &error) != STATUS_OK) {
        code = report_failure(&run, &error);
    }
    results_destroy(run.results);
    metrics_destroy(run.metrics);
    origins_destroy(run.origins);
    broker_close(run.broker);
    sample_finish(&run.sample);
    external_sort_destroy(run.sample.steps);
    free(run.sample.files);
    try_job_finish(&run.job);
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
