/* SPDX-License-Identifier: Apache-2.0 */
/* leat_driver_prove must find each wrong answer to leat_declare_split. */
#include "leat/testing.h"

#include <criterion/criterion.h>
#include <string.h>

enum { PREFIX_SIZE = 2, WAIT_MS = 25 };

static enum fault {
    NO_FAULT,
    TELLS_NO_KEYS,
    TAKES_TIMER_KEY,
    TAKES_STORED_ID,
    COPIES_KEYED_ENTRY,
    REFUSES,
    FORWARDS,
    GIVES_NO_FUNCTION
} fault;

/* The operator keeps the first value of a key, an id, and reports it by a timer. The keys of both
   have a prefix. */
static leat_bytes prefixed(leat_context *ctx, const char *prefix, leat_bytes key)
{
    char *made = memcpy(leat_scratch(ctx, PREFIX_SIZE + key.size), prefix, PREFIX_SIZE);
    memcpy(made + PREFIX_SIZE, key.data, key.size);
    return (leat_bytes){made, PREFIX_SIZE + key.size};
}

static leat_bytes without_prefix(leat_bytes key)
{
    return (leat_bytes){(const char *)key.data + PREFIX_SIZE, key.size - PREFIX_SIZE};
}

static leat_status find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    (void)self;
    if (fault == REFUSES) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "not today");
    }
    if (fault == FORWARDS) {
        return leat_forward(ctx, 0, &(leat_record){.key = stored->key});
    }
    if (fault == TAKES_STORED_ID && stored->timer == NULL) {
        stored->record_key = stored->value;
    } else if (fault != TAKES_TIMER_KEY || stored->timer == NULL) {
        stored->record_key = without_prefix(stored->key);
    }
    return fault == COPIES_KEYED_ENTRY ? LEAT_NOT_FOUND : LEAT_OK;
}

static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_time(ctx, LEAT_TIME_RELEASES, 0);
    if (fault != TELLS_NO_KEYS) {
        leat_declare_split(ctx, fault == GIVES_NO_FUNCTION ? NULL : find_key);
    }
    return leat_store_open(ctx, "ids", (leat_store **)self);
}

static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    leat_bytes id;
    leat_status status = leat_get(self, prefixed(ctx, "e:", record->key), &id);
    if (status != LEAT_NOT_FOUND) {
        return status;
    }
    leat_save(self, prefixed(ctx, "e:", record->key), record->value.data, record->value.size);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, record->timestamp_ms + WAIT_MS,
                          prefixed(ctx, "t:", record->key));
}

static leat_status timer(void *self, leat_context *ctx, const leat_timer *due)
{
    leat_record result = {.key = without_prefix(due->key)};
    leat_bytes entry = prefixed(ctx, "e:", result.key);
    leat_status status = leat_get(self, entry, &result.value);
    status = status == LEAT_OK ? leat_forward(ctx, 0, &result) : status;
    return status == LEAT_OK || status == LEAT_NOT_FOUND ? leat_remove(self, entry) : status;
}

/* Returns what leat_driver_prove says, which is "" if it finds nothing. */
static const char *prove(enum fault planted)
{
    static const leat_store_spec stores[] = {{.name = "ids"}, {0}};
    static const leat_operator first_id = {
        LEAT_OPERATOR_SIZES, .name = "first_id", .version = "1",     .summary = "reports an id",
        .stores = stores,    .init = init,       .process = process, .timer = timer};
    static char text[512];
    fault = planted;
    leat_driver *driver = leat_driver_create(&first_id, NULL);
    for (int i = 0; i < 12; i++) {
        const char key[] = {(char)('a' + i % 4), 0};
        const char id[] = {(char)('A' + i), 0};
        cr_assert_eq(leat_driver_send_text(driver, NULL, key, id, 1 + 5 * i), LEAT_OK);
    }
    bool passes = leat_driver_prove(driver, 1, 4);
    (void)snprintf(text, sizeof text, "%s", leat_driver_error(driver));
    cr_assert_eq(passes, text[0] == 0);
    leat_driver_destroy(driver);
    return text;
}

static void expect_found(enum fault planted, const char *part)
{
    const char *text = prove(planted);
    cr_assert(strstr(text, ", state split among ") != NULL && strstr(text, part) != NULL, "%s",
              text);
}

Test(driver_split, proves_right_keys)
{
    cr_assert_str_empty(prove(NO_FAULT));
}

Test(driver_split, does_not_split_an_operator_that_tells_no_keys)
{
    cr_assert_str_empty(prove(TELLS_NO_KEYS));
}

Test(driver_split, finds_the_key_of_a_timer_taken_for_the_record_key)
{
    expect_found(TAKES_TIMER_KEY, "found nothing");
}

Test(driver_split, finds_a_stored_id_taken_for_the_record_key)
{
    expect_found(TAKES_STORED_ID, "found nothing");
}

Test(driver_split, finds_a_keyed_entry_that_is_copied_to_all)
{
    expect_found(COPIES_KEYED_ENTRY, "outputs: expected nothing, found out ");
}

Test(driver_split, finds_keys_that_are_not_those_of_the_records)
{
    expect_found(GIVES_NO_FUNCTION, "outputs: ");
}

Test(driver_split, tells_of_a_refusal)
{
    expect_found(REFUSES,
                 "the state of \"test\" cannot be split; keep its partitions, or reset. Its "
                 "operator says: not today");
}

Test(driver_split, refuses_a_callback_that_forwards)
{
    expect_found(FORWARDS, "must not forward");
}
