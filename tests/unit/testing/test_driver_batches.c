/* SPDX-License-Identifier: Apache-2.0 */
#include "leat/testing.h"

#include <criterion/criterion.h>
#include <string.h>

static bool
    takes_first; /* The operator has the fault that all records get the first one's answer. */

static leat_status prepare(void *self, leat_context *ctx, const leat_record *records,
                           leat_answer *answers, size_t count)
{
    (void)self, (void)ctx;
    for (size_t i = 0; i < count; i++) {
        answers[i].bytes = records[takes_first ? 0 : i].key;
    }
    return LEAT_OK;
}

static leat_status init(leat_context *ctx, void **self)
{
    (void)self;
    return leat_prepare(ctx, prepare, 4);
}

static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    return leat_forward(ctx, 0, &(leat_record){.key = record->key, .value = leat_prepared(ctx)});
}

static leat_driver *driver_with_records(void)
{
    static const leat_operator echo = {LEAT_OPERATOR_SIZES, .name = "echo",
                                       .version = "1",      .summary = "answers with the key",
                                       .init = init,        .process = process};
    leat_driver *driver = leat_driver_create(&echo, NULL);
    for (char key[] = "a"; key[0] < 'k'; key[0]++) {
        cr_assert_eq(leat_driver_send_text(driver, NULL, key, "v", 1), LEAT_OK);
    }
    return driver;
}

Test(driver_batches, proves_answers_that_do_not_depend_on_the_batch)
{
    leat_driver *driver = driver_with_records();
    cr_assert(leat_driver_prove(driver, 1, 8), "%s", leat_driver_error(driver));
    leat_driver_destroy(driver);
}

Test(driver_batches, finds_answers_that_do)
{
    takes_first = true;
    leat_driver *driver = driver_with_records();
    cr_assert_not(leat_driver_prove(driver, 1, 8));
    cr_assert_not_null(strstr(leat_driver_error(driver), "expected out"), "%s",
                       leat_driver_error(driver));
    leat_driver_destroy(driver);
}

static leat_status prepare_without_text(void *self, leat_context *ctx, const leat_record *records,
                                        leat_answer *answers, size_t count)
{
    (void)self, (void)records, (void)count;
    answers[0].status = leat_fail(ctx, LEAT_ERR_RECORD, "lost");
    return LEAT_OK;
}

static leat_status init_without_text(leat_context *ctx, void **self)
{
    (void)self;
    return leat_prepare(ctx, prepare_without_text, 1);
}

Test(driver_batches, says_where_the_text_of_an_answer_belongs)
{
    static const leat_operator mute = {LEAT_OPERATOR_SIZES,
                                       .name = "mute",
                                       .version = "1",
                                       .summary = "fails each record",
                                       .init = init_without_text,
                                       .process = process};
    leat_driver *driver = leat_driver_create(&mute, NULL);
    cr_assert_eq(leat_driver_send_text(driver, NULL, "k", "v", 1), LEAT_ERR_RECORD);
    cr_assert_not_null(strstr(leat_driver_error(driver), "into the answer's bytes"), "%s",
                       leat_driver_error(driver));
    leat_driver_destroy(driver);
}
