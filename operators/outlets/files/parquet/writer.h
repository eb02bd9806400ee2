/* SPDX-License-Identifier: Apache-2.0 */
/* Writer: makes a Parquet file of one row group, with PLAIN values and no dictionaries. */
#ifndef LEAT_FILES_PARQUET_WRITER_H
#define LEAT_FILES_PARQUET_WRITER_H

#include "outlets/files/compressor.h"
#include "outlets/files/parquet/row.h"

struct parquet_settings {
    const struct schema *schema;
    enum compression compression;
    struct compressor *compressor; /* of that kind */
};

/** Writes at least one row into `out`, which is empty. False if memory is short. */
bool parquet_write(const struct parquet_settings *settings, const struct row *const *rows,
                   size_t count, struct body *out);

#endif
