/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/turns.h"

enum { SLICE_US = 200000, SLOW_RECORDS = 1000 };

void pace_add_time(struct task_pace *pace, int64_t took_us)
{
    pace->spent_us += took_us;
    if (pace->spent_us >= SLICE_US) {
        pace->is_slow = pace->was_slow && pace->records < SLOW_RECORDS;
        pace->was_slow = pace->records < SLOW_RECORDS;
        pace->spent_us = pace->records = 0;
    }
}

void turns_begin_slice(struct turns *turns)
{
    turns->round += turns->postponed ? 0 : 1;
    turns->postponed = false;
    turns->until_us = 0;
}

bool turns_take(struct turns *turns, struct task_pace *pace, bool drained, int64_t now_us)
{
    if (pace->round == turns->round) {
        return false;
    }
    if (turns->until_us == 0 && (drained || now_us >= turns->resume_us)) {
        turns->until_us = now_us + SLICE_US;
    }
    if (now_us >= turns->until_us) {
        turns->postponed = true;
        return false;
    }
    pace->round = turns->round;
    return true;
}

void turns_end(struct turns *turns, int64_t now_us)
{
    turns->resume_us = now_us + SLICE_US;
}
