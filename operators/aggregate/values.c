/* SPDX-License-Identifier: Apache-2.0 */
/* The panes are merged through a binary heap, with one reader for each pane with values left. */
#include "values.h"

#include "base/stored.h"
#include "base/try.h"
#include "record/bytes.h"

struct values_reader {
    leat_cursor *cursor;
    size_t prefix_size;
    uint64_t bit;
    leat_bytes value, stored;
};

uint64_t values_count_of(leat_bytes stored)
{
    uint64_t count = 1;
    (void)stored_take(&stored, &count, sizeof count);
    return count;
}

uint64_t values_mask_of(leat_bytes stored)
{
    uint64_t mask = 0;
    (void)stored_take(&stored, &mask, sizeof mask);
    return mask;
}

static void add_entry(struct values *values, const struct values_reader *reader)
{
    if (values->bits == NULL) {
        values->count += values_count_of(reader->stored);
    } else {
        values->mask |= reader->bit != 0 ? reader->bit : values_mask_of(reader->stored);
    }
}

static void sift_down(struct values_reader *heap, size_t size, size_t at)
{
    for (size_t child = 2 * at + 1; child < size; at = child, child = 2 * at + 1) {
        child +=
            child + 1 < size && leat_bytes_compare(heap[child + 1].value, heap[child].value) < 0;
        if (leat_bytes_compare(heap[at].value, heap[child].value) <= 0) {
            return;
        }
        struct values_reader parent = heap[at];
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

/* Moves a reader of the heap on. At its end the heap's last reader takes its place. */
static leat_status advance(struct values *values, struct values_reader *reader)
{
    leat_bytes key;
    leat_status status = leat_next(reader->cursor, &key, &reader->stored);
    if (status == LEAT_OK) {
        reader->value = (leat_bytes){(const char *)key.data + reader->prefix_size,
                                     key.size - reader->prefix_size};
    } else if (status == LEAT_NOT_FOUND) {
        leat_cursor_close(reader->cursor);
        *reader = values->heap[--values->heap_size];
        return LEAT_OK;
    }
    return status;
}

static leat_status open_readers(struct values *values)
{
    uint32_t flags = LEAT_PREFIX | (values->descending ? LEAT_REVERSE : 0);
    leat_status status = LEAT_OK;
    values->heap = leat_scratch(values->ctx, values->pane_count * sizeof *values->heap);
    for (size_t i = 0; status == LEAT_OK && i < values->pane_count; i++) {
        struct values_reader *reader = &values->heap[values->heap_size++];
        *reader = (struct values_reader){.prefix_size = values->prefixes[i].size,
                                         .bit = values->bits == NULL ? 0 : values->bits[i]};
        status =
            leat_scan(values->store, values->prefixes[i], (leat_bytes){0}, flags, &reader->cursor);
        status = status == LEAT_OK ? advance(values, reader) : status;
    }
    for (size_t i = values->heap_size / 2; status == LEAT_OK && i-- > 0;) {
        sift_down(values->heap, values->heap_size, i);
    }
    return status;
}

/* The list is short, and most readers take one value, so it is not sorted. Those that equal the
 * best one so far gather at the end. */
static leat_status take_listed(struct values *values)
{
    leat_bytes *listed = values->listed;
    if (values->listed_count == 0) {
        return LEAT_NOT_FOUND;
    }
    size_t last = values->listed_count - 1, first = last;
    for (size_t i = last; i-- > 0;) {
        leat_bytes value = listed[i];
        int order = leat_bytes_compare(value, listed[last]);
        if (order == 0 || (order > 0) == values->descending) {
            first = order == 0 ? first - 1 : last;
            listed[i] = listed[first];
            listed[first] = value;
        }
    }
    values->value = listed[last];
    values->count = values->listed_count - first;
    values->listed_count = first;
    return LEAT_OK;
}

static leat_status take_merged(struct values *values)
{
    struct merged_value head;
    if (values->merged.size == 0) {
        return LEAT_NOT_FOUND;
    }
    values->value = values_take_merged(&values->merged, &head);
    values->count = head.count;
    return LEAT_OK;
}

leat_status values_next(struct values *values)
{
    if (values->merged.data != NULL) {
        return take_merged(values);
    }
    if (values->listed != NULL) {
        return take_listed(values);
    }
    leat_status status = values->heap == NULL ? open_readers(values) : LEAT_OK;
    if (values->is_taken) {
        values->is_taken = false;
        status = advance(values, values->heap);
    }
    if (status != LEAT_OK || values->heap_size == 0) {
        return status == LEAT_OK ? LEAT_NOT_FOUND : status;
    }
    values->copy.text.size = 0;
    total_append(values->ctx, &values->copy, values->heap->value);
    values->value = values->copy.text;
    values->count = values->mask = 0;
    if (values->heap_size == 1) { /* No other pane has the value, and min or max reads no more. */
        add_entry(values, values->heap);
        values->is_taken = true;
        return LEAT_OK;
    }
    do {
        add_entry(values, values->heap);
        TRY(advance(values, values->heap));
        sift_down(values->heap, values->heap_size, 0);
    } while (values->heap_size > 0 && leat_bytes_compare(values->heap->value, values->value) == 0);
    return LEAT_OK;
}

void values_close(struct values *values)
{
    while (values->heap_size > 0) {
        leat_cursor_close(values->heap[--values->heap_size].cursor);
    }
}
