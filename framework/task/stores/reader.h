/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers queries of a node's state. Only the operator knows the layout of its stores, so it
 * registers a callback (leat_declare_reader) that turns them into rows. A *reader* is a separate
 * instance of the operator that runs only this callback, and never writes to the stores. Its log
 * lines are dropped, since they could contain rows. One thread at a time may use a reader.
 */
#ifndef LEAT_TASK_STORES_READER_H
#define LEAT_TASK_STORES_READER_H

#include "state/store.h"
#include "task/program.h"

struct reader;

/** One query: a range of keys in the store of one partition. */
struct reading {
    struct store *store; /* The store is opened read-only. */
    int32_t partition;
    int64_t watermark_ms;  /* This is the node's stored watermark, or negative if it has none. */
    struct bytes from, to; /* `from` is inclusive and `to` exclusive. Null means no bound. */
    /** Receives a row, whose bytes are valid only during the call. Returning false ends the
     *  query. */
    bool (*take)(void *self, struct bytes key, struct bytes value);
    void *self;
};

/** Creates a reader for a node that has a read callback. The operator's init runs with the first
 *  query. */
struct reader *reader_create(const struct program *program, uint32_t node);
/** Frees the object. NULL is allowed. */
void reader_destroy(struct reader *reader);

/** Passes the rows to reading->take in byte order of their keys. Fails if the operator or the store
 *  fails, or if a row is out of order or out of range. The reader stays usable after a failure. */
enum status reader_read(struct reader *reader, const struct reading *reading, struct error *error);

#endif
