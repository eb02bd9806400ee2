/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Config JSON: the only part of config/ that reads JSON (by jansson). The parser keeps no lines.
 * But its tree has the order of the text, and the text is known to be good by then; so a look at
 * its brackets, commas and line ends is enough to tell the line of each value.
 *
 * The topology file may have a byte order mark, comments, and a comma after the last item. Blanks
 * replace the comments and those commas before the parser runs, so lines and columns stay right.
 */
#include "base/try.h"
#include "topology/config/tree.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

struct reading {
    const struct config_reader *reader;
    const char *source; /* see struct place */
    const char *at;     /* as far as the lines are counted */
    char last;          /* the last character before it that is no space */
    int line;
    int again; /* the line of the second of two equal keys; 0 = there are none */
    struct error *error;
};

/* From the first quote to the last. */
static const char *end_of_string(const char *at)
{
    ensure(*at == '"');
    while (*++at != '"') {
        at += *at == '\\' ? 1 : 0;
    }
    return at;
}

/* The line of the next value; in an object that of its key. */
static int next_line(struct reading *reading)
{
    for (;;) {
        char c = *reading->at;
        bool begins = strchr("{[,", reading->last) != NULL && c != '}' && c != ']';
        reading->at = (c == '"' ? end_of_string(reading->at) : reading->at) + 1;
        reading->line += c == '\n' ? 1 : 0;
        if (strchr(" \t\r\n", c) != NULL) {
            continue;
        }
        reading->last = c;
        if (begins) {
            return reading->line;
        }
    }
}

static enum status read_value(struct reading *reading, json_t *json, struct config_node *node,
                              int depth);

/* Keys that begin "x-" are for other tools: they are checked and forgotten. */
static enum status read_member(struct reading *reading, json_t *json, struct config_node *parent,
                               const char *key, int depth)
{
    bool foreign = key != NULL && strncmp(key, "x-", 2) == 0;
    struct config_node *node =
        config_node_add(reading->reader->arena, foreign ? NULL : parent, key);
    ensure(depth <= CONFIG_DEPTH);
    node->parent = parent;
    return read_value(reading, json, node, depth + 1);
}

static enum status read_children(struct reading *reading, json_t *json, struct config_node *node,
                                 int depth)
{
    enum status status = STATUS_OK;
    if (depth > CONFIG_DEPTH) {
        return config_node_error(reading->reader, node, reading->error,
                                 "expected at most %d levels of nesting, found more", CONFIG_DEPTH);
    }
    ensure(node->kind == NODE_OBJECT || node->kind == NODE_LIST);
    for (size_t i = 0; i < json_array_size(json) && status == STATUS_OK; i++) {
        status = read_member(reading, json_array_get(json, i), node, NULL, depth);
    }
    for (void *at = json_object_iter(json); at != NULL && status == STATUS_OK;
         at = json_object_iter_next(json, at)) {
        status =
            read_member(reading, json_object_iter_value(at), node, json_object_iter_key(at), depth);
    }
    return status;
}

/* `node` is the first of two equal keys: see parse_twins. */
static enum status refuse_twin(struct reading *reading, struct config_node *node, int first)
{
    node->line = reading->again;
    ensure(node->line >= first);
    return config_node_error(reading->reader, node, reading->error,
                             "expected every key once, found it again (first on line %d)", first);
}

static enum status read_value(struct reading *reading, json_t *json, struct config_node *node,
                              int depth)
{
    int line = next_line(reading);
    node->source = reading->source;
    node->line = reading->source == reading->reader->file ? line : 0;
    switch (json_typeof(json)) {
    case JSON_STRING:
        node->kind = NODE_TEXT;
        node->text =
            config_copy(reading->reader->arena, json_string_value(json), json_string_length(json));
        return strlen(node->text) == json_string_length(json) ? STATUS_OK
                                                              : refuse_twin(reading, node, line);
    case JSON_INTEGER:
        node->kind = NODE_INTEGER;
        node->integer = json_integer_value(json);
        return STATUS_OK;
    case JSON_REAL:
        node->kind = NODE_REAL;
        node->real = json_real_value(json);
        return STATUS_OK;
    case JSON_TRUE:
    case JSON_FALSE:
        node->kind = NODE_BOOLEAN;
        node->boolean = json_is_true(json);
        return STATUS_OK;
    case JSON_NULL:
        node->kind = NODE_NULL;
        return STATUS_OK;
    case JSON_OBJECT:
    case JSON_ARRAY:
        node->kind = json_is_object(json) ? NODE_OBJECT : NODE_LIST;
        return read_children(reading, json, node, depth);
    }
    ensure_failed("a kind of JSON without a node", __FILE__, __LINE__, __func__);
}

/* The parser stops after the second of two equal keys and does not say where the first one is. So
 * the text up to there is parsed again, with a value for the second key and all brackets closed. In
 * that tree the value stands at the first key. It is a NUL, which the text itself cannot have. */
static json_t *parse_twins(const char *text, size_t size)
{
    struct buffer cut = {0};
    struct buffer open = {0};
    ensure(size > 0 && text[size - 1] == '"');
    buffer_append(&cut, text, size);
    buffer_append_text(&cut, ":\"\\u0000\"");
    for (const char *at = text; at < text + size; at++) {
        if (*at == '"') {
            at = end_of_string(at);
        } else if (*at == '{' || *at == '[') {
            *buffer_extend(&open, 1) = *at == '{' ? '}' : ']';
        } else if (*at == '}' || *at == ']') {
            ensure(open.size > 0);
            open.size--;
        }
    }
    while (open.size > 0) {
        buffer_append(&cut, &open.data[--open.size], 1);
    }
    json_t *json = json_loadb((const char *)cut.data, cut.size, JSON_ALLOW_NUL, NULL);
    ensure(json != NULL);
    buffer_finish(&open);
    buffer_finish(&cut);
    return json;
}

static enum status refuse_at(const char *source, const char *text, const char *found,
                             const char *what, struct error *error)
{
    struct place place = {source, 1, "$"};
    for (const char *at = text; at < found; at++) {
        place.line += *at == '\n' ? 1 : 0;
    }
    return place_error(&place, error, "expected JSON, found %s", what);
}

/* The parser reads over a NUL after a number as if the file went on without it. */
static enum status refuse_nul(const char *source, const char *text, size_t size,
                              struct error *error)
{
    const char *found = size == 0 ? NULL : memchr(text, 0, size);
    if (found == NULL) {
        return STATUS_OK;
    }
    bool marked =
        size >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0);
    return refuse_at(
        source, text, found,
        marked ? "the byte order mark of UTF-16; save the file as UTF-8" : "a NUL byte", error);
}

/* The size of the string or comment that begins at `at`, else 1; 0 for a comment without end. The
 * text has not been parsed yet, so a string may lack its end too. */
static size_t token_size(const char *at, size_t left)
{
    if (*at == '"') {
        size_t size = 1;
        while (size < left && at[size] != '"') {
            size += at[size] == '\\' ? 2 : 1;
        }
        return size < left ? size + 1 : left;
    }
    if (left >= 2 && memcmp(at, "/*", 2) == 0) {
        const char *end = memmem(at + 2, left - 2, "*/", 2);
        return end == NULL ? 0 : (size_t)(end - at) + 2;
    }
    size_t size = 1;
    if (left >= 2 && memcmp(at, "//", 2) == 0) {
        while (size < left && at[size] != '\n' && at[size] != '\r') {
            size++;
        }
    }
    return size;
}

/* One blank for each character, because the parser counts columns in characters. */
static void append_blanks(struct buffer *strict, const char *comment, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (((uint8_t)comment[i] & 0xc0) != 0x80) {
            buffer_append(strict, comment[i] == '\n' ? "\n" : " ", 1);
        }
    }
}

/* Copies the text of a topology file as strict JSON. */
static enum status make_strict(const char *source, const char *text, size_t size,
                               struct buffer *strict, struct error *error)
{
    size_t at = size >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    size_t comma = 0; /* in `strict`: a comma after an item, with only blanks after it; 0 = none */
    char last = ',';
    for (size_t token = 0; at < size; at += token) {
        char c = text[at];
        token = token_size(text + at, size - at);
        if (token == 0) {
            return refuse_at(source, text, text + at, "a comment that no */ closes", error);
        }
        if (c == '/' && token > 1) {
            append_blanks(strict, text + at, token);
            continue;
        }
        buffer_append(strict, text + at, token);
        if (strchr(" \t\r\n", c) != NULL) {
            continue;
        }
        if (comma > 0 && (c == '}' || c == ']')) {
            strict->data[comma] = ' ';
        }
        comma = c == ',' && strchr("{[,:", last) == NULL ? strict->size - 1 : 0;
        last = c;
    }
    return STATUS_OK;
}

static enum status read_strict(const struct config_reader *reader, const char *text, size_t size,
                               const char *source, struct config_node *root, struct error *error)
{
    json_error_t reason;
    /* Where its buffer cannot grow the parser drops a letter and goes on: another application. */
    json_set_alloc_funcs(memory_allocate, free);
    struct reading reading = {reader, source, text, ',', 1, 0, error};
    json_t *json = json_loadb(text, size, JSON_REJECT_DUPLICATES, &reason);
    if (json == NULL && json_error_code(&reason) == json_error_duplicate_key) {
        json = parse_twins(text, (size_t)reason.position);
        reading.again = reason.line;
    }
    if (json == NULL) {
        char *jargon = strstr(reason.text, " without JSON_ALLOW_NUL");
        if (jargon != NULL) {
            *jargon = 0;
        }
        return place_error(&(struct place){source, reason.line < 1 ? 1 : reason.line, "$"}, error,
                           "expected JSON, found an error at column %d: %s", reason.column,
                           reason.text);
    }
    enum status status = read_value(&reading, json, root, 1);
    ensure(reading.again == 0 || status != STATUS_OK);
    json_decref(json);
    return status;
}

enum status config_read_json(const struct config_reader *reader, const char *text, size_t size,
                             const char *source, struct config_node *root, struct error *error)
{
    ensure(text != NULL && root->parent == NULL);
    if (size > CONFIG_SIZE) {
        return place_error(&(struct place){source, 1, "$"}, error,
                           "expected at most 1 MiB, found more");
    }
    TRY(refuse_nul(source, text, size, error));
    /* A value of --set stays strict: there, what is not JSON may be a text, such as a pattern. */
    if (source != reader->file) {
        return read_strict(reader, text, size, source, root, error);
    }
    struct buffer strict = {0};
    enum status status = make_strict(source, text, size, &strict, error);
    if (status == STATUS_OK) {
        status = read_strict(reader, buffer_text(&strict), strict.size, source, root, error);
    }
    buffer_finish(&strict);
    return status;
}
