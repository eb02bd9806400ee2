/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/sort_places.h"

#include "base/bounds.h"
#include "task/time/order.h"

/* ---- The entry ---- */

/* The entry has the form of a last key, whose time is the start. These are places in its origin. A
   last byte of 0 tells it from that of release 0.6.0, whose third number was the most that it moved
   a tombstone back. */
enum { AT_ORDER = 0, AT_LEAD = 8, AT_OLD_LEAD = 16, ENTRY_SIZE = 25 };
enum { AT_MOST_OF_0_6 = 16, ENTRY_SIZE_OF_0_6 = 24 };

void sort_places_load(struct sort_places *places, struct bytes value)
{
    struct sort_key entry;
    order_decode_key(&entry, value);
    if (entry.time_ms >= 0 && entry.origin_size == ENTRY_SIZE) {
        *places = (struct sort_places){.order_ms = (int64_t)get_u64(entry.origin + AT_ORDER),
                                       .lead_ms = (int64_t)get_u64(entry.origin + AT_LEAD),
                                       .start_ms = entry.time_ms,
                                       .old_lead_ms = (int64_t)get_u64(entry.origin + AT_OLD_LEAD)};
    } else if (entry.time_ms >= 0 && entry.origin_size == ENTRY_SIZE_OF_0_6) {
        *places = (struct sort_places){.order_ms = (int64_t)get_u64(entry.origin + AT_MOST_OF_0_6),
                                       .start_ms = entry.time_ms,
                                       .is_of_0_6 = true};
    }
}

void sort_places_load_row(struct sort_places *places, int64_t arrival_ms, int64_t time_ms)
{
    if (places->is_of_0_6) {
        places->old_lead_ms = larger(places->old_lead_ms, time_ms - arrival_ms + places->order_ms);
    }
}

void sort_places_open(struct sort_places *places, const struct graph_waiting *waiting,
                      const struct sort_queue *queue)
{
    bool has_grown = places->order_ms < smaller(waiting->order_ms, waiting->input_delay_ms) ||
                     (places->is_of_0_6 && places->start_ms > sort_queue_first_time(queue));
    if (sort_queue_count(queue) > 0 && (has_grown || places->is_of_0_6)) {
        places->old_lead_ms = has_grown ? INT64_MAX : places->old_lead_ms;
        places->start_ms = sort_time_add(sort_queue_newest_time(queue), 1);
    }
    places->changed = places->is_of_0_6 || places->order_ms != waiting->order_ms;
    places->order_ms = waiting->order_ms;
}

struct bytes sort_places_encode(struct sort_places *places, struct arena *arena)
{
    if (!places->changed) {
        return (struct bytes){0};
    }
    places->changed = false;
    struct sort_key entry = {.time_ms = places->start_ms, .origin_size = ENTRY_SIZE};
    put_u64(entry.origin + AT_ORDER, (uint64_t)places->order_ms);
    put_u64(entry.origin + AT_LEAD, (uint64_t)places->lead_ms);
    put_u64(entry.origin + AT_OLD_LEAD, (uint64_t)places->old_lead_ms);
    return order_encode_key(&entry, arena);
}

/* ---- Places ---- */

static int64_t within(int64_t time_ms, int64_t earliest_ms, int64_t latest_ms)
{
    return smaller(larger(time_ms, earliest_ms), latest_ms);
}

/* Returns an item's place. If its key has none, durations have added at most `added_ms`. */
static int64_t find_place(const struct sort_item *item, int64_t added_ms)
{
    const struct sort_key *key = &item->key;
    if (key->place_ms != NO_PLACE || added_ms == 0) {
        return key->place_ms == NO_PLACE ? key->time_ms : smaller(key->place_ms, key->time_ms);
    }
    int64_t own_ms = item->deletion != NO_DELETION ? 0 : item->record.timestamp_ms;
    own_ms = sort_key_is_of_record(key) ? own_ms : larger(own_ms, 0) - 1;
    return within(own_ms, larger(key->time_ms - added_ms, 0), key->time_ms);
}

/* A deletion and its results have a timestamp from another clock, which may be years ahead. Once a
   sorter has found that it is not, a later timestamp is one that a node has computed. */
static bool may_be_ahead(const struct sort_item *item)
{
    return item->deletion != NO_DELETION && item->deletion != DELETION_TIMELY;
}

/* Returns the time at which an item belongs. For a timer's result, that is before the timer. */
static int64_t find_own_time(const struct sort_item *item, int64_t place_ms)
{
    int64_t timestamp_ms = item->record.timestamp_ms;
    bool has_time_of_timer = timestamp_ms - place_ms == 1 && !sort_key_is_of_record(&item->key);
    return timestamp_ms < 0 || has_time_of_timer ? place_ms : timestamp_ms;
}

/* A tombstone is as late as the sorter leaves any row. One of a timer is as early as a row of that
   timer, which may have a delay that no duration has caused. */
static int64_t find_tombstone_time(const struct sort_places *places,
                                   const struct graph_waiting *waiting,
                                   const struct sort_item *item, int64_t place_ms)
{
    int64_t from_ms = item->key.time_ms, own_ms = find_own_time(item, place_ms);
    if (!sort_key_is_of_record(&item->key)) {
        place_ms = within(own_ms, from_ms - waiting->input_delay_ms, place_ms);
    }
    int64_t time_ms =
        larger(sort_time_add(place_ms, places->lead_ms), may_be_ahead(item) ? 0 : own_ms);
    time_ms =
        larger(time_ms, smaller(sort_time_add(place_ms, places->old_lead_ms), places->start_ms));
    return within(time_ms, from_ms - waiting->order_ms, from_ms);
}

/* A row without its place may be dated later, or durations may have added less than they do now.
   So its lead holds only while it waits. */
static void note_old_lead(struct sort_places *places, int64_t earliest_ms, int64_t time_ms)
{
    int64_t before_ms = earliest_ms < places->start_ms ? places->old_lead_ms : 0;
    places->old_lead_ms = larger(before_ms, time_ms - earliest_ms);
    places->start_ms = larger(places->start_ms, sort_time_add(time_ms, 1));
    places->changed = true;
}

static int64_t find_row_time(struct sort_places *places, const struct graph_waiting *waiting,
                             const struct sort_item *item, int64_t place_ms)
{
    int64_t from_ms = item->key.time_ms, own_ms = find_own_time(item, place_ms);
    int64_t time_ms =
        within(own_ms, from_ms - waiting->order_ms, sort_time_add(from_ms, waiting->order_ms));
    if (may_be_ahead(item)) {
        return smaller(time_ms, find_tombstone_time(places, waiting, item, place_ms));
    }
    if (item->key.place_ms == NO_PLACE && place_ms > larger(from_ms - waiting->added_ms, 0)) {
        note_old_lead(places, from_ms - waiting->added_ms, time_ms);
    }
    int64_t lead_ms = smaller(own_ms, time_ms) - place_ms;
    if (lead_ms > places->lead_ms) {
        places->lead_ms = lead_ms;
        places->changed = true;
    }
    return time_ms;
}

/* All results of a node keep the same part of what was added, since they depend on each other. The
   plan knows the least, but a record from before a change of the job may have less. */
void sort_places_move(struct sort_places *places, const struct graph_waiting *waiting,
                      struct sort_item *item)
{
    int64_t from_ms = item->key.time_ms, time_ms = from_ms;
    ensure(from_ms >= 0);
    int64_t place_ms = find_place(item, waiting->added_ms);
    if (waiting->order_ms > 0 && item->deletion != DELETION_UNSORTED) {
        time_ms = item->record.value.data == NULL
                      ? find_tombstone_time(places, waiting, item, place_ms)
                      : find_row_time(places, waiting, item, place_ms);
    }
    ensure(time_ms >= 0 && from_ms - time_ms <= waiting->order_ms);
    ensure(time_ms - from_ms <= (item->record.value.data == NULL ? 0 : waiting->order_ms));
    int64_t kept_ms = larger(smaller(from_ms - place_ms, waiting->added_ms) - waiting->order_ms, 0);
    item->key.time_ms = time_ms;
    item->key.place_ms = larger(time_ms - kept_ms, NO_PLACE);
    item->moved_ms = larger(from_ms - time_ms, 0);
}

bool sort_places_may_pass_row(const struct sort_places *places, const struct graph_waiting *waiting,
                              const struct sort_item *tombstone)
{
    return places->lead_ms > tombstone->key.time_ms - find_place(tombstone, waiting->added_ms);
}

void sort_places_postpone(struct sort_item *item, int64_t until_ms)
{
    int64_t later_ms = within(until_ms - item->key.time_ms, 0, item->moved_ms);
    item->moved_ms -= later_ms;
    item->key.time_ms += later_ms;
    item->key.place_ms += item->key.place_ms == NO_PLACE ? 0 : later_ms;
}

int64_t sort_places_of_results(const struct graph_waiting *waiting, const struct sort_item *item,
                               int64_t time_ms)
{
    int64_t kept_ms =
        item->key.time_ms - find_place(item, larger(waiting->added_ms - waiting->order_ms, 0));
    ensure(kept_ms >= 0);
    return larger(time_ms - kept_ms, NO_PLACE);
}

enum deletion sort_places_deletion_of_results(const struct sort_item *item, int64_t place_ms)
{
    if (!may_be_ahead(item)) {
        return item->deletion;
    }
    return item->record.timestamp_ms <= place_ms ? DELETION_TIMELY : DELETION_SORTED;
}

/* ---- Items of release 0.6.0 ---- */

enum { PEEK_LIMIT = 256 }; /* If more items than this have its time, a tombstone follows all. */

int64_t sort_places_find_turn(struct task *task, struct sort_queue *queue,
                              const struct sort_item *tombstone)
{
    int64_t time_ms = tombstone->key.time_ms;
    struct sort_peek peek = {.most = PEEK_LIMIT, .until_ms = time_ms};
    struct error error;
    if (sort_queue_peek_many(queue, task->tables[ORDER_TABLE].table, &task->arena, &peek, &error) !=
        STATUS_OK) {
        (void)task_store_failed(task, &error);
        return time_ms;
    }
    const leat_bytes key = tombstone->record.key;
    bool passes = peek.count == PEEK_LIMIT;
    for (const struct sort_item *item = peek.items; item < peek.items + peek.count; item++) {
        passes |= item->record.value.data != NULL && item->record.timestamp_ms == time_ms &&
                  !sort_key_is_of_record(&item->key) &&
                  bytes_equal((struct bytes){item->record.key.data, item->record.key.size},
                              (struct bytes){key.data, key.size});
    }
    return passes ? time_ms + 1 : time_ms;
}
