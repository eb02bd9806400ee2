/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rows: a batch reduced to its effect. For each row that is whether it was deleted, and the last
 * value of each cell after that. All of it lies in scratch memory, and its order depends only on
 * the records.
 */
#ifndef LEAT_HBASE_ROWS_H
#define LEAT_HBASE_ROWS_H

#include "http_base/template.h"

/** Only rows.c writes it. */
struct row_rules {
    struct query query;
    struct query_value *values;
    struct template *key;
    leat_bytes family;
    leat_bytes column; /* null: each field of the value is a cell */
    bool skips_tombstones;
    bool binds_object; /* query_bind checks the value, which saves a second scan. */
};

struct cell {
    leat_bytes column, value; /* The column lacks its family. Neither is null. */
};

/** A record's value, with that of the row's record before it unless a tombstone lies between. */
struct change {
    leat_bytes value;
    const struct change *earlier;
};

struct row {
    leat_bytes key;
    bool deleted;
    const struct change *last; /* NULL: the row gets no cell */
};

struct rows {
    struct row *items;
    size_t count;
    /* The rest belongs to rows.c. */
    struct cell *cells;
    size_t *slots;
    size_t capacity;
};

/** Reads the parameters. Call row_rules_finish in any case, also for rules that are all zero. */
leat_status row_rules_init(struct row_rules *rules, leat_context *ctx);
void row_rules_finish(struct row_rules *rules);

/** Failed records go to leat_outlet_reject, whose failure is returned. */
leat_status rows_reduce(struct rows *rows, const struct row_rules *rules, leat_context *ctx,
                        const leat_batch *batch);
/** Returns how many cells the row gets. They are valid until the next call. */
size_t rows_cells(struct rows *rows, const struct row_rules *rules, leat_context *ctx,
                  const struct row *row, const struct cell **cells);

#endif
