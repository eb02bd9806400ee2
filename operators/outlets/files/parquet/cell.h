/* SPDX-License-Identifier: Apache-2.0 */
/* Cell: a JSON value that is not null, converted to the type of its column. */
#ifndef LEAT_FILES_PARQUET_CELL_H
#define LEAT_FILES_PARQUET_CELL_H

#include "leat/json.h"
#include "outlets/files/parquet/schema.h"

struct cell {
    uint32_t column; /* Its index is set by the caller. */
    uint32_t size;   /* of the text */
    union {
        int64_t integer; /* 0 or 1, a long, a scaled decimal, days or microseconds */
        double real;
        const char *text; /* in the record or in scratch memory */
    };
};

/** LEAT_ERR_RECORD names the column and the value that does not fit. */
leat_status cell_convert(leat_context *ctx, const struct column *column,
                         const leat_json_field *field, struct cell *cell);

#endif
