/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queue: the records of one partition that a writer has read and not yet passed, in their order. A
 * record enters once its schemas are known, and is decoded only when a batch is made of it.
 */
#ifndef LEAT_OUTLET_QUEUE_H
#define LEAT_OUTLET_QUEUE_H

#include "outlet/sink.h"
#include "registry/registry.h"

struct queued {
    struct broker_record record;
    bool handled; /* The record has failed, and `on_error` lets the position pass it. */
    struct writer_schemas schemas;
};

/** The owner sets the first two fields, and leaves the rest zero. Then only queue.c writes it. */
struct queue {
    const struct sink *sink;
    struct partition_metrics *metrics; /* It names the partition. */
    struct queued *items;              /* from `first` on */
    size_t first, count, capacity;
    size_t size;  /* of their keys and values */
    bool waiting; /* The partition is paused behind `held`, whose schema is not known yet. */
    struct queued held;
};

void queue_finish(struct queue *queue);

static inline const struct broker_record *queue_record(const struct queue *queue, size_t index)
{
    return &queue->items[queue->first + index].record;
}

static inline bool queue_is_handled(const struct queue *queue, size_t index)
{
    return queue->items[queue->first + index].handled;
}

/** The record as it was read. It lives until it is dropped. */
static inline leat_record queue_view(const struct queue *queue, size_t index)
{
    return record_view(queue_record(queue, index), queue->metrics->topic,
                       queue->metrics->partition);
}

/** The number of records below the offset. */
size_t queue_count_below(const struct queue *queue, int64_t offset);

/** Appends the record, or holds it and pauses the partition. The queue releases it in time. */
enum status queue_add(struct queue *queue, const struct broker_record *record, bool handled,
                      struct error *error);
/** Appends the held record and resumes the partition, if the registry has answered by now. */
enum status queue_take_held(struct queue *queue, struct error *error);
void queue_set_handled(struct queue *queue, size_t index);
/** Releases the first `count` records. */
void queue_drop(struct queue *queue, size_t count);
/** Releases all records, the held one too. */
void queue_clear(struct queue *queue);

/** Decodes a view of that record by the source's formats, into the arena. False: `why` says why. */
bool queue_decode(const struct queue *queue, size_t index, struct arena *arena, leat_record *record,
                  struct error *why);

#endif
