/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rows are a treap: a search tree by name, and a heap by the name's hash. Each row also has the
 * span in which its whole subtree is absent, so a search enters only subtrees that it needs.
 */
#include "task/keyed/absent_rows.h"

#include "base/bounds.h"
#include "base/bytes.h"
#include "base/hash.h"

#include <stdlib.h>
#include <string.h>

struct absent_row {
    struct absent_row *children[2]; /* The first has the smaller names. */
    struct absence own, of_subtree;
    uint32_t priority, name_size;
    char name[];
};

static int compare(leat_bytes name, const struct absent_row *row)
{
    return bytes_compare((struct bytes){name.data, name.size},
                         (struct bytes){row->name, row->name_size});
}

static struct absent_row *summarise(struct absent_row *row)
{
    struct absence *all = &row->of_subtree;
    *all = row->own;
    for (int side = 0; side < 2; side++) {
        if (row->children[side] != NULL) {
            all->first_ms = larger(all->first_ms, row->children[side]->of_subtree.first_ms);
            all->last_ms = smaller(all->last_ms, row->children[side]->of_subtree.last_ms);
        }
    }
    return row;
}

/* The functions that change a subtree return its new root. */
static struct absent_row *set(struct absent_rows *rows, struct absent_row *row, leat_bytes name,
                              struct absence absence)
{
    if (row == NULL) {
        row = memory_allocate(sizeof *row + name.size);
        *row = (struct absent_row){.priority = (uint32_t)hash_table(name.data, name.size),
                                   .name_size = (uint32_t)name.size};
        memcpy(row->name, name.data, name.size);
        rows->size += sizeof *row + name.size;
    }
    int order = compare(name, row), side = order > 0;
    if (order == 0) {
        row->own = absence;
        return summarise(row);
    }
    struct absent_row *child = row->children[side] = set(rows, row->children[side], name, absence);
    if (child->priority <= row->priority) {
        return summarise(row);
    }
    row->children[side] = child->children[!side];
    child->children[!side] = summarise(row);
    return summarise(child);
}

static struct absent_row *merge(struct absent_row *low, struct absent_row *high)
{
    if (low == NULL || high == NULL) {
        return low == NULL ? high : low;
    }
    if (low->priority > high->priority) {
        low->children[1] = merge(low->children[1], high);
        return summarise(low);
    }
    high->children[0] = merge(low, high->children[0]);
    return summarise(high);
}

static struct absent_row *take_out(struct absent_rows *rows, struct absent_row *row,
                                   leat_bytes name)
{
    if (row == NULL) {
        return NULL;
    }
    int order = compare(name, row);
    if (order != 0) {
        row->children[order > 0] = take_out(rows, row->children[order > 0], name);
        return summarise(row);
    }
    struct absent_row *rest = merge(row->children[0], row->children[1]);
    rows->size -= sizeof *row + row->name_size;
    free(row);
    return rest;
}

static bool has_time(struct absence absence, int64_t time_ms)
{
    return absence.first_ms <= time_ms && time_ms <= absence.last_ms;
}

static const struct absent_row *find_next(const struct absent_row *row, leat_bytes after,
                                          int64_t time_ms)
{
    for (; row != NULL && !has_time(row->of_subtree, time_ms); row = row->children[1]) {
        if (after.data == NULL || compare(after, row) < 0) {
            const struct absent_row *earlier = find_next(row->children[0], after, time_ms);
            if (earlier != NULL || !has_time(row->own, time_ms)) {
                return earlier != NULL ? earlier : row;
            }
        }
    }
    return NULL;
}

static void free_subtree(struct absent_row *row)
{
    if (row != NULL) {
        free_subtree(row->children[0]);
        free_subtree(row->children[1]);
        free(row);
    }
}

void absent_rows_clear(struct absent_rows *rows)
{
    free_subtree(rows->root);
    *rows = (struct absent_rows){0};
}

void absent_rows_set(struct absent_rows *rows, leat_bytes name, struct absence absence)
{
    rows->root = set(rows, rows->root, name, absence);
}

void absent_rows_remove(struct absent_rows *rows, leat_bytes name)
{
    rows->root = take_out(rows, rows->root, name);
}

leat_bytes absent_rows_next(const struct absent_rows *rows, leat_bytes after, int64_t time_ms)
{
    const struct absent_row *row = find_next(rows->root, after, time_ms);
    return row == NULL ? (leat_bytes){0} : (leat_bytes){row->name, row->name_size};
}
