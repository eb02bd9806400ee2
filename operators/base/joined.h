/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Joined: what the joins share: which records they take, where they hold them, and their result.
 */
#ifndef LEAT_OPERATORS_JOINED_H
#define LEAT_OPERATORS_JOINED_H

#include "fields.h"
#include "matching.h"
#include "stored.h"
#include "unchanged.h"

/** Input and side of a join. */
enum { JOINED_LEFT = 0, JOINED_RIGHT = 1 };
/** Results that share a callback also share its limits, so they have about this size at most. */
enum { JOINED_AT_ONCE_SIZE = 64 << 10 };

/** LEAT_ERR_RECORD unless the record has a time that durations can be added to. */
leat_status joined_check_time(leat_context *ctx, const leat_record *record);
/** A parameter. It may be cut, but no time that passed joined_check_time is that far away. */
int64_t joined_duration(leat_context *ctx, const char *name);

/** LEAT_ERR_RECORD unless the value is JSON. */
leat_status joined_check_json(leat_context *ctx, leat_bytes value);
/** The same, and finds the key of the record's partner: its own if `field` is "", else that field
 *  of the value, or null if that is null or absent. `watch` is NULL for a record read before. */
leat_status joined_partner(leat_context *ctx, const char *field, struct field_watch *watch,
                           const leat_record *record, leat_bytes *partner);
/** The row with that key, or null. A null or empty key has none. The row lives until the next write
 *  to `table`. */
leat_status joined_row(leat_store *table, leat_bytes key, leat_bytes *row);

/** One behind the other, in scratch memory. */
leat_bytes joined_bytes(leat_context *ctx, leat_bytes first, leat_bytes second);
/** A free store key K T N for the record, in scratch memory. A null key has the K of an empty one
 *  and a byte 00 behind N. */
leat_status joined_place(leat_context *ctx, leat_store *store, const leat_record *record,
                         leat_bytes *place);
/** Gives the first N that no store key has behind `prefix`, which is K T or the like. */
leat_status joined_free_number(leat_store *store, leat_bytes prefix, uint32_t *number);
/** The record that is held at K T N as R. It lives as long as both views. */
leat_status joined_held(leat_context *ctx, leat_bytes place, leat_bytes stored,
                        leat_record *record);
/** Answers leat_declare_split with the key of the record at `place`, which may be null. */
leat_status joined_find_key(leat_context *ctx, leat_stored *stored, leat_bytes place);

/** The record's value as a side of a result: a marked row if it lacks a column. */
static inline leat_bytes joined_side(leat_context *ctx, const leat_record *record)
{
    return record->header_count == 0 ? record->value
                                     : unchanged_complete(ctx, record, (leat_bytes){0});
}
/** Returns {"left":…,"right":…} with key, headers and timestamp of `record`. A null side is JSON's
 *  null. The notes of sides that are marked rows (unchanged.h) make the note of the result. */
leat_record joined_result(leat_context *ctx, const leat_record *record, leat_bytes left,
                          leat_bytes right);
/** Forwards that result. */
leat_status joined_forward(leat_context *ctx, const leat_record *record, leat_bytes left,
                           leat_bytes right);
/** In init. Tells the plan that results have these two fields. */
void joined_declare_fields(leat_context *ctx);
/** Fails a record that would be dropped for its null or empty key, unless `by` has given that. */
leat_status joined_drop_keyless(leat_context *ctx, leat_bytes key);

#endif
