/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operator for the tests of reading state. It keeps the last value of each key, and its reader
 * forwards these as they are. A value's first byte can make the reader do something else:
 *
 *   *  It forwards the row 100 times.
 *   !  It fails.
 *   <  It forwards a key below the bounds.
 *   =  It tries to write.
 */
#include "leat/operator.h"

enum { REPEATS = 100 };

static leat_status forward_row(leat_store *store, leat_context *ctx, leat_record row)
{
    int first = row.value.size == 0 ? 0 : *(const char *)row.value.data;
    leat_log(ctx, LEAT_LOG_ERROR, "read %.*s", (int)row.key.size, (const char *)row.key.data);
    if (first == '!') {
        return leat_fail(ctx, LEAT_ERR_RECORD, "this row is broken");
    }
    if (first == '=') {
        return leat_remove(store, row.key);
    }
    row.key.size -= first == '<' ? 1 : 0;
    leat_status status = LEAT_OK;
    for (int i = 0; i < (first == '*' ? REPEATS : 1) && status == LEAT_OK; i++) {
        status = leat_forward(ctx, 0, &row);
    }
    return status;
}

static leat_status read_rows(void *self, leat_context *ctx, leat_bytes from, leat_bytes to)
{
    leat_cursor *cursor = NULL;
    leat_record row = {0};
    leat_status status = leat_scan(self, from, to, 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &row.key, &row.value)) == LEAT_OK) {
        status = forward_row(self, ctx, row);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status init(leat_context *ctx, void **self)
{
    leat_store *store = NULL;
    leat_declare_reader(ctx, read_rows);
    leat_status status = leat_store_open(ctx, "rows", &store);
    *self = store;
    return status;
}

static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    leat_status status = leat_put(self, record->key, record->value);
    return status == LEAT_OK ? leat_forward(ctx, 0, record) : status;
}

static const leat_store_spec stores[] = {{"rows", "the last value of each key", 0}, {0}};

static const leat_operator descriptor = {
    LEAT_OPERATOR_SIZES, .name = "readable",
    .version = "1",      .summary = "Keeps the last value of each key.",
    .stores = stores,    .init = init,
    .process = process};

const leat_operator *leat_operator_entry(void)
{
    return &descriptor;
}
