/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Group: the totals of a key whose rows can be taken out again. These are the rows of a table
 * (tables.h), or the records in a sliding window (sliding.c).
 *
 * A group takes every change, since later ones build on it. So its sums may be too large for a
 * result for a while, and even for 128 bits: a sum is its total plus its carry times 2^128.
 */
#ifndef LEAT_AGGREGATE_GROUPS_H
#define LEAT_AGGREGATE_GROUPS_H

#include "aggregate/windows/windows.h"

/* The time in a group's keys, in `windows` and `entries`. No window has this time. */
enum { GROUP_TIME = -1 };

struct group {
    const struct windows *windows;
    leat_context *ctx;
    leat_bytes key;    /* The key of its records. */
    bool first;        /* The store did not have it. */
    leat_bytes stored; /* This is what the store had, or null. It is a view as the totals are. */
    struct total *totals;
    int64_t *carries; /* One for each column. */
    /* The number of columns that all rows of the group have. A column that was appended later
       counts only the newer rows, and is shown once the older rows have left. */
    size_t known;
    /* A long sliding window numbers its records, and has those from `oldest` to before `next`. */
    int64_t oldest, next, last_time;
    leat_bytes rows; /* A short one has them here (short_rows.h). Otherwise this is null. */
};

static inline bool group_is_short(const struct group *group)
{
    return group->rows.data != NULL;
}

/** The totals hold views of the store `windows`, which its next write ends, unless `copies`. */
leat_status group_load(struct group *group, const struct windows *windows, leat_context *ctx,
                       leat_bytes key, bool copies);
/** Adds the totals of one row or takes them out. The group keeps views of a row that it adds. */
leat_status group_change(struct group *group, struct total *row, bool adds);
/** The part of group_change that a short window leaves out: it changes the counted values. */
leat_status group_change_entries(struct group *group, struct total *row, bool adds);
/** LEAT_ERR_RECORD if a sum has too many digits. */
leat_status group_result(const struct group *group, leat_record *result);
/** Writes the group to the store, or removes it if it is `empty`. */
leat_status group_store(const struct group *group, bool empty);

#endif
