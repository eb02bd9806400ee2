/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/sort_tombstones.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "base/try.h"
#include "task/time/order.h"
#include "task/work.h"

#include <string.h>

/* ---- Places ---- */

/* Returns how much of the key's time the sorter may take back. If its duration is too short for the
   delay of some rows, these stay late by the difference, and so must the tombstones. */
static int64_t find_added_ms(const struct instance *instance, const struct sort_key *key)
{
    const struct graph *graph = instance->task->program->graph;
    const struct graph_waiting *waiting = &instance->graph_node->waiting;
    const struct graph_added_time *added = &waiting->added;
    struct sort_source source;
    bool has_most =
        added->least_ms < added->most_ms && sort_key_source(key, &source) &&
        source.topic < graph->topic_count &&
        (added->sources_with_less & graph_source_bit(graph->topics[source.topic].node)) == 0;
    int64_t left_ms =
        larger(larger(waiting->input_delay_ms, added->most_ms) - waiting->order_ms, 0);
    return larger((has_most ? added->most_ms : added->least_ms) - left_ms, 0);
}

/* Returns the earliest sort time of a tombstone that arrives with this key. A duration moves the
   row of a timer behind the records of that timer's time, so a tombstone stays behind them too. */
static int64_t find_earliest_time(const struct instance *instance, const struct sort_key *key)
{
    int64_t added_ms = find_added_ms(instance, key);
    bool follows_timers = added_ms > 0 && instance->graph_node->waiting.follows_timers;
    return larger(key->time_ms - added_ms + (follows_timers ? 1 : 0), 0);
}

/* The first sorter puts a deletion before the next row, however much later its timestamp is. */
static bool may_pass_timestamp(const struct instance *instance)
{
    return instance->task->work->record_time.deletion == DELETION_SORTED;
}

int64_t sort_tombstone_time(const struct instance *instance, const leat_record *record,
                            const struct sort_key *key)
{
    int64_t time_ms = find_earliest_time(instance, key);
    return smaller(may_pass_timestamp(instance) ? time_ms : larger(time_ms, record->timestamp_ms),
                   key->time_ms);
}

int64_t sort_tombstone_lateness(const struct instance *instance, const leat_record *record,
                                const struct sort_key *key, int64_t time_ms)
{
    const struct graph_waiting *waiting = &instance->graph_node->waiting;
    int64_t moved_ms = key->time_ms - time_ms;
    int64_t delayed_ms = smaller(waiting->added.most_ms, waiting->order_ms) - moved_ms;
    /* Without a timestamp that shows its place, it may still carry all of the added time. */
    if (record->timestamp_ms < 0 ||
        (may_pass_timestamp(instance) && record->timestamp_ms > time_ms)) {
        return larger(delayed_ms, 0);
    }
    /* Otherwise it is late by the distance to its timestamp, as far as a row would have moved. */
    int64_t most_ms = may_pass_timestamp(instance) ? delayed_ms : waiting->order_ms - moved_ms;
    return larger(smaller(most_ms, time_ms - record->timestamp_ms), 0);
}

/* ---- Entries ---- */

/* The name of an item's entry ends with its kind, its sort time and a hash of its origin. */
enum { KIND_ROW = 1, KIND_TOMBSTONE = 2, ITEM_SUFFIX_SIZE = 1 + 8 + 4 };

struct bytes sort_entry_name(const struct instance *instance, const char *sorter,
                             const leat_record *record, size_t room_size)
{
    size_t text_size = strlen(sorter) + 2;
    size_t size = text_size + 2 * sizeof(uint32_t) + room_size;
    uint8_t *name = arena_take(&instance->task->arena, size);
    name[0] = 0;
    memcpy(name + 1, sorter, text_size - 1);
    put_u32(name + text_size, record->input);
    put_u32(name + text_size + sizeof(uint32_t),
            hash_crc32c(0, record->key.data, record->key.size));
    return (struct bytes){name, size};
}

static struct bytes with_suffix(struct bytes name, uint8_t kind, int64_t time_ms, uint32_t hash)
{
    uint8_t *suffix = (uint8_t *)name.data + name.size - ITEM_SUFFIX_SIZE;
    suffix[0] = kind;
    put_u64(suffix + 1, (uint64_t)time_ms);
    put_u32(suffix + 1 + sizeof(uint64_t), hash);
    return name;
}

/* One record can cause several tombstones of a key. Each `copy` has an entry of its own. */
static struct bytes item_name(const struct instance *instance, const char *sorter,
                              const struct sort_item *item, uint32_t copy)
{
    return with_suffix(sort_entry_name(instance, sorter, &item->record, ITEM_SUFFIX_SIZE),
                       item->record.value.data == NULL ? KIND_TOMBSTONE : KIND_ROW,
                       item->key.time_ms,
                       hash_crc32c(0, item->key.origin, item->key.origin_size) + copy);
}

/* Returns how many entries there are for the item and its copies, and the key in the last one. */
static uint32_t count_entries(const struct instance *instance, const char *sorter,
                              const struct sort_item *item, struct sort_key *from)
{
    uint32_t count = 0;
    struct bytes value;
    while (task_read(instance->task, ORDER_TABLE, item_name(instance, sorter, item, count),
                     &value) == STATUS_OK) {
        order_decode_key(from, value);
        count += 1;
    }
    return count;
}

static int64_t time_in_name(struct bytes name)
{
    return (int64_t)get_u64((const uint8_t *)name.data + name.size - ITEM_SUFFIX_SIZE + 1);
}

bool sort_tombstones_admit(const struct instance *instance, const char *sorter,
                           const struct sort_item *item, const struct sort_key *from)
{
    int64_t earliest_ms = find_earliest_time(instance, from);
    bool is_row = item->record.value.data != NULL;
    bool needs_entry = is_row ? item->key.time_ms > earliest_ms && earliest_ms < from->time_ms
                              : item->key.time_ms < from->time_ms;
    if (needs_entry) {
        uint32_t copy = is_row ? 0 : count_entries(instance, sorter, item, &(struct sort_key){0});
        (void)task_write(instance->task, ORDER_TABLE, item_name(instance, sorter, item, copy),
                         order_encode_key(from, &instance->task->arena));
    }
    return needs_entry;
}

/* Postpones a tombstone behind the waiting rows of its key that arrived before it. It waits at most
   for the sort time with which it arrived. A row with the same sort keys still waits only if it
   came later. */
static enum status follow_rows(const struct instance *instance, const char *sorter,
                               const struct sort_item *item, const struct sort_key *from,
                               int64_t *until_ms, struct error *error)
{
    const struct bytes first =
        with_suffix(sort_entry_name(instance, sorter, &item->record, ITEM_SUFFIX_SIZE), KIND_ROW,
                    item->key.time_ms, 0);
    const struct bytes end =
        with_suffix(sort_entry_name(instance, sorter, &item->record, ITEM_SUFFIX_SIZE), KIND_ROW,
                    from->time_ms + instance->graph_node->waiting.order_ms + 1, 0);
    struct store_cursor *cursor = NULL;
    enum status status =
        store_scan(instance->task->tables[ORDER_TABLE].table, first, end, 0, &cursor, error);
    struct bytes name, value;
    while (status == STATUS_OK && *until_ms < from->time_ms &&
           (status = store_next(cursor, &name, &value, error)) == STATUS_OK) {
        struct sort_key row;
        order_decode_key(&row, value);
        int64_t row_ms = time_in_name(name);
        if (row_ms == item->key.time_ms ? sort_key_is_before(&row, from)
                                        : !sort_key_is_before(from, &row)) {
            *until_ms = smaller(row_ms + 1, from->time_ms);
        }
    }
    store_cursor_close(cursor);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* A record arrives with a sort time that is at least its record time. That spares most rows the
   search for an entry. */
enum status sort_tombstones_release(const struct instance *instance, const char *sorter,
                                    const struct sort_item *item, int64_t *until_ms,
                                    struct error *error)
{
    bool is_row = item->record.value.data != NULL;
    int64_t added_ms = find_added_ms(instance, &item->key);
    if (is_row && (added_ms == 0 || item->key.time_ms <= item->time_ms - added_ms)) {
        return STATUS_OK;
    }
    struct sort_key from;
    uint32_t count = count_entries(instance, sorter, item, &from);
    if (count == 0) {
        return STATUS_OK;
    }
    TRY(task_put_without_undo(instance->task, ORDER_TABLE,
                              item_name(instance, sorter, item, count - 1), (struct bytes){0},
                              error));
    return is_row ? STATUS_OK : follow_rows(instance, sorter, item, &from, until_ms, error);
}
