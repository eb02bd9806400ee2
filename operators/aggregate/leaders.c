/* SPDX-License-Identifier: Apache-2.0 */
#include "leaders.h"

#include "functions/top.h"
#include "record/bytes.h"

#include <stdlib.h>

enum { CACHE_SIZE = 64 << 10, KEY_LIMIT = 104 };

/* No x is as small as this, so it stands for a leader that is missing. */
#define NO_LEADER (-3 * ((decimal)1 << 125))

/* The leaders of one key and pane. Another one with the same hash takes its place. */
struct slot {
    uint64_t generation; /* It is in use if this is that of the cache. */
    int64_t pane;
    size_t key_size;
    unsigned char key[KEY_LIMIT];
    decimal numbers[]; /* n for each column, the smallest first */
};

struct leaders {
    const struct columns *columns;
    uint64_t generation;
    size_t number_count, slot_size, slot_count;
    _Alignas(struct slot) unsigned char slots[];
};

static size_t leader_count(const struct column *column)
{
    return column->function->add == top_add ? (size_t)column->constant : 0;
}

struct leaders *leaders_create(const struct columns *columns)
{
    size_t count = 0;
    for (size_t i = 0; i < columns->count; i++) {
        count += leader_count(&columns->column[i]);
    }
    size_t slot_size = sizeof(struct slot) + count * sizeof(decimal);
    struct leaders *leaders =
        count == 0 || slot_size > CACHE_SIZE ? NULL : calloc(1, sizeof *leaders + CACHE_SIZE);
    if (leaders != NULL) {
        *leaders = (struct leaders){columns, 1, count, slot_size, CACHE_SIZE / slot_size};
    }
    return leaders;
}

void leaders_clear(struct leaders *leaders)
{
    leaders->generation += 1;
}

static struct slot *find_slot(struct leaders *leaders, leat_bytes key, int64_t pane)
{
    uint64_t hash = leat_bytes_fnv((uint64_t)pane, key);
    struct slot *slot = (void *)(leaders->slots + hash % leaders->slot_count * leaders->slot_size);
    if (slot->generation != leaders->generation || slot->pane != pane ||
        slot->key_size != key.size || memcmp(slot->key, key.data, key.size) != 0) {
        slot->generation = leaders->generation;
        slot->pane = pane;
        slot->key_size = key.size;
        memcpy(slot->key, key.data, key.size);
        for (size_t i = 0; i < leaders->number_count; i++) {
            slot->numbers[i] = NO_LEADER;
        }
    }
    return slot;
}

/* Puts a number in its place, and drops the smallest. */
static void insert(decimal *numbers, size_t count, decimal number)
{
    size_t at = 0;
    for (; at + 1 < count && numbers[at + 1] < number; at++) {
        numbers[at] = numbers[at + 1];
    }
    numbers[at] = number;
}

void leaders_enter(struct leaders *leaders, leat_bytes key, int64_t pane, struct total *totals)
{
    if (key.size > KEY_LIMIT) {
        return;
    }
    decimal *numbers = find_slot(leaders, key, pane)->numbers;
    for (size_t i = 0; i < leaders->columns->count; i++) {
        size_t count = leader_count(&leaders->columns->column[i]);
        if (count > 0 && totals[i].text.size > 0) {
            if (totals[i].number < numbers[0]) {
                totals[i] = (struct total){0};
            } else {
                insert(numbers, count, totals[i].number);
            }
        }
        numbers += count;
    }
}
