/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/offset_metadata.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(METADATA_NO_SEQUENCE == -1 && METADATA_NO_TIME == -1, "each is written as \"-\"");

static void write_number(char text[BROKER_METADATA_SIZE], int64_t number)
{
    size_t size = strlen(text);
    int added = number < 0
                    ? snprintf(text + size, BROKER_METADATA_SIZE - size, " -")
                    : snprintf(text + size, BROKER_METADATA_SIZE - size, " %" PRId64, number);
    ensure(added > 0 && size + (size_t)added < BROKER_METADATA_SIZE);
}

void metadata_write(char text[BROKER_METADATA_SIZE], const char *id, int64_t sequence,
                    int64_t published, int64_t record_time)
{
    ensure(sequence >= METADATA_NO_SEQUENCE && strchr(id, ' ') == NULL);
    ensure(strlen(id) < TRANSACTIONAL_ID_SIZE);
    memcpy(text, id, strlen(id) + 1);
    write_number(text, sequence);
    write_number(text, published);
    write_number(text, record_time);
}

void metadata_write_reset(char text[BROKER_METADATA_SIZE], struct job_shape shape)
{
    ensure(shape.version > 0);
    memcpy(text, METADATA_RESET, sizeof METADATA_RESET);
    (void)metadata_add(text, METADATA_SHAPE, shape.hash, shape.version);
}

/* Reads " 12" or " -" and moves on after it. False: it is neither. */
static bool read_number(const char **text, int64_t *number)
{
    ensure(**text == ' ');
    const char *digits = *text + 1;
    size_t size = strcspn(digits, " ");
    *text = digits + size;
    if (size == 1 && *digits == '-') {
        return true;
    }
    errno = 0;
    *number = strtoll(digits, NULL, 10);
    return size > 0 && strspn(digits, "0123456789") == size && errno == 0;
}

bool metadata_add(char text[BROKER_METADATA_SIZE], enum metadata_entry entry, uint32_t hash,
                  int64_t number)
{
    size_t size = strlen(text);
    int added = snprintf(text + size, BROKER_METADATA_SIZE - size, " %c%08" PRIx32 "=%" PRId64,
                         entry, hash, number);
    bool fits =
        size + (size_t)added < BROKER_METADATA_SIZE - 32; /* partitioners.c appends a note */
    text[fits ? size + (size_t)added : size] = 0;
    return fits;
}

int64_t metadata_find(const char *text, enum metadata_entry entry, uint32_t hash, int64_t otherwise)
{
    char name[16];
    int size = snprintf(name, sizeof name, " %c%08" PRIx32 "=", entry, hash);
    const char *found = strstr(text, name);
    if (found == NULL) {
        return otherwise;
    }
    int64_t number = strtoll(found + size, NULL, 10);
    return number < 0 ? METADATA_NO_TIME : number;
}

bool metadata_next(const char **text, enum metadata_entry entry, uint32_t *hash, int64_t *number)
{
    enum { DIGITS = 8 };
    for (const char *at = strchr(*text, ' '); at != NULL; at = strchr(at + 1, ' ')) {
        if (at[1] == (char)entry && strspn(at + 2, "0123456789abcdef") == DIGITS &&
            at[2 + DIGITS] == '=') {
            *hash = (uint32_t)strtoul(at + 2, NULL, 16);
            *number = strtoll(at + 3 + DIGITS, NULL, 10);
            *text = at + 1;
            return true;
        }
    }
    return false;
}

static void read_shape(struct offset_metadata *metadata, const char *entries)
{
    const char *at = entries;
    int64_t whole = 0;
    if (!metadata_next(&at, METADATA_SHAPE, &metadata->shape.hash, &metadata->shape.version) ||
        metadata->shape.version <= 0 || metadata->shape.version == INT64_MAX) {
        metadata->shape = (struct job_shape){0};
        return;
    }
    metadata->has_task = metadata_next(&at, METADATA_TASK, &metadata->task_hash, &whole);
    metadata->has_all_nodes = whole == 1;
}

void metadata_read(struct offset_metadata *metadata, const char *text, const char *application)
{
    size_t prefix = strlen(application);
    size_t size = strcspn(text, " ");
    ensure(prefix > 0);
    const struct offset_metadata unknown = {.sequence = METADATA_NO_SEQUENCE,
                                            .published = METADATA_NO_TIME,
                                            .record_time = METADATA_NO_TIME};
    *metadata = unknown;
    metadata->known = size < sizeof metadata->id && strncmp(text, application, prefix) == 0 &&
                      text[prefix] == '/';
    const char *at = text + size;
    int64_t *const numbers[] = {&metadata->sequence, &metadata->published, &metadata->record_time};
    for (size_t i = 0; i < 3 && metadata->known && *at != '\0'; i++) {
        metadata->known = read_number(&at, numbers[i]);
    }
    if (metadata->known) {
        memcpy(metadata->id, text, size);
        metadata->stateless = text[size] != '\0' && metadata->sequence == METADATA_NO_SEQUENCE;
        int64_t done = metadata_find(at, METADATA_DONE, 0, 0);
        metadata->done = done < 0 || done > UINT32_MAX ? UINT32_MAX : (uint32_t)done;
        read_shape(metadata, at);
    } else {
        *metadata = unknown;
        if (size == strlen(METADATA_RESET) && strncmp(text, METADATA_RESET, size) == 0) {
            read_shape(metadata, text + size);
            metadata->reset = text[size] == '\0' || metadata->shape.version > 0;
        }
    }
}

void metadata_instance(const struct offset_metadata *metadata, char name[BROKER_METADATA_SIZE])
{
    ensure(metadata->known);
    const char *from = strchr(metadata->id, '/') + 1;
    size_t size = strcspn(from, "/");
    memcpy(name, from, size);
    name[size] = '\0';
}

bool is_same_instance(const char *id, const char *other)
{
    const char *worker = strrchr(id, '/');
    size_t size = worker == NULL ? 0 : (size_t)(worker - id) + 1;
    ensure(size > 0);
    return strncmp(id, other, size) == 0 && strchr(other + size, '/') == NULL;
}
