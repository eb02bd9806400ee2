/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the keys of records and the primary key of an `upsert` disagree.
 *
 * A tombstone has only its key, so it finds its row only if keys are the primary key. A *foreign*
 * record shows that they are not: its key names another row than its value. Before the first one is
 * written, the sink stores a *note* as a further row among its positions. So every writer knows it,
 * also after a restart, and the note is restored and rewound with the table.
 *
 * With `same_key`, a job in SQL tells the row that each record replaces. It cannot for rows from
 * before that key was stated, which the sink must search for. Another note says that a partition
 * has no such rows, since the sink has had `same_key` from that partition's first record on.
 */
#ifndef LEAT_OUTLETS_KEYS_H
#define LEAT_OUTLETS_KEYS_H

#include "outlets/sql/query.h"

/** What one writer knows. */
struct keys_seen {
    bool is_watched; /* Tombstones find their rows by their keys. */
    bool has_note;
    bool gets_old_rows, knows_all_rows; /* The second is about the running batch. */
    bool needs_note;                    /* The running write has stopped at a foreign record. */
};

/** Calls `write` of a sink plugin, and keeps the notes with its `position` and `write`. */
leat_status keys_write(struct keys_seen *seen, const leat_outlet *calls, void *self,
                       leat_context *ctx, leat_batch *batch);

/** Whether the database may take the two values of a column for one, though their bytes differ. */
bool keys_are_alike(leat_bytes one, leat_bytes other);
/** Whether a number or a time has digits other than 0 behind so many places. With -1 places it is a
 * date, and any time of day counts. */
bool keys_lose_digits(leat_bytes value, int places);

#endif
