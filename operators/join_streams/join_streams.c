/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join_streams: joins the records of two streams that have one key and lie near each other in time.
 * See README.md.
 *
 * Invariants
 *  - A record is held from its arrival to its deadline, and joined with what is held then.
 *  - It is reported without a partner only when it leaves, so never before or beside a match.
 */
#include "../base/joined.h"

#include <stdlib.h>
#include <string.h>

enum { OUT, LATE, LATE_LEFT, LATE_RIGHT };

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

static leat_status streams_init(leat_context *ctx, void **self)
{
    const char *type = leat_param_string(ctx, "type");
    leat_declare_time(ctx, strcmp(type, "inner") == 0 ? LEAT_TIME_EXPIRES : LEAT_TIME_RELEASES, 0);
    int64_t before = joined_duration(ctx, "before"), after = joined_duration(ctx, "after");
    struct join_streams *join = calloc(1, sizeof *join);
    if (join == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    join->grace = joined_duration(ctx, "grace");
    leat_declare_keys(ctx, 0);
    join->sides[JOINED_LEFT] =
        (struct side){.back = before, .ahead = after, .reported = strcmp(type, "inner") != 0};
    join->sides[JOINED_RIGHT] =
        (struct side){.back = after, .ahead = before, .reported = strcmp(type, "outer") == 0};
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
    status = joined_forward(ctx, &result, left->value, right->value);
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
    stored_key_add_time(&from, time > side->back ? time - side->back : 0);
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

/* Holds a record until its deadline, for partners that come later. */
static leat_status wait_for_partners(const struct join_streams *join, leat_context *ctx,
                                     const leat_record *record, bool joined)
{
    leat_store *held = join->sides[record->input].held;
    unsigned char input = (unsigned char)record->input;
    leat_bytes place;
    leat_status status = joined_place(ctx, held, record, &place);
    if (status == LEAT_OK) {
        status = hold(ctx, held, place, joined, stored_record(ctx, record, 0));
    }
    return status == LEAT_OK ? leat_timer_set(ctx, LEAT_STREAM_TIME, 0, deadline(join, record),
                                              joined_bytes(ctx, (leat_bytes){&input, 1}, place))
                             : status;
}

static leat_status forward_alone(leat_context *ctx, const leat_record *record, bool is_left)
{
    leat_bytes none = {0};
    return joined_forward(ctx, record, is_left ? record->value : none,
                          is_left ? none : record->value);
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
    if (deadline(join, record) <= leat_stream_time(ctx)) {
        leat_count(ctx, "late", 1);
        leat_report_late(ctx, LATE,
                         leat_stream_time(ctx) - deadline(join, record) + join->grace + 1);
        status = leat_forward(ctx, LATE, record);
        return status == LEAT_OK ? leat_forward(ctx, LATE_LEFT + record->input, record) : status;
    }
    return take_keyed(join, ctx, record);
}

static leat_status streams_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    struct join_streams *join = self;
    const unsigned char *input = timer->key.data;
    if (timer->key.size == 0 || *input > JOINED_RIGHT) {
        return LEAT_OK; /* one of an operator that the node had before */
    }
    const struct side *side = &join->sides[*input];
    leat_bytes place = {input + 1, timer->key.size - 1}, stored;
    leat_record record;
    bool joined = false, is_left = *input == JOINED_LEFT;
    leat_status status = leat_get(side->held, place, &stored);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    status = take_held(ctx, place, &stored, &joined, &record);
    if (is_left) {
        matching_give_up(&join->matching, ctx);
    }
    if (status == LEAT_OK && side->reported && !joined) {
        status = forward_alone(ctx, &record, is_left);
    }
    return status == LEAT_OK ? leat_remove(side->held, place) : status;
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
