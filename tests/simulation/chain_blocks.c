/* SPDX-License-Identifier: Apache-2.0 */
/*
 * In some seeds a chain also holds its records in the blocks of join_streams, which lie in a write
 * buffer and have an index in memory. That may change no result, so the oracle knows nothing of it.
 * Ordinary writes keep count and checksum of each key's held records, and the blocks must agree.
 */
#include "scenario.h"

#include "base/hash.h"
#include "join_streams/blocks.h"
#include "record/extensions/write_buffer.h"

#include <stdlib.h>
#include <string.h>

/* Five records fill a block, so blocks close within a transaction too. */
enum { WAIT_MS = 1500, PADDING_SIZE = 6000, BLOCK_TIMER_ID = 0 };

struct holder {
    void *chain;
    struct blocks blocks;
};

struct total {
    uint32_t count, sum;
};

static const leat_operator *chain;

static void count_item(struct total *total, const struct block_item *item, uint32_t factor)
{
    total->count += factor;
    total->sum += factor * hash_crc32c((uint32_t)item->time, item->stored.data, item->stored.size);
}

static leat_status read_total(const struct holder *holder, leat_bytes key, struct total *total)
{
    leat_bytes value;
    leat_status status = leat_get(holder->blocks.options.store, key, &value);
    *total = (struct total){0};
    if (status == LEAT_OK) {
        memcpy(total, value.data, sizeof *total);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* A factor of UINT32_MAX takes the item off. */
static leat_status change_total(struct holder *holder, const struct block_item *item,
                                uint32_t factor)
{
    struct total total;
    leat_status status = read_total(holder, item->key, &total);
    count_item(&total, item, factor);
    return status == LEAT_OK ? leat_put(holder->blocks.options.store, item->key,
                                        (leat_bytes){&total, sizeof total})
                             : status;
}

static leat_status check_key(const struct holder *holder, leat_context *context, leat_bytes key)
{
    struct total expected, found = {0};
    struct block_item *items = NULL;
    size_t count = 0;
    leat_status status = read_total(holder, key, &expected);
    if (status == LEAT_OK) {
        const struct block_range all = {.key = key, .latest = INT64_MAX - 1, .limit = SIZE_MAX};
        status = blocks_find(&holder->blocks, context, &all, &items, &count);
    }
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        count_item(&found, &items[i], 1);
    }
    ensure(status != LEAT_OK || (found.count == expected.count && found.sum == expected.sum));
    return status;
}

static leat_status hold_and_process(void *self, leat_context *context, const leat_record *record)
{
    struct holder *holder = self;
    size_t size = record->value.size + PADDING_SIZE;
    char *stored = memset(leat_scratch(context, size), 0, size);
    memcpy(stored, record->value.data, record->value.size);
    const struct block_item item = {
        .time = record->timestamp_ms, .key = record->key, .stored = {stored, size}};
    leat_status status = check_key(holder, context, record->key);
    status = status == LEAT_OK ? change_total(holder, &item, 1) : status;
    status = status == LEAT_OK ? blocks_add(&holder->blocks, context, &item) : status;
    return status == LEAT_OK ? chain->process(holder->chain, context, record) : status;
}

static leat_status expire_or_fire(void *self, leat_context *context, const leat_timer *timer)
{
    struct holder *holder = self;
    if (timer->id != BLOCK_TIMER_ID) {
        return chain->timer(holder->chain, context, timer);
    }
    uint64_t number = get_u64((const uint8_t *)timer->key.data + 1);
    leat_bytes rest = {0};
    leat_status status = blocks_get(&holder->blocks, context, number, &rest);
    while (status == LEAT_OK && rest.size > 0) {
        struct block_item item;
        status = blocks_take_item(context, &rest, &item);
        status = status == LEAT_OK ? change_total(holder, &item, UINT32_MAX) : status;
    }
    status = status == LEAT_OK ? blocks_remove(&holder->blocks, number) : status;
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static void settle(void *self, bool succeeded)
{
    blocks_settle(&((struct holder *)self)->blocks, succeeded);
}

static leat_status flush(void *self, leat_context *context)
{
    return blocks_flush(&((struct holder *)self)->blocks, context);
}

static void close_holder(void *self)
{
    blocks_free(&((struct holder *)self)->blocks);
    free(self);
}

static leat_status open_holder(leat_context *context, void **self)
{
    static const struct leat_write_buffer buffer = {settle, flush};
    const struct leat_write_buffers *buffers = leat_extension(context, LEAT_WRITE_BUFFER);
    struct blocks_options options = {
        .indexed = buffers->indexed(context), .wait = WAIT_MS, .width = INT64_MAX};
    struct holder *holder = memory_allocate(sizeof *holder);
    leat_declare_flags(context, LEAT_NODE_NO_CACHE);
    buffers->declare(context, &buffer);
    leat_status status = leat_store_open(context, "held", &options.store);
    status = status == LEAT_OK ? blocks_load(&holder->blocks, context, options) : status;
    status = status == LEAT_OK ? chain->init(context, &holder->chain) : status;
    if (status != LEAT_OK) {
        close_holder(holder);
        return status;
    }
    *self = holder;
    return LEAT_OK;
}

bool chain_has_blocks(const struct scenario *scenario)
{
    return scenario->seed % 25 == 19 && scenario->topology != TOPOLOGY_COPY &&
           scenario->topology != TOPOLOGY_WALL && scenario->topology != TOPOLOGY_WINDOWS;
}

const leat_operator *chain_with_blocks(const leat_operator *inner)
{
    static leat_store_spec stores[] = {{0}, {"held", "blocks, and their total per key", 1}, {0}};
    static leat_operator descriptor;
    chain = inner;
    stores[0] = inner->stores[0];
    descriptor = *inner;
    descriptor.stores = stores;
    descriptor.init = open_holder;
    descriptor.process = hold_and_process;
    descriptor.timer = expire_or_fire;
    descriptor.close = close_holder;
    return &descriptor;
}
