/* SPDX-License-Identifier: Apache-2.0 */
/* What an open keyed operator keeps in memory. It is private to keyed/. */
#ifndef LEAT_TASK_KEYED_SELF_H
#define LEAT_TASK_KEYED_SELF_H

#include "task/keyed/key_state.h"

/** This is the `self` of an instance that runs a keyed operator. */
struct keyed {
    struct key_state key;
    const leat_keyed_operator *plugin;
    void *self;       /* The plugin's init has set it. */
    bool initialised; /* The plugin's init has succeeded. */

    /* These describe the plugin's running callback. */
    const leat_timer *timer; /* This is NULL unless it is the callback of a timer. */
    bool in_record;          /* The work item is that of a record. */
    bool upgrading;          /* It is `upgrade`, which runs as a part of another one. */
    int64_t now_ms;          /* This is the time of the record or timer, or negative. */
    int64_t emit_ms;         /* leat_emit gives this timestamp. */
    int64_t record_ms;       /* This is the time of the record, if `in_record` is set. */
    struct buffer past_ids;  /* The record has set these timers for its own time or earlier. */
    struct buffer own_ids;   /* A record that is behind event time has set these. */
    leat_status shown;       /* In `show`, this is the first status of a row other than LEAT_OK. */

    struct fired_timers *fired;   /* It is NULL without a timer callback. */
    struct fired_timers *expired; /* It is NULL until state has expired. */
    struct local_period *periods; /* local_periods.c keeps this list. */
};

#endif
