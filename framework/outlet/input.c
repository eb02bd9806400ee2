/* SPDX-License-Identifier: Apache-2.0 */
#include "outlet/input.h"

#include "base/arena.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"
#include "outlet/intent.h"
#include "outlet/queue.h"
#include "topology/field_filter.h"
#include "topology/source_time.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    ASK_US = 10000000,
    LATENCY_SAMPLES = 64, /* of one batch */
    SUSPECT_TRIES = 3,    /* After so many failures at one position, a record may be the cause. */
    SUSPECT_DELAY_MS = 50,
    SUSPECT_INTERVAL_MS = 1000,
    STUCK_US = 10000000 /* After this time the log and the metrics name that record. */
};

struct input {
    const struct sink *sink;
    struct positions *positions;
    struct rejects *rejects;

    leat_position position;
    int64_t asked_us; /* when the destination last confirmed the position */
    bool unproved;    /* The record before the position is yet to be compared with the hash. */
    int64_t claimed;  /* With at_most_once, the offset that was committed ahead of the writes. */
    int64_t mark, mark_ms; /* as in struct progress */
    bool had_time;         /* A record before the resumed position had a timestamp field. */
    int64_t first_timed;   /* The first offset that was converted with one, or INT64_MAX. */
    struct intent intent;
    bool checks_log;      /* It reads a source whose log may change. */
    struct log_note note; /* for the position, if it does */

    struct queue queue;
    int64_t since_us; /* when the oldest record of the queue arrived */
    int64_t end;      /* The offset at which the consumer reached the log's end; -1: it has not. */
    bool cleared;     /* A failure has emptied the queue since the last write. */

    bool refusing; /* Nothing was written since the destination refused a record. */
    size_t limit;  /* Lowered while a failed record is sought by halving, and after a timeout. */
    size_t failed; /* The index of a buffered record that has failed, or SIZE_MAX. */
    struct error failure;
    /* While the position is `handled_from`, `on_error` has dealt with the records below
       `handled_to`. A retry that reads them again does not skip or dead-letter them again. */
    int64_t handled_from, handled_to;
    /* The last batch, if it got no answer. The next position tells how much of it was written. */
    int64_t unanswered_first, unanswered_to, unanswered_count;
    /* The batches that have failed for now while the position was `retried_from`. */
    int64_t retried_from, retried_count, retried_us;
    int64_t last_retry_us; /* when the last of them failed */
};

struct input *input_create(const struct sink *sink, struct positions *positions,
                           struct rejects *rejects, const char *topic, int32_t partition)
{
    struct partition_metrics *metrics = recorder_partition(
        sink->options.recorder, sink->options.outlet->node, topic, partition, NULL);
    const struct input input = {sink,
                                positions,
                                rejects,
                                .position = {topic, partition},
                                .first_timed = INT64_MAX,
                                .checks_log = sink->source != NULL &&
                                              broker_log_may_change(sink->options.broker, topic),
                                .queue = {sink, metrics},
                                .limit = SIZE_MAX,
                                .failed = SIZE_MAX};
    return memory_copy(&input, sizeof input);
}

void input_destroy(struct input *input)
{
    queue_finish(&input->queue);
    gauge_set(&input->queue.metrics->assigned, 0);
    intent_finish(&input->intent);
    free(input);
}

static bool is_suspect(const struct input *input)
{
    return input->retried_from == input->position.offset && input->retried_count >= SUSPECT_TRIES;
}

bool input_is_stuck(const struct input *input)
{
    return is_suspect(input) && gauge_get(&input->queue.metrics->retried) >= 0;
}

/* ---- The queue ---- */

static int64_t offset_at(const struct input *input, size_t index)
{
    return queue_record(&input->queue, index)->offset;
}

/* Whether the open batch waits for more records. Its last ones may be gone from the log. */
static bool is_gathering(const struct input *input)
{
    int64_t end = input->intent.end;
    return intent_is_open(&input->intent) && input->end < end &&
           !(input->queue.count > 0 && offset_at(input, input->queue.count - 1) >= end - 1) &&
           !(input->queue.waiting && input->queue.held.record.offset >= end);
}

/* A record may be about to enter the queue. */
static void note_arrival(struct input *input, int64_t now_us)
{
    if (input->queue.count == 0) {
        /* A failure drops the records of all inputs, so the others get time to be read. */
        input->since_us = now_us + (is_suspect(input) ? SUSPECT_DELAY_MS * 1000 : 0);
    }
}

static void drop(struct input *input, size_t count)
{
    if (input->checks_log && count > 0) {
        input->note.last = fingerprint_of(queue_record(&input->queue, count - 1));
        input->note.checked =
            input->note.checked.kind == FINGERPRINT_NONE ? input->note.last : input->note.checked;
    }
    queue_drop(&input->queue, count);
    bool ahead = input->failed != SIZE_MAX && input->failed >= count;
    input->failed = ahead ? input->failed - count : SIZE_MAX;
}

void input_clear(struct input *input)
{
    queue_clear(&input->queue);
    input->cleared = true;
    input->failed = SIZE_MAX;
}

size_t input_size(const struct input *input)
{
    return is_gathering(input) ? 0 : input->queue.size;
}

/* The workers may wait until these are written (engine/setup/sink_order.h). */
static bool has_earlier_results(const struct input *input)
{
    int32_t partition = input->position.partition;
    return partition < input->sink->earlier_count &&
           offset_at(input, 0) < input->sink->earlier_ends[partition];
}

int64_t input_due_us(const struct input *input, bool ending)
{
    const struct config_sink *config = input->sink->config;
    bool open = intent_is_open(&input->intent);
    if (open ? is_gathering(input) : input->queue.count == 0) {
        return INT64_MAX;
    }
    if (is_suspect(input)) {
        int64_t ms = config->commit.interval_ms;
        return input->since_us + (ms < SUSPECT_INTERVAL_MS ? ms : SUSPECT_INTERVAL_MS) * 1000;
    }
    bool full = open || input->queue.count >= (size_t)config->commit.records ||
                input->queue.size >= (size_t)config->commit.size || input->failed != SIZE_MAX ||
                input->queue.count >= input->limit ||
                (input->end >= 0 && (ending || has_earlier_results(input)));
    return full ? INT64_MIN : input->since_us + config->commit.interval_ms * 1000;
}

bool input_goes_before(const struct input *input, const struct input *other)
{
    return is_suspect(other) && input->cleared && input_due_us(input, false) != INT64_MAX &&
           (!is_suspect(input) || input->last_retry_us < other->last_retry_us);
}

bool input_is_drained(const struct input *input)
{
    return input->queue.count == 0 && input->end >= 0;
}

bool input_is_waiting(const struct input *input)
{
    return input->queue.waiting;
}

bool input_is_pending(const struct input *input, int64_t end)
{
    return input->unproved || intent_is_open(&input->intent) ||
           (input->queue.count > 0 && offset_at(input, 0) < end) ||
           (input->queue.waiting && input->queue.held.record.offset < end);
}

/* ---- The position ---- */

static enum status moved(const struct input *input, struct error *error)
{
    return error_set(error, STATUS_ABORT, ERROR_NOT_OWNER,
                     "the position of topic %s partition %" PRId32 " was moved",
                     input->position.topic, input->position.partition);
}

/* As `has_time` in struct source_reading. Later records do not count, so that each try of a batch
   treats a record alike. */
static bool has_time_before(const struct input *input, int64_t offset)
{
    return input->had_time || input->first_timed < offset;
}

enum status input_resume(struct input *input, bool leads, int64_t *offset, struct error *error)
{
    int64_t start = 0;
    leat_position found = input->position; /* A lookup that fails leaves no offset in it. */
    TRY(positions_resume(input->positions, &found, leads, &start, error));
    /* A retry at the same position does not convert the records that `on_error` has dealt with. */
    input->first_timed = found.offset == input->position.offset ? input->first_timed : INT64_MAX;
    input->position = found;
    bool begun = input->position.offset > start;
    input->unproved = begun && input->position.hash != 0;
    /* Unless the group knows better, any earlier record counts as having had a time. */
    input->had_time = input->unproved || (begun && !sink_is_transactional(input->sink));
    input->claimed = input->position.offset;
    input->failed = SIZE_MAX;
    input->end = -1;
    input->asked_us = clock_monotonic_us(input->sink->options.clock);
    *offset = input->position.offset - (input->unproved ? 1 : 0);
    return STATUS_OK;
}

enum status input_adopt(struct input *input, const struct progress *committed, struct error *error)
{
    int64_t offset = input->position.offset;
    if (sink_has_intents(input->sink)) {
        /* An intent belongs to the position that was committed with it. */
        if (committed->position != offset) {
            return moved(input, error);
        }
        intent_adopt(&input->intent, committed);
    }
    if (committed->offset != BROKER_NO_OFFSET && committed->position > offset) {
        log_warn("outlet",
                 "the database went back: %" PRId64 " records of topic %s partition %" PRId32
                 " are written again sink=%s",
                 committed->position - offset, committed->topic, committed->partition,
                 input->sink->config->name);
    }
    /* The note says nothing about a position that somebody has set back. */
    input->note = committed->position <= offset ? committed->note : (struct log_note){0};
    if (committed->has_time >= 0 && committed->position == offset) {
        input->had_time = committed->has_time != 0;
    }
    /* A database that went back behind the mark needs the records below it again. */
    input->mark = committed->mark > offset ? -1 : committed->mark;
    input->mark_ms = committed->offset == BROKER_NO_OFFSET ? input->mark_ms : committed->mark_ms;
    int64_t written = offset - input->unanswered_first;
    if (offset >= input->unanswered_to || written > input->unanswered_count) {
        written = input->unanswered_count;
    }
    sink_count(input->sink, METER_OUT, written > 0 ? written : 0);
    input->unanswered_count = 0;
    input->handled_to = offset == input->handled_from ? input->handled_to : 0;
    return STATUS_OK;
}

bool input_probe_log(struct input *input, struct log_probe *probe)
{
    const struct queue *queue = &input->queue;
    const struct broker_record *newest =
        queue->count > 0 ? queue_record(queue, queue->count - 1) : NULL;
    newest = queue->waiting ? &queue->held.record : newest;
    *probe = (struct log_probe){
        .topic = input->position.topic,
        .partition = input->position.partition,
        .position = newest == NULL ? input->position.offset : newest->offset + 1,
        .note = &input->note,
        .newest = newest == NULL ? (struct fingerprint){0} : fingerprint_of(newest)};
    return input->checks_log;
}

enum status input_pass_change(const struct input *input, const char *proof, struct error *error)
{
    return positions_pass_change(input->positions, input->position, proof, error);
}

/* W2: the record before the position must be the one that the database knows. */
static enum status prove(const struct input *input, const struct broker_record *record,
                         struct error *error)
{
    if (record->offset != input->position.offset - 1 ||
        position_hash(record) == input->position.hash) {
        return STATUS_OK;
    }
    const leat_position first = {.topic = input->position.topic,
                                 .partition = input->position.partition};
    char command[sizeof error->text];
    positions_spell_move(input->sink, &first, true, command, sizeof command);
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "topic \"%s\" was recreated: its partition %" PRId32
                     " does not continue what \"%s\" holds. To write all of it again, "
                     "%s and say in the same transaction: %s",
                     first.topic, first.partition, input->sink->config->name,
                     sink_clear_advice(input->sink), command);
}

static enum status check_row(const struct input *input, const struct broker_record *record,
                             struct error *error)
{
    const struct writer_options *options = &input->sink->options;
    const leat_record row = {.key = {record->key.data, record->key.size},
                             .timestamp_ms = record->timestamp_ms,
                             .partition = input->position.partition,
                             .offset = record->offset};
    return options->check_row(options->rows, options->graph, options->outlet, &row, error);
}

enum status input_take(struct input *input, struct consumer_event *event, int64_t now_us,
                       struct error *error)
{
    bool unproved = input->unproved;
    input->unproved = false; /* If a later record comes first, compaction has removed that one. */
    input->end = event->kind == CONSUMER_END ? event->offset : -1;
    if (event->kind == CONSUMER_END) {
        return STATUS_OK;
    }
    int64_t offset = event->record.offset;
    if (offset >= input->position.offset) {
        if (input->sink->options.check_row != NULL &&
            check_row(input, &event->record, error) != STATUS_OK) {
            consumer_release(input->sink->consumer, &event->record);
            return error->status;
        }
        bool handled = offset < input->handled_to || intent_was_rejected(&input->intent, offset);
        note_arrival(input, now_us);
        return queue_add(&input->queue, &event->record, handled, error);
    }
    enum status status = unproved ? prove(input, &event->record, error) : STATUS_OK;
    consumer_release(input->sink->consumer, &event->record);
    return status;
}

/* Asks the database for the position. It may have moved within the buffered records. */
static enum status check_position(struct input *input, struct error *error)
{
    leat_position found = input->position;
    TRY(positions_get(input->positions, &found, error));
    input->asked_us = clock_monotonic_us(input->sink->options.clock);
    size_t passed = queue_count_below(&input->queue, found.offset);
    if (passed > 0 && passed < input->queue.count && found.offset > input->position.offset) {
        drop(input, passed);
        input->position = found;
    } else if (found.offset != input->position.offset || found.hash != input->position.hash) {
        return moved(input, error);
    }
    return STATUS_OK;
}

struct progress input_progress(const struct input *input)
{
    const leat_position *own = &input->position;
    int64_t position = input->claimed > own->offset ? input->claimed : own->offset;
    int64_t next = input->queue.count == 0 ? input->end : offset_at(input, 0);
    bool has_time = has_time_before(input, position);
    return (struct progress){own->topic,
                             own->partition,
                             next > position ? next : position,
                             position,
                             input->mark,
                             input->mark_ms,
                             has_time,
                             input->intent.version,
                             input->intent.end,
                             input->intent.revision,
                             .note = input->note};
}

enum status input_maintain(struct input *input, int64_t now_us, struct error *error)
{
    bool stale = sink_is_transactional(input->sink) && now_us - input->asked_us >= ASK_US;
    enum status status = stale ? check_position(input, error) : STATUS_OK;
    gauge_set(&input->queue.metrics->committed, input_progress(input).offset);
    if (!is_suspect(input)) {
        gauge_set(&input->queue.metrics->retried, -1);
    }
    TRY(status);
    if (input->end >= 0 && is_gathering(input)) { /* input_resume applies `on_offset_lost`. */
        return error_set(error, STATUS_ABORT, ERROR_OFFSET_LOST,
                         "topic %s partition %" PRId32 " ends within the open batch",
                         input->position.topic, input->position.partition);
    }
    if (!input->queue.waiting) {
        return STATUS_OK;
    }
    note_arrival(input, now_us);
    return queue_take_held(&input->queue, error);
}

void input_give_back(struct input *input)
{
    input->claimed = input->position.offset;
}

struct partition_metrics *input_metrics(const struct input *input)
{
    return input->queue.metrics;
}

int64_t input_renew_mark(struct input *input, int64_t wall_ms)
{
    int64_t old = input->mark;
    if (old >= 0 && wall_ms - input->mark_ms < input->sink->config->keep_ms) {
        return -1;
    }
    input->mark = input->position.offset;
    input->mark_ms = wall_ms;
    return old > 0 ? old : 0;
}

/* ---- A batch ---- */

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Makes the buffered record what the plugin gets. False: `why` says why its format, its
   timestamp or `fields` fails. */
static inline bool convert(struct input *input, size_t index, bool dated, struct arena *arena,
                           leat_record *record, struct error *why)
{
    const struct sink *sink = input->sink;
    *record = queue_view(&input->queue, index);
    if (sink->codec != NULL && !queue_decode(&input->queue, index, arena, record, why)) {
        /* The rows behind such a header would be misread, so no policy may pass it. */
        if (format_is_reordered_header(sink->formats.value,
                                       queue_view(&input->queue, index).value)) {
            why->status = STATUS_FATAL;
            (void)error_prefix(why, "sink \"%s\": topic %s partition %" PRId32 " offset %" PRId64,
                               sink->config->name, record->topic, record->partition,
                               record->offset);
        }
        return false;
    }
    if (dated) {
        const struct source_reading reading = {clock_wall_ms(sink->options.clock),
                                               has_time_before(input, record->offset),
                                               sink->options.warnings};
        if (source_time(sink->source, reading, record, why) != STATUS_OK) {
            return false;
        }
        if (record->value.data != NULL && record->offset < input->first_timed) {
            input->first_timed = record->offset;
        }
    }
    if (sink->filter != NULL && record->value.data != NULL) {
        if (field_filter_apply(sink->filter, &record->value, why) != STATUS_OK) {
            return false;
        }
        record->value.data = arena_copy(arena, record->value.data, record->value.size);
    }
    return true;
}

static bool is_dated(const struct sink *sink)
{
    return sink->source != NULL && source_time_used(sink->source);
}

/* Whether no batch takes the buffered record. */
static bool is_left_out(const struct input *input, size_t index)
{
    const struct sink *sink = input->sink;
    return queue_is_handled(&input->queue, index) ||
           (sink->codec != NULL &&
            format_is_header_row(sink->formats.value, queue_view(&input->queue, index).value));
}

/* Fills `records` with those of the first `*covered` buffered ones that are to be written, and
   returns their number. It ends before a record that cannot be converted, and lowers
   `*covered` when the decoded records reach the size of a batch. */
static size_t collect(struct input *input, size_t *covered, struct arena *arena,
                      leat_record *records)
{
    const struct sink *sink = input->sink;
    bool dated = is_dated(sink);
    size_t count = 0;
    for (size_t i = 0; i < *covered; i++) {
        if (is_left_out(input, i)) {
            continue;
        }
        if (!convert(input, i, dated, arena, &records[count], &input->failure)) {
            input->failed = i;
            break;
        }
        *covered = arena->total >= (size_t)sink->config->commit.size ? i + 1 : *covered;
        count++;
    }
    return count;
}

/* With at_most_once a batch gets one try, so the connection is tested first. One call finds a
   connection that the server has closed, and the next one connects. Other errors are left to the
   write, which needs no position. */
static enum status probe(const struct input *input, struct error *error)
{
    const struct sink *sink = input->sink;
    if (sink->config->delivery != CONFIG_AT_MOST_ONCE ||
        sink->options.plugin->outlet.position == NULL) {
        return STATUS_OK;
    }
    leat_position unused = input->position;
    for (int tries = 0; tries < 2; tries++) {
        if (outlet_position(sink->outlet, &unused, error) != STATUS_RETRY) {
            return STATUS_OK;
        }
    }
    return STATUS_RETRY;
}

/* W5: writes the batch and moves the position. That is one transaction with exactly_once. Otherwise
   the group's offset is committed before the write (at_most_once) or after it (at_least_once). */
static enum status deliver(struct input *input, leat_batch *batch, struct error *error)
{
    const struct sink *sink = input->sink;
    if (sink_is_transactional(sink)) {
        return outlet_write(sink->outlet, batch, error);
    }
    const leat_position to = batch->to;
    bool has_time = has_time_before(input, to.offset);
    bool ahead = sink->config->delivery == CONFIG_AT_MOST_ONCE;
    if (ahead && to.offset > input->claimed) {
        enum status status =
            positions_commit_one(input->positions, &to, has_time, input->note, error);
        if (status != STATUS_OK) {
            return status == STATUS_RETRY ? STATUS_ABORT : status;
        }
        input->claimed = to.offset;
    }
    batch->from.offset = batch->to.offset = LEAT_NOT_KEPT;
    enum status status = batch->count > 0 ? outlet_write(sink->outlet, batch, error) : STATUS_OK;
    batch->to = to;
    if (ahead && status == STATUS_FATAL && batch->bad >= batch->count) {
        input->position.offset = to.offset; /* Any record may be written, so none is given back. */
    }
    /* The writer commits a partial batch later. */
    bool whole = batch->written == 0 || batch->written >= batch->count;
    if (status != STATUS_OK || ahead || !whole) {
        return status;
    }
    return positions_commit_one(input->positions, &to, has_time, input->note, error);
}

/* Notes that the first `count` records of the batch are written. */
static void note_written(struct input *input, const leat_batch *batch, size_t count,
                         struct write_result *result)
{
    const struct writer_options *options = &input->sink->options;
    int64_t wall_ms = clock_wall_ms(options->clock);
    size_t every = count / LATENCY_SAMPLES + 1;
    for (size_t i = 0; i < count; i += every) {
        recorder_latency(options->recorder, options->outlet->node, batch->records[i].timestamp_ms,
                         wall_ms, (int64_t)smaller(count - i, every));
    }
    sink_count(input->sink, METER_OUT, (int64_t)count);
    recorder_add(options->recorder, COUNTER_BATCHES, 1);
    if (count > 0) {
        gauge_set(&input->queue.metrics->time_ms, batch->records[count - 1].timestamp_ms);
    }
    input->handled_to = 0;
    result->accepted = true;
}

/* A plugin that keeps no position may have written a part of the batch before it failed or ran out
   of time. Moves the position behind that part, and returns how many records it passes. */
static size_t pass_written(struct input *input, const leat_batch *batch,
                           struct write_result *result)
{
    if (sink_is_transactional(input->sink) || batch->written == 0 ||
        batch->written >= batch->count) {
        return 0;
    }
    input->position.offset = batch->records[batch->written].offset;
    size_t passed = queue_count_below(&input->queue, input->position.offset);
    note_written(input, batch, batch->written, result);
    drop(input, passed);
    result->advanced = true;
    return passed;
}

/* A record of the batch has failed with `error`. The records before it are written first, also if
   the error then stops the run. */
static enum status locate_failure(struct input *input, const leat_batch *batch, size_t covered,
                                  struct write_result *result, struct error *error)
{
    const struct error why = *error;
    if (sink_is_transactional(input->sink)) {
        /* A plugin that cannot roll back has moved the position up to the failed record. */
        TRY(check_position(input, error));
        size_t kept = 0;
        while (kept < batch->count && batch->records[kept].offset < input->position.offset) {
            kept++;
        }
        if (kept > 0) {
            note_written(input, batch, kept, result);
        }
    }
    (void)pass_written(input, batch, result);
    bool known = batch->bad < batch->count;
    if (!known && batch->count > 1) {
        input->limit = covered / 2;
        return STATUS_OK;
    }
    int64_t offset = batch->records[known ? batch->bad : 0].offset;
    if (offset >= input->position.offset) { /* Otherwise another writer has dealt with it. */
        input->failed = queue_count_below(&input->queue, offset);
        input->failure = why;
    }
    return STATUS_OK;
}

/* The destination has failed for now, or has not answered. */
static void note_unanswered(struct input *input, const leat_batch *batch, size_t covered, bool late,
                            struct write_result *result)
{
    size_t passed = pass_written(input, batch, result);
    result->retry_after_ms = batch->retry_after_ms;
    if (late && covered > 1) {
        input->limit = passed > 0 ? passed : covered / 2;
    }
    if (input->sink->config->delivery == CONFIG_AT_MOST_ONCE && !batch->unsent) {
        bool one = batch->bad < batch->count; /* The records behind that one were not tried. */
        input->position.offset = one ? batch->records[batch->bad].offset + 1 : batch->to.offset;
        drop(input, queue_count_below(&input->queue, input->position.offset));
        sink_count(input->sink, METER_SKIPPED, one ? 1 : (int64_t)(batch->count - batch->written));
        result->lost = true;
    } else if (sink_is_transactional(input->sink) && batch->count > 0) {
        input->unanswered_first = batch->records[0].offset;
        input->unanswered_to = batch->to.offset;
        input->unanswered_count = (int64_t)batch->count;
    }
}

/* Counts a batch that has failed for now at this position. */
static void count_retry(struct input *input, int64_t now_us)
{
    if (input->retried_from != input->position.offset || input->retried_count == 0) {
        input->retried_from = input->position.offset;
        input->retried_count = 0;
        input->retried_us = now_us;
        gauge_set(&input->queue.metrics->retried, -1);
    }
    input->retried_count++;
    input->last_retry_us = now_us;
}

/* A failure that lasts may be the fault of one record. Smaller batches find it, and `error` then
   names it. It must be the first of its batch by then, or skipping it would skip others too. */
static void note_retry(struct input *input, const leat_batch *batch, size_t covered, int64_t now_us,
                       struct error *error)
{
    count_retry(input, now_us);
    if (!is_suspect(input) || batch->count == 0 || batch->unsent) {
        return;
    }
    if (batch->count > 1 && batch->bad != 0) {
        input->limit = smaller(input->limit, covered / 2);
        return;
    }
    if (now_us - input->retried_us < STUCK_US) {
        return;
    }
    int64_t offset = batch->records[0].offset;
    gauge_set(&input->queue.metrics->retried, offset);
    char skip[96];
    (void)snprintf(skip, sizeof skip, "running once with %.60s",
                   wording_setting("delivery", "at_most_once").text);
    if (sink_is_transactional(input->sink)) {
        (void)snprintf(skip, sizeof skip,
                       "setting next_offset to %" PRId64 " and last_hash to 0 in its position",
                       offset + 1);
    }
    const struct error why = *error;
    (void)error_set(error, STATUS_RETRY, why.code,
                    "%.260s; the writer waits at topic %s partition %" PRId32 " offset %" PRId64
                    "; if that record is the cause, raise %s, or skip it by %s",
                    why.text, input->position.topic, input->position.partition, offset,
                    wording_key("timeout"), skip);
}

/* The limit grows back slowly, or every second batch would time out. */
static void raise_limit(struct input *input)
{
    size_t most = (size_t)input->sink->config->commit.records;
    size_t grown = input->limit < most ? input->limit + input->limit / 8 + 1 : most;
    input->limit = grown < most ? grown : SIZE_MAX;
}

/* Writes a batch that moves the position over the first `covered` buffered records. */
static enum status write_batch(struct input *input, leat_batch *batch, size_t covered,
                               struct write_result *result, struct error *error)
{
    const struct sink *sink = input->sink;
    TRY(probe(input, error));
    const struct broker_record *last = queue_record(&input->queue, covered - 1);
    batch->to.offset = last->offset + 1;
    batch->to.hash = position_hash(last);
    batch->bad = batch->count;
    int64_t began_us = clock_monotonic_us(sink->options.clock);
    enum status status = deliver(input, batch, error);
    result->now_us = clock_monotonic_us(sink->options.clock);
    recorder_add(sink->options.recorder, COUNTER_WRITE_US, result->now_us - began_us);
    if (status == STATUS_BAD_RECORD || (status == STATUS_FATAL && batch->bad < batch->count)) {
        return locate_failure(input, batch, covered, result, error);
    }
    if (status == STATUS_RETRY) {
        bool late = result->now_us - began_us >= sink->config->timeout_ms * 1000;
        note_unanswered(input, batch, covered, late, result);
        note_retry(input, batch, covered, result->now_us, error);
    }
    if (status != STATUS_OK || pass_written(input, batch, result) > 0) {
        return status;
    }
    note_written(input, batch, batch->count, result);
    input->position = batch->to;
    input->asked_us = result->now_us;
    raise_limit(input);
    drop(input, covered);
    result->advanced = true;
    return STATUS_OK;
}

/* W4: applies `on_error` to the failed record. Nothing is left to write before it. */
static enum status handle_failure(struct input *input, int64_t now_us, struct error *error)
{
    const leat_record record = queue_view(&input->queue, input->failed);
    TRY(rejects_handle(input->rejects, &record, &input->failure, now_us, error));
    queue_set_handled(&input->queue, input->failed);
    input->handled_from = input->position.offset;
    input->handled_to = record.offset + 1;
    input->failed = input->limit = SIZE_MAX;
    return STATUS_OK;
}

/* ---- A batch under an intent ---- */

/* One call of input_write. */
struct attempt {
    struct input *input;
    leat_batch batch;
    size_t covered;       /* The buffered records below the batch's end. */
    size_t rejected;      /* by the plugin */
    int64_t rejecting_us; /* spent on `on_error` */
    bool interrupted;     /* That took too long. */
};

/* Applies `on_error` to a buffered record. Many dead letters take long, and the group must be
   polled between them: STATUS_RETRY with `interrupted`. */
static enum status reject(struct attempt *attempt, size_t index, const struct error *why,
                          struct error *error)
{
    struct input *input = attempt->input;
    const struct sink *sink = input->sink;
    if (attempt->rejecting_us >= sink->config->timeout_ms * 1000) {
        attempt->interrupted = true;
        return error_set(error, STATUS_RETRY, ERROR_TIMED_OUT,
                         "sink \"%s\": the failed records of a batch outlast %s",
                         sink->config->name, wording_key("timeout"));
    }
    const leat_record record = queue_view(&input->queue, index);
    int64_t began_us = clock_monotonic_us(sink->options.clock);
    TRY(rejects_handle(input->rejects, &record, why, began_us, error));
    attempt->rejecting_us += clock_monotonic_us(sink->options.clock) - began_us;
    queue_set_handled(&input->queue, index);
    intent_note_rejected(&input->intent, record.offset);
    return STATUS_OK;
}

static enum status reject_for_plugin(void *opaque, size_t index, const char *text,
                                     struct error *error)
{
    struct attempt *attempt = opaque;
    size_t buffered =
        queue_count_below(&attempt->input->queue, attempt->batch.records[index].offset);
    if (queue_is_handled(&attempt->input->queue, buffered)) {
        return STATUS_OK;
    }
    struct error why;
    (void)error_set(&why, STATUS_BAD_RECORD, ERROR_OTHER, "%s", text);
    TRY(reject(attempt, buffered, &why, error));
    attempt->rejected++;
    return STATUS_OK;
}

/* As collect, but a record that fails does not end the batch. Only a new batch can end early: at
   its size, and before a record that stops the run. */
static enum status collect_whole(struct attempt *attempt, struct arena *arena, leat_record *records,
                                 struct error *error)
{
    struct input *input = attempt->input;
    const struct config_sink *config = input->sink->config;
    bool fixed = intent_is_open(&input->intent);
    bool dated = is_dated(input->sink);
    for (size_t i = 0; i < attempt->covered; i++) {
        if (is_left_out(input, i)) {
            continue;
        }
        struct error why;
        if (convert(input, i, dated, arena, &records[attempt->batch.count], &why)) {
            attempt->batch.count++;
            bool full = !fixed && arena->total >= (size_t)config->commit.size;
            attempt->covered = full ? i + 1 : attempt->covered;
            continue;
        }
        bool stops = config->on_error == CONFIG_ON_ERROR_FAIL || why.status == STATUS_FATAL;
        if (stops && !fixed && i > 0) {
            attempt->covered = i;
            break;
        }
        TRY(reject(attempt, i, &why, error));
        intent_forget_progress(&input->intent); /* An earlier try may have had this record. */
    }
    return STATUS_OK;
}

/* W12: moves the position to `end`, which the next commit tells the group. */
static void pass(struct input *input, int64_t end, struct write_result *result)
{
    input->position.offset = end;
    intent_close(&input->intent, end);
    drop(input, queue_count_below(&input->queue, end));
    result->advanced = true;
}

/* The destination has failed for now. The batch stays as it is, so only later ones shrink. */
static void note_open_retry(struct attempt *attempt, bool late, struct write_result *result,
                            struct error *error)
{
    struct input *input = attempt->input;
    if (late && attempt->covered > 1) {
        input->limit = attempt->covered / 2;
    }
    count_retry(input, result->now_us);
    if (!is_suspect(input) || result->now_us - input->retried_us < STUCK_US) {
        return;
    }
    int64_t offset = attempt->batch.records[0].offset;
    gauge_set(&input->queue.metrics->retried, offset);
    const struct error why = *error;
    (void)error_set(error, STATUS_RETRY, why.code,
                    "%.260s; the writer waits at topic %s partition %" PRId32 " offset %" PRId64
                    " with a batch of %zu records; if that takes too long, raise %s",
                    why.text, input->position.topic, input->position.partition, offset,
                    attempt->batch.count, wording_key("timeout"));
}

/* Writes the batch of the open intent. */
static enum status try_batch(struct attempt *attempt, struct write_result *result,
                             struct error *error)
{
    struct input *input = attempt->input;
    const struct sink *sink = input->sink;
    leat_batch *batch = &attempt->batch;
    intent_begin_try(&input->intent, attempt->covered, batch);
    outlet_set_revision(sink->outlet, input->intent.revision);
    int64_t began_us = clock_monotonic_us(sink->options.clock);
    enum status status = outlet_write_intent(
        sink->outlet, batch, (struct outlet_rejecter){reject_for_plugin, attempt}, error);
    result->now_us = clock_monotonic_us(sink->options.clock);
    recorder_add(sink->options.recorder, COUNTER_WRITE_US, result->now_us - began_us);
    result->resumable = intent_end_try(&input->intent, batch);
    result->retry_after_ms = status == STATUS_RETRY ? batch->retry_after_ms : 0;
    if (status == STATUS_OK) {
        note_written(input, batch, batch->count - attempt->rejected, result);
        input->refusing = false;
        raise_limit(input);
        pass(input, input->intent.end, result);
    } else if (status == STATUS_BAD_RECORD) { /* Nothing was written. */
        intent_close(&input->intent, input->position.offset);
        batch->written = 0;
        result->advanced = true;
        return locate_failure(input, batch, attempt->covered, result, error);
    } else if (status == STATUS_RETRY && (result->resumable || attempt->interrupted)) {
        input->retried_count = 0;
        result->accepted = result->resumable;
    } else if (status == STATUS_RETRY) {
        bool late = result->now_us - began_us >= sink->config->timeout_ms * 1000;
        note_open_retry(attempt, late, result, error);
    }
    return status;
}

/* Fixes the collected batch if it is new, and writes it. An empty one needs neither. */
static enum status write_collected(struct attempt *attempt, struct write_result *result,
                                   struct error *error)
{
    struct input *input = attempt->input;
    bool open = intent_is_open(&input->intent);
    int64_t end = open ? input->intent.end : offset_at(input, attempt->covered - 1) + 1;
    if (attempt->batch.count == 0) {
        pass(input, end, result);
        return STATUS_OK;
    }
    if (!open) {
        TRY(intent_open(&input->intent, input->sink, input->positions, input_progress(input), end,
                        error));
    }
    return try_batch(attempt, result, error);
}

/* The destination has refused the first buffered record. The position passes it at once, or a
   successor would find it in the next batch. */
static enum status pass_refused(struct attempt *attempt, struct write_result *result,
                                struct error *error)
{
    struct input *input = attempt->input;
    if (!queue_is_handled(&input->queue, 0)) {
        TRY(reject(attempt, 0, &input->failure, error));
    }
    pass(input, offset_at(input, 0) + 1, result);
    /* After two in a row the next is likely to fail too, and halving would cost more requests. */
    input->limit = input->refusing ? 1 : SIZE_MAX;
    input->refusing = true;
    return STATUS_OK;
}

/* `most` is the number of records that a new batch may cover. */
static enum status write_under_intent(struct input *input, size_t most, struct write_result *result,
                                      struct error *error)
{
    struct attempt attempt = {input, {input->position, input->position}};
    if (intent_is_open(&input->intent)) {
        attempt.covered = queue_count_below(&input->queue, input->intent.end);
    } else if (input->failed == 0) {
        return pass_refused(&attempt, result, error);
    } else {
        attempt.covered =
            smaller(most, queue_count_below(&input->queue, offset_at(input, 0) + INTENT_SPAN));
    }
    leat_record *records = memory_resize(NULL, (attempt.covered + 1) * sizeof *records);
    attempt.batch.records = records;
    struct arena decoded;
    arena_init(&decoded, 0);
    enum status status = collect_whole(&attempt, &decoded, records, error);
    if (status == STATUS_OK) {
        status = write_collected(&attempt, result, error);
    }
    arena_finish(&decoded);
    free(records);
    return attempt.interrupted ? STATUS_OK : status;
}

/* ---- Either kind of batch ---- */

enum status input_write(struct input *input, struct write_result *result, struct error *error)
{
    const struct config_sink *config = input->sink->config;
    ensure((input->queue.count > 0 || intent_is_open(&input->intent)) && input->limit > 0);
    input->cleared = false;
    /* What this batch leaves over does not wait for another interval. */
    input->since_us = result->now_us - config->commit.interval_ms * 1000;
    size_t covered = smaller(smaller(input->queue.count, (size_t)config->commit.records),
                             smaller(input->limit, input->failed));
    if (sink_has_intents(input->sink)) {
        return write_under_intent(input, covered, result, error);
    }
    leat_record *records = memory_resize(NULL, (covered + 1) * sizeof *records);
    struct arena decoded;
    arena_init(&decoded, 0);
    leat_batch batch = {input->position, input->position, records,
                        collect(input, &covered, &decoded, records)};
    covered = smaller(covered, input->failed);
    enum status status = batch.count == 0 && covered == input->failed
                             ? handle_failure(input, result->now_us, error)
                             : write_batch(input, &batch, covered, result, error);
    arena_finish(&decoded);
    free(records);
    return status;
}
