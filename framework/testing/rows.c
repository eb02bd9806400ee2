/* SPDX-License-Identifier: Apache-2.0 */
#include "testing/rows.h"

#include "base/status.h"
#include "record/bytes.h"

#include <stdlib.h>

void rows_init(struct leat_rows *rows)
{
    *rows = (struct leat_rows){0};
    arena_init(&rows->arena, 0);
}

void rows_finish(struct leat_rows *rows)
{
    arena_finish(&rows->arena);
    free(rows->rows);
}

static leat_bytes copied(struct leat_rows *rows, leat_bytes bytes)
{
    return (leat_bytes){
        bytes.data == NULL ? NULL : arena_copy(&rows->arena, bytes.data, bytes.size), bytes.size};
}

void leat_rows_add(leat_rows *rows, leat_bytes key, leat_bytes value)
{
    ensure(rows != NULL);
    if (rows->count == rows->capacity) {
        rows->capacity = rows->capacity == 0 ? 64 : 2 * rows->capacity;
        rows->rows = memory_resize(rows->rows, rows->capacity * sizeof *rows->rows);
    }
    rows->rows[rows->count++] = (struct row){copied(rows, key), copied(rows, value)};
}

static struct bytes bytes_in(leat_bytes bytes)
{
    return (struct bytes){bytes.data, bytes.size};
}

void rows_write(struct leat_rows *rows, bool keyed, const leat_record *record)
{
    size_t i = 0;
    while (keyed && i < rows->count && !leat_bytes_same(rows->rows[i].key, record->key)) {
        i++;
    }
    if (keyed && i < rows->count) {
        rows->rows[i] = rows->rows[--rows->count];
    }
    if (!keyed || record->value.data != NULL) {
        leat_rows_add(rows, record->key, record->value);
    }
}

static int compare(const void *a, const void *b)
{
    const struct row *left = a;
    const struct row *right = b;
    int order = bytes_compare(bytes_in(left->key), bytes_in(right->key));
    return order != 0 ? order : bytes_compare(bytes_in(left->value), bytes_in(right->value));
}

static void append_row(const struct leat_rows *rows, size_t index, struct buffer *text)
{
    if (index >= rows->count) {
        buffer_append_text(text, "missing");
        return;
    }
    const struct row *row = &rows->rows[index];
    const leat_bytes *const parts[] = {&row->key, &row->value};
    for (int i = 0; i < 2; i++) {
        buffer_append_text(text, i == 0 ? "" : " = ");
        if (parts[i]->data == NULL) {
            buffer_append_text(text, "null");
        } else {
            buffer_format(text, "\"%.*s\"", parts[i]->size > 40 ? 40 : (int)parts[i]->size,
                          (const char *)parts[i]->data);
        }
    }
}

bool rows_same(struct leat_rows *expected, struct leat_rows *found, bool any_order,
               struct buffer *text)
{
    size_t i = 0;
    if (any_order && expected->count > 0) {
        qsort(expected->rows, expected->count, sizeof *expected->rows, compare);
    }
    if (any_order && found->count > 0) {
        qsort(found->rows, found->count, sizeof *found->rows, compare);
    }
    while (i < expected->count && i < found->count &&
           leat_bytes_same(expected->rows[i].key, found->rows[i].key) &&
           leat_bytes_same(expected->rows[i].value, found->rows[i].value)) {
        i++;
    }
    if (i == expected->count && i == found->count) {
        return true;
    }
    buffer_format(text, "the destination holds %zu rows, expected %zu; row %zu is ", found->count,
                  expected->count, i + 1);
    append_row(found, i, text);
    buffer_append_text(text, ", expected ");
    append_row(expected, i, text);
    return false;
}
