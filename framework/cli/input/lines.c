/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input/lines.h"

#include "base/try.h"
#include "cli/topics/record_format.h"
#include "leat/json.h"

#include <stdlib.h>

struct lines {
    enum lines_mode mode;
    size_t scanned; /* The line that is looked for has no LF before this offset. */
    size_t held;    /* LINES_BY_FIRST: the size of the blank lines that wait for the decision */
};

struct lines *lines_create(enum lines_mode mode)
{
    struct lines *lines = memory_allocate(sizeof *lines);
    lines->mode = mode;
    return lines;
}

void lines_destroy(struct lines *lines)
{
    free(lines);
}

static size_t leading_blanks(struct bytes line)
{
    const char *text = line.data;
    size_t size = 0;
    while (size < line.size && (text[size] == ' ' || text[size] == '\t' || text[size] == '\r')) {
        size++;
    }
    return size;
}

static bool is_object(struct bytes line)
{
    size_t at = leading_blanks(line);
    return at < line.size && ((const char *)line.data)[at] == '{' &&
           leat_json_scan((leat_bytes){line.data, line.size}, NULL, 0, &at) == NULL;
}

/* Finds the line that begins at `begin`. The next one begins at lines->scanned then. */
static enum status find_line(struct lines *lines, const struct window *window, size_t begin,
                             struct bytes *line, struct error *error)
{
    const char *text = window->text + begin;
    const char *end = memchr(window->text + lines->scanned, '\n', window->size - lines->scanned);
    size_t size = end == NULL ? window->size - begin : (size_t)(end - text);
    if (size > RECORD_LINE_MOST) {
        return line_error(error, window_line_at(window, begin), "longer than %d bytes",
                          RECORD_LINE_MOST);
    }
    lines->scanned = begin + size + (end == NULL ? 0 : 1);
    if (end == NULL && !window->ended) {
        return STATUS_RETRY;
    }
    if (end == NULL && size == 0) {
        return STATUS_NOT_FOUND;
    }
    size_t mark = 0;
    if (lines->mode != LINES_RAW) {
        size -= end != NULL && size > 0 && text[size - 1] == '\r' ? 1 : 0;
        mark = mark_size(text, size);
    }
    *line = (struct bytes){text + mark, size - mark};
    return STATUS_OK;
}

/* Looks ahead to the first line that is not blank, and leaves all lines in the window. */
static enum status decide(struct lines *lines, const struct window *window, struct error *error)
{
    bool objects = false;
    while (lines->held <= RECORD_LINE_MOST) {
        struct bytes line;
        enum status status = find_line(lines, window, lines->held, &line, error);
        if (status == STATUS_NOT_FOUND) {
            break;
        }
        if (status != STATUS_OK) {
            return status;
        }
        if (leading_blanks(line) < line.size) {
            objects = is_object(line);
            break;
        }
        lines->held = lines->scanned;
    }
    *lines = (struct lines){.mode = objects ? LINES_NOT_BLANK : LINES_ALL};
    return STATUS_OK;
}

enum status lines_next(struct lines *lines, struct window *window, struct parsed *line,
                       struct error *error)
{
    TRY(lines->mode == LINES_BY_FIRST ? decide(lines, window, error) : STATUS_OK);
    do {
        TRY(find_line(lines, window, 0, &line->text, error));
        line->line = window->line;
        window_take(window, lines->scanned, 1);
        lines->scanned = 0;
    } while (lines->mode == LINES_NOT_BLANK && leading_blanks(line->text) == line->text.size);
    return STATUS_OK;
}
