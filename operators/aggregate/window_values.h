/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the counted values (entries.h) that one hopping window shares with the next, merged and in
 * memory. That window then reads only the pane that joins and the one that leaves. This is a cache
 * of limited size: a key that it lacks reads all its panes.
 */
#ifndef LEAT_AGGREGATE_WINDOW_VALUES_H
#define LEAT_AGGREGATE_WINDOW_VALUES_H

#include "values.h"

struct value_bytes {
    unsigned char *data;
    size_t size, room;
};

/** All zero is empty. */
struct window_values {
    int64_t end, previous_end; /* These are of the window that closes, and of the one before. */
    int64_t next_start;        /* The panes before this time leave with the window. */
    struct value_bytes previous, next, whole;
    size_t read_at, last_at; /* These are in `previous`, and of the last list in `next`. */
};

/** Call this before the keys of a window close, and again as you like. They close in byte order. */
void window_values_begin(struct window_values *cache, int64_t previous_end, int64_t end,
                         int64_t next_start);
/** After the last key: frees what the next window does not need. */
void window_values_end(struct window_values *cache);
/** Call this when a pane before `end` changes. It frees all memory. */
void window_values_clear(struct window_values *cache);

/** Lets `values`, which has read nothing yet, read from memory if it can. `times` has those of its
 *  panes, and `count` is about the number of their values. */
leat_status window_values_merge(struct window_values *cache, leat_bytes key, uint32_t column,
                                const int64_t *times, uint64_t count, struct values *values);

#endif
