/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warns of records that came too late for their window or join, and of results that still wait at
 * the end of a run. All tasks of a process report here, through atomics, so that a warning can name
 * the setting that would have sufficed for all records.
 *
 *   grace        the setting for how long a window takes records after its end
 *   order        the setting for how much disorder within a partition a sorter corrects
 *   sorter       a buffer that puts a node's records in order of time
 *   record time  the largest timestamp in a record's source partition, up to that record
 */
#include "task/time/late.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/text.h"
#include "base/try.h"
#include "base/wording.h"
#include "metrics/node_report.h"
#include "record/utf8.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { WARN_EVERY_MS = 60000 };

struct late_node {
    atomic_llong lateness_ms, grace_ms, watermark; /* Each is the largest that was noted. */
    _Atomic(const char *) limit;                   /* This key would have needed `grace_ms`. */
    atomic_llong order_ms;  /* The `order` that would have sorted all records. */
    atomic_llong wait_ms;   /* The longest `wait` that was advised for a late row. */
    atomic_bool disordered; /* A sorter has warned of disorder. */
    atomic_bool backdates;  /* The node has made a timestamp older. */
    atomic_bool keeps_late; /* It has accepted a record that needed more grace. */
    atomic_bool paused;     /* Its results have waited for idle input. */
    atomic_bool *delays;    /* For each output: a timer's result was older than declared. */
    int64_t warned_count, warned_ms;
    /* Of a source: the jump with the largest fall. `jump_lock` guards these. */
    struct time_jump jump;
    const char *jump_topic;
    int32_t jump_partition;
};

struct late {
    const struct graph *graph;
    uint32_t node_count;  /* The graph may be freed first. */
    atomic_bool has_wait; /* The run has ended while a node waits for an idle partition. */
    atomic_bool jump_lock;
    struct late_node nodes[];
};

struct late *late_create(const struct graph *graph)
{
    struct late *late = memory_allocate(sizeof *late + graph->node_count * sizeof *late->nodes);
    late->graph = graph;
    late->node_count = graph->node_count;
    for (uint32_t i = 0; i < late->node_count; i++) {
        atomic_init(&late->nodes[i].limit, "params.grace");
        late->nodes[i].delays = memory_allocate(graph->nodes[i].output_count * sizeof(atomic_bool));
    }
    return late;
}

void late_destroy(struct late *late)
{
    for (uint32_t i = 0; late != NULL && i < late->node_count; i++) {
        free(late->nodes[i].delays);
    }
    free(late);
}

/* Raises an atomic maximum to `value`. */
static void raise_to(atomic_llong *largest, int64_t value)
{
    long long seen = atomic_load(largest);
    while (seen < value && !atomic_compare_exchange_weak(largest, &seen, value)) {
    }
}

void late_note(struct late *late, uint32_t node, int64_t lateness_ms, const char *limit,
               int64_t grace_ms)
{
    ensure(node < late->node_count);
    atomic_store(&late->nodes[node].limit, limit);
    raise_to(&late->nodes[node].lateness_ms, lateness_ms);
    raise_to(&late->nodes[node].grace_ms, grace_ms);
}

/* Its holders are rare, and never wait. */
static void lock_jumps(struct late *late)
{
    while (atomic_exchange(&late->jump_lock, true)) {
    }
}

void late_note_jump(struct late *late, uint32_t source, const char *topic, int32_t partition,
                    const struct time_jump *jump)
{
    struct late_node *own = &late->nodes[source];
    lock_jumps(late);
    if (jump->fall_ms > own->jump.fall_ms) {
        own->jump = *jump;
        own->jump_topic = topic;
        own->jump_partition = partition;
    }
    atomic_store(&late->jump_lock, false);
}

/* Sets the flag, and returns true to the one caller that has found it unset. */
static bool is_first(atomic_bool *seen)
{
    return !atomic_load_explicit(seen, memory_order_relaxed) && !atomic_exchange(seen, true);
}

/* Returns whether the node's records reach, within its task, a repartition with windows or timers
   downstream. */
static bool reaches_timed_repartition(const struct graph *graph, uint32_t node)
{
    bool reaches = false;
    for (uint32_t t = 0; t < graph->topic_count && !reaches; t++) {
        reaches = graph->topics[t].timed &&
                  graph_reaches(graph, node, graph->topics[t].node, GRAPH_IN_TASK);
    }
    return reaches;
}

/* Notes that the node has made a timestamp older. Warns once if the operator does not declare its
   use of time, and a repartition with windows or timers follows. The records may be late there, and
   those windows may not report late records themselves. */
void late_note_backdating(struct late *late, uint32_t node)
{
    const struct graph *graph = late->graph;
    if (!is_first(&late->nodes[node].backdates)) {
        return;
    }
    if (!graph->nodes[node].time_use.declared && reaches_timed_repartition(graph, node)) {
        log_warn("task",
                 "%s gives records an older timestamp than they came with, and a repartition with "
                 "windows or timers after it follows: they may be late there; %s, or let the "
                 "operator declare LEAT_TIME_ASSIGNS",
                 wording_node(graph->nodes[node].name).text,
                 wording_either("set \"timestamp\" of the source",
                                "declare WATERMARK FOR in the source"));
    }
}

/* Returns the first operator with timers of event time that an output leads to, or GRAPH_NONE. */
static uint32_t timed_reader(const struct graph *graph, const struct graph_output *output)
{
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t node = graph->order[i];
        for (uint32_t e = 0; graph_has_event_timers(&graph->nodes[node]) && e < output->edge_count;
             e++) {
            const struct graph_edge *edge = &output->edges[e];
            if (edge->counts &&
                (edge->node == node || graph_reaches(graph, edge->node, node, GRAPH_IN_TIME))) {
                return node;
            }
        }
    }
    return GRAPH_NONE;
}

void late_warn_delay(struct late *late, struct warnings *warnings, uint32_t node,
                     const struct graph_output *output, int64_t delay_ms)
{
    ensure((size_t)(output - late->graph->nodes[node].outputs) <
           late->graph->nodes[node].output_count);
    const struct graph *graph = late->graph;
    atomic_bool *seen = &late->nodes[node].delays[output - graph->nodes[node].outputs];
    uint32_t reader = is_first(seen) ? timed_reader(graph, output) : GRAPH_NONE;
    if (reader != GRAPH_NONE) {
        char grace[DURATION_TEXT_SIZE];
        value_print_duration(delay_ms + graph->nodes[node].waiting.extra_grace_ms, grace);
        warnings_once(
            warnings, graph->nodes[node].name, "delay",
            "a timer has forwarded an earlier timestamp than the operator declares, so the result "
            "may be late for %s; that node needs %s",
            wording_name(graph->nodes[reader].name).text,
            wording_either(wording_format("a \"grace\" of at least \"%s\"", grace),
                           wording_setting_on(graph->nodes[reader].name, "params.grace", grace))
                .text);
    }
}

/* Prints a setting by which the node would wait so long. In SQL, it says where that is written. */
static struct leat_words print_wait(const struct graph_node *node, const char *key, int64_t ms)
{
    char duration[DURATION_TEXT_SIZE];
    value_print_duration(ms, duration);
    return wording_is_sql() ? wording_setting_on(node->name, key, duration)
                            : wording_setting(key, duration);
}

/* Warns once that a backlog and live input can give different results. After a repartition, the
   record time decides whether a record is late, but the watermark fires the timers. The watermark
   lags under a backlog, so a late record may enter a window that live input would have closed. */
void late_warn_backlog(struct late *late, struct warnings *warnings, uint32_t node,
                       int64_t grace_ms)
{
    const struct graph *graph = late->graph;
    if (is_first(&late->nodes[node].keeps_late) && graph_follows_repartition(graph, node) &&
        !graph->nodes[node].waiting.sorter) {
        warnings_once(warnings, graph->nodes[node].name, "backlog",
                      "a record that is %s still counts, so the results of a backlog and of live "
                      "input can differ; it needed %s",
                      wording_either("more than \"grace\" out of order",
                                     "further out of order than the node allows"),
                      print_wait(&graph->nodes[node], "params.grace", grace_ms).text);
    }
}

static void append_duration(struct buffer *text, int64_t ms)
{
    char duration[DURATION_TEXT_SIZE];
    value_print_duration(ms, duration);
    buffer_append_text(text, duration);
}

/* Returns whether the node changes timestamps while the watermark downstream is still computed from
   the original ones. */
static bool sets_time_without_watermark(struct late *late, uint32_t index)
{
    const struct graph_node *node = &late->graph->nodes[index];
    bool assigns = false;
    for (uint32_t o = 0; o < node->output_count; o++) {
        assigns = assigns || node->outputs[o].assigns;
    }
    return !assigns && (node->time_use.assigns != 0 || atomic_load(&late->nodes[index].backdates));
}

static void append_counts(struct buffer *text, struct late_counts counts)
{
    if (counts.dropped > 0) {
        buffer_format(text, "%" PRId64 " late record%s dropped", counts.dropped,
                      counts.dropped == 1 ? " was" : "s were");
    }
    if (counts.partial > 0) {
        buffer_format(
            text, "%s%" PRId64 " record%s late for some of %s hopping or cumulating windows",
            counts.dropped > 0 ? ", and " : "", counts.partial,
            counts.partial == 1 ? " was" : "s were", counts.partial == 1 ? "its" : "their");
    }
}

static void append_needed_grace(struct buffer *text, const struct graph_node *node,
                                const struct late_node *own, bool end)
{
    const char *limit = atomic_load(&own->limit);
    buffer_format(text, ", and %s would have kept it",
                  print_wait(node, limit, atomic_load(&own->grace_ms)).text);
    if (end && strcmp(limit, "params.grace") == 0) {
        buffer_append_text(text, ", unless an earlier run had closed its window");
    }
}

void late_note_disorder(struct late *late, uint32_t node, int64_t order_ms, bool warned)
{
    ensure(node < late->node_count);
    raise_to(&late->nodes[node].order_ms, order_ms);
    if (warned) {
        atomic_store(&late->nodes[node].disordered, true);
    }
}

/* Logs a warning with the duration that would have sorted all records of the run. The earlier
   warning of disorder.c covers only the first record that was out of order. */
static void warn_of_disorder(struct late *late, uint32_t node)
{
    const struct graph_node *own = &late->graph->nodes[node];
    int64_t order_ms = atomic_load(&late->nodes[node].order_ms);
    if (atomic_load(&late->nodes[node].disordered) && order_ms > own->waiting.order_ms &&
        own->disorder.setting != NULL) {
        log_warn("task",
                 "%s: %s would have put all records of this run in order within their partitions",
                 wording_node(own->name).text,
                 print_wait(own, own->disorder.setting, order_ms).text);
    }
}

/* A jump explains the late records if those after it fell back about as far as they were late. */
static void append_jumps(struct late *late, uint32_t node, struct buffer *text)
{
    int64_t lateness_ms = atomic_load(&late->nodes[node].lateness_ms);
    lock_jumps(late);
    for (uint32_t source = 0; source < late->node_count; source++) {
        const struct late_node *own = &late->nodes[source];
        if (own->jump_topic != NULL && own->jump.fall_ms >= lateness_ms / 2 &&
            graph_reaches(late->graph, source, node, GRAPH_IN_TIME)) {
            buffer_format(text,
                          "; topic %s partition %" PRId32 " offset %" PRId64
                          " has moved event time ahead by ",
                          own->jump_topic, own->jump_partition, own->jump.offset);
            append_duration(text, own->jump.to_ms - own->jump.from_ms);
            buffer_append_text(text, " to ");
            text_print_time(text, own->jump.to_ms);
            buffer_append_text(text, ", so check its timestamp");
        }
    }
    atomic_store(&late->jump_lock, false);
}

void late_warn(struct late *late, uint32_t node, struct late_counts counts, int64_t now_ms,
               bool end)
{
    ensure(node < late->node_count);
    const struct graph *graph = late->graph;
    struct late_node *own = &late->nodes[node];
    int64_t count = counts.dropped + counts.partial;
    int64_t since_ms = own->warned_count == 0 ? INT64_MAX : now_ms - own->warned_ms;
    bool due = end || (count > own->warned_count && since_ms >= WARN_EVERY_MS);
    if (end) {
        warn_of_disorder(late, node);
    }
    if (count == 0 || !due) {
        return;
    }
    own->warned_count = count;
    own->warned_ms = now_ms;
    struct buffer text = {0};
    append_counts(&text, counts);
    buffer_append_text(&text, end ? "; the latest came " : " so far; the latest came ");
    append_duration(&text, atomic_load(&own->lateness_ms));
    buffer_append_text(&text, " late");
    append_needed_grace(&text, &graph->nodes[node], own, end);
    if (end) {
        buffer_append_text(&text, "; topology reset reads dropped records again");
    }
    for (uint32_t upstream = 0; upstream < graph->node_count; upstream++) {
        if (graph_reaches(graph, upstream, node, GRAPH_IN_TIME) &&
            sets_time_without_watermark(late, upstream)) {
            buffer_format(&text,
                          "; %s sets the timestamp, but the watermark follows only the %s with no "
                          "repartition or timed node upstream",
                          wording_node(graph->nodes[upstream].name).text,
                          wording_either("\"timestamp\" of a source, or of a sql node",
                                         "WATERMARK of a source, or of an operator"));
        }
    }
    append_jumps(late, node, &text);
    log_warn("task", "%s: %s", wording_node(graph->nodes[node].name).text, buffer_text(&text));
    buffer_finish(&text);
}

/* Returns a round duration above `ms`. Each is about twice the last, so that warnings are few. */
static int64_t round_duration_above(int64_t ms)
{
    static const int64_t seconds[] = {1,   2,    5,    10,   30,    60,    120,  300,
                                      600, 1800, 3600, 7200, 21600, 43200, 86400};
    int64_t round_ms = 0;
    for (size_t i = 0; round_ms <= ms && round_ms < INT64_MAX / 4; i++) {
        round_ms = i < sizeof seconds / sizeof *seconds ? seconds[i] * 1000 : 2 * round_ms;
    }
    return round_ms;
}

/* Appends the name of the source of a node's lookup table, unless there may be several. */
static void append_table_source(const struct graph *graph, uint32_t node, struct buffer *text)
{
    const char *name = NULL;
    int count = 0;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        if (graph->nodes[i].kind == GRAPH_SOURCE && graph_reaches(graph, i, node, GRAPH_ANYWHERE) &&
            !graph_reaches(graph, i, node, GRAPH_AS_STREAM)) {
            name = graph->nodes[i].name;
            count += 1;
        }
    }
    if (count == 1) {
        buffer_format(text, "source \"%s\"", name);
    } else {
        buffer_append_text(text, "the table's source");
    }
}

/* A join is readable unless it has `history`, without which a record that waits would see later
   rows. With `wait`, the table advances the time, so the history must cover an idle stream. */
static void append_wait(const struct graph *graph, uint32_t index, const char *wait,
                        struct buffer *text)
{
    const struct graph_node *node = &graph->nodes[index];
    if (node->place->view == NULL) {
        buffer_format(text, "%s, with a %s that covers the pauses of the stream",
                      wording_setting_here(node->name, "params.wait", wait).text,
                      wording_either("\"history\"", "params.history"));
        return;
    }
    buffer_format(text, "a wait of %s, as the interval in the WATERMARK of ", wait);
    append_table_source(graph, index, text);
    buffer_format(text, "%s, with %san interval for the stream that covers its pauses",
                  node->waiting.table.waits ? " (a join or group of tables does not pass it on)"
                                            : "",
                  node->readable ? "AS OF a time column and " : "");
}

/* In a replay, a short pause can span more event time than `idle` takes. */
static void append_idle(const struct graph *graph, uint32_t index, int64_t pause_ms,
                        struct buffer *text)
{
    char idle[DURATION_TEXT_SIZE];
    value_print_duration(round_duration_above(pause_ms), idle);
    if (pause_ms >= CONFIG_IDLE_LIMIT_MS) {
        buffer_format(text, "%s above the longest pause of ", wording_key("idle"));
    } else {
        buffer_format(text, wording_either("%s on ", "%s in the WITH of "),
                      wording_setting("idle", idle).text);
    }
    append_table_source(graph, index, text);
}

/* `idle` helps only a table that has paused, and only Leat's own joins have `wait`. */
static void append_row_advice(const struct graph *graph, uint32_t index, const struct late_row *row,
                              struct buffer *text)
{
    bool has_paused = row->pause_ms >= 0;
    char wait[DURATION_TEXT_SIZE];
    value_print_duration(round_duration_above(row->wait_ms), wait);
    if (has_paused) {
        append_idle(graph, index, row->pause_ms, text);
    }
    if (graph->nodes[index].time_use.shipped) {
        buffer_append_text(text, has_paused ? ", or " : "");
        append_wait(graph, index, wait, text);
    } else if (!has_paused) {
        buffer_format(text,
                      "a wait of %s, since the table is out of order: look the row up with "
                      "join_table and its \"wait\", or write the table in order",
                      wait);
    }
}

void late_warn_row(struct late *late, struct warnings *warnings, uint32_t node,
                   const struct late_row *row)
{
    ensure(node < late->node_count);
    int64_t advised_ms = atomic_load(&late->nodes[node].wait_ms);
    int64_t wait_ms = round_duration_above(row->wait_ms);
    if (wait_ms <= advised_ms) {
        return;
    }
    raise_to(&late->nodes[node].wait_ms, wait_ms);
    AUTO(buffer_finish) struct buffer advice = {0};
    AUTO_FREE char *id =
        advised_ms == 0 ? memory_text("late_row") : memory_format("late_row_%" PRId64, wait_ms);
    append_row_advice(late->graph, node, row, &advice);
    warnings_once(warnings, late->graph->nodes[node].name, id,
                  "a change of the table's row \"%s\" at time %" PRId64 " came too late for %s; it "
                  "needed %s. The metric late_rows counts such changes",
                  leat_utf8_excerpt(row->key.data, row->key.size).text, row->time_ms,
                  row->is_certain
                      ? "a record that was already joined"
                      : "the records that were already joined, if one of them has that key",
                  buffer_text(&advice));
}

int64_t late_note_watermark(struct late *late, uint32_t node, int64_t watermark)
{
    ensure(node < late->node_count);
    raise_to(&late->nodes[node].watermark, watermark);
    return atomic_load(&late->nodes[node].watermark);
}

void late_warn_quiet(struct warnings *warnings, const struct graph_node *node, const char *fix,
                     int32_t partition)
{
    warnings_once(warnings, node->name, "kept by a quiet partition",
                  "partition %" PRId32 " is idle, and has kept results back for a minute although "
                  "other partitions are past their time; set %s. An application "
                  "that has state needs a reset for that",
                  partition, fix);
}

bool late_is_first_pause(struct late *late, uint32_t node)
{
    return is_first(&late->nodes[node].paused);
}

void late_warn_waiting(const struct graph_node *node, int64_t count)
{
    if (count > 0) {
        log_warn("task",
                 "%" PRId64 " record%s still wait%s for %s %s; if the input is complete, run again "
                 "with --until-end --close-windows",
                 count, count == 1 ? "" : "s", count == 1 ? "s" : "",
                 node->limited
                     ? "a lookup table at"
                     : wording_either("the \"order\" or \"grace\" of", "the WATERMARK in"),
                 wording_node(node->name).text);
    }
}

/* Returns true unless the node's timers only remove old state, since no result waits for those. */
bool late_warns_of_timers(const struct graph_node *node)
{
    return node->has_timers && (node->time_use.releases || !node->time_use.expires);
}

static void warn_of_timers(const struct graph_node *node, int64_t count, const char *advice)
{
    log_warn("task", "%" PRId64 " timer%s of %s %s not fired yet; %s", count, count == 1 ? "" : "s",
             wording_node(node->name).text, count == 1 ? "has" : "have", advice);
}

void late_note_wait(struct late *late)
{
    atomic_store(&late->has_wait, true);
}

void late_warn_open(const struct late *late, const struct graph_node *node, int64_t timers,
                    int64_t wall_timers)
{
    if (timers > 0 && node->time_use.keyed && node->time_use.releases) {
        warn_of_timers(node, timers,
                       "a timer fires once newer records pass its time. If the input is complete, "
                       "run again with --until-end --close-windows");
    } else if (timers > 0 && node->time_use.releases && node_has_own_timers(node)) {
        log_warn("task",
                 "%" PRId64
                 " timer%s of %s %s still open; a timer fires once newer records pass its time. If "
                 "the input is complete, run again with --until-end --close-windows",
                 timers, timers == 1 ? "" : "s", wording_node(node->name).text,
                 timers == 1 ? "is" : "are");
    } else if (timers > 0 && node->time_use.releases) {
        bool may_wait =
            atomic_load(&late->has_wait) && (node->holds.is_published || node->holds.is_stopped);
        log_warn("task",
                 "%" PRId64 " window%s of %s %s still open. %s. If the input is complete, "
                 "run again with --until-end --close-windows, which closes all windows for good",
                 timers, timers == 1 ? "" : "s", wording_node(node->name).text,
                 timers == 1 ? "is" : "are",
                 may_wait
                     ? "Newer records in other partitions close none that waits for an idle one"
                     : "If more input will come, nothing needs to be done: a window gives its "
                       "result once newer records pass its end");
    } else if (timers > 0) {
        warn_of_timers(node, timers,
                       "--close-windows fires timers if their operator declares "
                       "LEAT_TIME_RELEASES, and with LEAT_TIME_EXPIRES no result waits for them");
    }
    if (wall_timers > 0) {
        warn_of_timers(node, wall_timers,
                       "--close-windows does not fire timers that wait for the wall clock, but a "
                       "run at a later time does");
    }
}
