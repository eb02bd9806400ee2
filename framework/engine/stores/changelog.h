/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changelog: the format of what a task writes to its partition of the compacted changelog topic.
 *
 *   change         The key is the table's name, NUL, and the entry's key. The value is absolute, or
 *                  null for a deletion. A transaction writes at most one change per key. Table
 *                  names that begin with a dot are Leat's own.
 *   commit marker  The last record of each transaction ("stamp" in messages). It ties the state to
 *                  the input offsets. Its key is ".stamp", NUL, and its sequence modulo 1024 in two
 *                  bytes, so compaction keeps the newest 1024.
 *   position       The stored form of a checkpoint (checkpoint.h).
 *
 * Integers are big-endian. The first byte of a marker or position is the version of its format. An
 * unknown version is refused.
 */
#ifndef LEAT_ENGINE_CHANGELOG_H
#define LEAT_ENGINE_CHANGELOG_H

#include "base/arena.h"
#include "base/bytes.h"
#include "base/status.h"

#define CHANGELOG_HEADER "leat.transactional_id" /* on the first record of a transaction */
#define CHANGELOG_BEGINS                                                                           \
    "leat.begins" /* on a marker whose state or offsets were set, not reached */
enum { CHANGELOG_MARKERS = 1024 };

/** Appends the changelog key of (table name, key). */
void changelog_key(struct buffer *buffer, const char *table, struct bytes key);
/** Splits a changelog key; false if it has no NUL. Views into `record_key`; `table` is
 * NUL-terminated. */
bool changelog_split(struct bytes record_key, const char **table, struct bytes *key);
/** Feeds one changelog record to a transaction's checksum. */
uint32_t changelog_checksum(uint32_t checksum, struct bytes key, struct bytes value);

/* ---- Commit marker ---- */

struct marker_offset {
    const char *topic;
    int32_t partition;
    int64_t offset;
    uint32_t done; /* So many records of the pack at that offset are in the state too. */
};

/** Compares a marker's place in an input with another one, as memcmp does. */
static inline int marker_offset_compare(const struct marker_offset *at, int64_t offset,
                                        uint32_t done)
{
    return at->offset != offset ? (at->offset > offset) - (at->offset < offset)
                                : (at->done > done) - (at->done < done);
}

struct marker_watermark {
    uint32_t name_hash; /* of the node */
    int64_t time;
};

struct commit_marker {
    const char *application, *transactional_id;
    /* The first marker of a changelog draws this at random and later ones repeat it, so a recreated
       changelog has another. */
    uint8_t incarnation[16];
    uint64_t sequence;   /* from 1 */
    int64_t stream_time; /* the watermark of every node that is not in `watermarks` */
    const struct marker_watermark *watermarks; /* not in format 1 */
    uint32_t watermark_count;
    uint32_t record_count, checksum; /* of this transaction's other changelog records */
    const struct marker_offset *offsets;
    uint32_t offset_count; /* 0: the state is being replaced and not whole (reconcile.h) */
};

void marker_key(struct buffer *buffer, uint64_t sequence);
bool marker_is_key(struct bytes record_key);
void marker_encode(struct buffer *buffer, const struct commit_marker *marker);
/** Text and offsets are taken from `arena`. STATUS_FATAL/ERROR_CORRUPT for anything malformed or of
 * an unknown version. */
enum status marker_decode(struct bytes value, struct arena *arena, struct commit_marker *marker,
                          struct error *error);

/** What the marker says of an input; NULL: nothing. */
const struct marker_offset *marker_find(const struct commit_marker *marker, const char *topic,
                                        int32_t partition);
/** Returns the entry of `watermarks` with this hash, or NULL. The marker may be NULL. */
const struct marker_watermark *marker_find_time(const struct commit_marker *marker, uint32_t hash);
/** The watermark of a node; INT64_MIN: none, as for a NULL marker. */
int64_t marker_watermark(const struct commit_marker *marker, uint32_t name_hash);
/** An incarnation is a UUID of version 4, or of version 8 if an import has written the changelog.
 *  The byte at this index has the version in its high bits. */
enum { INCARNATION_VERSION_BYTE = 6, INCARNATION_IMPORTED = 0x80 };
static inline bool marker_is_imported(const struct commit_marker *marker)
{
    return (marker->incarnation[INCARNATION_VERSION_BYTE] & 0xf0) == INCARNATION_IMPORTED;
}
/** Whether the state was being replaced when the marker was written. False for NULL. */
static inline bool marker_is_partial(const struct commit_marker *marker)
{
    return marker != NULL && marker->offset_count == 0;
}

/* ---- Position: what a store keeps in its metadata as "position" ---- */

struct store_position {
    int64_t next;        /* offset of the last marker applied + 1; 0 = nothing applied */
    int64_t head_ms;     /* wall clock when the store was last known to be at the head */
    struct bytes marker; /* value of that marker; null = none yet */
};

/** Is set in the metadata of a store that was restored without the data of a removed node. */
#define STORE_INCOMPLETE "incomplete"

void position_encode(struct buffer *buffer, const struct store_position *position);
/** `position->marker` is a view into `value`. */
enum status position_decode(struct bytes value, struct store_position *position,
                            struct error *error);

#endif
