/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/content.h"

#include "http_base/line.h"
#include "record/print.h"

#include <stdlib.h>

enum {
    CHUNK_SIZE = 64 << 10, /* Lines are compressed while they are in the processor's cache. */
    GZIP_WINDOW = MAX_WBITS + 16, /* The 16 asks zlib for gzip's header, which then has no time. */
    MEMORY_LEVEL = 8              /* zlib's default */
};

static bool add_line(struct content *content, const leat_record *record)
{
    size_t room = content->values ? record->value.size : leat_print_record_room(record);
    char *to = body_reserve(&content->lines, room + 1);
    if (to == NULL) {
        return false;
    }
    to = content->values ? line_copy(to, record->value) : leat_print_record(to, record);
    *to++ = '\n';
    body_set_end(&content->lines, to);
    return true;
}

static bool begin_gzip(struct content *content)
{
    if (content->deflating) {
        return deflateReset(&content->stream) == Z_OK;
    }
    content->deflating = deflateInit2(&content->stream, Z_BEST_SPEED, Z_DEFLATED, GZIP_WINDOW,
                                      MEMORY_LEVEL, Z_DEFAULT_STRATEGY) == Z_OK;
    return content->deflating;
}

/* Moves the lines into `packed`. */
static bool pack(struct content *content, bool last)
{
    z_stream *stream = &content->stream;
    stream->next_in = (Bytef *)content->lines.data;
    stream->avail_in = (uInt)content->lines.size;
    content->lines.size = 0;
    int result = Z_OK;
    while (result == Z_OK && (last || stream->avail_in > 0)) {
        stream->next_out = (Bytef *)body_reserve(&content->packed, CHUNK_SIZE);
        if (stream->next_out == NULL) {
            return false;
        }
        stream->avail_out = CHUNK_SIZE;
        result = deflate(stream, last ? Z_FINISH : Z_NO_FLUSH);
        content->packed.size += CHUNK_SIZE - stream->avail_out;
    }
    return result == (last ? Z_STREAM_END : Z_OK);
}

leat_status content_make(struct content *content, leat_context *ctx, const struct file *file,
                         leat_bytes *bytes)
{
    content->lines.size = content->packed.size = 0;
    bool good = !content->compressed || begin_gzip(content);
    for (size_t i = 0; good && i < file->count; i++) {
        bool last = i + 1 == file->count;
        good = add_line(content, file->records[i]);
        if (good && content->compressed && (last || content->lines.size >= CHUNK_SIZE)) {
            good = pack(content, last);
        }
    }
    const struct body *made = content->compressed ? &content->packed : &content->lines;
    *bytes = (leat_bytes){made->data, made->size};
    return good ? LEAT_OK : leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
}

void content_finish(struct content *content)
{
    if (content->deflating) {
        (void)deflateEnd(&content->stream);
    }
    free(content->lines.data);
    free(content->packed.data);
}
