/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the oracle says of chain_windows.c: it counts the windows from the sources alone. A record
 * is late when its own partition has gone past the end of its window, up to this record. A window
 * is closed when the largest timestamp of all has gone past its end. No timing enters it.
 */
#include "judge.h"
#include "sim_handover.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/** One partition of the source, as it is read. */
struct source {
    struct judge_lists *windows, *late;
    int64_t now_ms; /* largest timestamp so far */
};

static void add_to_window(struct judge_lists *windows, const char *key, int64_t window,
                          const char *value)
{
    char name[JUDGE_TEXT_SIZE];
    snprintf(name, sizeof name, "%.32s@%" PRId64, key, window);
    chain_fire(judge_list_of(windows, name)->state, value);
}

static bool take_record(void *context, const struct broker_record *record)
{
    struct source *source = context;
    bool assigned = source->windows->judge->scenario->front == FRONT_ASSIGNS;
    int64_t time_ms = record->timestamp_ms - (assigned ? FRONT_ARRIVAL_MS : 0);
    int64_t window = chain_window(time_ms);
    if (record->value.data == NULL) {
        return true;
    }
    char key[JUDGE_TEXT_SIZE];
    char value[JUDGE_TEXT_SIZE];
    judge_copy(key, record->key);
    judge_copy(value, record->value);
    source->now_ms = time_ms > source->now_ms ? time_ms : source->now_ms;
    if (judge_marked(record->value, CHAIN_BAD)) {
        return true;
    }
    if (chain_window_closes_ms(window) <= source->now_ms) {
        judge_list_add(judge_list_of(source->late, value), record->value);
    } else {
        add_to_window(source->windows, key, window, value);
    }
    return true;
}

/* Expects the result of each window that is closed, and no state of it. `above`: takes the results
   as records, or NULL. */
static void close_windows(struct judge_lists *windows, struct judge_lists *above)
{
    for (size_t i = 0; i < windows->count; i++) {
        struct judge_list *list = &windows->items[i];
        const char *at = strrchr(list->name, '@');
        int64_t window = strtoll(at + 1, NULL, 10);
        char result[2 * JUDGE_TEXT_SIZE];
        if (chain_window_closes_ms(window) > windows->judge->scenario->latest_ms) {
            continue;
        }
        snprintf(result, sizeof result, "%s %s", list->name, list->state);
        judge_list_add(list, bytes_of(result));
        list->state[0] = '\0';
        if (above != NULL) {
            add_to_window(above, (char[]){at[-1], '\0'}, window, result);
        }
    }
}

static bool check_result(void *context, const struct broker_record *record)
{
    struct judge_lists *lists = context;
    char value[JUDGE_TEXT_SIZE];
    char name[JUDGE_TEXT_SIZE];
    judge_copy(value, record->value);
    snprintf(name, sizeof name, "%.*s", (int)strcspn(value, " "), value);
    struct judge_list *list = judge_list_of(lists, name);
    const char *expected = list->read < list->count ? list->items[list->read] : "nothing more";
    if (strcmp(expected, value) != 0) {
        judge_fail(lists->judge, "%s/%d at offset %" PRId64 ": %s instead of %s", lists->judge->to,
                   (int)lists->judge->partition, record->offset, value, expected);
        return false;
    }
    list->read++;
    return true;
}

/* Windows that `to` gets, and the state that they leave. */
static void check_windows(struct judge_lists *windows, const char *to, const char *changelog)
{
    struct judge *judge = windows->judge;
    judge->to = to;
    /* Results that bypass their repartition show only in the windows that they reach. */
    if (strcmp(to, "out") == 0 || !sim_handover_is_on(judge->scenario->seed)) {
        judge_read(judge, to, check_result, windows);
        judge_all_read(judge, windows);
    }
    judge_changelog(judge, changelog, windows);
    judge_stores(judge, changelog);
}

void judge_windows(struct judge *judge)
{
    bool two = judge->scenario->levels == 2;
    struct judge_lists *late = judge_lists_make(judge);
    struct judge_lists *windows = judge_lists_make(judge);
    struct judge_lists *second = judge_lists_make(judge);
    for (int32_t p = 0; p < judge->scenario->partitions; p++) {
        struct source source = {windows, late, 0};
        sim_read_history(judge->cluster, "in", p, take_record, &source);
        source.now_ms = 0;
        if (judge->scenario->joined) {
            sim_read_history(judge->cluster, "in2", p, take_record, &source);
        }
    }
    close_windows(windows, second);
    close_windows(second, NULL);
    judge->to = "late";
    judge_read(judge, "late", check_result, late);
    judge_all_read(judge, late);
    check_windows(windows, two ? "app-again-repartition" : "out", "app-by_key-changelog");
    if (two) {
        check_windows(second, "out", "app-again-changelog");
    }
    judge_lists_free(late);
    judge_lists_free(windows);
    judge_lists_free(second);
}
