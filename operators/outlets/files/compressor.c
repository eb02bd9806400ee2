/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/compressor.h"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

enum {
    STEP_SIZE = 64 << 10,
    LEVEL = 1,
    GZIP_WINDOW = MAX_WBITS + 16, /* The 16 asks zlib for gzip's header, which then has no time. */
    MEMORY_LEVEL = 8              /* zlib's default */
};

struct compressor {
    enum compression kind;
    z_stream gzip;
    ZSTD_CCtx *zstd;
};

struct compressor *compressor_create(enum compression kind)
{
    struct compressor *compressor = calloc(1, sizeof *compressor);
    if (compressor == NULL) {
        return NULL;
    }
    compressor->kind = kind;
    bool good = true;
    if (kind == COMPRESSION_GZIP) {
        good = deflateInit2(&compressor->gzip, LEVEL, Z_DEFLATED, GZIP_WINDOW, MEMORY_LEVEL,
                            Z_DEFAULT_STRATEGY) == Z_OK;
    } else if (kind == COMPRESSION_ZSTD) {
        ZSTD_CCtx *zstd = ZSTD_createCCtx();
        compressor->zstd = zstd;
        good = zstd != NULL &&
               ZSTD_isError(ZSTD_CCtx_setParameter(zstd, ZSTD_c_compressionLevel, LEVEL)) == 0 &&
               ZSTD_isError(ZSTD_CCtx_setParameter(zstd, ZSTD_c_checksumFlag, 1)) == 0;
    }
    if (!good) {
        compressor_destroy(compressor);
        return NULL;
    }
    return compressor;
}

void compressor_destroy(struct compressor *compressor)
{
    if (compressor != NULL) { /* Both libraries take a state that was never made. */
        (void)deflateEnd(&compressor->gzip);
        (void)ZSTD_freeCCtx(compressor->zstd);
        free(compressor);
    }
}

void compressor_begin(struct compressor *compressor)
{
    if (compressor->kind == COMPRESSION_GZIP) {
        (void)deflateReset(&compressor->gzip);
    } else if (compressor->kind == COMPRESSION_ZSTD) {
        (void)ZSTD_CCtx_reset(compressor->zstd, ZSTD_reset_session_only);
    }
}

static bool add_gzip(z_stream *stream, leat_bytes part, bool last, struct body *out)
{
    stream->next_in = part.data;
    stream->avail_in = (uInt)part.size;
    int result = Z_OK;
    while (result == Z_OK && (last || stream->avail_in > 0)) {
        stream->next_out = (Bytef *)body_reserve(out, STEP_SIZE);
        if (stream->next_out == NULL) {
            return false;
        }
        stream->avail_out = STEP_SIZE;
        result = deflate(stream, last ? Z_FINISH : Z_NO_FLUSH);
        out->size += STEP_SIZE - stream->avail_out;
    }
    return result == (last ? Z_STREAM_END : Z_OK);
}

static bool add_zstd(ZSTD_CCtx *stream, leat_bytes part, bool last, struct body *out)
{
    ZSTD_inBuffer from = {part.data, part.size, 0};
    size_t step = ZSTD_compressBound(part.size) + STEP_SIZE;
    size_t left = 0;
    do {
        ZSTD_outBuffer to = {body_reserve(out, step), step, 0};
        if (to.dst == NULL) {
            return false;
        }
        left = ZSTD_compressStream2(stream, &to, &from, last ? ZSTD_e_end : ZSTD_e_continue);
        if (ZSTD_isError(left) != 0) {
            return false;
        }
        out->size += to.pos;
    } while (last ? left > 0 : from.pos < from.size);
    return true;
}

bool compressor_add(struct compressor *compressor, leat_bytes part, bool last, struct body *out)
{
    if (compressor->kind == COMPRESSION_NONE) {
        return body_append(out, part.data, part.size);
    }
    return compressor->kind == COMPRESSION_GZIP ? add_gzip(&compressor->gzip, part, last, out)
                                                : add_zstd(compressor->zstd, part, last, out);
}
