/* SPDX-License-Identifier: Apache-2.0 */
#include "stored.h"

#include "record/extensions/wording.h"

#include <string.h>

enum { NULL_SIZE = -1 /* as 32 bits: ffffffff */ };

uint32_t stored_hash_bytes(uint32_t hash, const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        hash = (hash ^ (unsigned char)text[i]) * UINT32_C(16777619);
    }
    return hash;
}

uint32_t stored_hash(uint32_t hash, const char *text)
{
    return stored_hash_bytes(hash, text, strlen(text) + 1);
}

leat_status stored_find_any(leat_store *store)
{
    leat_cursor *cursor = NULL;
    leat_bytes key, value;
    leat_status status = leat_scan(store, (leat_bytes){0}, (leat_bytes){0}, 0, &cursor);
    if (status == LEAT_OK) {
        status = leat_next(cursor, &key, &value);
    }
    leat_cursor_close(cursor);
    return status;
}

/* ---- Keys ---- */

leat_status stored_refuse_null_key(leat_context *ctx, const char *name)
{
    return leat_fail(
        ctx, LEAT_ERR_RECORD, "the key is null; %s works per key, so %s for one total", name,
        leat_words_either(ctx, "give the node \"by\" with a field, or \"by\": \"'all'\"",
                          "write by = 'FIELD' in the WITH, or by = '1'"));
}

leat_status stored_check_key(leat_context *ctx, leat_bytes key, const char *need)
{
    if (key.data == NULL) {
        return leat_is_view(ctx) ? leat_fail(ctx, LEAT_ERR_RECORD,
                                             "the key is null; write the records of %s with their "
                                             "PRIMARY KEY as the key",
                                             leat_wording(ctx)->origins(leat_node(ctx)).text)
                                 : leat_fail(ctx, LEAT_ERR_RECORD, "the key is null; %s", need);
    }
    if (key.size > STORED_KEY_LIMIT) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the key has %zu bytes; a store takes 1 to %d",
                         key.size, STORED_KEY_LIMIT);
    }
    return LEAT_OK;
}

struct stored_key stored_key_begin(leat_context *ctx, leat_bytes key, size_t more)
{
    const unsigned char *from = key.data;
    struct stored_key made = {leat_scratch(ctx, 2 * key.size + 2 + more), 0};
    if (key.size > 0 && memchr(from, 0, key.size) == NULL) {
        memcpy(made.data, from, key.size);
        made.size = key.size;
    }
    for (size_t i = made.size; i < key.size; i++) {
        made.data[made.size++] = from[i];
        if (from[i] == 0) {
            made.data[made.size++] = 1;
        }
    }
    made.data[made.size++] = 0;
    made.data[made.size++] = 0;
    return made;
}

void stored_key_add_time(struct stored_key *key, int64_t time_ms)
{
    stored_put(key->data + key->size, (uint64_t)time_ms, 8);
    key->size += 8;
}

void stored_key_add_number(struct stored_key *key, uint32_t number)
{
    stored_put(key->data + key->size, number, 4);
    key->size += 4;
}

bool stored_key_take(leat_context *ctx, leat_bytes *stored, leat_bytes *key)
{
    const unsigned char *from = stored->data;
    unsigned char *to = leat_scratch(ctx, stored->size);
    size_t size = 0;
    for (size_t i = 0; i + 1 < stored->size; i++) {
        if (from[i] != 0) {
            to[size++] = from[i];
        } else if (from[++i] != 0) {
            to[size++] = 0;
        } else {
            *key = (leat_bytes){to, size};
            *stored = (leat_bytes){from + i + 1, stored->size - i - 1};
            return true;
        }
    }
    return false;
}

bool stored_take_time(leat_bytes *stored, int64_t *time_ms)
{
    return stored_take(stored, (uint64_t *)time_ms, 8);
}

bool stored_take_number(leat_bytes *stored, uint32_t *number)
{
    uint64_t found = 0;
    bool there = stored_take(stored, &found, 4);
    *number = (uint32_t)found;
    return there;
}

leat_status stored_find_escaped_key(leat_context *ctx, leat_stored *stored, leat_bytes place)
{
    return stored_key_take(ctx, &place, &stored->record_key)
               ? LEAT_OK
               : leat_fail(ctx, LEAT_ERR_FATAL,
                           "a stored key ends too early; was it written by another operator?");
}

leat_status stored_find_plain_key(void *self, leat_context *ctx, leat_stored *stored)
{
    (void)self;
    (void)ctx;
    if (stored->timer == NULL) {
        stored->record_key = stored_record_key(stored->key);
    }
    return LEAT_OK;
}

/* ---- Records ---- */

leat_bytes stored_record(leat_context *ctx, const leat_record *record, size_t before)
{
    size_t size = before + 4 + record->value.size;
    for (uint32_t i = 0; i < record->header_count; i++) {
        size += strlen(record->headers[i].name) + 5 + record->headers[i].value.size;
    }
    unsigned char *made = leat_scratch(ctx, size);
    unsigned char *at = made + before;
    stored_put(at, record->header_count, 4);
    at += 4;
    for (uint32_t i = 0; i < record->header_count; i++) {
        const leat_header *header = &record->headers[i];
        size_t name_size = strlen(header->name) + 1;
        memcpy(at, header->name, name_size);
        at += name_size;
        bool null = header->value.data == NULL;
        stored_put(at, null ? (uint32_t)NULL_SIZE : header->value.size, 4);
        at += 4;
        if (!null) {
            memcpy(at, header->value.data, header->value.size);
            at += header->value.size;
        }
    }
    if (record->value.size > 0) {
        memcpy(at, record->value.data, record->value.size);
    }
    return (leat_bytes){made, size};
}

bool stored_record_take(leat_context *ctx, leat_bytes stored, leat_record *record)
{
    uint32_t count = 0;
    if (!stored_take_number(&stored, &count) || count > stored.size / 5) {
        return false;
    }
    leat_header *headers = count == 0 ? NULL : leat_scratch(ctx, count * sizeof *headers);
    for (uint32_t i = 0; i < count; i++) {
        const char *name = stored.data;
        const char *end = memchr(name, 0, stored.size);
        if (end == NULL) {
            return false;
        }
        stored = (leat_bytes){end + 1, stored.size - (size_t)(end + 1 - name)};
        uint32_t size = 0;
        if (!stored_take_number(&stored, &size)) {
            return false;
        }
        headers[i] = (leat_header){name, {NULL, 0}};
        if (size != (uint32_t)NULL_SIZE) {
            if (size > stored.size) {
                return false;
            }
            headers[i].value = (leat_bytes){stored.data, size};
            stored = (leat_bytes){(const char *)stored.data + size, stored.size - size};
        }
    }
    record->headers = headers;
    record->header_count = count;
    record->value = stored;
    return true;
}

leat_status stored_first_key(leat_context *ctx, leat_store *store, leat_bytes from, leat_bytes to,
                             leat_bytes *key)
{
    leat_cursor *cursor = NULL;
    leat_bytes found, value;
    leat_status status = leat_scan(store, from, to, 0, &cursor);
    if (status == LEAT_OK) {
        status = leat_next(cursor, &found, &value);
    }
    if (status == LEAT_OK && !stored_key_take(ctx, &found, key)) {
        status = leat_fail(ctx, LEAT_ERR_FATAL, "a stored key ends too early");
    }
    leat_cursor_close(cursor);
    return status;
}
