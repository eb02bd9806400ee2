/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Index: a hash table in memory, from a hash to the places of records in blocks (blocks.h).
 *
 * Invariants
 *  - Entries lie in the order of their places, which is that of arrival. So the entries of a block
 *    are neighbours, and the newest entry is the first of its chain.
 *  - The last entry is never of a block that is gone, so the number of that block is free again.
 *  - What is added and removed is provisional until index_settle.
 *  - After index_settle it takes at most 32 bytes for each entry, or 5 KiB.
 */
#ifndef LEAT_JOIN_STREAMS_INDEX_H
#define LEAT_JOIN_STREAMS_INDEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { INDEX_BLOCK_BITS = 46, INDEX_OFFSET_BITS = 16 };

struct index_place {
    uint64_t block;
    uint32_t offset;
};

/** All zero at first, but for `task_total`. Only index.c writes it. */
struct index {
    size_t *task_total; /* counts the entries of all indexes of the task */
    struct index_entry *entries;
    uint32_t *heads; /* for each chain the number of its first entry, from 1; 0 = none */
    uint32_t count, capacity, head_count;
    uint32_t gone;                     /* entries of removed blocks, which are still in `count` */
    uint32_t added;                    /* since index_settle */
    uint64_t leaving_from, leaving_to; /* The blocks removed since then lie in this range. */
};

void index_free(struct index *index);
/** The number of entries whose blocks were there at the last index_settle, or have come since. */
static inline uint32_t index_count(const struct index *index)
{
    return index->count - index->gone;
}

static inline bool index_is_settled(const struct index *index)
{
    return index->added == 0 && index->leaving_to == 0;
}

/** The number after that of the last block, or 0. It does not depend on blocks that are gone. */
uint64_t index_next_block(const struct index *index);
/** The place comes after all others. False: out of memory. */
bool index_add(struct index *index, uint32_t hash, struct index_place place);
void index_remove_block(struct index *index, uint64_t block);
/** Keeps or undoes all changes since the last call. */
void index_settle(struct index *index, bool keep);

/** Gives the places with this hash, newest first. `*cursor` is 0 at first. False: no more. */
bool index_next(const struct index *index, uint32_t hash, uint32_t *cursor,
                struct index_place *place);
/** Removes the entries that have come since index_settle, but for the first `count`. */
void index_keep_added(struct index *index, uint32_t count);

#endif
