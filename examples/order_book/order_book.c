/* SPDX-License-Identifier: Apache-2.0 */
/*
 * order_book: matches limit orders by price, and at one price by their time. The key of a record
 * is its symbol. An order that is not filled at once rests in the map of its side.
 */
#include <leat/json.h>
#include <leat/keyed.h>

enum { BUYS, SELLS, PLACES }; /* These are the maps. PLACES finds a resting order by its id. */
enum { ACTION, ID, PRICE, QUANTITY, FIELD_COUNT };
enum { CENT_PLACES = 2, ID_SIZE = 40 };

struct book {
    int64_t sequence; /* It numbers the resting orders in the order of their arrival. */
};

static const leat_member members[] = {
    LEAT_MEMBER(struct book, sequence),
    {0},
};

/* This is a value of BUYS and SELLS. */
struct order {
    int64_t cents, quantity;
    char id[ID_SIZE];
};

/* This is a value of PLACES. */
struct place {
    int64_t side, cents, sequence;
};

/* Names an order so that the best one comes first: the highest buy, or the lowest sell. */
static leat_bytes name_of(leat_context *ctx, const struct place *place)
{
    int64_t rank = place->side == BUYS ? -place->cents : place->cents;
    return leat_name_join(ctx, leat_name_of_int(ctx, rank), leat_name_of_int(ctx, place->sequence));
}

static void emit_trade(leat_context *ctx, const char *buy, const char *sell, int64_t cents,
                       int64_t quantity)
{
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_text(json, "buy", leat_text(buy));
    leat_json_put_text(json, "sell", leat_text(sell));
    leat_json_put_integer(json, "price", cents, CENT_PLACES);
    leat_json_put_integer(json, "quantity", quantity, 0);
    leat_emit(ctx, 0, leat_json_end(json));
}

/* Fills the order from the other side as far as its price allows, at the resting orders' prices. */
static void match(leat_context *ctx, uint32_t side, struct order *order)
{
    bool buys = side == BUYS;
    uint32_t other = buys ? SELLS : BUYS;
    for (leat_entry best = {0}; order->quantity > 0 && leat_map_next(ctx, other, &best);) {
        struct order resting = *(const struct order *)best.value.data;
        if (buys ? resting.cents > order->cents : resting.cents < order->cents) {
            return;
        }
        int64_t quantity = order->quantity < resting.quantity ? order->quantity : resting.quantity;
        emit_trade(ctx, buys ? order->id : resting.id, buys ? resting.id : order->id, resting.cents,
                   quantity);
        order->quantity -= quantity;
        resting.quantity -= quantity;
        if (resting.quantity > 0) {
            leat_map_put(ctx, other, best.name, &resting, sizeof resting);
        } else {
            leat_map_remove(ctx, other, best.name);
            leat_map_remove(ctx, PLACES, leat_text(resting.id));
        }
    }
}

/* Reads a number above 0, and rejects the record if any digit would be cut off. */
static int64_t read_amount(leat_context *ctx, const leat_json_field *field, int places)
{
    int64_t amount = 0;
    bool exact = false;
    if (field->kind != LEAT_JSON_NUMBER ||
        !leat_json_integer(field->text, places, &amount, &exact) || !exact || amount <= 0) {
        leat_reject(ctx, "\"%s\" must be a number above 0 with at most %d decimal places",
                    field->name, places);
        return 0;
    }
    return amount;
}

static void add_order(leat_context *ctx, struct book *book, uint32_t side, leat_bytes id,
                      const leat_json_field *fields)
{
    struct order order = {.cents = read_amount(ctx, &fields[PRICE], CENT_PLACES),
                          .quantity = read_amount(ctx, &fields[QUANTITY], 0)};
    leat_copy_text(ctx, order.id, sizeof order.id, id);
    if (leat_map_find(ctx, PLACES, id).data != NULL) {
        leat_reject(ctx, "the book already has an order \"%s\"", order.id);
        return;
    }
    match(ctx, side, &order);
    if (order.quantity > 0) {
        const struct place place = {side, order.cents, book->sequence++};
        leat_map_put(ctx, side, name_of(ctx, &place), &order, sizeof order);
        leat_map_put(ctx, PLACES, id, &place, sizeof place);
    }
}

/* An order may have been filled before its cancel arrives, so an unknown id is only counted. */
static void cancel_order(leat_context *ctx, leat_bytes id)
{
    struct place place;
    if (leat_map_get(ctx, PLACES, id, &place, sizeof place)) {
        leat_map_remove(ctx, (uint32_t)place.side, name_of(ctx, &place));
        leat_map_remove(ctx, PLACES, id);
    } else {
        leat_count(ctx, "unknown_cancels", 1);
    }
}

static leat_status process(leat_context *ctx, void *book, const leat_record *record)
{
    leat_json_field fields[FIELD_COUNT] = {
        [ACTION] = {.name = "action"},
        [ID] = {.name = "id"},
        [PRICE] = {.name = "price"},
        [QUANTITY] = {.name = "quantity"},
    };
    leat_status status = leat_json_read(ctx, record->value, fields, FIELD_COUNT);
    if (status != LEAT_OK) {
        return status;
    }
    leat_bytes action = leat_json_bytes(ctx, &fields[ACTION]);
    leat_bytes id = leat_json_bytes(ctx, &fields[ID]);
    if (id.size == 0 || memchr(id.data, '\0', id.size) != NULL) {
        leat_reject(ctx, "\"id\" is missing, is empty or has a NUL character");
    } else if (leat_equals(action, leat_text("buy"))) {
        add_order(ctx, book, BUYS, id, fields);
    } else if (leat_equals(action, leat_text("sell"))) {
        add_order(ctx, book, SELLS, id, fields);
    } else if (leat_equals(action, leat_text("cancel"))) {
        cancel_order(ctx, id);
    } else {
        leat_reject(ctx, "\"action\" must be \"buy\", \"sell\" or \"cancel\"");
    }
    return LEAT_OK;
}

/* Gives one row for each resting order, with the best of each side first. */
static leat_status show(leat_context *ctx, void *book)
{
    (void)book;
    for (uint32_t side = BUYS; side <= SELLS; side++) {
        for (leat_entry entry = {0}; leat_map_next(ctx, side, &entry);) {
            const struct order *order = entry.value.data;
            leat_json_writer *json = leat_json_begin(ctx);
            leat_json_put_text(json, side == BUYS ? "buy" : "sell", leat_text(order->id));
            leat_json_put_integer(json, "price", order->cents, CENT_PLACES);
            leat_json_put_integer(json, "quantity", order->quantity, 0);
            leat_emit(ctx, 0, leat_json_end(json));
        }
    }
    return LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "order_book", .version = "1.0.0",
                    .summary = "matches limit orders by price and time",
                    .state_size = sizeof(struct book), .members = members, .process = process,
                    .show = show);
