/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/record_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { NUMBERS_SIZE = 64 };

/* FNV-1a with 64 bits. A number goes in with its lowest byte first on every machine. */
static uint64_t hash_number(uint64_t hash, uint64_t number, int size)
{
    for (int i = 0; i < size; i++) {
        hash = (hash ^ (uint8_t)(number >> (8 * i))) * UINT64_C(0x100000001b3);
    }
    return hash;
}

/* Tells records apart that have one offset: in a topic that was recreated, or on two clusters. */
static uint64_t hash_record(const leat_record *record)
{
    const leat_bytes parts[] = {record->key, record->value};
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t p = 0; p < 2; p++) {
        const uint8_t *bytes = parts[p].data;
        hash = hash_number(hash, bytes == NULL ? UINT64_MAX : parts[p].size, 8);
        for (size_t i = 0; bytes != NULL && i < parts[p].size; i++) {
            hash = hash_number(hash, bytes[i], 1);
        }
    }
    return hash_number(hash, (uint64_t)record->timestamp_ms, 8);
}

const char *record_id(leat_context *ctx, const char *prefix, const leat_record *record)
{
    size_t size = strlen(prefix) + strlen(record->topic) + NUMBERS_SIZE;
    char *id = leat_scratch(ctx, size);
    (void)snprintf(id, size, "%s%s-%" PRId32 "-%" PRId64 "-%016" PRIx64, prefix, record->topic,
                   record->partition, record->offset, hash_record(record));
    return id;
}
