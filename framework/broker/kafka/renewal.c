/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/renewal.h"

/* librdkafka logs the same failure only every 30 s. So the third line comes after about a minute,
   and only a pause of more than two such intervals ends a series. */
enum { FAILING_MS = 55000, SERIES_GAP_MS = 70000 };

/* librdkafka has one thread for each connection. `first_ms` is 0 while that works. */
static _Thread_local struct {
    int64_t first_ms, last_ms;
} series;

bool kafka_renewal_note_failure(struct kafka_renewal *renewal, unsigned round, int64_t now_ms)
{
    if (series.first_ms == 0 || now_ms - series.last_ms > SERIES_GAP_MS) {
        series.first_ms = now_ms;
    }
    series.last_ms = now_ms;
    return now_ms - series.first_ms >= FAILING_MS &&
           atomic_compare_exchange_strong(&renewal->round, &round, round + 1);
}

void kafka_renewal_note_answer(struct kafka_renewal *renewal, unsigned round)
{
    series.first_ms = 0;
    unsigned answered = atomic_load_explicit(&renewal->answered_round, memory_order_relaxed);
    while (answered < round &&
           !atomic_compare_exchange_weak(&renewal->answered_round, &answered, round)) {
    }
}
