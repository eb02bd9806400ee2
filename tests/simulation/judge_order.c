/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the oracle says of chain_order.c: one task reads all partitions in order of sort time,
 * topic, partition and offset, and fires each timer before the records of its time. No timing
 * enters it.
 */
#include "judge.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/** A record, or a timer without a value. */
struct event {
    int64_t time_ms, timestamp_ms;
    size_t number; /* Sources are read in the order that breaks ties. */
    char key[CHAIN_NAME_SIZE], value[CHAIN_NAME_SIZE];
};

struct events {
    struct event *items;
    size_t count;
};

struct source {
    struct events *records;
    int64_t now_ms, order_ms;
};

struct level {
    struct judge_lists *lists;
    struct events timers;
    int64_t delay_ms; /* The sort times of its records are so much later than their timestamps. */
    struct events *results; /* It is NULL for the last level, whose results are in a topic. */
};

static struct event *add_event(struct events *events, int64_t time_ms, const char *key)
{
    events->items = memory_resize(events->items, (events->count + 1) * sizeof *events->items);
    struct event *event = &events->items[events->count];
    *event = (struct event){.time_ms = time_ms, .timestamp_ms = time_ms, .number = events->count++};
    (void)snprintf(event->key, sizeof event->key, "%s", key);
    return event;
}

static bool take_record(void *context, const struct broker_record *record)
{
    struct source *source = context;
    char text[JUDGE_TEXT_SIZE];
    source->now_ms = larger(source->now_ms, record->timestamp_ms);
    if (!judge_marked(record->value, CHAIN_BAD)) {
        judge_copy(text, record->key);
        struct event *event = add_event(
            source->records, larger(record->timestamp_ms, source->now_ms - source->order_ms), text);
        event->timestamp_ms = record->timestamp_ms;
        judge_copy(text, record->value);
        (void)snprintf(event->value, sizeof event->value, "%s", text);
    }
    return true;
}

static int compare_records(const void *left, const void *right)
{
    const struct event *a = left;
    const struct event *b = right;
    if (a->time_ms != b->time_ms) {
        return a->time_ms < b->time_ms ? -1 : 1;
    }
    return (a->number > b->number) - (a->number < b->number);
}

/* `time_ms` is the sort time of the result. */
static void add_link(struct level *level, const struct event *event, const char *link,
                     int64_t time_ms)
{
    struct judge_list *list = judge_list_of(level->lists, event->key);
    if (level->results == NULL) {
        judge_list_add(list, bytes_of(link));
        return;
    }
    chain_next(list->state, link, strlen(link));
    struct event *result = add_event(level->results, time_ms, event->key + strlen(event->key) - 1);
    result->timestamp_ms = event->timestamp_ms;
    (void)snprintf(result->value, sizeof result->value, "%s", list->state);
}

/* Fires the timers up to `until_ms` in order of time and key. The node has come to `now_ms`. */
static void fire_timers(struct level *level, int64_t until_ms, int64_t now_ms, int64_t order_ms)
{
    for (;;) {
        struct event *first = NULL;
        for (struct event *timer = level->timers.items;
             level->timers.count > 0 && timer < level->timers.items + level->timers.count;
             timer++) {
            bool sooner = first == NULL || timer->time_ms < first->time_ms ||
                          (timer->time_ms == first->time_ms && strcmp(timer->key, first->key) < 0);
            first = timer->time_ms <= until_ms && sooner ? timer : first;
        }
        if (first == NULL) {
            return;
        }
        add_link(level, first, CHAIN_TIMER, larger(first->time_ms - 1, now_ms) + order_ms);
        *first = level->timers.items[--level->timers.count];
    }
}

static void set_timer(struct level *level, const char *key, int64_t time_ms)
{
    for (size_t i = 0; i < level->timers.count; i++) {
        if (level->timers.items[i].time_ms == time_ms &&
            strcmp(level->timers.items[i].key, key) == 0) {
            return;
        }
    }
    (void)add_event(&level->timers, time_ms, key);
}

static void run_level(struct level *level, const struct events *records, int64_t order_ms)
{
    int64_t now_ms = 0;
    for (size_t i = 0; i < records->count; i++) {
        const struct event *record = &records->items[i];
        fire_timers(level, record->time_ms - level->delay_ms, now_ms, order_ms);
        now_ms = record->time_ms;
        set_timer(level, record->key, chain_order_timer_ms(record->timestamp_ms));
        add_link(level, record, record->value, now_ms + order_ms);
    }
    fire_timers(level, level->lists->judge->scenario->latest_ms, now_ms, order_ms);
    free(level->timers.items);
}

static void check_state(struct judge_lists *lists, const char *changelog)
{
    judge_changelog(lists->judge, changelog, lists);
    judge_stores(lists->judge, changelog);
}

void judge_order(struct judge *judge)
{
    const struct scenario *scenario = judge->scenario;
    bool two = scenario->levels == 2;
    struct events records = {0};
    struct events results = {0};
    for (int32_t i = 0; i < (scenario->joined ? 2 : 1) * scenario->partitions; i++) {
        struct source source = {&records, 0, scenario->order_ms};
        sim_read_history(judge->cluster, i < scenario->partitions ? "in" : "in2",
                         i % scenario->partitions, take_record, &source);
    }
    if (records.count > 0) {
        qsort(records.items, records.count, sizeof *records.items, compare_records);
    }
    struct level first = {.lists = judge_lists_make(judge), .results = two ? &results : NULL};
    struct level second = {.lists = judge_lists_make(judge), .delay_ms = scenario->order_ms};
    run_level(&first, &records, scenario->order_ms);
    run_level(&second, &results, 0);
    struct judge_lists *last = two ? second.lists : first.lists;
    judge->to = "out";
    judge_read(judge, "out", judge_chain_check, last);
    judge_all_read(judge, last);
    check_state(first.lists, "app-by_key-changelog");
    if (two) {
        check_state(second.lists, "app-again-changelog");
    }
    judge_lists_free(first.lists);
    judge_lists_free(second.lists);
    free(records.items);
    free(results.items);
}
