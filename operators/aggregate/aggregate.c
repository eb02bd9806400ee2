/* SPDX-License-Identifier: Apache-2.0 */
/*
 * aggregate: results per key. See README.md. This file has the running count or sum, which is
 * stored as decimal text. Columns and windows are in windows.c, and tables in tables.c. Each record
 * reads and writes that text, so the slow conversions of the C library are avoided.
 */
#include "aggregate/windows/pane_closing.h"
#include "aggregate/windows/sliding.h"
#include "base/rewrite.h"
#include "base/scratch.h"
#include "base/stored.h"
#include "base/try.h"
#include "declarations.h"
#include "old_rows.h"
#include "reader.h"
#include "record/bytes.h"
#include "record/extensions/flags.h"
#include "record/extensions/notes.h"
#include "record/extensions/parts.h"
#include "record/extensions/store_format.h"
#include "record_keys.h"
#include "tables.h"
#include "ttl.h"
#include "windows/long_lists.h"
#include "windows/pane_timers.h"

#include <stdlib.h>
#include <string.h>

enum { SIGNATURE_COUNT = 1, SIGNATURE_SUM = 2 };

struct aggregate {
    bool sum;
    bool regrouped; /* The node has `by`. */
    bool refuses_tombstones;
    /* A plugin's function may fail any record, and `on_error` would leave out all that were
       combined with it under an earlier file. */
    bool splits_partials;
    struct numbers numbers; /* of the running sum */
    /* The store of a running count or sum, or NULL if the node has columns. */
    leat_store *state;
    struct windows windows;
    struct expiry expiry;
    struct steps steps;
};

/* All of `text` as a decimal integer; false if it is none or does not fit. */
static bool parse_number(leat_bytes text, int64_t *number)
{
    const unsigned char *at = text.data;
    size_t size = text.size;
    bool negative = size > 0 && at[0] == '-';
    size_t i = negative ? 1 : 0;
    if (i == size) {
        return false;
    }
    /* Downwards, because INT64_MIN has no positive counterpart. */
    int64_t value = 0;
    for (; i < size; i++) {
        unsigned digit = at[i] - (unsigned)'0';
        if (digit > 9 || __builtin_mul_overflow(value, 10, &value) ||
            __builtin_sub_overflow(value, (int64_t)digit, &value)) {
            return false;
        }
    }
    if (!negative && value == INT64_MIN) {
        return false;
    }
    *number = negative ? value : -value;
    return true;
}

static void aggregate_close(void *self)
{
    struct aggregate *aggregate = self;
    windows_close(&aggregate->windows);
    expiry_close(&aggregate->expiry);
    free(aggregate);
}

static leat_status running_open(leat_context *ctx, struct aggregate *aggregate)
{
    aggregate->sum = strcmp(leat_param_string(ctx, "function"), "sum") == 0;
    aggregate->windows.only_changes = parameters_emit_changes(ctx);
    leat_declare_state(ctx, aggregate->sum ? SIGNATURE_SUM : SIGNATURE_COUNT, NULL, 0);
    leat_name_state_parameters(ctx, "function, window, columns, table");
    TRY(parameters_check_window(ctx));
    TRY(numbers_open(&aggregate->numbers, ctx, "sum", NULL));
    return leat_store_open(ctx, "state", &aggregate->state);
}

/* Warns if a running count or sum has become a node with columns, or the reverse. The state's
   signature refuses that change, but the first releases stored no signature. */
static leat_status warn_of_other_form(leat_context *ctx, bool running)
{
    leat_store *other = NULL;
    leat_status status = leat_store_open(ctx, running ? "windows" : "state", &other);
    if (status == LEAT_OK) {
        status = stored_find_any(other);
    }
    if (status == LEAT_OK) {
        leat_warn_once(ctx, "other_form",
                       "it has state from when it had %s, which stays unused: its results have "
                       "started empty. Give the node a new name to end this warning",
                       running ? "`columns` or a `window`" : "neither `columns` nor a `window`");
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status aggregate_read(void *self, leat_context *ctx, leat_bytes from, leat_bytes to)
{
    const struct aggregate *aggregate = self;
    return aggregate->state != NULL
               ? expiry_read(&aggregate->expiry, ctx, from, to)
               : reader_forward(&aggregate->windows, &aggregate->expiry, ctx, from, to);
}

static leat_status aggregate_find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    const struct aggregate *aggregate = self;
    return record_keys_find(&aggregate->windows, ctx, stored);
}

static leat_resume aggregate_resume;

static leat_status open_extensions(leat_context *ctx, struct aggregate *aggregate)
{
    aggregate->windows.held = leat_extension(ctx, LEAT_HELD_RESULTS);
    aggregate->windows.steps = &aggregate->steps;
    aggregate->steps.continuations = leat_extension(ctx, LEAT_CONTINUATIONS);
    if (aggregate->steps.continuations == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "this aggregate needs the Leat that it came with");
    }
    (void)aggregate->steps.continuations->declare(ctx, aggregate_resume);
    leat_declare_flags(ctx, parameters_window(ctx) == WINDOW_NONE ? NODE_REWRITES_ROWS : 0);
    return LEAT_OK;
}

static leat_status aggregate_init(leat_context *ctx, void **self)
{
    leat_declare_older_formats(ctx);
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE | NODE_TAKES_MERGED);
    int64_t ttl = leat_param_int(ctx, "ttl");
    /* A key lives for up to an eighth longer, since its time is rounded up. */
    leat_declare_keys(ctx, ttl > TIME_LIMIT_MS ? 0 : ttl + ttl / 8);
    leat_declare_reader(ctx, aggregate_read);
    leat_declare_split(ctx, aggregate_find_key);
    struct aggregate *aggregate = calloc(1, sizeof *aggregate);
    if (aggregate == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    bool table = leat_param_bool(ctx, "table");
    bool running = !windows_are_used(ctx);
    aggregate->regrouped = leat_param_count(ctx, "by") > 0;
    leat_status status =
        running ? running_open(ctx, aggregate) : windows_open(ctx, &aggregate->windows);
    declarations_make(ctx, &aggregate->windows.columns);
    aggregate->refuses_tombstones = declarations_add_up(ctx, &aggregate->windows.columns);
    aggregate->splits_partials =
        (aggregate->windows.columns.traits & OF_USER) != 0 && !leat_stops_at_failure(ctx);
    if (status == LEAT_OK && (running || table)) {
        status = tables_check_state(ctx, table);
    }
    if (status == LEAT_OK) {
        status = warn_of_other_form(ctx, running);
    }
    if (status == LEAT_OK) {
        status = expiry_open(&aggregate->expiry, ctx,
                             running ? aggregate->state : aggregate->windows.store);
    }
    if (status == LEAT_OK) {
        status = results_open(ctx, &aggregate->windows.results);
    }
    if (status == LEAT_OK) {
        status = open_extensions(ctx, aggregate);
    }
    if (status != LEAT_OK) {
        aggregate_close(aggregate);
        return status;
    }
    *self = aggregate;
    return LEAT_OK;
}

/* Whole numbers of 64 bits, which nearly all are, are added without a division of 128 bits. */
static bool add_whole(leat_bytes before, leat_bytes more, char *text, leat_bytes *result)
{
    int64_t total = 0, number = 1;
    if ((before.data != NULL && !parse_number(before, &total)) ||
        (more.data != NULL && !parse_number(more, &number)) ||
        __builtin_add_overflow(total, number, &total)) {
        return false;
    }
    *result = numbers_format(total, text);
    return true;
}

static leat_status add_decimal(struct numbers *numbers, leat_context *ctx, leat_bytes before,
                               leat_bytes more, char *text, leat_bytes *result)
{
    decimal total = 0, number = 0;
    enum leat_number_result stored = before.data == NULL
                                         ? LEAT_NUMBER_EXACT
                                         : leat_number_round(before, numbers->places, &total);
    if (stored == LEAT_NUMBER_MALFORMED) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "the stored result of a key is not a number; was the store written by "
                         "another operator?");
    }
    if (stored != LEAT_NUMBER_EXACT) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "a stored sum does not fit `places`, so its parameters changed; give the "
                         "node a new name or restore them");
    }
    leat_status status =
        numbers_read(numbers, ctx, more.data == NULL ? (leat_bytes){"1", 1} : more, &number);
    if (status == LEAT_OK) {
        status = numbers_add(numbers, ctx, &total, number);
    }
    *result = (leat_bytes){text, decimal_write(total, numbers->places, text)};
    return status;
}

static leat_status running_process(struct aggregate *aggregate, leat_context *ctx,
                                   const struct arrivals *arrivals)
{
    const leat_record *record = arrivals->record;
    TRY(record->key.data == NULL ? stored_refuse_null_key(ctx, "aggregate")
                                 : stored_check_key(ctx, record->key, ""));
    if (aggregate->sum && record->value.data == NULL) {
        return totals_refuse_null(ctx);
    }
    /* A null value adds 1. */
    leat_bytes before, more = aggregate->sum ? record->value : (leat_bytes){0};
    more = arrivals->kind == PARTIALS_MERGED ? arrivals->items : more;
    leat_status status = leat_get(aggregate->state, stored_key_of(record->key), &before);
    if (status == LEAT_NOT_FOUND) {
        before = (leat_bytes){0};
    } else if (status != LEAT_OK) {
        return status;
    }
    char text[DECIMAL_SIZE];
    leat_record out = *record;
    if (!add_whole(before, more, text, &out.value)) {
        status = add_decimal(&aggregate->numbers, ctx, before, more, text, &out.value);
        TRY(arrivals->kind == PARTIALS_MERGED ? arrivals_explain_overflow(ctx, status) : status);
    }
    if (aggregate->windows.held != NULL) {
        TRY(old_rows_report(&aggregate->windows, ctx, record->key, before));
    }
    bool repeats = aggregate->windows.only_changes && leat_bytes_equal(before, out.value);
    TRY(leat_put(aggregate->state, stored_key_of(record->key), out.value));
    if ((record->flags & RECORD_WITHOUT_RESULT) != 0) {
        return LEAT_OK;
    }
    return results_forward_change(aggregate->windows.results, ctx, &out,
                                  repeats ? out.value : (leat_bytes){0}, before.data == NULL);
}

static leat_status aggregate_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct aggregate *aggregate = self;
    if (record->value.data == NULL && aggregate->refuses_tombstones) {
        return totals_refuse_null(ctx);
    }
    struct arrivals arrivals;
    uint32_t hash = aggregate->sum ? RUNNING_SUM_HASH : aggregate->windows.hash;
    leat_status status = arrivals_open(&arrivals, ctx, record, aggregate->regrouped, hash,
                                       &aggregate->windows.columns);
    if (aggregate->splits_partials && status == LEAT_OK && arrivals.kind == PARTIALS_COMBINABLE) {
        status = arrivals_split(&arrivals, ctx, &aggregate->windows.columns, &aggregate->steps);
        if (status != LEAT_NOT_FOUND) {
            return status;
        }
        status = LEAT_OK;
    }
    aggregate->steps.unfinished = false;
    if (status == LEAT_OK && aggregate->expiry.active) {
        status = ttl_process(&aggregate->expiry, &aggregate->windows, ctx, record);
    }
    if (status != LEAT_OK) {
        return status;
    }
    if (aggregate->steps.unfinished) { /* The values of the expired key are not all gone yet. */
        return steps_suspend(&aggregate->steps, ctx, STEP_PROCESS, record);
    }
    if (aggregate->state != NULL) {
        status = running_process(aggregate, ctx, &arrivals);
    } else if (aggregate->windows.columns.table) {
        status = tables_process_change(&aggregate->windows, ctx, record);
    } else if (aggregate->windows.kind == WINDOW_SLIDING) {
        status = sliding_process(&aggregate->windows, ctx, &arrivals);
    } else {
        status = windows_process(&aggregate->windows, ctx, &arrivals);
    }
    if (status == LEAT_OK) {
        leat_report_key(ctx, record->key, LEAT_KEY_STATE);
    }
    return status;
}

static leat_status rewrite_key(void *self, leat_context *ctx, const leat_record *cause,
                               size_t store, leat_bytes *key, size_t *rows)
{
    const struct aggregate *aggregate = self;
    leat_record row = *cause;
    (void)store;
    const struct column *ranking = aggregate->windows.columns.ranking;
    *rows += ranking == NULL ? 1 : (size_t)ranking->constant;
    if (aggregate->state == NULL) {
        return reader_rewrite(&aggregate->windows, &aggregate->expiry, ctx, row, key);
    }
    int64_t expired_ms = EXPIRY_ALIVE;
    TRY(aggregate->expiry.ttl_ms > 0 ? expiry_check(&aggregate->expiry, ctx, *key, &expired_ms)
                                     : LEAT_OK);
    TRY(leat_get(aggregate->state, *key, &row.value));
    row.key = stored_record_key(*key);
    row.value = scratch_copy(ctx, row.value.data, row.value.size);
    return expired_ms == EXPIRY_ALIVE
               ? results_forward(aggregate->windows.results, ctx, &row, 0, false)
               : LEAT_OK;
}

static leat_status rewrite_rows(struct aggregate *aggregate, leat_context *ctx,
                                const leat_record *cause, leat_bytes position)
{
    leat_store *store = aggregate->state != NULL ? aggregate->state : aggregate->windows.store;
    const struct rewrite rewrite = {&store, 1, rewrite_key, aggregate};
    results_repeat_tombstones(aggregate->windows.results, true);
    leat_status status = rewrite_step(&rewrite, ctx, cause, position);
    results_repeat_tombstones(aggregate->windows.results, false);
    return status;
}

/* The file may have lost its `lasting_key` since the host has asked for this row. */
static leat_status begin_empty_total(const struct windows *windows, leat_context *ctx,
                                     const leat_record *cause)
{
    if (!leat_bytes_equal(cause->key, windows->lasting_key) || windows->columns.ranking != NULL) {
        return LEAT_OK;
    }
    return windows->columns.table ? tables_begin_empty(windows, ctx, cause)
                                  : pane_begin_empty(windows, ctx, cause);
}

static leat_status aggregate_resume(void *self, leat_context *ctx, const leat_record *record,
                                    leat_bytes position)
{
    const struct aggregate *aggregate = self;
    if (*(const char *)position.data == CONTINUATION_EMPTY_TOTAL) {
        return begin_empty_total(&aggregate->windows, ctx, record);
    }
    if (*(const char *)position.data == CONTINUATION_REWRITE) {
        return rewrite_rows(self, ctx, record, position);
    }
    if (*(const char *)position.data == STEP_PROCESS) {
        return aggregate_process(self, ctx, record);
    }
    const struct entries entries = windows_entries(&aggregate->windows, ctx, (leat_bytes){0});
    return entries.store != NULL ? entries_remove_prefix(&entries, record->key) : LEAT_OK;
}

static leat_status aggregate_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    const struct aggregate *aggregate = self;
    if (closing_owns(timer)) {
        return aggregate->windows.panes != NULL ? windows_timer(&aggregate->windows, ctx, timer)
                                                : LEAT_OK;
    }
    if (timer->id >= TTL_TIMER_TOMBSTONE) {
        return ttl_timer(&aggregate->expiry, &aggregate->windows, ctx, timer);
    }
    if (aggregate->state != NULL) {
        return LEAT_OK; /* The timer is left from windows that the node had before. */
    }
    return aggregate->windows.kind == WINDOW_SLIDING
               ? sliding_timer(&aggregate->windows, ctx, timer)
               : windows_timer(&aggregate->windows, ctx, timer);
}

static const leat_port outputs[] = {
    {"out", "the results"},
    {"late", "records whose window was closed, unchanged"},
    {0},
};

static const leat_store_spec stores[] = {
    {"state", "the record key -> its running result, decimal text", 0},
    {"windows", "the record key and a time -> what the columns have so far", LONG_LISTS_FORMAT},
    {"entries", "counted values, long lists, and the results that failed `having`", 1},
    {"touched", EXPIRY_TOUCHED, 0},
    {"settings", EXPIRY_SETTINGS, 0},
    {PANE_STORE, "in windows with steps: a time and the record key -> its columns", 0},
    {0},
};

LEAT_OPERATOR(.name = "aggregate", .version = "0.2.0",
              .summary =
                  "counts, sums, extremes and lists per key: running, in windows, or of a table",
              .params = aggregate_parameters, .outputs = outputs, .stores = stores,
              .init = aggregate_init, .process = aggregate_process, .timer = aggregate_timer,
              .close = aggregate_close);
