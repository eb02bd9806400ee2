/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A column keeps its state in map 0 of the key, under names that begin with the column's place. A
 * row costs a few reads and writes on average, however long the frame is.
 *
 *   slot       one of a column's n entries, which are used in turn. An absent slot has no row.
 *   summary    the entry with the sum of the column's rows, or with the queue of its candidates
 *   candidate  a preceding row that no later one beats, so it may yet be the min or max of a frame
 *
 * The state always describes the n preceding rows, and the current row is added to the result.
 * A RANGE first drops the rows that are too old. Their slots are removed in steps, with this row
 * and later ones, since one callback holds all its writes in memory. peers.h lets a RANGE include
 * later rows of its time.
 * docs/internals/stored-formats.md has the bytes.
 */
#include "frames.h"

#include "aggregate/functions/deviation.h"
#include "aggregate/functions/sorted.h"
#include "base/joined.h"
#include "base/try.h"
#include "leat/keyed.h"
#include "record/bytes.h"
#include "record/extensions/wording.h"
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

/* The slots from `first` up to `end` are in use, the oldest first. */
struct queue {
    uint64_t first, end;
    uint64_t first_stored, end_stored; /* In a RANGE, these also include the slots to be removed. */
};

static struct queue load_queue(leat_context *ctx, leat_bytes name)
{
    leat_bytes stored = leat_map_find(ctx, MAP, name);
    struct queue queue;
    queue.first = take_number(&stored);
    queue.end = take_number(&stored);
    queue.first_stored = stored.size > 0 ? take_number(&stored) : queue.first;
    queue.end_stored = stored.size > 0 ? take_number(&stored) : queue.end;
    return queue;
}

static void remove_unused(leat_context *ctx, const struct over_column *column, struct queue *queue)
{
    enum { REMOVALS_OF_ROW = 256 };
    int room = REMOVALS_OF_ROW;
    for (; queue->first_stored < queue->first && room > 0; room--) {
        leat_map_remove(ctx, MAP, slot_name(ctx, column, queue->first_stored++));
    }
    for (; queue->end_stored > queue->end && room > 0; room--) {
        leat_map_remove(ctx, MAP, slot_name(ctx, column, --queue->end_stored));
    }
}

static void save_queue(leat_context *ctx, const struct over_column *column, leat_bytes name,
                       struct queue queue)
{
    bool has_unused = false;
    if (column->rows == OVER_BY_TIME) {
        queue.end_stored = queue.end_stored > queue.end ? queue.end_stored : queue.end;
        remove_unused(ctx, column, &queue);
        has_unused = queue.first_stored < queue.first || queue.end_stored > queue.end;
    }
    const uint64_t numbers[] = {queue.first, queue.end, queue.first_stored, queue.end_stored};
    unsigned char stored[4 * NUMBER_BYTES];
    for (size_t i = 0; i < 4; i++) {
        stored_put(stored + i * NUMBER_BYTES, numbers[i], NUMBER_BYTES);
    }
    leat_map_put(ctx, MAP, name, stored, has_unused ? sizeof stored : sizeof stored / 2);
}

/* Counts the slots at one end of a queue that have a property, by steps that grow and then halve.
 * So a few slots take few reads, and a million take about fifty. */
struct count {
    uint64_t known, most; /* At least and at most so many have it. */
    bool has_missed;
};

/* Returns the distance from that end of the slot to be tested next. */
static uint64_t next_guess(struct count count)
{
    uint64_t half = count.known + (count.most - count.known) / 2;
    uint64_t farther = count.known + count.known / 2;
    return count.has_missed || farther >= count.most ? half : farther;
}

static void note_guess(struct count *count, uint64_t guess, bool has_property)
{
    count->known = has_property ? guess + 1 : count->known;
    count->most = has_property ? count->most : guess;
    count->has_missed |= !has_property;
}

static bool is_before_range(const struct over_column *column, uint64_t time_us, uint64_t now_us)
{
    return now_us - time_us > (uint64_t)column->range_us;
}

/* Returns the first slot whose row lies within the range. Each slot begins with its time. */
static uint64_t find_range(leat_context *ctx, const struct over_column *column, struct queue queue,
                           uint64_t now_us)
{
    struct count old = {.most = queue.end - queue.first};
    while (old.known < old.most) {
        uint64_t guess = next_guess(old);
        leat_bytes slot = leat_map_find(ctx, MAP, slot_name(ctx, column, queue.first + guess));
        note_guess(&old, guess, is_before_range(column, take_number(&slot), now_us));
    }
    return queue.first + old.known;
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

/* ---- count, sum, avg and stddev ---- */

struct sum {
    uint64_t count; /* NULLs do not count. */
    struct exact_sum number;
    leat_bytes squares; /* Only stddev has their sum. */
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

static void change_squares(leat_context *ctx, const struct over_column *column, struct sum *sum,
                           decimal number, bool adds)
{
    if (column->function == OVER_STDDEV) {
        struct total total = {.text = sum->squares};
        (void)deviation_change(&(struct call){ctx, NULL, &total}, deviation_square(ctx, number),
                               adds);
        sum->squares = total.text;
    }
}

/* Takes the row of a slot out of the sum. */
static leat_status subtract(leat_context *ctx, const struct over_column *column, struct sum *sum,
                            leat_bytes slot)
{
    const struct exact_sum gone = take_sum(&slot);
    sum->count--;
    change_squares(ctx, column, sum, gone.number, false);
    return exact_add(&column->numbers, ctx, &sum->number,
                     (struct exact_sum){-gone.number, -gone.rest});
}

/* `more` is one row. */
static leat_status add(leat_context *ctx, const struct over_column *column, struct sum *sum,
                       struct sum more)
{
    sum->count += more.count;
    change_squares(ctx, column, sum, more.number.number, true);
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
    if (sum.count < (column->function == OVER_STDDEV ? 2U : 1U)) {
        return null_json;
    }
    if (column->function == OVER_STDDEV) {
        static const struct function of_sample = {"stddev"};
        const struct call call = {
            ctx, &(struct column){.function = &of_sample, .numbers = column->numbers},
            &(struct total){sum.number.number, .count = sum.count, .text = sum.squares}};
        return (leat_bytes){text, (size_t)(deviation_write(&call, text) - text)};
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
        TRY(subtract(ctx, column, preceding, oldest));
    }
    if (current.count == 0) {
        leat_map_remove(ctx, MAP, name);
    } else {
        unsigned char slot[SUM_BYTES];
        leat_map_put(ctx, MAP, name, slot, put_sum(slot, current.number));
    }
    return LEAT_OK;
}

/* Takes the rows before the range out of the sum, and gives the current row a slot. */
static leat_status move_range(leat_context *ctx, const struct over_column *column, uint64_t time_us,
                              struct sum current, struct sum *preceding)
{
    const leat_bytes queue_name = name_of(ctx, column, UINT32_MAX - 1);
    struct queue queue = load_queue(ctx, queue_name);
    uint64_t first = find_range(ctx, column, queue, time_us);
    bool adds_anew = queue.end - first < first - queue.first; /* Fewer rows stay than leave. */
    if (adds_anew) {
        *preceding = (struct sum){0};
    }
    for (uint64_t i = adds_anew ? first : queue.first; i < (adds_anew ? queue.end : first); i++) {
        leat_bytes slot = leat_map_find(ctx, MAP, slot_name(ctx, column, i));
        (void)take_number(&slot);
        TRY(adds_anew ? add(ctx, column, preceding, (struct sum){1, take_sum(&slot)})
                      : subtract(ctx, column, preceding, slot));
    }
    queue.first = first;
    if (current.count > 0) {
        unsigned char slot[NUMBER_BYTES + SUM_BYTES];
        stored_put(slot, time_us, NUMBER_BYTES);
        leat_map_put(ctx, MAP, slot_name(ctx, column, queue.end++), slot,
                     NUMBER_BYTES + put_sum(slot + NUMBER_BYTES, current.number));
    }
    save_queue(ctx, column, queue_name, queue);
    return LEAT_OK;
}

static leat_status advance_sum(leat_context *ctx, struct over_column *column, struct over_row row,
                               leat_bytes *result)
{
    leat_bytes name = summary_name(ctx, column), stored = leat_map_find(ctx, MAP, name);
    struct sum current, preceding = {.count = take_number(&stored)};
    preceding.number = column->function == OVER_STDDEV ? (struct exact_sum){take_decimal(&stored)}
                                                       : take_sum(&stored);
    preceding.squares = stored;
    TRY(read_sum(ctx, column, row.value, &current));
    if (column->rows == OVER_BY_TIME) {
        TRY(move_range(ctx, column, row.number, current, &preceding));
    }
    struct sum frame = preceding;
    if (column->has_current) {
        TRY(add(ctx, column, &frame, current));
    }
    *result = write_sum(ctx, column, frame);
    if (column->rows == 0) {
        return LEAT_OK;
    }
    if (column->rows != OVER_UNBOUNDED && !column->is_range) {
        TRY(replace_oldest(ctx, column, row.number, current, &preceding));
    }
    TRY(add(ctx, column, &preceding, current));
    unsigned char summary[NUMBER_BYTES + SUM_BYTES];
    stored_put(summary, preceding.count, NUMBER_BYTES);
    stored =
        (leat_bytes){summary, NUMBER_BYTES + put_sum(summary + NUMBER_BYTES, preceding.number)};
    stored = preceding.squares.size > 0 ? joined_bytes(ctx, stored, preceding.squares) : stored;
    leat_map_put(ctx, MAP, name, stored.data, stored.size);
    return LEAT_OK;
}

/* ---- min and max ---- */

static bool is_number(leat_bytes json)
{
    return first_byte(json) == '-' || (first_byte(json) >= '0' && first_byte(json) <= '9');
}

/* Returns whether `value` is at least as good as `other`. Only the state of an older release has
   texts among numbers, and there they never win. */
static bool beats(leat_context *ctx, struct over_column *column, leat_bytes value, leat_bytes other)
{
    if (is_number(value) != is_number(other)) {
        return is_number(value);
    }
    int order = leat_bytes_compare(sorted_order(ctx, &column->times, value),
                                   sorted_order(ctx, &column->times, other));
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

static void add_candidate(leat_context *ctx, struct over_column *column, struct queue *candidates,
                          struct over_row row)
{
    struct count beaten = {.most = candidates->end - candidates->first};
    while (beaten.known < beaten.most) {
        uint64_t guess = next_guess(beaten);
        const struct over_row other = read_candidate(ctx, column, candidates->end - 1 - guess);
        note_guess(&beaten, guess, beats(ctx, column, row.value, other.value));
    }
    candidates->end -= beaten.known;
    for (uint64_t i = 0; column->rows != OVER_BY_TIME && i < beaten.known; i++) {
        leat_map_remove(ctx, MAP, slot_name(ctx, column, candidates->end + i));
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

static leat_status check_scalar(leat_context *ctx, const struct over_column *column,
                                leat_bytes value)
{
    if (first_byte(value) == '{' || first_byte(value) == '[') {
        return leat_fail(
            ctx, LEAT_ERR_RECORD, "%s: the argument is %s; %s needs a number, a time or a text",
            leat_is_view(ctx) ? leat_spell(ctx, column->argument, "").text : column->label,
            leat_utf8_excerpt(value.data, value.size).text, column->numbers.function);
    }
    return LEAT_OK;
}

/* Fails a value that cannot be compared with `other`, which is in a frame with it. */
static leat_status check_mix(leat_context *ctx, const struct over_column *column, leat_bytes value,
                             leat_bytes other)
{
    if (is_null(value) || is_null(other) || is_number(value) == is_number(other)) {
        return LEAT_OK;
    }
    const leat_bytes text = is_number(value) ? other : value;
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "%.100s: %s has both numbers and the value %s in a frame; write "
                     "TRY_CAST(%.100s AS DOUBLE) to leave the texts out, or cast it to TEXT to "
                     "compare all as texts. Both need a reset",
                     leat_is_view(ctx) ? leat_spell(ctx, column->argument, "").text : column->label,
                     column->numbers.function, leat_utf8_excerpt(text.data, text.size).text,
                     leat_spell(ctx, column->argument, "").text);
}

static leat_status advance_extreme(leat_context *ctx, struct over_column *column,
                                   struct over_row row, leat_bytes *result)
{
    TRY(check_scalar(ctx, column, row.value));
    const leat_bytes name = summary_name(ctx, column);
    struct queue candidates = load_queue(ctx, name); /* The oldest is the best. */
    if (column->rows == OVER_BY_TIME) {
        candidates.first = find_range(ctx, column, candidates, row.number);
    }
    struct over_row best = {.value = null_json};
    bool is_best_leaving = false;
    if (candidates.end > candidates.first) {
        best = read_candidate(ctx, column, candidates.first);
        is_best_leaving = !column->is_range && column->rows > 0 &&
                          row.number - best.number >= (uint64_t)column->rows;
    }
    leat_bytes neighbour = best.value;
    if (is_best_leaving) {
        leat_map_remove(ctx, MAP, slot_name(ctx, column, candidates.first++));
    }
    if (is_best_leaving && !column->has_current) { /* The row meets only those that stay. */
        neighbour = candidates.end > candidates.first
                        ? read_candidate(ctx, column, candidates.first).value
                        : null_json;
    }
    TRY(check_mix(ctx, column, row.value, neighbour));
    TRY(time_order_check(&column->times, ctx, row.value));
    bool wins = column->has_current && !is_null(row.value) &&
                (is_null(best.value) || beats(ctx, column, row.value, best.value));
    *result = wins ? row.value : best.value;
    if (column->rows == 0) {
        return LEAT_OK;
    }
    if (!is_null(row.value)) {
        add_candidate(ctx, column, &candidates, row);
    }
    save_queue(ctx, column, name, candidates);
    return LEAT_OK;
}

leat_status frames_check(leat_context *ctx, struct over_column *column, leat_bytes value)
{
    if (column->function == OVER_LAG) {
        return LEAT_OK;
    }
    return column->function == OVER_MIN || column->function == OVER_MAX
               ? check_scalar(ctx, column, value)
               : read_sum(ctx, column, value, &(struct sum){0});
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
