/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers queries of a node's state. Only the operator knows the layout of its stores, so it
 * registers a callback (leat_declare_reader) that turns them into rows. A *reader* is a separate
 * instance of the operator that runs only this callback, on stores that others write. What it logs
 * is dropped, since that could hold rows. One thread at a time may use it.
 */
#ifndef LEAT_TASK_READER_H
#define LEAT_TASK_READER_H

#include "state/store.h"
#include "task/program.h"

struct reader;

/** One query: a range of keys in the store of one partition. */
struct reading {
    struct store *store; /* read_only */
    int32_t partition;
    int64_t watermark_ms;  /* of the node, as stored; < 0: none */
    struct bytes from, to; /* null is an open end */
    /** Takes a row, whose views end with the call. False ends the reading. */
    bool (*take)(void *self, struct bytes key, struct bytes value);
    void *self;
};

/** Creates a reader for a node that has such a callback. Its init runs with the first query. */
struct reader *reader_create(const struct program *program, uint32_t node);
/** Frees the object. NULL is allowed. */
void reader_destroy(struct reader *reader);

/** Gives the rows in byte order of their keys. An error is that of the operator or of the store, or
 * says that the operator has broken the order or the bounds. The reader stays usable after it. */
enum status reader_read(struct reader *reader, const struct reading *reading, struct error *error);

#endif
