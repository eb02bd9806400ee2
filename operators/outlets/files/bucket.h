/* SPDX-License-Identifier: Apache-2.0 */
/* Bucket: S3, or a store that speaks its protocol, as the destination. */
#ifndef LEAT_FILES_BUCKET_H
#define LEAT_FILES_BUCKET_H

#include "http_base/transfer.h"

/** It must not move after bucket_init. */
struct bucket {
    struct web_service service;
    struct web_transfer transfer;
    char *prefix;     /* the path of `url`, decoded, and with a slash at either end */
    const char *type; /* the header that tells the type of each file */
};

/** Reads the parameters, and connects to nothing. Call bucket_finish in any case; it also takes a
 * bucket that is all zero. */
leat_status bucket_init(struct bucket *bucket, leat_context *ctx, const char *type);
void bucket_finish(struct bucket *bucket);
/** For `check --online`: tests the bucket and the credentials, and writes nothing. */
leat_status bucket_probe(struct bucket *bucket, leat_context *ctx, int64_t deadline_ms);
/** Stores the object, unless it `existed`. No answer is LEAT_ERR_RECORD. */
leat_status bucket_put(struct bucket *bucket, leat_context *ctx, const char *name, leat_bytes bytes,
                       int64_t deadline_ms, bool *existed);
/** Whether the object can be read, and has these bytes. */
bool bucket_holds(struct bucket *bucket, leat_context *ctx, const char *name, leat_bytes bytes,
                  int64_t deadline_ms);

#endif
