/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join_many: joins two tables by any key. See README.md. This is its second half (halves.h).
 *
 * A change starts a *scan* of the other side's rows under its join key, a batch at a time. A batch
 * corrects the counts of partners, and lists the *reports* that are due. A report gives one result,
 * and each has a timer, so that a failed result undoes neither a count nor another result. The
 * timer MORE fires after them, and runs the next batch. All fire before the task's next record, so
 * a task has at most one scan, which the store `scan` holds meanwhile.
 *
 * Most changes have one batch and at most one report. They need neither timers nor that store: if
 * the report fails, the host repeats the change with RECORD_WITHOUT_RESULT. If each failure stops
 * the job, no report needs a timer, and a batch of small rows gives its results at once.
 */
#include "base/rewrite.h"
#include "base/scratch.h"
#include "base/try.h"
#include "entries.h"
#include "record/extensions/flags.h"
#include "record/extensions/notes.h"
#include "record/extensions/parts.h"
#include "record/extensions/record_limits.h"
#include "record/extensions/timer_roles.h"
#include "record/json/joined_key.h"
#include "reports.h"
#include "sql_base/expressions.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TAG_SIZE = 8, BATCH_SIZE = 1 << 20 };

#define SCAN_KEY ((leat_bytes){"scan", 4})

struct join_many {
    struct side sides[2]; /* by input */
    leat_store *scans;
    bool only_tests; /* Its type is exists. */
    struct expressions *on;
    struct pattern_steps *steps;
    struct matching matching;
    bool stops_at_failure; /* No failed result is left out, so results may share a callback. */
    struct reports reports;
};

struct scan {
    leat_record cause; /* This is the record of the change. Its `input` is the changed side. */
    leat_bytes prefix;
    struct entry own;     /* This has the new row, and the partners that were counted so far. */
    leat_bytes old_row;   /* It is null if there was none. */
    bool was_alone;       /* The old row had no partner. */
    leat_bytes last_id;   /* The next batch begins after this partner. It is null at the end. */
    int64_t tested_steps; /* The patterns of `on` have taken so many in this callback. */
};

static const struct side *own_side(const struct join_many *join, const struct scan *scan)
{
    return &join->sides[scan->cause.input];
}

static const struct side *other_side(const struct join_many *join, const struct scan *scan)
{
    return &join->sides[1 - scan->cause.input];
}

/* ---- Results ---- */

/* `row` is on the side of `cause`. `partner` may be all null. */
static leat_status forward_result(leat_context *ctx, const leat_record *cause,
                                  const struct change *row, const struct change *partner,
                                  bool exists)
{
    const struct change *left = cause->input == JOINED_LEFT ? row : partner;
    const struct change *right = cause->input == JOINED_LEFT ? partner : row;
    const struct joined_key key = {row->join_key, left->row_key, right->row_key};
    char *text = leat_scratch(ctx, leat_joined_key_room(&key));
    leat_record result = *cause;
    result.key = (leat_bytes){text, leat_joined_key_write(&key, text)};
    result.value = (leat_bytes){0};
    result.flags = 0;
    return exists ? joined_forward(ctx, &result, left->row, right->row)
                  : leat_forward(ctx, 0, &result);
}

static leat_status forward_alone(const struct join_many *join, leat_context *ctx, leat_record cause,
                                 uint32_t side, const struct entry *entry)
{
    struct change partner = {0};
    if (join->only_tests) {
        partner.row = entry->partner_count > 0 ? (leat_bytes){"true", 4} : (leat_bytes){"false", 5};
    }
    cause.input = side;
    bool exists = entry->of.row.data != NULL && (join->only_tests || entry->partner_count == 0);
    return forward_result(ctx, &cause, &entry->of, &partner, exists);
}

/* Returns LEAT_NOT_FOUND if the two do not match. `row` is the scan's old or new one. The counts
 * need the same answer each time, so the patterns of each pair get the whole limit of a record. */
static leat_status test_pair(const struct join_many *join, leat_context *ctx, struct scan *scan,
                             leat_bytes row, leat_bytes partner)
{
    if (row.data == NULL || join->on == NULL) {
        return row.data == NULL ? LEAT_NOT_FOUND : LEAT_OK;
    }
    const leat_record none = {.timestamp_ms = -1};
    const leat_record pair = scan->cause.input == JOINED_LEFT
                                 ? joined_result(ctx, &none, row, partner)
                                 : joined_result(ctx, &none, partner, row);
    leat_bytes truth;
    expressions_bind(join->on, ctx, &pair);
    int64_t used = join->steps->used;
    join->steps->used = 0;
    leat_status status = expressions_get(join->on, 0, &truth);
    scan->tested_steps += join->steps->used;
    join->steps->used = used;
    return status == LEAT_OK && truth.data == NULL ? LEAT_NOT_FOUND : status;
}

/* `partner` is not read for REPORT_ROW_ALONE. */
static leat_status report(const struct join_many *join, leat_context *ctx, struct scan *scan,
                          enum report_kind kind, const struct entry *partner)
{
    uint32_t side = scan->cause.input;
    if (kind == REPORT_FAILURE) {
        leat_status status = test_pair(join, ctx, scan, scan->own.of.row, partner->of.row);
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    if (kind == REPORT_PAIR || kind == REPORT_PAIR_GONE) {
        return forward_result(ctx, &scan->cause, &scan->own.of, &partner->of, kind == REPORT_PAIR);
    }
    return kind == REPORT_ROW_ALONE ? forward_alone(join, ctx, scan->cause, side, &scan->own)
                                    : forward_alone(join, ctx, scan->cause, 1 - side, partner);
}

/* ---- Batches ---- */

static void add_report(struct join_many *join, enum report_kind kind, leat_bytes partner_id,
                       const struct entry *partner)
{
    join->reports.items[join->reports.count++] = (struct report){kind, partner_id, *partner};
}

/* A pair on which `on` fails does not match. That is reported once, when the pair is new. */
static leat_status compare_partner(struct join_many *join, leat_context *ctx, struct scan *scan,
                                   struct entry *partner)
{
    leat_status before = test_pair(join, ctx, scan, scan->old_row, partner->of.row);
    TRY(before == LEAT_NOT_FOUND || before == LEAT_ERR_RECORD ? LEAT_OK : before);
    leat_status after = test_pair(join, ctx, scan, scan->own.of.row, partner->of.row);
    TRY(after == LEAT_NOT_FOUND || after == LEAT_ERR_RECORD ? LEAT_OK : after);
    bool matched = before == LEAT_OK, matches = after == LEAT_OK;
    if (after == LEAT_ERR_RECORD) {
        add_report(join, REPORT_FAILURE, scan->last_id, partner);
    }
    if ((matched || matches) && !join->only_tests) {
        add_report(join, matches ? REPORT_PAIR : REPORT_PAIR_GONE, scan->last_id, partner);
    }
    scan->own.partner_count += matches;
    if (matched == matches || !other_side(join, scan)->is_kept) {
        return LEAT_OK;
    }
    partner->partner_count = matches ? partner->partner_count + 1 : partner->partner_count - 1;
    if (partner->partner_count == matches) {
        add_report(join, REPORT_PARTNER_ALONE, scan->last_id, partner);
    }
    return entry_save(other_side(join, scan), ctx, partner);
}

/* Opens a cursor on the partners after `last_id`. */
static leat_status open_partners(const struct join_many *join, leat_context *ctx,
                                 const struct scan *scan, leat_cursor **cursor)
{
    const leat_bytes from[] = {scan->prefix, scan->last_id, {"", 1}};
    char *to = memcpy(leat_scratch(ctx, scan->prefix.size), scan->prefix.data, scan->prefix.size);
    to[scan->prefix.size - 1] += 1;
    return leat_scan(other_side(join, scan)->store, scratch_concatenate(ctx, from, 3),
                     (leat_bytes){to, scan->prefix.size}, 0, cursor);
}

/* Copies the next partner, and makes it the last one. Returns LEAT_NOT_FOUND at the end. */
static leat_status take_partner(const struct join_many *join, leat_context *ctx, struct scan *scan,
                                leat_cursor *cursor, struct entry *partner)
{
    leat_bytes place, value;
    TRY(leat_next(cursor, &place, &value));
    place = scratch_copy(ctx, place.data, place.size);
    scan->last_id = stored_after(place, scan->prefix.size);
    return entry_read(other_side(join, scan), ctx, place, scratch_copy(ctx, value.data, value.size),
                      partner);
}

/* Compares the next partners, and leaves the last of them in `*partner`. */
static leat_status compare_batch(struct join_many *join, leat_context *ctx, struct scan *scan,
                                 struct entry *partner)
{
    leat_cursor *cursor = NULL;
    leat_status status = open_partners(join, ctx, scan, &cursor);
    for (size_t count = 0, size = 0; status == LEAT_OK && count < BATCH && size < BATCH_SIZE &&
                                     scan->tested_steps <= join->steps->limit;
         count++) {
        status = take_partner(join, ctx, scan, cursor, partner);
        status = status == LEAT_OK ? compare_partner(join, ctx, scan, partner) : status;
        size += partner->of.row.size +
                (join->on != NULL ? scan->own.of.row.size + scan->old_row.size : 0);
    }
    leat_cursor_close(cursor);
    if (status == LEAT_NOT_FOUND) {
        scan->last_id = (leat_bytes){0};
        return LEAT_OK;
    }
    return status;
}

static void end_scan(struct join_many *join, const struct scan *scan)
{
    bool is_alone = scan->own.of.row.data != NULL && scan->own.partner_count == 0;
    if (own_side(join, scan)->is_kept && (join->only_tests || is_alone || scan->was_alone)) {
        add_report(join, REPORT_ROW_ALONE, (leat_bytes){0}, &(struct entry){0});
    }
}

/* The host remembers a timer that has crashed, or whose result the broker has refused. The *tag*
 * keeps it from taking the timer of another change for that one. */
static leat_bytes make_tag(leat_context *ctx, const leat_record *record)
{
    const int64_t place[] = {record->input, record->offset, record->timestamp_ms};
    uint32_t hash = stored_hash_bytes(STORED_HASH_START, (const char *)place, sizeof place);
    hash = stored_hash_bytes(hash, record->key.data, record->key.size);
    hash = stored_hash_bytes(hash, record->value.data, record->value.size);
    char *tag = leat_scratch(ctx, TAG_SIZE + 1);
    (void)snprintf(tag, TAG_SIZE + 1, "%08" PRIx32, hash);
    return (leat_bytes){tag, TAG_SIZE};
}

static leat_status set_timer(leat_context *ctx, leat_bytes tag, enum report_kind kind,
                             leat_bytes partner_id)
{
    const leat_bytes parts[] = {tag, partner_id};
    return leat_timer_set(ctx, LEAT_WALL_TIME, kind, 0, scratch_concatenate(ctx, parts, 2));
}

static bool may_report_at_once(const struct join_many *join, const struct scan *scan)
{
    size_t size = 0;
    for (size_t i = 0; i < join->reports.count; i++) {
        size += scan->own.of.row.size + join->reports.items[i].partner.of.row.size;
    }
    return join->stops_at_failure && size <= JOINED_AT_ONCE_SIZE;
}

/* The results have the order that their timers would have. */
static leat_status report_at_once(const struct join_many *join, leat_context *ctx,
                                  struct scan *scan)
{
    for (enum report_kind kind = REPORT_FAILURE; kind < TIMER_MORE; kind++) {
        for (size_t i = 0; i < join->reports.count; i++) {
            const struct report *due = &join->reports.items[i];
            TRY(due->kind == kind ? report(join, ctx, scan, kind, &due->partner) : LEAT_OK);
        }
    }
    return LEAT_OK;
}

/* Gives the results of a batch or sets their timers, and sets the timer that goes on. */
static leat_status end_batch(struct join_many *join, leat_context *ctx, struct scan *scan,
                             leat_bytes tag)
{
    if (may_report_at_once(join, scan)) {
        TRY(report_at_once(join, ctx, scan));
    } else {
        for (size_t i = 0; i < join->reports.count; i++) {
            const struct report *due = &join->reports.items[i];
            TRY(set_timer(ctx, tag, due->kind, due->partner_id));
        }
        reports_keep(&join->reports);
    }
    return set_timer(ctx, tag, TIMER_MORE, scan->last_id);
}

/* ---- The stored scan ---- */

/* Its value is the sized route, the side, `was_alone`, the timestamp, the sized old row, and R of
 * the change's record. */
static leat_status save_scan(const struct join_many *join, leat_context *ctx,
                             const struct scan *scan)
{
    unsigned char head[2 + sizeof(int64_t)] = {(unsigned char)scan->cause.input, scan->was_alone};
    stored_put(head + 2, (uint64_t)scan->cause.timestamp_ms, sizeof(int64_t));
    const leat_bytes parts[] = {sized_text(ctx, scan->cause.key),
                                {head, sizeof head},
                                sized_text(ctx, scan->old_row),
                                stored_record(ctx, &scan->cause, 0)};
    return leat_put(join->scans, SCAN_KEY, scratch_concatenate(ctx, parts, 4));
}

static leat_status begin_scan(leat_context *ctx, struct scan *scan)
{
    TRY(change_unpack(ctx, scan->cause.key, scan->cause.value, &scan->own.of));
    scan->prefix = entry_prefix(ctx, &scan->own.of);
    scan->own.place = joined_bytes(ctx, scan->prefix, id_of(ctx, scan->own.of.row_key));
    return LEAT_OK;
}

/* Returns LEAT_NOT_FOUND if there is none. The count of its own entry is left at 0. */
static leat_status load_scan(const struct join_many *join, leat_context *ctx, struct scan *scan)
{
    leat_bytes value;
    uint64_t side = 0, was_alone = 0;
    *scan = (struct scan){0};
    TRY(leat_get(join->scans, SCAN_KEY, &value));
    if (!sized_text_take(&value, &scan->cause.key) || !stored_take(&value, &side, 1) ||
        !stored_take(&value, &was_alone, 1) ||
        !stored_take_time(&value, &scan->cause.timestamp_ms) ||
        !sized_text_take(&value, &scan->old_row) || !stored_record_take(ctx, value, &scan->cause)) {
        return halves_refuse_entry(ctx);
    }
    scan->cause.input = side == JOINED_LEFT ? JOINED_LEFT : JOINED_RIGHT;
    scan->was_alone = was_alone != 0;
    scan->old_row = scan->old_row.size > 0 ? scan->old_row : (leat_bytes){0};
    return begin_scan(ctx, scan);
}

/* ---- Records and timers ---- */

static void note_matches(struct join_many *join, leat_context *ctx, const struct scan *scan,
                         bool has_candidates)
{
    if (has_candidates) {
        matching_found(&join->matching, ctx);
    } else if (scan->old_row.data == NULL && scan->own.of.join_key.data != NULL) {
        matching_new_row(&join->matching, ctx, scan->cause.input == JOINED_RIGHT,
                         scan->own.of.join_key);
    }
}

static leat_status many_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct join_many *join = self;
    struct scan scan = {.cause = *record};
    struct entry old, partner = {0};
    TRY(begin_scan(ctx, &scan));
    TRY(entry_load(own_side(join, &scan), ctx, scan.own.place, &old));
    if (old.of.row.data != NULL) {
        scan.old_row = scratch_copy(ctx, old.of.row.data, old.of.row.size);
        scan.was_alone = old.partner_count == 0;
    }
    reports_clear(&join->reports);
    if (join->only_tests && join->on == NULL && old.of.row.data != NULL &&
        scan.own.of.row.data != NULL) {
        scan.own.partner_count = old.partner_count; /* An update then changes no match. */
    } else if (scan.own.of.join_key.data != NULL) {
        TRY(compare_batch(join, ctx, &scan, &partner));
        note_matches(join, ctx, &scan, partner.place.data != NULL);
    }
    TRY(entry_save(own_side(join, &scan), ctx, &scan.own));
    if (scan.last_id.data == NULL) {
        end_scan(join, &scan);
    }
    if (scan.last_id.data != NULL ||
        (join->reports.count > 1 && !may_report_at_once(join, &scan))) {
        TRY(save_scan(join, ctx, &scan));
        return end_batch(join, ctx, &scan, make_tag(ctx, record));
    }
    return (record->flags & RECORD_WITHOUT_RESULT) != 0 ? LEAT_OK
                                                        : report_at_once(join, ctx, &scan);
}

static leat_status load_own_count(const struct join_many *join, leat_context *ctx,
                                  struct scan *scan)
{
    struct entry stored = {0};
    if (own_side(join, scan)->is_kept) {
        TRY(entry_load(own_side(join, scan), ctx, scan->own.place, &stored));
    }
    scan->own.partner_count = stored.partner_count;
    return LEAT_OK;
}

static leat_status continue_scan(struct join_many *join, leat_context *ctx, struct scan *scan,
                                 leat_bytes tag)
{
    TRY(load_own_count(join, ctx, scan));
    reports_clear(&join->reports);
    TRY(compare_batch(join, ctx, scan, &(struct entry){0}));
    if (own_side(join, scan)->is_kept) {
        TRY(entry_save(own_side(join, scan), ctx, &scan->own));
    }
    if (scan->last_id.data == NULL) {
        end_scan(join, scan);
    }
    return end_batch(join, ctx, scan, tag);
}

static leat_status many_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    struct join_many *join = self;
    struct scan scan;
    struct entry partner = {0};
    leat_status status = load_scan(join, ctx, &scan);
    if (status != LEAT_OK) { /* A split has copied the timers, but given the scan to one task. */
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    const leat_bytes tag = {timer->key.data, TAG_SIZE}, id = stored_after(timer->key, TAG_SIZE);
    if (timer->id == TIMER_MORE) {
        scan.last_id = id;
        return id.size == 0 ? leat_remove(join->scans, SCAN_KEY)
                            : continue_scan(join, ctx, &scan, tag);
    }
    const enum report_kind kind = (enum report_kind)timer->id;
    const struct entry *kept = reports_find(&join->reports, kind, id);
    if (kind == REPORT_ROW_ALONE) {
        TRY(load_own_count(join, ctx, &scan));
    } else if (kept == NULL) {
        TRY(entry_load(other_side(join, &scan), ctx, joined_bytes(ctx, scan.prefix, id), &partner));
    }
    return report(join, ctx, &scan, kind, kept != NULL ? kept : &partner);
}

/* ---- State from outside ---- */

static leat_status many_find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    const struct join_many *join = self;
    leat_bytes value = stored->value;
    if (stored->timer != NULL) {
        return LEAT_NOT_FOUND;
    }
    if (stored_is_in(stored, "scan")) {
        return sized_text_take(&value, &stored->record_key) ? LEAT_OK : halves_refuse_entry(ctx);
    }
    struct entry entry;
    stored->input = stored_is_in(stored, "right") ? JOINED_RIGHT : JOINED_LEFT;
    TRY(entry_read(&join->sides[stored->input], ctx, stored->key, value, &entry));
    stored->record_key = change_route(&entry.of);
    return LEAT_OK;
}

/* The export may have interrupted a scan, whose row then has too low a count. So the scan must
 * report that row at its end. */
static leat_status prepare_scan_for_rewrite(const struct join_many *join, leat_context *ctx)
{
    struct scan scan;
    leat_status status = load_scan(join, ctx, &scan);
    scan.was_alone = true;
    return status == LEAT_OK          ? save_scan(join, ctx, &scan)
           : status == LEAT_NOT_FOUND ? LEAT_OK
                                      : status;
}

/* Finds the partner after `last_id`, or leaves its row null. Pairs go with their left row. */
static leat_status find_next_partner(const struct join_many *join, leat_context *ctx,
                                     struct scan *walk, struct entry *partner)
{
    if (walk->cause.input != JOINED_LEFT || join->only_tests ||
        walk->own.of.join_key.data == NULL) {
        return LEAT_OK;
    }
    leat_cursor *cursor = NULL;
    walk->prefix = entry_prefix(ctx, &walk->own.of);
    TRY(open_partners(join, ctx, walk, &cursor));
    leat_status status = take_partner(join, ctx, walk, cursor, partner);
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Forwards the next pair of the first row from `own.place` on, or after the last pair the row
 * alone. Returns LEAT_NOT_FOUND at the end of the side. */
static leat_status rewrite_result(const struct join_many *join, leat_context *ctx,
                                  struct scan *walk)
{
    const struct side *side = own_side(join, walk);
    bool is_silent = (walk->cause.flags & RECORD_WITHOUT_RESULT) != 0;
    leat_bytes place = walk->own.place;
    struct entry partner = {0};
    TRY(rewrite_find_key(ctx, side->store, &place, &(size_t){0}));
    TRY(entry_load(side, ctx, place, &walk->own));
    TRY(find_next_partner(join, ctx, walk, &partner));
    if (partner.of.row.data == NULL) {
        walk->own.place = joined_bytes(ctx, place, (leat_bytes){"", 1});
        walk->last_id = (leat_bytes){0};
        return is_silent || !side->is_kept
                   ? LEAT_OK
                   : forward_alone(join, ctx, walk->cause, walk->cause.input, &walk->own);
    }
    if (is_silent) {
        return LEAT_OK;
    }
    leat_status status = test_pair(join, ctx, walk, walk->own.of.row, partner.of.row);
    TRY(status == LEAT_NOT_FOUND || status == LEAT_ERR_RECORD ? LEAT_OK : status);
    return forward_result(ctx, &walk->cause, &walk->own.of, &partner.of, status == LEAT_OK);
}

/* Each step has at most one result, so that one which fails is left out alone. A position is
 * CONTINUATION_REWRITE, the side, the sized place of a row, and `last_id`. */
static leat_status many_resume(void *self, leat_context *ctx, const leat_record *record,
                               leat_bytes position)
{
    const struct join_many *join = self;
    struct scan walk = {.cause = *record, .last_id = stored_after(position, 1)};
    uint64_t side = JOINED_LEFT;
    if (!stored_take(&walk.last_id, &side, 1) || !sized_text_take(&walk.last_id, &walk.own.place)) {
        TRY(prepare_scan_for_rewrite(join, ctx));
    }
    walk.cause.input = side == JOINED_LEFT ? JOINED_LEFT : JOINED_RIGHT;
    leat_status status = rewrite_result(join, ctx, &walk);
    if (status == LEAT_NOT_FOUND && side == JOINED_LEFT && join->sides[JOINED_RIGHT].is_kept) {
        side = JOINED_RIGHT;
        walk.own.place = (leat_bytes){0};
    } else if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    const unsigned char head[] = {CONTINUATION_REWRITE, (unsigned char)side};
    const leat_bytes parts[] = {{head, sizeof head}, sized_text(ctx, walk.own.place), walk.last_id};
    const struct leat_continuations *continuations = leat_extension(ctx, LEAT_CONTINUATIONS);
    walk.cause.flags = 0;
    return continuations->suspend(ctx, &walk.cause, scratch_concatenate(ctx, parts, 3));
}

/* ---- Opening and closing ---- */

static void many_close(void *self)
{
    struct join_many *join = self;
    expressions_free(join->on);
    reports_clear(&join->reports);
    free(join);
}

static leat_status open_condition(struct join_many *join, leat_context *ctx)
{
    const struct expression on = {"on", leat_param_string(ctx, "on"), EXPRESSION_TRUTH,
                                  .of_results = true, .reads_output = true};
    TRY(on.text[0] == 0 ? LEAT_OK : expressions_compile(ctx, &on, 1, &join->on));
    if (join->on != NULL && (expressions_uses(join->on, 0) & USES_MORE_THAN_VALUE) != 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "on: it reads a key, a header, a timestamp or the present time, but a "
                         "pair has only the fields of left and right; copy what it needs into a "
                         "field of the row before the join");
    }
    return LEAT_OK;
}

static leat_status open_join(struct join_many *join, leat_context *ctx)
{
    join->only_tests = strcmp(leat_param_string(ctx, "type"), "exists") == 0;
    const struct leat_record_limits *limits = leat_extension(ctx, LEAT_RECORD_LIMITS);
    join->steps = limits->pattern_steps(ctx);
    for (uint32_t side = 0; side < 2; side++) {
        join->sides[side].is_kept = halves_keep_side(ctx, side);
        TRY(leat_store_open(ctx, side == JOINED_LEFT ? "left" : "right", &join->sides[side].store));
    }
    TRY(leat_store_open(ctx, "scan", &join->scans));
    return open_condition(join, ctx);
}

static leat_status many_init(leat_context *ctx, void **self)
{
    joined_declare_fields(ctx);
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE | NODE_WRITES_JOINED_KEYS);
    leat_declare_parts(ctx, LEAT_PARTS_ROWS | LEAT_PARTS_JOINS, 0);
    leat_declare_time(ctx, LEAT_TIME_UNUSED, 0);
    leat_declare_timer_roles(ctx, (struct leat_timer_roles){.vital_id = TIMER_MORE});
    leat_declare_input(ctx, JOINED_LEFT, LEAT_PORT_TABLE, INT64_MAX);
    leat_declare_input(ctx, JOINED_RIGHT, LEAT_PORT_TABLE, INT64_MAX);
    leat_declare_output(ctx, 0, LEAT_PORT_TABLE, 0);
    leat_declare_split(ctx, many_find_key);
    rewrite_declare(ctx, many_resume);
    leat_declare_keys(ctx, 0);
    halves_declare_state(ctx);
    struct join_many *join = calloc(1, sizeof *join);
    if (join == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    join->matching = matching_begin(ctx);
    join->stops_at_failure = leat_job_stops_at_failure(ctx);
    leat_status status = open_join(join, ctx);
    if (status != LEAT_OK) {
        many_close(join);
        return status;
    }
    *self = join;
    return LEAT_OK;
}

static const leat_port inputs[] = {
    {"left", LEAT_TABLE "the newest JSON value of each key; null removes the row"},
    {"right", LEAT_TABLE "the same"},
    {0},
};

static const leat_port outputs[] = {
    {"out", LEAT_TABLE "{\"left\":...,\"right\":...} under [join key, left key, right key]"},
    {0},
};

static const leat_store_spec stores[] = {
    {"left", "a join key and the key of a left row -> the row", 0},
    {"right", "a join key and the key of a right row -> the row", 0},
    {"scan", "the change whose results are being written", 0},
    {0},
};

LEAT_OPERATOR(.name = "join_many", .version = "0.1.0",
              .summary = "joins two tables by any key, with any number of partners",
              .params = halves_parameters, .inputs = inputs, .outputs = outputs, .stores = stores,
              .init = many_init, .process = many_process, .timer = many_timer, .close = many_close);
