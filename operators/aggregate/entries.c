/* SPDX-License-Identifier: Apache-2.0 */
#include "entries.h"

#include "aggregate/functions/distinct.h"
#include "base/stored.h"
#include "base/try.h"
#include "totals.h"

static const leat_bytes empty = {"", 0};

/* The key of an entry. With an empty value it is the prefix of all entries of that total. */
static leat_bytes entry_key(const struct entries *entries, int64_t time, size_t column,
                            leat_bytes value)
{
    struct stored_key made = stored_key_begin(entries->ctx, entries->key, 8 + 4 + value.size);
    stored_key_add_time(&made, time);
    stored_key_add_number(&made, entries->columns->column[column].number);
    memcpy(made.data + made.size, value.data, value.size);
    return (leat_bytes){made.data, made.size + value.size};
}

/* Sets `*key` to the key of the record's entry, or to null if the column counts no value of it. */
static leat_status key_of_record(const struct entries *entries, int64_t time, size_t index,
                                 struct total *record, leat_bytes *key)
{
    struct column *column = &entries->columns->column[index];
    *key = (leat_bytes){0};
    if (!column->in_entries || (!record->set && record->text.size == 0)) {
        return LEAT_OK;
    }
    leat_bytes value = column->function->entry(&(struct call){entries->ctx, column, record});
    *key = entry_key(entries, time, index, value);
    if (key->size <= STORED_KEY_LIMIT) {
        return LEAT_OK;
    }
    return leat_fail(entries->ctx, LEAT_ERR_RECORD,
                     "the column \"%s\" got a value of %zu bytes; with this key, %s takes %zu "
                     "less. Count a shorter field, such as an id",
                     column->name, value.size, column->function->name,
                     key->size - STORED_KEY_LIMIT);
}

leat_status entries_check(const struct entries *entries, struct total *record)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < entries->columns->count; i++) {
        leat_bytes key;
        status = key_of_record(entries, 0, i, &record[i], &key);
    }
    return status;
}

/* Adds to the count of an entry. The total of a distinct column has the number of its entries. */
static leat_status change(const struct entries *entries, size_t column, struct total *total,
                          leat_bytes key, int64_t more)
{
    leat_bytes stored;
    leat_status status = leat_get(entries->store, key, &stored);
    if (status != LEAT_OK && status != LEAT_NOT_FOUND) {
        return status;
    }
    uint64_t before = status == LEAT_OK ? values_count_of(stored) : 0;
    uint64_t after = before + (uint64_t)more;
    if (before == 0 && more < 0) {
        return columns_refuse_loss(entries->ctx);
    }
    struct column *of = &entries->columns->column[column];
    if ((of->function->traits & DISTINCT) != 0) {
        if ((after > 0) != (before > 0)) {
            TRY(distinct_change(&(struct call){entries->ctx, of, total}, key, after > 0));
        }
        if (!entries->columns->retracts) {
            return before > 0 ? LEAT_OK : leat_put(entries->store, key, empty);
        }
    }
    unsigned char count[sizeof after];
    stored_put(count, after, sizeof count);
    return after == 0 ? leat_remove(entries->store, key)
                      : leat_put(entries->store, key, (leat_bytes){count, sizeof count});
}

leat_status entries_count(const struct entries *entries, struct total *totals, struct total *record,
                          int64_t time, int more)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < entries->columns->count; i++) {
        leat_bytes key;
        bool own = totals[i].count > 0 && !entries->columns->retracts;
        int64_t under = own ? totals[i].time : time;
        status = key_of_record(entries, under, i, &record[i], &key);
        if (status == LEAT_OK && key.data != NULL) {
            totals[i].time = record[i].time = under;
            status = change(entries, i, &totals[i], key, more);
        }
    }
    return status;
}

/* Removes values with this prefix until their size has used up `*room` (steps.h). They are counted
   for `target` unless that is NULL. */
static leat_status drain(const struct entries *entries, leat_bytes prefix, int64_t *room,
                         size_t column, struct total *target)
{
    leat_cursor *cursor = NULL;
    leat_bytes key, stored;
    struct total copy = {0}; /* A write ends the views of the cursor. */
    leat_status status = leat_scan(entries->store, prefix, (leat_bytes){0}, LEAT_PREFIX, &cursor);
    while (status == LEAT_OK && *room > 0 &&
           (status = leat_next(cursor, &key, &stored)) == LEAT_OK) {
        int64_t count = (int64_t)values_count_of(stored);
        *room -= (int64_t)key.size + WRITE_OVERHEAD;
        copy.text.size = 0;
        total_append(entries->ctx, &copy, key);
        status = leat_remove(entries->store, copy.text);
        if (status == LEAT_OK && target != NULL) {
            stored_put((unsigned char *)copy.own + prefix.size - 8 - 4, (uint64_t)target->time, 8);
            status = change(entries, column, target, copy.text, count);
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status entries_remove_prefix(const struct entries *entries, leat_bytes prefix)
{
    int64_t room = 1 + STEP_SIZE / (int64_t)entries->columns->count;
    TRY(drain(entries, prefix, &room, 0, NULL));
    const leat_record rest = {.key = prefix, .timestamp_ms = -1};
    return room > 0 ? LEAT_OK
                    : steps_suspend(entries->steps, entries->ctx, STEP_REMOVE_ENTRIES, &rest);
}

static leat_status remove_column(const struct entries *entries, int64_t time, size_t column)
{
    return entries_remove_prefix(entries, entry_key(entries, time, column, empty));
}

leat_status entries_merge(const struct entries *entries, struct total *totals,
                          const struct total *other)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < entries->columns->count; i++) {
        const struct column *column = &entries->columns->column[i];
        if (!column->in_entries) {
            continue;
        }
        struct total smaller = other[i];
        if (smaller.count > totals[i].count) {
            smaller = totals[i];
            totals[i].time = other[i].time;
            if ((column->function->traits & DISTINCT) != 0) {
                totals[i].count = other[i].count;
                totals[i].number = other[i].number;
                totals[i].set = other[i].set;
            }
        }
        if (smaller.count > 0) {
            status = drain(entries, entry_key(entries, smaller.time, i, empty),
                           &(int64_t){INT64_MAX}, i, &totals[i]);
        }
    }
    return status;
}

leat_status entries_move(const struct entries *entries, struct total *totals, int64_t from,
                         int64_t to, int64_t *room)
{
    for (size_t i = 0; i < entries->columns->count; i++) {
        if (entries->columns->column[i].in_entries) {
            totals[i].time = to;
            TRY(drain(entries, entry_key(entries, from, i, empty), room, i, &totals[i]));
        }
    }
    return LEAT_OK;
}

leat_status entries_finish(const struct entries *entries, struct total *totals,
                           const int64_t *panes, size_t count)
{
    leat_context *ctx = entries->ctx;
    leat_bytes *prefixes = leat_scratch(ctx, count * sizeof *prefixes);
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < entries->columns->count; i++) {
        struct column *column = &entries->columns->column[i];
        if (!column->in_entries || totals[i].count == 0 || totals[i].unknown) {
            continue;
        }
        for (size_t pane = 0; pane < count; pane++) {
            prefixes[pane] =
                entry_key(entries, panes == NULL ? totals[i].time : panes[pane], i, empty);
        }
        struct values values = {ctx, entries->store, prefixes, count, column_is_upper(column)};
        status = column->function->finish(&(struct call){ctx, column, &totals[i]}, &values);
        values_close(&values);
    }
    return status == LEAT_NOT_FOUND
               ? leat_fail(ctx, LEAT_ERR_FATAL,
                           "the store `entries` lacks values that `windows` counts; reset the "
                           "application to compute them again")
               : status;
}

leat_status entries_remove_unknown(const struct entries *entries, const struct total *totals)
{
    const struct columns *columns = entries->columns;
    leat_status status = LEAT_OK;
    for (size_t i = totals_known(columns, totals); status == LEAT_OK && i < columns->count; i++) {
        if (columns->column[i].in_entries && totals[i].count > 0) {
            status = remove_column(entries, totals[i].time, i);
        }
    }
    return status;
}

leat_status entries_remove(const struct entries *entries, const struct total *totals,
                           const int64_t *pane)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < entries->columns->count; i++) {
        if (entries->columns->column[i].in_entries && (pane != NULL || totals[i].count > 0)) {
            status = remove_column(entries, pane == NULL ? totals[i].time : *pane, i);
        }
    }
    return status;
}
