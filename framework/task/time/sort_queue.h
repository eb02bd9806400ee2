/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A durable priority queue of the records that wait for one node, in order of sort key (a time and
 * tie-breakers: sort_key.h) and then of arrival. To *release* a record is to take it out.
 * sorting.c decides when. A record's *sort time* is the time in its sort key. Its *record time* is
 * the event time that its source had reached, which it carries from node to node.
 *
 *   item   one record, with all that is needed to process it later
 *   run    items in order. The queue is a heap of runs, and merges them as it releases.
 *   block  a run of about 64 KiB that is one value in the store. It holds items that a transaction
 *          has received and not released, and is never changed. One entry per record would cost
 *          more than most operators do.
 *
 * Invariants
 *  - After sort_queue_save the store alone gives the same queue.
 *  - No item is added that comes before the last released one. So a block's items up to that one
 *    are released, and all later ones wait.
 *  - Until a block is first read, only the fields that order its first item are in memory.
 *
 * docs/internals/stored-formats.md has the layouts.
 */
#ifndef LEAT_TASK_SORT_QUEUE_H
#define LEAT_TASK_SORT_QUEUE_H

#include "leat/operator.h"
#include "state/store.h"
#include "task/time/sort_key.h"

struct sort_item {
    struct sort_key key;
    uint16_t input;       /* This is the task's input for `record.topic`. It is not stored. */
    uint64_t arrival;     /* The queue numbers its items in the order they are added. */
    int64_t time_ms;      /* This is the record time. */
    int64_t moved_ms;     /* It has arrived with a sort time that is later by so much. */
    bool counts;          /* If false, the record moves no watermark, as with a deletion. */
    uint8_t deletion;     /* This is that of the record time. */
    uint32_t topic_hash;  /* It stands for `record.topic`, which is not stored. */
    uint32_t pack_number; /* This tells apart records packed into one Kafka record. */
    leat_record record;   /* Its partition is that of the task, and is not stored either. */
};

struct sort_queue;

/** Creates an empty queue. `name` is the prefix of the queue's keys in the store. */
struct sort_queue *sort_queue_create(const char *name);
void sort_queue_destroy(struct sort_queue *queue);

/** Encodes an item in the arena. The result is null if the item is too large for the store. */
struct bytes sort_item_encode(const struct sort_item *item, struct arena *arena);
/** Fills `item` with pointers into `encoded`. Returns false if the item is damaged. */
bool sort_item_decode(struct bytes encoded, struct arena *arena, struct sort_item *item);
/** Returns the size of the item that `items` begins with, or 0 if that is damaged. */
size_t sort_item_size(struct bytes items);
/** These read and change the hash of the topic in an encoded item that is not damaged. */
uint32_t sort_item_topic(const uint8_t *item);
void sort_item_set_topic(uint8_t *item, uint32_t topic_hash);
/** Returns whether an item with this key would come before the last released one. */
bool sort_queue_has_passed(const struct sort_queue *queue, const struct sort_key *key);
/** Adds a copy of an encoded item. sort_queue_has_passed must be false for the item's key. */
void sort_queue_add(struct sort_queue *queue, struct bytes encoded);

int64_t sort_queue_count(const struct sort_queue *queue);
/** Returns how many items were ever added. */
uint64_t sort_queue_arrivals(const struct sort_queue *queue);
/** Returns the sort time of the first item, or INT64_MAX. */
int64_t sort_queue_first_time(const struct sort_queue *queue);
/** These return fields of the first item, which must exist. */
struct sort_key_view sort_queue_first_key(const struct sort_queue *queue);
int64_t sort_queue_first_record_time(const struct sort_queue *queue);
uint64_t sort_queue_first_arrival(const struct sort_queue *queue);
/** Returns the largest sort time that was ever added, or -1. */
int64_t sort_queue_newest_time(const struct sort_queue *queue);
/** Sets `*key` to the key of the last released item. Its time is -1 if there is no such item. */
void sort_queue_last_key(const struct sort_queue *queue, struct sort_key *key);

/** Reads the first item without removing it. The item's bytes are valid until the queue changes,
 *  and its array of headers is in `arena`. */
enum status sort_queue_peek(struct sort_queue *queue, struct store_table *table,
                            struct arena *arena, struct sort_item *item, struct error *error);
struct sort_peek {
    size_t most;
    int64_t until_ms;        /* Items with a later sort time are not read. */
    struct sort_item *items; /* The result, in the arena. */
    size_t count;
};
/** Reads up to `peek->most` items in order, as sort_queue_peek reads one. */
enum status sort_queue_peek_many(struct sort_queue *queue, struct store_table *table,
                                 struct arena *arena, struct sort_peek *peek, struct error *error);
/** Releases the item that sort_queue_peek has read. Returns its encoded size. */
size_t sort_queue_pop(struct sort_queue *queue);

/** Loads one of the queue's entries from the store. Call it for each entry, in order of their keys.
 *  Returns false if the entry is damaged. */
bool sort_queue_load(struct sort_queue *queue, struct bytes key, struct bytes value);
/** Holds the callback that writes an entry to the store. A null value deletes the entry. */
struct sort_writer {
    enum status (*write)(void *opaque, struct bytes key, struct bytes value, struct error *error);
    void *opaque;
};
/** Writes what has changed since the last call. After a failure the queue must be loaded again. */
enum status sort_queue_save(struct sort_queue *queue, struct sort_writer writer,
                            struct error *error);

/* ---- For a split of the stored entries (task/split/waiting.h) ---- */

/** Returns whether an encoded item of a stored block no longer waits. */
bool sort_queue_has_released(const struct sort_queue *queue, const uint8_t *item);
/** Appends the key under which the queue `name` stores a block. */
void sort_block_key(const char *name, const uint8_t *block, struct buffer *key);
/** Writes the queue's entry of counters, with `count` as the number of items that wait. */
enum status sort_queue_write_counters(const struct sort_queue *queue, int64_t count,
                                      struct sort_writer writer, struct error *error);

#endif
