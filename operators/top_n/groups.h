/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *group* has the rows of one key, and of one window if there are windows. The store has each row
 * under the group's prefix and the row's order, and the group's *summary* under the prefix alone.
 *
 * A table keeps all rows, since a deletion can promote any of them. A stream keeps only the ranked
 * ones. The summary has the order of the last ranked row, so a change beyond it reads no other row.
 */
#ifndef LEAT_TOP_N_GROUPS_H
#define LEAT_TOP_N_GROUPS_H

#include "ranking.h"

/** It lasts for one callback. */
struct group {
    struct ranking *ranking;
    leat_context *ctx;
    leat_store *store;
    leat_bytes key, prefix;

    /* These are the summary. */
    uint32_t count;  /* So many rows have a rank. */
    uint32_t unsent; /* The results of the ranks up to this one may have been left out. */
    uint64_t serial; /* This counts the rows that have entered the ranks. */
    int64_t newest_ms, timer_ms; /* top_n.c writes these two, which are 0 without a `ttl`. */
    leat_bytes last_order;
};

/** An empty order means none. */
struct change {
    leat_bytes removed, added, row;
};

/** The first four members are set. `end_ms` is that of the window, or 0. */
leat_status group_load(struct group *group, int64_t end_ms);
leat_status group_save(const struct group *group);
/** Applies and saves a change. It forwards the changed ranks with the time and the headers of
 *  `cause`, unless that is NULL. */
leat_status group_change(struct group *group, struct change change, const leat_record *cause);
/** Lists the group in `duplicates` while it has several rows. Call it after group_change. */
leat_status group_note_duplicates(const struct group *group, leat_store *duplicates);
/** Forwards all ranked rows with the key of the group. */
leat_status group_show(const struct group *group, int64_t time_ms);
/** Forwards the result of each rank up to the limit, which is a tombstone if the rank is vacant. */
leat_status group_rewrite(const struct group *group, const leat_record *cause);
/** Forwards a tombstone for each rank. */
leat_status group_withdraw(const struct group *group, int64_t time_ms);
/** Removes a group of a stream, and leaves it empty. */
leat_status group_remove(struct group *group);

#endif
