/* SPDX-License-Identifier: Apache-2.0 */
/* docs/internals/stored-formats.md describes how a position is stored. */
#include "cli/resume/file_position.h"

#include "base/hash.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static uint32_t checksum_number(uint32_t checksum, int64_t number)
{
    uint8_t bytes[sizeof number];
    put_u64(bytes, (uint64_t)number);
    return hash_crc32c(checksum, bytes, sizeof bytes);
}

static uint32_t checksum_bytes(uint32_t checksum, struct bytes bytes)
{
    checksum = checksum_number(checksum, bytes.data == NULL ? -1 : (int64_t)bytes.size);
    return hash_crc32c(checksum, bytes.data, bytes.size);
}

/* The checksum is stored, so it must never change. It precedes the topic's format, whose bytes
 * depend on the ids of a registry. */
void prefix_extend(struct prefix *prefix, const struct record_input *record)
{
    uint32_t checksum = checksum_bytes(prefix->checksum, record->key);
    checksum = checksum_bytes(checksum, record->value);
    checksum = checksum_number(checksum, record->timestamp_ms);
    for (uint32_t i = 0; i < record->header_count; i++) {
        checksum = checksum_bytes(checksum, bytes_of(record->headers[i].name));
        checksum = checksum_bytes(checksum, record->headers[i].value);
    }
    *prefix = (struct prefix){prefix->count + 1, checksum};
}

int prefix_compare(const void *left, const void *right)
{
    const struct prefix *a = left;
    const struct prefix *b = right;
    if (a->count != b->count) {
        return a->count < b->count ? -1 : 1;
    }
    return (a->checksum > b->checksum) - (a->checksum < b->checksum);
}

const char *position_path(const struct position *position)
{
    return strchr(position->key, '/');
}

const char *position_ending_of(const char *path)
{
    struct file_kind kind = file_kind_of(path);
    if (kind.format == RECORD_CSV) {
        return kind.tabs ? ".tsv" : ".csv";
    }
    return kind.format == RECORD_OBJECTS ? ".json" : "";
}

struct position position_of(const char *key, const json_t *value)
{
    const char *identity = json_string_value(json_object_get(value, "identity"));
    const char *ending = json_string_value(json_object_get(value, "ending"));
    struct prefix prefix = {(uint64_t)json_integer_value(json_object_get(value, "records")),
                            (uint32_t)json_integer_value(json_object_get(value, "checksum"))};
    return (struct position){prefix,
                             key,
                             identity == NULL ? "" : identity,
                             ending,
                             json_string_value(json_object_get(value, "signs")),
                             json_string_value(json_object_get(value, "decimal"))};
}

json_t *position_json(const struct position *position)
{
    return json_pack("{sIsIssss*ss*ss*}", "records", (json_int_t)position->prefix.count, "checksum",
                     (json_int_t)position->prefix.checksum, "identity", position->identity,
                     "ending", position->ending, "signs", position->signs, "decimal",
                     position->decimal);
}

bool identity_read(const char *path, char identity[IDENTITY_SIZE])
{
    identity[0] = 0;
    struct statx facts;
    bool exists = statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &facts) == 0;
    if (exists && (facts.stx_mask & STATX_BTIME) != 0 && facts.stx_btime.tv_sec != 0) {
        (void)snprintf(identity, IDENTITY_SIZE, "%" PRIu64 "@%" PRId64 ".%09" PRIu32,
                       (uint64_t)facts.stx_ino, (int64_t)facts.stx_btime.tv_sec,
                       facts.stx_btime.tv_nsec);
    }
    return exists;
}
