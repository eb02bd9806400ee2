/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fraud: passes a large payment that directly follows a small one of the same account within a
 * minute. The key of a record is its account.
 */
#include <leat/json.h>
#include <leat/keyed.h>

enum { CENT_PLACES = 2, SMALL_BELOW_CENTS = 100, LARGE_ABOVE_CENTS = 50000 };
enum { WATCH_MS = 60000 };

struct account {
    bool is_watched; /* Its last payment was small, and is less than a minute old. */
};

static const leat_member members[] = {
    LEAT_MEMBER(struct account, is_watched),
    {0},
};

static leat_status process(leat_context *ctx, void *state, const leat_record *payment)
{
    struct account *account = state;
    leat_json_field amount = {.name = "amount"};
    leat_status status = leat_json_read(ctx, payment->value, &amount, 1);
    if (status != LEAT_OK) {
        return status;
    }
    /* This call fails the record by itself if the amount is not a number. */
    int64_t cents = leat_field_integer(ctx, &amount, CENT_PLACES);

    if (cents < SMALL_BELOW_CENTS) {
        account->is_watched = true;
        leat_key_expire(ctx, payment->timestamp_ms + WATCH_MS);
        return LEAT_OK;
    }
    bool is_suspect = account->is_watched && cents > LARGE_ABOVE_CENTS;
    leat_key_clear(ctx);
    return is_suspect ? leat_forward(ctx, 0, payment) : LEAT_OK;
}

LEAT_KEYED_OPERATOR(.name = "fraud", .version = "3.0.0",
                    .summary = "passes a large payment that directly follows a small one",
                    .state_size = sizeof(struct account), .members = members, .process = process);
