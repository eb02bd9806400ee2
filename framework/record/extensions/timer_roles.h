/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Timer roles: a shipped operator names those of its timer ids that the host is to treat specially.
 * It is an extension, and no part of the ABI: raise the number when it changes, unless its table of
 * functions only grows.
 *
 * An operator that declares roles, even none, orders its timers and records by comparing their
 * times. For any other the host keeps that order (graph_orders_timers in topology/graph.h).
 */
#ifndef LEAT_RECORD_TIMER_ROLES_H
#define LEAT_RECORD_TIMER_ROLES_H

#include "leat/operator.h"

#define LEAT_TIMER_ROLES "leat.timer_roles/6"

/** An id of 0 means that no timer has the role. */
struct leat_timer_roles {
    /* Timers with this id or the next only remove state, and no other has a larger id.
       `--close-windows` does not wait for them, and the end of a run does not count them. */
    uint32_t first_expiry_id;
    /* A *step* is set by a timer of event time for its own time, and is never cancelled. No other
       timer of the node sorts before it. It reaches the store only if it does not fire next. */
    uint32_t step_id;
    /* The host sets this timer, with the same time and key, when it drops a step that has failed.
       So a step may forward a result and set the next step. */
    uint32_t skip_id;
    /* This timer stands for as many open windows as the store has keys. The name is static. */
    uint32_t windows_id;
    const char *windows_store;
    /* All timers of event time only remove what the node ignores or removes itself when a record
       meets it, and forward nothing. So the host may run them later, among the records
       (task/time/scheduler.h). */
    bool may_lag;
    /* This output and those after it get only late records, so no timer writes to them. */
    uint32_t first_late_output;
    /* This timer goes on with a change of a table, so no error policy may drop it. */
    uint32_t vital_id;
    /* The timers close windows, or end the wait for partners, `grace_ms` after their time. If that
       is raised, the host keeps them closed (task/time/closed_time.h). */
    bool has_grace;
    int64_t grace_ms;
    /* A record that could meet what a timer has closed is late at most this long after it. */
    int64_t reach_ms;
};

struct leat_timer_roles_extension {
    void (*declare)(leat_context *, const struct leat_timer_roles *);
    int64_t (*fired_time)(leat_context *);
    void (*declare_user_timers)(leat_context *);
    int64_t (*closed_time)(leat_context *);
    void (*note_timer)(leat_context *, int64_t time_ms);
};

/** In init, and by the parameters alone. Only `may_lag` may depend on the stores too. */
static inline void leat_declare_timer_roles(leat_context *ctx, struct leat_timer_roles roles)
{
    const struct leat_timer_roles_extension *host = leat_extension(ctx, LEAT_TIMER_ROLES);
    if (host != NULL) {
        host->declare(ctx, &roles);
    }
}

/** In init. A user's code sets the timers, so the host watches for chains that do not end. */
static inline void leat_declare_user_timers(leat_context *ctx)
{
    const struct leat_timer_roles_extension *host = leat_extension(ctx, LEAT_TIMER_ROLES);
    if (host != NULL) {
        host->declare_user_timers(ctx);
    }
}

/** In `process`: the node's timers up to this time have fired, unless they lag. It is negative if
 *  there is no such time. leat_stream_time may be later, since it counts the record's time too. */
static inline int64_t leat_fired_time(leat_context *ctx)
{
    const struct leat_timer_roles_extension *host = leat_extension(ctx, LEAT_TIMER_ROLES);
    return host != NULL ? host->fired_time(ctx) : -1;
}

/** In `process`: the node has itself done the work of a timer that lags. What that has closed stays
 *  closed if `grace` is raised. */
static inline void leat_note_timer(leat_context *ctx, int64_t time_ms)
{
    const struct leat_timer_roles_extension *host = leat_extension(ctx, LEAT_TIMER_ROLES);
    if (host != NULL) {
        host->note_timer(ctx, time_ms);
    }
}

/** The windows that end by this time closed before `grace` was raised, although the watermark says
 *  otherwise. It is INT64_MIN if there are none. */
static inline int64_t leat_closed_time(leat_context *ctx)
{
    const struct leat_timer_roles_extension *host = leat_extension(ctx, LEAT_TIMER_ROLES);
    return host != NULL ? host->closed_time(ctx) : INT64_MIN;
}

#endif
