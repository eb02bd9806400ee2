/* SPDX-License-Identifier: Apache-2.0 */
#include "outlet/writer.h"

#include "base/bytes.h"
#include "base/log.h"
#include "outlet/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TURN_MS = 100,          /* a stop is seen after it at the latest */
    BACKOFF_FIRST_MS = 100, /* doubled up to */
    BACKOFF_LAST_MS = 5000,
    MOVED_US = 10000,     /* until it asks where the position is now */
    TELL_US = 10000000,   /* between two lines about one trouble */
    TEND_US = 10000,      /* between two looks at what is to be done now and then */
    ASK_US = 10000000,    /* rule W3 */
    PUBLISH_US = 1000000, /* rule W4 */
    MARK_US = 60000000,   /* of the sink's own topic: how far it was then */
    FENCED_US = 60000000, /* fenced for the sixth time in this, it gives up, as a worker does */
    FENCED_LIMIT = 6,
    INSTANCE_ID_SIZE = 256
};

void writer_create(const struct writer_options *options, struct writer **out)
{
    struct writer *writer = memory_allocate(sizeof *writer);
    const struct graph *graph = options->graph;
    writer->options = *options;
    writer->config = graph->config;
    writer->sink = &graph->config->sinks[graph->nodes[options->outlet->node].config_index];
    ensure(writer->sink->use != NULL && options->plugin != NULL && options->recorder != NULL);
    writer->settled = memory_allocate(options->outlet->topic_count * sizeof *writer->settled);
    if (options->outlet->source != GRAPH_NONE) {
        uint32_t index = graph->nodes[options->outlet->source].config_index;
        writer->source = &graph->config->sources[index];
    }
    *out = writer;
}

void writer_destroy(struct writer *writer)
{
    if (writer == NULL) {
        return;
    }
    ensure(writer->consumer == NULL && writer->outlet == NULL && writer->input_count == 0);
    free(writer->settled);
    free(writer->ends);
    free(writer->records);
    free(writer->taken);
    free(writer);
}

/* ---- The group ---- */

static enum status join(struct writer *writer, struct error *error)
{
    const struct graph *graph = writer->options.graph;
    const struct graph_outlet *outlet = writer->options.outlet;
    char instance[INSTANCE_ID_SIZE];
    (void)snprintf(instance, sizeof instance, "%s-%" PRIu32, writer->config->instance,
                   writer->options.index);
    const char **topics = memory_allocate(outlet->topic_count * sizeof *topics);
    for (uint32_t i = 0; i < outlet->topic_count; i++) {
        topics[i] = graph->topics[outlet->topic + i].name;
    }
    const struct consumer_options options = {
        .group = writer->sink->group,
        .instance_id = writer->config->broker.static_membership ? instance : NULL,
        .topics = topics,
        .topic_count = outlet->topic_count,
    };
    enum status status = consumer_open(writer->options.broker, &options, &writer->consumer, error);
    free(topics);
    return status;
}

static void drop_all(struct writer *writer)
{
    for (size_t i = 0; i < writer->input_count; i++) {
        input_drop(writer, &writer->inputs[i], writer->inputs[i].count);
    }
    ensure(writer->held_size == 0);
}

static void forget_inputs(struct writer *writer)
{
    drop_all(writer);
    for (size_t i = 0; i < writer->input_count; i++) {
        gauge_set(&writer->inputs[i].place->assigned, 0);
        free(writer->inputs[i].held);
    }
    free(writer->inputs);
    writer->inputs = NULL;
    writer->input_count = 0;
    writer->owned = writer->reading = writer->uncommitted = writer->doubtful = false;
    recorder_set_state(writer->options.recorder, THREAD_WAITING);
}

static void leave(struct writer *writer)
{
    if (writer->consumer != NULL) {
        forget_inputs(writer);
    }
    consumer_close(writer->consumer);
    writer->consumer = NULL;
    writer->leaves = false;
}

/* Another member took the instance id: an older life of this process, whose request was late, or a
   second process with this name. Whether to join again. */
static bool is_fenced(struct writer *writer, const struct error *error)
{
    if (error->status != STATUS_FATAL || error->code != ERROR_FENCED_INSTANCE) {
        return false;
    }
    if (writer->fenced == 0 || writer->now_us - writer->fenced_us > FENCED_US) {
        writer->fenced = 0;
        writer->fenced_us = writer->now_us;
    }
    return ++writer->fenced < FENCED_LIMIT;
}

/* The topic as the graph has it, which outlives an assignment. */
static const char *find_topic(const struct writer *writer, const char *name)
{
    const struct graph_topic *topic = &writer->options.graph->topics[writer->options.outlet->topic];
    const struct graph_topic *end = topic + writer->options.outlet->topic_count;
    while (topic < end && strcmp(topic->name, name) != 0) {
        topic++;
    }
    ensure(topic < end);
    return topic->name;
}

/* The answer comes at once, with nothing to read: positions may have to be committed first, and the
   database may be away. */
static enum status take_assignment(struct writer *writer, const struct consumer_event *event,
                                   struct error *error)
{
    forget_inputs(writer);
    writer->inputs = memory_allocate((event->partition_count + 1) * sizeof *writer->inputs);
    writer->input_count = event->partition_count;
    for (size_t i = 0; i < writer->input_count; i++) {
        struct input *input = &writer->inputs[i];
        input->topic = find_topic(writer, event->partitions[i].topic);
        input->partition = event->partitions[i].partition;
        input->place = recorder_partition(writer->options.recorder, writer->options.outlet->node,
                                          input->topic, input->partition, NULL);
        input->before = input->limit = SIZE_MAX;
    }
    writer->owned = true;
    return consumer_assign(writer->consumer, NULL, 0, error);
}

/* ---- Troubles ---- */

void writer_stopped(struct writer *writer, enum recent_kind kind, const struct error *why)
{
    recorder_stall(writer->options.recorder, kind, clock_wall_ms(writer->options.clock), why->text);
    if (writer->told_us == 0 || writer->now_us - writer->told_us >= TELL_US) {
        writer->told_us = writer->now_us;
        log_warn("outlet", "%s: %s sink=%s",
                 kind == RECENT_RETRIED ? "nothing is written for now, it is tried again"
                                        : "records are lost, for they are not tried again",
                 why->text, writer->sink->name);
    }
}

void writer_recovered(struct writer *writer)
{
    if (writer->told_us != 0) {
        log_info("outlet", "it writes again sink=%s", writer->sink->name);
    }
    writer->told_us = writer->backoff_ms = 0;
    writer->doubtful = false;
    recorder_set_state(writer->options.recorder, THREAD_RUNNING);
}

/* Whether nothing is left that could fail again. */
static bool has_written_all(const struct writer *writer)
{
    size_t i = 0;
    while (i < writer->input_count && writer->inputs[i].count == 0 &&
           writer->inputs[i].ended >= 0) {
        i++;
    }
    return i == writer->input_count;
}

/* ---- Records ---- */

/* The record before the position must be the one that the database knows. */
static enum status prove(struct writer *writer, struct input *input,
                         const struct broker_record *record, struct error *error)
{
    bool proved = record->offset != input->position.offset - 1 ||
                  position_hash(record) == input->position.hash;
    input->unproved = false;
    return proved ? STATUS_OK
                  : error_set(
                        error, STATUS_FATAL, ERROR_MISMATCH,
                        "topic \"%s\" was made anew: its partition %" PRId32
                        " does not continue what \"%s\" holds. To write all of it again, "
                        "empty the tables and say in the same transaction: UPDATE "
                        "leat_position SET next_offset = 0, last_hash = 0 WHERE application = '%s' "
                        "AND sink = '%s'",
                        input->topic, input->partition, writer->sink->name,
                        writer->config->application, writer->sink->name);
}

static enum status take_record(struct writer *writer, struct consumer_event *event,
                               struct error *error)
{
    struct input *input = &writer->inputs[event->slot];
    ensure(event->slot < writer->input_count);
    input->ended = -1;
    if (!writer->reading || event->record.offset < input->position.offset) {
        enum status status = writer->reading && input->unproved
                                 ? prove(writer, input, &event->record, error)
                                 : STATUS_OK;
        consumer_release(writer->consumer, &event->record);
        return status;
    }
    input->unproved = false; /* the log does not have it any more */
    input_keep(writer, input, &event->record);
    return STATUS_OK;
}

static enum status take_event(struct writer *writer, struct consumer_event *event,
                              struct error *error)
{
    enum status status = STATUS_OK;
    switch (event->kind) {
    case CONSUMER_NOTHING:
        return STATUS_OK;
    case CONSUMER_RECORD:
        return take_record(writer, event, error);
    case CONSUMER_END:
        writer->inputs[event->slot].ended = event->offset;
        writer->inputs[event->slot].unproved = false;
        writer->uncommitted = true;
        return STATUS_OK;
    case CONSUMER_OFFSET_LOST:
        return error_set(error, STATUS_ABORT, ERROR_OFFSET_LOST,
                         "offset %" PRId64 " of topic %s partition %" PRId32 " is not in the log",
                         event->offset, writer->inputs[event->slot].topic,
                         writer->inputs[event->slot].partition);
    case CONSUMER_ASSIGNED:
        return take_assignment(writer, event, error);
    case CONSUMER_REVOKED:
        positions_leave(writer);
        break;
    case CONSUMER_LOST:
        break;
    }
    forget_inputs(writer);
    status = consumer_unassign(writer->consumer, error);
    return status;
}

/* ---- Writing ---- */

static bool is_due(const struct writer *writer, const struct input *input)
{
    const struct config_sink *sink = writer->sink;
    return input->count > 0 &&
           (input->count >= (size_t)sink->commit.records ||
            input->size >= (size_t)sink->commit.size || input->before != SIZE_MAX ||
            input->count >= input->limit || (writer->ends != NULL && input->ended >= 0) ||
            writer->now_us - input->since_us >= sink->commit.interval_ms * 1000);
}

/* Together the partitions hold no more than one may. */
static struct input *largest(struct writer *writer)
{
    struct input *found = &writer->inputs[0];
    for (size_t i = 1; i < writer->input_count; i++) {
        found = writer->inputs[i].size > found->size ? &writer->inputs[i] : found;
    }
    return found;
}

static enum status write_due(struct writer *writer, const struct consumer_event *event,
                             struct error *error)
{
    enum status status = STATUS_OK;
    bool all = event->kind == CONSUMER_NOTHING || writer->now_us - writer->looked_us >= 1000;
    size_t first = event->kind == CONSUMER_RECORD ? event->slot : 0;
    size_t end = all ? writer->input_count : event->kind == CONSUMER_RECORD ? first + 1 : 0;
    writer->looked_us = all ? writer->now_us : writer->looked_us;
    for (size_t i = all ? 0 : first; i < end && status == STATUS_OK; i++) {
        if (is_due(writer, &writer->inputs[i])) { /* once: the group must be polled, too */
            status = input_write(writer, &writer->inputs[i], error);
        }
    }
    if (status == STATUS_OK && writer->held_size >= (size_t)writer->sink->commit.size) {
        status = input_write(writer, largest(writer), error);
    }
    return status;
}

/* Records of the sink's own topic are deleted `keep` after they were written, or up to twice as
   late, so that a database that is restored from a backup of that age gets them again. */
static void delete_written(struct writer *writer)
{
    struct error error;
    int64_t wall_ms = clock_wall_ms(writer->options.clock);
    if (writer->source != NULL) {
        return;
    }
    writer->marked_us = writer->now_us;
    struct broker_position *ends = memory_allocate((writer->input_count + 1) * sizeof *ends);
    size_t count = 0;
    for (size_t i = 0; i < writer->input_count; i++) {
        struct input *input = &writer->inputs[i];
        if (input->mark >= 0 && wall_ms - input->mark_ms < writer->sink->keep_ms) {
            continue;
        }
        if (input->mark > 0) {
            ends[count++] = (struct broker_position){input->topic, input->partition, input->mark};
        }
        input->mark = input->position.offset;
        input->mark_ms = wall_ms;
        writer->uncommitted = true;
    }
    /* After a failure the records stay until the next mark is due. */
    if (broker_purge(writer->options.broker, ends, count, &error) != STATUS_OK) {
        log_warn("outlet", "written records are not deleted: %s sink=%s", error.text,
                 writer->sink->name);
    }
    free(ends);
}

/* What is to be done now and then. */
static enum status look_around(struct writer *writer, struct error *error)
{
    enum status status = STATUS_OK;
    bool exact = writer->sink->delivery == CONFIG_EXACTLY_ONCE;
    if (writer->now_us - writer->tended_us < TEND_US) {
        return STATUS_OK;
    }
    writer->tended_us = writer->now_us;
    for (size_t i = 0; i < writer->input_count && status == STATUS_OK; i++) {
        struct input *input = &writer->inputs[i];
        if (exact && writer->now_us - input->asked_us >= ASK_US) {
            status = positions_check(writer, input, error);
        }
        atomic_store_explicit(&input->place->committed, position_shown(input),
                              memory_order_relaxed);
    }
    if (status == STATUS_OK && writer->doubtful && has_written_all(writer)) {
        writer_recovered(writer);
    }
    /* Others wait to hear of the end. Before it, telling them would only hold up the batches. */
    bool ending = writer->ends != NULL && !positions_pending(writer);
    int64_t pause_us = ending ? PUBLISH_US / 50 : PUBLISH_US;
    if (status == STATUS_OK && writer->uncommitted &&
        writer->now_us - writer->committed_us >= pause_us) {
        writer->committed_us = writer->now_us;
        struct error ignored;
        writer->uncommitted = positions_publish(writer, &ignored) != STATUS_OK;
    }
    if (status == STATUS_OK && writer->now_us - writer->marked_us >= MARK_US) {
        delete_written(writer);
    }
    return status;
}

/* ---- The loop ---- */

/* A trouble that passes: nothing is read until the next try, but the group is polled. */
static void rest(struct writer *writer, const struct error *error)
{
    bool again =
        error->status != STATUS_ABORT; /* moved: somebody else got on, so no need to wait */
    writer->doubtful = writer->doubtful || (again && writer->reading);
    if (again && writer->sink->delivery == CONFIG_AT_MOST_ONCE) {
        positions_leave(writer);
    }
    drop_all(writer);
    if (writer->reading) {
        struct error ignored;
        (void)consumer_assign(writer->consumer, NULL, 0, &ignored);
    }
    writer->reading = false;
    writer->now_us = clock_monotonic_us(writer->options.clock);
    recorder_count(writer->options.recorder, writer->options.outlet->node, METER_RETRIES, again);
    recorder_add(writer->options.recorder, COUNTER_CONFLICTS, !again);
    if (!again) {
        log_debug("outlet", "%s sink=%s", error->text, writer->sink->name);
        writer->retry_us = writer->now_us + MOVED_US;
        return;
    }
    writer_stopped(writer, RECENT_RETRIED, error);
    int64_t next_ms = 2 * writer->backoff_ms;
    writer->backoff_ms = next_ms == 0                ? BACKOFF_FIRST_MS
                         : next_ms > BACKOFF_LAST_MS ? BACKOFF_LAST_MS
                                                     : next_ms;
    writer->retry_us = writer->now_us + writer->backoff_ms * 1000;
}

static void count(void *opaque, const char *name, int64_t delta)
{
    recorder_count_name(opaque, name, delta);
}

static enum status start_reading(struct writer *writer, struct error *error)
{
    enum status status = STATUS_OK;
    if (writer->outlet == NULL) {
        const struct outlet_options options = {
            .plugin = writer->options.plugin,
            .parameters = writer->options.parameters,
            .application = writer->config->application,
            .sink = writer->sink->name,
            .directory = writer->config->directory,
            .timeout_ms = writer->sink->timeout_ms,
            .delivery = writer->sink->delivery,
            .clock = writer->options.clock,
            .count = count,
            .opaque = writer->options.recorder,
            .warnings = writer->options.warnings,
        };
        status = outlet_open(&options, &writer->outlet, error);
    }
    status = status == STATUS_OK ? positions_find(writer, error) : status;
    if (status == STATUS_OK && !writer->doubtful) {
        writer_recovered(writer);
    } else if (status == STATUS_RETRY && writer->input_count > 0 &&
               atomic_load(&writer->inputs[0].place->committed) < 0) {
        positions_guess(writer);
    }
    return status;
}

static int64_t wait_ms(const struct writer *writer)
{
    int64_t wait = writer->ends != NULL ? TURN_MS / 5 : TURN_MS;
    if (writer->owned && !writer->reading) {
        int64_t until_us =
            writer->retry_us > writer->paused_us ? writer->retry_us : writer->paused_us;
        int64_t rest_ms = (until_us - writer->now_us) / 1000 + 1;
        return rest_ms < wait ? rest_ms : wait;
    }
    for (size_t i = 0; i < writer->input_count; i++) {
        const struct input *input = &writer->inputs[i];
        int64_t passed_ms = (writer->now_us - input->since_us) / 1000;
        int64_t left_ms = writer->sink->commit.interval_ms - passed_ms;
        wait = input->count > 0 && left_ms < wait ? left_ms : wait;
    }
    return wait > 0 ? wait : 0;
}

static void wait_for_broker(struct writer *writer, const struct error *error)
{
    writer->now_us = clock_monotonic_us(writer->options.clock);
    if (writer->away_us == 0 || writer->now_us - writer->away_us >= TELL_US) {
        writer->away_us = writer->now_us;
        log_warn("outlet", "%s sink=%s", error->text, writer->sink->name);
    }
    clock_sleep_ms(writer->options.clock, TURN_MS);
}

static enum status turn(struct writer *writer, struct error *error)
{
    if (writer->leaves) {
        leave(writer);
    }
    if (writer->consumer == NULL) {
        clock_sleep_ms(writer->options.clock,
                       writer->backoff_ms < TURN_MS ? writer->backoff_ms : TURN_MS);
        return join(writer, error);
    }
    struct consumer_event event;
    enum status status = consumer_poll(writer->consumer, 0, &event, error);
    if (status == STATUS_OK && event.kind == CONSUMER_NOTHING) {
        status = consumer_poll(writer->consumer, wait_ms(writer), &event, error);
    }
    if (status == STATUS_RETRY) { /* of the broker: the outlet has nothing to do with it */
        wait_for_broker(writer, error);
        return STATUS_OK;
    }
    if (status != STATUS_OK) {
        return status;
    }
    writer->now_us = clock_monotonic_us(writer->options.clock);
    status = take_event(writer, &event, error);
    /* Behind the poll, which alone tells that the partitions are another's now. */
    if (status == STATUS_OK && writer->owned && !writer->reading &&
        writer->now_us >= writer->retry_us && writer->now_us >= writer->paused_us) {
        return start_reading(writer, error);
    }
    if (status == STATUS_OK && writer->reading) {
        status = write_due(writer, &event, error);
    }
    if (status == STATUS_OK && writer->reading) {
        status = look_around(writer, error);
    }
    return status;
}

/* Whether all is written that was there when the workers ended. Others may go on adding to it. */
static enum status check_end(struct writer *writer, bool *ended, struct error *error)
{
    if (!writer->reading || writer->now_us - writer->end_checked_us < TEND_US) {
        return STATUS_OK;
    }
    enum status status = positions_ended(writer, ended, error);
    writer->end_checked_us = clock_monotonic_us(writer->options.clock);
    if (*ended) {
        delete_written(writer); /* perhaps no run lasts a minute */
    }
    return status == STATUS_RETRY ? STATUS_OK : status;
}

static void finish(struct writer *writer)
{
    positions_leave(writer);
    leave(writer);
    producer_close(writer->letters);
    outlet_close(writer->outlet);
    writer->letters = NULL;
    writer->outlet = NULL;
}

enum status writer_run(struct writer *writer, const atomic_int *stop, const atomic_bool *fed,
                       struct error *error)
{
    bool ended = false;
    enum status status = STATUS_OK;
    writer->now_us = clock_monotonic_us(writer->options.clock);
    writer->marked_us = writer->now_us;
    while (status == STATUS_OK && !ended && atomic_load(stop) == 0) {
        recorder_heartbeat(writer->options.recorder, writer->now_us);
        status = turn(writer, error);
        if (status == STATUS_OK && atomic_load(fed)) {
            status = check_end(writer, &ended, error);
        }
        if (status == STATUS_RETRY || status == STATUS_ABORT) {
            rest(writer, error);
            status = STATUS_OK;
        } else if (status != STATUS_OK && is_fenced(writer, error)) {
            log_warn("outlet", "joining the group again: %s sink=%s", error->text,
                     writer->sink->name);
            leave(writer);
            status = STATUS_OK;
        }
    }
    finish(writer);
    recorder_set_state(writer->options.recorder, THREAD_ENDED);
    recorder_heartbeat(writer->options.recorder, 0);
    return status;
}
