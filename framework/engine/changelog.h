/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changelog: what a task writes to its changelog partition, and how it is read back.
 *
 *   stamp     the proof that ends a transaction's records in the changelog
 *   position  how much of the changelog a store holds: the last stamp applied, and where it lies
 *
 * Invariants
 *  - A changelog record carries an absolute value (put or delete). A transaction writes at most one
 *    for each key.
 *  - Record key = table name, NUL, key. Table names hold no NUL; names that begin with a dot are
 *    Leat's own (a node's name cannot).
 *  - Stamp key = ".stamp", NUL, u16 (sequence mod 1024): compaction keeps the newest 1024.
 *  - Integers are big-endian. The first byte of a stamp and of a position is its format version. An
 *    unknown version is refused, never guessed at.
 */
#ifndef LEAT_ENGINE_CHANGELOG_H
#define LEAT_ENGINE_CHANGELOG_H

#include "base/arena.h"
#include "base/bytes.h"
#include "base/status.h"

#define CHANGELOG_HEADER "leat.transactional_id" /* on the first record of a transaction */
#define CHANGELOG_BEGINS "leat.begins" /* on a stamp whose state or offsets were set, not reached */
enum { CHANGELOG_STAMPS = 1024 };

/** Appends the changelog key of (table name, key). */
void changelog_key(struct buffer *buffer, const char *table, struct bytes key);
/** Splits a changelog key; false if it has no NUL. Views into `record_key`; `table` is
 * NUL-terminated. */
bool changelog_split(struct bytes record_key, const char **table, struct bytes *key);
/** Feeds one changelog record to a transaction's checksum. */
uint32_t changelog_checksum(uint32_t checksum, struct bytes key, struct bytes value);

/* ---- Stamp ---- */

struct stamp_offset {
    const char *topic;
    int32_t partition;
    int64_t offset;
};

struct stamp_watermark {
    uint32_t name_hash; /* of the node */
    int64_t time;
};

struct stamp {
    const char *application, *transactional_id;
    uint8_t incarnation[16];
    uint64_t sequence;   /* from 1 */
    int64_t stream_time; /* the watermark of every node that is not in `watermarks` */
    const struct stamp_watermark *watermarks; /* format 2; without any the format is 1 */
    uint32_t watermark_count;
    uint32_t record_count, checksum; /* of this transaction's other changelog records */
    const struct stamp_offset *offsets;
    uint32_t offset_count; /* 0: the state is being replaced and not whole (replacement.c) */
};

void stamp_key(struct buffer *buffer, uint64_t sequence);
bool stamp_is_key(struct bytes record_key);
void stamp_encode(struct buffer *buffer, const struct stamp *stamp);
/** Text and offsets are taken from `arena`. STATUS_FATAL/ERROR_CORRUPT for anything malformed or of
 * an unknown version. */
enum status stamp_decode(struct bytes value, struct arena *arena, struct stamp *stamp,
                         struct error *error);

/** What the stamp says of an input; NULL: nothing. */
const struct stamp_offset *stamp_find(const struct stamp *stamp, const char *topic,
                                      int32_t partition);
/** The watermark of a node; INT64_MIN: none, as for a NULL stamp. */
int64_t stamp_watermark(const struct stamp *stamp, uint32_t name_hash);
/** Whether the state was being replaced when the stamp was written. False for NULL. */
static inline bool stamp_is_half(const struct stamp *stamp)
{
    return stamp != NULL && stamp->offset_count == 0;
}

/* ---- Position: what a store keeps in its metadata as "position" ---- */

struct position {
    int64_t next;       /* offset of the last stamp applied + 1; 0 = nothing applied */
    int64_t head_ms;    /* wall clock when the store was last known to be at the head */
    struct bytes stamp; /* value of that stamp; null = none yet */
};

void position_encode(struct buffer *buffer, const struct position *position);
/** `position->stamp` is a view into `value`. */
enum status position_decode(struct bytes value, struct position *position, struct error *error);

#endif
