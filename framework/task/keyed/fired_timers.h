/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warns if a record reaches a keyed operator after a timer of its key that should have followed it,
 * and names the `order` that would have put the record first.
 *
 * A key may take no space after its timer, so the times are kept in memory, in a table where keys
 * share slots. No such record is missed. But one that is out of order may also be named for the
 * timer of another key, or for one that could have fired before a restart.
 */
#ifndef LEAT_TASK_KEYED_FIRED_TIMERS_H
#define LEAT_TASK_KEYED_FIRED_TIMERS_H

#include "task/task.h"

struct fired_timers;

/** Call it in init. Release the result with free. */
struct fired_timers *fired_timers_create(struct instance *instance);
/** Makes one for the times at which state has expired. It knows of none before this call. */
struct fired_timers *fired_timers_create_for_expiry(struct instance *instance);
/** Notes a timer that a record has set for its own time. A later record of the key with that time
 *  gives a warning, since in Flink the timer would have waited for it. */
void fired_timers_note_own_time(struct fired_timers *fired, leat_bytes key, int64_t time_ms);
void fired_timers_note(struct fired_timers *fired, leat_bytes key, int64_t time_ms);
/** Checks a record that has a timestamp of event time. */
void fired_timers_check(struct fired_timers *fired, const leat_record *record);

#endif
