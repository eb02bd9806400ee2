/* SPDX-License-Identifier: Apache-2.0 */
#include "decode.h"

#include "base/scratch.h"
#include "record/bytes.h"

#include <iconv.h>
#include <stdlib.h>
#define ZLIB_CONST
#include <zlib.h>

enum { GZIP_OR_ZLIB = MAX_WBITS + 32 };

static void decompress(leat_context *ctx, struct web_answer *answer, size_t limit)
{
    unsigned char *plain = malloc(limit + 1);
    z_stream stream = {.next_in = answer->body.data,
                       .avail_in = (uInt)answer->body.size,
                       .next_out = plain,
                       .avail_out = (uInt)limit + 1};
    if (plain != NULL && inflateInit2(&stream, GZIP_OR_ZLIB) == Z_OK) {
        int code = inflate(&stream, Z_FINISH);
        /* gzip may have several members. */
        while (code == Z_STREAM_END && stream.avail_in > 0 && inflateReset(&stream) == Z_OK) {
            code = inflate(&stream, Z_FINISH);
        }
        if (code == Z_STREAM_END || stream.avail_out == 0) {
            answer->body = scratch_copy(ctx, plain, limit + 1 - stream.avail_out);
            answer->cut = answer->cut || stream.avail_out == 0;
        }
        (void)inflateEnd(&stream);
    }
    free(plain);
}

static void convert_utf16(leat_context *ctx, struct web_answer *answer)
{
    iconv_t converter = iconv_open("UTF-8", "UTF-16");
    if ((intptr_t)converter == -1) {
        return;
    }
    size_t left = answer->body.size;
    size_t room = 2 * left;
    char *from = memcpy(leat_scratch(ctx, left), answer->body.data, left); /* iconv lacks const. */
    char *text = leat_scratch(ctx, room + 1);
    char *to = text;
    if (iconv(converter, &from, &left, &to, &room) != (size_t)-1) {
        *to = 0;
        answer->body = (leat_bytes){text, (size_t)(to - text)};
    }
    (void)iconv_close(converter);
}

void decode_answer(leat_context *ctx, struct web_answer *answer, size_t limit)
{
    if (leat_bytes_begin_with(answer->body, "\x1f\x8b") ||
        leat_bytes_begin_with(answer->body, "\x78")) {
        decompress(ctx, answer, limit);
    }
    if (leat_bytes_begin_with(answer->body, "\xef\xbb\xbf")) {
        answer->body = (leat_bytes){(const char *)answer->body.data + 3, answer->body.size - 3};
    } else if (leat_bytes_begin_with(answer->body, "\xff\xfe") ||
               leat_bytes_begin_with(answer->body, "\xfe\xff")) {
        convert_utf16(ctx, answer);
    }
}
