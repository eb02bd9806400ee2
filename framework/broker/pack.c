/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/pack.h"

#include <stdlib.h>
#include <string.h>

#define NULL_SIZE UINT32_MAX

static const uint8_t magic[] = {0xff, 'l', 'e', 'a', 't', '.', 'p', 'k'};

enum { AT_FORMAT = sizeof magic, AT_COUNT = AT_FORMAT + 1, AT_HEADERS = AT_COUNT + 2, FORMAT = 1 };
/* A record begins with these. Its key, its value and its headers follow. */
enum { AT_TIMESTAMP = 0, AT_KEY_SIZE = 8, AT_VALUE_SIZE = 12, AT_HEADER_COUNT = 16, FIELDS = 20 };
/* A header has two sizes, and its name ends with NUL. */
enum { HEADER_SIZES = 8, LEAST_HEADER = HEADER_SIZES + 1 };

_Static_assert(AT_HEADERS + 4 == PACK_HEAD_SIZE, "the head ends with the count of headers");
_Static_assert(PACK_SIZE / FIELDS < 1 << PACK_NUMBER_BITS, "the number of each record fits");

bool pack_is_one(const struct broker_record *record)
{
    return record->key.data == NULL && record->header_count == 0 &&
           record->value.size >= PACK_HEAD_SIZE &&
           memcmp(record->value.data, magic, sizeof magic) == 0;
}

/* ---- Writing ---- */

size_t pack_size_of(const struct broker_output *record)
{
    size_t size = FIELDS + record->key.size + record->value.size;
    for (uint32_t i = 0; i < record->header_count; i++) {
        size += LEAST_HEADER + strlen(record->headers[i].name) + record->headers[i].value.size;
    }
    return size;
}

static void put_size(uint8_t *at, struct bytes bytes)
{
    put_u32(at, bytes.data == NULL ? NULL_SIZE : (uint32_t)bytes.size);
}

static uint8_t *put_bytes(uint8_t *at, struct bytes bytes)
{
    if (bytes.size > 0) {
        memcpy(at, bytes.data, bytes.size);
    }
    return at + bytes.size;
}

void pack_append(struct buffer *value, const struct broker_output *record)
{
    if (value->size == 0) {
        uint8_t *head = memset(buffer_extend(value, PACK_HEAD_SIZE), 0, PACK_HEAD_SIZE);
        memcpy(head, magic, sizeof magic);
        head[AT_FORMAT] = FORMAT;
    }
    uint8_t *at = buffer_extend(value, pack_size_of(record));
    put_u64(at + AT_TIMESTAMP, (uint64_t)record->timestamp_ms);
    put_size(at + AT_KEY_SIZE, record->key);
    put_size(at + AT_VALUE_SIZE, record->value);
    put_u32(at + AT_HEADER_COUNT, record->header_count);
    at = put_bytes(put_bytes(at + FIELDS, record->key), record->value);
    for (uint32_t i = 0; i < record->header_count; i++) {
        const struct header *header = &record->headers[i];
        const struct bytes name = {header->name, strlen(header->name) + 1};
        put_size(at, name);
        put_size(at + 4, header->value);
        at = put_bytes(put_bytes(at + HEADER_SIZES, name), header->value);
    }
    put_u16(value->data + AT_COUNT, (uint16_t)(get_u16(value->data + AT_COUNT) + 1));
    put_u32(value->data + AT_HEADERS, get_u32(value->data + AT_HEADERS) + record->header_count);
}

/* ---- Reading ---- */

static struct bytes read_bytes(struct bytes_reader *reader, const uint8_t *size_at)
{
    uint32_t size = get_u32(size_at);
    return size == NULL_SIZE ? (struct bytes){0} : (struct bytes){bytes_read(reader, size), size};
}

static bool read_header(struct bytes_reader *reader, struct header *header)
{
    const uint8_t *sizes = bytes_read(reader, HEADER_SIZES);
    struct bytes name = read_bytes(reader, sizes);
    *header = (struct header){name.data, read_bytes(reader, sizes + 4)};
    return !reader->bad && name.size > 0 && header->name[name.size - 1] == 0;
}

static bool read_records(struct bytes_reader *reader, struct pack *pack, uint32_t headers_left)
{
    struct header *headers = (struct header *)(void *)&pack->records[pack->count];
    for (uint32_t i = 0; i < pack->count; i++) {
        if (reader->bad || reader->left < FIELDS) {
            return false;
        }
        const uint8_t *fields = bytes_read(reader, FIELDS);
        struct broker_record *record = &pack->records[i];
        *record = (struct broker_record){.timestamp_ms = (int64_t)get_u64(fields + AT_TIMESTAMP),
                                         .offset = pack->whole.offset,
                                         .header_count = get_u32(fields + AT_HEADER_COUNT),
                                         .slot = pack->whole.slot,
                                         .handle = pack,
                                         .number = i + 1};
        record->key = read_bytes(reader, fields + AT_KEY_SIZE);
        record->value = read_bytes(reader, fields + AT_VALUE_SIZE);
        record->headers = record->header_count > 0 ? headers : NULL;
        for (uint32_t h = 0; h < record->header_count; h++) {
            if (headers_left-- == 0 || !read_header(reader, headers++)) {
                return false;
            }
        }
    }
    return !reader->bad && reader->left == 0 && headers_left == 0;
}

static enum status malformed(const struct broker_record *whole, struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "a malformed pack of %zu bytes: does something else write to this topic?",
                     whole->value.size);
}

enum status pack_open(const struct broker_record *whole, struct pack **pack, struct error *error)
{
    ensure(pack_is_one(whole));
    *pack = NULL;
    const uint8_t *head = whole->value.data;
    if (head[AT_FORMAT] != FORMAT) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "a pack of format %u, but this version reads format %d: use the version "
                         "that wrote it",
                         head[AT_FORMAT], FORMAT);
    }
    struct bytes_reader reader = {head + PACK_HEAD_SIZE, whole->value.size - PACK_HEAD_SIZE, false};
    uint32_t count = get_u16(head + AT_COUNT);
    uint32_t headers = get_u32(head + AT_HEADERS);
    if (count == 0 || count >= 1U << PACK_NUMBER_BITS || headers > reader.left / LEAST_HEADER) {
        return malformed(whole, error);
    }
    struct pack *opened = memory_resize(NULL, sizeof *opened + count * sizeof *opened->records +
                                                  headers * sizeof(struct header));
    opened->whole = *whole;
    opened->count = count;
    if (!read_records(&reader, opened, headers)) {
        free(opened);
        return malformed(whole, error);
    }
    *pack = opened;
    return STATUS_OK;
}
