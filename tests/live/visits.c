/* SPDX-License-Identifier: Apache-2.0 */
/*
 * visits: numbers the orders of a customer, and adds up their cents until the customer pauses. So
 * an order or a timer that is lost, repeated or out of order changes the results.
 *
 * It is built with two structs, which replace each other while the job runs.
 */
#include <inttypes.h>
#include <stdio.h>

#include <leat/json.h>
#include <leat/keyed.h>

enum { PAUSE_TIMER = 0, PAUSE_MS = 600 }; /* expected.sql has the same pause. */
enum { PRODUCT, CENTS, FIELD_COUNT };
enum { RESULT_SIZE = 160 };

#ifdef OTHER_STRUCT
#define VERSION "2.0.0"
struct customer {
    int32_t last_product;
    int64_t visit_cents;
    int64_t orders;
};
#else
#define VERSION "1.0.0"
struct customer {
    int64_t orders;
    int64_t visit_cents;
};
#endif

static const leat_member members[] = {
#ifdef OTHER_STRUCT
    LEAT_MEMBER(struct customer, last_product),
#endif
    LEAT_MEMBER(struct customer, orders),
    LEAT_MEMBER(struct customer, visit_cents),
    {0},
};

static leat_status process(leat_context *ctx, void *state, const leat_record *order)
{
    struct customer *customer = state;
    leat_json_field fields[] = {[PRODUCT] = {.name = "product"}, [CENTS] = {.name = "cents"}};
    leat_status status = leat_json_read(ctx, order->value, fields, FIELD_COUNT);
    if (status != LEAT_OK) {
        return status;
    }
    int64_t product = leat_field_integer(ctx, &fields[PRODUCT], 0);
    int64_t cents = leat_field_integer(ctx, &fields[CENTS], 0);
#ifdef OTHER_STRUCT
    customer->last_product = (int32_t)product;
#endif
    customer->orders++;
    customer->visit_cents += cents;
    leat_key_timer(ctx, PAUSE_TIMER, order->timestamp_ms + PAUSE_MS);

    char text[RESULT_SIZE];
    int size = snprintf(text, sizeof text,
                        "{\"product\":%" PRId64 ",\"cents\":%" PRId64 ",\"number\":%" PRId64
                        ",\"visit_cents\":%" PRId64 "}",
                        product, cents, customer->orders, customer->visit_cents);
    leat_record result = *order;
    result.value = (leat_bytes){text, (size_t)size};
    return leat_forward(ctx, 0, &result);
}

static leat_status end_visit(leat_context *ctx, void *state, const leat_timer *due)
{
    (void)ctx, (void)due;
    struct customer *customer = state;
    customer->visit_cents = 0;
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "visits", .version = VERSION,
                    .summary = "numbers the orders of a customer, and adds up each visit",
                    .state_size = sizeof(struct customer), .process = process, .timer = end_visit,
                    .members = members);
