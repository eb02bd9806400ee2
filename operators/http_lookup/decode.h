/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decode: turns the body of an answer into plain UTF-8. It goes by the first bytes, with which no
 * JSON begins, and not by headers: libcurl would refuse a good body for a wrong Content-Encoding.
 */
#ifndef LEAT_HTTP_LOOKUP_DECODE_H
#define LEAT_HTTP_LOOKUP_DECODE_H

#include "http_base/transfer.h"

/** Undoes gzip and deflate, and reads a byte order mark. The new body is in scratch memory, and is
 * `cut` above `limit`. A damaged one stays as it is. */
void decode_answer(leat_context *ctx, struct web_answer *answer, size_t limit);

#endif
