/* SPDX-License-Identifier: Apache-2.0 */
#include "distinct.h"

#include "base/stored.h"
#include "equality.h"

static const leat_bytes empty = {"", 0};

static bool is_distinct(const struct distinct *distinct, size_t column)
{
    return (distinct->columns->column[column].function->traits & DISTINCT) != 0;
}

/* The key of an entry. With an empty value it is the prefix of all entries of that total. */
static leat_bytes entry_key(const struct distinct *distinct, int64_t time, size_t column,
                            leat_bytes value)
{
    struct stored_key made = stored_key_begin(distinct->ctx, distinct->key, 8 + 4 + value.size);
    stored_key_add_time(&made, time);
    stored_key_add_number(&made, (uint32_t)column);
    memcpy(made.data + made.size, value.data, value.size);
    return (leat_bytes){made.data, made.size + value.size};
}

static leat_status insert(const struct distinct *distinct, size_t column, struct total *total,
                          leat_bytes value)
{
    leat_bytes key = entry_key(distinct, total->time, column, value), found;
    if (key.size > STORED_KEY_LIMIT) {
        return leat_fail(distinct->ctx, LEAT_ERR_RECORD,
                         "the column \"%s\" got a value of %zu bytes; with this key, "
                         "count(DISTINCT) takes %zu less. Count a shorter field, such as an id",
                         distinct->columns->column[column].name, value.size,
                         key.size - STORED_KEY_LIMIT);
    }
    leat_status status = leat_get(distinct->entries, key, &found);
    if (status != LEAT_NOT_FOUND) {
        return status;
    }
    total->count++;
    return leat_put(distinct->entries, key, empty);
}

leat_status distinct_add(const struct distinct *distinct, struct total *totals,
                         const struct total *record, int64_t time)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < distinct->columns->count; i++) {
        if (is_distinct(distinct, i) && record[i].text.size > 0) {
            totals[i].time = totals[i].count == 0 ? time : totals[i].time;
            status =
                insert(distinct, i, &totals[i], equality_canonical(distinct->ctx, record[i].text));
        }
    }
    return status;
}

/* ---- Reading the values of a total in order ---- */

struct reader {
    leat_cursor *cursor;
    size_t prefix_size;
    leat_bytes key, value; /* The value is the end of the key. */
};

static leat_status reader_next(struct reader *reader)
{
    leat_bytes unused;
    leat_status status = leat_next(reader->cursor, &reader->key, &unused);
    if (status == LEAT_OK) {
        reader->value = (leat_bytes){(const char *)reader->key.data + reader->prefix_size,
                                     reader->key.size - reader->prefix_size};
    }
    return status;
}

/* Goes to the first value. LEAT_NOT_FOUND if there is none. */
static leat_status reader_open(const struct distinct *distinct, int64_t time, size_t column,
                               struct reader *reader)
{
    leat_bytes prefix = entry_key(distinct, time, column, empty);
    *reader = (struct reader){.prefix_size = prefix.size};
    leat_status status =
        leat_scan(distinct->entries, prefix, (leat_bytes){0}, LEAT_PREFIX, &reader->cursor);
    return status == LEAT_OK ? reader_next(reader) : status;
}

/* Removes the values of a total, and inserts them into `target` unless that is NULL. */
static leat_status drain(const struct distinct *distinct, int64_t time, size_t column,
                         struct total *target)
{
    struct reader reader;
    struct total copy = {0}; /* A write ends the views of the cursor. */
    leat_status status = reader_open(distinct, time, column, &reader);
    while (status == LEAT_OK) {
        copy.text.size = 0;
        total_append(distinct->ctx, &copy, reader.key);
        status = leat_remove(distinct->entries, copy.text);
        if (status == LEAT_OK && target != NULL) {
            leat_bytes value = {copy.own + reader.prefix_size, reader.value.size};
            status = insert(distinct, column, target, value);
        }
        if (status == LEAT_OK) {
            status = reader_next(&reader);
        }
    }
    leat_cursor_close(reader.cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status distinct_merge(const struct distinct *distinct, struct total *totals,
                           const struct total *other)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < distinct->columns->count; i++) {
        if (!is_distinct(distinct, i)) {
            continue;
        }
        struct total smaller = other[i];
        if (smaller.count > totals[i].count) {
            smaller = totals[i];
            totals[i] = (struct total){.count = other[i].count, .time = other[i].time};
        }
        if (smaller.count > 0) {
            status = drain(distinct, smaller.time, i, &totals[i]);
        }
    }
    return status;
}

leat_status distinct_remove_pane(const struct distinct *distinct, int64_t time)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < distinct->columns->count; i++) {
        if (is_distinct(distinct, i)) {
            status = drain(distinct, time, i, NULL);
        }
    }
    return status;
}

leat_status distinct_remove(const struct distinct *distinct, const struct total *totals)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < distinct->columns->count; i++) {
        if (is_distinct(distinct, i) && totals[i].count > 0) {
            status = drain(distinct, totals[i].time, i, NULL);
        }
    }
    return status;
}

/* ---- The union of panes, by a k-way merge over a binary heap of readers ---- */

static void sift_down(struct reader *heap, size_t size, size_t at)
{
    for (size_t child = 2 * at + 1; child < size; at = child, child = 2 * at + 1) {
        child += child + 1 < size && equality_compare(heap[child + 1].value, heap[child].value) < 0;
        if (equality_compare(heap[at].value, heap[child].value) <= 0) {
            return;
        }
        struct reader parent = heap[at];
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

static leat_status count_union(leat_context *ctx, struct reader *heap, size_t size, uint64_t *count)
{
    struct total last = {0};
    for (size_t i = size / 2; i-- > 0;) {
        sift_down(heap, size, i);
    }
    for (*count = 0; size > 0; sift_down(heap, size, 0)) {
        if (*count == 0 || equality_compare(heap->value, last.text) != 0) {
            last.text.size = 0;
            total_append(ctx, &last, heap->value);
            ++*count;
        }
        leat_status status = reader_next(heap);
        if (status == LEAT_NOT_FOUND) {
            leat_cursor_close(heap->cursor);
            *heap = heap[--size];
        } else if (status != LEAT_OK) {
            return status; /* The host closes the cursors when the callback returns. */
        }
    }
    return LEAT_OK;
}

static leat_status unite_column(const struct distinct *distinct, size_t column, struct total *total,
                                const int64_t *panes, size_t count)
{
    struct reader *heap = leat_scratch(distinct->ctx, count * sizeof *heap);
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        leat_status status = reader_open(distinct, panes[i], column, &heap[size]);
        if (status == LEAT_OK) {
            size++;
        } else if (status == LEAT_NOT_FOUND) {
            leat_cursor_close(heap[size].cursor);
        } else {
            return status;
        }
    }
    return count_union(distinct->ctx, heap, size, &total->count);
}

leat_status distinct_unite(const struct distinct *distinct, struct total *totals,
                           const int64_t *panes, size_t count)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && count > 1 && i < distinct->columns->count; i++) {
        if (is_distinct(distinct, i)) {
            status = unite_column(distinct, i, &totals[i], panes, count);
        }
    }
    return status;
}
