/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warns of records that came too late for their window or join, and of results that still wait at
 * the end of a run. All tasks of a process report here, so that a warning can name the `grace` or
 * `order` that would have sufficed for all records. The counts come from the metrics, which hold
 * committed work only.
 *
 * Any thread may call these functions, except late_warn.
 */
#ifndef LEAT_TASK_LATE_H
#define LEAT_TASK_LATE_H

#include "base/warnings.h"
#include "topology/graph.h"

struct late;

struct late *late_create(const struct graph *graph);
/** Frees the object. NULL is allowed. */
void late_destroy(struct late *late);

/** Records that a record came `lateness_ms` after its time, and would have needed `grace_ms` in
 *  the key `limit`, which is a string literal. */
void late_note(struct late *late, uint32_t node, int64_t lateness_ms, const char *limit,
               int64_t grace_ms);

/** The record that has last raised the time of a source's partition. It begins as zero. */
struct time_jump {
    int64_t offset, from_ms, to_ms;
    int64_t fall_ms; /* Later records were at most so much older than a record that had jumped. */
};

/** Takes the partition's next record. Returns true if it falls back behind a record that has jumped
 *  ahead, and further than any before. */
static inline bool time_jump_take(struct time_jump *jump, int64_t offset, int64_t time_ms)
{
    if (time_ms >= jump->to_ms) {
        *jump = time_ms == jump->to_ms
                    ? *jump
                    : (struct time_jump){offset, jump->to_ms, time_ms, jump->fall_ms};
        return false;
    }
    int64_t fall_ms = jump->to_ms - (time_ms < 0 ? jump->to_ms : time_ms);
    if (fall_ms <= jump->fall_ms || jump->from_ms == 0 ||
        jump->to_ms - jump->from_ms < fall_ms / 2) {
        return false;
    }
    jump->fall_ms = fall_ms;
    return true;
}

/** Records such a jump, so that the warning of late records downstream can name its record. */
void late_note_jump(struct late *late, uint32_t source, const char *topic, int32_t partition,
                    const struct time_jump *jump);
/** Records that the node has made a timestamp older without changing the watermark, and may
 *  warn. */
void late_note_backdating(struct late *late, uint32_t node);

/** Warns once that a timer's result has a timestamp `delay_ms` before the timer's own time, which
 *  is more than the operator has declared for `output`. It warns only if windows or timers read
 *  that output, since the result may be late for them. */
void late_warn_delay(struct late *late, struct warnings *warnings, uint32_t node,
                     const struct graph_output *output, int64_t delay_ms);
/** Warns once that a record was accepted although it needed more grace than its node has. That
 *  depends on how far the watermark lags, so a backlog and live input may give different
 *  results. */
void late_warn_backlog(struct late *late, struct warnings *warnings, uint32_t node,
                       int64_t grace_ms);

/** Records a task's watermark of the node, and returns the largest one of all tasks so far. */
int64_t late_note_watermark(struct late *late, uint32_t node, int64_t watermark);
/** Warns that a partition without new records has held a result back for a minute, while other
 *  tasks are past its time. */
void late_warn_quiet(struct warnings *warnings, const struct graph_node *node, const char *fix,
                     int32_t partition);
/** Returns true to the first task that finds the node's results waiting for idle input. */
bool late_is_first_pause(struct late *late, uint32_t node);
/** Warns of the records that still wait to be sorted at the end of a run, if there are any. */
void late_warn_waiting(const struct graph_node *node, int64_t count);

/** Records the value of the node's setting `order`, the time for which it holds records to sort
 *  them, that a record would have needed. `warned` says whether the record caused a warning. */
void late_note_disorder(struct late *late, uint32_t node, int64_t order_ms, bool warned);

/** Counts a node's late records. A `partial` one was late for only some of its hopping windows. */
struct late_counts {
    int64_t dropped, partial; /* since the process began */
};

/** Warns of new late records at once, then once a minute, and at the `end`. */
void late_warn(struct late *late, uint32_t node, struct late_counts counts, int64_t now_ms,
               bool end);
/** Returns whether to warn of the timers that a node has left at the end of a run. */
bool late_warns_of_timers(const struct graph_node *node);
/** Records that the run ends while a node waits for an idle partition. */
void late_note_wait(struct late *late);
/** Warns of windows and timers that are left at the end of a run. `timers` are of event time. */
void late_warn_open(const struct late *late, const struct graph_node *node, int64_t timers,
                    int64_t wall_timers);

/** A change of a lookup table that has come after a record of a later time (late_rows.h). */
struct late_row {
    leat_bytes key;
    int64_t time_ms;
    bool is_certain;  /* That record is known to have had this key. */
    int64_t wait_ms;  /* The node's time is so far ahead of the change. */
    int64_t pause_ms; /* The table had paused so long before it. -1: the table is out of order. */
};
/** Warns of the first such change, and of each that needs a longer wait than was advised. */
void late_warn_row(struct late *late, struct warnings *warnings, uint32_t node,
                   const struct late_row *row);

#endif
