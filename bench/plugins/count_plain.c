/* SPDX-License-Identifier: Apache-2.0 */
/* Forwards every third record of a key. It is the baseline of count_keyed.c. */
#include <leat/operator.h>

static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX); /* Sort the input by time. */
    leat_store *counts = NULL;
    leat_status status = leat_store_open(ctx, "counts", &counts);
    *self = counts;
    return status;
}

static leat_status process(void *counts, leat_context *ctx, const leat_record *record)
{
    int64_t count;
    leat_load(counts, record->key, &count, sizeof count); /* A new key starts at 0. */
    count++;
    leat_save(counts, record->key, &count, sizeof count);
    return count % 3 == 0 ? leat_forward(ctx, 0, record) : LEAT_OK;
}

const leat_operator *leat_operator_entry(void)
{
    static const leat_store_spec stores[] = {{.name = "counts"}, {0}};
    static const leat_operator third = {LEAT_OPERATOR_HEAD, .name = "count_plain", .stores = stores,
                                        .init = init, .process = process};
    return &third;
}
