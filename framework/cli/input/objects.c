/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This file only finds where an object ends, by its brackets and quotes. The scanner of the record
 * library then checks the object, so `produce` accepts exactly what the operators can read.
 */
#include "cli/input/objects.h"

#include "base/text.h"
#include "base/try.h"
#include "leat/json.h"
#include "record/utf8.h"

#include <stdlib.h>

/* What may come next, outside an object. */
enum position { AT_TOP, AT_FIRST_ITEM, AT_ITEM, AT_COMMA };

/* How far the object at the front of the window has been scanned. */
struct extent {
    size_t size; /* 0 = no object has begun */
    uint64_t lines;
    size_t depth;
    bool in_string, after_backslash;
    char last; /* the last character outside strings that is not blank */
};

struct objects {
    enum position position;
    uint64_t array_line;
    struct extent extent;
    struct buffer compact;
};

struct objects *objects_create(void)
{
    return memory_allocate(sizeof(struct objects));
}

void objects_destroy(struct objects *objects)
{
    if (objects != NULL) {
        buffer_finish(&objects->compact);
        free(objects);
    }
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

/* The rest of a line, for a message. */
static struct leat_excerpt excerpt_at(const struct window *window, size_t at)
{
    size_t end = at;
    while (end < window->size && window->text[end] != '\n' && window->text[end] != '\r') {
        end++;
    }
    return leat_utf8_excerpt(window->text + at, end - at);
}

static enum status refuse_between(const struct objects *objects, const struct window *window,
                                  struct error *error)
{
    static const char *const expected[] = {
        [AT_TOP] = "a JSON object or an array of objects",
        [AT_FIRST_ITEM] = "a JSON object as an item of the array",
        [AT_ITEM] = "a JSON object after the comma",
        [AT_COMMA] = "\",\" or \"]\" after an item of the array",
    };
    return line_error(error, window->line, "expected %s, found \"%s\"%s",
                      expected[objects->position], excerpt_at(window, 0).text,
                      objects->position == AT_TOP ? "; --format reads other kinds of text" : "");
}

/* Takes what stands between objects, until the window begins with a brace. */
static enum status find_begin(struct objects *objects, struct window *window, struct error *error)
{
    while (window->size > 0) {
        char c = *window->text;
        enum position at = objects->position;
        size_t size = 1;
        if (c == '{' && at != AT_COMMA) {
            return STATUS_OK;
        }
        if (c == '[' && at == AT_TOP) {
            objects->position = AT_FIRST_ITEM;
            objects->array_line = window->line;
        } else if (c == ']' && (at == AT_FIRST_ITEM || at == AT_COMMA)) {
            objects->position = AT_TOP;
        } else if (c == ',' && at == AT_COMMA) {
            objects->position = AT_ITEM;
        } else if (at == AT_TOP && mark_size(window->text, window->size) > 0) {
            size = BYTE_ORDER_MARK_SIZE;
        } else if (c == *BYTE_ORDER_MARK && window->size < BYTE_ORDER_MARK_SIZE && !window->ended) {
            return STATUS_RETRY;
        } else if (!is_blank(c)) {
            return refuse_between(objects, window, error);
        }
        window_take(window, size, c == '\n' ? 1 : 0);
    }
    if (!window->ended) {
        return STATUS_RETRY;
    }
    if (objects->position != AT_TOP) {
        return line_error(error, window->line,
                          "the input ends, but no \"]\" has closed the array of line %" PRIu64,
                          objects->array_line);
    }
    return STATUS_NOT_FOUND;
}

/* Returns true at the object's end. It also stops where the text cannot be JSON any more, so that a
 * line that was cut off is refused at the next line and does not swallow the rest of the input. */
static bool find_end(struct extent *extent, const struct window *window)
{
    struct extent now = *extent;
    bool stop = false;
    while (!stop && now.size < window->size) {
        char c = window->text[now.size++];
        if (now.in_string) {
            now.in_string = c != '"' || now.after_backslash;
            now.after_backslash = c == '\\' && !now.after_backslash;
            stop = c == '\n';
        } else if (is_blank(c)) {
            now.lines += c == '\n' ? 1 : 0;
        } else {
            if (c == '{' || c == '[') {
                stop = now.depth++ > 0 && now.last != ':' && now.last != ',' && now.last != '[';
            } else if (c == '}' || c == ']') {
                stop = --now.depth == 0;
            }
            now.in_string = c == '"';
            now.last = c;
        }
    }
    *extent = now;
    return stop;
}

static enum status refuse_object(const struct window *window, const char *wrong, size_t at,
                                 struct error *error)
{
    uint64_t line = window_line_at(window, at);
    if (at == window->size) {
        return line_error(error, window->line, "the input ends within this JSON object: %s",
                          excerpt_at(window, 0).text);
    }
    const char *hint = strcmp(wrong, "not UTF-8") == 0 || window->text[at] == 0
                           ? "; name the encoding with --encoding"
                           : "";
    if (line == window->line) {
        return line_error(error, line, "not JSON: %s at \"%s\"%s; the object begins with %s", wrong,
                          excerpt_at(window, at).text, hint, excerpt_at(window, 0).text);
    }
    return line_error(error, line, "not JSON: %s at \"%s\"%s; the object begins on line %" PRIu64,
                      wrong, excerpt_at(window, at).text, hint, window->line);
}

enum status objects_next(struct objects *objects, struct window *window, struct parsed *object,
                         struct error *error)
{
    struct extent *extent = &objects->extent;
    TRY(extent->size == 0 ? find_begin(objects, window, error) : STATUS_OK);
    bool found = find_end(extent, window);
    bool too_large = extent->size > OBJECT_SIZE_MOST;
    if (!found && !too_large && !window->ended) {
        return STATUS_RETRY;
    }
    size_t at = 0;
    const char *wrong = leat_json_scan((leat_bytes){window->text, extent->size}, NULL, 0, &at);
    /* An error within the limit is the better explanation of an object that does not end. */
    size_t longest_token = sizeof "\\ud800\\udc00";
    if (too_large && (wrong == NULL || at + longest_token > OBJECT_SIZE_MOST)) {
        return line_error(error, window->line, "the JSON object is longer than %d bytes (%d MiB)",
                          OBJECT_SIZE_MOST, OBJECT_SIZE_MOST >> 20);
    }
    if (wrong != NULL) {
        return refuse_object(window, wrong, at, error);
    }
    objects->compact.size = 0;
    text_compact_json(&objects->compact, (struct bytes){window->text, extent->size});
    *object = (struct parsed){{objects->compact.data, objects->compact.size}, window->line};
    window_take(window, extent->size, extent->lines);
    *extent = (struct extent){0};
    objects->position = objects->position == AT_TOP ? AT_TOP : AT_COMMA;
    return STATUS_OK;
}
