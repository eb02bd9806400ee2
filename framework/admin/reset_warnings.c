/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/reset_warnings.h"

#include "admin/source_use.h"
#include "base/bounds.h"
#include "base/log.h"
#include "base/wording.h"
#include "broker/log_check.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum { WARNING_SIZE = 1024, LOG_PATIENCE_MS = 10000 };

void reset_warn(struct reset *reset, const char *format, ...)
{
    char text[WARNING_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    log_warn("reset", "%s", text);
    (void)json_array_append_new(reset->warnings, json_string(text));
}

static const char *plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

/* ---- Records that are not read again ---- */

/* What the job has read of one topic, and will not read again. */
struct loss {
    const char *topic;
    int64_t read;
    int64_t passed;  /* These records lie before the new offsets, and are still in the topic. */
    int64_t gone;    /* These are no longer in the topic. */
    bool is_unasked; /* Some of those are missing although the target does not skip them. */
    bool has_offsets;
    bool is_uncompared; /* The broker has not told whether the log is the one that was read. */
};

/* A topic of which the broker says nothing may hold state. */
static bool may_have_topic(const struct reset *reset, const char *name)
{
    struct broker_topic found;
    struct error missing;
    return name != NULL &&
           broker_topic_get(reset->positions.broker, name, &found, &missing) != STATUS_NOT_FOUND;
}

/* The offsets may have expired while the state is still there. Then any record may be in it. */
static bool has_state_without_offsets(const struct reset *reset)
{
    const struct positions *positions = &reset->positions;
    const struct graph *graph = positions->program->graph;
    for (size_t i = 0; i < positions->count; i++) {
        if (positions->items[i].committed != BROKER_NO_OFFSET) {
            return false;
        }
    }
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph->topics[t].role == TOPIC_CHANGELOG &&
            may_have_topic(reset, graph->topics[t].name)) {
            return true;
        }
    }
    return reset_store_size(reset) > 0;
}

/* Returns a probe for each position of a topic, with the verdict on its log. A compacted log is not
   compared, since it has a warning of its own. */
static struct log_probe *compare_logs(const struct reset *reset, size_t first, size_t after)
{
    struct broker *broker = reset->positions.broker;
    struct position *items = &reset->positions.items[first];
    size_t count = after - first;
    struct log_probe *probes = memory_allocate(count * sizeof *probes);
    if (reset->moves[first].compacted || !broker_log_may_change(broker, items->topic->name)) {
        return probes;
    }
    for (size_t i = 0; i < count; i++) {
        probes[i] = (struct log_probe){.topic = items[i].topic->name,
                                       .partition = items[i].partition,
                                       .position = larger(items[i].committed, 0),
                                       .note = &items[i].note,
                                       .awaited = true};
    }
    struct log_check *check = log_check_create(broker, clock_system(), LOG_PATIENCE_MS);
    log_check_compare(check, probes, count);
    log_check_destroy(check);
    return probes;
}

static struct loss count_loss(const struct reset *reset, size_t first, size_t after,
                              bool without_offsets)
{
    struct loss loss = {.topic = reset->positions.items[first].topic->name};
    AUTO_FREE struct log_probe *probes = compare_logs(reset, first, after);
    for (size_t i = first; i < after; i++) {
        const struct position *position = &reset->positions.items[i];
        const struct reset_move *move = &reset->moves[i];
        int64_t read = without_offsets      ? position->end
                       : position->is_reset ? 0
                                            : larger(position->committed, 0);
        bool skips_all = reset->to.end && !move->is_table;
        loss.read += read;
        loss.has_offsets |= position->committed != BROKER_NO_OFFSET;
        loss.is_uncompared |= position->note.overdue && read > 0 && !skips_all;
        if (read > move->log_end || probes[i - first].verdict == LOG_CHANGED) {
            loss.gone += read;
            loss.is_unasked |= read > 0 && !skips_all;
            continue;
        }
        loss.gone += smaller(move->deleted, read);
        loss.is_unasked |=
            smaller(move->deleted, read) > 0 && !skips_all && move->offset == move->log_start;
        loss.passed += larger(smaller(move->offset, read) - move->log_start, 0);
    }
    return loss;
}

/* `kind` is "table" or "state", and `owner` the words for its node. */
static void note_gone(struct reset *reset, const struct loss *loss, const char *kind,
                      const char *owner)
{
    if (loss->gone == 0) {
        return;
    }
    AUTO_FREE char *text = memory_format(
        "the %s of %s cannot be rebuilt in full: topic %s no longer has up to %" PRId64
        " record%s that the job has read, as after its retention. What those have added is lost "
        "with the reset, and later results lack it",
        kind, owner, loss->topic, loss->gone, plural(loss->gone));
    reset_warn(reset, "%s", text);
    if (loss->is_unasked && reset->loss.status == STATUS_OK) {
        (void)error_set(&reset->loss, STATUS_FATAL, ERROR_MISMATCH,
                        "%s. To give it up, add --accept-loss; topology export keeps a copy first. "
                        "Nothing was reset.",
                        text);
    }
}

/* Kafka deletes a group's offsets with their topic, so nothing tells what the state has read. */
static void warn_of_unknown_past(struct reset *reset, const struct loss *loss, const char *node)
{
    const struct graph *graph = reset->positions.program->graph;
    if (node == NULL || loss->has_offsets || loss->gone > 0) {
        return;
    }
    uint32_t sub_topology = graph->nodes[graph_find(graph, node)].sub_topology;
    if (may_have_topic(reset, graph->sub_topologies[sub_topology].changelog)) {
        reset_warn(reset,
                   "the state of %s may not be rebuilt in full: the group has no offsets of topic "
                   "%s. If that topic was recreated, or takes the place of another, all that the "
                   "former one has added is lost with the reset",
                   wording_name(node).text, loss->topic);
    }
}

static void warn_of_passed(struct reset *reset, const struct loss *loss, const char *source,
                           struct source_use use)
{
    if (loss->passed > 0 && use.table_node != NULL) {
        reset_warn(
            reset,
            "the table of %s loses up to %" PRId64
            " row%s of topic %s that lie before the new offsets, because source \"%s\" is a stream "
            "too and so follows --to. To keep them, use --to beginning, or write the rows again",
            wording_name(use.table_node).text, loss->passed, plural(loss->passed), loss->topic,
            source);
    }
    if (loss->passed > 0 && use.state_node != NULL) {
        reset_warn(reset,
                   "the state of %s loses up to %" PRId64
                   " record%s of topic %s that lie before the new offsets, so later results lack "
                   "them. --to beginning reads them again",
                   wording_name(use.state_node).text, loss->passed, plural(loss->passed),
                   loss->topic);
    }
}

static void note_uncompared(struct reset *reset, const struct loss *loss)
{
    if (!loss->is_uncompared) {
        return;
    }
    AUTO_FREE char *text = memory_format("topic %s cannot be compared now with what the job has "
                                         "read, so a state may not be rebuilt in full",
                                         loss->topic);
    reset_warn(reset, "%s", text);
    if (reset->loss.status == STATUS_OK) {
        (void)error_set(&reset->loss, STATUS_FATAL, ERROR_TIMED_OUT,
                        "%s. Try again, or add --accept-loss. Nothing was reset.", text);
    }
}

static void warn_of_source(struct reset *reset, size_t first, size_t after, bool without_offsets)
{
    const struct position *position = &reset->positions.items[first];
    struct source_use use = source_use_find(reset->positions.program, position->topic->node);
    bool has_leftovers = reset->leftovers.topics.count > 0;
    if (use.table_node == NULL && use.state_node == NULL && !has_leftovers) {
        return;
    }
    struct loss loss = count_loss(reset, first, after, without_offsets);
    warn_of_unknown_past(reset, &loss, use.state_node);
    if (use.table_node != NULL) {
        note_gone(reset, &loss, "table", wording_name(use.table_node).text);
    }
    if (use.state_node != NULL) {
        note_gone(reset, &loss, "state", wording_name(use.state_node).text);
    }
    if (has_leftovers) {
        note_gone(reset, &loss, "state", "an earlier file");
    }
    note_uncompared(reset, &loss);
    warn_of_passed(reset, &loss, position->node, use);
    if (reset->moves[first].compacted && use.state_node != NULL &&
        loss.read > loss.gone + loss.passed) {
        reset_warn(reset,
                   "topic %s is compacted, but %s does not take it as a table. Of up to %" PRId64
                   " record%s that it has read, its new state may get only the newest of each key",
                   loss.topic, wording_name(use.state_node).text, loss.read, plural(loss.read));
    }
}

static void warn_of_sources(struct reset *reset)
{
    const struct positions *positions = &reset->positions;
    bool without_offsets = has_state_without_offsets(reset);
    bool follows_target = false;
    for (size_t first = 0, after; first < positions->count; first = after) {
        after = positions_end_of_topic(positions, first);
        if (positions->items[first].topic->role == TOPIC_SOURCE) {
            warn_of_source(reset, first, after, without_offsets);
            follows_target |= !reset->moves[first].is_table;
        }
    }
    if (positions->count > 0 && !follows_target && !reset->to.beginning) {
        reset_warn(reset, "--to has no effect: each source is a table, and starts at its "
                          "beginning. The outputs get all results once more");
    }
}

/* ---- Sinks ---- */

/* A sink that moves to the start of its log was probably meant to go back further. */
static void warn_of_rewound_sink(struct reset *reset)
{
    const struct positions *positions = &reset->positions;
    for (size_t first = 0, after; first < positions->count && !reset->to.end; first = after) {
        after = positions_end_of_topic(positions, first);
        int64_t gone = 0;
        for (size_t i = first; i < after; i++) {
            const struct reset_move *move = &reset->moves[i];
            gone += move->offset == move->log_start ? move->deleted : 0;
        }
        if (gone > 0) {
            reset_warn(reset,
                       "topic %s no longer has its first %" PRId64 " offset%s, as after its "
                       "retention, so sink \"%s\" cannot write those records again",
                       positions->items[first].topic->name, gone, plural(gone),
                       reset->to.sink->name);
        }
    }
}

static void warn_of_waiting_results(struct reset *reset, const struct positions *sinks)
{
    for (size_t first = 0, after; first < sinks->count; first = after) {
        after = positions_end_of_topic(sinks, first);
        int64_t waiting = 0;
        for (size_t i = first; i < after; i++) {
            const struct position *position = &sinks->items[i];
            waiting += position->lag < 0 ? position->end : position->lag;
        }
        if (waiting > 0) {
            reset_warn(reset,
                       "up to %" PRId64 " result%s of an earlier run wait for sink \"%s\" in topic "
                       "%s. A reset never empties that topic, so the sink gets them first. If it "
                       "refuses them, run once with --set sinks.%s.on_error=skip",
                       waiting, plural(waiting), sinks->items[first].node,
                       sinks->items[first].topic->name, sinks->items[first].node);
        }
    }
}

/* The reset needs no right on the groups of the sinks, so an error here does not stop it. */
static void warn_of_sinks(struct reset *reset)
{
    const struct program *program = reset->positions.program;
    if (program->graph->outlet_count == 0 || reset->positions.count == 0) {
        return;
    }
    AUTO(positions_close) struct positions sinks = {0};
    struct error error;
    enum status status =
        positions_open(program, reset->positions.broker, POSITIONS_SINKS, &sinks, &error);
    if (status == STATUS_OK) {
        positions_keep_role(&sinks, TOPIC_OUTLET);
        status = positions_peek(&sinks, (struct peek){0}, &error);
    }
    if (status == STATUS_OK) {
        warn_of_waiting_results(reset, &sinks);
    } else {
        reset_warn(reset, "whether earlier results wait for a sink is not known: %s", error.text);
    }
}

/* Such a node compares a result with its stored row, while its readers may have a later one. */
char *reset_merged_updates_warning(const struct graph *graph)
{
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (graph->nodes[n].emit.holds) {
            return memory_format(
                "%s sends nothing for a row that changes and changes back, so an output may keep a "
                "row of an earlier run; run the job with %s until it has caught up",
                wording_either("emit \"commit\"", "SET emit = 'commit'"),
                wording_is_sql() ? "SET emit = 'update'" : "\"emit\": \"update\"");
        }
    }
    return NULL;
}

void reset_warn_of_losses(struct reset *reset)
{
    if (reset->to.sink != NULL) {
        warn_of_rewound_sink(reset);
    } else {
        warn_of_sources(reset);
        warn_of_sinks(reset);
        AUTO_FREE char *warning = reset_merged_updates_warning(reset->positions.program->graph);
        if (warning != NULL && reset->positions.count > 0) {
            reset_warn(reset, "%s", warning);
        }
    }
}
