/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The window is the text of an input that has been read but not yet parsed. The stream appends to
 * it, and the parser of a format takes records from its front.
 *
 * Every parser has a function `next` with these answers:
 *   STATUS_OK          a record, which is valid until the next call or fill
 *   STATUS_RETRY       the window holds no whole record; call again when it has been filled
 *   STATUS_NOT_FOUND   the input has ended
 *   STATUS_BAD_RECORD  the error names the line; the parser must not be called again
 *
 * A parser remembers how far it has scanned, so its time is linear however the text arrives. It
 * refuses a record past its limit without waiting for the record's end, which bounds the window.
 */
#ifndef LEAT_CODEC_WINDOW_H
#define LEAT_CODEC_WINDOW_H

#include "base/bytes.h"
#include "base/status.h"

#include <inttypes.h>
#include <string.h>

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
enum { BYTE_ORDER_MARK_SIZE = 3 };

struct window {
    const char *text; /* never NULL */
    size_t size;
    uint64_t line; /* of text[0], from 1 */
    bool ended;    /* nothing follows */
    bool paused;   /* nothing more waits now, and records should not be held back */
};

/** The text of one record and the line on which it begins. */
struct parsed {
    struct bytes text;
    uint64_t line;
};

static inline void window_take(struct window *window, size_t size, uint64_t lines)
{
    ensure(size <= window->size);
    window->text += size;
    window->size -= size;
    window->line += lines;
}

static inline uint64_t window_line_at(const struct window *window, size_t offset)
{
    uint64_t line = window->line;
    for (size_t i = 0; i < offset; i++) {
        line += window->text[i] == '\n' ? 1 : 0;
    }
    return line;
}

/** The size of the byte order mark that `text` begins with, or 0. Files that were joined by `cat`
 * have such marks in their middle. */
static inline size_t mark_size(const char *text, size_t size)
{
    return size >= BYTE_ORDER_MARK_SIZE && memcmp(text, BYTE_ORDER_MARK, BYTE_ORDER_MARK_SIZE) == 0
               ? BYTE_ORDER_MARK_SIZE
               : 0;
}

/** Refuses the input at a line. */
#define line_error(error, line, ...)                                                               \
    ((void)error_set((error), STATUS_BAD_RECORD, ERROR_OTHER, __VA_ARGS__),                        \
     (void)error_prefix((error), "line %" PRIu64, (uint64_t)(line)), STATUS_BAD_RECORD)

#endif
