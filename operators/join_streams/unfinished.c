/* SPDX-License-Identifier: Apache-2.0 */
#include "unfinished.h"

#include "base/stored.h"
#include "base/try.h"

enum { NUMBER_SIZE = 8, RANGE_NUMBERS = 4, HEAD_SIZE = 1 + NUMBER_SIZE /* input and time */ };

static const leat_bytes range_key = {"range", 5}, key_key = {"key", 3}, record_key = {"record", 6};

leat_status unfinished_put_record(leat_store *store, leat_context *ctx, const leat_record *record)
{
    unsigned char *head = leat_scratch(ctx, HEAD_SIZE + record->key.size);
    head[0] = (unsigned char)record->input;
    stored_put(head + 1, (uint64_t)record->timestamp_ms, NUMBER_SIZE);
    memcpy(head + HEAD_SIZE, record->key.data, record->key.size);
    TRY(leat_put(store, key_key, (leat_bytes){head, HEAD_SIZE + record->key.size}));
    return leat_put(store, record_key, stored_record(ctx, record, 0));
}

leat_status unfinished_put_range(leat_store *store, const struct partner_range *range)
{
    const uint64_t numbers[RANGE_NUMBERS] = {(uint64_t)range->earliest, (uint64_t)range->latest,
                                             range->from.block, range->from.offset};
    unsigned char value[sizeof numbers];
    for (size_t i = 0; i < RANGE_NUMBERS; i++) {
        stored_put(value + i * NUMBER_SIZE, numbers[i], NUMBER_SIZE);
    }
    return leat_put(store, range_key, (leat_bytes){value, sizeof value});
}

leat_status unfinished_get(leat_store *store, leat_context *ctx, leat_record *record,
                           struct partner_range *range)
{
    leat_bytes value, stored;
    uint64_t input = 0, offset = 0;
    *record = (leat_record){0};
    TRY(leat_get(store, range_key, &value));
    TRY(leat_get(store, key_key, &record->key));
    TRY(leat_get(store, record_key, &stored));
    if (!stored_take_time(&value, &range->earliest) || !stored_take_time(&value, &range->latest) ||
        !stored_take(&value, &range->from.block, NUMBER_SIZE) ||
        !stored_take(&value, &offset, NUMBER_SIZE) || !stored_take(&record->key, &input, 1) ||
        input > 1 || !stored_take_time(&record->key, &record->timestamp_ms) ||
        !stored_record_take(ctx, stored, record)) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "the store \"unfinished\" holds what is no record");
    }
    range->from.offset = (uint32_t)offset;
    record->input = (uint32_t)input;
    return LEAT_OK;
}

leat_status unfinished_remove(leat_store *store)
{
    TRY(leat_remove(store, range_key));
    TRY(leat_remove(store, key_key));
    return leat_remove(store, record_key);
}
