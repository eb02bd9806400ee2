/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operator that declares itself pure, but refuses the second record with the key "fickle". So a
 * held result passes its dry run, and fails at the commit.
 */
#include "leat/operator.h"

#include <stdatomic.h>
#include <string.h>

static leat_status fickle_init(leat_context *ctx, void **self)
{
    (void)self;
    leat_declare_flags(ctx, LEAT_NODE_PURE);
    return LEAT_OK;
}

static leat_status fickle_process(void *self, leat_context *ctx, const leat_record *record)
{
    static const char key[] = "fickle";
    static atomic_int calls;
    (void)self;
    if (record->key.size == strlen(key) && memcmp(record->key.data, key, strlen(key)) == 0 &&
        atomic_fetch_add(&calls, 1) == 1) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "not this time");
    }
    return leat_forward(ctx, 0, record);
}

const leat_operator *leat_operator_entry(void)
{
    static const leat_operator fickle = {
        LEAT_OPERATOR_SIZES, .name = "fickle",
        .version = "1",      .summary = "refuses a record that it has taken before",
        .init = fickle_init, .process = fickle_process,
    };
    return &fickle;
}
