/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/stores/state_page.h"

#include "engine/stores/checkpoint.h"

#include <stdlib.h>
#include <string.h>

/* What some rows in key order amount to. */
struct tally {
    size_t keys, size;
    size_t key_size; /* of the last key's rows */
};

struct adding {
    struct state_page *page;
    int32_t partition;
    struct tally tally; /* of this partition's rows */
};

static struct bytes next_of(const struct state_page *page)
{
    return (struct bytes){page->next.size == 0 ? (const void *)"" : page->next.data,
                          page->next.size};
}

static void end_before(struct state_page *page, struct bytes key)
{
    page->has_next = true;
    page->next.size = 0;
    buffer_append(&page->next, key.data, key.size);
}

/* Counts a row that comes after `previous`, which is NULL for the first. False: the page is full
 * without it. */
static bool count_row(const struct state_page *page, struct tally *tally,
                      const struct state_row *previous, struct bytes key, size_t size)
{
    if (previous == NULL || bytes_compare(previous->key, key) != 0) {
        if (tally->keys == page->key_limit || tally->size > STATE_PAGE_SIZE) {
            return false;
        }
        tally->keys += 1;
        tally->key_size = 0;
    }
    tally->size += size;
    tally->key_size += size;
    return true;
}

static bool is_too_large(const struct state_page *page, const struct tally *tally)
{
    return page->key_size_limit > 0 && tally->key_size > page->key_size_limit;
}

static struct bytes copy_to(uint8_t *at, struct bytes bytes)
{
    return bytes.data == NULL ? bytes
                              : (struct bytes){memcpy(at, bytes.data, bytes.size), bytes.size};
}

static bool take_row(void *self, struct bytes key, struct bytes value)
{
    struct adding *adding = self;
    struct state_page *page = adding->page;
    size_t size = key.size + value.size;
    const struct state_row *last =
        adding->tally.keys == 0 ? NULL : &page->rows[page->row_count - 1];
    if (!count_row(page, &adding->tally, last, key, size)) {
        end_before(page, key);
        return false;
    }
    bool too_large = is_too_large(page, &adding->tally);
    if (too_large) {
        value = (struct bytes){0};
        end_before(page, key);
        buffer_append(&page->next, "", 1);
    }
    if (page->row_count == page->row_capacity) {
        page->row_capacity = 2 * page->row_capacity + 4;
        page->rows = memory_resize(page->rows, page->row_capacity * sizeof *page->rows);
    }
    uint8_t *memory = memory_resize(NULL, key.size + value.size + 1);
    page->rows[page->row_count++] = (struct state_row){.key = copy_to(memory, key),
                                                       .value = copy_to(memory + key.size, value),
                                                       .partition = adding->partition,
                                                       .size = size,
                                                       .number = page->rows_read++,
                                                       .memory = memory};
    return !too_large;
}

static int compare_rows(const void *a, const void *b)
{
    const struct state_row *left = a;
    const struct state_row *right = b;
    int order = bytes_compare(left->key, right->key);
    return order != 0 ? order : (left->number > right->number) - (left->number < right->number);
}

static void drop_rows(struct state_page *page, size_t kept)
{
    while (page->row_count > kept) {
        free(page->rows[--page->row_count].memory);
    }
}

/* Sorts the rows of the last partition in, and drops those that no longer fit. */
static void merge(struct state_page *page)
{
    if (page->row_count > 1) {
        qsort(page->rows, page->row_count, sizeof *page->rows, compare_rows);
    }
    struct tally tally = {0};
    for (size_t i = 0; i < page->row_count; i++) {
        const struct state_row *row = &page->rows[i];
        if (page->has_next && bytes_compare(row->key, next_of(page)) >= 0) {
            drop_rows(page, i);
        } else if (!count_row(page, &tally, i == 0 ? NULL : row - 1, row->key, row->size)) {
            end_before(page, row->key);
            drop_rows(page, i);
        }
    }
    page->too_large = is_too_large(page, &tally);
}

/* A store without a checkpoint has the empty state. */
static enum status read_checkpoint(struct store *store, const struct graph_node *node,
                                   uint64_t *sequence, int64_t *watermark_ms, struct error *error)
{
    AUTO(arena_finish) struct arena arena = {0};
    arena_init(&arena, 0);
    struct store_position position;
    struct commit_marker marker;
    enum status status = checkpoint_read(store, &arena, &position, &marker, error);
    *sequence = 0;
    *watermark_ms = NO_TIME;
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (position.marker.data == NULL) {
        return STATUS_NOT_FOUND;
    }
    *sequence = marker.sequence;
    if (node_times_is_saved(node)) {
        *watermark_ms = marker_watermark(&marker, node->name_hash);
    }
    return checkpoint_check_complete(store, &marker, error);
}

enum status state_page_add(struct state_page *page, struct reader *reader,
                           const struct graph_node *node, struct store *store, int32_t partition,
                           uint64_t *sequence, struct error *error)
{
    ensure(page->key_limit > 0);
    AUTO(buffer_finish) struct buffer to = {0}; /* page->next changes during the reading. */
    struct adding adding = {page, partition};
    struct reading reading = {store, partition, NO_TIME, page->from, page->to, take_row, &adding};
    TRY(read_checkpoint(store, node, sequence, &reading.watermark_ms, error));
    if (page->has_next) {
        buffer_append(&to, page->next.data, page->next.size);
        reading.to = (struct bytes){buffer_text(&to), to.size};
    }
    if (reading.to.data != NULL && bytes_compare(reading.from, reading.to) >= 0) {
        return STATUS_OK;
    }
    TRY(reader_read(reader, &reading, error));
    if (adding.tally.keys > 0) {
        merge(page);
    }
    return STATUS_OK;
}

void state_page_finish(struct state_page *page)
{
    drop_rows(page, 0);
    free(page->rows);
    buffer_finish(&page->next);
    *page = (struct state_page){0};
}
