/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/offset_metadata.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HASH_DIGITS = 8 };
enum { NOTE_SIZE = 32 }; /* partitioners.c appends a note. */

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

void metadata_write_import(char text[BROKER_METADATA_SIZE], const char *id, struct job_shape shape)
{
    (void)snprintf(text, BROKER_METADATA_SIZE, METADATA_IMPORT " %s", *id == 0 ? "-" : id);
    (void)metadata_add(text, METADATA_SHAPE, shape.hash, shape.version);
}

enum status metadata_refuse_import(struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "an import was interrupted; run it again, or wait if it is still running. To "
                     "give up the state instead, run topology reset");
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
    bool fits = size + (size_t)added < BROKER_METADATA_SIZE - NOTE_SIZE;
    text[fits ? size + (size_t)added : size] = 0;
    return fits;
}

bool metadata_add_text(char text[BROKER_METADATA_SIZE], enum metadata_entry entry, uint32_t hash,
                       int64_t number, const char *added)
{
    enum { RESERVE = 512 }; /* This is for the notes that follow, and for an import. */
    if (strlen(text) + strlen(added) > BROKER_METADATA_SIZE - RESERVE ||
        !metadata_add(text, entry, hash, number)) {
        return false;
    }
    size_t size = strlen(text);
    (void)snprintf(text + size, BROKER_METADATA_SIZE - size, ":%s", added);
    return true;
}

/* Returns where the number of an entry begins, or NULL. */
static const char *find_entry(const char *text, enum metadata_entry entry, uint32_t hash)
{
    char name[16];
    int size = snprintf(name, sizeof name, " %c%08" PRIx32 "=", entry, hash);
    const char *found = strstr(text, name);
    return found == NULL ? NULL : found + size;
}

int64_t metadata_find(const char *text, enum metadata_entry entry, uint32_t hash, int64_t otherwise)
{
    const char *found = find_entry(text, entry, hash);
    if (found == NULL) {
        return otherwise;
    }
    int64_t number = strtoll(found, NULL, 10);
    return number < 0 ? METADATA_NO_TIME : number;
}

const char *metadata_find_text(const char *text, enum metadata_entry entry, uint32_t hash)
{
    const char *found = find_entry(text, entry, hash);
    const char *end = found == NULL ? "" : found + strcspn(found, " :");
    return *end == ':' ? end + 1 : NULL;
}

/* Whether an entry of any kind follows this blank. */
static bool is_entry(const char *blank)
{
    return blank[1] != 0 && strspn(blank + 2, "0123456789abcdef") == HASH_DIGITS &&
           blank[2 + HASH_DIGITS] == '=';
}

bool metadata_next(const char **text, enum metadata_entry entry, uint32_t *hash, int64_t *number)
{
    for (const char *at = strchr(*text, ' '); at != NULL; at = strchr(at + 1, ' ')) {
        if (at[1] == (char)entry && is_entry(at)) {
            *hash = (uint32_t)strtoul(at + 2, NULL, 16);
            *number = strtoll(at + 3 + HASH_DIGITS, NULL, 10);
            *text = at + 1;
            return true;
        }
    }
    return false;
}

bool metadata_copy_entries(char text[BROKER_METADATA_SIZE], const char *from, const char *left_out)
{
    bool fits = true;
    for (const char *at = strchr(from, ' '); at != NULL && fits; at = strchr(at + 1, ' ')) {
        if (is_entry(at) && strchr(left_out, at[1]) == NULL) {
            size_t size = strlen(text), added = 1 + strcspn(at + 1, " ");
            fits = size + added < BROKER_METADATA_SIZE - NOTE_SIZE;
            (void)snprintf(text + size, BROKER_METADATA_SIZE - size, "%.*s", fits ? (int)added : 0,
                           at);
        }
    }
    return fits;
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

/* Reads what follows METADATA_IMPORT and its blank. */
static void read_import(struct offset_metadata *metadata, const char *rest)
{
    size_t size = strcspn(rest, " ");
    metadata->importing = true;
    if (*rest != '-' && size < sizeof metadata->id) {
        memcpy(metadata->id, rest, size);
    }
    read_shape(metadata, rest);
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
        metadata->chosen = metadata_find(at, METADATA_CHOSEN, 0, 0) == 1;
        read_shape(metadata, at);
    } else {
        *metadata = unknown;
        if (size == strlen(METADATA_RESET) && strncmp(text, METADATA_RESET, size) == 0) {
            read_shape(metadata, text + size);
            metadata->reset = text[size] == '\0' || metadata->shape.version > 0;
        } else if (strncmp(text, METADATA_IMPORT " ", sizeof METADATA_IMPORT) == 0) {
            read_import(metadata, text + sizeof METADATA_IMPORT);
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
