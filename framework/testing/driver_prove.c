/* SPDX-License-Identifier: Apache-2.0 */
#include "base/random.h"
#include "record/bytes.h"
#include "task/host/look_ahead.h"
#include "task/time/late_rows.h"
#include "task/time/timer.h"
#include "testing/driver.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { TRANSACTION_CALLS = 8, TEXT_SHOWN = 150, LAST_SPLIT_SEED = 8 };

/* ---- Telling ---- */

static void print_bytes(struct buffer *text, leat_bytes bytes)
{
    const uint8_t *at = bytes.data;
    if (at == NULL) {
        buffer_append_text(text, "null");
        return;
    }
    buffer_append_text(text, "\"");
    for (size_t i = 0; i < bytes.size; i++) {
        buffer_format(text, at[i] >= ' ' && at[i] < 0x7f ? "%c" : "\\x%02x", at[i]);
    }
    buffer_append_text(text, "\"");
}

void driver_print_record(struct buffer *text, const leat_record *record)
{
    buffer_format(text, "%s ", record->topic);
    print_bytes(text, record->key);
    buffer_append_text(text, " = ");
    print_bytes(text, record->value);
    buffer_format(text, " at %" PRId64, record->timestamp_ms);
    for (uint32_t i = 0; i < record->header_count; i++) {
        buffer_format(text, ", %s: ", record->headers[i].name);
        print_bytes(text, record->headers[i].value);
    }
}

/* Long texts are shown from where they differ. */
bool driver_tell_difference(struct error *error, const char *place, struct buffer *expected,
                            struct buffer *found)
{
    const char *left = expected->size == 0 ? "nothing" : buffer_text(expected);
    const char *right = found->size == 0 ? "nothing" : buffer_text(found);
    size_t same = 0;
    while (left[same] != 0 && left[same] == right[same]) {
        same++;
    }
    size_t skipped = same > TEXT_SHOWN / 2 ? same - TEXT_SHOWN / 2 : 0;
    const char *dots = skipped > 0 ? "..." : "";
    (void)error_set(error, STATUS_FATAL, ERROR_MISMATCH, "%s: expected %s%.*s, found %s%.*s", place,
                    dots, TEXT_SHOWN, left + skipped, dots, TEXT_SHOWN, right + skipped);
    buffer_finish(expected);
    buffer_finish(found);
    return false;
}

/* ---- Comparing ---- */

static bool same_record(const leat_record *a, const leat_record *b)
{
    bool same = strcmp(a->topic, b->topic) == 0 && a->timestamp_ms == b->timestamp_ms &&
                leat_bytes_same(a->key, b->key) && leat_bytes_same(a->value, b->value) &&
                a->header_count == b->header_count;
    for (uint32_t i = 0; same && i < a->header_count; i++) {
        same = strcmp(a->headers[i].name, b->headers[i].name) == 0 &&
               leat_bytes_same(a->headers[i].value, b->headers[i].value);
    }
    return same;
}

static bool same_outputs(const leat_driver *expected, const leat_driver *found, struct error *error)
{
    for (size_t i = 0; i < expected->output_count || i < found->output_count; i++) {
        const leat_record *left = i < expected->output_count ? &expected->outputs[i].record : NULL;
        const leat_record *right = i < found->output_count ? &found->outputs[i].record : NULL;
        if (left != NULL && right != NULL && same_record(left, right)) {
            continue;
        }
        struct buffer texts[2] = {0};
        char place[40];
        (void)snprintf(place, sizeof place, "output %zu", i + 1);
        if (left != NULL) {
            driver_print_record(&texts[0], left);
        }
        if (right != NULL) {
            driver_print_record(&texts[1], right);
        }
        return driver_tell_difference(error, place, &texts[0], &texts[1]);
    }
    return true;
}

struct entry {
    struct store_cursor *cursor;
    struct bytes key, value; /* key.data NULL: the end */
};

static bool next_entry(struct entry *entry, struct error *error)
{
    enum status status = store_next(entry->cursor, &entry->key, &entry->value, error);
    if (status == STATUS_NOT_FOUND) {
        entry->key = (struct bytes){0};
    }
    return status == STATUS_OK || status == STATUS_NOT_FOUND;
}

static void print_entry(struct buffer *text, struct task *task, uint32_t table,
                        const struct entry *entry)
{
    leat_timer timer;
    if (table == TIMER_TABLE) {
        const struct instance *instance = timer_parse(task, entry->key, &timer);
        buffer_format(text, "%s %" PRIu32 " at %" PRId64 " ",
                      instance == NULL ? "?" : instance->graph_node->name, timer.id, timer.time_ms);
        print_bytes(text, timer.key);
        return;
    }
    print_bytes(text, (leat_bytes){entry->key.data, entry->key.size});
    buffer_append_text(text, " = ");
    print_bytes(text, (leat_bytes){entry->value.data, entry->value.size});
}

static bool tell_entries(struct task *task, uint32_t table, const struct entry *left,
                         const struct entry *right, struct error *error)
{
    struct buffer texts[2] = {0};
    char place[256];
    (void)snprintf(place, sizeof place, "store %s", task->tables[table].name);
    /* Of two keys the smaller one is missing on the other side. */
    int order = left->key.data == NULL    ? 1
                : right->key.data == NULL ? -1
                                          : bytes_compare(left->key, right->key);
    if (order <= 0) {
        print_entry(&texts[0], task, table, left);
    }
    if (order >= 0) {
        print_entry(&texts[1], task, table, right);
    }
    return driver_tell_difference(error, table == TIMER_TABLE ? "timers" : place, &texts[0],
                                  &texts[1]);
}

static bool same_table(struct task *expected, const struct task *found, uint32_t table,
                       struct error *error)
{
    struct entry left = {0};
    struct entry right = {0};
    const struct bytes all = {0};
    bool good =
        store_scan(expected->tables[table].table, all, all, 0, &left.cursor, error) == STATUS_OK &&
        store_scan(found->tables[table].table, all, all, 0, &right.cursor, error) == STATUS_OK;
    do {
        good = good && next_entry(&left, error) && next_entry(&right, error);
        if (good && !(bytes_equal(left.key, right.key) &&
                      (left.key.data == NULL || bytes_equal(left.value, right.value)))) {
            good = tell_entries(expected, table, &left, &right, error);
        }
    } while (good && left.key.data != NULL);
    store_cursor_close(left.cursor);
    store_cursor_close(right.cursor);
    return good;
}

static bool same_drivers(const leat_driver *expected, const leat_driver *found, struct error *error)
{
    bool same = same_outputs(expected, found, error);
    for (uint32_t i = 0; i < expected->program->graph->sub_topology_count; i++) {
        struct task *task = expected->tasks[i];
        for (uint32_t j = 0; same && task->stateful && j < task->table_count; j++) {
            /* The blocks of a sorter follow the transactions, which differ on purpose. */
            same = j == ORDER_TABLE || same_table(task, found->tasks[i], j, error);
        }
    }
    return same;
}

/* ---- Running ---- */

/* A twin that is disturbed. All but `twin` is of its last commit, to which it can go back. */
struct disturbed {
    leat_driver *twin;
    size_t done;        /* calls */
    size_t renewed;     /* calls that were done when the operators last began anew */
    uint64_t most;      /* calls in a transaction */
    size_t first, last; /* calls of the newest transaction, from 1 */
    int64_t wall_ms;
    size_t output_count, delivered;
    int64_t *offsets;          /* by topic */
    struct node_times **times; /* by task */
};

static void keep_place(struct disturbed *disturbed, size_t done)
{
    const leat_driver *twin = disturbed->twin;
    const struct graph *graph = twin->program->graph;
    disturbed->done = done;
    disturbed->wall_ms = twin->wall_ms;
    disturbed->output_count = twin->output_count;
    disturbed->delivered = twin->delivered;
    memcpy(disturbed->offsets, twin->offsets, graph->topic_count * sizeof *disturbed->offsets);
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        node_times_copy(disturbed->times[i], twin->tasks[i]->times);
    }
}

/* Closes the operators and opens them again, where the last commit left everything. */
static bool go_back(struct disturbed *disturbed)
{
    leat_driver *twin = disturbed->twin;
    const struct graph *graph = twin->program->graph;
    disturbed->renewed = disturbed->done;
    twin->wall_ms = disturbed->wall_ms;
    twin->output_count = disturbed->output_count;
    twin->delivered = disturbed->delivered;
    memcpy(twin->offsets, disturbed->offsets, graph->topic_count * sizeof *disturbed->offsets);
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        node_times_copy(twin->tasks[i]->times, disturbed->times[i]);
        /* Records that were undone make no row late. The first pass has warned of real ones. */
        for (size_t n = 0; n < twin->tasks[i]->instance_count; n++) {
            late_rows_restore(&twin->tasks[i]->instances[n], 0);
        }
    }
    return leat_driver_restart(twin) == LEAT_OK;
}

leat_status driver_repeat(leat_driver *twin, const struct driver_call *call)
{
    const leat_record *record = &call->record;
    twin->undated = call->undated;
    return call->kind == CALL_SEND        ? leat_driver_send(twin, record->topic, record)
           : call->kind == CALL_ADVANCE   ? leat_driver_advance(twin, call->ms)
           : call->kind == CALL_WATERMARK ? leat_driver_watermark(twin, call->ms)
                                          : driver_close_windows(twin);
}

/* Prepares the records of the next calls together, as far as they go to one topic. */
static bool look_ahead(leat_driver *twin, const struct driver_call *calls, size_t count)
{
    const struct graph *graph = twin->program->graph;
    const char *name = calls[0].record.topic;
    uint32_t topic = name == NULL ? GRAPH_NONE : graph_find_input(graph, name);
    if (topic == GRAPH_NONE) {
        return true;
    }
    struct task *task = twin->tasks[graph->topics[topic].sub_topology];
    const struct turn first = {graph->topics[topic].position, twin->offsets[topic]};
    for (struct instance *instance = task->instances;
         instance < task->instances + task->instance_count; instance++) {
        size_t most = answers_most(instance);
        bool goes_on = most > 1 && !answers_seek(instance, first);
        if (goes_on) {
            look_ahead_begin(instance, first.lane);
        }
        for (size_t i = 0; goes_on && i < count && calls[i].record.topic == name; i++) {
            leat_record record = calls[i].record;
            record.offset = first.id + (int64_t)i;
            goes_on = look_ahead_add(instance, (struct turn){first.lane, record.offset},
                                     driver_date_ahead(twin, topic, &record), most);
        }
        while (most > 1 && answers_are_missing(instance, first.lane)) {
            if (answers_fetch(instance, first.lane, most, twin->wall_ms, &twin->error) !=
                STATUS_OK) {
                return false;
            }
        }
    }
    return true;
}

/* One transaction: it is committed, begun by a restart and committed, or undone. */
static bool run_transaction(const leat_driver *driver, struct disturbed *disturbed,
                            struct random *random)
{
    size_t end = disturbed->done + 1 + random_below(random, disturbed->most);
    uint64_t fate = random_below(random, 4);
    bool good = fate != 1 || go_back(disturbed);
    end = end < driver->call_count ? end : driver->call_count;
    disturbed->first = disturbed->done + 1;
    disturbed->last = end;
    for (size_t i = disturbed->done; good && i < end; i++) {
        good = look_ahead(disturbed->twin, &driver->calls[i], end - i) &&
               driver_repeat(disturbed->twin, &driver->calls[i]) == driver->calls[i].answer;
    }
    if (good && fate == 0) {
        return go_back(disturbed);
    }
    if (!good || driver_commit(disturbed->twin) != STATUS_OK) {
        return false;
    }
    keep_place(disturbed, end);
    return true;
}

/* `calm` runs beside the disturbed twin, and finds the first difference. What write buffers
   store depends on where they are flushed, so it commits with that twin if they last. */
static bool run_disturbed(const leat_driver *driver, uint64_t seed, leat_driver *calm,
                          struct disturbed *disturbed, struct error *error)
{
    struct random random;
    bool same = disturbed->twin->open;
    random_init(&random, seed);
    if (same) {
        keep_place(disturbed, 0);
    }
    while (same && disturbed->done < driver->call_count) {
        size_t before = disturbed->done;
        same = run_transaction(driver, disturbed, &random);
        for (size_t i = before; calm != NULL && same && i < disturbed->done; i++) {
            (void)driver_repeat(calm, &driver->calls[i]);
            if (!calm->buffers_last || i + 1 == disturbed->done) {
                (void)driver_commit(calm); /* Only then do its stores have the deferred values. */
            }
        }
        if (same && calm != NULL && disturbed->done > before &&
            !same_drivers(calm, disturbed->twin, error)) {
            return false;
        }
    }
    if (!same) {
        const char *why = leat_driver_error(disturbed->twin);
        (void)error_set(error, STATUS_FATAL, ERROR_OPERATOR, "expected %s failure, found %s",
                        *why == 0 ? "a" : "no", *why == 0 ? "none" : why);
    }
    return same && (disturbed->twin->buffers_last ? same_outputs(driver, disturbed->twin, error)
                                                  : same_drivers(driver, disturbed->twin, error));
}

/* Every seed runs QUICKLY, and CLOSELY if that fails. There, write buffers are flushed after each
   record and timer, as in the driver, so all stores must equal the driver's. If the topology has
   such buffers, the seed runs once more, BUFFERED, in which they last as long as in a run. */
enum manner { QUICKLY, CLOSELY, BUFFERED };

static bool try_seed(const leat_driver *driver, uint64_t seed, enum manner manner,
                     struct error *error)
{
    const struct graph *graph = driver->program->graph;
    leat_driver *calm = manner != QUICKLY ? driver_twin(driver) : NULL;
    struct disturbed disturbed = {
        .twin = driver_twin(driver),
        .most = 1 + seed % TRANSACTION_CALLS,
        .offsets = memory_allocate(graph->topic_count * sizeof *disturbed.offsets),
        .times = memory_allocate(graph->sub_topology_count * sizeof(struct node_times *)),
    };
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        disturbed.times[i] = node_times_create(graph, i);
    }
    if (manner == BUFFERED) {
        calm->buffers_last = disturbed.twin->buffers_last = true;
    }
    bool same = run_disturbed(driver, seed, calm, &disturbed, error);
    if (!same) {
        (void)error_prefix(error,
                           "seed %" PRIu64 ", calls %zu to %zu (operators restarted at call %zu)",
                           seed, disturbed.first, disturbed.last, disturbed.renewed + 1);
    }
    leat_driver_destroy(disturbed.twin);
    leat_driver_destroy(calm);
    free(disturbed.offsets);
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        node_times_destroy(disturbed.times[i]);
    }
    free(disturbed.times);
    return same;
}

static bool has_buffers(const leat_driver *driver)
{
    bool found = false;
    for (uint32_t i = 0; i < driver->program->graph->sub_topology_count; i++) {
        found = found || driver->tasks[i]->has_buffers;
    }
    return found;
}

bool leat_driver_prove(leat_driver *driver, uint64_t first, uint64_t last)
{
    ensure(first <= last && last < UINT64_MAX);
    if (!driver->open) {
        return false;
    }
    driver->error.text[0] = 0;
    if (driver->has_put || driver->former != NULL) {
        (void)error_set(&driver->error, STATUS_FATAL, ERROR_OTHER,
                        "leat_driver_prove cannot repeat %s",
                        driver->has_put ? "leat_driver_put" : "leat_driver_replace");
        return false;
    }
    for (size_t i = 0; i < driver->call_count; i++) {
        leat_status answer = driver->calls[i].answer;
        if (answer != LEAT_OK && answer != LEAT_ERR_RECORD) {
            (void)error_set(&driver->error, STATUS_FATAL, ERROR_OTHER,
                            "call %zu failed without any disturbance, with status %d; leave it out",
                            i + 1, (int)answer);
            return false;
        }
    }
    for (uint64_t seed = first; seed <= last; seed++) {
        if (!try_seed(driver, seed, QUICKLY, &driver->error)) {
            (void)try_seed(driver, seed, CLOSELY, &driver->error); /* names the first difference */
            return false;
        }
        if (has_buffers(driver) && !try_seed(driver, seed, BUFFERED, &driver->error)) {
            return false;
        }
        if (seed <= LAST_SPLIT_SEED && !driver_try_split(driver, seed, &driver->error)) {
            return false;
        }
    }
    return true;
}
