/* SPDX-License-Identifier: Apache-2.0 */
/* list: collects the values of each key, and gives them out in their order at a tombstone. */
#include "numbered.h"

static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY, 0);
    return leat_store_open(ctx, "state", (leat_store **)self);
}

static leat_status process(void *store, leat_context *ctx, const leat_record *record)
{
    leat_bytes head = numbered(ctx, record->key, 0), key; /* Item 0 holds the length. */
    if (record->value.data != NULL) {
        uint64_t length;
        leat_load(store, head, &length, sizeof length);
        length += 1;
        leat_save(store, head, &length, sizeof length);
        return leat_put(store, numbered(ctx, record->key, length), record->value);
    }
    leat_record out = *record;
    leat_cursor *cursor = NULL;
    leat_remove(store, head);
    leat_status status = leat_scan(store, (leat_bytes){head.data, head.size - 8}, (leat_bytes){0},
                                   LEAT_PREFIX, &cursor);
    while (status == LEAT_OK && leat_next(cursor, &key, &out.value) == LEAT_OK) {
        leat_remove(store, key);
        status = leat_forward(ctx, 0, &out);
    }
    return status;
}

static const leat_store_spec stores[] = {{"state", "a key and a number -> an item", 0}, {0}};

static const leat_operator description = {
    LEAT_OPERATOR_HEAD, .name = "list",
    .version = "1.0.0", .summary = "gives out the values of a key at a tombstone",
    .stores = stores,   .init = init,
    .process = process,
};

const leat_operator *leat_operator_entry(void)
{
    return &description;
}
