/* SPDX-License-Identifier: Apache-2.0 */
/*
 * aggregate: results per key. See README.md. Here is the running count or sum in decimal text;
 * columns and windows are in windows.c.
 * Per record one get, one put, one forward; the text is made and read by hand, it is the hot path.
 */
#include "../base/stored.h"
#include "windows.h"

#include <stdlib.h>
#include <string.h>

enum { NUMBER_SIZE = 20 /* "-9223372036854775808" */ };

struct aggregate {
    bool sum;
    leat_store *state; /* NULL = by windows */
    struct windows windows;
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

/* Writes at the end of `text`; the view that is returned points into it. */
static leat_bytes format_number(int64_t number, char text[NUMBER_SIZE])
{
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    char *at = text + NUMBER_SIZE;
    do {
        *--at = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (number < 0) {
        *--at = '-';
    }
    return (leat_bytes){at, (size_t)(text + NUMBER_SIZE - at)};
}

static leat_status aggregate_init(leat_context *ctx, void **self)
{
    struct aggregate *aggregate = calloc(1, sizeof *aggregate);
    if (aggregate == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    aggregate->sum = strcmp(leat_param_string(ctx, "function"), "sum") == 0;
    bool running = leat_param_count(ctx, "columns") == 0 &&
                   strcmp(leat_param_string(ctx, "window"), "none") == 0;
    leat_status status = LEAT_OK;
    if (running) {
        status = windows_check_durations(ctx, "none");
        status = status == LEAT_OK ? leat_store_open(ctx, "state", &aggregate->state) : status;
    } else if (aggregate->sum) {
        status =
            leat_fail(ctx, LEAT_ERR_FATAL,
                      "function \"sum\" works without columns and window only; write the column "
                      "\"sum(FIELD) AS NAME\"");
    } else {
        status = windows_open(ctx, &aggregate->windows);
    }
    if (status != LEAT_OK) {
        free(aggregate);
        return status;
    }
    *self = aggregate;
    return LEAT_OK;
}

static void aggregate_close(void *self)
{
    struct aggregate *aggregate = self;
    windows_close(&aggregate->windows);
    free(aggregate);
}

/* What this record adds. */
static leat_status take_number(const struct aggregate *aggregate, leat_context *ctx,
                               const leat_record *record, int64_t *number)
{
    *number = 1;
    if (!aggregate->sum || parse_number(record->value, number)) {
        return LEAT_OK;
    }
    if (record->value.data == NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the value is null; sum needs a number");
    }
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "the value \"%.*s\"%s is not a whole number of 64 bits; sum needs one",
                     (int)(record->value.size < 40 ? record->value.size : 40),
                     (const char *)record->value.data, record->value.size < 40 ? "" : "...");
}

static leat_status aggregate_process(void *self, leat_context *ctx, const leat_record *record)
{
    const struct aggregate *aggregate = self;
    if (aggregate->state == NULL) {
        return windows_process(&aggregate->windows, ctx, record);
    }
    int64_t number = 0;
    int64_t total = 0;
    leat_bytes before;
    leat_status status = stored_check_key(ctx, record->key, "aggregate works per key");
    if (status == LEAT_OK) {
        status = take_number(aggregate, ctx, record, &number);
    }
    if (status != LEAT_OK) {
        return status;
    }
    status = leat_get(aggregate->state, record->key, &before);
    if (status != LEAT_OK && status != LEAT_NOT_FOUND) {
        return status;
    }
    if (status == LEAT_OK && !parse_number(before, &total)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "the stored result of a key is not a number; was the store written by "
                         "another operator?");
    }
    int64_t result = 0;
    if (__builtin_add_overflow(total, number, &result)) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "the result would leave the range of 64 bits: %lld + %lld",
                         (long long)total, (long long)number);
    }
    char text[NUMBER_SIZE];
    leat_record out = *record;
    out.value = format_number(result, text);
    status = leat_put(aggregate->state, record->key, out.value);
    return status == LEAT_OK ? leat_forward(ctx, 0, &out) : status;
}

static leat_status aggregate_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    const struct aggregate *aggregate = self;
    if (aggregate->state != NULL) {
        return LEAT_OK; /* one that is left from windows which the node had before */
    }
    return windows_timer(&aggregate->windows, ctx, timer);
}

static const leat_param params[] = {
    {"function", LEAT_PARAM_ENUM, "count",
     "count|sum: without columns and window: the number of records, or the sum of values, as text"},
    {"columns", LEAT_PARAM_LIST, "",
     "what the result has: \"sum(amount) AS total\"; count, sum, min, max, avg, first, last, list"},
    {"window", LEAT_PARAM_ENUM, "none",
     "none|tumbling|hopping|session: over which records of a key the columns go"},
    {"size", LEAT_PARAM_DURATION, "0ms", "length of a tumbling or hopping window"},
    {"advance", LEAT_PARAM_DURATION, "0ms", "how long after a hopping window the next one begins"},
    {"offset", LEAT_PARAM_DURATION, "0ms",
     "moves the starts of the windows; 23h = midnight in UTC+1"},
    {"gap", LEAT_PARAM_DURATION, "0ms", "how far the records of a session are apart at most"},
    {"grace", LEAT_PARAM_DURATION, "0ms", "how much later than its end a window closes"},
    {"emit", LEAT_PARAM_ENUM, "close",
     "close|update: one result a window when it closes, or one a record with the result so far"},
    {0},
};

static const leat_port outputs[] = {
    {"out", "the results"},
    {"late", "records whose window was closed, unchanged"},
    {0},
};

static const leat_store_spec stores[] = {
    {"state", "the record key -> its running result, decimal text", 0},
    {"windows", "the record key and a time -> what the columns have so far", 0},
    {0},
};

static const leat_operator aggregate_operator = {
    LEAT_OPERATOR_SIZES,
    .name = "aggregate",
    .version = "0.2.0",
    .summary = "count, sum, min, max, avg, first, last, list per key: running, or in windows",
    .params = params,
    .outputs = outputs,
    .stores = stores,
    .init = aggregate_init,
    .process = aggregate_process,
    .timer = aggregate_timer,
    .close = aggregate_close,
};

const leat_operator *leat_operator_entry(void)
{
    return &aggregate_operator;
}
