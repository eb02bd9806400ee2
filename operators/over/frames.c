/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A column keeps its state in map 0 of the key, under names that begin with the column's place. A
 * row costs a few reads and writes on average, however long the frame is.
 *
 *   slot       one of a column's n entries, which are used in turn. An absent slot has no row.
 *   summary    the column's one other entry
 *   candidate  a preceding row that no later one beats, so it may yet be the min or max of a frame
 *
 * The state always describes the n preceding rows, and the current row is added to the result.
 * docs/internals/stored-formats.md has the bytes.
 */
#include "frames.h"

#include "aggregate/equality.h"
#include "aggregate/functions/sorted.h"
#include "base/stored.h"
#include "base/try.h"
#include "leat/keyed.h"
#include "record/utf8.h"

enum {
    MAP = 0,
    NAME_SIZE = 5,
    NUMBER_BYTES = 8,
    DECIMAL_BYTES = 16,
    SUM_BYTES = 2 * DECIMAL_BYTES
};

static const leat_bytes null_json = {"null", 4};

static char first_byte(leat_bytes json)
{
    return *(const char *)json.data;
}

static bool is_null(leat_bytes json)
{
    return first_byte(json) == 'n';
}

/* ---- The map ---- */

static leat_bytes name_of(leat_context *ctx, const struct over_column *column, uint32_t slot)
{
    unsigned char *name = leat_scratch(ctx, NAME_SIZE);
    name[0] = column->place;
    stored_put(name + 1, slot, NAME_SIZE - 1);
    return (leat_bytes){name, NAME_SIZE};
}

static leat_bytes summary_name(leat_context *ctx, const struct over_column *column)
{
    return name_of(ctx, column, UINT32_MAX);
}

/* The column's `rows` is not 0. An unbounded frame has one slot. */
static leat_bytes slot_name(leat_context *ctx, const struct over_column *column, uint64_t number)
{
    return name_of(ctx, column, column->rows < 0 ? 0 : (uint32_t)(number % (uint64_t)column->rows));
}

/* Bytes that are absent give 0, here and in take_decimal. */
static uint64_t take_number(leat_bytes *stored)
{
    uint64_t number = 0;
    (void)stored_take(stored, &number, NUMBER_BYTES);
    return number;
}

static decimal take_decimal(leat_bytes *stored)
{
    unsigned __int128 high = take_number(stored);
    return (decimal)(high << 64 | take_number(stored));
}

static void put_decimal(unsigned char *to, decimal number)
{
    stored_put(to, (uint64_t)((unsigned __int128)number >> 64), NUMBER_BYTES);
    stored_put(to + NUMBER_BYTES, (uint64_t)number, NUMBER_BYTES);
}

/* ---- lag ---- */

static leat_bytes advance_lag(leat_context *ctx, const struct over_column *column,
                              struct over_row row)
{
    if (column->rows == 0) {
        return row.value;
    }
    leat_bytes name = slot_name(ctx, column, row.number), before = leat_map_find(ctx, MAP, name);
    leat_map_put(ctx, MAP, name, row.value.data, row.value.size);
    return before;
}

/* ---- count, sum and avg ---- */

struct sum {
    uint64_t count; /* NULLs do not count. */
    struct exact_sum number;
};

static struct exact_sum take_sum(leat_bytes *stored)
{
    decimal number = take_decimal(stored);
    return (struct exact_sum){number, take_decimal(stored)};
}

/* Returns the size, which leaves out a rest of 0. */
static size_t put_sum(unsigned char *to, struct exact_sum sum)
{
    put_decimal(to, sum.number);
    put_decimal(to + DECIMAL_BYTES, sum.rest);
    return sum.rest == 0 ? DECIMAL_BYTES : SUM_BYTES;
}

static leat_status add(leat_context *ctx, const struct over_column *column, struct sum *sum,
                       struct sum more)
{
    sum->count += more.count;
    return exact_add(&column->numbers, ctx, &sum->number, more.number);
}

static leat_status read_sum(leat_context *ctx, struct over_column *column, leat_bytes json,
                            struct sum *sum)
{
    *sum = (struct sum){.count = !is_null(json)};
    if (sum->count == 0 || column->function == OVER_COUNT) {
        return LEAT_OK;
    }
    if (first_byte(json) == '"') {
        json = (leat_bytes){(const char *)json.data + 1, json.size - 2};
    }
    return exact_read_summand(&column->numbers, ctx, json, &sum->number);
}

static leat_bytes write_sum(leat_context *ctx, const struct over_column *column, struct sum sum)
{
    char *text = leat_scratch(ctx, EXACT_SIZE);
    if (column->function == OVER_COUNT) {
        return (leat_bytes){text, decimal_write(sum.count, 0, text)};
    }
    if (sum.count == 0) {
        return null_json;
    }
    struct exact_sum number = column->function == OVER_AVG
                                  ? exact_mean(&column->numbers, sum.number, sum.count)
                                  : sum.number;
    return (leat_bytes){text, exact_write(&column->numbers, number, text)};
}

/* Puts the current row into the slot of the oldest, and takes that one out of the sum. */
static leat_status replace_oldest(leat_context *ctx, const struct over_column *column,
                                  uint64_t number, struct sum current, struct sum *preceding)
{
    leat_bytes name = slot_name(ctx, column, number), oldest = leat_map_find(ctx, MAP, name);
    if (oldest.data != NULL) {
        preceding->count--;
        const struct exact_sum gone = take_sum(&oldest);
        TRY(exact_add(&column->numbers, ctx, &preceding->number,
                      (struct exact_sum){-gone.number, -gone.rest}));
    }
    if (current.count == 0) {
        leat_map_remove(ctx, MAP, name);
    } else {
        unsigned char slot[SUM_BYTES];
        leat_map_put(ctx, MAP, name, slot, put_sum(slot, current.number));
    }
    return LEAT_OK;
}

static leat_status advance_sum(leat_context *ctx, struct over_column *column, struct over_row row,
                               leat_bytes *result)
{
    leat_bytes name = summary_name(ctx, column), stored = leat_map_find(ctx, MAP, name);
    struct sum current, preceding = {.count = take_number(&stored)};
    preceding.number = take_sum(&stored);
    TRY(read_sum(ctx, column, row.value, &current));
    struct sum frame = preceding;
    if (column->has_current) {
        TRY(add(ctx, column, &frame, current));
    }
    *result = write_sum(ctx, column, frame);
    if (column->rows == 0) {
        return LEAT_OK;
    }
    if (column->rows != OVER_UNBOUNDED) {
        TRY(replace_oldest(ctx, column, row.number, current, &preceding));
    }
    TRY(add(ctx, column, &preceding, current));
    unsigned char summary[NUMBER_BYTES + SUM_BYTES];
    stored_put(summary, preceding.count, NUMBER_BYTES);
    leat_map_put(ctx, MAP, name, summary,
                 NUMBER_BYTES + put_sum(summary + NUMBER_BYTES, preceding.number));
    return LEAT_OK;
}

/* ---- min and max ---- */

/* The candidates lie in the slots from `first` up to `end`, oldest and best first. */
struct candidates {
    uint64_t first, end;
};

static bool is_number(leat_bytes json)
{
    return first_byte(json) == '-' || (first_byte(json) >= '0' && first_byte(json) <= '9');
}

/* Returns whether `value` is at least as good as `other`. As in `aggregate`, a text among numbers
   never wins. To fail the record instead would let one text fail all later numbers of its key. */
static bool beats(leat_context *ctx, struct over_column *column, leat_bytes value, leat_bytes other)
{
    if (is_number(value) != is_number(other)) {
        if (!column->warned_of_order) {
            column->warned_of_order = true;
            leat_warn_once(
                ctx, "texts_and_numbers",
                "the column \"%.100s\" has got both numbers and other values, which "
                "count only where the frame has no number; cast its argument to one type",
                column->name);
        }
        return is_number(value);
    }
    int order = equality_compare(sorted_order(ctx, value), sorted_order(ctx, other));
    return column->function == OVER_MAX ? order >= 0 : order <= 0;
}

static struct over_row read_candidate(leat_context *ctx, const struct over_column *column,
                                      uint64_t slot)
{
    leat_bytes stored = leat_map_find(ctx, MAP, slot_name(ctx, column, slot));
    uint64_t number = take_number(&stored);
    /* Only a read that has failed the record finds nothing. */
    return (struct over_row){number, stored.size > 0 ? stored : null_json};
}

static void add_candidate(leat_context *ctx, struct over_column *column,
                          struct candidates *candidates, struct over_row row)
{
    while (candidates->end > candidates->first &&
           beats(ctx, column, row.value, read_candidate(ctx, column, candidates->end - 1).value)) {
        leat_map_remove(ctx, MAP, slot_name(ctx, column, --candidates->end));
    }
    if (column->rows == OVER_UNBOUNDED && candidates->end > candidates->first) {
        return; /* The better row never leaves the frame. */
    }
    unsigned char *slot = leat_scratch(ctx, NUMBER_BYTES + row.value.size);
    stored_put(slot, row.number, NUMBER_BYTES);
    memcpy(slot + NUMBER_BYTES, row.value.data, row.value.size);
    leat_map_put(ctx, MAP, slot_name(ctx, column, candidates->end++), slot,
                 NUMBER_BYTES + row.value.size);
}

static leat_status advance_extreme(leat_context *ctx, struct over_column *column,
                                   struct over_row row, leat_bytes *result)
{
    if (first_byte(row.value) == '{' || first_byte(row.value) == '[') {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "%s: the argument is %s; %s needs a number, a time or a text",
                         column->label, leat_utf8_excerpt(row.value.data, row.value.size).text,
                         column->numbers.function);
    }
    leat_bytes name = summary_name(ctx, column), stored = leat_map_find(ctx, MAP, name);
    struct candidates candidates = {.first = take_number(&stored)};
    candidates.end = take_number(&stored);
    struct over_row best = {.value = null_json};
    if (candidates.end > candidates.first) {
        best = read_candidate(ctx, column, candidates.first);
        if (column->rows > 0 && row.number - best.number >= (uint64_t)column->rows) {
            leat_map_remove(ctx, MAP, slot_name(ctx, column, candidates.first++));
        }
    }
    bool wins = column->has_current && !is_null(row.value) &&
                (is_null(best.value) || beats(ctx, column, row.value, best.value));
    *result = wins ? row.value : best.value;
    if (column->rows == 0) {
        return LEAT_OK;
    }
    if (!is_null(row.value)) {
        add_candidate(ctx, column, &candidates, row);
    }
    unsigned char summary[2 * NUMBER_BYTES];
    stored_put(summary, candidates.first, NUMBER_BYTES);
    stored_put(summary + NUMBER_BYTES, candidates.end, NUMBER_BYTES);
    leat_map_put(ctx, MAP, name, summary, sizeof summary);
    return LEAT_OK;
}

leat_status frames_advance(leat_context *ctx, struct over_column *column, struct over_row row,
                           leat_bytes *result)
{
    if (column->function == OVER_LAG) {
        *result = advance_lag(ctx, column, row);
        return LEAT_OK;
    }
    return column->function == OVER_MIN || column->function == OVER_MAX
               ? advance_extreme(ctx, column, row, result)
               : advance_sum(ctx, column, row, result);
}
