/* SPDX-License-Identifier: Apache-2.0 */
/* Metadata: the header of each page and the footer of a file, as parquet.thrift defines them. */
#ifndef LEAT_FILES_PARQUET_METADATA_H
#define LEAT_FILES_PARQUET_METADATA_H

#include "outlets/files/compressor.h"
#include "outlets/files/parquet/schema.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "numbers are copied as they are");

enum physical_type {
    PHYSICAL_BOOLEAN = 0,
    PHYSICAL_INT32 = 1,
    PHYSICAL_INT64 = 2,
    PHYSICAL_DOUBLE = 5,
    PHYSICAL_BYTE_ARRAY = 6
};

/** A *chunk* is all pages of one column. Its sizes include the headers of the pages. */
struct chunk {
    int64_t offset, size, uncompressed_size;
    int64_t null_count;
    int64_t minimum, maximum; /* The minimum is the larger one if the column has no integer. */
};

enum physical_type metadata_physical_type(const struct column *column);
/** Both append to `out`, and return false if memory is short. */
bool metadata_put_page_header(struct body *out, size_t row_count, size_t uncompressed_size,
                              size_t size);
bool metadata_put_footer(struct body *out, const struct schema *schema,
                         enum compression compression, const struct chunk *chunks,
                         int64_t row_count);

#endif
