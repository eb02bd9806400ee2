/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/stores/changelog.h"

#include "base/hash.h"

#include <string.h>

enum { STAMP_FORMAT = 1, STAMP_FORMAT_WATERMARKS = 2, STAMP_FORMAT_PACKS = 3, POSITION_FORMAT = 1 };

_Static_assert(CHANGELOG_MARKERS <= UINT16_MAX + 1, "a stamp's key holds its number");

static const char marker_prefix[] = ".stamp"; /* its NUL belongs to the key */

/* ---- Records ---- */

void changelog_key(struct buffer *buffer, const char *table, struct bytes key)
{
    ensure(table[0] != 0 && key.size > 0);
    buffer_append(buffer, table, strlen(table) + 1);
    buffer_append(buffer, key.data, key.size);
}

bool changelog_split(struct bytes record_key, const char **table, struct bytes *key)
{
    ensure(record_key.size == 0 || record_key.data != NULL);
    const char *end = record_key.size == 0 ? NULL : memchr(record_key.data, 0, record_key.size);
    if (end == NULL) {
        return false;
    }
    *table = record_key.data;
    size_t used = (size_t)(end - *table) + 1;
    *key = (struct bytes){end + 1, record_key.size - used};
    return true;
}

uint32_t changelog_checksum(uint32_t checksum, struct bytes key, struct bytes value)
{
    ensure(key.data != NULL && key.size <= UINT32_MAX && value.size < UINT32_MAX);
    uint8_t sizes[8];
    put_u32(sizes, (uint32_t)key.size);
    put_u32(sizes + 4, value.data == NULL ? UINT32_MAX : (uint32_t)value.size);
    checksum = hash_crc32c(checksum, sizes, sizeof sizes);
    checksum = hash_crc32c(checksum, key.data, key.size);
    return value.size == 0 ? checksum : hash_crc32c(checksum, value.data, value.size);
}

/* ---- Commit marker ---- */

void marker_key(struct buffer *buffer, uint64_t sequence)
{
    ensure(sequence > 0);
    buffer_append(buffer, marker_prefix, sizeof marker_prefix);
    put_u16(buffer_extend(buffer, 2), (uint16_t)(sequence % CHANGELOG_MARKERS));
}

bool marker_is_key(struct bytes record_key)
{
    ensure(record_key.size == 0 || record_key.data != NULL);
    return record_key.size == sizeof marker_prefix + 2 &&
           memcmp(record_key.data, marker_prefix, sizeof marker_prefix) == 0;
}

static void encode_text(struct buffer *buffer, const char *text)
{
    size_t size = strlen(text);
    ensure(size <= UINT16_MAX);
    put_u16(buffer_extend(buffer, 2), (uint16_t)size);
    buffer_append(buffer, text, size);
}

/* The lowest format that can say it all is also the shortest. */
static uint8_t format_of(const struct commit_marker *marker)
{
    for (uint32_t i = 0; i < marker->offset_count; i++) {
        if (marker->offsets[i].done > 0) {
            return STAMP_FORMAT_PACKS;
        }
    }
    return marker->watermark_count > 0 ? STAMP_FORMAT_WATERMARKS : STAMP_FORMAT;
}

void marker_encode(struct buffer *buffer, const struct commit_marker *marker)
{
    ensure(marker->offset_count == 0 || marker->offsets != NULL);
    ensure(marker->sequence > 0);
    uint8_t format = format_of(marker);
    *buffer_extend(buffer, 1) = format;
    buffer_append(buffer, marker->incarnation, sizeof marker->incarnation);
    put_u64(buffer_extend(buffer, 8), marker->sequence);
    put_u64(buffer_extend(buffer, 8), (uint64_t)marker->stream_time);
    put_u32(buffer_extend(buffer, 4), marker->record_count);
    put_u32(buffer_extend(buffer, 4), marker->checksum);
    encode_text(buffer, marker->application);
    encode_text(buffer, marker->transactional_id);
    put_u32(buffer_extend(buffer, 4), marker->offset_count);
    for (uint32_t i = 0; i < marker->offset_count; i++) {
        encode_text(buffer, marker->offsets[i].topic);
        put_u32(buffer_extend(buffer, 4), (uint32_t)marker->offsets[i].partition);
        put_u64(buffer_extend(buffer, 8), (uint64_t)marker->offsets[i].offset);
        if (format == STAMP_FORMAT_PACKS) {
            put_u32(buffer_extend(buffer, 4), marker->offsets[i].done);
        }
    }
    if (format != STAMP_FORMAT) {
        put_u32(buffer_extend(buffer, 4), marker->watermark_count);
    }
    for (uint32_t i = 0; i < marker->watermark_count; i++) {
        put_u32(buffer_extend(buffer, 4), marker->watermarks[i].name_hash);
        put_u64(buffer_extend(buffer, 8), (uint64_t)marker->watermarks[i].time);
    }
}

static const char *read_text(struct bytes_reader *reader, struct arena *arena)
{
    size_t size = get_u16(bytes_read(reader, 2));
    const uint8_t *data = bytes_read(reader, size);
    if (reader->bad) {
        return "";
    }
    char *text = arena_take(arena, size + 1);
    memcpy(text, data, size);
    text[size] = 0;
    reader->bad = memchr(text, 0, size) != NULL; /* none is ever written */
    return text;
}

static void read_watermarks(struct bytes_reader *reader, struct arena *arena,
                            struct commit_marker *marker)
{
    uint32_t count = bytes_read_u32(reader);
    if (count > reader->left / 12) {
        reader->bad = true;
        return;
    }
    struct marker_watermark *watermarks = arena_take(arena, count * sizeof *watermarks);
    for (uint32_t i = 0; i < count; i++) {
        watermarks[i].name_hash = bytes_read_u32(reader);
        watermarks[i].time = (int64_t)bytes_read_u64(reader);
    }
    marker->watermarks = watermarks;
    marker->watermark_count = count;
}

enum status marker_decode(struct bytes value, struct arena *arena, struct commit_marker *marker,
                          struct error *error)
{
    ensure(arena != NULL && marker != NULL);
    struct bytes_reader reader = {value.data, value.data == NULL ? 0 : value.size, false};
    uint8_t format = *bytes_read(&reader, 1);
    if (!reader.bad && (format < STAMP_FORMAT || format > STAMP_FORMAT_PACKS)) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT,
                         "a commit marker of format %u: this version reads formats up to %d",
                         format, STAMP_FORMAT_PACKS);
    }
    *marker = (struct commit_marker){0};
    memcpy(marker->incarnation, bytes_read(&reader, 16), 16);
    marker->sequence = bytes_read_u64(&reader);
    marker->stream_time = (int64_t)bytes_read_u64(&reader);
    marker->record_count = bytes_read_u32(&reader);
    marker->checksum = bytes_read_u32(&reader);
    marker->application = read_text(&reader, arena);
    marker->transactional_id = read_text(&reader, arena);
    marker->offset_count = bytes_read_u32(&reader);
    if (reader.bad || marker->offset_count > reader.left / 14) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT,
                         "a malformed commit marker of %zu bytes", value.size);
    }
    struct marker_offset *offsets = arena_take(arena, marker->offset_count * sizeof *offsets);
    for (uint32_t i = 0; i < marker->offset_count; i++) {
        offsets[i].topic = read_text(&reader, arena);
        offsets[i].partition = (int32_t)bytes_read_u32(&reader);
        offsets[i].offset = (int64_t)bytes_read_u64(&reader);
        offsets[i].done = format == STAMP_FORMAT_PACKS ? bytes_read_u32(&reader) : 0;
    }
    marker->offsets = offsets;
    if (format != STAMP_FORMAT) {
        read_watermarks(&reader, arena, marker);
    }
    if (reader.bad || reader.left != 0 || marker->sequence == 0 || format != format_of(marker)) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT,
                         "a malformed commit marker of %zu bytes", value.size);
    }
    return STATUS_OK;
}

const struct marker_offset *marker_find(const struct commit_marker *marker, const char *topic,
                                        int32_t partition)
{
    for (uint32_t i = 0; i < marker->offset_count; i++) {
        if (marker->offsets[i].partition == partition &&
            strcmp(marker->offsets[i].topic, topic) == 0) {
            return &marker->offsets[i];
        }
    }
    return NULL;
}

const struct marker_watermark *marker_find_time(const struct commit_marker *marker, uint32_t hash)
{
    for (uint32_t i = 0; marker != NULL && i < marker->watermark_count; i++) {
        if (marker->watermarks[i].name_hash == hash) {
            return &marker->watermarks[i];
        }
    }
    return NULL;
}

int64_t marker_watermark(const struct commit_marker *marker, uint32_t name_hash)
{
    const struct marker_watermark *own = marker_find_time(marker, name_hash);
    return own != NULL ? own->time : marker == NULL ? INT64_MIN : marker->stream_time;
}

/* ---- Position ---- */

void position_encode(struct buffer *buffer, const struct store_position *position)
{
    ensure((position->marker.data == NULL) == (position->marker.size == 0));
    ensure(position->next >= 0);
    *buffer_extend(buffer, 1) = POSITION_FORMAT;
    put_u64(buffer_extend(buffer, 8), (uint64_t)position->next);
    put_u64(buffer_extend(buffer, 8), (uint64_t)position->head_ms);
    buffer_append(buffer, position->marker.data, position->marker.size);
}

enum status position_decode(struct bytes value, struct store_position *position,
                            struct error *error)
{
    ensure(value.data != NULL && position != NULL);
    struct bytes_reader reader = {value.data, value.size, false};
    uint8_t format = *bytes_read(&reader, 1);
    position->next = (int64_t)bytes_read_u64(&reader);
    position->head_ms = (int64_t)bytes_read_u64(&reader);
    position->marker = (struct bytes){reader.left == 0 ? NULL : reader.at, reader.left};
    if (reader.bad || format != POSITION_FORMAT || position->next < 0) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT,
                         "the store's position is malformed or of an unknown format (%u)", format);
    }
    return STATUS_OK;
}
