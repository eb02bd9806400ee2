/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the keys of records and the primary key of an `upsert` disagree.
 *
 * A tombstone has only its key, so it finds its row only if keys are the primary key. Records with
 * a value show whether they are. A *foreign* record is one whose key names another row than its
 * value.
 */
#ifndef LEAT_OUTLETS_KEYS_H
#define LEAT_OUTLETS_KEYS_H

#include "outlets/sql/query.h"

enum { KEYS_SLOTS = 2048, KEYS_EXAMPLE_SIZE = 240 };

/** What one instance of a sink has seen since it was opened. All zero is empty. */
struct keys_seen {
    uint64_t agreeing, foreign;  /* counts of records */
    uint64_t hashes[KEYS_SLOTS]; /* the rows that foreign records name by key and by value */
    size_t hash_count;
    char example[KEYS_EXAMPLE_SIZE]; /* the first foreign record, in words */
};

/** Whether the database may take the two values of a column for one. `folds`: it ignores case. */
bool keys_are_alike(leat_bytes one, leat_bytes other, bool folds);
/** Adds the next column to the hash of a row's primary key, which begins with 0. */
uint64_t keys_hash(uint64_t hash, leat_bytes value);

/** Whether so many records were foreign that further ones change nothing. */
static inline bool keys_are_settled(const struct keys_seen *seen)
{
    return seen->hash_count >= KEYS_SLOTS / 2;
}
/** Notes a foreign record, by the hashes of its two rows. Not after keys_are_settled. */
void keys_note_foreign(struct keys_seen *seen, uint64_t by_key, uint64_t by_value);
/** Whether a tombstone for this row would delete another key's row, or miss its own. A few foreign
 * records among agreeing ones only cast doubt on their own rows. */
bool keys_doubt(const struct keys_seen *seen, uint64_t row);

/** Whether a number or a time has digits other than 0 behind so many places. With -1 places it is a
 * date, and any time of day counts. */
bool keys_lose_digits(leat_bytes value, int places);

#endif
