/* SPDX-License-Identifier: Apache-2.0 */
#include "drawn_judge.h"

#include "base/bytes.h"
#include "base/try.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The windows of a burst end within 64 units. */
enum { RESULT_LIMIT = DRAWN_BURST_LIMIT * DRAWN_KEY_COUNT * 64 };

struct records {
    struct drawn_record items[RESULT_LIMIT];
    size_t count;
};

/* ---- What must come out ---- */

/* Adds a record to the result of its key whose window ends at `end_ms`. */
static void add_to_window(struct records *results, const struct drawn_record *record,
                          int64_t end_ms)
{
    struct drawn_record *result = results->items;
    while (result < results->items + results->count &&
           (result->key != record->key || result->timestamp_ms != end_ms - 1)) {
        result++;
    }
    if (result == results->items + results->count) {
        ensure(results->count < RESULT_LIMIT);
        results->count++;
        *result = (struct drawn_record){.key = record->key, .timestamp_ms = end_ms - 1};
    }
    result->n += record->n;
    result->v += record->v;
}

static int key_after(int modulus, const struct drawn_record *record)
{
    return modulus > 0 ? (int)(record->v % modulus) : record->key;
}

/* Replaces the records by the stage's results. A tick gives its results a time in the unit after
   their window, and all times of a unit are in the same windows of the next stage. */
static void run_stage(const struct drawn_stage *stage, bool follows_ticks, struct records *records)
{
    AUTO_FREE struct records *results = memory_allocate(sizeof *results);
    for (size_t i = 0; i < records->count; i++) {
        struct drawn_record record = records->items[i];
        if (stage->join.present) {
            record.key = key_after(stage->join.modulus, &record);
            record.v += drawn_row(record.key);
        }
        record.key = key_after(stage->modulus, &record);
        int64_t time_ms = record.timestamp_ms + (follows_ticks ? 1 : 0);
        int64_t end_ms = (time_ms / stage->step_ms + 1) * stage->step_ms;
        for (int step = 0; step < stage->step_count; step++) {
            add_to_window(results, &record, end_ms + step * stage->step_ms);
        }
    }
    *records = *results;
}

static int compare_times(const void *left, const void *right)
{
    const struct drawn_record *a = left;
    const struct drawn_record *b = right;
    return (a->timestamp_ms > b->timestamp_ms) - (a->timestamp_ms < b->timestamp_ms);
}

/* Returns the results in order of time. The caller frees them. */
static struct records *recompute(const struct drawn_plan *plan, size_t burst_count)
{
    struct records *records = memory_allocate(sizeof *records);
    for (size_t b = 0; b < burst_count; b++) {
        for (size_t i = 0; i < plan->bursts[b].record_count; i++) {
            records->items[records->count++] = plan->bursts[b].records[i];
        }
    }
    for (size_t i = 0; i < plan->stage_count; i++) {
        run_stage(&plan->stages[i], i > 0 && plan->stages[i - 1].kind == DRAWN_TICKS, records);
    }
    qsort(records->items, records->count, sizeof *records->items, compare_times);
    return records;
}

size_t drawn_count_results(const struct drawn_plan *plan, size_t burst_count)
{
    AUTO_FREE struct records *results = recompute(plan, burst_count);
    return results->count;
}

/* ---- What has come out ---- */

static char *describe_record(const struct broker_record *record)
{
    return memory_format("%.*s of key %.*s at %" PRId64, (int)record->value.size,
                         (const char *)record->value.data, (int)record->key.size,
                         (const char *)record->key.data, record->timestamp_ms);
}

static bool describe_first(void *text, const struct broker_record *record)
{
    *(char **)text = describe_record(record);
    return false;
}

char *drawn_find_late(const struct drawn_plan *plan, struct sim_cluster *cluster)
{
    for (size_t i = 1; i <= plan->stage_count; i++) {
        AUTO_FREE char *topic = memory_format("late%zu", i);
        AUTO_FREE char *record = NULL;
        sim_read_committed(cluster, topic, 0, describe_first, (void *)&record);
        if (record != NULL) {
            return memory_format("time has passed a hold: stage %zu got %s too late", i, record);
        }
    }
    return NULL;
}

struct comparison {
    const struct records *expected;
    size_t next[DRAWN_KEY_COUNT]; /* The expected results of a key before this index have come. */
    char *difference;
};

/* Returns the key's first result that has not come, or NULL. */
static const struct drawn_record *take_expected(struct comparison *comparison, int key)
{
    while (comparison->next[key] < comparison->expected->count) {
        const struct drawn_record *result = &comparison->expected->items[comparison->next[key]++];
        if (result->key == key) {
            return result;
        }
    }
    return NULL;
}

static char *describe_expected(const struct drawn_record *result)
{
    return result == NULL
               ? memory_text("nothing")
               : memory_format("window_end %" PRId64 ", n %" PRId64 ", v %" PRId64 " of key %d",
                               result->timestamp_ms + 1, result->n, result->v, result->key);
}

static bool has_field(const json_t *value, const char *name, int64_t number)
{
    return json_integer_value(json_object_get(value, name)) == number;
}

static bool compare_result(void *context, const struct broker_record *record)
{
    struct comparison *comparison = context;
    int key = record->key.size == 1 ? *(const char *)record->key.data - '0' : -1;
    const struct drawn_record *wanted =
        key >= 0 && key < DRAWN_KEY_COUNT ? take_expected(comparison, key) : NULL;
    json_auto_t *value = json_loadb(record->value.data, record->value.size, 0, NULL);
    if (wanted != NULL && has_field(value, "window_end", wanted->timestamp_ms + 1) &&
        has_field(value, "n", wanted->n) && has_field(value, "v", wanted->v)) {
        return true;
    }
    AUTO_FREE char *found = describe_record(record);
    AUTO_FREE char *instead = describe_expected(wanted);
    comparison->difference = memory_format("%s instead of %s", found, instead);
    return false;
}

char *drawn_compare(const struct drawn_plan *plan, struct sim_cluster *cluster, size_t burst_count)
{
    AUTO_FREE struct records *expected = recompute(plan, burst_count);
    struct comparison comparison = {.expected = expected};
    sim_read_committed(cluster, "out", 0, compare_result, &comparison);
    for (int key = 0; key < DRAWN_KEY_COUNT && comparison.difference == NULL; key++) {
        const struct drawn_record *missing = take_expected(&comparison, key);
        if (missing != NULL) {
            AUTO_FREE char *text = describe_expected(missing);
            comparison.difference = memory_format("no progress: %s never comes", text);
        }
    }
    return comparison.difference;
}
