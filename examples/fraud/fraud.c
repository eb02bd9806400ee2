/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fraud: passes a large payment that directly follows a small one of the same account within a
 * minute. The key of a record is its account.
 */
#include <leat/json.h>
#include <leat/operator.h>

#include <stdlib.h>

enum {
    CENT_PLACES = 2,
    SMALL_BELOW_CENTS = 100,
    LARGE_ABOVE_CENTS = 50000,
    WATCH_MS = 60000,
    WATCH_TIMER = 0
};

struct fraud {
    leat_store *watched; /* It has an entry for each account whose last payment was small. */
};

/* The value of an entry. */
struct watch {
    int64_t until_ms; /* The account's timer is set for this time. */
};

static leat_status fraud_init(leat_context *ctx, void **self)
{
    /* The rule depends on the order of an account's payments. Its timers only remove state. */
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY, 0);
    leat_declare_time(ctx, LEAT_TIME_EXPIRES, 0);

    struct fraud *fraud = calloc(1, sizeof *fraud);
    if (fraud == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = leat_store_open(ctx, "until", &fraud->watched);
    if (status != LEAT_OK) {
        free(fraud); /* Leat does not call close after an init that has failed. */
        return status;
    }
    *self = fraud;
    return LEAT_OK;
}

static leat_status start_watch(const struct fraud *fraud, leat_context *ctx,
                               const leat_record *payment, struct watch *watch)
{
    int64_t until_ms = payment->timestamp_ms + WATCH_MS;
    leat_timer_move(ctx, LEAT_STREAM_TIME, WATCH_TIMER, payment->key, &watch->until_ms, until_ms);
    leat_save(fraud->watched, payment->key, watch, sizeof *watch);
    return LEAT_OK;
}

static leat_status end_watch(const struct fraud *fraud, leat_context *ctx, leat_bytes account,
                             struct watch *watch)
{
    leat_timer_move(ctx, LEAT_STREAM_TIME, WATCH_TIMER, account, &watch->until_ms, 0);
    return leat_remove(fraud->watched, account);
}

static leat_status fraud_process(void *self, leat_context *ctx, const leat_record *payment)
{
    const struct fraud *fraud = self;
    leat_json_field amount = {.name = "amount"};
    leat_status status = leat_json_read(ctx, payment->value, &amount, 1);
    if (status != LEAT_OK) {
        return status;
    }
    /* This call fails the record by itself if the amount is not a number. */
    int64_t cents = leat_field_integer(ctx, &amount, CENT_PLACES);

    struct watch watch;
    bool is_watched = leat_load(fraud->watched, payment->key, &watch, sizeof watch);
    if (cents < SMALL_BELOW_CENTS) {
        return start_watch(fraud, ctx, payment, &watch);
    }
    if (!is_watched) {
        return LEAT_OK;
    }

    /* A timer can fire late, so the time decides, and not whether the entry is still there. */
    bool is_in_time = payment->timestamp_ms < watch.until_ms;
    status = end_watch(fraud, ctx, payment->key, &watch);
    if (status != LEAT_OK) {
        return status;
    }
    if (is_in_time && cents > LARGE_ABOVE_CENTS) {
        return leat_forward(ctx, 0, payment);
    }
    return LEAT_OK;
}

/* Removes the entry of an account that has made no further payment in its minute. */
static leat_status fraud_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    (void)ctx;
    const struct fraud *fraud = self;
    return leat_remove(fraud->watched, timer->key);
}

static const leat_store_spec stores[] = {
    {.name = "until", .summary = "an account -> the end of its minute"},
    {0},
};

static const leat_operator description = {
    LEAT_OPERATOR_HEAD,
    .name = "fraud",
    .version = "1.0.0",
    .summary = "passes a large payment that directly follows a small one",
    .stores = stores,
    .init = fraud_init,
    .process = fraud_process,
    .timer = fraud_timer,
    .close = free,
};

const leat_operator *leat_operator_entry(void)
{
    return &description;
}
