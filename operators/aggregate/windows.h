/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Windows: columns over the records of a key, in windows of time or without any. Tumbling and
 * hopping ones are made of panes (panes.c), the others are sessions (sessions.c). Here is what both
 * share.
 *
 * Invariants
 *  - A store holds values of one set of parameters alone: their hash is in each of them.
 *  - What a callback needs is in the store or in the timer's key, never in memory.
 *  - A callback forwards one result, and what comes after does not hang on it: it may be undone.
 */
#ifndef LEAT_AGGREGATE_WINDOWS_H
#define LEAT_AGGREGATE_WINDOWS_H

#include "leat/json.h"
#include "totals.h"

enum window_kind { WINDOW_NONE, WINDOW_TUMBLING, WINDOW_HOPPING, WINDOW_SESSION };

struct windows {
    enum window_kind kind;
    int64_t size, advance; /* advance = size: they are tumbling */
    int64_t offset;        /* less than `advance` */
    int64_t gap, grace;
    leat_zone *zone; /* NULL = UTC */
    bool update;     /* a result for each record, none at the close */
    uint32_t hash;
    struct columns columns;
    leat_store *store;
};

/** Refuses durations that this kind of window lacks, or has no use for. */
leat_status windows_check_durations(leat_context *ctx, const char *kind);
/** Reads and checks the parameters. After a failure there is nothing to close. */
leat_status windows_open(leat_context *ctx, struct windows *windows);
void windows_close(struct windows *windows);
leat_status windows_process(const struct windows *windows, leat_context *ctx,
                            const leat_record *record);
leat_status windows_timer(const struct windows *windows, leat_context *ctx,
                          const leat_timer *timer);

/* ---- For panes and sessions ---- */

/** K T, in scratch memory. */
leat_bytes windows_key(leat_context *ctx, leat_bytes key, int64_t time);
/** T of a store key. */
int64_t windows_time(leat_bytes stored_key);
/** Puts totals under K T. `last` is the last time of a session, else nothing. */
leat_status windows_put(const struct windows *windows, leat_context *ctx, leat_bytes stored_key,
                        int64_t last, const struct total *totals);
/** Adds the totals of a stored value to `totals`. LEAT_ERR_FATAL: other parameters wrote it. */
leat_status windows_add(const struct windows *windows, leat_context *ctx, leat_bytes value,
                        struct total *totals);
/** Forwards the record with the result as its value. */
leat_status windows_forward(const struct windows *windows, leat_context *ctx, leat_record record,
                            int64_t start, int64_t end, const struct total *totals);
/** A record that came too late: forwarded unchanged. */
/** `end`: when the record's first window would close without a grace. */
leat_status windows_late(leat_context *ctx, const leat_record *record, int64_t end);

leat_status pane_process(const struct windows *windows, leat_context *ctx,
                         const leat_record *record);
leat_status pane_timer(const struct windows *windows, leat_context *ctx, const leat_timer *timer);
leat_status session_process(const struct windows *windows, leat_context *ctx,
                            const leat_record *record);
leat_status session_timer(const struct windows *windows, leat_context *ctx,
                          const leat_timer *timer);

#endif
