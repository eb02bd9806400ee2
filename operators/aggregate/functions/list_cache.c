/* SPDX-License-Identifier: Apache-2.0 */
#include "list_cache.h"

#include "aggregate/equality.h"
#include "record/bytes.h"

#include <stdlib.h>
#include <string.h>

/* A shorter list is parsed each time. All lists but the newest take CACHE_SIZE at most. */
enum { CACHED_FROM_SIZE = 512, CACHE_ENTRIES = 16, CACHE_SIZE = 1 << 20 };

/* The items lie in one allocation, which begins with `ends` and also has the text. */
struct entry {
    struct list_items items;
    size_t size;
};

/* The entries are in the order of their last use, the newest first. */
struct list_cache {
    struct entry entries[CACHE_ENTRIES];
    size_t count;
};

/* ---- Parsing ---- */

/* Returns the place of the quote that closes a string whose characters begin at `at`. */
static size_t string_end(const char *text, size_t at, size_t size)
{
    for (const char *quote; (quote = memchr(text + at, '"', size - at)) != NULL; at++) {
        at = (size_t)(quote - text);
        size_t escapes = 0;
        while (text[at - 1 - escapes] == '\\') {
            escapes++;
        }
        if (escapes % 2 == 0) {
            return at;
        }
    }
    return size - 1;
}

leat_bytes list_take_item(leat_bytes *list)
{
    const char *text = list->data;
    size_t end = 0;
    for (int depth = 0; end < list->size && (text[end] != ',' || depth != 0); end++) {
        char byte = text[end];
        depth += (byte == '[' || byte == '{') - (byte == ']' || byte == '}');
        end = byte == '"' ? string_end(text, end + 1, list->size) : end;
    }
    size_t taken = end + (end < list->size);
    *list = (leat_bytes){text + taken, list->size - taken};
    return (leat_bytes){text, end};
}

static uint32_t hash_of(leat_bytes text)
{
    const char *at = text.data;
    uint64_t hash = text.size;
    for (size_t i = 0; i < text.size; i += sizeof hash) {
        uint64_t word = 0;
        memcpy(&word, at + i, text.size - i < sizeof word ? text.size - i : sizeof word);
        hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
        hash ^= hash >> 32;
    }
    return (uint32_t)hash;
}

/* Parses what the list has after the `known` items, with which it begins. */
static struct list_items parse(leat_context *ctx, leat_bytes list, struct list_items known)
{
    const char *text = list.data;
    size_t from = known.count == 0 ? 0 : known.text.size + 1;
    leat_bytes rest = {text + from, list.size - from};
    size_t most = known.count + 1;
    for (size_t i = from; i < list.size; i++) {
        most += text[i] == ',';
    }
    uint32_t *ends = leat_scratch(ctx, 2 * most * sizeof *ends);
    struct list_items items = {list, known.count, ends, ends + most, known.hashed};
    if (known.count > 0) {
        memcpy(items.ends, known.ends, known.count * sizeof *ends);
        memcpy(items.hashes, known.hashes, known.count * sizeof *ends);
    }
    for (; rest.size > 0; items.count++) {
        leat_bytes item = list_take_item(&rest);
        items.ends[items.count] = (uint32_t)((size_t)((const char *)item.data - text) + item.size);
        items.hashes[items.count] = items.hashed ? hash_of(equality_canonical(ctx, item)) : 0;
    }
    return items;
}

bool list_has_item(leat_context *ctx, const struct list_items *items, leat_bytes item)
{
    leat_bytes wanted = equality_canonical(ctx, item);
    uint32_t hash = hash_of(wanted);
    for (size_t i = 0; i < items->count; i++) {
        if (items->hashes[i] != hash) {
            continue;
        }
        size_t start = i == 0 ? 0 : items->ends[i - 1] + 1;
        leat_bytes known = {(const char *)items->text.data + start, items->ends[i] - start};
        if (leat_bytes_compare(equality_canonical(ctx, known), wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* ---- The cache ---- */

static bool begins_with(leat_bytes list, leat_bytes items)
{
    bool fits = items.size == list.size ||
                (items.size < list.size && ((const char *)list.data)[items.size] == ',');
    return fits && memcmp(list.data, items.data, items.size) == 0;
}

/* Takes the first entry out of the cache whose items the list begins with. It may have none. */
static struct entry take_entry(struct list_cache *cache, leat_bytes list)
{
    for (size_t i = 0; i < cache->count; i++) {
        struct entry entry = cache->entries[i];
        if (begins_with(list, entry.items.text)) {
            cache->count -= 1;
            memmove(&cache->entries[i], &cache->entries[i + 1], (cache->count - i) * sizeof entry);
            return entry;
        }
    }
    return (struct entry){0};
}

static void put_entry(struct list_cache *cache, struct entry entry)
{
    size_t kept = 0;
    for (size_t size = 0; kept < cache->count && kept < CACHE_ENTRIES - 1; kept++) {
        size += cache->entries[kept].size;
        if (size > CACHE_SIZE) {
            break;
        }
    }
    while (cache->count > kept) {
        free(cache->entries[--cache->count].items.ends);
    }
    memmove(&cache->entries[1], &cache->entries[0], cache->count++ * sizeof entry);
    cache->entries[0] = entry;
}

/* Without memory the list is not cached. */
static void put_copy(struct list_cache *cache, struct list_items items)
{
    size_t array_size = items.count * sizeof *items.ends, size = 2 * array_size + items.text.size;
    uint32_t *ends = size == 0 ? NULL : malloc(size);
    if (ends != NULL) {
        items.ends = memcpy(ends, items.ends, array_size);
        items.hashes = memcpy(ends + items.count, items.hashes, array_size);
        items.text.data = memcpy(ends + 2 * items.count, items.text.data, items.text.size);
        put_entry(cache, (struct entry){items, size});
    }
}

struct list_items list_cache_items(struct list_cache **cache, leat_context *ctx, leat_bytes list,
                                   bool hashed)
{
    if (list.size >= CACHED_FROM_SIZE && *cache == NULL) {
        *cache = calloc(1, sizeof **cache);
    }
    if (list.size < CACHED_FROM_SIZE || *cache == NULL) {
        return parse(ctx, list, (struct list_items){.hashed = hashed});
    }
    struct entry found = take_entry(*cache, list);
    if (found.items.text.size == list.size) {
        put_entry(*cache, found);
        return found.items;
    }
    found.items.hashed = hashed;
    struct list_items items = parse(ctx, list, found.items);
    free(found.items.ends);
    put_copy(*cache, items);
    return items;
}

void list_cache_destroy(struct list_cache *cache)
{
    for (size_t i = 0; cache != NULL && i < cache->count; i++) {
        free(cache->entries[i].items.ends);
    }
    free(cache);
}
