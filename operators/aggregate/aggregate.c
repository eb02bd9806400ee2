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
    struct numbers numbers; /* of the running sum */
    leat_store *state;      /* NULL = by windows */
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
    leat_declare_time(ctx,
                      strcmp(leat_param_string(ctx, "window"), "none") == 0   ? LEAT_TIME_UNUSED
                      : strcmp(leat_param_string(ctx, "emit"), "update") == 0 ? LEAT_TIME_EXPIRES
                                                                              : LEAT_TIME_RELEASES,
                      0);
    struct aggregate *aggregate = calloc(1, sizeof *aggregate);
    if (aggregate == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    aggregate->sum = strcmp(leat_param_string(ctx, "function"), "sum") == 0;
    bool running = leat_param_count(ctx, "columns") == 0 &&
                   strcmp(leat_param_string(ctx, "window"), "none") == 0;
    leat_declare_keys(ctx, 0);
    leat_status status = LEAT_OK;
    if (running) {
        status = windows_check_durations(ctx, "none");
        if (status == LEAT_OK) {
            status = numbers_open(&aggregate->numbers, ctx, "sum", NULL);
        }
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

/* Whole numbers of 64 bits, which nearly all are, are added without a division of 128 bits. */
static bool add_whole(leat_bytes before, leat_bytes more, char *text, leat_bytes *result)
{
    int64_t total = 0, number = 1;
    if ((before.data != NULL && !parse_number(before, &total)) ||
        (more.data != NULL && !parse_number(more, &number)) ||
        __builtin_add_overflow(total, number, &total)) {
        return false;
    }
    *result = format_number(total, text);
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
                                   const leat_record *record)
{
    leat_status status = stored_check_key(ctx, record->key, "aggregate works per key");
    if (status != LEAT_OK) {
        return status;
    }
    if (aggregate->sum && record->value.data == NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the value is null; sum needs a number");
    }
    leat_bytes before, more = aggregate->sum ? record->value : (leat_bytes){0}; /* null adds 1 */
    status = leat_get(aggregate->state, record->key, &before);
    if (status == LEAT_NOT_FOUND) {
        before = (leat_bytes){0};
    } else if (status != LEAT_OK) {
        return status;
    }
    char text[DECIMAL_SIZE];
    leat_record out = *record;
    if (!add_whole(before, more, text, &out.value)) {
        status = add_decimal(&aggregate->numbers, ctx, before, more, text, &out.value);
        if (status != LEAT_OK) {
            return status;
        }
    }
    status = leat_put(aggregate->state, record->key, out.value);
    return status == LEAT_OK ? leat_forward(ctx, 0, &out) : status;
}

static leat_status aggregate_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct aggregate *aggregate = self;
    leat_status status = aggregate->state == NULL
                             ? windows_process(&aggregate->windows, ctx, record)
                             : running_process(aggregate, ctx, record);
    if (status == LEAT_OK) {
        leat_report_key(ctx, record->key, LEAT_KEY_STATE);
    }
    return status;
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
    {"time_zone", LEAT_PARAM_STRING, "UTC",
     "windows of whole days begin at midnight in this zone, such as Europe/Berlin"},
    {"gap", LEAT_PARAM_DURATION, "0ms", "how far the records of a session are apart at most"},
    {"grace", LEAT_PARAM_DURATION, "0ms", "how much later than its end a window closes"},
    {"emit", LEAT_PARAM_ENUM, "close",
     "close|update: one result a window when it closes, or one a record with the result so far"},
    {"places", LEAT_PARAM_INT, "9",
     "digits behind the point to which numbers are rounded, 0 to 18"},
    {"list_limit", LEAT_PARAM_INT, "1000", "how many items a column list keeps at most"},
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
