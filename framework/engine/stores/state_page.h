/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State page: the first rows of a range of one node's keys, merged from several partitions. The
 * stores are added one after the other, so only one snapshot is held at a time. A page always has
 * whole keys, and each store is read only as far as its rows can still be on the page.
 */
#ifndef LEAT_ENGINE_STATE_PAGE_H
#define LEAT_ENGINE_STATE_PAGE_H

#include "task/stores/reader.h"

/** The key that takes the keys and values of a page past this size is its last. */
enum { STATE_PAGE_SIZE = 1 << 20 };

struct state_row {
    struct bytes key, value; /* Either may be null. */
    int32_t partition;
    size_t size;   /* of key and value as they were read */
    size_t number; /* It keeps the rows of a key in the reader's order. */
    void *memory;
};

struct state_page {
    /* The caller sets these, and zeroes the rest. */
    struct bytes from, to; /* null is an open end */
    size_t key_limit;      /* above 0 */
    size_t key_size_limit; /* of all rows of one key; 0: none */

    struct state_row *rows; /* by key, then by partition */
    size_t row_count;
    bool too_large; /* The last key exceeds key_size_limit, so its rows are not whole. */
    bool has_next;
    struct buffer next; /* `from` of the following page */

    size_t row_capacity, rows_read;
};

/** Adds the rows of `node` from a read_only store, and gives the sequence of the commit marker that
 * they belong to. STATUS_NOT_FOUND: the store holds no whole state at present. After another error
 * the page is good only for state_page_finish. */
enum status state_page_add(struct state_page *page, struct reader *reader,
                           const struct graph_node *node, struct store *store, int32_t partition,
                           uint64_t *sequence, struct error *error);
void state_page_finish(struct state_page *page);

#endif
