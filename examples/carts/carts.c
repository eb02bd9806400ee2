/* SPDX-License-Identifier: Apache-2.0 */
/*
 * carts: adds up each user's shopping cart. A checkout sends the cart to the output `ordered`, and
 * a cart that has been left alone goes to the output `abandoned`. The key of a record is its user.
 */
#include <leat/json.h>
#include <leat/operator.h>

#include <stdlib.h>
#include <string.h>

enum { ORDERED, ABANDONED }; /* The outputs, in the order of `outputs` below. */
enum { CENT_PLACES = 2, IDLE_TIMER = 0, COUNTRY_SIZE = 2 };

struct carts {
    int64_t idle_ms;
    leat_store *open;
};

/* The value in the store, for a user. */
struct cart {
    int64_t pieces;
    int64_t cents;
    int64_t abandoned_ms; /* The user's timer is set for this time. */
    char country[COUNTRY_SIZE];
};

static leat_status carts_init(leat_context *ctx, void **self)
{
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    leat_declare_output(ctx, ORDERED, LEAT_PORT_KEEPS_KEY, 0);
    leat_declare_output(ctx, ABANDONED, LEAT_PORT_KEEPS_KEY, 0);
    /* The timers give results, so the end of a complete input fires them. */
    leat_declare_time(ctx, LEAT_TIME_RELEASES, 0);

    struct carts *carts = calloc(1, sizeof *carts);
    if (carts == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    carts->idle_ms = leat_param_int(ctx, "idle");
    leat_status status = leat_store_open(ctx, "open", &carts->open);
    if (status != LEAT_OK) {
        free(carts);
        return status;
    }
    *self = carts;
    return LEAT_OK;
}

static bool has_text(leat_context *ctx, const leat_json_field *field, const char *text)
{
    leat_bytes found = leat_json_bytes(ctx, field);
    return found.size == strlen(text) && memcmp(found.data, text, found.size) == 0;
}

/* Adds one item of the array, such as {"price": 2.5, "quantity": 2}. */
static leat_status add_item(leat_context *ctx, leat_bytes item, struct cart *cart)
{
    enum { PRICE, QUANTITY, FIELD_COUNT };
    leat_json_field fields[FIELD_COUNT] = {
        [PRICE] = {.name = "price"},
        [QUANTITY] = {.name = "quantity"},
    };
    leat_status status = leat_json_read(ctx, item, fields, FIELD_COUNT);
    if (status != LEAT_OK) {
        return status;
    }
    int64_t price_cents = leat_field_integer(ctx, &fields[PRICE], CENT_PLACES);
    int64_t quantity = leat_field_integer(ctx, &fields[QUANTITY], 0);
    int64_t cents = 0;
    if (__builtin_mul_overflow(price_cents, quantity, &cents) ||
        __builtin_add_overflow(cart->cents, cents, &cart->cents) ||
        __builtin_add_overflow(cart->pieces, quantity, &cart->pieces)) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the cart is too large for 64 bits");
    }
    return LEAT_OK;
}

static leat_status add_items(leat_context *ctx, const leat_json_field *items, struct cart *cart)
{
    if (items->kind != LEAT_JSON_ARRAY) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"items\" is not an array");
    }
    leat_json_field name;
    leat_json_field item;
    size_t at = 0;
    while (leat_json_next(items->text, &at, &name, &item)) {
        leat_status status = add_item(ctx, item.text, cart);
        if (status != LEAT_OK) {
            return status;
        }
    }
    return LEAT_OK;
}

/* Sends a cart to an output, cancels its timer and removes it. */
static leat_status close_cart(const struct carts *carts, leat_context *ctx, leat_bytes user,
                              struct cart *cart, uint32_t output)
{
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_open(json, "user", LEAT_JSON_OBJECT);
    leat_json_put_text(json, "id", user);
    leat_json_put_text(json, "country", (leat_bytes){cart->country, COUNTRY_SIZE});
    leat_json_close(json);
    leat_json_put_integer(json, "pieces", cart->pieces, 0);
    leat_json_put_integer(json, "total", cart->cents, CENT_PLACES);

    const leat_record result = {.key = user, .value = leat_json_end(json)};
    leat_status status = leat_forward(ctx, output, &result);
    if (status != LEAT_OK) {
        return status;
    }
    leat_timer_move(ctx, LEAT_STREAM_TIME, IDLE_TIMER, user, &cart->abandoned_ms, 0);
    return leat_remove(carts->open, user);
}

/* Adds the items of an event to the cart, and lets the cart's idle time begin again. */
static leat_status fill_cart(const struct carts *carts, leat_context *ctx, const leat_record *event,
                             struct cart *cart)
{
    enum { COUNTRY, ITEMS, FIELD_COUNT };
    leat_json_field fields[FIELD_COUNT] = {
        [COUNTRY] = {.name = "user.country"},
        [ITEMS] = {.name = "items"},
    };
    leat_status status = leat_json_read(ctx, event->value, fields, FIELD_COUNT);
    if (status != LEAT_OK) {
        return status;
    }
    leat_bytes country = leat_json_bytes(ctx, &fields[COUNTRY]);
    if (country.size != COUNTRY_SIZE) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"user.country\" is not a code of two letters");
    }
    memcpy(cart->country, country.data, COUNTRY_SIZE);
    status = add_items(ctx, &fields[ITEMS], cart);
    if (status != LEAT_OK) {
        return status;
    }
    int64_t abandoned_ms = event->timestamp_ms + carts->idle_ms;
    leat_timer_move(ctx, LEAT_STREAM_TIME, IDLE_TIMER, event->key, &cart->abandoned_ms,
                    abandoned_ms);
    leat_save(carts->open, event->key, cart, sizeof *cart);
    return LEAT_OK;
}

static leat_status carts_process(void *self, leat_context *ctx, const leat_record *event)
{
    const struct carts *carts = self;
    leat_json_field action = {.name = "action"};
    leat_status status = leat_json_read(ctx, event->value, &action, 1);
    if (status != LEAT_OK) {
        return status;
    }

    /* A timer can fire late. So a cart whose time has come is closed here first. */
    struct cart cart;
    bool is_open = leat_load(carts->open, event->key, &cart, sizeof cart);
    if (is_open && event->timestamp_ms >= cart.abandoned_ms) {
        status = close_cart(carts, ctx, event->key, &cart, ABANDONED);
        if (status != LEAT_OK) {
            return status;
        }
        is_open = leat_load(carts->open, event->key, &cart, sizeof cart);
    }

    if (has_text(ctx, &action, "add")) {
        return fill_cart(carts, ctx, event, &cart);
    }
    if (!has_text(ctx, &action, "checkout")) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"action\" is neither \"add\" nor \"checkout\"");
    }
    if (!is_open) {
        leat_count(ctx, "empty_checkouts", 1);
        return LEAT_OK;
    }
    return close_cart(carts, ctx, event->key, &cart, ORDERED);
}

static leat_status carts_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    const struct carts *carts = self;
    struct cart cart;
    leat_load(carts->open, timer->key, &cart, sizeof cart);
    return close_cart(carts, ctx, timer->key, &cart, ABANDONED);
}

static const leat_param params[] = {
    {"idle", LEAT_PARAM_DURATION, "30m", "after so long without an event a cart is abandoned"},
    {0},
};

static const leat_port outputs[] = {
    {.name = "ordered", .summary = "a cart at its checkout"},
    {.name = "abandoned", .summary = "a cart that was left alone"},
    {0},
};

static const leat_store_spec stores[] = {
    {.name = "open", .summary = "a user -> the cart"},
    {0},
};

static const leat_operator description = {
    LEAT_OPERATOR_HEAD,
    .name = "carts",
    .version = "1.0.0",
    .summary = "adds up shopping carts, until they are ordered or abandoned",
    .params = params,
    .outputs = outputs,
    .stores = stores,
    .init = carts_init,
    .process = carts_process,
    .timer = carts_timer,
    .close = free,
};

const leat_operator *leat_operator_entry(void)
{
    return &description;
}
