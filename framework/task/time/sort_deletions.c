/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/sort_deletions.h"

#include "base/bounds.h"
#include "base/try.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct deletion_queue {
    char *name;
    struct sort_queue *items;
    struct sort_key late_row; /* Up to this key, items do not wait for their time. */
    struct deletion_queue *next;
};

static void remove_queue(struct deletion_queue **link)
{
    struct deletion_queue *queue = *link;
    *link = queue->next;
    sort_queue_destroy(queue->items);
    free(queue->name);
    free(queue);
}

void sort_deletions_finish(struct sort_deletions *deletions)
{
    while (deletions->queues != NULL) {
        remove_queue(&deletions->queues);
    }
}

int64_t sort_deletions_count(const struct sort_deletions *deletions)
{
    int64_t count = 0;
    for (struct deletion_queue *queue = deletions->queues; queue != NULL; queue = queue->next) {
        count += sort_queue_count(queue->items);
    }
    return count;
}

/* ---- A record comes ---- */

static struct sort_queue *open_queue(struct sort_deletions *deletions, const char *name)
{
    struct deletion_queue *queue = deletions->queues;
    while (queue != NULL && strcmp(queue->name, name) != 0) {
        queue = queue->next;
    }
    if (queue == NULL) {
        const struct deletion_queue fresh = {
            memory_text(name), sort_queue_create(name), {.time_ms = -1}, deletions->queues};
        queue = deletions->queues = memory_copy(&fresh, sizeof fresh);
    }
    return queue->items;
}

static bool precedes(const struct deletion_queue *queue, struct sort_key_view key)
{
    return sort_queue_count(queue->items) > 0 && key.time_ms >= 0 &&
           sort_key_same_source(sort_queue_first_key(queue->items), key) &&
           sort_key_compare(sort_queue_first_key(queue->items), key) <= 0;
}

static struct deletion_queue *find_preceding(const struct sort_deletions *deletions,
                                             const struct sort_key *key)
{
    struct deletion_queue *queue = deletions->queues;
    while (queue != NULL && !precedes(queue, sort_key_view(key))) {
        queue = queue->next;
    }
    return queue;
}

bool sort_deletions_precede(const struct sort_deletions *deletions, const struct sort_key *key)
{
    return find_preceding(deletions, key) != NULL;
}

struct sort_queue *sort_deletions_queue(struct sort_deletions *deletions, const char *sorter,
                                        const struct sort_key *key)
{
    ensure(key->time_ms >= 0);
    const struct deletion_queue *known = find_preceding(deletions, key);
    struct sort_source source;
    if (known != NULL || !sort_key_source(key, &source)) {
        return known == NULL ? NULL : known->items;
    }
    AUTO_FREE char *name = memory_format("%s" DELETIONS_INFIX "%" PRIu32 "/%" PRId32, sorter,
                                         source.topic, source.partition);
    struct sort_queue *items = open_queue(deletions, name);
    return sort_queue_has_passed(items, key) ? NULL : items;
}

void sort_deletions_hurry(struct sort_deletions *deletions, const struct sort_key *row)
{
    struct deletion_queue *queue = find_preceding(deletions, row);
    ensure(queue != NULL);
    queue->late_row = *row;
}

/* ---- A record is released ---- */

/* Returns whether a row follows the queue's first item in its partition. An earlier row can have
   a later sort key too, if a node has dated it later. */
static bool is_next_row(const struct deletion_queue *queue, struct sort_key_view row)
{
    return precedes(queue, row) &&
           !sort_key_has_lower_offset(row, sort_queue_first_key(queue->items));
}

/* Returns the key by which the first item of a queue is released, given the first row or NULL. */
static struct sort_key_view release_key(const struct deletion_queue *queue,
                                        const struct sort_key_view *row)
{
    struct sort_key_view key = sort_queue_first_key(queue->items);
    if (precedes(queue, sort_key_view(&queue->late_row))) {
        return key;
    }
    key = sort_key_postpone(key, sort_queue_first_record_time(queue->items));
    return row != NULL && is_next_row(queue, *row) && sort_key_compare(*row, key) < 0 ? *row : key;
}

struct sort_next sort_deletions_next(const struct sort_deletions *deletions,
                                     struct sort_queue *rows)
{
    bool has_row = sort_queue_count(rows) > 0;
    const struct sort_key_view row =
        has_row ? sort_queue_first_key(rows) : (struct sort_key_view){INT64_MAX};
    struct sort_key_view least = row;
    struct sort_queue *first = rows;
    for (struct deletion_queue *queue = deletions->queues; queue != NULL; queue = queue->next) {
        if (sort_queue_count(queue->items) == 0) {
            continue;
        }
        const struct sort_key_view key = release_key(queue, has_row ? &row : NULL);
        ensure(key.time_ms >= sort_queue_first_time(queue->items));
        if (sort_key_compare(key, least) <= 0) {
            least = key;
            first = queue->items;
        }
    }
    return (struct sort_next){first, least.time_ms};
}

/* ---- The store ---- */

bool sort_deletions_load(struct sort_deletions *deletions, struct bytes key, struct bytes value)
{
    return sort_queue_load(open_queue(deletions, key.data), key, value);
}

enum status sort_deletions_save(struct sort_deletions *deletions, struct sort_writer writer,
                                struct error *error)
{
    for (struct deletion_queue **link = &deletions->queues; *link != NULL;) {
        struct deletion_queue *queue = *link;
        TRY(sort_queue_save(queue->items, writer, error));
        if (sort_queue_count(queue->items) > 0) {
            link = &queue->next;
            continue;
        }
        const struct bytes counters = {queue->name, strlen(queue->name) + 1};
        TRY(writer.write(writer.opaque, counters, (struct bytes){0}, error));
        remove_queue(link);
    }
    return STATUS_OK;
}
