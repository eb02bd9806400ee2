/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Spool: bytes that are appended, and read later. All but the newest 64 KiB lie in a temporary file
 * without a name, so nothing is left of it however the process ends. One thread at a time.
 */
#ifndef LEAT_CLI_SPOOL_SPOOL_H
#define LEAT_CLI_SPOOL_SPOOL_H

#include "base/bytes.h"
#include "base/try.h"

struct spool;

/** TMPDIR, or /tmp. */
const char *temporary_directory(void);
/** Opens a private file there that has no name. */
enum status temporary_file_open(int *file, struct error *error);

struct spool *spool_create(void);
/** Takes NULL. */
void spool_destroy(struct spool *spool);
uint64_t spool_size(const struct spool *spool);
/** Forgets the bytes from `size` on. */
void spool_cut(struct spool *spool, uint64_t size);
enum status spool_append(struct spool *spool, struct bytes data, struct error *error);
/** The bytes must exist. */
enum status spool_read(const struct spool *spool, uint64_t at, void *data, size_t size,
                       struct error *error);

/** An *item* is bytes with their size in front. */
enum status spool_append_item(struct spool *spool, struct bytes item, struct error *error);

/** Reads the items from `at` to `end`. The other members begin as zero. */
struct spool_cursor {
    const struct spool *spool;
    uint64_t at, end;
    struct buffer read;
    size_t used;
};

/** The item is valid until the next call. STATUS_NOT_FOUND at the end. */
enum status spool_cursor_next(struct spool_cursor *cursor, struct bytes *item, struct error *error);
void spool_cursor_finish(struct spool_cursor *cursor);

#endif
