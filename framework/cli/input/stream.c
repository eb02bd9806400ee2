/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bytes move through three buffers: `packed` as they were read, `encoded` after gzip, and `text`
 * after iconv. Each step moves about one chunk at most, so memory does not depend on the input's
 * size or on how well it compresses.
 */
#include "cli/input/stream.h"

#include "base/log.h"
#include "base/try.h"

#include <errno.h>
#include <iconv.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

enum { CHUNK = 256 << 10, GZIP_WINDOW_BITS = 16 + MAX_WBITS };

enum step { STEP_UNDECIDED, STEP_COPY, STEP_CONVERT };

struct stream {
    int file;
    struct stream_options options;
    uint64_t size;
    struct buffer packed, encoded, text;
    bool packed_ended, encoded_ended, text_ended;
    enum step unpacking, decoding;
    z_stream gzip;
    bool in_member; /* A gzip file is a series of members, each with its own checksum. */
    iconv_t converter;
    const char *encoding;
    struct error failure; /* It waits until the text before it has been parsed. */
};

struct signature {
    const char *bytes;
    size_t size;
    const char *encoding; /* of a byte order mark */
    const char *format;   /* of a binary file */
    bool of_records;      /* Nobody means it as one record's value, and lines cut its records. */
};

static const struct signature gzip_signature = {"\x1f\x8b\x08", 3, NULL, NULL};

static const struct signature signatures[] = {
    {BYTE_ORDER_MARK, 3, "UTF-8", NULL},
    {"\xff\xfe\0\0", 4, "UTF-32LE", NULL}, /* It begins like the mark of UTF-16LE. */
    {"\0\0\xfe\xff", 4, "UTF-32BE", NULL},
    {"\xff\xfe", 2, "UTF-16LE", NULL},
    {"\xfe\xff", 2, "UTF-16BE", NULL},
    {"PK\3\4", 4, NULL, "a zip archive or a spreadsheet; unpack it or save it as CSV"},
    {"\xd0\xcf\x11\xe0", 4, NULL, "a spreadsheet; save it as CSV"},
    {"PAR1\x15", 5, NULL, "a Parquet file; export it as CSV or JSON"},
    {"Obj\1", 4, NULL, "an Avro container file; export it as JSON", true},
    {"\x28\xb5\x2f\xfd", 4, NULL, "compressed with zstd; unpack it"},
    {"\3757zXZ", 5, NULL, "compressed with xz; unpack it"},
    {"BZh91AY&SY", 10, NULL, "compressed with bzip2; unpack it"},
};

enum match { MATCH_NO, MATCH_YES, MATCH_NOT_YET };

/* Waits only while the bytes could still become the signature, so a typed line is not held up. */
static enum match match(const struct buffer *buffer, bool ended, const struct signature *signature)
{
    size_t size = buffer->size < signature->size ? buffer->size : signature->size;
    if (size > 0 && memcmp(buffer->data, signature->bytes, size) != 0) {
        return MATCH_NO;
    }
    if (size == signature->size) {
        return MATCH_YES;
    }
    return ended ? MATCH_NO : MATCH_NOT_YET;
}

static void drop_front(struct buffer *buffer, size_t size)
{
    ensure(size <= buffer->size);
    if (size > 0) {
        buffer->size -= size;
        memmove(buffer->data, buffer->data + size, buffer->size);
    }
}

static void move_all(struct buffer *from, struct buffer *to)
{
    buffer_append(to, from->data, from->size);
    from->size = 0;
}

#define fail(stream, ...)                                                                          \
    (void)error_set(&(stream)->failure, STATUS_BAD_RECORD, ERROR_OTHER, __VA_ARGS__)

/* ---- Reading ---- */

static enum status copy_out(int file, const uint8_t *data, size_t size, struct error *error)
{
    while (size > 0) {
        ssize_t written = write(file, data, size);
        if (written < 0 && errno != EINTR) {
            return error_set(error, STATUS_FATAL, ERROR_IO,
                             "cannot keep a copy in a temporary file: %s; TMPDIR names the place",
                             strerror(errno));
        }
        data += written > 0 ? written : 0;
        size -= written > 0 ? (size_t)written : 0;
    }
    return STATUS_OK;
}

static enum status read_chunk(struct stream *stream, int timeout_ms, struct error *error)
{
    uint64_t left = stream->options.size - stream->size;
    if (left == 0) {
        stream->packed_ended = true;
        return STATUS_OK;
    }
    struct pollfd ready = {.fd = stream->file, .events = POLLIN};
    int found = poll(&ready, 1, timeout_ms);
    if (found == 0) {
        return STATUS_RETRY;
    }
    size_t wanted = left < CHUNK ? (size_t)left : CHUNK;
    uint8_t *at = buffer_extend(&stream->packed, wanted);
    ssize_t size = found < 0 ? -1 : read(stream->file, at, wanted);
    stream->packed.size -= wanted - (size > 0 ? (size_t)size : 0);
    if (size < 0) {
        return errno == EINTR || errno == EAGAIN
                   ? STATUS_RETRY
                   : error_set(error, STATUS_FATAL, ERROR_IO, "%s", strerror(errno));
    }
    if (size == 0 && stream->options.size != UINT64_MAX) {
        return error_set(error, STATUS_FATAL, ERROR_IO, "it became shorter while it was read");
    }
    stream->size += (uint64_t)size;
    stream->packed_ended = size == 0;
    return stream->options.copy < 0 ? STATUS_OK
                                    : copy_out(stream->options.copy, at, (size_t)size, error);
}

/* ---- gzip ---- */

/* Returns whether it took or gave any byte. */
static bool inflate_chunk(struct stream *stream)
{
    struct buffer *packed = &stream->packed;
    z_stream *gzip = &stream->gzip;
    if (!stream->in_member) {
        size_t zeros = 0; /* Tapes and some archivers pad a file with them. */
        while (zeros < packed->size && packed->data[zeros] == 0) {
            zeros++;
        }
        drop_front(packed, zeros);
        if (packed->size == 0) {
            stream->encoded_ended = stream->packed_ended;
            return false;
        }
        ensure(inflateReset(gzip) == Z_OK);
    }
    gzip->next_in = packed->data;
    gzip->avail_in = (uInt)packed->size;
    gzip->next_out = buffer_extend(&stream->encoded, CHUNK);
    gzip->avail_out = CHUNK;
    int result = inflate(gzip, Z_NO_FLUSH);
    stream->encoded.size -= gzip->avail_out;
    drop_front(packed, packed->size - gzip->avail_in);
    stream->in_member = result != Z_STREAM_END;
    if (result == Z_OK || result == Z_STREAM_END) {
        return true;
    }
    if (result != Z_BUF_ERROR) {
        fail(stream, "the gzip data is damaged: %s",
             gzip->msg != NULL ? gzip->msg : zError(result));
    } else if (stream->packed_ended) {
        fail(stream, "the gzip data is cut off");
    }
    return false;
}

/* Returns whether another call may give more without a read. */
static bool unpack(struct stream *stream)
{
    if (stream->unpacking == STEP_UNDECIDED) {
        enum match found = match(&stream->packed, stream->packed_ended, &gzip_signature);
        if (found == MATCH_NOT_YET) {
            return false;
        }
        stream->unpacking = found == MATCH_YES ? STEP_CONVERT : STEP_COPY;
        ensure(found == MATCH_NO || inflateInit2(&stream->gzip, GZIP_WINDOW_BITS) == Z_OK);
    }
    if (stream->unpacking == STEP_CONVERT) {
        return inflate_chunk(stream);
    }
    move_all(&stream->packed, &stream->encoded);
    stream->encoded_ended = stream->packed_ended;
    return false;
}

/* ---- Encodings ---- */

static bool converter_open(const char *encoding, iconv_t *converter)
{
    *converter = iconv_open("UTF-8", encoding);
    return (intptr_t)*converter != -1;
}

bool stream_knows_encoding(const char *name)
{
    iconv_t converter;
    /* To iconv, "" is the locale's encoding, and a suffix such as //IGNORE drops characters. */
    if (*name == 0 || strchr(name, '/') != NULL || !converter_open(name, &converter)) {
        return false;
    }
    (void)iconv_close(converter);
    return true;
}

static void choose_decoding(struct stream *stream)
{
    stream->encoding = stream->options.encoding;
    for (size_t i = 0; i < sizeof signatures / sizeof *signatures; i++) {
        const struct signature *signature = &signatures[i];
        if (signature->format == NULL && stream->options.raw) {
            continue;
        }
        enum match found = match(&stream->encoded, stream->encoded_ended, signature);
        if (found == MATCH_NO) {
            continue;
        }
        if (found == MATCH_NOT_YET) {
            return;
        }
        if (signature->format != NULL && (stream->options.text_only || signature->of_records)) {
            fail(stream, "this is not text but %s", signature->format);
            return;
        }
        if (signature->format != NULL) {
            log_warn("produce", "stdin is cut into lines, although it begins as if it were %s",
                     signature->format);
            break;
        }
        drop_front(&stream->encoded, signature->size);
        stream->encoding = strcmp(signature->encoding, "UTF-8") == 0 ? NULL : signature->encoding;
        break;
    }
    if (stream->encoding == NULL) {
        stream->decoding = STEP_COPY;
    } else if (converter_open(stream->encoding, &stream->converter)) {
        stream->decoding = STEP_CONVERT;
    } else {
        fail(stream, "the iconv of this system cannot convert %s", stream->encoding);
    }
}

/* With `in` NULL, iconv gives up a character that it holds back for a combining one. */
static int convert_into(struct stream *stream, char **in, size_t *in_left)
{
    int cause = E2BIG;
    while (cause == E2BIG) {
        size_t out_left = CHUNK;
        char *out = (char *)buffer_extend(&stream->text, out_left);
        cause = iconv(stream->converter, in, in_left, &out, &out_left) == (size_t)-1 ? errno : 0;
        stream->text.size -= out_left;
    }
    return cause;
}

static void convert(struct stream *stream)
{
    char *in = (char *)stream->encoded.data;
    size_t left = stream->encoded.size;
    int cause = left == 0 ? 0 : convert_into(stream, &in, &left);
    drop_front(&stream->encoded, stream->encoded.size - left);
    if (cause == EINVAL && stream->encoded_ended) {
        fail(stream, "the text ends within a character of %s", stream->encoding);
    } else if (cause != 0 && cause != EINVAL) {
        fail(stream, "the text is not %s%s", stream->encoding,
             stream->encoding == stream->options.encoding ? "; give another --encoding"
                                                          : ", which its byte order mark names");
    } else if (stream->encoded_ended) {
        (void)convert_into(stream, NULL, NULL);
    }
}

static void decode(struct stream *stream)
{
    if (stream->decoding == STEP_UNDECIDED) {
        choose_decoding(stream);
    }
    if (stream->decoding == STEP_COPY) {
        move_all(&stream->encoded, &stream->text);
    } else if (stream->decoding == STEP_CONVERT) {
        convert(stream);
    }
    stream->text_ended = stream->encoded_ended && stream->failure.status == STATUS_OK;
}

/* ---- The stream ---- */

struct stream *stream_open(int file, const struct stream_options *options, struct window *window)
{
    ensure(file >= 0);
    struct stream *stream = memory_allocate(sizeof *stream);
    stream->file = file;
    stream->options = *options;
    stream->unpacking = options->gzip ? STEP_UNDECIDED : STEP_COPY;
    *window = (struct window){.text = "", .line = 1};
    return stream;
}

void stream_close(struct stream *stream)
{
    if (stream->unpacking == STEP_CONVERT) {
        (void)inflateEnd(&stream->gzip);
    }
    if (stream->decoding == STEP_CONVERT) {
        (void)iconv_close(stream->converter);
    }
    buffer_finish(&stream->packed);
    buffer_finish(&stream->encoded);
    buffer_finish(&stream->text);
    free(stream);
}

static enum status produce_text(struct stream *stream, int timeout_ms, struct error *error)
{
    size_t before = stream->text.size;
    while (stream->failure.status == STATUS_OK) {
        bool more = unpack(stream);
        decode(stream);
        if (stream->text.size > before || stream->text_ended) {
            return STATUS_OK;
        }
        if (!more && stream->failure.status == STATUS_OK) {
            TRY(read_chunk(stream, timeout_ms, error));
        }
    }
    *error = stream->failure;
    return error->status;
}

enum status stream_fill(struct stream *stream, struct window *window, int timeout_ms,
                        struct error *error)
{
    ensure(!window->ended);
    drop_front(&stream->text, stream->text.size - window->size);
    enum status status = produce_text(stream, timeout_ms, error);
    window->text = stream->text.data == NULL ? "" : (const char *)stream->text.data;
    window->size = stream->text.size;
    window->ended = stream->text_ended;
    if (status == STATUS_BAD_RECORD) {
        return error_prefix(error, "line %" PRIu64, window_line_at(window, window->size));
    }
    return status;
}

uint64_t stream_size(const struct stream *stream)
{
    return stream->size;
}
