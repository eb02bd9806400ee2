/* SPDX-License-Identifier: Apache-2.0 */
/* Batch: the records of a partition that are held, and what becomes of a batch of them. See
 * outlet/parts.h. */
#include "base/bytes.h"
#include "base/log.h"
#include "outlet/parts.h"
#include "topology/source_time.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(sizeof(struct header) == sizeof(leat_header) &&
                   offsetof(struct header, value) == offsetof(leat_header, value),
               "headers pass through");

void input_keep(struct writer *writer, struct input *input, const struct broker_record *record)
{
    if (input->first + input->count == input->capacity) {
        if (input->first > input->count) { /* most of it is free at the front */
            memmove(input->held, input_held(input, 0), input->count * sizeof *input->held);
        } else {
            size_t capacity = input->capacity == 0 ? 256 : 2 * input->capacity;
            struct held *held = memory_allocate(capacity * sizeof *held);
            if (input->count > 0) {
                memcpy(held, input_held(input, 0), input->count * sizeof *held);
            }
            free(input->held);
            input->held = held;
            input->capacity = capacity;
        }
        input->first = 0;
    }
    input->since_us = input->count == 0 ? writer->now_us : input->since_us;
    *input_held(input, input->count++) =
        (struct held){.record = *record, .left_out = record->offset < input->handled.to};
    size_t size = record->key.size + record->value.size;
    input->size += size;
    writer->held_size += size;
}

void input_resume(struct writer *writer, struct input *input)
{
    int64_t offset = input->position.offset;
    int64_t written = offset - input->unanswered.first;
    if (offset >= input->unanswered.to || written > input->unanswered.count) {
        written = input->unanswered.count;
    }
    recorder_count(writer->options.recorder, writer->options.outlet->node, METER_OUT,
                   written > 0 ? written : 0);
    input->unanswered.count = 0;
    if (offset != input->handled.from) {
        input->handled.to = 0;
    }
}

void input_drop(struct writer *writer, struct input *input, size_t count)
{
    ensure(count <= input->count);
    for (size_t i = 0; i < count; i++) {
        struct broker_record *record = &input_held(input, i)->record;
        size_t size = record->key.size + record->value.size;
        input->size -= size;
        writer->held_size -= size;
        consumer_release(writer->consumer, record);
    }
    input->first += count;
    input->count -= count;
    bool ahead = input->before != SIZE_MAX && input->before >= count;
    input->before = ahead ? input->before - count : SIZE_MAX;
}

/* ---- Bad records ---- */

/* The rule of the sink decides about the held record `index`; nothing good is held before it. */
static enum status refuse(struct writer *writer, struct input *input, size_t index,
                          const struct error *why, struct error *error)
{
    struct held *held = input_held(input, index);
    const struct config_sink *sink = writer->sink;
    ensure(!held->left_out && index < input->count);
    if (why->status == STATUS_FATAL) {
        *error = *why;
        return STATUS_FATAL;
    }
    if (sink->on_error == CONFIG_ON_ERROR_FAIL) {
        return error_set(error, STATUS_FATAL, ERROR_OTHER,
                         "sink \"%s\": topic %s partition %" PRId32 " offset %" PRId64
                         ": %s (\"on_error\" of the sink can leave such records out)",
                         sink->name, input->topic, input->partition, held->record.offset,
                         why->text);
    }
    bool letter = sink->on_error == CONFIG_ON_ERROR_DEAD_LETTER;
    if (letter) { /* the position passes it only when the broker has the letter */
        enum status status = letter_send(writer, input, &held->record, why, error);
        if (status != STATUS_OK) {
            return status;
        }
    }
    struct recorder *recorder = writer->options.recorder;
    uint32_t node = writer->options.outlet->node;
    char text[sizeof why->text];
    (void)snprintf(text, sizeof text, "%s-%" PRId32 " offset %" PRId64 ": %s", input->topic,
                   input->partition, held->record.offset, why->text);
    recorder_count(recorder, node, letter ? METER_LETTERS : METER_SKIPPED, 1);
    recorder_error(recorder, letter ? RECENT_DEAD_LETTER : RECENT_SKIPPED, node,
                   clock_wall_ms(writer->options.clock), text);
    log_warn("outlet", "%s topic %s partition %" PRId32 " offset %" PRId64 ": %s sink=%s",
             letter ? "dead letter for" : "skipped", input->topic, input->partition,
             held->record.offset, why->text, sink->name);
    held->left_out = true;
    input->handled.from = input->position.offset;
    input->handled.to = held->record.offset + 1;
    input->before = input->limit = SIZE_MAX;
    return STATUS_OK;
}

/* ---- A batch ---- */

static bool date(const struct writer *writer, struct input *input, leat_record *record)
{
    struct source_reading reading = {clock_wall_ms(writer->options.clock), input->has_time,
                                     writer->options.warnings};
    if (source_time(writer->source, reading, record, &input->bad) != STATUS_OK) {
        return false;
    }
    input->has_time = input->has_time || record->value.data != NULL;
    return true;
}

/* Takes the good ones of the first `count` held records; returns how many of all it covers, fewer
   if a date is bad. */
static size_t collect(struct writer *writer, struct input *input, size_t count, leat_batch *batch)
{
    if (writer->record_capacity < count) {
        writer->record_capacity = 2 * count;
        free(writer->records);
        free(writer->taken);
        writer->records = memory_allocate(writer->record_capacity * sizeof *writer->records);
        writer->taken = memory_allocate(writer->record_capacity * sizeof(struct held *));
    }
    bool dated = writer->source != NULL && source_time_used(writer->source);
    for (size_t i = 0; i < count; i++) {
        struct held *held = input_held(input, i);
        const struct broker_record *from = &held->record;
        leat_record *record = &writer->records[batch->count];
        if (held->left_out) {
            continue;
        }
        *record = (leat_record){.key = {from->key.data, from->key.size},
                                .value = {from->value.data, from->value.size},
                                .headers = (const leat_header *)from->headers,
                                .header_count = from->header_count,
                                .timestamp_ms = from->timestamp_ms,
                                .topic = input->topic,
                                .partition = input->partition,
                                .offset = from->offset};
        if (dated && !date(writer, input, record)) {
            input->before = i;
            return i;
        }
        writer->taken[batch->count++] = held;
    }
    return count;
}

enum { DELAYS = 64 }; /* of so many records of a batch at most */
enum { LONGEST_PAUSE_MS = 24 * 3600 * 1000 };

/* The first `count` records of the batch are written. */
static void tell_written(struct writer *writer, struct input *input, const leat_batch *batch,
                         size_t count)
{
    struct recorder *recorder = writer->options.recorder;
    uint32_t node = writer->options.outlet->node;
    if (recorder_state(recorder) == THREAD_STALLED) {
        writer_recovered(writer);
    }
    input->handled.to = 0;
    int64_t wall_ms = clock_wall_ms(writer->options.clock);
    size_t every = count / DELAYS + 1;
    for (size_t i = 0; i < count; i += every) {
        recorder_latency(recorder, node, batch->records[i].timestamp_ms, wall_ms,
                         (int64_t)(count - i < every ? count - i : every));
    }
    recorder_count(recorder, node, METER_OUT, (int64_t)count);
    recorder_add(recorder, COUNTER_BATCHES, 1);
    if (count > 0) {
        atomic_store_explicit(&input->place->time_ms, batch->records[count - 1].timestamp_ms,
                              memory_order_relaxed);
    }
}

/* Where no position is kept an outlet may have written some before it failed or time ran out. Lets
   go of them; returns how many, 0 if all. */
static size_t pass_written(struct writer *writer, struct input *input, const leat_batch *batch)
{
    if (writer->sink->delivery == CONFIG_EXACTLY_ONCE || batch->written == 0 ||
        batch->written >= batch->count) {
        return 0;
    }
    size_t written = (size_t)(writer->taken[batch->written] - input_held(input, 0));
    input->position.offset = batch->records[batch->written].offset;
    tell_written(writer, input, batch, batch->written);
    input_drop(writer, input, written);
    writer->uncommitted = true;
    return written;
}

/* The outlet has refused the batch for a record in it. The records before that one are written
   first, also if the error then stops the run. */
static enum status sort_out(struct writer *writer, struct input *input, const leat_batch *batch,
                            size_t covered, const struct error *why, struct error *error)
{
    ensure(batch->count > 0);
    bool known = batch->bad < batch->count;
    int64_t offset = batch->records[known ? batch->bad : 0].offset;
    enum status status = writer->sink->delivery == CONFIG_EXACTLY_ONCE
                             ? positions_check(writer, input, error)
                             : STATUS_OK;
    (void)pass_written(writer, input, batch);
    if (status != STATUS_OK) {
        return status;
    }
    size_t kept = 0; /* by an outlet that cannot undo, and has moved the position over them */
    while (writer->sink->delivery == CONFIG_EXACTLY_ONCE && kept < batch->count &&
           batch->records[kept].offset < input->position.offset) {
        kept++;
    }
    if (kept > 0) {
        tell_written(writer, input, batch, kept);
    }
    if (!known && batch->count > 1) {
        input->limit = covered / 2;
        return STATUS_OK;
    }
    size_t index = 0;
    while (index < input->count && input_held(input, index)->record.offset != offset) {
        index++;
    }
    if (index < input->count) { /* else another writer has dealt with it */
        input->before = index;
        input->bad = *why;
    }
    return STATUS_OK;
}

/* The outlet has failed for now, or time ran out. */
static enum status unanswered(struct writer *writer, struct input *input, const leat_batch *batch,
                              size_t covered, bool late, struct error *error)
{
    size_t written = pass_written(writer, input, batch);
    bool paused = batch->retry_after_ms > 0;
    if (paused) {
        writer->paused_us = writer->now_us + 1000 * (batch->retry_after_ms < LONGEST_PAUSE_MS
                                                         ? batch->retry_after_ms
                                                         : LONGEST_PAUSE_MS);
    }
    if (late && covered > 1) {
        input->limit = written > 0 ? written : covered / 2;
    }
    if (writer->sink->delivery == CONFIG_AT_MOST_ONCE) { /* there is no second try */
        bool one = batch->bad < batch->count;            /* the others were not begun */
        size_t lost = one ? (size_t)(writer->taken[batch->bad] - input_held(input, 0)) + 1
                          : covered - written;
        input->position.offset = input_held(input, lost - 1)->record.offset + 1;
        input_drop(writer, input, lost);
        recorder_count(writer->options.recorder, writer->options.outlet->node, METER_SKIPPED,
                       one ? 1 : (int64_t)(batch->count - batch->written));
        writer_stopped(writer, RECENT_SKIPPED, error);
        return paused ? STATUS_RETRY : STATUS_OK;
    }
    if (writer->sink->delivery == CONFIG_EXACTLY_ONCE && batch->count > 0) {
        input->unanswered.first = batch->records[0].offset;
        input->unanswered.to = batch->to.offset;
        input->unanswered.count = (int64_t)batch->count;
    }
    if (written == 0) {
        return STATUS_RETRY;
    }
    /* The group must know, since the rest may be read again. */
    struct error why = *error;
    enum status status = positions_publish(writer, error);
    if (status != STATUS_OK) {
        return status;
    }
    *error = why;
    if (paused) {
        return STATUS_RETRY;
    }
    /* The destination has just accepted records, so one more try follows without a pause. */
    struct recorder *recorder = writer->options.recorder;
    uint32_t node = writer->options.outlet->node;
    recorder_count(recorder, node, METER_RETRIES, 1);
    recorder_error(recorder, RECENT_RETRIED, node, clock_wall_ms(writer->options.clock), why.text);
    log_debug("outlet", "%s", why.text);
    return STATUS_OK;
}

static bool any_good(const struct input *input, size_t count)
{
    size_t i = 0;
    while (i < count && input_held(input, i)->left_out) {
        i++;
    }
    return i < count;
}

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* After time ran out, slowly back to what "commit" allows: else it runs out all the time. */
static size_t grown(const struct writer *writer, size_t limit)
{
    size_t most = (size_t)writer->sink->commit.records;
    return limit < most && limit + limit / 8 + 1 < most ? limit + limit / 8 + 1 : SIZE_MAX;
}

enum status input_write(struct writer *writer, struct input *input, struct error *error)
{
    ensure(writer->reading && input->count > 0 && input->limit > 0);
    /* What this batch leaves over does not wait for another interval. */
    input->since_us = writer->now_us - writer->sink->commit.interval_ms * 1000;
    leat_batch batch = {.from = input->position, .to = input->position};
    size_t covered = smaller(input->count, (size_t)writer->sink->commit.records);
    covered = smaller(smaller(covered, input->limit), input->before);
    covered = collect(writer, input, covered, &batch);
    if (input->before != SIZE_MAX && !any_good(input, input->before)) {
        return refuse(writer, input, input->before, &input->bad, error);
    }
    ensure(covered > 0);
    const struct broker_record *last = &input_held(input, covered - 1)->record;
    batch.to.offset = last->offset + 1;
    batch.to.hash = position_hash(last);
    batch.records = writer->records;
    enum status status = positions_probe(writer, input, error);
    if (status != STATUS_OK) {
        return status;
    }
    struct error why;
    int64_t began_us = clock_monotonic_us(writer->options.clock);
    batch.bad = batch.count;
    status = positions_move(writer, input, &batch, &why);
    writer->now_us = clock_monotonic_us(writer->options.clock);
    recorder_add(writer->options.recorder, COUNTER_WRITE_US, writer->now_us - began_us);
    if (status == STATUS_BAD_RECORD || (status == STATUS_FATAL && batch.bad < batch.count)) {
        return sort_out(writer, input, &batch, covered, &why, error);
    }
    if (status != STATUS_OK) {
        *error = why;
        bool late = writer->now_us - began_us >= writer->sink->timeout_ms * 1000;
        return status == STATUS_RETRY ? unanswered(writer, input, &batch, covered, late, error)
                                      : status;
    }
    if (pass_written(writer, input, &batch) > 0) {
        return STATUS_OK; /* there was no time for the others */
    }
    tell_written(writer, input, &batch, batch.count);
    input->position = batch.to;
    input->asked_us = writer->now_us;
    input->limit = grown(writer, input->limit);
    writer->uncommitted = true;
    input_drop(writer, input, covered);
    return STATUS_OK;
}
