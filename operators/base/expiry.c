/* SPDX-License-Identifier: Apache-2.0 */
#include "expiry.h"

#include "base/try.h"
#include "record/extensions/work_count.h"
#include "stored.h"

#include <stdlib.h>

enum { ADOPTED_AT_ONCE = 1000, TIME_SIZE = 8, NO_TIME = -1 };

/* Times and the ttl are cut here, so that their sums fit. */
#define LIMIT_MS (INT64_C(1) << 61)

static const leat_bytes start_key = {"start", 5};

/* Both are NO_TIME for a key without an entry. */
struct entry {
    int64_t time_ms, timer_ms;
};

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t now_of(leat_context *ctx)
{
    int64_t now = leat_stream_time(ctx);
    return now > LIMIT_MS ? LIMIT_MS : larger(now, 0);
}

static int64_t round_up(const struct expiry *expiry, int64_t time_ms)
{
    int64_t step = larger(expiry->ttl_ms / EXPIRY_STEPS_PER_TTL, 1);
    return (time_ms + step - 1) / step * step;
}

/* ---- Memory. Reading `touched` for each record would cost a count 45 % more. ---- */

enum { SLOT_BITS = 14, SLOT_KEY_LIMIT = 55 };

/* The key has an entry with this time or a later one, and a timer that is early enough. */
struct expiry_slot {
    int64_t time_ms;
    unsigned char size, key[SLOT_KEY_LIMIT]; /* The size 0 means none. */
};

static inline struct expiry_slot *slot_of(const struct expiry *expiry, leat_bytes key)
{
    const uint64_t golden = UINT64_C(0x9e3779b97f4a7c15);
    const unsigned char *bytes = key.data;
    size_t size = key.size > SLOT_KEY_LIMIT ? 0 : key.size, i = 0;
    uint64_t hash = size, word = 0;
    for (; i + sizeof word <= size; i += sizeof word) {
        memcpy(&word, bytes + i, sizeof word);
        hash = (hash ^ word) * golden;
        hash ^= hash >> 32;
    }
    for (word = 0; i < size; i++) {
        word = word << 8 | bytes[i];
    }
    return &expiry->slots[(hash ^ word) * golden >> (64 - SLOT_BITS)];
}

static inline bool holds(const struct expiry_slot *slot, leat_bytes key)
{
    return slot->size == key.size && memcmp(slot->key, key.data, key.size) == 0;
}

static bool has_timer_in_time(const struct expiry *expiry, struct entry entry)
{
    return entry.timer_ms != NO_TIME && entry.timer_ms <= entry.time_ms + expiry->ttl_ms;
}

static void remember(const struct expiry *expiry, struct expiry_slot *slot, leat_bytes key,
                     struct entry entry)
{
    if (key.size <= SLOT_KEY_LIMIT && *expiry->work_count != expiry->written_work &&
        has_timer_in_time(expiry, entry)) {
        slot->time_ms = entry.time_ms;
        slot->size = (unsigned char)key.size;
        memcpy(slot->key, key.data, key.size);
    }
}

/* ---- The stores ---- */

static leat_status load_start(const struct expiry *expiry, int64_t *start_ms)
{
    leat_bytes value;
    leat_status status = leat_get(expiry->settings, start_key, &value);
    if (status != LEAT_OK || !stored_take_time(&value, start_ms)) {
        *start_ms = NO_TIME;
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static inline leat_status load_entry(const struct expiry *expiry, leat_bytes key,
                                     struct entry *entry)
{
    leat_bytes value;
    uint64_t time = 0, timer = 0;
    leat_status status = leat_get(expiry->touched, key, &value);
    bool found = status == LEAT_OK && stored_take(&value, &time, TIME_SIZE) &&
                 stored_take(&value, &timer, TIME_SIZE);
    *entry =
        found ? (struct entry){(int64_t)time, (int64_t)timer} : (struct entry){NO_TIME, NO_TIME};
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status put_entry(const struct expiry *expiry, leat_bytes key, struct entry entry)
{
    unsigned char value[2 * TIME_SIZE];
    stored_put(value, (uint64_t)entry.time_ms, TIME_SIZE);
    stored_put(value + TIME_SIZE, (uint64_t)entry.timer_ms, TIME_SIZE);
    return leat_put(expiry->touched, key, (leat_bytes){value, sizeof value});
}

/* Puts the entry of a key that has no timer, and sets one for its expiry. */
static leat_status put_with_timer(const struct expiry *expiry, leat_context *ctx, leat_bytes key,
                                  int64_t time_ms)
{
    const struct entry entry = {time_ms, time_ms + expiry->ttl_ms};
    TRY(put_entry(expiry, key, entry));
    return leat_timer_set(ctx, LEAT_STREAM_TIME, EXPIRY_TIMER_CHECK, entry.timer_ms, key);
}

static leat_status remove_entry(const struct expiry *expiry, leat_bytes key)
{
    if (expiry->slots != NULL) {
        struct expiry_slot *slot = slot_of(expiry, key);
        slot->size = holds(slot, key) ? 0 : slot->size;
    }
    return leat_remove(expiry->touched, key);
}

static leat_status cancel_timer(leat_context *ctx, leat_bytes key, struct entry entry)
{
    return entry.timer_ms == NO_TIME
               ? LEAT_OK
               : leat_timer_cancel(ctx, LEAT_STREAM_TIME, EXPIRY_TIMER_CHECK, entry.timer_ms, key);
}

/* ---- The start ---- */

leat_status expiry_open(struct expiry *expiry, leat_context *ctx, leat_store *keys)
{
    int64_t ttl_ms = leat_param_int(ctx, "ttl"), start_ms = NO_TIME;
    *expiry = (struct expiry){.ttl_ms = ttl_ms > LIMIT_MS ? LIMIT_MS : ttl_ms,
                              .work_count = leat_extension(ctx, LEAT_WORK_COUNT),
                              .keys = keys};
    expiry->slots = ttl_ms > 0 ? calloc((size_t)1 << SLOT_BITS, sizeof *expiry->slots) : NULL;
    if (ttl_ms > 0 && expiry->slots == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = leat_store_open(ctx, "touched", &expiry->touched);
    if (status == LEAT_OK) {
        status = leat_store_open(ctx, "settings", &expiry->settings);
    }
    if (status == LEAT_OK) {
        status = load_start(expiry, &start_ms);
    }
    expiry->active = ttl_ms > 0 || start_ms != NO_TIME;
    return status;
}

void expiry_close(struct expiry *expiry)
{
    free(expiry->slots);
}

static leat_status put_start(const struct expiry *expiry, leat_context *ctx)
{
    int64_t now = now_of(ctx);
    unsigned char value[TIME_SIZE];
    stored_put(value, (uint64_t)round_up(expiry, now), TIME_SIZE);
    leat_status status = leat_put(expiry->settings, start_key, (leat_bytes){value, sizeof value});
    if (status == LEAT_OK) {
        status = stored_find_any(expiry->keys);
    }
    if (status == LEAT_OK) {
        status = leat_timer_set(ctx, LEAT_STREAM_TIME, EXPIRY_TIMER_ADOPT, now, (leat_bytes){0});
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status settle(struct expiry *expiry, leat_context *ctx)
{
    int64_t start_ms = NO_TIME;
    TRY(load_start(expiry, &start_ms));
    if ((start_ms != NO_TIME) == (expiry->ttl_ms > 0)) {
        expiry->settled = *expiry->work_count != expiry->written_work;
        expiry->active = expiry->ttl_ms > 0 || !expiry->settled;
        return LEAT_OK;
    }
    expiry->written_work = *expiry->work_count;
    return expiry->ttl_ms > 0 ? put_start(expiry, ctx) : leat_remove(expiry->settings, start_key);
}

leat_status expiry_take_record(struct expiry *expiry, leat_context *ctx, const leat_record *record)
{
    if (record->timestamp_ms < 0 && expiry->ttl_ms > 0) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the record has no timestamp; a ttl needs one");
    }
    return expiry->settled ? LEAT_OK : settle(expiry, ctx);
}

/* ---- Keys ---- */

static leat_status renew(const struct expiry *expiry, leat_context *ctx, leat_bytes key,
                         struct entry entry, int64_t time_ms, int64_t *expired_ms)
{
    int64_t now = now_of(ctx), start_ms = NO_TIME;
    TRY(load_start(expiry, &start_ms));
    int64_t before = larger(entry.time_ms, start_ms);
    *expired_ms = before + expiry->ttl_ms <= now ? before + expiry->ttl_ms : EXPIRY_ALIVE;
    entry.time_ms = larger(before, round_up(expiry, time_ms));
    if (has_timer_in_time(expiry, entry)) {
        return put_entry(expiry, key, entry);
    }
    leat_status status = cancel_timer(ctx, key, entry); /* It is from a longer ttl. */
    return status == LEAT_OK ? put_with_timer(expiry, ctx, key, entry.time_ms) : status;
}

leat_status expiry_touch(struct expiry *expiry, leat_context *ctx, leat_bytes key, int64_t least_ms,
                         int64_t *expired_ms)
{
    struct expiry_slot *slot = slot_of(expiry, key);
    int64_t now = larger(now_of(ctx), least_ms > LIMIT_MS ? LIMIT_MS : least_ms);
    *expired_ms = EXPIRY_ALIVE;
    if (slot->time_ms >= now && holds(slot, key)) {
        return LEAT_OK;
    }
    struct entry entry;
    TRY(load_entry(expiry, key, &entry));
    if (entry.time_ms >= now && has_timer_in_time(expiry, entry)) {
        remember(expiry, slot, key, entry);
        return LEAT_OK;
    }
    expiry->written_work = *expiry->work_count;
    return renew(expiry, ctx, key, entry, now, expired_ms);
}

static leat_status judge(const struct expiry *expiry, leat_context *ctx, struct entry entry,
                         int64_t *expired_ms)
{
    int64_t now = now_of(ctx), start_ms = NO_TIME;
    leat_status status =
        entry.time_ms + expiry->ttl_ms > now ? LEAT_OK : load_start(expiry, &start_ms);
    int64_t end_ms = larger(entry.time_ms, start_ms) + expiry->ttl_ms;
    *expired_ms = start_ms != NO_TIME && end_ms <= now ? end_ms : EXPIRY_ALIVE;
    return status;
}

leat_status expiry_look_up(struct expiry *expiry, leat_context *ctx, leat_bytes key,
                           int64_t *expired_ms)
{
    struct expiry_slot *slot = slot_of(expiry, key);
    *expired_ms = EXPIRY_ALIVE;
    if (slot->time_ms + expiry->ttl_ms > now_of(ctx) && holds(slot, key)) {
        return LEAT_OK;
    }
    struct entry entry;
    leat_status status = load_entry(expiry, key, &entry);
    if (status == LEAT_OK) {
        remember(expiry, slot, key, entry);
        status = judge(expiry, ctx, entry, expired_ms);
    }
    return status;
}

leat_status expiry_check(const struct expiry *expiry, leat_context *ctx, leat_bytes key,
                         int64_t *expired_ms)
{
    struct entry entry;
    TRY(load_entry(expiry, key, &entry));
    return judge(expiry, ctx, entry, expired_ms);
}

leat_status expiry_forget(const struct expiry *expiry, leat_context *ctx, leat_bytes key)
{
    struct entry entry;
    TRY(load_entry(expiry, key, &entry));
    TRY(cancel_timer(ctx, key, entry));
    return remove_entry(expiry, key);
}

/* ---- Timers ---- */

/* Gives entries to the keys from before the start, in steps, so that it is no long callback. */
static leat_status adopt(const struct expiry *expiry, leat_context *ctx, const leat_timer *timer,
                         int64_t start_ms)
{
    leat_cursor *cursor = NULL;
    leat_bytes key, value;
    leat_status status = leat_scan(expiry->keys, timer->key, (leat_bytes){0}, 0, &cursor);
    for (int count = 0; status == LEAT_OK && (status = leat_next(cursor, &key, &value)) == LEAT_OK;
         count++) {
        if (count == ADOPTED_AT_ONCE) {
            status = leat_timer_set(ctx, LEAT_STREAM_TIME, EXPIRY_TIMER_ADOPT, timer->time_ms, key);
            break;
        }
        struct entry entry;
        status = load_entry(expiry, key, &entry);
        if (status == LEAT_OK && entry.time_ms == NO_TIME) {
            status = put_with_timer(expiry, ctx, key, start_ms);
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status check(const struct expiry *expiry, leat_context *ctx, const leat_timer *timer,
                         int64_t start_ms, bool *expires)
{
    struct entry entry;
    TRY(load_entry(expiry, timer->key, &entry));
    int64_t time_ms = larger(entry.time_ms, start_ms);
    *expires = time_ms + expiry->ttl_ms <= timer->time_ms;
    return *expires ? remove_entry(expiry, timer->key)
                    : put_with_timer(expiry, ctx, timer->key, time_ms);
}

leat_status expiry_timer(const struct expiry *expiry, leat_context *ctx, const leat_timer *timer,
                         bool *expires)
{
    int64_t start_ms = NO_TIME;
    leat_status status = expiry->ttl_ms > 0 ? load_start(expiry, &start_ms)
                                            : leat_remove(expiry->settings, start_key);
    *expires = false;
    if (status != LEAT_OK) {
        return status;
    }
    if (start_ms == NO_TIME) {
        return timer->id == EXPIRY_TIMER_CHECK ? remove_entry(expiry, timer->key) : LEAT_OK;
    }
    return timer->id == EXPIRY_TIMER_CHECK ? check(expiry, ctx, timer, start_ms, expires)
                                           : adopt(expiry, ctx, timer, start_ms);
}

bool expiry_is_for_all_keys(const leat_stored *stored)
{
    return stored->timer != NULL ? stored->timer->id == EXPIRY_TIMER_ADOPT
                                 : stored_is_in(stored, "settings");
}

/* ---- Reading ---- */

leat_status expiry_read(const struct expiry *expiry, leat_context *ctx, leat_bytes from,
                        leat_bytes to)
{
    leat_cursor *cursor = NULL;
    leat_record row = {.timestamp_ms = -1};
    leat_status status = leat_scan(expiry->keys, from, to, 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &row.key, &row.value)) == LEAT_OK) {
        int64_t expired_ms = EXPIRY_ALIVE;
        if (expiry->ttl_ms > 0) {
            status = expiry_check(expiry, ctx, row.key, &expired_ms);
        }
        if (status == LEAT_OK && expired_ms == EXPIRY_ALIVE) {
            row.key = stored_record_key(row.key);
            status = leat_forward(ctx, 0, &row);
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}
