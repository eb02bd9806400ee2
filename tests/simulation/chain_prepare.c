/* SPDX-License-Identifier: Apache-2.0 */
/*
 * In some seeds the chains look ahead. That may change no result, so the oracle knows nothing of
 * it. The answer is a checksum of the record, which shows if it reaches another one.
 */
#include "scenario.h"

#include "base/hash.h"

#include <string.h>

enum { RETRY_PER_10000 = 100, POISON_PER_10000 = 300 };

static struct sim *sim_of; /* NULL: the chains do not look ahead. */
static size_t most;

void chain_set_prepare(struct sim *sim, uint64_t seed)
{
    sim_of = seed % 7 == 3 ? sim : NULL;
    most = 2 + seed / 7 % 40;
}

static uint32_t checksum(const leat_record *record)
{
    uint32_t sum = hash_crc32c(0, &record->timestamp_ms, sizeof record->timestamp_ms);
    sum = hash_crc32c(sum, record->key.data, record->key.size);
    return hash_crc32c(sum, record->value.data, record->value.size);
}

static leat_status prepare(void *self, leat_context *context, const leat_record *records,
                           leat_answer *answers, size_t count)
{
    (void)self;
    ensure(count >= 1 && count <= most);
    uint32_t *sums = leat_scratch(context, count * sizeof *sums);
    for (size_t i = 0; i < count; i++) {
        sums[i] = checksum(&records[i]);
        answers[i].bytes = (leat_bytes){&sums[i], sizeof *sums};
    }
    if (count == 1) {
        return LEAT_OK;
    }
    sim_wait_us(sim_of, sim_between(sim_of, 0, 50000));
    if (sim_chance(sim_of, RETRY_PER_10000)) {
        answers[sim_below(sim_of, count)] = (leat_answer){LEAT_ERR_RETRY, {"busy", 4}};
    }
    return sim_chance(sim_of, POISON_PER_10000) ? LEAT_ERR_RECORD : LEAT_OK;
}

leat_status chain_declare_prepare(leat_context *context)
{
    return sim_of == NULL ? LEAT_OK : leat_prepare(context, prepare, most);
}

void chain_check_answer(leat_context *context, const leat_record *record)
{
    leat_bytes answer = leat_prepared(context);
    uint32_t sum = sim_of == NULL ? 0 : checksum(record);
    ensure(sim_of == NULL ||
           (answer.size == sizeof sum && memcmp(answer.data, &sum, sizeof sum) == 0));
}
