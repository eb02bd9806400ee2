/* SPDX-License-Identifier: Apache-2.0 */
#include "pane_merge.h"

#include "base/try.h"
#include "record/bytes.h"

#include <stdlib.h>

/* With this much, the search that each refill needs is small beside the entries. */
enum { READ_AHEAD_SIZE = 4096 };

/* An entry in memory. Its record key and its value follow. */
struct entry {
    uint64_t prefix; /* The first 8 bytes of the key as a number, which decides most comparisons. */
    uint32_t key_size, value_size;
};

struct pane_run {
    int64_t time;
    unsigned char *data;
    size_t at, size, capacity;
    struct entry first; /* A copy of the entry at `at`, if that is below `size`. */
    bool more;          /* The store has entries after these. */
    bool taken;         /* The first entry belongs to the current key. */
};

/* A scan, and the entry that it stands on. */
struct scan {
    leat_cursor *cursor;
    int64_t time;
    leat_bytes key, value;
};

static leat_bytes first_key(const struct pane_run *run)
{
    return (leat_bytes){run->data + run->at + sizeof run->first, run->first.key_size};
}

static leat_status scan_next(struct scan *scan)
{
    leat_status status = leat_next(scan->cursor, &scan->key, &scan->value);
    if (status == LEAT_OK) {
        (void)stored_take_time(&scan->key, &scan->time);
    }
    return status;
}

static leat_status scan_from(struct scan *scan, leat_store *store, leat_bytes stored_key)
{
    leat_cursor_close(scan->cursor);
    scan->cursor = NULL;
    TRY(leat_scan(store, stored_key, (leat_bytes){0}, 0, &scan->cursor));
    return scan_next(scan);
}

static leat_status append(struct pane_run *run, leat_context *ctx, leat_bytes key, leat_bytes value)
{
    struct entry entry = {0, (uint32_t)key.size, (uint32_t)value.size};
    size_t size = run->size + sizeof entry + key.size + value.size;
    if (size > run->capacity) {
        size_t capacity = size > 2 * run->capacity ? size : 2 * run->capacity;
        unsigned char *data = realloc(run->data, capacity);
        if (data == NULL) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
        }
        run->data = data;
        run->capacity = capacity;
    }
    memcpy(&entry.prefix, key.data, key.size < 8 ? key.size : 8);
    entry.prefix = stored_swap(entry.prefix);
    unsigned char *to = memcpy(run->data + run->size, &entry, sizeof entry);
    memcpy(to + sizeof entry, key.data, key.size);
    memcpy(to + sizeof entry + key.size, value.data, value.size);
    run->first = run->size == 0 ? entry : run->first;
    run->size = size;
    return LEAT_OK;
}

static bool is_beyond(const struct pane_merge *merge, leat_bytes key)
{
    return merge->to.data != NULL && leat_bytes_compare(key, merge->to) >= 0;
}

/* Replaces the entries of the run by those from the scan's on. LEAT_NOT_FOUND: the store ends. */
static leat_status read_ahead(const struct pane_merge *merge, leat_context *ctx,
                              struct pane_run *run, struct scan *scan)
{
    leat_status status = LEAT_OK;
    run->at = run->size = 0;
    run->more = false;
    while (status == LEAT_OK && scan->time == run->time && !is_beyond(merge, scan->key)) {
        if (run->size >= READ_AHEAD_SIZE) {
            run->more = true;
            break;
        }
        status = append(run, ctx, scan->key, scan->value);
        status = status == LEAT_OK ? scan_next(scan) : status;
    }
    return status;
}

static leat_status add_run(struct pane_merge *merge, leat_context *ctx, struct scan *scan)
{
    if (merge->run_count == merge->run_capacity) {
        size_t capacity = 2 * merge->run_capacity + 8;
        struct pane_run *runs = realloc(merge->runs, capacity * sizeof *runs);
        merge->runs = runs != NULL ? runs : merge->runs;
        struct pane *panes = realloc(merge->panes, capacity * sizeof *panes);
        merge->panes = panes != NULL ? panes : merge->panes;
        size_t *heap = realloc(merge->heap, capacity * sizeof *heap);
        merge->heap = heap != NULL ? heap : merge->heap;
        if (runs == NULL || panes == NULL || heap == NULL) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
        }
        merge->run_capacity = capacity;
    }
    struct pane_run *run = &merge->runs[merge->run_count++];
    *run = (struct pane_run){.time = scan->time};
    return read_ahead(merge, ctx, run, scan);
}

leat_status pane_merge_open(struct pane_merge *merge, leat_context *ctx, leat_store *store,
                            leat_bytes from, leat_bytes to, int64_t end)
{
    pane_merge_close(merge);
    *merge = (struct pane_merge){.store = store, .to = to};
    struct scan scan = {0};
    leat_status status = scan_from(&scan, store, pane_key(ctx, 0, from));
    while (status == LEAT_OK) {
        int64_t time = scan.time;
        if (time >= end && time != PANE_MARK) {
            status = scan_from(&scan, store, pane_key(ctx, PANE_MARK, from));
            continue;
        }
        if (leat_bytes_compare(scan.key, from) < 0) {
            status = scan_from(&scan, store, pane_key(ctx, time, from));
            continue;
        }
        status = is_beyond(merge, scan.key) ? LEAT_OK : add_run(merge, ctx, &scan);
        if (status == LEAT_OK && scan.time == time) {
            status = time == PANE_MARK ? LEAT_NOT_FOUND
                                       : scan_from(&scan, store, pane_key(ctx, time + 1, from));
        }
    }
    leat_cursor_close(scan.cursor);
    return status == LEAT_NOT_FOUND ? pane_merge_next(merge, ctx) : status;
}

static leat_status drop_first(const struct pane_merge *merge, leat_context *ctx,
                              struct pane_run *run)
{
    leat_bytes key = first_key(run);
    run->taken = false;
    run->at += sizeof run->first + run->first.key_size + run->first.value_size;
    if (run->at < run->size) {
        memcpy(&run->first, run->data + run->at, sizeof run->first);
    }
    if (run->at < run->size || !run->more) {
        return LEAT_OK;
    }
    /* The next possible key is this one and a byte 00. */
    unsigned char *after = leat_scratch(ctx, 8 + key.size + 1);
    stored_put(after, (uint64_t)run->time, 8);
    memcpy(after + 8, key.data, key.size);
    after[8 + key.size] = 0;
    struct scan scan = {0};
    leat_status status = scan_from(&scan, merge->store, (leat_bytes){after, 8 + key.size + 1});
    status = status == LEAT_OK ? read_ahead(merge, ctx, run, &scan) : status;
    leat_cursor_close(scan.cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static int compare_runs(const struct pane_run *a, const struct pane_run *b)
{
    if (a->first.prefix != b->first.prefix) {
        return a->first.prefix < b->first.prefix ? -1 : 1;
    }
    return a->first.key_size <= 8 && a->first.key_size == b->first.key_size
               ? 0
               : leat_bytes_compare(first_key(a), first_key(b));
}

static void take_first(struct pane_merge *merge, struct pane_run *run)
{
    merge->key = first_key(run);
    const leat_bytes value = {(const char *)merge->key.data + merge->key.size,
                              run->first.value_size};
    run->taken = true;
    merge->taken_count++;
    if (run->time == PANE_MARK) {
        merge->mark = value;
    } else {
        merge->panes[merge->count++] = (struct pane){run->time, value};
    }
}

static leat_status next_by_search(struct pane_merge *merge, leat_context *ctx)
{
    size_t least = SIZE_MAX;
    for (size_t i = 0; i < merge->run_count; i++) {
        struct pane_run *run = &merge->runs[i];
        TRY(run->taken ? drop_first(merge, ctx, run) : LEAT_OK);
        if (run->at < run->size &&
            (least == SIZE_MAX || compare_runs(run, &merge->runs[least]) < 0)) {
            least = i;
        }
    }
    for (size_t i = least; i < merge->run_count; i++) {
        struct pane_run *run = &merge->runs[i];
        if (i == least || (run->at < run->size && compare_runs(run, &merge->runs[least]) == 0)) {
            take_first(merge, run);
        }
    }
    return LEAT_OK;
}

/* Of two runs with one key, the earlier one comes first. */
static bool precedes(const struct pane_merge *merge, size_t one, size_t other)
{
    int order = compare_runs(&merge->runs[one], &merge->runs[other]);
    return order != 0 ? order < 0 : one < other;
}

static void push(struct pane_merge *merge, size_t run)
{
    size_t at = merge->heap_size++;
    for (; at > 0 && precedes(merge, run, merge->heap[(at - 1) / 2]); at = (at - 1) / 2) {
        merge->heap[at] = merge->heap[(at - 1) / 2];
    }
    merge->heap[at] = run;
}

/* Moves the first run to the place after the heap. */
static void pop(struct pane_merge *merge)
{
    size_t *heap = merge->heap, size = --merge->heap_size, last = heap[size], at = 0;
    heap[size] = heap[0];
    for (size_t child = 1; child < size; at = child, child = 2 * at + 1) {
        child += child + 1 < size && precedes(merge, heap[child + 1], heap[child]);
        if (precedes(merge, last, heap[child])) {
            break;
        }
        heap[at] = heap[child];
    }
    heap[at] = last;
}

/* `count` runs follow the heap, and join it if they have a further entry. */
static leat_status next_by_heap(struct pane_merge *merge, leat_context *ctx, size_t count)
{
    for (size_t i = merge->heap_size, end = i + count; i < end; i++) {
        struct pane_run *run = &merge->runs[merge->heap[i]];
        TRY(run->taken ? drop_first(merge, ctx, run) : LEAT_OK);
        if (run->at < run->size) {
            push(merge, merge->heap[i]);
        }
    }
    while (merge->heap_size > 0 &&
           (merge->key.data == NULL ||
            leat_bytes_compare(first_key(&merge->runs[merge->heap[0]]), merge->key) == 0)) {
        take_first(merge, &merge->runs[merge->heap[0]]);
        pop(merge);
    }
    return LEAT_OK;
}

/* A heap pays only while a key is in few of the runs. */
leat_status pane_merge_next(struct pane_merge *merge, leat_context *ctx)
{
    enum { RUNS_FOR_EACH_TAKEN = 16 };
    size_t count = merge->taken_count;
    bool was_heap = merge->is_heap;
    merge->is_heap = count > 0 && count * RUNS_FOR_EACH_TAKEN < merge->run_count;
    merge->key = merge->mark = (leat_bytes){0};
    merge->count = merge->taken_count = 0;
    if (!merge->is_heap) {
        return next_by_search(merge, ctx);
    }
    if (!was_heap) {
        merge->heap_size = 0;
        for (count = 0; count < merge->run_count; count++) {
            merge->heap[count] = count;
        }
    }
    return next_by_heap(merge, ctx, count);
}

void pane_merge_close(struct pane_merge *merge)
{
    for (size_t i = 0; i < merge->run_count; i++) {
        free(merge->runs[i].data);
    }
    free(merge->runs);
    free(merge->panes);
    free(merge->heap);
    memset(merge, 0, sizeof *merge);
}
