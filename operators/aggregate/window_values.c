/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *list* is a head, the record key, and the values of one column in the form of values.h. The
 * lists of a window lie in the order in which they are needed, so they have no index.
 */
#include "window_values.h"

#include "base/try.h"
#include "record/bytes.h"

#include <stdlib.h>

/* Neither a list, nor all lists of a window together, get much larger than the limit. */
enum { SIZE_LIMIT = 4 << 20, USUAL_VALUE_SIZE = sizeof(struct merged_value) + 16 };

struct head {
    uint32_t key_size, column;
    size_t values_size;
};

static void release(struct value_bytes *bytes)
{
    free(bytes->data);
    *bytes = (struct value_bytes){0};
}

/* Returns false if the limit is reached, or memory is short. */
static bool append(struct value_bytes *bytes, const void *data, size_t size)
{
    size_t needed = bytes->size + size;
    if (needed > bytes->room) {
        size_t room = 2 * needed < SIZE_LIMIT ? 2 * needed : SIZE_LIMIT;
        unsigned char *larger = needed > room ? NULL : realloc(bytes->data, room);
        if (larger == NULL) {
            return false;
        }
        *bytes = (struct value_bytes){larger, bytes->size, room};
    }
    if (size > 0) {
        memcpy(bytes->data + bytes->size, data, size);
        bytes->size = needed;
    }
    return true;
}

void window_values_end(struct window_values *cache)
{
    release(&cache->previous);
    release(&cache->whole);
    cache->read_at = 0;
}

void window_values_clear(struct window_values *cache)
{
    window_values_end(cache);
    release(&cache->next);
}

void window_values_begin(struct window_values *cache, int64_t previous_end, int64_t end,
                         int64_t next_start)
{
    if (end == cache->end) {
        return;
    }
    window_values_end(cache);
    if (previous_end != cache->end) {
        release(&cache->next);
    }
    *cache = (struct window_values){end, previous_end, next_start, .previous = cache->next};
}

/* Compares the list at `at` with that of a key and a column, and gives its values. */
static int compare_list(const unsigned char *at, leat_bytes key, uint32_t column,
                        leat_bytes *values)
{
    struct head head;
    memcpy(&head, at, sizeof head);
    *values = (leat_bytes){at + sizeof head + head.key_size, head.values_size};
    int order = leat_bytes_compare((leat_bytes){at + sizeof head, head.key_size}, key);
    return order != 0 ? order : (head.column > column) - (head.column < column);
}

/* Returns the values that the previous window has left, or null. */
static leat_bytes take_previous(struct window_values *cache, leat_bytes key, uint32_t column)
{
    leat_bytes values = {0};
    for (int order = -1; order < 0 && cache->read_at < cache->previous.size;) {
        order = compare_list(cache->previous.data + cache->read_at, key, column, &values);
        if (order <= 0) {
            cache->read_at =
                (size_t)((const unsigned char *)values.data - cache->previous.data) + values.size;
        }
        if (order == 0) {
            return values;
        }
    }
    return (leat_bytes){0};
}

/* Appends the values of `known`, with those of the panes added or taken out. Unchanged ones are
 * copied in whole runs. Returns LEAT_NOT_FOUND if they do not fit. */
static leat_status combine(struct value_bytes *to, leat_bytes known, struct values panes, bool adds)
{
    leat_status status = LEAT_OK;
    bool fits = true;
    while (fits && (status = values_next(&panes)) == LEAT_OK) {
        const leat_bytes run = known;
        struct merged_value next = {0};
        int order = -1;
        while (order < 0 && known.size > 0) {
            leat_bytes rest = known;
            order = leat_bytes_compare(values_take_merged(&rest, &next), panes.value);
            known = order <= 0 ? rest : known;
        }
        size_t equal_size = order == 0 ? sizeof next + next.size : 0;
        uint64_t count = order == 0 ? next.count : 0;
        next = (struct merged_value){adds ? count + panes.count : count - panes.count,
                                     (uint32_t)panes.value.size};
        fits = append(to, run.data, run.size - known.size - equal_size) &&
               (next.count == 0 ||
                (append(to, &next, sizeof next) && append(to, panes.value.data, next.size)));
    }
    values_close(&panes);
    TRY(status == LEAT_NOT_FOUND ? LEAT_OK : status);
    return fits && append(to, known.data, known.size) ? LEAT_OK : LEAT_NOT_FOUND;
}

static struct values some_panes(const struct values *values, size_t first, size_t end)
{
    return (struct values){values->ctx, values->store, values->prefixes + first, end - first};
}

static size_t count_before(const int64_t *times, size_t count, int64_t time)
{
    while (count > 0 && times[count - 1] >= time) {
        count--;
    }
    return count;
}

/* A key that comes again, as after a failure, would break the order of the lists. */
static leat_status keep_for_next(struct window_values *cache, leat_bytes key, uint32_t column,
                                 struct values leaving)
{
    struct value_bytes *next = &cache->next;
    if (next->size > 0 &&
        compare_list(next->data + cache->last_at, key, column, &(leat_bytes){0}) >= 0) {
        next->size = 0;
    }
    size_t at = next->size;
    struct head head = {(uint32_t)key.size, column};
    leat_status status =
        append(next, &head, sizeof head) && append(next, key.data, key.size)
            ? combine(next, (leat_bytes){cache->whole.data, cache->whole.size}, leaving, false)
            : LEAT_NOT_FOUND;
    if (status != LEAT_OK) {
        next->size = at;
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    head.values_size = next->size - at - sizeof head - key.size;
    memcpy(next->data + at, &head, sizeof head);
    cache->last_at = at;
    return LEAT_OK;
}

leat_status window_values_merge(struct window_values *cache, leat_bytes key, uint32_t column,
                                const int64_t *times, uint64_t count, struct values *values)
{
    const leat_bytes known = take_previous(cache, key, column);
    if (known.data == NULL && cache->next.size + count * USUAL_VALUE_SIZE > SIZE_LIMIT) {
        return LEAT_OK;
    }
    size_t panes = values->pane_count;
    size_t first = known.data == NULL ? 0 : count_before(times, panes, cache->previous_end);
    cache->whole.size = 0;
    leat_status status = combine(&cache->whole, known, some_panes(values, first, panes), true);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    values->merged = (leat_bytes){cache->whole.data, cache->whole.size};
    return keep_for_next(cache, key, column,
                         some_panes(values, 0, count_before(times, panes, cache->next_start)));
}
