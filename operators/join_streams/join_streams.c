/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join_streams: joins the records of two streams that have one key and lie near each other in time.
 * See README.md.
 *
 * Invariants
 *  - A record is held from its arrival to its deadline, and joined with what is held then.
 *  - A record that may be reported has its own timer. The others of one key and slice of time share
 *    one, so they stay in the store a little longer than they are held.
 *  - It is reported without a partner only when it leaves, so never before or beside a match.
 */
#include "base/joined.h"

#include <stdlib.h>
#include <string.h>

enum { OUT, LATE, LATE_LEFT, LATE_RIGHT };

/* A timer's key is the input and the place of a record. With SLICE_FLAG added to the input, the
 * place is the key, the start of a slice and its length. */
enum { SLICE_FLAG = 2, REMOVALS_PER_TIMER = 1000 };
enum { SLICES_PER_WAIT = 8, SLICE_LEAST_MS = 1000, SLICE_LIMIT_MS = 8000 };

struct side {
    leat_store *held;
    int64_t back, ahead; /* how far a partner may lie before and behind a record of this side */
    bool reported;       /* also without a partner */
};

struct join_streams {
    struct side sides[2]; /* by input */
    int64_t grace;
    struct matching matching;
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

static leat_status streams_init(leat_context *ctx, void **self)
{
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE);
    const char *type = leat_param_string(ctx, "type");
    leat_declare_time(ctx, strcmp(type, "inner") == 0 ? LEAT_TIME_EXPIRES : LEAT_TIME_RELEASES, 0);
    int64_t before = joined_duration(ctx, "before"), after = joined_duration(ctx, "after");
    struct join_streams *join = calloc(1, sizeof *join);
    if (join == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    join->grace = joined_duration(ctx, "grace");
    leat_declare_keys(ctx, 0);
    leat_declare_state(ctx, 1, NULL, 0); /* It stores records as they came. */
    join->sides[JOINED_LEFT] =
        (struct side){.back = before, .ahead = after, .reported = strcmp(type, "inner") != 0};
    join->sides[JOINED_RIGHT] =
        (struct side){.back = after, .ahead = before, .reported = strcmp(type, "outer") == 0};
    declare_ports(join, ctx);
    leat_status status = leat_store_open(ctx, "left", &join->sides[JOINED_LEFT].held);
    if (status == LEAT_OK) {
        status = leat_store_open(ctx, "right", &join->sides[JOINED_RIGHT].held);
    }
    if (status != LEAT_OK) {
        free(join);
        return status;
    }
    *self = join;
    return LEAT_OK;
}

/* Timers fire ahead of the record that makes them due, which may still be a partner: hence + 1. */
static int64_t deadline(const struct join_streams *join, const leat_record *record)
{
    return record->timestamp_ms + join->sides[record->input].ahead + join->grace + 1;
}

/* Stores a held record, and whether it has had a partner. */
static leat_status hold(leat_context *ctx, leat_store *store, leat_bytes place, bool joined,
                        leat_bytes stored)
{
    unsigned char flag = joined;
    return leat_put(store, place, joined_bytes(ctx, (leat_bytes){&flag, 1}, stored));
}

/* The other way. `stored` becomes what is behind the flag. */
static leat_status take_held(leat_context *ctx, leat_bytes place, leat_bytes *stored, bool *joined,
                             leat_record *record)
{
    if (stored->size > 0) {
        const unsigned char *flag = stored->data;
        *joined = *flag != 0;
        *stored = (leat_bytes){flag + 1, stored->size - 1};
    }
    return joined_held(ctx, place, *stored, record);
}

/* Joins a record with one that is held on the other side, and notes that there. */
static leat_status join_with(const struct side *other, leat_context *ctx, const leat_record *record,
                             leat_bytes place, leat_bytes stored)
{
    leat_record partner;
    bool joined = false;
    leat_status status = take_held(ctx, place, &stored, &joined, &partner);
    if (status != LEAT_OK) {
        return status;
    }
    bool is_left = record->input == JOINED_LEFT;
    const leat_record *left = is_left ? record : &partner, *right = is_left ? &partner : record;
    leat_record result = *left;
    if (result.timestamp_ms < right->timestamp_ms) {
        result.timestamp_ms = right->timestamp_ms;
    }
    status = joined_forward(ctx, &result, joined_side(ctx, left), joined_side(ctx, right));
    return status == LEAT_OK && other->reported && !joined
               ? hold(ctx, other->held, place, true, stored)
               : status;
}

static leat_status join_all(const struct join_streams *join, leat_context *ctx,
                            const leat_record *record, bool *joined)
{
    const struct side *side = &join->sides[record->input];
    const struct side *other = &join->sides[1 - record->input];
    int64_t time = record->timestamp_ms;
    struct stored_key from = stored_key_begin(ctx, record->key, sizeof time);
    struct stored_key to = stored_key_begin(ctx, record->key, sizeof time);
    int64_t earliest = time > side->back ? time - side->back : 0;
    if (!other->reported && leat_stream_time(ctx) > earliest + other->ahead + join->grace) {
        earliest = leat_stream_time(ctx) - other->ahead - join->grace;
    }
    stored_key_add_time(&from, earliest);
    stored_key_add_time(&to, time + side->ahead + 1);
    leat_cursor *cursor = NULL;
    leat_bytes place, stored;
    leat_status status =
        leat_scan(other->held, stored_key_bytes(&from), stored_key_bytes(&to), 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &place, &stored)) == LEAT_OK) {
        *joined = true;
        status = join_with(other, ctx, record, place, stored);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Sets the timer of the record's slice, at the deadline of the last record that it may get. */
static leat_status set_slice_timer(const struct join_streams *join, leat_context *ctx,
                                   const leat_record *record, int64_t length)
{
    unsigned char head = (unsigned char)(SLICE_FLAG + record->input);
    int64_t within = record->timestamp_ms % length;
    struct stored_key slice = stored_key_begin(ctx, record->key, sizeof length + sizeof(uint32_t));
    stored_key_add_time(&slice, record->timestamp_ms - within);
    stored_key_add_number(&slice, (uint32_t)length);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, deadline(join, record) + (length - 1 - within),
                          joined_bytes(ctx, (leat_bytes){&head, 1}, stored_key_bytes(&slice)));
}

/* Most records are the only one of their key and time. A get finds that out faster than a scan, and
 * prepares the put. */
static leat_status find_place(leat_context *ctx, leat_store *held, const leat_record *record,
                              leat_bytes *place)
{
    struct stored_key first =
        stored_key_begin(ctx, record->key, sizeof(int64_t) + sizeof(uint32_t));
    leat_bytes taken;
    stored_key_add_time(&first, record->timestamp_ms);
    stored_key_add_number(&first, 0);
    *place = stored_key_bytes(&first);
    leat_status status = leat_get(held, *place, &taken);
    if (status == LEAT_OK) {
        return joined_place(ctx, held, record, place);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Holds a record until its deadline, for partners that come later. */
static leat_status wait_for_partners(const struct join_streams *join, leat_context *ctx,
                                     const leat_record *record, bool joined)
{
    const struct side *side = &join->sides[record->input];
    leat_store *held = side->held;
    unsigned char input = (unsigned char)record->input;
    leat_bytes place;
    leat_status status = find_place(ctx, held, record, &place);
    if (status == LEAT_OK) {
        status = hold(ctx, held, place, joined, stored_record(ctx, record, 0));
    }
    if (status != LEAT_OK) {
        return status;
    }
    int64_t slice = side->reported ? 0 : (side->ahead + join->grace) / SLICES_PER_WAIT;
    if (slice >= SLICE_LEAST_MS) {
        return set_slice_timer(join, ctx, record, slice < SLICE_LIMIT_MS ? slice : SLICE_LIMIT_MS);
    }
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, deadline(join, record),
                          joined_bytes(ctx, (leat_bytes){&input, 1}, place));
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
    leat_status status = joined_check_json(ctx, record->value);
    if (status != LEAT_OK) {
        return status;
    }
    bool is_left = record->input == JOINED_LEFT;
    (is_left ? matching_missed : matching_right)(&join->matching, ctx, record->key);
    leat_count(ctx, "keyless", 1);
    if (join->sides[record->input].reported) {
        return forward_alone(ctx, record, is_left);
    }
    joined_warn_keyless(ctx);
    return LEAT_OK;
}

static leat_status take_keyed(struct join_streams *join, leat_context *ctx,
                              const leat_record *record)
{
    bool joined = false;
    leat_status status = joined_check_json(ctx, record->value);
    if (status == LEAT_OK) {
        status = join_all(join, ctx, record, &joined);
    }
    if (status != LEAT_OK) {
        return status;
    }
    leat_report_key(ctx, record->key, LEAT_KEY_STATE);
    if (joined) {
        matching_found(&join->matching, ctx);
    } else if (record->input == JOINED_LEFT) {
        matching_defer(&join->matching, ctx, record->key);
    } else {
        matching_right(&join->matching, ctx, record->key);
    }
    return wait_for_partners(join, ctx, record, joined);
}

static leat_status streams_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct join_streams *join = self;
    leat_status status = joined_check_time(ctx, record);
    if (status != LEAT_OK) {
        return status;
    }
    if (record->key.size == 0) {
        return take_keyless(join, ctx, record);
    }
    status = stored_check_key(ctx, record->key, "a join needs one");
    if (status != LEAT_OK) {
        return status;
    }
    int64_t now = leat_stream_time(ctx);
    if (deadline(join, record) <= now) {
        leat_count(ctx, "late", 1);
        leat_report_late(ctx, LATE, now - deadline(join, record) + join->grace + 1);
        status = leat_forward(ctx, LATE, record);
        return status == LEAT_OK ? leat_forward(ctx, LATE_LEFT + record->input, record) : status;
    }
    if (record->timestamp_ms + join->grace < now) {
        leat_report_late(ctx, LEAT_LATE_BUT_KEPT, now - record->timestamp_ms);
    }
    return take_keyed(join, ctx, record);
}

static leat_status expire(struct join_streams *join, leat_context *ctx, uint32_t input,
                          leat_bytes place, leat_bytes stored)
{
    const struct side *side = &join->sides[input];
    leat_record record;
    bool joined = false, is_left = input == JOINED_LEFT;
    leat_status status = take_held(ctx, place, &stored, &joined, &record);
    if (is_left) {
        matching_give_up(&join->matching, ctx);
    }
    if (status == LEAT_OK && side->reported && !joined) {
        status = forward_alone(ctx, &record, is_left);
    }
    return status == LEAT_OK ? leat_remove(side->held, place) : status;
}

static leat_status expire_slice(struct join_streams *join, leat_context *ctx, uint32_t input,
                                const leat_timer *timer)
{
    leat_bytes from = {(const char *)timer->key.data + 1, timer->key.size - 1}, rest = from;
    leat_record last = {.input = input};
    uint32_t length = 0;
    if (!stored_key_take(ctx, &rest, &last.key) || !stored_take_time(&rest, &last.timestamp_ms) ||
        !stored_take_number(&rest, &length)) {
        return LEAT_OK; /* one of an operator that the node had before */
    }
    last.timestamp_ms += (int64_t)length - 1;
    if (deadline(join, &last) > timer->time_ms) { /* The parameters have grown since it was set. */
        return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, deadline(join, &last), timer->key);
    }
    struct stored_key to = stored_key_begin(ctx, last.key, sizeof last.timestamp_ms);
    stored_key_add_time(&to, last.timestamp_ms + 1);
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

static leat_status streams_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    struct join_streams *join = self;
    const unsigned char *head = timer->key.data;
    if (timer->key.size == 0 || *head > SLICE_FLAG + JOINED_RIGHT) {
        return LEAT_OK; /* one of an operator that the node had before */
    }
    if (*head >= SLICE_FLAG) {
        return expire_slice(join, ctx, *head - SLICE_FLAG, timer);
    }
    leat_bytes place = {head + 1, timer->key.size - 1}, stored;
    leat_status status = leat_get(join->sides[*head].held, place, &stored);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    return expire(join, ctx, *head, place, stored);
}

static const leat_param params[] = {
    {"type", LEAT_PARAM_ENUM, "inner",
     "inner|left|outer: whose records are also reported without a partner: none, left, both"},
    {"before", LEAT_PARAM_DURATION, "0ms",
     "how much earlier than the left record the right may be"},
    {"after", LEAT_PARAM_DURATION, "0ms", "how much later than the left record the right may be"},
    {"grace", LEAT_PARAM_DURATION, "0ms", "how much longer partners are waited for"},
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
    {"left", "key, time, number -> a left record that waits for partners", 0},
    {"right", "key, time, number -> a right record that waits for partners", 0},
    {0},
};

static const leat_operator join_streams_operator = {
    LEAT_OPERATOR_SIZES,
    .name = "join_streams",
    .version = "0.1.0",
    .summary = "joins records of two streams that have one key and lie near each other in time",
    .params = params,
    .inputs = inputs,
    .outputs = outputs,
    .stores = stores,
    .init = streams_init,
    .process = streams_process,
    .timer = streams_timer,
    .close = free,
};

const leat_operator *leat_operator_entry(void)
{
    return &join_streams_operator;
}
