/* SPDX-License-Identifier: Apache-2.0 */
/* Compressor: makes one stream after another of gzip, of zstd, or of the bytes as they are. */
#ifndef LEAT_FILES_COMPRESSOR_H
#define LEAT_FILES_COMPRESSOR_H

#include "http_base/body.h"
#include "leat/operator.h"

enum compression { COMPRESSION_NONE, COMPRESSION_GZIP, COMPRESSION_ZSTD };

struct compressor;

/** NULL if memory is short. */
struct compressor *compressor_create(enum compression kind);
/** Takes NULL. */
void compressor_destroy(struct compressor *compressor);
/** Begins a stream, and drops an unfinished one. */
void compressor_begin(struct compressor *compressor);
/** Appends to `out`, and ends the stream if the part is the `last`. False if memory is short. */
bool compressor_add(struct compressor *compressor, leat_bytes part, bool last, struct body *out);

#endif
