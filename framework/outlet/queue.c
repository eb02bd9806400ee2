/* SPDX-License-Identifier: Apache-2.0 */
#include "outlet/queue.h"

#include "base/arena.h"
#include "base/bytes.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

void queue_finish(struct queue *queue)
{
    queue_clear(queue);
    free(queue->items);
}

size_t queue_count_below(const struct queue *queue, int64_t offset)
{
    size_t low = 0;
    for (size_t high = queue->count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (queue_record(queue, middle)->offset < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* ---- Adding ---- */

static inline void append(struct queue *queue, const struct queued *item)
{
    if (queue->first + queue->count == queue->capacity) {
        if (queue->first <= queue->count) { /* Too little is free at the front. */
            queue->capacity = queue->capacity == 0 ? 256 : 2 * queue->capacity;
            queue->items = memory_resize(queue->items, queue->capacity * sizeof *queue->items);
        }
        memmove(queue->items, queue->items + queue->first, queue->count * sizeof *queue->items);
        queue->first = 0;
    }
    queue->items[queue->first + queue->count++] = *item;
    queue->size += item->record.key.size + item->record.value.size;
}

static enum status ask_registry(const struct queue *queue, struct queued *item, struct error *error)
{
    const leat_record record =
        record_view(&item->record, queue->metrics->topic, queue->metrics->partition);
    return registry_schemas(queue->sink->registry, queue->sink->formats, record.topic, &record,
                            &item->schemas, error);
}

enum status queue_add(struct queue *queue, const struct broker_record *record, bool handled,
                      struct error *error)
{
    ensure(!queue->waiting); /* A paused partition delivers nothing. */
    struct queued item = {*record, handled};
    if (queue->sink->registry == NULL || ask_registry(queue, &item, error) == STATUS_OK) {
        append(queue, &item);
        return STATUS_OK;
    }
    queue->held = item;
    queue->waiting = true;
    return consumer_pause(queue->sink->consumer, record->slot, true, error);
}

static void end_wait(struct queue *queue)
{
    queue->waiting = false;
    partition_set_wait(queue->metrics, NULL);
}

enum status queue_take_held(struct queue *queue, struct error *error)
{
    enum status status = ask_registry(queue, &queue->held, error);
    if (status == STATUS_RETRY) {
        partition_set_wait(queue->metrics, error->text);
        return STATUS_OK;
    }
    if (status != STATUS_OK) {
        return error_prefix(error, "sink \"%s\": topic %s partition %" PRId32 " offset %" PRId64,
                            queue->sink->config->name, queue->metrics->topic,
                            queue->metrics->partition, queue->held.record.offset);
    }
    append(queue, &queue->held);
    end_wait(queue);
    return consumer_pause(queue->sink->consumer, queue->held.record.slot, false, error);
}

/* ---- Passing ---- */

void queue_set_handled(struct queue *queue, size_t index)
{
    queue->items[queue->first + index].handled = true;
}

void queue_drop(struct queue *queue, size_t count)
{
    ensure(count <= queue->count);
    for (size_t i = 0; i < count; i++) {
        struct broker_record *record = &queue->items[queue->first + i].record;
        queue->size -= record->key.size + record->value.size;
        consumer_release(queue->sink->consumer, record);
    }
    queue->first += count;
    queue->count -= count;
}

void queue_clear(struct queue *queue)
{
    if (queue->waiting) {
        consumer_release(queue->sink->consumer, &queue->held.record);
        end_wait(queue);
    }
    queue_drop(queue, queue->count);
}

/* ---- Decoding ---- */

/* The codec keeps only its last record, so the result is copied. */
bool queue_decode(const struct queue *queue, size_t index, struct arena *arena, leat_record *record,
                  struct error *why)
{
    const struct sink *sink = queue->sink;
    if (codec_decode(sink->codec, sink->formats, queue->items[queue->first + index].schemas, record,
                     why) != STATUS_OK) {
        return false;
    }
    record->key = arena_copy_bytes(arena, record->key);
    record->value = arena_copy_bytes(arena, record->value);
    leat_header *headers = arena_take(arena, record->header_count * sizeof *headers);
    for (uint32_t i = 0; i < record->header_count; i++) {
        headers[i] = (leat_header){record->headers[i].name,
                                   arena_copy_bytes(arena, record->headers[i].value)};
    }
    record->headers = headers;
    return true;
}
