/* SPDX-License-Identifier: Apache-2.0 */
#include "task/keyed/fired_timers.h"

#include "base/hash.h"
#include "base/text.h"
#include "base/try.h"
#include "base/wording.h"
#include "record/extensions/notes.h"
#include "record/utf8.h"
#include "task/work.h"

enum { SLOTS = 4096 };

struct fired_timers {
    struct instance *instance;
    bool of_expiry, warned;
    int64_t before_init_ms; /* Timers up to this time may have fired before the last init. */
    int64_t latest_ms;      /* This is the largest of all times here. */
    int64_t slots_ms[SLOTS];
    int64_t own_time_ms; /* This is the last time of fired_timers_note_own_time, or NO_TIME. */
    uint32_t own_time_hashes[SLOTS]; /* Each is of a key and such a time. */
};

struct fired_timers *fired_timers_create(struct instance *instance)
{
    struct fired_timers *fired = memory_allocate(sizeof *fired);
    fired->instance = instance;
    fired->own_time_ms = NO_TIME;
    fired->before_init_ms = fired->latest_ms =
        instance_time(instance, node_times_fired(instance->task->times, instance->node));
    return fired;
}

struct fired_timers *fired_timers_create_for_expiry(struct instance *instance)
{
    struct fired_timers *fired = fired_timers_create(instance);
    fired->of_expiry = true;
    fired->before_init_ms = fired->latest_ms = NO_TIME;
    return fired;
}

static int64_t *slot_of(struct fired_timers *fired, leat_bytes key)
{
    return &fired->slots_ms[hash_table(key.data, key.size) % SLOTS];
}

void fired_timers_note(struct fired_timers *fired, leat_bytes key, int64_t time_ms)
{
    int64_t *slot_ms = slot_of(fired, key);
    *slot_ms = larger(*slot_ms, time_ms);
    fired->latest_ms = larger(fired->latest_ms, time_ms);
}

/* Returns the `order` that would have sorted the record. If the node has that much, the record's
   partition was idle while time went on, and the record needed to wait for that time. */
static int64_t needed_order(const struct instance *instance, int64_t timestamp_ms, int64_t timer_ms)
{
    int64_t order_ms = instance->graph_node->waiting.order_ms;
    int64_t behind_ms = instance->task->work->record_time.ms - timestamp_ms;
    int64_t time_ms = larger(task_event_time(instance->task, instance->node), timer_ms + order_ms);
    return behind_ms > order_ms ? behind_ms : time_ms - timestamp_ms;
}

static void warn(const struct fired_timers *fired, const leat_record *record, int64_t timer_ms,
                 int64_t order_ms)
{
    const struct instance *instance = fired->instance;
    AUTO(buffer_finish) struct buffer text = {0};
    char order[DURATION_TEXT_SIZE];
    value_print_duration(order_ms, order);
    buffer_format(&text, "a record of key \"%s\" for ",
                  leat_utf8_excerpt(record->key.data, record->key.size).text);
    text_print_time(&text, record->timestamp_ms);
    bool is_known = timer_ms != fired->before_init_ms;
    buffer_append_text(&text, fired->of_expiry ? " came after an expiry for "
                              : is_known       ? " came after a timer for "
                                               : " came after time had reached ");
    text_print_time(&text, timer_ms);
    buffer_append_text(&text, is_known ? " had fired"
                                       : ", so a timer may have fired before the last start");
    /* No `order` holds back the time that closing or the clock has added. */
    bool by_records = timer_ms <= node_times_of_inputs(instance->task->times, instance->node) ||
                      timer_ms <= instance->task->work->record_time.ms;
    buffer_append_text(&text, ", and was processed all the same; ");
    if (by_records) {
        buffer_format(&text, "it needed %s",
                      wording_setting_here(fired->instance->graph_node->name, "order", order).text);
    } else {
        buffer_format(
            &text,
            "an earlier --close-windows, or %s, had moved time past it, or else it needed %s",
            wording_key("idle_advance"), wording_setting("order", order).text);
    }
    warnings_once(instance->task->program->warnings, instance->graph_node->name, "after_timer",
                  "%s", buffer_text(&text));
}

static uint64_t hash_with_time(leat_bytes key, int64_t time_ms)
{
    const uint64_t parts[] = {hash_table(key.data, key.size), (uint64_t)time_ms};
    return hash_table(parts, sizeof parts);
}

void fired_timers_note_own_time(struct fired_timers *fired, leat_bytes key, int64_t time_ms)
{
    uint64_t hash = hash_with_time(key, time_ms);
    fired->own_time_ms = time_ms;
    fired->own_time_hashes[hash % SLOTS] = (uint32_t)(hash >> 32);
}

static void check_own_time(const struct fired_timers *fired, const leat_record *record)
{
    uint64_t hash = hash_with_time(record->key, record->timestamp_ms);
    if (fired->own_time_hashes[hash % SLOTS] == (uint32_t)(hash >> 32)) {
        warnings_once(fired->instance->task->program->warnings, fired->instance->graph_node->name,
                      "timer_between_records",
                      "a record of key \"%s\" has set a timer for its own time, which fired at "
                      "once, before another record of that key and time; to wait for all records "
                      "of a time, as a timer of Flink does, set it for that time + 1",
                      leat_utf8_excerpt(record->key.data, record->key.size).text);
    }
}

void fired_timers_check(struct fired_timers *fired, const leat_record *record)
{
    if (record->timestamp_ms == fired->own_time_ms) {
        check_own_time(fired, record);
    }
    if (record->timestamp_ms >= fired->latest_ms) {
        return;
    }
    const struct instance *instance = fired->instance;
    int64_t timer_ms = larger(*slot_of(fired, record->key), fired->before_init_ms);
    if (record->timestamp_ms >= timer_ms) {
        return;
    }
    int64_t order_ms = needed_order(instance, record->timestamp_ms, timer_ms);
    late_note_disorder(instance->task->program->late, instance->node, order_ms, true);
    if (!fired->warned) {
        fired->warned = true;
        warn(fired, record, timer_ms, order_ms);
    }
}
