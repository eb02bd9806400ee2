/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/joined/offsets.h"

#include "base/hash.h"
#include "record/topic_name.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    HASH_DIGITS = 8,
    HASHED_SIZE = 256, /* Each record is hashed, so only the beginning of key and value counts. */
    NOTE_SIZE = 40
};

static uint32_t hash_beginning(uint32_t hash, struct bytes bytes)
{
    hash += (uint32_t)bytes.size;
    return bytes.size == 0
               ? hash
               : hash_crc32c(hash, bytes.data, bytes.size < HASHED_SIZE ? bytes.size : HASHED_SIZE);
}

struct fingerprint fingerprint_of(const struct broker_record *record)
{
    uint32_t hash = hash_beginning((uint32_t)record->timestamp_ms, record->key);
    return (struct fingerprint){true, hash_beginning(hash, record->value), record->offset};
}

struct broker_offset *offsets_to_stand_ins(const struct joined *joined,
                                           const struct broker_offset *offsets, size_t count)
{
    struct broker_offset *copy = memory_copy(offsets, count * sizeof *offsets);
    for (size_t i = 0; i < count; i++) {
        copy[i].topic = joined_to_stand_in(joined, copy[i].topic);
    }
    return copy;
}

/* The engine leaves 32 bytes of the metadata free, which is enough for any offset below 2^56. */
void offset_note_append(char metadata[BROKER_METADATA_SIZE], uint32_t identity,
                        struct fingerprint last)
{
    char note[NOTE_SIZE];
    int size = last.known ? snprintf(note, sizeof note, " @%08" PRIx32 "%08" PRIx32 "%" PRIx64,
                                     identity, last.hash, (uint64_t)last.offset)
                          : snprintf(note, sizeof note, " @%08" PRIx32, identity);
    size_t used = strlen(metadata);
    if (used + (size_t)size < BROKER_METADATA_SIZE) {
        memcpy(metadata + used, note, (size_t)size + 1);
    }
}

static uint32_t read_hash(const char **digits)
{
    char text[HASH_DIGITS + 1] = "";
    memcpy(text, *digits, HASH_DIGITS);
    *digits += HASH_DIGITS;
    return (uint32_t)strtoul(text, NULL, 16);
}

struct offset_note offset_note_take(char *metadata)
{
    char *blank = strrchr(metadata, ' ');
    const char *digits = blank != NULL && blank[1] == '@' ? blank + 2 : "";
    size_t count = strspn(digits, "0123456789abcdef");
    if (blank == NULL || count < HASH_DIGITS || digits[count] != '\0') {
        return (struct offset_note){0};
    }
    struct offset_note note = {true, read_hash(&digits)};
    if (strlen(digits) > HASH_DIGITS) {
        note.last = (struct fingerprint){true, read_hash(&digits)};
        note.last.offset = strtoll(digits, NULL, 16);
    }
    *blank = '\0';
    return note;
}

struct offset_note offset_from_stand_in(struct broker_offset *offset,
                                        const struct broker_offset *stored)
{
    offset->offset = stored->offset;
    memcpy(offset->metadata, stored->metadata, strlen(stored->metadata) + 1);
    return leat_topic_is_remote(offset->topic) ? offset_note_take(offset->metadata)
                                               : (struct offset_note){0};
}
