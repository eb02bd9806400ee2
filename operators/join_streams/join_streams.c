/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join_streams: joins the records of two streams that have one key and lie near each other in time.
 * See README.md.
 *
 * Invariants
 *  - A record is held from its arrival to its deadline, and joined with what is held then.
 *  - A record that may be reported is a *single*: an entry of the store, with a timer of its own.
 *  - The others lie in blocks (blocks.h). If those refuse one, it is a single that shares a timer
 *    with its key's slice of time. Both kinds stay in the store longer than they are held.
 *  - Partners are joined by time, and then by arrival. Among the records of one key and time, those
 *    in blocks came before the singles.
 *  - A record with many partners is joined in *steps*, between which it is suspended
 *    (record/extensions/continuations.h). The node gets no other record or timer meanwhile.
 *  - A record is stored under its key and the tag of its subkey (subkeys.h). All tags of a side
 *    have one layout, unless its store has the entry `conversion_key`. If a tag may have another
 *    layout than today's, the next record is suspended until the side has been *converted*.
 *  - A record is reported without a partner only when it leaves, so never before or beside a match.
 */
#include "base/joined.h"
#include "base/key_times.h"
#include "base/try.h"
#include "blocks.h"
#include "record/bytes.h"
#include "record/extensions/continuations.h"
#include "record/extensions/notes.h"
#include "record/extensions/parts.h"
#include "record/extensions/record_limits.h"
#include "record/extensions/split.h"
#include "record/extensions/store_format.h"
#include "record/extensions/timer_roles.h"
#include "record/extensions/wording.h"
#include "record/extensions/write_buffer.h"
#include "sql_base/expressions.h"
#include "subkeys.h"

#include <stdlib.h>
#include <string.h>

enum { OUT, LATE, LATE_LEFT, LATE_RIGHT };

/* A timer's key is the input and the place of a record. With SLICE_FLAG added to the input, the
 * place is the key, any tag, the start of a slice and its length. With BLOCK_FLAG it is the number
 * of a block, and with UNPACK_FLAG there is none. */
enum { SLICE_FLAG = 2, BLOCK_FLAG = 4, UNPACK_FLAG = 6, REMOVALS_PER_TIMER = 1000 };
enum { SLICES_PER_WAIT = 8, SLICE_LEAST_MS = 1000, SLICE_LIMIT_MS = 8000 };

enum { PAIR_OVERHEAD = 128 }; /* A pair counts for so many bytes more than its records have. */

/* Neither an escaped key nor the key of a block begins like this. */
static const leat_bytes conversion_key = {"\0\3", 2};

struct side {
    leat_store *held;
    int64_t first, last; /* A partner's time, less that of a record of this side, lies between. */
    int64_t ahead;       /* A record waits so long, besides the grace. It is never negative. */
    struct subkeys subkeys;
    bool reported;    /* also without a partner */
    bool has_singles; /* False saves the search for them. */
    struct blocks blocks;
    struct key_times *times; /* Those of its records. It is NULL with a stated `grace`. */
};

struct join_streams {
    struct side sides[2]; /* by input */
    int64_t grace;
    int64_t opened_at; /* the stream time in init, or 0 */
    struct matching matching;
    struct expressions *on; /* It is NULL without that parameter. */
    bool on_bounds_only;
    bool is_converted; /* The stores are known to have only tags of today's layouts. */
    const struct leat_continuations *continuations;
    const struct leat_record_limits *limits;
    size_t step_size;     /* A step ends when its pairs have this size. */
    int64_t subkey_steps; /* Patterns have taken so many in this step of a conversion. */
};

static void declare_ports(const struct join_streams *join, leat_context *ctx)
{
    int64_t delay = 0;
    for (uint32_t input = 0; input < 2; input++) {
        const struct side *side = &join->sides[input];
        leat_declare_input(ctx, input, 0, join->grace);
        if (side->reported && side->ahead + join->grace > delay) {
            delay = side->ahead + join->grace;
        }
    }
    for (uint32_t output = OUT; output <= LATE_RIGHT; output++) {
        leat_declare_output(ctx, output, LEAT_PORT_KEEPS_KEY, output == OUT ? delay : 0);
    }
}

/* A side has both after `type` has changed. */
static bool is_reported_with_blocks(const struct side *side)
{
    return side->reported && index_count(&side->blocks.index) > 0;
}

/* The timer is due at once and before all others, and its time says when `type` has changed. */
static leat_status set_unpack_timer(leat_context *ctx, uint32_t input, int64_t changed_at)
{
    unsigned char head = (unsigned char)(UNPACK_FLAG + input);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, changed_at, (leat_bytes){&head, 1});
}

/* Init cannot set timers, so each other callback begins with this. */
static inline leat_status begin_unpacking(const struct join_streams *join, leat_context *ctx)
{
    leat_status status = LEAT_OK;
    for (uint32_t input = 0; input < 2 && status == LEAT_OK; input++) {
        if (is_reported_with_blocks(&join->sides[input])) {
            status = set_unpack_timer(ctx, input, join->opened_at);
        }
    }
    return status;
}

static void streams_settle(void *self, bool succeeded)
{
    struct join_streams *join = self;
    for (uint32_t input = 0; input < 2; input++) {
        if (blocks_have_changed(&join->sides[input].blocks)) {
            blocks_settle(&join->sides[input].blocks, succeeded);
        }
    }
}

static void streams_mark(void *self, void *mark)
{
    const struct join_streams *join = self;
    struct blocks_mark *marks = mark;
    marks[JOINED_LEFT] = blocks_mark(&join->sides[JOINED_LEFT].blocks);
    marks[JOINED_RIGHT] = blocks_mark(&join->sides[JOINED_RIGHT].blocks);
}

static bool streams_rewind(void *self, const void *mark)
{
    struct join_streams *join = self;
    const struct blocks_mark *marks = mark;
    return blocks_rewind(&join->sides[JOINED_LEFT].blocks, marks[JOINED_LEFT]) &&
           blocks_rewind(&join->sides[JOINED_RIGHT].blocks, marks[JOINED_RIGHT]);
}

static leat_status streams_flush(void *self, leat_context *ctx)
{
    struct join_streams *join = self;
    TRY(begin_unpacking(join, ctx));
    TRY(blocks_flush(&join->sides[JOINED_LEFT].blocks, ctx));
    return blocks_flush(&join->sides[JOINED_RIGHT].blocks, ctx);
}

static void streams_close(void *self)
{
    struct join_streams *join = self;
    for (uint32_t input = 0; input < 2; input++) {
        blocks_free(&join->sides[input].blocks);
        subkeys_close(&join->sides[input].subkeys);
        free(join->sides[input].times);
    }
    expressions_free(join->on);
    free(join);
}

static leat_status open_times(struct join_streams *join, leat_context *ctx)
{
    for (uint32_t input = 0; input < 2; input++) {
        join->sides[input].times = key_times_create(leat_stream_time(ctx));
        if (join->sides[input].times == NULL) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
        }
    }
    return LEAT_OK;
}

static leat_status look_for_singles(struct side *side, leat_context *ctx)
{
    leat_bytes key;
    leat_status status = blocks_find_other_key(&side->blocks, ctx, &key);
    side->has_singles = status != LEAT_NOT_FOUND;
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status open_side(struct join_streams *join, leat_context *ctx,
                             const struct leat_write_buffers *buffers, uint32_t input)
{
    static const struct leat_write_buffer buffer = {streams_settle, streams_flush,
                                                    2 * sizeof(struct blocks_mark), streams_mark,
                                                    streams_rewind};
    struct side *side = &join->sides[input];
    TRY(leat_store_open(ctx, input == JOINED_LEFT ? "left" : "right", &side->held));
    TRY(subkeys_open(&side->subkeys, ctx, input == JOINED_LEFT ? "left_subkey" : "right_subkey"));
    TRY(blocks_load(&side->blocks, ctx,
                    (struct blocks_options){.store = side->held,
                                            .indexed = buffers->indexed(ctx),
                                            .wait = side->ahead + join->grace + 1,
                                            .width = side->last - side->first + 1,
                                            .timer_head = (unsigned char)(BLOCK_FLAG + input)}));
    if (!side->reported || is_reported_with_blocks(side)) {
        buffers->declare(ctx, &buffer);
    }
    return look_for_singles(side, ctx);
}

static void declare_time(leat_context *ctx, bool inner, int64_t reach)
{
    leat_declare_time(ctx, inner ? LEAT_TIME_EXPIRES : LEAT_TIME_RELEASES, 0);
    leat_declare_timer_roles(ctx,
                             (struct leat_timer_roles){.may_lag = inner,
                                                       .first_late_output = LATE,
                                                       .has_grace = true,
                                                       .grace_ms = joined_duration(ctx, "grace"),
                                                       .reach_ms = reach});
}

/* ---- More partitions ---- */

static leat_status find_timer_key(leat_context *ctx, leat_stored *stored)
{
    const unsigned char *head = stored->key.data;
    if (stored->key.size == 0 || *head >= BLOCK_FLAG) {
        return LEAT_NOT_FOUND;
    }
    stored->input = *head % SLICE_FLAG;
    return stored_find_escaped_key(ctx, stored, stored_after(stored->key, 1));
}

static leat_status streams_find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    const struct join_streams *join = self;
    if (stored->timer != NULL) {
        return find_timer_key(ctx, stored);
    }
    if (stored_is_in(stored, SPLIT_SUSPENDED)) {
        return LEAT_OK;
    }
    stored->input = stored_is_in(stored, "left") ? JOINED_LEFT : JOINED_RIGHT;
    if (leat_bytes_equal(stored->key, conversion_key)) {
        return LEAT_NOT_FOUND;
    }
    if (!blocks_is_block(stored->key)) {
        return stored_find_escaped_key(ctx, stored, stored->key);
    }
    if (join->sides[stored->input].reported) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "`type` has changed, and records of the former type still wait; import "
                         "with the former type, and change it afterwards");
    }
    TRY(blocks_mark_copies(ctx, stored->value));
    return LEAT_NOT_FOUND;
}

/* ---- Opening ---- */

static leat_resume streams_resume;

/* A join in SQL without a bound gets an interval of a hundred years. */
static void warn_if_endless(leat_context *ctx, int64_t before_ms, int64_t after_ms)
{
    const int64_t century_ms = INT64_C(36525) * 86400000;
    if (before_ms >= century_ms || after_ms >= century_ms) {
        leat_warn_once(ctx, "endless",
                       "the join keeps every record, so its state grows without end; bound the "
                       "times on both sides, as in b.t BETWEEN a.t AND a.t + INTERVAL '1' DAY");
    }
}

static leat_status open_condition(struct join_streams *join, leat_context *ctx)
{
    const struct expression on = {"on", leat_param_string(ctx, "on"), EXPRESSION_TRUTH,
                                  .of_results = true, .reads_output = true};
    join->on_bounds_only = leat_param_bool(ctx, "on_bounds_only");
    if (on.text[0] == 0 && join->on_bounds_only) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "`on_bounds_only` has no effect without `on`; remove it");
    }
    return on.text[0] == 0 ? LEAT_OK : expressions_compile(ctx, &on, 1, &join->on);
}

static leat_status set_sides(struct join_streams *join, leat_context *ctx, const char *type,
                             int64_t before, int64_t after)
{
    int64_t gap = joined_duration(ctx, "gap");
    int64_t first = before > 0 ? -before : gap, last = after > 0 ? after : -gap;
    if (gap > 0 && ((before > 0) == (after > 0) || first > last)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "`gap` is the least distance of two partners, on one side; give either "
                         "`before` or `after`, and make it at least as long as `gap`");
    }
    if ((leat_param_string(ctx, "left_subkey")[0] == 0) !=
        (leat_param_string(ctx, "right_subkey")[0] == 0)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "`left_subkey` is compared with `right_subkey`; give both or neither");
    }
    join->sides[JOINED_LEFT] = (struct side){
        .first = first, .last = last, .ahead = after, .reported = strcmp(type, "inner") != 0};
    join->sides[JOINED_RIGHT] = (struct side){
        .first = -last, .last = -first, .ahead = before, .reported = strcmp(type, "outer") == 0};
    declare_ports(join, ctx);
    return LEAT_OK;
}

static leat_status streams_init(leat_context *ctx, void **self)
{
    joined_declare_fields(ctx);
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE);
    leat_declare_older_formats(ctx);
    const char *type = leat_param_string(ctx, "type");
    int64_t before = joined_duration(ctx, "before"), after = joined_duration(ctx, "after");
    declare_time(ctx, strcmp(type, "inner") == 0, before > after ? before : after);
    if (!leat_param_given(ctx, "before") && !leat_param_given(ctx, "after")) {
        leat_demand(
            ctx,
            leat_words_either(
                ctx,
                "the join needs \"before\" or \"after\", which say how much earlier or later than "
                "the left record the right one may be; write \"after\": \"1h\" in \"params\", for "
                "example, or \"after\": \"0ms\" to pair only records of the same millisecond",
                "the join needs params.before or params.after, which say how much earlier or later "
                "than the left record the right one may be; write params.after = '1h', for "
                "example, or '0ms' to pair only records of the same millisecond"));
    }
    warn_if_endless(ctx, before, after);
    const struct leat_write_buffers *buffers = leat_extension(ctx, LEAT_WRITE_BUFFER);
    const struct leat_continuations *continuations = leat_extension(ctx, LEAT_CONTINUATIONS);
    const struct leat_record_limits *limits = leat_extension(ctx, LEAT_RECORD_LIMITS);
    if (buffers == NULL || continuations == NULL || limits == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "this join_streams needs the Leat that it came with");
    }
    struct join_streams *join = calloc(1, sizeof *join);
    if (join == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    join->continuations = continuations;
    join->limits = limits;
    join->step_size = continuations->declare(ctx, streams_resume);
    join->grace = joined_duration(ctx, "grace");
    join->opened_at = leat_stream_time(ctx) < 0 ? 0 : leat_stream_time(ctx);
    leat_declare_keys(ctx, 0);
    leat_declare_split(ctx, streams_find_key);
    leat_declare_state(ctx, 1, NULL, 0); /* It stores records as they came. */
    leat_status status = set_sides(join, ctx, type, before, after);
    for (uint32_t input = 0; input < 2 && status == LEAT_OK; input++) {
        status = open_side(join, ctx, buffers, input);
    }
    if (status == LEAT_OK && leat_late_records_fail(ctx)) {
        status = open_times(join, ctx);
    }
    if (status == LEAT_OK) {
        status = open_condition(join, ctx);
    }
    if (status != LEAT_OK) {
        streams_close(join);
        return status;
    }
    *self = join;
    return LEAT_OK;
}

/* ---- Holding ---- */

/* Timers fire ahead of the record that makes them due, which may still be a partner: hence + 1. */
static int64_t deadline(const struct join_streams *join, uint32_t input, int64_t time)
{
    return time + join->sides[input].ahead + join->grace + 1;
}

/* Stores a held record, and whether it has had a partner. */
static leat_status hold(leat_context *ctx, leat_store *store, leat_bytes place, bool joined,
                        leat_bytes stored)
{
    unsigned char flag = joined;
    return leat_put(store, place, joined_bytes(ctx, (leat_bytes){&flag, 1}, stored));
}

/* Begins the place of a single with K, any tag and T, and leaves room for N. */
static struct stored_key begin_place(leat_context *ctx, leat_bytes key, uint64_t tag, int64_t time)
{
    struct stored_key place =
        stored_key_begin(ctx, key, SUBKEYS_TAG_SIZE + sizeof time + sizeof(uint32_t));
    if (tag != 0) {
        stored_put(place.data + place.size, tag, SUBKEYS_TAG_SIZE);
        place.size += SUBKEYS_TAG_SIZE;
    }
    stored_key_add_time(&place, time);
    return place;
}

/* Reads what begin_place has written into `item`, and moves on. Returns false if it is not that. */
static bool take_place(leat_context *ctx, leat_bytes *place, struct block_item *item)
{
    if (!stored_key_take(ctx, place, &item->key)) {
        return false;
    }
    item->tag = subkeys_take_tag(place);
    return stored_take_time(place, &item->time);
}

static leat_status record_of(leat_context *ctx, const struct block_item *item, leat_record *record)
{
    *record = (leat_record){.key = item->key, .timestamp_ms = item->time};
    return stored_record_take(ctx, item->stored, record)
               ? LEAT_OK
               : leat_fail(
                     ctx, LEAT_ERR_FATAL,
                     "a store holds what is not a record; was it written by another operator?");
}

/* Reads a single from its entry. */
static leat_status take_held(leat_context *ctx, leat_bytes place, leat_bytes value,
                             struct block_item *item, leat_record *record)
{
    *item = (struct block_item){0};
    if (take_place(ctx, &place, item) && value.size > 0) {
        item->joined = *(const unsigned char *)value.data != 0;
        item->stored = stored_after(value, 1);
    }
    return record_of(ctx, item, record);
}

/* Sets the timer of the record's slice, at the deadline of the last record that it may get. */
static leat_status set_slice_timer(const struct join_streams *join, leat_context *ctx,
                                   uint32_t input, const struct block_item *item, int64_t length)
{
    unsigned char head = (unsigned char)(SLICE_FLAG + input);
    int64_t start = item->time - item->time % length;
    struct stored_key slice = begin_place(ctx, item->key, item->tag, start);
    stored_key_add_number(&slice, (uint32_t)length);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, deadline(join, input, start + length - 1),
                          joined_bytes(ctx, (leat_bytes){&head, 1}, stored_key_bytes(&slice)));
}

/* LEAT_NOT_FOUND if no single has the item's key, tag and time. `place` is that of the first. */
static leat_status find_first(leat_context *ctx, leat_store *held, const struct block_item *item,
                              struct stored_key *place)
{
    leat_bytes taken;
    *place = begin_place(ctx, item->key, item->tag, item->time);
    stored_key_add_number(place, 0);
    return leat_get(held, stored_key_bytes(place), &taken);
}

/* Most records are the only one of their key and time. A get finds that out faster than a scan, and
 * prepares the put. */
static leat_status find_place(leat_context *ctx, leat_store *held, const struct block_item *item,
                              struct stored_key *place)
{
    leat_status status = find_first(ctx, held, item, place);
    if (status == LEAT_OK) {
        uint32_t number = 0;
        place->size -= sizeof number;
        status = joined_free_number(held, stored_key_bytes(place), &number);
        stored_key_add_number(place, number);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status hold_single(struct join_streams *join, leat_context *ctx, uint32_t input,
                               const struct block_item *item)
{
    struct side *side = &join->sides[input];
    side->has_singles = true;
    struct stored_key place;
    TRY(item->tag == 0 ? LEAT_OK : leat_raise_format(ctx, side->held, FORMAT_WITH_TAGS));
    TRY(find_place(ctx, side->held, item, &place));
    TRY(hold(ctx, side->held, stored_key_bytes(&place), item->joined, item->stored));
    int64_t slice = side->reported ? 0 : (side->ahead + join->grace) / SLICES_PER_WAIT;
    if (slice >= SLICE_LEAST_MS) {
        return set_slice_timer(join, ctx, input, item,
                               slice < SLICE_LIMIT_MS ? slice : SLICE_LIMIT_MS);
    }
    unsigned char head = (unsigned char)input;
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, deadline(join, input, item->time),
                          joined_bytes(ctx, (leat_bytes){&head, 1}, stored_key_bytes(&place)));
}

/* Holds a record until its deadline, for partners that come later. */
static inline leat_status wait_for_partners(struct join_streams *join, leat_context *ctx,
                                            uint32_t input, const struct block_item *item)
{
    struct side *side = &join->sides[input];
    if (!side->reported && blocks_accept(&side->blocks, item)) {
        struct stored_key place;
        leat_status status =
            side->has_singles ? find_first(ctx, side->held, item, &place) : LEAT_NOT_FOUND;
        if (status != LEAT_OK) {
            return status == LEAT_NOT_FOUND ? blocks_add(&side->blocks, ctx, item) : status;
        }
    }
    return hold_single(join, ctx, input, item);
}

/* ---- After a change of `type`: the blocks of a side that is now reported become singles ---- */

typedef leat_status hold_item(struct join_streams *, leat_context *, uint32_t input,
                              const struct block_item *);

/* Removes a block, and passes its records to `hold_again`. Those whose wait had ended by
 * `changed_at` were only kept for the sake of their block. */
static leat_status unpack_block(struct join_streams *join, leat_context *ctx, uint32_t input,
                                uint64_t number, int64_t changed_at, hold_item *hold_again)
{
    struct blocks *blocks = &join->sides[input].blocks;
    leat_bytes rest;
    leat_status status = blocks_get(blocks, ctx, number, &rest);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    rest = joined_bytes(ctx, rest, (leat_bytes){"", 0}); /* The first write ends the view. */
    while (rest.size > 0) {
        struct block_item item;
        TRY(blocks_take_item(ctx, &rest, &item));
        if (!item.elsewhere && deadline(join, input, item.time) > changed_at) {
            TRY(hold_again(join, ctx, input, &item));
        }
    }
    return blocks_remove(blocks, number);
}

static leat_status unpack_next(struct join_streams *join, leat_context *ctx, uint32_t input,
                               int64_t changed_at)
{
    const struct side *side = &join->sides[input];
    uint64_t number = 0;
    leat_status status =
        side->reported ? blocks_first(&side->blocks, ctx, &number) : LEAT_NOT_FOUND;
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    TRY(unpack_block(join, ctx, input, number, changed_at, hold_single));
    return set_unpack_timer(ctx, input, changed_at);
}

/* ---- After a change of the subkeys: each record is stored again, under its new tag ---- */

/* The position of a record that waits for the conversion. No position in a join begins like it. */
static const leat_bytes awaits_conversion = {"c", 1};

/* The value of `conversion_key`. Blocks are converted first, and then singles. */
struct conversion {
    uint32_t layout;
    uint64_t block_end; /* The blocks from this number on are converted. */
    leat_bytes next;    /* So are the singles before this place. */
};

/* Gives the tag of any record of the side, or LEAT_NOT_FOUND. */
static leat_status find_any_tag(struct side *side, leat_context *ctx, uint64_t *tag)
{
    struct block_item item = {0};
    uint64_t number = 0;
    leat_bytes bytes;
    leat_status status = blocks_first(&side->blocks, ctx, &number);
    if (status == LEAT_NOT_FOUND) {
        TRY(blocks_find_other_key(&side->blocks, ctx, &bytes));
        (void)take_place(ctx, &bytes, &item);
    } else {
        TRY(status);
        TRY(blocks_get(&side->blocks, ctx, number, &bytes));
        TRY(blocks_take_item(ctx, &bytes, &item));
    }
    *tag = item.tag;
    return LEAT_OK;
}

/* Gives the conversion to begin or to go on with, or LEAT_NOT_FOUND if the side needs none. */
static leat_status find_conversion(struct side *side, leat_context *ctx,
                                   struct conversion *conversion)
{
    leat_bytes stored;
    uint64_t tag = 0;
    leat_status status = leat_get(side->held, conversion_key, &stored);
    if (status == LEAT_NOT_FOUND) {
        TRY(find_any_tag(side, ctx, &tag));
        status = subkeys_have_layout(&side->subkeys, tag) ? LEAT_NOT_FOUND : LEAT_OK;
    } else if (status == LEAT_OK && stored_take_number(&stored, &conversion->layout) &&
               conversion->layout == side->subkeys.layout &&
               stored_take(&stored, &conversion->block_end, sizeof conversion->block_end)) {
        conversion->next = joined_bytes(ctx, stored, (leat_bytes){"", 0});
        return LEAT_OK;
    }
    *conversion =
        (struct conversion){side->subkeys.layout, index_next_block(&side->blocks.index), {"", 0}};
    return status;
}

static leat_status save_conversion(const struct side *side, leat_context *ctx,
                                   const struct conversion *conversion)
{
    unsigned char head[sizeof conversion->layout + sizeof conversion->block_end];
    stored_put(head, conversion->layout, sizeof conversion->layout);
    stored_put(head + sizeof conversion->layout, conversion->block_end,
               sizeof conversion->block_end);
    TRY(leat_raise_format(ctx, side->held, FORMAT_WITH_TAGS));
    return leat_put(side->held, conversion_key,
                    joined_bytes(ctx, (leat_bytes){head, sizeof head}, conversion->next));
}

/* A record whose subkey fails can be in no pair, and is no longer in a topic from which it could
 * become a dead letter. If the node skips it, it stays, and a later expression may match it. */
static leat_status report_failed_subkey(leat_context *ctx, uint32_t input,
                                        const leat_record *record)
{
    if (leat_skips_failures(ctx)) {
        leat_warn_once(ctx, "subkey",
                       "the subkey cannot be computed for a record that was already waiting, so "
                       "that record finds no further partner");
        return LEAT_OK;
    }
    return leat_fail(
        ctx, LEAT_ERR_FATAL,
        "%s cannot be computed for the %s record of time %lld, which was already "
        "waiting; nothing is lost, so take the change back, or let the expression give "
        "NULL for such a record, as TRY_CAST does. The cause: %s",
        leat_words_either(ctx, "the new subkey", "an equality of WHERE"),
        input == 0 ? "left" : "right", (long long)record->timestamp_ms, leat_failure_text(ctx));
}

/* Each record has the whole limit of pattern steps, as it would on arrival. */
static leat_status convert_item(struct join_streams *join, leat_context *ctx, uint32_t input,
                                const struct block_item *item)
{
    const struct subkeys *subkeys = &join->sides[input].subkeys;
    struct subkey subkey = {0};
    leat_record record;
    TRY(record_of(ctx, item, &record));
    struct pattern_steps *steps = join->limits->pattern_steps(ctx);
    int64_t used = steps->used;
    steps->used = 0;
    leat_status status =
        subkeys->expression == NULL ? LEAT_OK : subkeys_compute(subkeys, ctx, &record, &subkey);
    join->subkey_steps += steps->used;
    steps->used = used;
    if (status == LEAT_ERR_RECORD) {
        status = report_failed_subkey(ctx, input, &record);
    }
    struct block_item converted = *item;
    converted.tag = subkey.tag;
    return status == LEAT_OK ? wait_for_partners(join, ctx, input, &converted) : status;
}

/* The timer of the old place finds nothing when it fires. */
static leat_status convert_single(struct join_streams *join, leat_context *ctx, uint32_t input,
                                  leat_bytes place, leat_bytes value)
{
    struct side *side = &join->sides[input];
    struct block_item item;
    leat_record record;
    if (blocks_is_block(place) || leat_bytes_equal(place, conversion_key)) {
        return LEAT_OK;
    }
    TRY(take_held(ctx, place, joined_bytes(ctx, value, (leat_bytes){"", 0}), &item, &record));
    if (subkeys_have_layout(&side->subkeys, item.tag)) {
        return LEAT_OK;
    }
    TRY(leat_remove(side->held, place));
    bool only_awaits_slice = !side->reported && deadline(join, input, item.time) <= join->opened_at;
    return only_awaits_slice ? LEAT_OK : convert_item(join, ctx, input, &item);
}

/* Returns whether a step that has converted `size` bytes must end. */
static bool ends_conversion_step(const struct join_streams *join, leat_context *ctx, size_t size)
{
    return size >= join->step_size || join->subkey_steps > join->limits->pattern_steps(ctx)->limit;
}

/* If the step ends within a block, its other records become singles, which are converted later. */
static leat_status convert_in_block(struct join_streams *join, leat_context *ctx, uint32_t input,
                                    const struct block_item *item)
{
    return ends_conversion_step(join, ctx, 0) ? hold_single(join, ctx, input, item)
                                              : convert_item(join, ctx, input, item);
}

/* LEAT_NOT_FOUND: all singles are converted. */
static leat_status convert_singles(struct join_streams *join, leat_context *ctx, uint32_t input,
                                   struct conversion *conversion)
{
    leat_cursor *cursor = NULL;
    leat_bytes place, value;
    leat_status status =
        leat_scan(join->sides[input].held, conversion->next, (leat_bytes){0}, 0, &cursor);
    for (size_t size = 0; status == LEAT_OK;) {
        status = leat_next(cursor, &place, &value);
        if (status == LEAT_OK) {
            conversion->next = joined_bytes(ctx, place, (leat_bytes){"", 0});
            if (ends_conversion_step(join, ctx, size)) {
                break;
            }
            size += PAIR_OVERHEAD + place.size + value.size;
            status = convert_single(join, ctx, input, conversion->next, value);
        }
    }
    leat_cursor_close(cursor);
    return status;
}

/* Converts about as many bytes as a step of a join forwards. LEAT_NOT_FOUND: none needs that. */
static leat_status convert_step(struct join_streams *join, leat_context *ctx, uint32_t input)
{
    struct side *side = &join->sides[input];
    struct conversion conversion;
    TRY(find_conversion(side, ctx, &conversion));
    join->subkey_steps = 0;
    for (size_t size = 0; !ends_conversion_step(join, ctx, size); size += BLOCK_SIZE) {
        uint64_t number = conversion.block_end;
        leat_status status = blocks_first(&side->blocks, ctx, &number);
        TRY(status == LEAT_NOT_FOUND ? LEAT_OK : status);
        if (number >= conversion.block_end) {
            conversion.block_end = 0; /* The numbers of the old blocks may be used again. */
            status = convert_singles(join, ctx, input, &conversion);
            if (status != LEAT_OK) {
                return status == LEAT_NOT_FOUND ? leat_remove(side->held, conversion_key) : status;
            }
            break;
        }
        TRY(unpack_block(join, ctx, input, number, join->opened_at, convert_in_block));
    }
    return save_conversion(side, ctx, &conversion);
}

/* Suspends the record after each step of a conversion, so `is_converted` is set only when the last
 * step can no longer be undone. */
static leat_status convert(struct join_streams *join, leat_context *ctx, const leat_record *record)
{
    for (uint32_t input = 0; input < 2; input++) {
        leat_status status = convert_step(join, ctx, input);
        if (status != LEAT_NOT_FOUND) {
            return status == LEAT_OK ? join->continuations->suspend(ctx, record, awaits_conversion)
                                     : status;
        }
    }
    join->is_converted = true;
    return LEAT_OK;
}

/* ---- Joining ---- */

/* In `from.block`: the records of that time in blocks are done, and `from.offset` is the serial of
   the next single. */
#define PARTNERS_AT_SINGLES UINT64_MAX

/* The partners that a record has yet to be joined with. */
struct partner_range {
    int64_t earliest, latest;
    struct index_place from; /* Those of the time `earliest` begin here. */
    uint64_t tag;
};

/* One step of the search for the partners of a record. */
struct partners {
    const leat_record *record;
    struct subkey subkey;
    struct partner_range range; /* It begins after the last partner that was joined. */
    struct block_item *items;   /* those in blocks that are not joined yet */
    size_t count;
    size_t size, size_limit; /* of the pairs of this step */
    const struct join_streams *join;
    size_t item_limit; /* `items` had so many at most, */
    bool is_cut;       /* and has reached that limit. */
    bool has_more;     /* The step has left a partner to the next. */
};

/* Call it for the next partner. Returns whether this step still takes it. Small pairs may cost
   much in the nodes downstream, so the job's limits for one record also end a step. */
static bool takes_partner(leat_context *ctx, struct partners *partners)
{
    partners->has_more = partners->size >= partners->size_limit ||
                         (partners->size > 0 && partners->join->limits->are_near(ctx));
    return !partners->has_more;
}

/* LEAT_NOT_FOUND: the pair fails the parameter `on`. */
static leat_status test_pair(const struct join_streams *join, leat_context *ctx,
                             const leat_record *left, const leat_record *right)
{
    const struct side *side = &join->sides[JOINED_LEFT];
    int64_t distance_ms = right->timestamp_ms - left->timestamp_ms;
    if (join->on_bounds_only && distance_ms > side->first && distance_ms < side->last) {
        return LEAT_OK;
    }
    char *text =
        leat_scratch(ctx, sizeof "{\"left\":,\"right\":}" + left->value.size + right->value.size);
    char *end = mempcpy(stpcpy(text, "{\"left\":"), left->value.data, left->value.size);
    end = stpcpy(mempcpy(stpcpy(end, ",\"right\":"), right->value.data, right->value.size), "}");
    leat_record pair = *left;
    pair.value = (leat_bytes){text, (size_t)(end - text)};
    leat_bytes truth;
    expressions_bind(join->on, ctx, &pair);
    TRY(expressions_get(join->on, 0, &truth));
    return truth.data == NULL ? LEAT_NOT_FOUND : LEAT_OK;
}

/* LEAT_NOT_FOUND: the subkeys differ, although their tags are equal. */
static leat_status test_subkey(leat_context *ctx, const struct partners *partners,
                               const leat_record *partner)
{
    const struct subkeys *subkeys = &partners->join->sides[1 - partners->record->input].subkeys;
    struct subkey subkey;
    if (subkeys->expression == NULL) {
        return LEAT_OK;
    }
    TRY(subkeys_compute(subkeys, ctx, partner, &subkey));
    return subkey.value.data != NULL && leat_bytes_equal(subkey.value, partners->subkey.value)
               ? LEAT_OK
               : LEAT_NOT_FOUND;
}

/* `stored_size` is that of the partner, and `place` is where it lies. */
static leat_status forward_pair(leat_context *ctx, struct partners *partners,
                                const leat_record *partner, size_t stored_size,
                                struct index_place place)
{
    const leat_record *record = partners->record;
    bool is_left = record->input == JOINED_LEFT;
    const leat_record *left = is_left ? record : partner, *right = is_left ? partner : record;
    partners->range.earliest = partner->timestamp_ms;
    partners->range.from = (struct index_place){place.block, place.offset + 1};
    leat_status status = test_subkey(ctx, partners, partner);
    if (status == LEAT_OK && partners->join->on != NULL) {
        status = test_pair(partners->join, ctx, left, right);
    }
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    leat_record result = *left;
    if (result.timestamp_ms < right->timestamp_ms) {
        result.timestamp_ms = right->timestamp_ms;
    }
    partners->size += PAIR_OVERHEAD + record->key.size + record->value.size + stored_size;
    for (uint32_t i = 0; is_left && i < record->header_count; i++) {
        partners->size += record->headers[i].value.size;
    }
    return joined_forward(ctx, &result, joined_side(ctx, left), joined_side(ctx, right));
}

/* Finds at most `limit` of the next partners in blocks. */
static leat_status find_items(const struct side *other, leat_context *ctx,
                              struct partners *partners, size_t limit)
{
    const struct block_range range = {partners->record->key,
                                      partners->range.earliest,
                                      partners->range.latest,
                                      partners->range.from,
                                      limit,
                                      partners->range.tag};
    TRY(blocks_find(&other->blocks, ctx, &range, &partners->items, &partners->count));
    partners->item_limit = limit;
    partners->is_cut = partners->count == limit;
    return LEAT_OK;
}

/* Pairs that fail `on` do not fill the step, so its items may run out. */
static leat_status join_items_until(leat_context *ctx, struct partners *partners, int64_t time)
{
    while (partners->count > 0 && partners->items->time <= time && takes_partner(ctx, partners)) {
        const struct block_item *item = partners->items++;
        leat_record partner;
        TRY(record_of(ctx, item, &partner));
        TRY(forward_pair(ctx, partners, &partner, item->stored.size, item->place));
        if (--partners->count == 0 && partners->is_cut) {
            TRY(find_items(&partners->join->sides[1 - partners->record->input], ctx, partners,
                           partners->item_limit));
        }
    }
    return LEAT_OK;
}

/* Joins with a single of the other side, and notes that there. Earlier partners come first. */
static leat_status join_single(const struct side *other, leat_context *ctx,
                               struct partners *partners, leat_bytes place, leat_bytes value)
{
    leat_record partner;
    struct block_item item;
    TRY(take_held(ctx, place, value, &item, &partner));
    TRY(join_items_until(ctx, partners, partner.timestamp_ms));
    if (!takes_partner(ctx, partners)) {
        return LEAT_OK;
    }
    struct index_place at = {PARTNERS_AT_SINGLES, 0};
    leat_bytes serial = {(const char *)place.data + place.size - sizeof at.offset,
                         sizeof at.offset};
    (void)stored_take_number(&serial, &at.offset);
    size_t size = partners->size;
    TRY(forward_pair(ctx, partners, &partner, item.stored.size, at));
    return other->reported && !item.joined && partners->size > size
               ? hold(ctx, other->held, place, true, item.stored)
               : LEAT_OK;
}

static leat_status join_singles(const struct side *other, leat_context *ctx,
                                struct partners *partners)
{
    const struct partner_range *range = &partners->range;
    const leat_bytes key = partners->record->key;
    struct stored_key from = begin_place(ctx, key, range->tag, range->earliest);
    const struct stored_key to = begin_place(ctx, key, range->tag, range->latest + 1);
    if (range->from.block == PARTNERS_AT_SINGLES) {
        stored_key_add_number(&from, range->from.offset);
    }
    leat_cursor *cursor = NULL;
    leat_bytes place, stored;
    leat_status status =
        leat_scan(other->held, stored_key_bytes(&from), stored_key_bytes(&to), 0, &cursor);
    while (status == LEAT_OK && !partners->has_more &&
           (status = leat_next(cursor, &place, &stored)) == LEAT_OK) {
        status = join_single(other, ctx, partners, place, stored);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status suspend(const struct join_streams *join, leat_context *ctx,
                           const struct partners *partners)
{
    const struct partner_range *range = &partners->range;
    const uint64_t numbers[] = {(uint64_t)range->earliest, (uint64_t)range->latest,
                                range->from.block, range->from.offset, range->tag};
    unsigned char position[sizeof numbers];
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        stored_put(position + i * sizeof *numbers, numbers[i], sizeof *numbers);
    }
    size_t size = sizeof position - SUBKEYS_TAG_SIZE + subkeys_tag_size(range->tag);
    return join->continuations->suspend(ctx, partners->record, (leat_bytes){position, size});
}

/* Joins the next partners, and suspends the record if more are left. To know that, it looks for
   more of them than the step can take. */
static leat_status join_step(const struct join_streams *join, leat_context *ctx,
                             struct partners *partners)
{
    const struct side *other = &join->sides[1 - partners->record->input];
    size_t most = join->step_size / (PAIR_OVERHEAD + partners->record->value.size) + 1;
    partners->size_limit = join->step_size;
    partners->join = join;
    TRY(find_items(other, ctx, partners, most + 1));
    TRY(other->has_singles ? join_singles(other, ctx, partners) : LEAT_OK);
    TRY(join_items_until(ctx, partners, INT64_MAX));
    return partners->has_more ? suspend(join, ctx, partners) : LEAT_OK;
}

/* Sets the subkey of the record, and the tag that its partners have. */
static leat_status find_subkey(const struct join_streams *join, leat_context *ctx,
                               struct partners *partners)
{
    uint32_t input = partners->record->input;
    const struct subkeys *subkeys = &join->sides[input].subkeys;
    if (subkeys->expression == NULL) {
        return LEAT_OK;
    }
    TRY(subkeys_compute(subkeys, ctx, partners->record, &partners->subkey));
    partners->range.tag =
        subkeys_tag(&join->sides[1 - input].subkeys, (uint32_t)partners->subkey.tag);
    return LEAT_OK;
}

static bool matches_nothing(const struct partners *partners)
{
    return partners->subkey.tag != 0 && partners->subkey.value.data == NULL;
}

/* No conversion runs between the steps of a record. So its partners have the tag in its position,
 * even if the subkeys have changed since. */
static leat_status resume_join(const struct join_streams *join, leat_context *ctx,
                               const leat_record *record, leat_bytes position)
{
    struct partners partners = {.record = record};
    TRY(find_subkey(join, ctx, &partners));
    struct partner_range *range = &partners.range;
    uint64_t offset = 0;
    if (!stored_take_time(&position, &range->earliest) ||
        !stored_take_time(&position, &range->latest) ||
        !stored_take(&position, &range->from.block, sizeof range->from.block) ||
        !stored_take(&position, &offset, sizeof offset)) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "the position of a suspended record ends too early");
    }
    range->from.offset = (uint32_t)offset;
    range->tag = subkeys_take_tag(&position);
    return matches_nothing(&partners) ? LEAT_OK : join_step(join, ctx, &partners);
}

/* Makes singles of the partners in blocks, since only a single can note that it has had one. */
static leat_status unpack_partners(struct join_streams *join, leat_context *ctx,
                                   struct partners *partners)
{
    uint32_t input = 1 - partners->record->input;
    TRY(find_items(&join->sides[input], ctx, partners, SIZE_MAX));
    for (size_t i = 0; i < partners->count; i++) {
        TRY(unpack_block(join, ctx, input, partners->items[i].place.block, join->opened_at,
                         hold_single));
    }
    return LEAT_OK;
}

static leat_status join_all(struct join_streams *join, leat_context *ctx, struct partners *partners)
{
    const leat_record *record = partners->record;
    const struct side *side = &join->sides[record->input], *other = &join->sides[1 - record->input];
    struct partner_range *range = &partners->range;
    int64_t time = record->timestamp_ms, now = leat_stream_time(ctx);
    range->earliest = time + side->first > 0 ? time + side->first : 0;
    range->latest = time + side->last;
    if (!other->reported && now > range->earliest + other->ahead + join->grace) {
        range->earliest = now - other->ahead - join->grace;
    }
    if (range->latest < range->earliest || matches_nothing(partners)) {
        return LEAT_OK;
    }
    TRY(is_reported_with_blocks(other) ? unpack_partners(join, ctx, partners) : LEAT_OK);
    return join_step(join, ctx, partners);
}

static leat_status forward_alone(leat_context *ctx, const leat_record *record, bool is_left)
{
    leat_bytes none = {0}, side = joined_side(ctx, record);
    return joined_forward(ctx, record, is_left ? side : none, is_left ? none : side);
}

/* A null or empty key matches nothing, so the record neither waits nor comes too late. */
static leat_status take_keyless(struct join_streams *join, leat_context *ctx,
                                const leat_record *record)
{
    TRY(joined_check_json(ctx, record->value));
    bool is_left = record->input == JOINED_LEFT;
    (is_left ? matching_missed : matching_right)(&join->matching, ctx, record->key);
    leat_count(ctx, "keyless", 1);
    if (join->sides[record->input].reported) {
        return forward_alone(ctx, record, is_left);
    }
    return joined_drop_keyless(ctx, record->key);
}

static leat_status take_keyed(struct join_streams *join, leat_context *ctx,
                              const leat_record *record)
{
    struct partners partners = {.record = record};
    TRY(joined_check_json(ctx, record->value));
    TRY(find_subkey(join, ctx, &partners));
    TRY(join_all(join, ctx, &partners));
    bool joined = partners.size > 0;
    leat_report_key(ctx, record->key, LEAT_KEY_STATE);
    if (joined) {
        matching_found(&join->matching, ctx);
    } else if (record->input == JOINED_LEFT) {
        matching_defer(&join->matching, ctx, record->key);
    } else {
        matching_right(&join->matching, ctx, record->key);
    }
    const struct block_item item = {.tag = partners.subkey.tag,
                                    .time = record->timestamp_ms,
                                    .joined = joined,
                                    .key = record->key,
                                    .stored = stored_record(ctx, record, 0)};
    return wait_for_partners(join, ctx, record->input, &item);
}

/* A record that is further out of order than `grace` may have partners that no longer wait. */
static void report_disorder(const struct join_streams *join, leat_context *ctx,
                            const leat_record *record, int64_t now)
{
    const struct side *side = &join->sides[record->input], *other = &join->sides[1 - record->input];
    if (other->times == NULL) {
        leat_report_late(ctx, LEAT_LATE_BUT_KEPT, now - record->timestamp_ms);
    } else if (key_times_may_have(other->times, record->key, record->timestamp_ms + side->first,
                                  now - other->ahead - join->grace - 1)) {
        leat_report_late(ctx, LEAT_LATE_IN_PART, now - record->timestamp_ms);
    }
}

static leat_status streams_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct join_streams *join = self;
    TRY(joined_check_time(ctx, record));
    TRY(begin_unpacking(join, ctx));
    if (!join->is_converted) {
        leat_status status = convert(join, ctx, record);
        if (status != LEAT_OK || !join->is_converted) {
            return status;
        }
    }
    if (record->key.size == 0) {
        return take_keyless(join, ctx, record);
    }
    TRY(stored_check_key(ctx, record->key, "a join needs one"));
    int64_t now = leat_stream_time(ctx), end = deadline(join, record->input, record->timestamp_ms);
    if (end <= now) {
        leat_count(ctx, "late", 1);
        leat_report_late(ctx, LATE, now - end + join->grace + 1);
        TRY(leat_forward(ctx, LATE, record));
        return leat_forward(ctx, LATE_LEFT + record->input, record);
    }
    if (record->timestamp_ms + join->grace < now) {
        report_disorder(join, ctx, record, now);
    }
    if (join->sides[record->input].times != NULL) {
        key_times_add(join->sides[record->input].times, record->key, record->timestamp_ms);
    }
    return take_keyed(join, ctx, record);
}

static leat_status streams_resume(void *self, leat_context *ctx, const leat_record *record,
                                  leat_bytes position)
{
    return leat_bytes_equal(position, awaits_conversion) ? streams_process(self, ctx, record)
                                                         : resume_join(self, ctx, record, position);
}

/* ---- Expiry ---- */

static leat_status expire(struct join_streams *join, leat_context *ctx, uint32_t input,
                          leat_bytes place, leat_bytes stored)
{
    const struct side *side = &join->sides[input];
    leat_record record;
    struct block_item item;
    bool is_left = input == JOINED_LEFT;
    leat_status status = take_held(ctx, place, stored, &item, &record);
    if (is_left) {
        matching_give_up(&join->matching, ctx);
    }
    if (status == LEAT_OK && side->reported && !item.joined) {
        status = forward_alone(ctx, &record, is_left);
    }
    return status == LEAT_OK ? leat_remove(side->held, place) : status;
}

static leat_status expire_single(struct join_streams *join, leat_context *ctx, uint32_t input,
                                 const leat_timer *timer)
{
    leat_bytes place = stored_after(timer->key, 1), rest = place, stored;
    struct block_item item = {0};
    leat_status status = leat_get(join->sides[input].held, place, &stored);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    if (take_place(ctx, &rest, &item) && deadline(join, input, item.time) > timer->time_ms) {
        /* The parameters have grown since the timer was set. */
        return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, deadline(join, input, item.time),
                              timer->key);
    }
    return expire(join, ctx, input, place, stored);
}

static leat_status expire_slice(struct join_streams *join, leat_context *ctx, uint32_t input,
                                const leat_timer *timer)
{
    leat_bytes from = {(const char *)timer->key.data + 1, timer->key.size - 1}, rest = from;
    struct block_item slice = {0};
    uint32_t length = 0;
    if (!take_place(ctx, &rest, &slice) || !stored_take_number(&rest, &length)) {
        return LEAT_OK; /* one of an operator that the node had before */
    }
    int64_t end = deadline(join, input, slice.time + length - 1);
    if (end > timer->time_ms) { /* The parameters have grown since it was set. */
        return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, end, timer->key);
    }
    const struct stored_key to = begin_place(ctx, slice.key, slice.tag, slice.time + length);
    from.size -= sizeof length;
    leat_cursor *cursor = NULL;
    leat_bytes place, stored;
    leat_status status =
        leat_scan(join->sides[input].held, from, stored_key_bytes(&to), 0, &cursor);
    for (int count = 0; status == LEAT_OK && count < REMOVALS_PER_TIMER; count++) {
        status = leat_next(cursor, &place, &stored);
        if (status == LEAT_OK) {
            status = expire(join, ctx, input, place, stored);
        }
    }
    leat_cursor_close(cursor);
    if (status == LEAT_OK) { /* One callback must fit a transaction, so the next one goes on. */
        return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, timer->time_ms + 1, timer->key);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status expire_block(struct join_streams *join, leat_context *ctx, uint32_t input,
                                const leat_timer *timer)
{
    struct side *side = &join->sides[input];
    leat_bytes rest = {(const char *)timer->key.data + 1, timer->key.size - 1};
    uint64_t number = 0;
    if (!stored_take(&rest, &number, sizeof number)) {
        return LEAT_OK; /* one of an operator that the node had before */
    }
    if (side->reported) {
        return unpack_block(join, ctx, input, number, join->opened_at, hold_single);
    }
    int64_t latest = 0;
    size_t count = 0;
    leat_status status = blocks_get(&side->blocks, ctx, number, &rest);
    for (; status == LEAT_OK && rest.size > 0; count++) {
        struct block_item item = {0};
        status = blocks_take_item(ctx, &rest, &item);
        latest = item.time > latest ? item.time : latest;
    }
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    int64_t end = deadline(join, input, latest);
    if (end > timer->time_ms) { /* It was open, or the parameters have grown. */
        return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, end, timer->key);
    }
    for (; input == JOINED_LEFT && count > 0; count--) {
        matching_give_up(&join->matching, ctx);
    }
    status =
        side->has_singles ? look_for_singles(side, ctx) : LEAT_OK; /* They may be gone by now. */
    return status == LEAT_OK ? blocks_remove(&side->blocks, number) : status;
}

static leat_status streams_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    struct join_streams *join = self;
    const unsigned char *head = timer->key.data;
    if (timer->key.size == 0 || *head > UNPACK_FLAG + JOINED_RIGHT) {
        return LEAT_OK; /* one of an operator that the node had before */
    }
    if (*head >= UNPACK_FLAG) {
        return unpack_next(join, ctx, *head - UNPACK_FLAG, timer->time_ms);
    }
    TRY(begin_unpacking(join, ctx));
    if (*head >= BLOCK_FLAG) {
        return expire_block(join, ctx, *head - BLOCK_FLAG, timer);
    }
    if (*head >= SLICE_FLAG) {
        return expire_slice(join, ctx, *head - SLICE_FLAG, timer);
    }
    return expire_single(join, ctx, *head, timer);
}

static const leat_param params[] = {
    {"type", LEAT_PARAM_ENUM, "inner",
     "inner|left|outer: whose records are also reported without a partner: none, left, both"},
    {"before", LEAT_PARAM_DURATION, "0ms",
     "how much earlier than the left record the right may be"},
    {"after", LEAT_PARAM_DURATION, "0ms", "how much later than the left record the right may be"},
    {"gap", LEAT_PARAM_DURATION, "0ms",
     "with either before or after: how much earlier or later the right record must be at least"},
    {"grace", LEAT_PARAM_DURATION, "0ms", "how much longer partners are waited for"},
    {"on", LEAT_PARAM_STRING, "",
     "an SQL condition on left and right; records that fail it are not partners"},
    {"on_bounds_only", LEAT_PARAM_BOOL, "false",
     "on applies only to records that are exactly before, after or gap apart"},
    {"left_subkey", LEAT_PARAM_STRING, "",
     "an SQL expression on a left record, which must equal right_subkey of its partners"},
    {"right_subkey", LEAT_PARAM_STRING, "", "the same on a right record"},
    {0},
};

static const leat_port inputs[] = {
    {"left", "a stream of JSON values"},
    {"right", "a stream of JSON values with the same keys"},
    {0},
};

static const leat_port outputs[] = {
    [OUT] = {"out",
             "{\"left\":...,\"right\":...} for each pair, and for records without a partner"},
    [LATE] = {"late", "records that came after their deadline, unchanged"},
    [LATE_LEFT] = {"late_left", "those of them that came through left"},
    [LATE_RIGHT] = {"late_right", "those of them that came through right"},
    {0},
};

static const leat_store_spec stores[] = {
    {"left", "the left records that wait for partners, singly or in blocks", FORMAT_WITH_TAGS},
    {"right", "the right records that wait for partners, singly or in blocks", FORMAT_WITH_TAGS},
    {0},
};

LEAT_OPERATOR(.name = "join_streams", .version = "0.1.0",
              .summary =
                  "joins records of two streams that have one key and lie near each other in time",
              .params = params, .inputs = inputs, .outputs = outputs, .stores = stores,
              .init = streams_init, .process = streams_process, .timer = streams_timer,
              .close = streams_close);
