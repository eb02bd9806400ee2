/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/interruptions.h"

#include "base/bounds.h"
#include "base/clock.h"

enum {
    PAUSE_US = 100000,          /* No topic is deleted, created and filled in less time. */
    BACKLOG_PAUSE_US = 2000000, /* Large answers take long, and fill the queue. */
    LONGEST_DELAY_US = 1000000,
    PERIOD_US = 30000000,
    PAUSE_COST_US =
        2000000,     /* Under a quota every fetch pauses, so only one in this time counts, */
    PAUSE_BURST = 10 /* after so many. */
};

static void count(struct kafka_interruptions *interruptions, int64_t now_us)
{
    atomic_store(&interruptions->counted_us, now_us);
    atomic_fetch_add(&interruptions->count, 1);
}

void kafka_interruptions_note_metadata(struct kafka_interruptions *interruptions)
{
    count(interruptions, clock_monotonic_us(clock_system()));
}

static bool may_count_pause(struct kafka_interruptions *interruptions, int64_t now_us)
{
    int64_t paid_us = atomic_load(&interruptions->paid_until_us);
    if (paid_us - now_us >= (int64_t)PAUSE_BURST * PAUSE_COST_US) {
        return false;
    }
    atomic_store(&interruptions->paid_until_us,
                 (paid_us > now_us ? paid_us : now_us) + PAUSE_COST_US);
    return true;
}

void kafka_interruptions_note_fetch(struct kafka_interruptions *interruptions, bool failed,
                                    bool is_large, int64_t took_us, int64_t expected_us)
{
    /* A thread fetches for one handle from one broker. Its next request is due by this time. */
    static _Thread_local int64_t due_us;
    /* Recent answers were so late. A broker that is always slow does not pause. */
    static _Thread_local int64_t delay_us;
    int64_t now_us = clock_monotonic_us(clock_system());
    int64_t pause_us = is_large ? BACKLOG_PAUSE_US : PAUSE_US;
    bool paused =
        (due_us != 0 && now_us - took_us > due_us) || took_us > expected_us + delay_us + pause_us;
    delay_us = larger(smaller(took_us - expected_us, LONGEST_DELAY_US), delay_us * 7 / 8);
    due_us = now_us + pause_us;
    if (failed) {
        atomic_fetch_add(&interruptions->failed_fetches, 1);
    }
    if (failed || (paused && may_count_pause(interruptions, now_us)) ||
        now_us - atomic_load(&interruptions->counted_us) >= PERIOD_US) {
        count(interruptions, now_us);
    }
}
