/* SPDX-License-Identifier: Apache-2.0 */
/* Values: reads the counted values (entries.h) of one column in order, over one or more panes. */
#ifndef LEAT_AGGREGATE_VALUES_H
#define LEAT_AGGREGATE_VALUES_H

#include "total.h"

/** In memory, each value follows such a head. */
struct __attribute__((packed)) merged_value {
    uint64_t count;
    uint32_t size;
};

/** Takes the first of the merged values, which are not empty. */
static inline leat_bytes values_take_merged(leat_bytes *merged, struct merged_value *head)
{
    const char *value = (const char *)merged->data + sizeof *head;
    memcpy(head, merged->data, sizeof *head);
    *merged = (leat_bytes){value + head->size, merged->size - sizeof *head - head->size};
    return (leat_bytes){value, head->size};
}

struct values {
    /* The caller sets these, and leaves the others zero. */
    leat_context *ctx;
    leat_store *store;
    const leat_bytes *prefixes; /* The keys of each pane's entries begin with one of them. */
    size_t pane_count;
    bool descending; /* It works with one pane only. */
    /* To read several columns at once, this has the bit (shared_entries.h) of each prefix, or 0 for
     * one of shared entries. Otherwise it is NULL. */
    const uint64_t *bits;
    /* Unless this is NULL, it has the values in place of the store, in any order. It is used up. */
    leat_bytes *listed;
    size_t listed_count;
    leat_bytes merged; /* The same, but in ascending order and with their counts. */

    leat_bytes value; /* It lasts until the next one is read. */
    uint64_t count;   /* How often all panes together have the value. */
    uint64_t mask;    /* With `bits`, the columns that have the value, in place of the count. */

    struct values_reader *heap;
    size_t heap_size;
    bool is_taken; /* The only reader still stands on `value`. */
    struct total copy;
};

/** Goes to the first or the next value. LEAT_NOT_FOUND after the last one. */
leat_status values_next(struct values *values);
void values_close(struct values *values);

/** The count in the value of an entry. An empty one counts once. */
uint64_t values_count_of(leat_bytes stored);
/** The mask in the value of a shared entry. */
uint64_t values_mask_of(leat_bytes stored);

#endif
