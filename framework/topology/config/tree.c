/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/config/tree.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { FOUND_SIZE = 40, PATH_KEY_SIZE = 60 };

void *config_take(struct arena *arena, size_t size)
{
    ensure(arena != NULL);
    return memset(arena_take(arena, size), 0, size);
}

char *config_copy(struct arena *arena, const char *text, size_t size)
{
    ensure(text != NULL || size == 0);
    char *copy = config_take(arena, size + 1);
    if (size > 0) {
        memcpy(copy, text, size);
    }
    return copy;
}

char *config_format(struct arena *arena, const char *format, ...)
{
    va_list arguments;
    va_list again;
    va_start(arguments, format);
    va_copy(again, arguments);
    int size = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    ensure(size >= 0);
    char *text = config_take(arena, (size_t)size + 1);
    (void)vsnprintf(text, (size_t)size + 1, format, again);
    va_end(again);
    return text;
}

static void append(struct config_node *parent, struct config_node *child)
{
    ensure(parent->kind == NODE_OBJECT || parent->kind == NODE_LIST);
    child->parent = parent;
    child->next = NULL;
    child->index = parent->count++;
    if (parent->last == NULL) {
        parent->first = child;
    } else {
        parent->last->next = child;
    }
    parent->last = child;
}

struct config_node *config_node_add(struct arena *arena, struct config_node *parent,
                                    const char *key)
{
    struct config_node *node = config_take(arena, sizeof *node);
    node->key = key == NULL ? NULL : config_copy(arena, key, strlen(key));
    if (parent != NULL) {
        append(parent, node);
    }
    return node;
}

struct config_node *config_node_child(const struct config_node *object, const char *key)
{
    ensure(key != NULL);
    if (object == NULL || object->kind != NODE_OBJECT) {
        return NULL;
    }
    for (struct config_node *child = object->first; child != NULL; child = child->next) {
        if (strcmp(child->key, key) == 0) {
            return child;
        }
    }
    return NULL;
}

void config_node_drop(struct config_node *object, const char *key)
{
    struct config_node *next = object->first;
    ensure(object->kind == NODE_OBJECT);
    object->first = object->last = NULL;
    object->count = 0;
    while (next != NULL) {
        struct config_node *child = next;
        next = child->next;
        if (strcmp(child->key, key) != 0) {
            append(object, child);
        }
    }
}

void config_node_move(struct config_node *node, struct config_node *object)
{
    config_node_drop(node->parent, node->key);
    node->parent = object;
    append(object, node);
}

bool config_is_word(const char *text, const char *extra)
{
    static const char usual[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    const char *at = text;
    while (*at != 0 && (strchr(usual, *at) != NULL || strchr(extra, *at) != NULL)) {
        at++;
    }
    return *at == 0 && at != text;
}

/* Text as it may stand in a one-line error: cut at `limit` bytes, control characters replaced. */
static void append_clean(struct buffer *buffer, const char *text, size_t limit)
{
    ensure(limit > 0);
    size_t size = strlen(text);
    size_t shown = size;
    if (size > limit) {
        shown = limit;
        while (shown > 0 && ((unsigned char)text[shown] & 0xc0) == 0x80) {
            shown--; /* not within a UTF-8 sequence */
        }
    }
    for (size_t i = 0; i < shown; i++) {
        char c = text[i];
        buffer_append(buffer, (unsigned char)c < 0x20 || c == 0x7f ? "?" : &c, 1);
    }
    if (shown < size) {
        buffer_append_text(buffer, "...");
    }
}

static void append_path(struct buffer *path, const struct config_node *node)
{
    if (node->parent == NULL) {
        buffer_append_text(path, "$");
        return;
    }
    ensure((node->key != NULL) == (node->parent->kind == NODE_OBJECT));
    append_path(path, node->parent);
    if (node->key == NULL) {
        buffer_format(path, "[%u]", node->index);
        return;
    }
    const char *quote = config_is_word(node->key, "_-") ? "" : "\"";
    buffer_format(path, ".%s", quote);
    append_clean(path, node->key, PATH_KEY_SIZE);
    buffer_append_text(path, quote);
}

const struct place *config_place(const struct config_reader *reader, const struct config_node *node)
{
    struct place *place = config_take(reader->arena, sizeof *place);
    struct buffer path = {0};
    append_path(&path, node);
    ensure(node->source != NULL);
    *place = (struct place){node->source, node->line,
                            config_copy(reader->arena, (const char *)path.data, path.size),
                            node->column, node->view};
    buffer_finish(&path);
    return place;
}

const char *config_node_kind_name(const struct config_node *node)
{
    static const char *const names[] = {"null",       "an object", "a list",   "a string",
                                        "an integer", "a number",  "a boolean"};
    ensure((size_t)node->kind < sizeof names / sizeof *names);
    return names[node->kind];
}

const char *config_node_found(struct arena *arena, const struct config_node *node)
{
    ensure(node != NULL);
    if (node->kind == NODE_INTEGER) {
        return config_format(arena, "%" PRId64, node->integer);
    }
    if (node->kind == NODE_REAL) {
        return config_format(arena, "%.15g", node->real);
    }
    if (node->kind == NODE_BOOLEAN) {
        return node->boolean ? "true" : "false";
    }
    if (node->kind != NODE_TEXT) {
        return config_node_kind_name(node);
    }
    struct buffer buffer = {0};
    buffer_append_text(&buffer, "\"");
    append_clean(&buffer, node->text, FOUND_SIZE);
    buffer_append_text(&buffer, "\"");
    char *found = config_copy(arena, (const char *)buffer.data, buffer.size);
    buffer_finish(&buffer);
    return found;
}

char *config_join(const struct config_reader *reader, const struct config_node *node,
                  const char *path)
{
    ensure(path != NULL);
    bool as_it_is = *path == '/' || node->line == 0 || *reader->directory == 0;
    if (as_it_is) {
        return config_copy(reader->arena, path, strlen(path));
    }
    const char *slash = strcmp(reader->directory, "/") == 0 ? "" : "/";
    return config_format(reader->arena, "%s%s%s", reader->directory, slash, path);
}
