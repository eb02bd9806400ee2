/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stored: how the operators lay out what they keep for a record: ordered keys, and whole records.
 * All numbers are big-endian, so that byte order is their order. These layouts are on disk and in
 * changelogs; operators name them in their README as K, T, N and R.
 *
 *  K  the key with each byte 00 written as 00 01, then 00 00: no key is another's prefix
 *  T  a time, 8 bytes, not negative
 *  N  4 bytes: tells apart what has the same K and T
 *  R  a record: 4 bytes count of headers, each as name, 00, 4 bytes size (ffffffff = null), bytes;
 *     then the value
 */
#ifndef LEAT_OPERATORS_STORED_H
#define LEAT_OPERATORS_STORED_H

#include "leat/operator.h"

#include <string.h>

/** Converts between the machine's byte order and big-endian. */
static inline uint64_t stored_swap(uint64_t number)
{
    return __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? number : __builtin_bswap64(number);
}

/** Writes a number of 1 to 8 bytes. */
static inline void stored_put(unsigned char *to, uint64_t number, int size)
{
    number = stored_swap(number);
    memcpy(to, (const char *)&number + 8 - size, (size_t)size);
}

/** Reads one from the begin of `from` and moves on. False: too short. */
static inline bool stored_take(leat_bytes *from, uint64_t *number, size_t size)
{
    uint64_t big_endian = 0;
    if (from->size < size) {
        return false;
    }
    memcpy((char *)&big_endian + 8 - size, from->data, size);
    *number = stored_swap(big_endian);
    *from = (leat_bytes){(const char *)from->data + size, from->size - size};
    return true;
}

enum { STORED_KEY_LIMIT = 64 * 1024 }; /* bytes that a store takes as a key */

/** A store takes no empty key, so that key is stored as these bytes. */
#define STORED_EMPTY_KEY "\0\xffleat.empty"

/** Returns the key under which a store has a record's key, which is not null. */
static inline leat_bytes stored_key_of(leat_bytes key)
{
    return key.size > 0 ? key : (leat_bytes){STORED_EMPTY_KEY, sizeof STORED_EMPTY_KEY - 1};
}

/** Returns the record's key for such a key. */
static inline leat_bytes stored_record_key(leat_bytes key)
{
    bool is_empty = key.size == sizeof STORED_EMPTY_KEY - 1 &&
                    memcmp(key.data, STORED_EMPTY_KEY, key.size) == 0;
    return is_empty ? (leat_bytes){"", 0} : key;
}

/** LEAT_ERR_RECORD if there is no key, or one that is too long for a store. `need` says why. */
leat_status stored_check_key(leat_context *ctx, leat_bytes key, const char *need);
/** Fails a record without a key, in the operator of that name, which groups records by key. */
leat_status stored_refuse_null_key(leat_context *ctx, const char *name);

/** The first argument of stored_hash for the first text. */
#define STORED_HASH_START UINT32_C(2166136261)
/** Adds a text with its NUL to a hash of parameters (FNV-1a). Stores and signatures hold these. */
uint32_t stored_hash(uint32_t hash, const char *text);
/** Adds a part of such a text. */
uint32_t stored_hash_bytes(uint32_t hash, const char *text, size_t size);
/** LEAT_OK if the store has a key, else LEAT_NOT_FOUND or an error. */
leat_status stored_find_any(leat_store *store);

/** A key in the making, in scratch memory: it lives until the callback returns. */
struct stored_key {
    unsigned char *data;
    size_t size;
};

/** Room for K of `key` and `more` bytes behind it. */
struct stored_key stored_key_begin(leat_context *ctx, leat_bytes key, size_t more);
void stored_key_add_time(struct stored_key *key, int64_t time_ms);
void stored_key_add_number(struct stored_key *key, uint32_t number);
static inline leat_bytes stored_key_bytes(const struct stored_key *key)
{
    return (leat_bytes){key->data, key->size};
}

/** Reads K at the begin of `stored`: the key, in scratch memory, and what stands behind it. False:
 *  it is none. */
bool stored_key_take(leat_context *ctx, leat_bytes *stored, leat_bytes *key);
/** Reads K of the first entry in a range. LEAT_NOT_FOUND: the range is empty. */
leat_status stored_first_key(leat_context *ctx, leat_store *store, leat_bytes from, leat_bytes to,
                             leat_bytes *key);
/** Read a number from the begin of `stored` and move on. False: too short. */
bool stored_take_time(leat_bytes *stored, int64_t *time_ms);
bool stored_take_number(leat_bytes *stored, uint32_t *number);

/** Returns what follows the first `size` bytes; that is empty if there are no more. */
static inline leat_bytes stored_after(leat_bytes stored, size_t size)
{
    return stored.size < size ? (leat_bytes){"", 0}
                              : (leat_bytes){(const char *)stored.data + size, stored.size - size};
}
/** Whether this is an entry of the store `name`, and not a timer. */
static inline bool stored_is_in(const leat_stored *stored, const char *name)
{
    return stored->store != NULL && strcmp(stored->store, name) == 0;
}
/** Answers leat_declare_split with the K at the begin of `place`. */
leat_status stored_find_escaped_key(leat_context *ctx, leat_stored *stored, leat_bytes place);
/** The callback of leat_declare_split for an operator whose stores have the keys of stored_key_of,
 *  and whose timers have the record's key. */
leat_find_key_fn stored_find_plain_key;

/** R of a record, with room for `before` bytes in front of it; in scratch memory. The value is not
 *  null. */
leat_bytes stored_record(leat_context *ctx, const leat_record *record, size_t before);
/** Fills value and headers of `record` from R; views into `stored`, names and headers in scratch
 *  memory. False: it is none. */
bool stored_record_take(leat_context *ctx, leat_bytes stored, leat_record *record);

#endif
