/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sorted load: takes the changes of a log in the log's order, and gives the entries that they leave
 * in byte order, however many there are. So an empty store is filled at the speed of the disk.
 *
 * Changes are collected in memory. When it is full, the newest change of each key goes to a file,
 * in order: a *run*. The runs are merged while they are read back.
 *
 * Invariants
 *  - Of two changes to a key the later one counts, in a run and between runs.
 *  - A deletion stays in its run, since it hides what older runs say of the key.
 *  - The file has no name once it is open: whoever dies leaves nothing behind.
 */
#ifndef LEAT_STATE_SORTED_LOAD_H
#define LEAT_STATE_SORTED_LOAD_H

#include "base/bytes.h"
#include "base/status.h"

struct sorted_load;

/** The file will be in `directory`. `memory` is a limit in bytes; one change may exceed it. */
struct sorted_load *sorted_load_create(const char *directory, size_t memory);
/** Keeps the file out of the page cache, for a load beside running jobs. Call it first. */
void sorted_load_avoid_cache(struct sorted_load *load);
/** Takes NULL. */
void sorted_load_destroy(struct sorted_load *load);

/** Copies a change; value.data NULL = deleted. Not after sorted_load_next. ERROR_DISK_FULL,
 * ERROR_DENIED, ERROR_LIMIT or ERROR_IO. */
enum status sorted_load_add(struct sorted_load *load, uint32_t table, struct bytes key,
                            struct bytes value, struct error *error);
/** Lowers the limit of memory, and frees what exceeds it. It fails as sorted_load_add does. */
enum status sorted_load_shrink(struct sorted_load *load, size_t memory, struct error *error);
/** The next entry by table and key, or STATUS_NOT_FOUND. Views live as long as the load. */
enum status sorted_load_next(struct sorted_load *load, uint32_t *table, struct bytes *key,
                             struct bytes *value, struct error *error);
/** Notes how far sorted_load_next has come. */
void sorted_load_mark(struct sorted_load *load);
/** Goes back to the last mark, or to the start: what was taken since comes once more. */
void sorted_load_back(struct sorted_load *load);

#endif
