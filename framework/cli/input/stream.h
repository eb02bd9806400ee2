/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A stream turns the bytes of a file descriptor into text: it unpacks gzip, drops a byte order
 * mark, and converts other encodings to UTF-8. Bytes without a mark or an encoding pass unchecked.
 */
#ifndef LEAT_CLI_INPUT_STREAM_H
#define LEAT_CLI_INPUT_STREAM_H

#include "codec/window.h"

struct stream_options {
    const char *encoding; /* a name of iconv, or NULL; a byte order mark overrules it */
    bool raw;             /* leave the mark and the encoding alone */
    bool gzip;            /* unpack the bytes if they begin as gzip does */
    bool text_only;       /* refuse all known binary formats; otherwise most only warn */
    uint64_t size;        /* read exactly this many bytes; UINT64_MAX = up to the end */
    int copy;             /* a descriptor that gets each byte as it was read; -1 = none */
};

struct stream;

bool stream_knows_encoding(const char *name);
/** The descriptors stay the caller's. `window` begins empty. */
struct stream *stream_open(int file, const struct stream_options *options, struct window *window);
void stream_close(struct stream *stream);
/** Appends text to the window, or marks it as ended. STATUS_RETRY: no text came within timeout_ms.
 * STATUS_BAD_RECORD: damaged gzip, or bytes that the encoding does not have. STATUS_FATAL: I/O. */
enum status stream_fill(struct stream *stream, struct window *window, int timeout_ms,
                        struct error *error);
/** How many bytes have been read from the descriptor. */
uint64_t stream_size(const struct stream *stream);

#endif
