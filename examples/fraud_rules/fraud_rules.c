/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fraud_rules: gives an alert for each rule that a payment breaks. A rule limits what one card may
 * spend within some minutes. The key of a payment is its card, and that of a rule is its name.
 */
#include <leat/json.h>
#include <leat/keyed.h>

enum { PAYMENTS = 0 }; /* This map has the card's recent payments, named by their number. */
enum { CENT_PLACES = 2, MINUTE_MS = 60000, KEPT_MINUTES = 24 * 60 };

struct card {
    int64_t payment_count;
};

static const leat_member members[] = {
    LEAT_MEMBER(struct card, payment_count),
    {0},
};

/* This is a value of PAYMENTS. */
struct payment {
    int64_t time_ms, cents;
};

static int64_t cents_after(leat_context *ctx, int64_t time_ms)
{
    int64_t cents = 0;
    for (leat_entry entry = {0}; leat_map_next(ctx, PAYMENTS, &entry);) {
        const struct payment *payment = entry.value.data;
        if (payment->time_ms > time_ms && __builtin_add_overflow(cents, payment->cents, &cents)) {
            leat_reject(ctx, "the card's payments are too large for 64 bits");
        }
    }
    return cents;
}

static leat_status apply_rule(leat_context *ctx, const leat_entry *rule, int64_t now_ms)
{
    enum { MINUTES, MOST, FIELD_COUNT };
    leat_json_field fields[FIELD_COUNT] = {
        [MINUTES] = {.name = "minutes"},
        [MOST] = {.name = "most"},
    };
    leat_status status = leat_json_read(ctx, rule->value, fields, FIELD_COUNT);
    if (status != LEAT_OK) {
        return status;
    }
    int64_t minutes = leat_field_integer(ctx, &fields[MINUTES], 0);
    if (minutes < 1 || minutes > KEPT_MINUTES) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"minutes\" of rule \"%.*s\" must be 1 to %d",
                         (int)rule->name.size, (const char *)rule->name.data, KEPT_MINUTES);
    }
    int64_t cents = cents_after(ctx, now_ms - minutes * MINUTE_MS);
    if (cents > leat_field_integer(ctx, &fields[MOST], CENT_PLACES)) {
        leat_json_writer *json = leat_json_begin(ctx);
        leat_json_put_text(json, "rule", rule->name);
        leat_json_put_integer(json, "spent", cents, CENT_PLACES);
        leat_emit(ctx, 0, leat_json_end(json));
    }
    return LEAT_OK;
}

/* Only payments come here. Leat stores the rules itself. */
static leat_status process(leat_context *ctx, void *state, const leat_record *record)
{
    struct card *card = state;
    leat_json_field amount = {.name = "amount"};
    leat_status status = leat_json_read(ctx, record->value, &amount, 1);
    if (status != LEAT_OK) {
        return status;
    }
    const struct payment payment = {record->timestamp_ms,
                                    leat_field_integer(ctx, &amount, CENT_PLACES)};
    int64_t end_ms = payment.time_ms + (int64_t)KEPT_MINUTES * MINUTE_MS;
    leat_map_put_until(ctx, PAYMENTS, leat_name_of_int(ctx, card->payment_count++), &payment,
                       sizeof payment, end_ms);
    leat_key_expire(ctx, end_ms);

    for (leat_entry rule = {0}; status == LEAT_OK && leat_broadcast_next(ctx, &rule);) {
        status = apply_rule(ctx, &rule, payment.time_ms);
    }
    return status;
}

static const leat_port inputs[] = {
    {.name = "payments", .summary = "the payments, by card"},
    {.name = "rules", .summary = "the rules, by name"},
    {0},
};

LEAT_KEYED_OPERATOR(.name = "fraud_rules", .version = "1.0.0",
                    .summary = "checks payments against rules that change", .inputs = inputs,
                    .broadcast = "rules", .state_size = sizeof(struct card), .members = members,
                    .process = process);
