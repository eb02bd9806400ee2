/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns: shares a worker's time among its tasks. The consumer delivers a partition in blocks of
 * thousands of records, which is fair enough while each takes microseconds.
 *
 *   slow   a task that takes fewer than 1,000 records in 200 ms, twice in a row. It buffers its
 *          records, so that the worker gets past them to the blocks of other tasks.
 *   slice  the 200 ms between two polls in which slow tasks run
 *   round  the slices in which each slow task that has a record gets one turn
 */
#ifndef LEAT_ENGINE_TURNS_H
#define LEAT_ENGINE_TURNS_H

#include <stdbool.h>
#include <stdint.h>

/** How fast a task is. It begins as zero. */
struct task_pace {
    int64_t spent_us, records; /* since `is_slow` was last decided */
    uint64_t round;            /* of its last turn */
    bool was_slow;             /* in the last 200 ms, which a single stall can cause */
    bool is_slow;
};

/** The turns of a worker. They begin as zero. */
struct turns {
    uint64_t round;
    int64_t until_us;  /* The slice ends then. It is 0 until a task has taken a turn in it. */
    int64_t resume_us; /* While input waits, no slice begins before this. */
    bool postponed;    /* A task is still to get its turn of this round. */
};

void pace_add_time(struct task_pace *pace, int64_t took_us);
/** Counts a record. A coarse clock is good enough, by which most records take no time. */
static inline void pace_add_record(struct task_pace *pace, int64_t took_us)
{
    pace->records += 1;
    if (took_us > 0) {
        pace_add_time(pace, took_us);
    }
}

/** Follows a poll, before the worker advances its tasks. */
void turns_begin_slice(struct turns *turns);
/** Whether a slow task may run until `until_us`. `drained`: the last poll has found nothing. */
bool turns_take(struct turns *turns, struct task_pace *pace, bool drained, int64_t now_us);
/** Ends a turn, and gives waiting input as much time as a slice has. */
void turns_end(struct turns *turns, int64_t now_us);

#endif
