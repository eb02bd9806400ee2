/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command verify: proves from the changelogs, the committed offsets and the stores of this machine
 * that each input counts once in state, timers and offsets. Outputs and stateless tasks are not
 * covered, and the command says so.
 */
#include "admin/verify.h"
#include "base/clock.h"
#include "cli/cli.h"
#include "cli/stop.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const struct option_spec options[] = {
    {"partition", "N", "only the tasks of one partition", NULL}, {0}};

struct report {
    const struct command_line *line;
    const struct program *program;
    int64_t partition; /* -1: all */
    /* Tasks: */
    size_t proved, different, unreadable, elsewhere, stateless, others;
    int64_t since_ms; /* from then on it holds for each that is proved */
};

/* ---- Text ---- */

/* 1204331 as 1,204,331 */
static void append_number(struct buffer *out, uint64_t number)
{
    char digits[32];
    int size = snprintf(digits, sizeof digits, "%" PRIu64, number);
    for (int i = 0; i < size; i++) {
        buffer_format(out, i > 0 && (size - i) % 3 == 0 ? ",%c" : "%c", digits[i]);
    }
}

/* The time of day, with the day if that is another one than today. UTC, as in the log. */
static void append_time(struct buffer *out, int64_t ms)
{
    char text[32];
    struct tm then;
    time_t seconds = (time_t)(ms / 1000);
    time_t now = (time_t)(clock_wall_ms(clock_system()) / 1000);
    (void)gmtime_r(&seconds, &then);
    bool today = seconds / 86400 == now / 86400;
    (void)strftime(text, sizeof text, today ? "%H:%M:%S" : "%Y-%m-%d %H:%M:%S", &then);
    buffer_append_text(out, text);
}

/* "a", "a and b", "a, b and c" */
static void append_listed(struct buffer *out, size_t index, size_t count, const char *text)
{
    buffer_format(out, "%s%s", index == 0 ? "" : index + 1 < count ? ", " : " and ", text);
}

static void append_store(struct buffer *out, const struct verify_task *task)
{
    static const char *const others[] = {
        [VERIFY_STORE_ELSEWHERE] = "its store is not on this machine",
        [VERIFY_STORE_BUILDING] = "its store is being rebuilt",
        [VERIFY_STORE_OLD] = "its store is too old to be compared, the next start rebuilds it"};
    const struct verify_store *store = &task->store;
    if (store->state != VERIFY_STORE_COMPARED) {
        buffer_append_text(out, others[store->state]);
        return;
    }
    append_number(out, store->keys);
    buffer_append_text(out, store->keys == 1 ? " key" : " keys");
    if (store->timers > 0) {
        buffer_append_text(out, " and ");
        append_number(out, store->timers);
        buffer_append_text(out, store->timers == 1 ? " timer" : " timers");
    }
    buffer_append_text(out, " as written");
    if (store->newer > 0) {
        buffer_append_text(out, ", ");
        append_number(out, store->newer);
        buffer_append_text(out, " left out: the store is ");
        uint64_t behind = task->newest - store->marker.sequence;
        append_number(out, behind);
        buffer_append_text(out, behind == 1 ? " transaction behind" : " transactions behind");
    }
}

static void tell_proved(const struct verify_task *task)
{
    struct buffer out = {0};
    buffer_format(&out, "%s  ", task->task->name);
    append_number(&out, task->transactions);
    buffer_append_text(&out, task->transactions == 1 ? " transaction" : " transactions in a row");
    for (uint32_t i = 0; i < task->last.offset_count; i++) {
        const struct marker_offset *to = &task->last.offsets[i];
        const struct marker_offset *from = marker_find(&task->first, to->topic, to->partition);
        buffer_format(&out, ", %s-%" PRId32 " %" PRId64 " to %" PRId64, to->topic, to->partition,
                      from == NULL ? to->offset : from->offset, to->offset);
    }
    buffer_append_text(&out, "; ");
    append_store(&out, task);
    (void)puts(buffer_text(&out));
    buffer_finish(&out);
}

static void tell_task(const struct verify_task *task, const struct error *error)
{
    const char *name = task->task->name;
    for (size_t i = 0; i < task->difference_count && i < VERIFY_LISTED; i++) {
        (void)printf("%s  DIFFERENT: %s\n", name, task->differences[i]);
    }
    if (task->difference_count > VERIFY_LISTED) {
        (void)printf("%s  and %" PRIu64 " more differences\n", name,
                     task->difference_count - VERIFY_LISTED);
    }
    if (error != NULL) {
        (void)printf("%s  not readable: %s\n", name, error->text);
    } else if (task->fresh) {
        (void)printf("%s  has not run %s\n", name, task->reset ? "since it was reset" : "yet");
    } else if (task->difference_count == 0) {
        tell_proved(task);
    }
}

/* ---- JSON ---- */

static json_t *inputs_of(const struct verify_task *task)
{
    json_t *inputs = json_array();
    for (uint32_t i = 0; i < task->last.offset_count; i++) {
        const struct marker_offset *to = &task->last.offsets[i];
        const struct marker_offset *from = marker_find(&task->first, to->topic, to->partition);
        (void)json_array_append_new(
            inputs,
            json_pack("{s:s, s:i, s:I, s:I}", "topic", to->topic, "partition", (int)to->partition,
                      "from", (json_int_t)(from == NULL ? to->offset : from->offset), "to",
                      (json_int_t)to->offset));
    }
    return inputs;
}

static void print_task(const struct verify_task *task, const struct error *error)
{
    static const char *const stores[] = {"elsewhere", "rebuilding", "old", "foreign", "compared"};
    const struct verify_store *store = &task->store;
    json_t *differences = json_array();
    for (size_t i = 0; i < task->difference_count && i < VERIFY_LISTED; i++) {
        (void)json_array_append_new(differences, json_string(task->differences[i]));
    }
    const char *result = task->difference_count > 0 ? "different"
                         : error != NULL            ? "not readable"
                         : task->fresh              ? "has not run"
                                                    : "proved";
    json_t *json = json_pack(
        "{s:s, s:i, s:s, s:I, s:I, s:o, s:s, s:I, s:I, s:I, s:I, s:o}", "task", task->task->name,
        "partition", (int)task->task->partition, "result", result, "transactions",
        (json_int_t)task->transactions, "since_ms", (json_int_t)task->since_ms, "inputs",
        inputs_of(task), "store", stores[store->state], "keys", (json_int_t)store->keys, "timers",
        (json_int_t)store->timers, "left_out", (json_int_t)store->newer, "difference_count",
        (json_int_t)task->difference_count, "differences", differences);
    if (error != NULL) {
        (void)json_object_set_new(json, "error", json_string(error->text));
    }
    command_print_json(json);
}

/* ---- Summary ---- */

static void count_task(struct report *report, const struct verify_task *task,
                       const struct error *error)
{
    if (task->difference_count > 0) {
        report->different += 1;
    } else if (error != NULL) {
        report->unreadable += 1;
    } else if (!task->fresh) {
        report->proved += 1;
        report->elsewhere += task->store.state != VERIFY_STORE_COMPARED;
        report->since_ms = task->since_ms > report->since_ms ? task->since_ms : report->since_ms;
    }
}

static void append_summary(struct buffer *out, const struct report *report)
{
    size_t read = report->proved + report->different + report->unreadable;
    if (read == 0) {
        bool stateful = false;
        for (uint32_t s = 0; s < report->program->graph->sub_topology_count; s++) {
            stateful = stateful || report->program->graph->sub_topologies[s].stateful;
        }
        buffer_format(out, "nothing is proved: no task %s",
                      stateful ? "with state has run yet" : "has state");
    } else if (read > report->proved) {
        buffer_format(out, "NOT proved: of %zu task%s, ", read, read == 1 ? "" : "s");
        const char *and = report->different > 0 && report->unreadable > 0 ? " and " : "";
        if (report->different > 0) {
            buffer_format(out, "%zu differ%s", report->different,
                          report->different == 1 ? "s" : "");
        }
        if (report->unreadable > 0) {
            buffer_format(out, "%s%zu could not be read", and, report->unreadable);
        }
    } else {
        buffer_format(out, "proved for %zu task%s since ", read, read == 1 ? "" : "s");
        append_time(out, report->since_ms);
        buffer_append_text(out,
                           ": no input was lost or counted twice in state, timers and offsets");
    }
}

/* What others read of the application. */
static void append_outputs(struct buffer *out, const struct graph *graph)
{
    const char **names = memory_allocate(graph->topic_count * sizeof *names);
    size_t count = 0;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        bool listed = topic->role != TOPIC_SINK && topic->role != TOPIC_CHOSEN &&
                      topic->role != TOPIC_DEAD_LETTER;
        for (size_t i = 0; i < count && !listed; i++) {
            listed = strcmp(names[i], topic->name) == 0;
        }
        if (!listed) {
            names[count++] = topic->name;
        }
    }
    buffer_append_text(out, count == 0 ? "" : "the records in ");
    for (size_t i = 0; i < count; i++) {
        append_listed(out, i, count, names[i]);
    }
    free(names);
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        buffer_append_text(out, i > 0           ? ""
                                : out->size > 0 ? "; what sink plugins have written for "
                                                : "what sink plugins have written for ");
        append_listed(out, i, graph->outlet_count, graph->nodes[graph->outlets[i].node].name);
    }
}

static void append_uncovered(struct buffer *out, const struct report *report)
{
    const struct {
        size_t count;
        const char *one, *many;
    } parts[] = {{report->stateless, "stateless task", "stateless tasks"},
                 {report->elsewhere, "store that could not be compared",
                  "stores that could not be compared"},
                 {report->others, "task of other partitions", "tasks of other partitions"}};
    append_outputs(out, report->program->graph);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (parts[i].count > 0) {
            buffer_format(out, "%s%zu %s", out->size > 0 ? "; " : "", parts[i].count,
                          parts[i].count == 1 ? parts[i].one : parts[i].many);
        }
    }
    if (out->size == 0) {
        buffer_append_text(out, "what operators do outside of the topology");
    }
}

static void tell_end(const struct report *report, bool proved, const char *summary,
                     const char *uncovered)
{
    if (command_json(report->line)) {
        command_print_json(json_pack("{s:b, s:i, s:I, s:s, s:s}", "proved", proved, "tasks",
                                     (int)report->proved, "since_ms", (json_int_t)report->since_ms,
                                     "summary", summary, "not_covered", uncovered));
    } else {
        (void)printf("%s\nnot covered: %s\n", summary, uncovered);
    }
}

static int tell_summary(const struct report *report)
{
    struct buffer summary = {0};
    struct buffer uncovered = {0};
    append_summary(&summary, report);
    append_uncovered(&uncovered, report);
    int code = report->different > 0                           ? EXIT_DIFFERENT
               : report->unreadable > 0 || report->proved == 0 ? EXIT_FAILED
                                                               : EXIT_DONE;
    tell_end(report, code == EXIT_DONE, buffer_text(&summary), buffer_text(&uncovered));
    buffer_finish(&summary);
    buffer_finish(&uncovered);
    return code;
}

/* ---- The command ---- */

/* False: the broker is away, or a stop was asked for. */
static bool verify_one(struct verify *verify, struct report *report, uint32_t sub,
                       int32_t partition)
{
    struct error error = {0};
    struct verify_task *task = verify_task_create(verify, sub, partition);
    enum status status = verify_task_run(task, &error);
    const struct error *failure = status == STATUS_OK ? NULL : &error;
    count_task(report, task, failure);
    (command_json(report->line) ? print_task : tell_task)(task, failure);
    (void)fflush(stdout);
    verify_task_destroy(task);
    return status == STATUS_OK || (error.code != ERROR_STOPPED && error.code != ERROR_NO_BROKER &&
                                   error.code != ERROR_TIMED_OUT);
}

static int verify_all(struct verify *verify, struct report *report)
{
    const struct graph *graph = verify->program->graph;
    bool more = true;
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &graph->sub_topologies[s];
        int32_t tasks = verify_task_count(verify, s);
        for (int32_t p = 0; p < tasks; p++) {
            if (!sub->stateful) {
                report->stateless += 1;
            } else if (report->partition >= 0 && report->partition != p) {
                report->others += 1;
            } else if (more) {
                more = verify_one(verify, report, s, p);
            } else {
                report->unreadable += 1;
            }
        }
    }
    return tell_summary(report);
}

static int run_verify(const struct command_line *line)
{
    struct error error = {0};
    struct command_job job;
    struct verify verify = {0};
    struct report report = {.line = line, .partition = -1};
    const char *partition = command_option(line, "partition");
    if (partition != NULL && (!value_parse_integer(partition, &report.partition) ||
                              report.partition < 0 || report.partition > INT32_MAX)) {
        return command_usage(line, "--partition expects a whole number, found \"%s\"", partition);
    }
    enum status status = command_job_open(line, SETTINGS_READ, &job, &error);
    stop_prepare();
    report.program = job.program;
    if (status == STATUS_OK) {
        status = verify_open(&verify, job.program, job.broker, stop_asked, &error);
    }
    int code = status == STATUS_OK ? verify_all(&verify, &report) : command_failed(&error);
    if (status != STATUS_OK && code == EXIT_FAILED) {
        tell_end(&report, false, "nothing is proved: nothing could be read", "everything");
    }
    verify_close(&verify);
    command_job_close(&job);
    return code;
}

const struct command command_verify = {
    .name = "verify",
    .arguments = "FILE",
    .summary = "Checks that state, changelogs and committed offsets agree; outputs are not read.",
    .options = options,
    .argument_min = 1,
    .argument_max = 1,
    .run = run_verify,
};
