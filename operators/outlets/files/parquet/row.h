/* SPDX-License-Identifier: Apache-2.0 */
/* Row: the cells of one record. Nulls have no cell, so a wide schema costs no memory for them. */
#ifndef LEAT_FILES_PARQUET_ROW_H
#define LEAT_FILES_PARQUET_ROW_H

#include "outlets/files/parquet/cell.h"
#include "outlets/sql/query.h"

struct row {
    size_t count;
    struct cell cells[];
};

struct row_reader;

/** Both arguments must outlive the reader. `path` lists the fields that name directories, and so
 *  need no column. NULL if memory is short. */
struct row_reader *row_reader_create(const struct schema *schema, const struct query *path);
/** Takes NULL. */
void row_reader_destroy(struct row_reader *reader);
/** Makes the row in scratch memory, and warns where fields and columns do not match.
 *  LEAT_ERR_RECORD: the value, which is not null, is not an object or does not fit. */
leat_status row_read(struct row_reader *reader, leat_context *ctx, leat_bytes value,
                     const struct row **row);

#endif
