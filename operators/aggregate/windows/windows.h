/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Windows: columns over the records of a key, in windows of time or without any. Tumbling, hopping
 * and cumulating ones are made of panes (pane_times.h), the others are sessions (sessions.c). Here
 * is what both share, also with sliding windows (sliding.h) and tables (tables.h).
 *
 * Invariants
 *  - Each stored value has the hash of the parameters that wrote it. These differ at most by
 *    appended columns, so the hash tells how many columns the value has.
 *  - A pane or session is stored with the columns that all its records had, and no others.
 *  - What a callback needs is in the store or in the timer's key. Memory only reads ahead.
 *  - A timer forwards the result of one key. It may be undone, and the others come all the same.
 */
#ifndef LEAT_AGGREGATE_WINDOWS_H
#define LEAT_AGGREGATE_WINDOWS_H

#include "aggregate/arrivals.h"
#include "aggregate/entries.h"
#include "aggregate/parameters.h"
#include "aggregate/results.h"
#include "record/extensions/emit.h"

/** The store `windows` gets these formats with its first pane, and its first short window.
 *  long_lists.h has the next one. */
enum { WINDOWS_FORMAT_PANES = 1, WINDOWS_FORMAT_SHORT = 2 };

struct windows {
    enum window_kind kind;
    int64_t size, advance; /* advance = size: they are tumbling */
    bool months;           /* These two count calendar months, not ms. */
    int64_t offset;        /* less than the distance of two starts, unless that is months */
    int64_t gap, grace, fill_ms;
    leat_zone *zone;        /* NULL = UTC */
    bool update;            /* a result for each record, none at the close */
    bool only_changes;      /* A result that repeats the row of its key is left out. */
    bool drops_same_rows;   /* So is the change of a table's row that leaves its arguments alone. */
    bool only_keys;         /* So is each result of a group but its first and its tombstone. */
    leat_bytes lasting_key; /* It is empty unless a group has a result without rows. */
    uint32_t hash;
    struct columns columns;
    struct total *one; /* Room for the totals of one record. */
    struct bounds *bounds;
    leat_store *store;
    leat_store *entries;      /* NULL unless a column has counted values. */
    leat_store *chunks;       /* The same store, or NULL unless a column may be a long list. */
    leat_store *panes;        /* NULL unless the windows are made of panes. */
    struct closing *closing;  /* The same. */
    struct key_times *closed; /* The ends of closed sessions. It is NULL with a stated `grace`. */
    struct results *results;  /* The owner opens them, and windows_close closes them. */
    struct steps *steps;      /* The owner sets this. */
    const struct leat_held_results *held; /* The same. It is NULL unless results are held. */
};

/** False: the parameters ask for a running count or sum in decimal text. */
bool windows_are_used(leat_context *ctx);
/** Reads and checks the parameters. Close the windows also after a failure. */
leat_status windows_plan(leat_context *ctx, struct windows *windows);
/** The same, declares the signature, and opens the stores. */
leat_status windows_open(leat_context *ctx, struct windows *windows);
/** The same for the first half of a table, which has only the store `rows`. */
leat_status windows_open_rows(leat_context *ctx, struct windows *windows);
void windows_close(struct windows *windows);
/** Whether the timestamp is valid, and late for none of its windows by the stream time. For a
 *  session that means within `grace`, since the node warns of a record beyond it. */
bool windows_are_open(const struct windows *windows, leat_context *ctx, int64_t time);
leat_status windows_process(const struct windows *windows, leat_context *ctx,
                            struct arrivals *arrivals);
leat_status windows_timer(const struct windows *windows, leat_context *ctx,
                          const leat_timer *timer);

/* ---- For panes, sessions and tables ---- */

/** Reads the stored items of long lists (long_lists.h). windows_forward does that too. */
leat_status windows_load_lists(const struct windows *windows, leat_context *ctx, leat_bytes key,
                               struct total *totals);
/** Removes those of the stored value of a pane or session. */
leat_status windows_remove_lists(const struct windows *windows, leat_context *ctx, leat_bytes key,
                                 leat_bytes value);
/** LEAT_ERR_RECORD if the record lacks a key, or a timestamp that is needed. */
leat_status windows_check_record(const struct windows *windows, leat_context *ctx,
                                 const leat_record *record);
/** K T, in scratch memory. */
leat_bytes windows_key(leat_context *ctx, leat_bytes key, int64_t time);
/** T of a store key. */
int64_t windows_time(leat_bytes stored_key);
/** Sets `*time` to the T of the key's first session in [from, to), or to INT64_MAX. */
leat_status windows_find(const struct windows *windows, leat_context *ctx, leat_bytes key,
                         int64_t from, int64_t to, int64_t *time);
/** The stored value of totals, in scratch memory. `last` is the last time of a session, else 0. */
leat_bytes windows_value(const struct windows *windows, leat_context *ctx, int64_t last,
                         const struct total *totals);
/** Puts that value under K T. */
leat_status windows_put(const struct windows *windows, leat_context *ctx, leat_bytes stored_key,
                        int64_t last, const struct total *totals);
/** Takes the hash from the begin of a stored value, behind the last time of a session. Sets
 *  `*count` to the number of columns that follow. LEAT_ERR_FATAL: other parameters wrote it. */
leat_status windows_take_hash(const struct windows *windows, leat_context *ctx, leat_bytes *value,
                              size_t *count);
/** Adds the totals of a stored value to `totals`. LEAT_ERR_FATAL: other parameters wrote it. */
leat_status windows_add(const struct windows *windows, leat_context *ctx, leat_bytes value,
                        struct total *totals);
/** Reads the totals of a stored value as totals_load does, and moves on. */
leat_status windows_load(const struct windows *windows, leat_context *ctx, leat_bytes *value,
                         struct total *totals);
/** Adds the next record to the totals of a pane or session. `time` is that of entries_count. */
leat_status windows_add_record(const struct windows *windows, leat_context *ctx,
                               struct arrivals *arrivals, int64_t time, struct total *totals);
static inline struct entries windows_entries(const struct windows *windows, leat_context *ctx,
                                             leat_bytes key)
{
    return (struct entries){ctx, windows->entries, &windows->columns, key, windows->steps};
}
/** Forwards the record with the result as its value. `first` is that of results_forward. */
leat_status windows_forward(const struct windows *windows, leat_context *ctx, leat_record record,
                            int64_t start, int64_t end, struct total *totals, bool first);
/** The same for a window without records, which `fill` adds. */
leat_status windows_forward_empty(const struct windows *windows, leat_context *ctx,
                                  leat_record record, int64_t start, int64_t end,
                                  struct total *totals);
/** Forwards the next record, which came too late, unchanged. `grace` would have kept it. */
leat_status windows_late(const struct windows *windows, leat_context *ctx,
                         struct arrivals *arrivals, int64_t grace);

/** In init. Sets `windows->closing`, which the caller closes also after a failure. */
leat_status closing_open(leat_context *ctx, struct windows *windows);
void closing_close(struct closing *closing);
/** When the first window of this timestamp closes. */
int64_t pane_close_time(const struct windows *windows, int64_t time);
/** Each takes the next record, and those after it that go into the same pane or session. */
leat_status pane_process(const struct windows *windows, leat_context *ctx,
                         struct arrivals *arrivals);
/** Without a window: stores and forwards the totals of no records, unless the key has some. */
leat_status pane_begin_empty(const struct windows *windows, leat_context *ctx,
                             const leat_record *cause);
leat_status closing_timer(const struct windows *windows, leat_context *ctx,
                          const leat_timer *timer);
leat_status session_process(const struct windows *windows, leat_context *ctx,
                            struct arrivals *arrivals);
leat_status session_timer(const struct windows *windows, leat_context *ctx,
                          const leat_timer *timer);
/** For the reader: forwards each open window of the keys in [from, to), earliest first. */
leat_status pane_read(const struct windows *windows, leat_context *ctx, leat_bytes from,
                      leat_bytes to);
/** The same for the key of `row`. */
leat_status session_read(const struct windows *windows, leat_context *ctx, leat_record row);

#endif
