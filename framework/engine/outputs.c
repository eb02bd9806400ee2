/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/outputs.h"

#include "base/log.h"
#include "engine/parts.h"

#include <stdio.h>
#include <string.h>

/* ---- The producer ---- */

enum status outputs_open(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE);
    producer_close(worker->outputs.producer);
    worker->outputs.producer = NULL;
    worker->outputs.ready = false;
    return producer_open(worker->options.broker, worker->transactional_id,
                         &worker->outputs.producer, error);
}

/* Makes every written topic known: else the first transaction would wait for a second. */
static enum status learn_topics(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.producer != NULL);
    struct outputs *outputs = &worker->outputs;
    enum status status = STATUS_OK;
    for (uint32_t t = 0; t < worker->graph->topic_count && status == STATUS_OK; t++) {
        const struct graph_topic *topic = &worker->graph->topics[t];
        if (topic->role != TOPIC_SOURCE && topic->role != TOPIC_OUTSIDE) {
            status = producer_topic(outputs->producer, topic->name, &outputs->numbers[t],
                                    &outputs->partitions[t], error);
        }
    }
    return status;
}

enum status outputs_ready(struct worker *worker, int64_t timeout_ms, struct error *error)
{
    ensure(worker->outputs.producer != NULL && timeout_ms >= 0);
    if (worker->outputs.ready) {
        return STATUS_OK;
    }
    enum status status = producer_ready(worker->outputs.producer, timeout_ms, error);
    if (status == STATUS_OK) {
        status = learn_topics(worker, error);
    }
    worker->outputs.ready = status == STATUS_OK;
    return status;
}

/* ---- Sending ---- */

/* A dead letter that the broker will not take goes without what is wrong with it, if that is known.
   Nothing less can be written, so else the run ends. */
static enum status judge_letter(struct judged *judged, struct error *error)
{
    if (!dead_letter_shrink(&judged->cut, error->code)) {
        error->status = STATUS_FATAL;
        return error_prefix(error, "a dead letter was refused");
    }
    return STATUS_ABORT;
}

/* Remembers which input (or timer) made an output that the broker will not take. */
static enum status judge(struct worker *worker, uint64_t origin, struct error *error)
{
    ensure(origin != ORIGIN_NONE);
    const struct transaction *transaction = &worker->outputs.transaction;
    uint64_t slot = origin >> 48;
    uint64_t offset = origin & (ORIGIN_LETTER - 1);
    struct unit unit;
    if (slot == ORIGIN_TIMER_SLOT) {
        ensure(offset < transaction->timer_count);
        unit = transaction->timers[offset];
    } else {
        ensure(slot < worker->inputs.slot_count && worker->inputs.slots[slot].grant != NULL);
        const struct slot *from = &worker->inputs.slots[slot];
        unit = (struct unit){from->grant, (uint32_t)from->input, (int64_t)offset, {0}};
    }
    struct judged *judged = judged_note(&worker->judged, &unit, &worker->random);
    if ((origin & ORIGIN_LETTER) != 0) {
        return judge_letter(judged, error);
    }
    judged->bad = true;
    judged->error = *error;
    return STATUS_ABORT;
}

/* What to do about a refused record: a changelog must take everything, an output may not. The
   broker refuses whole batches, so its answer is about a unit only when the transaction holds no
   other. */
enum status outputs_refused(struct worker *worker, uint64_t origin, bool exact, struct error *error)
{
    ensure(error->status == STATUS_BAD_RECORD);
    if (origin == ORIGIN_NONE) {
        error->status = STATUS_FATAL;
        return error_prefix(error, "a changelog refused a record (internal topics need "
                                   "max.message.bytes=17825792)");
    }
    enum status status = STATUS_ABORT;
    if (exact || worker->outputs.transaction.units <= 1) {
        status = judge(worker, origin, error);
    } else {
        worker->outputs.unit_limit = worker->outputs.transaction.units / 2;
    }
    error->status = status;
    return status;
}

enum status outputs_send(struct worker *worker, const struct broker_output *output,
                         struct error *error)
{
    struct transaction *transaction = &worker->outputs.transaction;
    if (transaction->sent_us == 0) {
        transaction->sent_us = worker->now.us;
    }
    enum status status = producer_send(worker->outputs.producer, output, error);
    if (status == STATUS_BAD_RECORD) {
        return outputs_refused(worker, output->origin, true, error);
    }
    return status;
}

/* Headers pass from broker to operator (unit.c) and back as they are. */
_Static_assert(sizeof(struct header) == sizeof(leat_header) &&
                   offsetof(struct header, value) == offsetof(leat_header, value) &&
                   offsetof(struct bytes, size) == offsetof(leat_bytes, size),
               "a header is a leat_header");

static enum status send_output(struct worker *worker, const struct task_output *output,
                               uint64_t origin, struct error *error)
{
    const leat_record *record = &output->record;
    const struct broker_output sent = {
        .topic = worker->outputs.numbers[output->topic],
        .partition = output->partition,
        .key = {record->key.data, record->key.size},
        .value = {record->value.data, record->value.size},
        .headers = (const struct header *)(const void *)record->headers,
        .header_count = record->header_count,
        .timestamp_ms = record->timestamp_ms,
        .origin = origin,
    };
    return outputs_send(worker, &sent, error);
}

/* An output that waits for the gap after the last commit. */
struct pending {
    struct task_output output;
    uint64_t origin;
    struct pending *next;
};

enum status outputs_send_pending(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_OPEN);
    struct transaction *transaction = &worker->outputs.transaction;
    for (const struct pending *one = transaction->pending; one != NULL; one = one->next) {
        enum status status = send_output(worker, &one->output, one->origin, error);
        if (status != STATUS_OK) {
            return status;
        }
    }
    transaction->pending = NULL;
    transaction->pending_tail = &transaction->pending;
    return STATUS_OK;
}

/* Kafka delays a record by 20 ms if it comes right after a commit. So outputs wait here for some
   ms, while callbacks run. */
static void keep_output(struct transaction *transaction, const struct task_output *output,
                        uint64_t origin)
{
    ensure(transaction->state == TRANSACTION_OPEN);
    struct pending *kept = arena_take(&transaction->arena, sizeof *kept);
    *kept = (struct pending){*output, origin, NULL};
    kept->output.record = task_copy_record(&transaction->arena, &output->record);
    *transaction->pending_tail = kept;
    transaction->pending_tail = &kept->next;
}

/* The readers of a timed repartition judge by the record time whether a record is late. A record
   without a timestamp gets one from the broker, which is no record time either. */
static void add_time(struct task *task, struct task_output *output)
{
    leat_record *record = &output->record;
    if (record->timestamp_ms == output->time_ms && output->time_ms != NO_TIME) {
        return;
    }
    leat_header *headers = arena_take(&task->arena, (record->header_count + 1) * sizeof *headers);
    uint8_t *time = arena_take(&task->arena, 8);
    put_u64(time, (uint64_t)output->time_ms);
    if (record->header_count > 0) {
        memcpy(headers, record->headers, record->header_count * sizeof *headers);
    }
    headers[record->header_count++] = (leat_header){TIME_HEADER, {time, 8}};
    record->headers = headers;
}

enum status outputs_take(struct worker *worker, struct grant *grant, uint64_t origin,
                         struct error *error)
{
    struct task *task = grant->task;
    struct transaction *transaction = &worker->outputs.transaction;
    ensure(transaction->state == TRANSACTION_OPEN && grant->touched);
    bool wait = worker->now.us < transaction->gap_until_us;
    if (!wait && transaction->pending != NULL) {
        enum status status = outputs_send_pending(worker, error);
        if (status != STATUS_OK) {
            return status;
        }
    }
    ensure(task->changes.arena.total >= grant->changes_counted);
    transaction->size += (int64_t)(task->changes.arena.total - grant->changes_counted);
    grant->changes_counted = task->changes.arena.total;
    for (struct task_output *output = task->outputs; output != NULL; output = output->next) {
        if (worker->graph->topics[output->topic].timed) {
            add_time(task, output);
        }
        transaction->size += (int64_t)(output->record.key.size + output->record.value.size);
        if (wait) {
            keep_output(transaction, output, origin);
            continue;
        }
        enum status status = send_output(worker, output, origin, error);
        if (status != STATUS_OK) {
            return status;
        }
    }
    task_end_unit(task);
    return STATUS_OK;
}

uint64_t outputs_timer_origin(struct worker *worker, struct grant *grant)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_OPEN && grant->touched);
    struct transaction *transaction = &worker->outputs.transaction;
    if (transaction->timer_count == transaction->timer_capacity) {
        transaction->timer_capacity =
            transaction->timer_capacity == 0 ? 16 : transaction->timer_capacity * 2;
        transaction->timers = memory_resize(transaction->timers, transaction->timer_capacity *
                                                                     sizeof *transaction->timers);
    }
    struct bytes key = grant->task->timer;
    key.data = key.data == NULL ? NULL : arena_copy(&transaction->arena, key.data, key.size);
    transaction->timers[transaction->timer_count] = (struct unit){grant, UINT32_MAX, 0, key};
    return ORIGIN_TIMER_SLOT << 48 | transaction->timer_count++;
}
