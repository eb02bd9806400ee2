/* SPDX-License-Identifier: Apache-2.0 */
#include "state/sorted_load.h"

#include "base/try.h"
#include "state/directory_files.h"
#include "state/write_behind.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { TABLE_SIZE = 4, DELETED = -1, WRITE_SIZE = 256 << 10, PREFETCH_AHEAD = 16 };
enum { READ_SIZE = 128 << 10, READS_AHEAD = 3 };

/* This header begins each change, in memory as in the file. The key and the value follow it. The
   key begins with the table's number, so that changes sort by table first. */
struct head {
    uint32_t key_size;
    int32_t value_size;
};

/* A *place* points to a change, for sorting. Of two changes, the one at the higher address is the
   newer. */
struct place {
    uint64_t prefix; /* the first bytes of the key after those that all keys share */
    const uint8_t *at;
};

struct run {
    struct place place; /* the run's next change */
    const uint8_t *end;
    size_t first_cached; /* The blocks of the run before this one have been dropped. */
};

struct merge {
    struct run *runs; /* a heap: the smallest key, and of equal ones the newest, comes first */
    size_t count;
    struct place taken; /* the change that was looked at last; `at` NULL: none */
};

struct sorted_load {
    char *directory;
    size_t memory;
    bool avoids_cache;
    struct buffer changes; /* the changes that are not yet in a run */
    size_t count;
    struct buffer first; /* the first key of all */
    size_t shared;       /* So many bytes of `first` begin every key. */
    int file;            /* -1 until the first run is written */
    size_t size;         /* the size of the file */
    size_t *ends;        /* the offset at which each run ends */
    size_t run_count;
    const uint8_t *map; /* the file, once it is read; NULL before */
    struct merge merge, marked;
};

struct sorted_load *sorted_load_create(const char *directory, size_t memory)
{
    ensure(memory > 0);
    struct sorted_load *load = memory_allocate(sizeof *load);
    load->directory = memory_text(directory);
    load->memory = memory;
    load->file = -1;
    return load;
}

void sorted_load_avoid_cache(struct sorted_load *load)
{
    load->avoids_cache = true;
}

void sorted_load_destroy(struct sorted_load *load)
{
    if (load == NULL) {
        return;
    }
    if (load->map != NULL) {
        (void)munmap((void *)(uintptr_t)load->map, load->size);
    }
    if (load->file >= 0) {
        (void)close(load->file);
    }
    buffer_finish(&load->changes);
    buffer_finish(&load->first);
    free(load->ends);
    free(load->merge.runs);
    free(load->marked.runs);
    free(load->directory);
    free(load);
}

/* ---- Changes ---- */

static struct head head_at(const uint8_t *at)
{
    struct head head;
    memcpy(&head, at, sizeof head);
    return head;
}

static struct bytes key_at(const uint8_t *at)
{
    return (struct bytes){at + sizeof(struct head), head_at(at).key_size};
}

static const uint8_t *end_of(const uint8_t *at)
{
    struct head head = head_at(at);
    return at + sizeof head + head.key_size + (head.value_size > 0 ? (size_t)head.value_size : 0);
}

static struct place place_at(const struct sorted_load *load, const uint8_t *at)
{
    struct bytes key = key_at(at);
    uint8_t prefix[sizeof(uint64_t)] = {0};
    ensure(key.size >= load->shared);
    size_t left = key.size - load->shared;
    memcpy(prefix, (const uint8_t *)key.data + load->shared,
           left < sizeof prefix ? left : sizeof prefix);
    return (struct place){get_u64(prefix), at};
}

static int compare(const void *a, const void *b)
{
    const struct place *one = a;
    const struct place *other = b;
    if (one->prefix != other->prefix) {
        return one->prefix < other->prefix ? -1 : 1;
    }
    int order = bytes_compare(key_at(one->at), key_at(other->at));
    return order != 0 ? order : one->at > other->at ? -1 : 1;
}

/* Returns whether a change has the same key as the newer one that sorts before it. */
static bool is_hidden(struct place before, struct place place)
{
    return before.at != NULL && before.prefix == place.prefix &&
           bytes_equal(key_at(before.at), key_at(place.at));
}

/* ---- Writing runs ---- */

static enum status open_file(struct sorted_load *load, struct error *error)
{
    /* The file always has the same name. If the process dies before it has unlinked the file, the
       next load takes it over. */
    char *path = memory_format("%s/sorting", load->directory);
    load->file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    enum status status = load->file >= 0 && unlink(path) == 0
                             ? STATUS_OK
                             : directory_failed(error, errno, "making the file", path);
    free(path);
    return status;
}

static enum status write_out(struct sorted_load *load, struct buffer *out, struct error *error)
{
    ensure(load->file >= 0);
    for (size_t done = 0; done < out->size;) {
        ssize_t written =
            pwrite(load->file, out->data + done, out->size - done, (off_t)(load->size + done));
        if (written < 0 && errno == EINTR) {
            continue;
        }
        if (written <= 0) {
            return directory_failed(error, written == 0 ? ENOSPC : errno,
                                    "writing a temporary file in", load->directory);
        }
        done += (size_t)written;
    }
    int code =
        load->avoids_cache ? write_behind(load->file, load->size, load->size + out->size) : 0;
    load->size += out->size;
    out->size = 0;
    return code == 0
               ? STATUS_OK
               : directory_failed(error, code, "writing a temporary file in", load->directory);
}

/* Sorts by prefix with a radix sort, one byte in each pass. It takes over `places`, and returns the
   sorted array. */
static struct place *sort_by_prefix(struct place *places, size_t count)
{
    struct place *spare = memory_resize(NULL, count * sizeof *spare);
    for (int shift = 0; shift < 64; shift += 8) {
        size_t starts[257] = {0};
        for (size_t i = 0; i < count; i++) {
            starts[(uint8_t)(places[i].prefix >> shift) + 1] += 1;
        }
        for (int byte = 1; byte < 256; byte++) {
            starts[byte] += starts[byte - 1];
        }
        for (size_t i = 0; i < count; i++) {
            spare[starts[(uint8_t)(places[i].prefix >> shift)]++] = places[i];
        }
        struct place *sorted = spare;
        spare = places;
        places = sorted;
    }
    free(spare);
    return places;
}

/* Returns the places of the changes in memory, sorted only by their prefixes. */
static struct place *sort_changes(const struct sorted_load *load)
{
    struct place *places = memory_allocate(load->count * sizeof *places);
    const uint8_t *at = load->changes.data;
    for (size_t i = 0; i < load->count; i++) {
        places[i] = place_at(load, at);
        at = end_of(at);
    }
    ensure(at == load->changes.data + load->changes.size);
    return sort_by_prefix(places, load->count);
}

/* Sorts the changes that have the prefix of the first one by their whole keys. Returns how many. */
static size_t sort_alike(struct place *places, size_t count)
{
    size_t alike = 1;
    while (alike < count && places[alike].prefix == places[0].prefix) {
        alike++;
    }
    if (alike > 1) {
        qsort(places, alike, sizeof *places, compare);
    }
    return alike;
}

static enum status write_run(struct sorted_load *load, struct error *error)
{
    enum status status = load->file < 0 ? open_file(load, error) : STATUS_OK;
    struct place *places = sort_changes(load);
    struct buffer out = {0};
    for (size_t i = 0, sorted = 0; i < load->count && status == STATUS_OK; i++) {
        sorted += i == sorted ? sort_alike(places + i, load->count - i) : 0;
        const uint8_t *at = places[i].at;
        if (i + PREFETCH_AHEAD < load->count) { /* The changes lie all over the memory. */
            __builtin_prefetch(places[i + PREFETCH_AHEAD].at);
        }
        if (i == 0 || !is_hidden(places[i - 1], places[i])) {
            buffer_append(&out, at, (size_t)(end_of(at) - at));
        }
        if (out.size >= WRITE_SIZE || i + 1 == load->count) {
            status = write_out(load, &out, error);
        }
    }
    buffer_finish(&out);
    free(places);
    load->ends = memory_resize(load->ends, (load->run_count + 1) * sizeof *load->ends);
    load->ends[load->run_count++] = load->size;
    load->changes.size = 0;
    load->count = 0;
    return status;
}

/* Lowers `shared` to the number of bytes that this key has in common with the first one. */
static void compare_first(struct sorted_load *load, const uint8_t *key, size_t size)
{
    if (load->first.size == 0) {
        buffer_append(&load->first, key, size);
        load->shared = size;
    }
    if (size < load->shared || memcmp(load->first.data, key, load->shared) != 0) {
        size_t same = 0;
        while (same < size && load->first.data[same] == key[same]) {
            same++;
        }
        load->shared = same;
    }
}

enum status sorted_load_add(struct sorted_load *load, uint32_t table, struct bytes key,
                            struct bytes value, struct error *error)
{
    ensure(load->map == NULL && key.data != NULL && key.size > 0);
    ensure(key.size < UINT32_MAX - TABLE_SIZE && value.size <= INT32_MAX);
    struct head head = {(uint32_t)key.size + TABLE_SIZE,
                        value.data == NULL ? DELETED : (int32_t)value.size};
    size_t size = sizeof head + head.key_size + value.size;
    if (load->count > 0 &&
        load->changes.size + size + load->count * sizeof(struct place) > load->memory) {
        TRY(write_run(load, error));
    }
    uint8_t *at = buffer_extend(&load->changes, size);
    memcpy(at, &head, sizeof head);
    at += sizeof head;
    put_u32(at, table);
    memcpy(at + TABLE_SIZE, key.data, key.size);
    if (value.data != NULL) {
        memcpy(at + head.key_size, value.data, value.size);
    }
    compare_first(load, at, head.key_size);
    load->count += 1;
    return STATUS_OK;
}

enum status sorted_load_shrink(struct sorted_load *load, size_t memory, struct error *error)
{
    ensure(load->map == NULL && memory > 0);
    load->memory = memory;
    if (load->changes.capacity <= memory) {
        return STATUS_OK;
    }
    enum status status = load->count > 0 ? write_run(load, error) : STATUS_OK;
    buffer_finish(&load->changes);
    return status;
}

/* ---- Merging them ---- */

static enum status begin_reading(struct sorted_load *load, struct error *error)
{
    TRY(load->count > 0 ? write_run(load, error) : STATUS_OK);
    void *map = mmap(NULL, load->size, PROT_READ, MAP_PRIVATE, load->file, 0);
    if (map == MAP_FAILED) {
        return directory_failed(error, errno, "reading a temporary file in", load->directory);
    }
    load->map = map;
    if (load->avoids_cache) { /* The kernel would read megabytes around the place of each run. */
        (void)madvise(map, load->size, MADV_RANDOM);
    }
    buffer_finish(&load->changes);
    struct run *runs = memory_allocate(load->run_count * sizeof *runs);
    for (size_t i = 0; i < load->run_count; i++) {
        size_t start = i == 0 ? 0 : load->ends[i - 1];
        runs[i] = (struct run){place_at(load, load->map + start), load->map + load->ends[i],
                               start / READ_SIZE};
    }
    /* A run compares as its first member, `place`. */
    qsort(runs, load->run_count, sizeof *runs, compare);
    load->merge = (struct merge){runs, load->run_count, {0}};
    load->marked.runs = memory_allocate(load->run_count * sizeof *runs);
    sorted_load_mark(load);
    return STATUS_OK;
}

static void merge_copy(struct merge *to, const struct merge *from)
{
    memcpy(to->runs, from->runs, from->count * sizeof *from->runs);
    to->count = from->count;
    to->taken = from->taken;
}

void sorted_load_mark(struct sorted_load *load)
{
    if (load->map != NULL) {
        merge_copy(&load->marked, &load->merge);
    }
}

void sorted_load_back(struct sorted_load *load)
{
    if (load->map != NULL) {
        merge_copy(&load->merge, &load->marked);
    }
}

/* If the run's next change enters a new block of the file, this requests the blocks ahead
   and drops those behind. Views stay valid, since a dropped page is read again. */
static void move_cached_blocks(const struct sorted_load *load, struct run *run)
{
    size_t first = (size_t)(run->place.at - load->map) / READ_SIZE;
    size_t last = (size_t)(end_of(run->place.at) - load->map) / READ_SIZE;
    if (first == last) {
        return;
    }
    for (size_t block = first + 1; block < last + READS_AHEAD; block++) {
        (void)posix_fadvise(load->file, (off_t)(block * READ_SIZE), READ_SIZE, POSIX_FADV_WILLNEED);
    }
    if (first > run->first_cached) {
        size_t from = run->first_cached * READ_SIZE;
        size_t size = (first * READ_SIZE) - from;
        (void)madvise((void *)(uintptr_t)(load->map + from), size, MADV_DONTNEED);
        (void)posix_fadvise(load->file, (off_t)from, (off_t)size, POSIX_FADV_DONTNEED);
        run->first_cached = first;
    }
}

/* Moves the first run on by a change, and to its new place in the heap. */
static void advance(struct sorted_load *load)
{
    struct merge *merge = &load->merge;
    struct run run = merge->runs[0];
    const uint8_t *next = end_of(run.place.at);
    if (load->avoids_cache) {
        move_cached_blocks(load, &run);
    }
    if (next == run.end) {
        run = merge->runs[--merge->count];
    } else {
        run.place = place_at(load, next);
    }
    size_t at = 0;
    for (size_t below = 1; below < merge->count; below = 2 * at + 1) {
        if (below + 1 < merge->count && compare(&merge->runs[below + 1], &merge->runs[below]) < 0) {
            below++;
        }
        if (compare(&run, &merge->runs[below]) < 0) {
            break;
        }
        merge->runs[at] = merge->runs[below];
        at = below;
    }
    merge->runs[at] = run;
}

enum status sorted_load_next(struct sorted_load *load, uint32_t *table, struct bytes *key,
                             struct bytes *value, struct error *error)
{
    if (load->map == NULL && load->first.size > 0) {
        TRY(begin_reading(load, error));
    }
    while (load->merge.count > 0) {
        const uint8_t *at = load->merge.runs[0].place.at;
        bool hidden = is_hidden(load->merge.taken, load->merge.runs[0].place);
        load->merge.taken = load->merge.runs[0].place;
        advance(load);
        int32_t size = head_at(at).value_size;
        if (!hidden && size != DELETED) {
            struct bytes whole = key_at(at);
            const uint8_t *data = whole.data;
            *table = get_u32(data);
            *key = (struct bytes){data + TABLE_SIZE, whole.size - TABLE_SIZE};
            *value = (struct bytes){data + whole.size, (size_t)size};
            return STATUS_OK;
        }
    }
    return STATUS_NOT_FOUND;
}
