/* SPDX-License-Identifier: Apache-2.0 */
/*
 * carts: adds up each user's shopping cart. A checkout sends the cart to the output `ordered`, and
 * a cart that has been left alone goes to the output `abandoned`. The key of a record is its user.
 */
#include <leat/json.h>
#include <leat/keyed.h>

#include <stdlib.h>

enum { ORDERED, ABANDONED }; /* The outputs, in the order of `outputs` below. */
enum { CENT_PLACES = 2, IDLE_TIMER = 0, COUNTRY_SIZE = 2 };

/* This is the state of a user. It is zero while the user has no cart. */
struct cart {
    int64_t pieces;
    int64_t cents;
    char country[COUNTRY_SIZE + 1];
};

static const leat_member members[] = {
    LEAT_MEMBER(struct cart, pieces),
    LEAT_MEMBER(struct cart, cents),
    LEAT_MEMBER(struct cart, country),
    {0},
};

static leat_status init(leat_context *ctx, void **self)
{
    int64_t *idle_ms = malloc(sizeof *idle_ms);
    if (idle_ms == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    *idle_ms = leat_param_int(ctx, "idle");
    *self = idle_ms;
    return LEAT_OK;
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

/* Sends a cart to an output, and removes it together with its timer. */
static void close_cart(leat_context *ctx, const struct cart *cart, uint32_t output)
{
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_open(json, "user", LEAT_JSON_OBJECT);
    leat_json_put_text(json, "id", leat_key(ctx));
    leat_json_put_text(json, "country", leat_text(cart->country));
    leat_json_close(json);
    leat_json_put_integer(json, "pieces", cart->pieces, 0);
    leat_json_put_integer(json, "total", cart->cents, CENT_PLACES);
    leat_emit(ctx, output, leat_json_end(json));
    leat_key_clear(ctx);
}

/* Adds the items of an event to the cart, and lets the cart's idle time begin again. */
static leat_status fill_cart(leat_context *ctx, struct cart *cart, const leat_record *event)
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
    leat_copy_text(ctx, cart->country, sizeof cart->country, country);
    const int64_t *idle_ms = leat_self(ctx);
    leat_key_timer(ctx, IDLE_TIMER, event->timestamp_ms + *idle_ms);
    return add_items(ctx, &fields[ITEMS], cart);
}

static leat_status process(leat_context *ctx, void *state, const leat_record *event)
{
    struct cart *cart = state;
    leat_json_field field = {.name = "action"};
    leat_status status = leat_json_read(ctx, event->value, &field, 1);
    if (status != LEAT_OK) {
        return status;
    }
    leat_bytes action = leat_json_bytes(ctx, &field);
    if (leat_equals(action, leat_text("add"))) {
        return fill_cart(ctx, cart, event);
    }
    if (!leat_equals(action, leat_text("checkout"))) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"action\" is neither \"add\" nor \"checkout\"");
    }
    bool is_open = cart->country[0] != '\0';
    if (is_open) {
        close_cart(ctx, cart, ORDERED);
    } else {
        leat_count(ctx, "empty_checkouts", 1);
    }
    return LEAT_OK;
}

static leat_status timer(leat_context *ctx, void *cart, const leat_timer *due)
{
    (void)due;
    close_cart(ctx, cart, ABANDONED);
    return LEAT_OK;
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

LEAT_KEYED_OPERATOR(.name = "carts", .version = "2.0.0",
                    .summary = "adds up shopping carts, until they are ordered or abandoned",
                    .params = params, .outputs = outputs, .state_size = sizeof(struct cart),
                    .members = members, .process = process, .timer = timer, .init = init,
                    .close = free);
