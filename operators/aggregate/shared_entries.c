/* SPDX-License-Identifier: Apache-2.0 */
/* An entry has its mask. Where rows are taken out again, a count for each of its bits follows. */
#include "shared_entries.h"

#include "base/stored.h"
#include "base/try.h"
#include "record/extensions/store_format.h"

enum { WORD_SIZE = 8 };

const struct total *shared_entries_find(const struct columns *columns, const struct total *totals)
{
    for (size_t bit = 0; bit < columns->bit_count; bit++) {
        if (totals[columns->of_bit[bit]].shared) {
            return &totals[columns->of_bit[bit]];
        }
    }
    return NULL;
}

uint64_t shared_entries_sum(const struct columns *columns, const struct total *totals)
{
    uint64_t sum = 0;
    for (size_t bit = 0; bit < columns->bit_count; bit++) {
        sum += totals[columns->of_bit[bit]].count;
    }
    return sum;
}

bool shared_entries_are_used(const struct columns *columns, const struct total *totals,
                             int64_t *time)
{
    const struct total *shared = shared_entries_find(columns, totals);
    if (shared != NULL) {
        *time = shared->time;
        return true;
    }
    return columns->shares_entries && shared_entries_sum(columns, totals) == 0;
}

/* Writes the changed counts of an entry, and returns their end. It updates the entry's mask. */
static unsigned char *write_counts(unsigned char *at, leat_bytes counts, uint64_t *mask,
                                   uint64_t changed, int more)
{
    for (uint64_t rest = *mask | changed; rest != 0; rest &= rest - 1) {
        uint64_t bit = rest & -rest, count = 0;
        if ((*mask & bit) != 0) {
            (void)stored_take(&counts, &count, WORD_SIZE);
        }
        count += (changed & bit) != 0 ? (uint64_t)more : 0;
        *mask = count > 0 ? *mask | bit : *mask & ~bit;
        if (count > 0) {
            stored_put(at, count, WORD_SIZE);
            at += WORD_SIZE;
        }
    }
    return at;
}

leat_status shared_entries_change(const struct shared_entry *entry, struct total *totals,
                                  uint64_t mask, int more)
{
    const struct columns *columns = entry->columns;
    leat_bytes stored = {0};
    uint64_t before = 0;
    leat_status status = leat_get(entry->store, entry->key, &stored);
    if (status == LEAT_OK) {
        (void)stored_take(&stored, &before, WORD_SIZE);
    } else if (status != LEAT_NOT_FOUND) {
        return status;
    }
    if (more < 0 && (mask & ~before) != 0) {
        return columns_refuse_loss(entry->ctx);
    }
    unsigned char value[WORD_SIZE * (1 + COLUMNS_BIT_LIMIT)], *end = value + WORD_SIZE;
    uint64_t after = columns->retracts ? before : before | mask;
    if (columns->retracts) {
        end = write_counts(end, stored, &after, mask, more);
    } else if (after == before) {
        return LEAT_OK;
    }
    if (shared_entries_find(columns, totals) == NULL) {
        TRY(leat_raise_format(entry->ctx, entry->store, 1));
    }
    for (uint64_t rest = before ^ after; rest != 0; rest &= rest - 1) {
        struct total *total = &totals[shared_entries_column(columns, rest)];
        total->count += (uint64_t)more;
        total->shared = total->count > 0;
        total->time = entry->time;
    }
    stored_put(value, after, WORD_SIZE);
    return after == 0
               ? leat_remove(entry->store, entry->key)
               : leat_put(entry->store, entry->key, (leat_bytes){value, (size_t)(end - value)});
}
