/* SPDX-License-Identifier: Apache-2.0 */
/* Content: the bytes of a file. The same records always give the same bytes. */
#ifndef LEAT_FILES_CONTENT_H
#define LEAT_FILES_CONTENT_H

#include "http_base/body.h"
#include "outlets/files/layout.h"

#include <zlib.h>

/** The plugin sets the first two fields, and leaves the rest zero. It must not move. */
struct content {
    bool values; /* The lines are values, and not whole records. */
    bool compressed;
    bool deflating; /* `stream` is initialised. */
    z_stream stream;
    struct body lines, packed;
};

/** The bytes are valid until the next call. LEAT_ERR_RETRY: memory is short. */
leat_status content_make(struct content *content, leat_context *ctx, const struct file *file,
                         leat_bytes *bytes);
void content_finish(struct content *content);

#endif
