/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rows: what the destination of a sink plugin holds, or should hold. See leat/testing.h.
 */
#ifndef LEAT_TESTING_ROWS_H
#define LEAT_TESTING_ROWS_H

#include "base/arena.h"
#include "base/bytes.h"
#include "leat/testing.h"

struct row {
    leat_bytes key, value;
};

struct leat_rows {
    struct arena arena; /* keys and values */
    struct row *rows;
    size_t count, capacity;
};

void rows_init(struct leat_rows *rows);
void rows_finish(struct leat_rows *rows);
/** What a record makes of them: one row a key with `keyed`, else a further row. */
void rows_write(struct leat_rows *rows, bool keyed, const leat_record *record);
/** Whether both hold the same; else appends to `text` how they differ. Sorts them with `any_order`.
 */
bool rows_same(struct leat_rows *expected, struct leat_rows *found, bool any_order,
               struct buffer *text);

#endif
