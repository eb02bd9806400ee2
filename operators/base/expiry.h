/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Expiry: the parameter `ttl` of an operator that keeps one entry for each key in a store.
 *
 * The *start* is the stream time of the node's first record with a ttl. A key's *time* is the
 * largest stream time at which it was touched, and at least the start. Both are rounded up to an
 * eighth of the ttl, so a busy key is seldom written. A key *expires* at its time plus the ttl.
 *
 * Invariants
 *  - Each entry of the store `touched` has one timer, whose time it holds. The timer may be early.
 *  - While the store `settings` has a start, each key has an entry, or a timer will give it one.
 *    Without a start nothing expires. So a node without ttl removes the start before all else.
 *  - These timers forward nothing, so no failure downstream can drop one.
 *  - Memory holds only what no undo can take back, so the node may declare LEAT_NODE_NO_CACHE. A
 *    write is undone if its record fails, even after the callback. It is safe once the task has
 *    gone on to another record or timer (record/extensions/work_count.h).
 */
#ifndef LEAT_OPERATORS_EXPIRY_H
#define LEAT_OPERATORS_EXPIRY_H

#include "record/extensions/timer_roles.h"

/** The summaries of the two stores that the operator's descriptor needs. */
#define EXPIRY_TOUCHED "with ttl: a key -> when it was last changed, and when its timer fires"
#define EXPIRY_SETTINGS "with ttl: \"start\" -> the time from which keys expire"

/** The ids of the timers. They are above all others of their node, which declares their role. */
enum { EXPIRY_TIMER_CHECK = 0x7fff7e00, EXPIRY_TIMER_ADOPT };

enum { EXPIRY_STEPS_PER_TTL = 8 };
enum { EXPIRY_ALIVE = -1 /* in place of the time at which a key has expired */ };

/** Only expiry.c writes it. */
struct expiry {
    int64_t ttl_ms;             /* 0 = for ever */
    bool active;                /* Records must go through expiry_take_record. */
    bool settled;               /* The start is stored if there is a ttl, and else it is not. */
    const uint64_t *work_count; /* of the task */
    uint64_t written_work;      /* that count at the last write, or 0 */
    struct expiry_slot *slots;  /* With a ttl, the times of some keys. */
    leat_store *keys, *touched, *settings;
};

/** In init. `keys` is the store whose keys expire; all keys below are keys of that store. Close it
 *  also after a failure. */
leat_status expiry_open(struct expiry *expiry, leat_context *ctx, leat_store *keys);
void expiry_close(struct expiry *expiry);
/** Before a record changes anything, if `active`. LEAT_ERR_RECORD if it needs a timestamp. */
leat_status expiry_take_record(struct expiry *expiry, leat_context *ctx, const leat_record *record);

/* The next four need a ttl. `*expired_ms` is when the key has expired, or EXPIRY_ALIVE. */

/** Before a record changes a key, which need not exist. The caller removes an expired one.
 *  The key gets at least the time `least_ms`, since a lookup table does not move the stream time.
 * */
leat_status expiry_touch(struct expiry *expiry, leat_context *ctx, leat_bytes key, int64_t least_ms,
                         int64_t *expired_ms);
/** For a key that a record reads. An expired key stays until its timer fires, since an earlier
 *  record of another partition may still need it. */
leat_status expiry_look_up(struct expiry *expiry, leat_context *ctx, leat_bytes key,
                           int64_t *expired_ms);
/** For a reader: it writes nothing and remembers nothing. */
leat_status expiry_check(const struct expiry *expiry, leat_context *ctx, leat_bytes key,
                         int64_t *expired_ms);
/** For a key that the caller removes. */
leat_status expiry_forget(const struct expiry *expiry, leat_context *ctx, leat_bytes key);

static inline bool expiry_owns(const leat_timer *timer)
{
    return timer->id == EXPIRY_TIMER_CHECK || timer->id == EXPIRY_TIMER_ADOPT;
}
/** For leat_declare_split: whether it is the start or the timer that goes through all keys. The
 *  other entries and timers of expiry have a key of the store `keys`. */
bool expiry_is_for_all_keys(const leat_stored *stored);
/** With or without a ttl. If `*expires`, the caller removes the timer's key. */
leat_status expiry_timer(const struct expiry *expiry, leat_context *ctx, const leat_timer *timer,
                         bool *expires);

/** A reader for a store whose keys and values are the rows. It leaves out what has expired. */
leat_status expiry_read(const struct expiry *expiry, leat_context *ctx, leat_bytes from,
                        leat_bytes to);

#endif
