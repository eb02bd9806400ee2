/* SPDX-License-Identifier: Apache-2.0 */
/* Content: the format and the bytes of a file. The same records always give the same bytes. */
#ifndef LEAT_FILES_CONTENT_H
#define LEAT_FILES_CONTENT_H

#include "outlets/files/compressor.h"
#include "outlets/files/layout.h"

/** All zero before content_init. */
struct content {
    bool values;          /* A file holds values, and not whole records. */
    const char *suffix;   /* of each name */
    const char *type;     /* the header that tells S3 the type of each file */
    struct schema schema; /* It has no columns for JSON Lines. */
    enum compression compression;
    struct compressor *compressor;
    struct body lines, made;
};

/** Reads the parameters `lines`, `parquet` and `compression`. Call content_finish in any case. */
leat_status content_init(struct content *content, leat_context *ctx);
void content_finish(struct content *content);
/** The bytes are valid until the next call. LEAT_ERR_RETRY: memory is short. */
leat_status content_make(struct content *content, leat_context *ctx, const struct file *file,
                         leat_bytes *bytes);

#endif
