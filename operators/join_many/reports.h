/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reports of the running batch (join_many.c), each with its partner. A timer finds its partner
 * here, so that none is read twice. After a restart this memory is empty, and the store has it.
 */
#ifndef LEAT_OPERATORS_JOIN_MANY_REPORTS_H
#define LEAT_OPERATORS_JOIN_MANY_REPORTS_H

#include "entries.h"

/* These are the ids of the timers, which fire in this order. A result that replaces another comes
 * before the tombstone of that one. The key of a timer is the scan's tag, and the id of the
 * partner's key. */
enum report_kind {
    REPORT_FAILURE,       /* `on` fails for the changed row and the partner. */
    REPORT_PAIR,          /* They match. */
    REPORT_PARTNER_ALONE, /* The partner has got its first match, or lost its last. */
    REPORT_ROW_ALONE,     /* The changed row has, or had, a result of its own. */
    REPORT_PAIR_GONE,     /* They match no longer. */
    TIMER_MORE            /* The scan goes on after this partner. Without one it has ended. */
};

enum { BATCH = 100, MOST_REPORTS = 3 * BATCH + 1 };

struct report {
    enum report_kind kind;
    leat_bytes partner_id;
    struct entry partner; /* It is all zero for REPORT_ROW_ALONE. */
};

struct reports {
    struct report items[MOST_REPORTS];
    size_t count;
    char *kept;  /* It holds the bytes of the items once they outlast their callback, or is NULL. */
    size_t next; /* A search begins here, since the timers fire in the order of the items. */
};

/** Empties them, also before they are freed. */
void reports_clear(struct reports *reports);
/** Copies the bytes that the items point to. If memory is short, it empties them. */
void reports_keep(struct reports *reports);
/** Returns the partner of a report that was kept, or NULL. */
const struct entry *reports_find(struct reports *reports, enum report_kind kind,
                                 leat_bytes partner_id);

#endif
