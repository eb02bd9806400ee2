/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/sort_tombstones.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "base/try.h"
#include "task/time/order.h"
#include "task/work.h"

#include <string.h>

/* ---- Places ---- */

/* Returns how much of the time that was added upstream the sorter may take back. If its duration is
   too short for the delay of some rows, these stay late by the difference, and so must the
   tombstones. */
static int64_t find_removable_ms(const struct instance *instance, int64_t added_ms)
{
    const struct graph_waiting *waiting = &instance->graph_node->waiting;
    int64_t left_ms =
        larger(larger(waiting->input_delay_ms, waiting->added.most_ms) - waiting->order_ms, 0);
    return larger(added_ms - left_ms, 0);
}

/* Returns the same for the source of this key. */
static int64_t find_added_ms(const struct instance *instance, const struct sort_key *key)
{
    const struct graph *graph = instance->task->program->graph;
    const struct graph_added_time *added = &instance->graph_node->waiting.added;
    struct sort_source source;
    bool has_most =
        added->least_ms < added->most_ms && sort_key_source(key, &source) &&
        source.topic < graph->topic_count &&
        (added->sources_with_less & graph_source_bit(graph->topics[source.topic].node)) == 0;
    return find_removable_ms(instance, has_most ? added->most_ms : added->least_ms);
}

/* Returns the earliest sort time of a tombstone that arrives with this key. A duration moves the
   row of a timer behind the records of that timer's time, so a tombstone stays behind them too. */
static int64_t find_earliest_time(const struct instance *instance, const struct sort_key *key)
{
    int64_t added_ms = find_added_ms(instance, key);
    bool follows_timers = added_ms > 0 && instance->graph_node->waiting.follows_timers;
    return larger(key->time_ms - added_ms + (follows_timers ? 1 : 0), 0);
}

/* The first sorter puts a deletion before the next row, however much later its timestamp is. That
   timestamp then says nothing about its place, even if a node computes another one from it. */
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
    /* Otherwise it is late by the distance to its timestamp, as far as durations move a row. */
    bool is_plain = instance->task->work->record_time.deletion == NO_DELETION;
    int64_t most_ms = is_plain ? waiting->order_ms + waiting->added.most_ms - moved_ms : delayed_ms;
    return larger(smaller(most_ms, time_ms - record->timestamp_ms), 0);
}

/* ---- Names of entries ---- */

/* The name of an item's entry ends with its kind, the sort time that it arrived with or 0, its own
   sort time, and a hash of its origin. A row has two entries. It finds the one of KIND_ROW when it
   leaves, and tombstones search those of KIND_ARRIVAL. Rows search those of KIND_DELETION. */
enum { KIND_ROW = 1, KIND_TOMBSTONE = 2, KIND_ARRIVAL = 3, KIND_DELETION = 4 };
enum { AT_ARRIVAL_TIME = 1, AT_SORT_TIME = 9, AT_HASH = 17, ITEM_SUFFIX_SIZE = 21 };
/* The input and the hash of a record's key follow the sorter's name. */
enum { RECORD_KEY_SIZE = 8 };

struct bytes sort_entry_name(const struct instance *instance, const char *sorter,
                             const leat_record *record, size_t room_size)
{
    size_t text_size = strlen(sorter) + 2;
    size_t size = text_size + RECORD_KEY_SIZE + room_size;
    uint8_t *name = arena_take(&instance->task->arena, size);
    name[0] = 0;
    memcpy(name + 1, sorter, text_size - 1);
    put_u32(name + text_size, record->input);
    put_u32(name + text_size + sizeof(uint32_t),
            hash_crc32c(0, record->key.data, record->key.size));
    return (struct bytes){name, size};
}

static uint8_t *suffix_of(struct bytes name)
{
    return (uint8_t *)name.data + name.size - ITEM_SUFFIX_SIZE;
}

/* Returns the smallest name of this kind and time of arrival for the record's key. */
static struct bytes first_name(const struct instance *instance, const struct sort_entries *entries,
                               const leat_record *record, uint8_t kind, uint64_t arrival_ms)
{
    const struct bytes name = sort_entry_name(instance, entries->sorter, record, ITEM_SUFFIX_SIZE);
    uint8_t *suffix = suffix_of(name);
    memset(suffix, 0, ITEM_SUFFIX_SIZE);
    suffix[0] = kind;
    put_u64(suffix + AT_ARRIVAL_TIME, arrival_ms);
    return name;
}

static struct bytes with_item(struct bytes name, const struct sort_item *item, uint32_t copy)
{
    put_u64(suffix_of(name) + AT_SORT_TIME, (uint64_t)item->key.time_ms);
    put_u32(suffix_of(name) + AT_HASH,
            hash_crc32c(0, item->key.origin, item->key.origin_size) + copy);
    return name;
}

/* One record can cause several tombstones of a key. Each `copy` has an entry of its own. */
static struct bytes item_name(const struct instance *instance, const struct sort_entries *entries,
                              const struct sort_item *item, uint32_t copy)
{
    uint8_t kind = item->record.value.data == NULL ? KIND_TOMBSTONE : KIND_ROW;
    return with_item(first_name(instance, entries, &item->record, kind, 0), item, copy);
}

static struct bytes arrival_name(const struct instance *instance,
                                 const struct sort_entries *entries, const struct sort_item *row,
                                 const struct sort_key *from)
{
    return with_item(
        first_name(instance, entries, &row->record, KIND_ARRIVAL, (uint64_t)from->time_ms), row, 0);
}

/* ---- Loading and saving ---- */

/* The start is stored in the form of a last key, whose origin holds three numbers. */
enum { AT_LEAST = 8, AT_MOST = 16, START_SIZE = 24 };

static void note_entry(struct sort_entries *entries, uint8_t kind, int64_t time_ms)
{
    entries->last_ms = larger(entries->last_ms, time_ms);
    entries->last_row_ms = larger(entries->last_row_ms, kind == KIND_ROW ? time_ms : NO_TIME);
}

/* A row that moves as far as a deletion follows it by its offset, unless that has microseconds. */
static void note_deletion(struct sort_entries *entries, const struct sort_key *key,
                          int64_t moved_ms)
{
    entries->deletion_move_ms =
        smaller(entries->deletion_move_ms, moved_ms - (sort_key_microseconds(key) > 0 ? 1 : 0));
}

static void load_start(struct sort_entries *entries, struct bytes value)
{
    struct sort_key start;
    order_decode_key(&start, value);
    if (start.time_ms >= 0 && start.origin_size == START_SIZE) {
        entries->start_ms = start.time_ms;
        entries->arrivals = get_u64(start.origin);
        entries->least_ms = (int64_t)get_u64(start.origin + AT_LEAST);
        entries->most_ms = (int64_t)get_u64(start.origin + AT_MOST);
    }
}

void sort_entries_load(struct sort_entries *entries, struct bytes name, struct bytes value)
{
    size_t size = strlen(entries->sorter) + 2;
    if (name.size < size || memcmp((const char *)name.data + 1, entries->sorter, size - 1) != 0) {
        return;
    }
    if (name.size == size) {
        load_start(entries, value);
    } else if (name.size == size + RECORD_KEY_SIZE + ITEM_SUFFIX_SIZE) {
        uint8_t kind = suffix_of(name)[0];
        int64_t time_ms = (int64_t)get_u64(suffix_of(name) + AT_SORT_TIME);
        if (kind == KIND_DELETION) {
            struct sort_key key;
            order_decode_key(&key, value);
            note_deletion(
                entries, &key,
                (int64_t)(get_u64(suffix_of(name) + AT_ARRIVAL_TIME) - (uint64_t)time_ms));
        }
        note_entry(entries, kind, time_ms);
    }
}

/* If the queue has counted other arrivals than the start, an earlier release has added records. If
   tombstones now move further, rows may wait that needed no entry before the job was changed. At
   equal times, a tombstone follows those by its origin, unless timers gave them. */
void sort_entries_open(struct sort_entries *entries, const struct instance *instance,
                       const struct sort_queue *queue)
{
    const struct graph_waiting *waiting = &instance->graph_node->waiting;
    int64_t least_ms = find_removable_ms(instance, waiting->added.least_ms);
    int64_t most_ms = find_removable_ms(instance, waiting->added.most_ms);
    bool is_stale = entries->arrivals != sort_queue_arrivals(queue);
    if (sort_queue_count(queue) > 0 &&
        (is_stale || least_ms > entries->least_ms || most_ms > entries->most_ms)) {
        int64_t newest_ms = smaller(sort_queue_newest_time(queue), INT64_MAX - 1);
        entries->start_ms = newest_ms + (is_stale || waiting->follows_timers ? 1 : 0);
    }
    entries->least_ms = least_ms;
    entries->most_ms = most_ms;
}

enum status sort_entries_save(struct sort_entries *entries, const struct instance *instance,
                              const struct sort_queue *queue, struct error *error)
{
    if (sort_queue_count(queue) == 0 || entries->arrivals == sort_queue_arrivals(queue)) {
        return STATUS_OK;
    }
    entries->arrivals = sort_queue_arrivals(queue);
    struct bytes name = sort_entry_name(instance, entries->sorter, &(leat_record){0}, 0);
    name.size -= RECORD_KEY_SIZE;
    struct sort_key start = {.time_ms = entries->start_ms, .origin_size = START_SIZE};
    put_u64(start.origin, entries->arrivals);
    put_u64(start.origin + AT_LEAST, (uint64_t)entries->least_ms);
    put_u64(start.origin + AT_MOST, (uint64_t)entries->most_ms);
    return task_put(instance->task, ORDER_TABLE, name,
                    order_encode_key(&start, &instance->task->arena), error);
}

/* ---- Deletions that a node upstream has sorted ---- */

static bool is_deletion(const struct sort_item *item)
{
    return item->record.value.data == NULL && item->deletion != NO_DELETION;
}

static struct bytes deletion_name(const struct instance *instance,
                                  const struct sort_entries *entries, const struct sort_item *item)
{
    uint64_t arrival_ms = (uint64_t)(item->key.time_ms + item->moved_ms);
    return with_item(first_name(instance, entries, &item->record, KIND_DELETION, arrival_ms), item,
                     0);
}

bool sort_tombstones_admit_deletion(const struct instance *instance, struct sort_entries *entries,
                                    const struct sort_item *item)
{
    if (!is_deletion(item)) {
        return false;
    }
    (void)task_write(instance->task, ORDER_TABLE, deletion_name(instance, entries, item),
                     order_encode_key(&item->key, &instance->task->arena));
    note_entry(entries, KIND_DELETION, item->key.time_ms);
    note_deletion(entries, &item->key, item->moved_ms);
    return true;
}

/* ---- Items come and go ---- */

/* Returns how many entries there are for the item and its copies, and the key in the last one. */
static uint32_t count_entries(const struct instance *instance, const struct sort_entries *entries,
                              const struct sort_item *item, struct sort_key *from)
{
    uint32_t count = 0;
    struct bytes value;
    while (task_read(instance->task, ORDER_TABLE, item_name(instance, entries, item, count),
                     &value) == STATUS_OK) {
        order_decode_key(from, value);
        count += 1;
    }
    return count;
}

/* Rows with the same sort key leave together, so only the earliest of their arrivals counts. */
static void admit_row(const struct instance *instance, const struct sort_entries *entries,
                      const struct sort_item *row, const struct sort_key *from)
{
    struct task *task = instance->task;
    struct sort_key other;
    if (count_entries(instance, entries, row, &other) > 0) {
        if (!sort_key_is_before(from, &other)) {
            return;
        }
        (void)task_write(task, ORDER_TABLE, arrival_name(instance, entries, row, &other),
                         (struct bytes){0});
    }
    const struct bytes value = order_encode_key(from, &task->arena);
    (void)task_write(task, ORDER_TABLE, item_name(instance, entries, row, 0), value);
    (void)task_write(task, ORDER_TABLE, arrival_name(instance, entries, row, from), value);
}

bool sort_tombstones_admit(const struct instance *instance, struct sort_entries *entries,
                           const struct sort_item *item, const struct sort_key *from)
{
    int64_t earliest_ms = find_earliest_time(instance, from);
    bool is_row = item->record.value.data != NULL;
    bool needs_entry = is_row ? item->key.time_ms > earliest_ms && earliest_ms < from->time_ms
                              : item->key.time_ms < from->time_ms;
    if (needs_entry && is_row) {
        admit_row(instance, entries, item, from);
    } else if (needs_entry) {
        uint32_t copy = count_entries(instance, entries, item, &(struct sort_key){0});
        (void)task_write(instance->task, ORDER_TABLE, item_name(instance, entries, item, copy),
                         order_encode_key(from, &instance->task->arena));
    }
    note_entry(entries, is_row ? KIND_ROW : KIND_TOMBSTONE,
               needs_entry ? item->key.time_ms : NO_TIME);
    return needs_entry;
}

enum status sort_tombstones_release(const struct instance *instance,
                                    const struct sort_entries *entries,
                                    const struct sort_item *item, struct sort_key *from,
                                    struct error *error)
{
    bool is_row = item->record.value.data != NULL;
    sort_key_at(from, &item->key, item->key.time_ms + item->moved_ms);
    if (is_deletion(item)) {
        TRY(task_put_without_undo(instance->task, ORDER_TABLE,
                                  deletion_name(instance, entries, item), (struct bytes){0},
                                  error));
    }
    uint32_t count = is_row && item->key.time_ms > entries->last_row_ms
                         ? 0
                         : count_entries(instance, entries, item, from);
    if (count == 0) {
        return STATUS_OK;
    }
    if (is_row) {
        TRY(task_put_without_undo(instance->task, ORDER_TABLE,
                                  arrival_name(instance, entries, item, from), (struct bytes){0},
                                  error));
    }
    return task_put_without_undo(instance->task, ORDER_TABLE,
                                 item_name(instance, entries, item, count - 1), (struct bytes){0},
                                 error);
}

/* ---- The turn of an item that is due ---- */

/* Returns the sort time behind a row of this entry, if that has arrived before the tombstone. A row
   with the same sort keys still waits only if it came later. */
static int64_t time_behind_row(const struct sort_item *tombstone, const struct sort_key *from,
                               const struct sort_key *row_from, int64_t row_ms)
{
    bool precedes = row_ms == tombstone->key.time_ms ? sort_key_is_before(row_from, from)
                                                     : !sort_key_is_before(from, row_from);
    return precedes ? smaller(row_ms, INT64_MAX - 1) + 1 : NO_TIME;
}

/* Returns the sort time behind a deletion, if the row follows it in its source partition. Late
   records share the origin of their node's last key, so only their arrival tells their order. That
   does not hold for a row that the deletion itself has caused, which another task may send. */
static int64_t time_behind_deletion(const struct sort_item *row, const struct sort_key *deletion,
                                    bool is_arriving)
{
    const struct sort_key_view own = sort_key_view(&row->key), other = sort_key_view(deletion);
    bool by_arrival = is_arriving && row->deletion == NO_DELETION;
    bool follows =
        sort_key_same_source(other, own) && (by_arrival ? !sort_key_has_lower_offset(own, other)
                                                        : sort_key_has_lower_offset(other, own));
    if (!follows) {
        return NO_TIME;
    }
    struct sort_key beside;
    sort_key_at(&beside, &row->key, deletion->time_ms);
    return smaller(deletion->time_ms, INT64_MAX - 1) +
           (sort_key_is_before(&beside, deletion) ? 1 : 0);
}

/* The search goes back from the item's arrival, and ends at the first record that it must follow.
   That mostly has the latest sort time. If it has not, the item finds the next one when it is due
   again. */
int64_t sort_tombstones_find_turn(const struct instance *instance,
                                  const struct sort_entries *entries, const struct sort_item *item,
                                  const struct sort_key *from, bool is_arriving)
{
    bool is_row = item->record.value.data != NULL;
    int64_t own_ms = item->key.time_ms, until_ms = own_ms;
    if (is_row ? item->moved_ms <= entries->deletion_move_ms : own_ms > entries->last_row_ms) {
        return own_ms;
    }
    uint8_t kind = is_row ? KIND_DELETION : KIND_ARRIVAL;
    /* A deletion that has arrived before a row's own time has left already. */
    int64_t first_ms = is_arriving ? from->time_ms : is_row ? own_ms : 0;
    const struct bytes first =
        first_name(instance, entries, &item->record, kind, (uint64_t)first_ms);
    const struct bytes end =
        first_name(instance, entries, &item->record, kind, (uint64_t)from->time_ms + 1);
    struct error error;
    struct store_cursor *cursor = NULL;
    enum status status = store_scan(instance->task->tables[ORDER_TABLE].table, first, end,
                                    STORE_REVERSE, &cursor, &error);
    struct bytes name, value;
    while (status == STATUS_OK && until_ms <= own_ms &&
           (status = store_next(cursor, &name, &value, &error)) == STATUS_OK) {
        struct sort_key other;
        order_decode_key(&other, value);
        until_ms = is_row ? time_behind_deletion(item, &other, is_arriving)
                          : time_behind_row(item, from, &other,
                                            (int64_t)get_u64(suffix_of(name) + AT_SORT_TIME));
    }
    store_cursor_close(cursor);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        (void)task_store_failed(instance->task, &error);
    }
    return larger(smaller(until_ms, from->time_ms), own_ms);
}
