/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join_tables: joins two tables into one, by key or by a foreign key. See README.md.
 *
 * With a foreign key, a change of a right row changes the results of many left rows. Each of these
 * has a timer REPORT of its own, so that a bad result takes only itself down. The first BATCH are
 * set at once, and a timer MORE sets those that follow. All fire before the next record. Where each
 * failure stops the job, the first results need no timers.
 */
#include "base/joined.h"
#include "base/rewrite.h"
#include "base/scratch.h"
#include "base/try.h"
#include "record/bytes.h"
#include "record/extensions/parts.h"
#include "record/extensions/timer_roles.h"
#include "record/extensions/wording.h"

#include <stdlib.h>
#include <string.h>

enum { TIMER_REPORT = 0, TIMER_MORE = 1 }; /* of one time, the reports come first */
/* Key of a timer: the change's time, whether the right row was there before, a key of by_key. */
enum { HEAD_SIZE = 8 + 1, BATCH = 100, COPY_LIMIT = 100000 };

struct join_tables {
    leat_store *tables[2]; /* by input */
    leat_store *by_key;
    bool needed[2];  /* the sides without which there is no result */
    const char *key; /* field of the left value that names the right row; "" = the record key */
    struct field_watch watch;
    struct matching matching;
    bool counts_copies;    /* The node may still warn that its right table is large. */
    int64_t right_count;   /* It is known only then. */
    bool stops_at_failure; /* No failed result is left out, so results may share a callback. */
};

/* A view gives each task a copy of the right table. Only a job with several has a second task. */
static leat_status count_copies(struct join_tables *join, leat_context *ctx)
{
    join->counts_copies = join->key[0] != 0 && leat_is_view(ctx) && leat_partition(ctx) == 1;
    if (!join->counts_copies) {
        return LEAT_OK;
    }
    leat_cursor *cursor = NULL;
    leat_bytes key, row;
    leat_status status =
        leat_scan(join->tables[JOINED_RIGHT], (leat_bytes){0}, (leat_bytes){0}, 0, &cursor);
    while (status == LEAT_OK && join->right_count <= COPY_LIMIT) {
        status = leat_next(cursor, &key, &row);
        join->right_count += status == LEAT_OK;
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static void count_change(struct join_tables *join, leat_context *ctx, int added)
{
    join->right_count += added;
    if (join->counts_copies && join->right_count > COPY_LIMIT) {
        join->counts_copies = false;
        leat_warn_once(ctx, "large_copy",
                       "each task keeps a copy of the joined table, which has more than 100,000 "
                       "rows. To store each row once, write SET joins = 'partitioned', and "
                       "reprocess the input");
    }
}

/* The timer MORE goes on in by_key, of which each task has its own part. */
static leat_status tables_find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    (void)self;
    if (stored->timer != NULL && stored->timer->id == TIMER_MORE) {
        return LEAT_NOT_FOUND;
    }
    stored->input = stored_is_in(stored, "right") ? JOINED_RIGHT : JOINED_LEFT;
    if (stored->timer == NULL && !stored_is_in(stored, "by_key")) {
        stored->record_key = stored_record_key(stored->key);
        return LEAT_OK;
    }
    leat_bytes foreign;
    stored->record_key = stored_after(stored->key, stored->timer != NULL ? HEAD_SIZE : 0);
    /* Any other timer is one of an operator that the node had before, and has no effect. */
    return stored_key_take(ctx, &stored->record_key, &foreign) ? LEAT_OK : LEAT_NOT_FOUND;
}

static leat_resume tables_resume;

static leat_status tables_init(leat_context *ctx, void **self)
{
    joined_declare_fields(ctx);
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE);
    leat_declare_time(ctx, LEAT_TIME_UNUSED, 0);
    leat_declare_timer_roles(ctx, (struct leat_timer_roles){0});
    leat_declare_input(ctx, JOINED_LEFT, LEAT_PORT_TABLE, INT64_MAX);
    const char *type = leat_param_string(ctx, "type"), *key = leat_param_string(ctx, "key");
    uint32_t any_key = key[0] != 0 ? LEAT_PORT_ANY_KEY : 0;
    leat_declare_input(ctx, JOINED_RIGHT, LEAT_PORT_TABLE | any_key, INT64_MAX);
    leat_declare_output(ctx, 0, LEAT_PORT_TABLE | LEAT_PORT_KEEPS_KEY, 0);
    leat_declare_split(ctx, tables_find_key);
    rewrite_declare(ctx, tables_resume);
    bool outer = strcmp(type, "outer") == 0;
    if (outer && key[0] != 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "type \"outer\" does not work with `key`; use \"left\", or remove `key`");
    }
    struct join_tables *join = calloc(1, sizeof *join);
    if (join == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    join->key = key;
    join->matching = matching_begin(ctx);
    join->stops_at_failure = leat_job_stops_at_failure(ctx);
    leat_declare_keys(ctx, 0);
    /* The store by_key is an index of this field. */
    leat_declare_state(ctx, stored_hash(STORED_HASH_START, fields_without_root(key)), NULL, 0);
    leat_name_state_parameters(ctx, "key");
    join->needed[JOINED_LEFT] = !outer;
    join->needed[JOINED_RIGHT] = strcmp(type, "inner") == 0;
    leat_status status = leat_store_open(ctx, "left", &join->tables[JOINED_LEFT]);
    if (status == LEAT_OK) {
        status = leat_store_open(ctx, "right", &join->tables[JOINED_RIGHT]);
    }
    if (status == LEAT_OK) {
        status = leat_store_open(ctx, "by_key", &join->by_key);
    }
    if (status == LEAT_OK) {
        status = matching_restore(&join->matching, join->tables[JOINED_RIGHT]);
    }
    if (status == LEAT_OK) {
        status = count_copies(join, ctx);
    }
    if (status != LEAT_OK) {
        free(join);
        return status;
    }
    *self = join;
    return LEAT_OK;
}

/* ---- Results ---- */

static bool exists(const struct join_tables *join, leat_bytes left, leat_bytes right)
{
    bool has_left = left.data != NULL, has_right = right.data != NULL;
    return (has_left || has_right) && (has_left || !join->needed[JOINED_LEFT]) &&
           (has_right || !join->needed[JOINED_RIGHT]);
}

/* Forwards the result with key, headers and timestamp of `record`; null if it ceases to exist. */
static leat_status report(struct join_tables *join, leat_context *ctx, const leat_record *record,
                          bool before, leat_bytes left, leat_bytes right)
{
    if (left.data != NULL && right.data != NULL) {
        matching_found(&join->matching, ctx);
    }
    if (exists(join, left, right)) {
        return joined_forward(ctx, record, left, right);
    }
    leat_record none = *record;
    none.value = (leat_bytes){0};
    return before ? leat_forward(ctx, 0, &none) : LEAT_OK;
}

/* ---- By key ---- */

/* The rows of the empty key do not match. That key has one result, so an outer join takes a row
 * on only one side. In the state of an older release, a left row may hide a right one. */
static leat_status change_unmatched(struct join_tables *join, leat_context *ctx,
                                    const leat_record *record)
{
    const leat_bytes key = stored_key_of(record->key), none = {0};
    leat_bytes left, right;
    TRY(joined_row(join->tables[JOINED_LEFT], key, &left));
    TRY(joined_row(join->tables[JOINED_RIGHT], key, &right));
    bool before = exists(join, left, left.data == NULL ? right : none);
    bool is_left = record->input == JOINED_LEFT;
    if (!join->needed[JOINED_LEFT] && record->value.data != NULL &&
        (is_left ? right : left).data != NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "both tables have a row with an empty key; these do not match, and an "
                         "outer join has only one result for a key. Leave one of them out with %s",
                         leat_is_view(ctx) ? "WHERE in a view before the join"
                         : is_left         ? "\"where\": {\"left\": \"key <> ''\"}"
                                           : "\"where\": {\"right\": \"key <> ''\"}");
    }
    bool changes = record->value.data != NULL || (is_left ? left : right).data != NULL;
    TRY(leat_put(join->tables[record->input], key, record->value));
    if (!changes || (!is_left && (left.data != NULL || join->needed[JOINED_LEFT]))) {
        return LEAT_OK;
    }
    left = is_left ? record->value : none;
    right = !is_left ? record->value : left.data == NULL ? right : none;
    return report(join, ctx, record, before, left, right);
}

static leat_status change_row(struct join_tables *join, leat_context *ctx,
                              const leat_record *record)
{
    leat_bytes rows[2];
    if (record->key.size == 0) {
        return change_unmatched(join, ctx, record);
    }
    TRY(joined_row(join->tables[JOINED_LEFT], record->key, &rows[JOINED_LEFT]));
    TRY(joined_row(join->tables[JOINED_RIGHT], record->key, &rows[JOINED_RIGHT]));
    if ((rows[record->input].data == NULL && record->value.data == NULL)) {
        return LEAT_OK;
    }
    bool before = exists(join, rows[JOINED_LEFT], rows[JOINED_RIGHT]);
    rows[record->input] = record->value;
    leat_report_key(ctx, record->key, LEAT_KEY_STATE);
    if (record->value.data != NULL && rows[1 - record->input].data == NULL) {
        matching_new_row(&join->matching, ctx, record->input == JOINED_RIGHT, record->key);
    }
    TRY(leat_put(join->tables[record->input], record->key, record->value));
    return report(join, ctx, record, before, rows[JOINED_LEFT], rows[JOINED_RIGHT]);
}

/* ---- By a foreign key ---- */

/* A left row's foreign key, the right row of that key, and the left row's entry in by_key. Each is
 * null if there is none. */
struct link {
    leat_bytes foreign, right, entry;
};

static leat_status find_link(const struct join_tables *join, leat_context *ctx,
                             struct field_watch *watch, const leat_record *left, struct link *link)
{
    *link = (struct link){0};
    if (left->value.data == NULL) {
        return LEAT_OK;
    }
    TRY(joined_partner(ctx, join->key, watch, left, &link->foreign));
    if (link->foreign.data == NULL) {
        return LEAT_OK;
    }
    struct stored_key begin = stored_key_begin(ctx, link->foreign, 0);
    link->entry = joined_bytes(ctx, stored_key_bytes(&begin), left->key);
    if (link->entry.size + HEAD_SIZE > STORED_KEY_LIMIT) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "the key and the field \"%s\" have %zu bytes together; a store takes %d",
                         join->key, link->entry.size, STORED_KEY_LIMIT - HEAD_SIZE);
    }
    return joined_row(join->tables[JOINED_RIGHT], link->foreign, &link->right);
}

static leat_status move_entry(const struct join_tables *join, leat_bytes from, leat_bytes to)
{
    if (leat_bytes_equal(from, to)) {
        return LEAT_OK;
    }
    if (from.data != NULL) {
        TRY(leat_remove(join->by_key, from));
    }
    return to.data != NULL ? leat_put(join->by_key, to, (leat_bytes){"", 0}) : LEAT_OK;
}

static leat_status change_left(struct join_tables *join, leat_context *ctx,
                               const leat_record *record)
{
    struct link link, old_link;
    leat_record old = {.key = record->key};
    TRY(find_link(join, ctx, &join->watch, record, &link));
    TRY(joined_row(join->tables[JOINED_LEFT], stored_key_of(record->key), &old.value));
    if (old.value.data != NULL && record->value.data != NULL &&
        leat_bytes_equal(old.value, record->value)) {
        return LEAT_OK;
    }
    TRY(find_link(join, ctx, NULL, &old, &old_link));
    if (record->value.data != NULL && link.right.data == NULL) {
        leat_report_key(ctx, link.foreign, LEAT_KEY_MISSED);
        matching_new_row(&join->matching, ctx, false, link.foreign);
    }
    bool before = exists(join, old.value, old_link.right);
    TRY(move_entry(join, old_link.entry, link.entry));
    TRY(leat_put(join->tables[JOINED_LEFT], stored_key_of(record->key), record->value));
    return report(join, ctx, record, before, record->value, link.right);
}

/* Opens a cursor on the entries of by_key that name `right_key` and come after `last`. */
static leat_status open_entries(const struct join_tables *join, leat_context *ctx,
                                leat_bytes right_key, leat_bytes last, leat_cursor **cursor)
{
    struct stored_key end = stored_key_begin(ctx, right_key, 0);
    end.data[end.size - 1] = 1; /* behind all that begins with K */
    return leat_scan(join->by_key, joined_bytes(ctx, last, (leat_bytes){"", 1}),
                     stored_key_bytes(&end), 0, cursor);
}

/* Sets the timers of the next left rows that name `right_key`: of those whose entries in by_key lie
 * behind `last`. */
static leat_status set_reports(const struct join_tables *join, leat_context *ctx, leat_bytes head,
                               leat_bytes right_key, leat_bytes last)
{
    leat_cursor *cursor = NULL;
    leat_bytes entry, empty;
    leat_status status = open_entries(join, ctx, right_key, last, &cursor);
    for (int n = 1; status == LEAT_OK && n <= BATCH; n++) {
        status = leat_next(cursor, &entry, &empty);
        if (status == LEAT_OK) {
            leat_bytes key = joined_bytes(ctx, head, entry);
            status = leat_timer_set(ctx, LEAT_WALL_TIME, TIMER_REPORT, 0, key);
            if (status == LEAT_OK && n == BATCH) {
                status = leat_timer_set(ctx, LEAT_WALL_TIME, TIMER_MORE, 0, key);
            }
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Reports the first left rows of a changed right row without timers, and moves `*last` from the
 * prefix of their entries to the last of them. Returns LEAT_NOT_FOUND if no row is left. */
static leat_status report_at_once(struct join_tables *join, leat_context *ctx,
                                  const leat_record *right, bool before, leat_bytes *last)
{
    const size_t prefix_size = last->size;
    leat_cursor *cursor = NULL;
    leat_status status = open_entries(join, ctx, right->key, *last, &cursor);
    for (size_t n = 0, size = 0; status == LEAT_OK && n < BATCH && size < JOINED_AT_ONCE_SIZE;
         n++) {
        leat_bytes entry, left;
        status = leat_next(cursor, &entry, &left);
        if (status != LEAT_OK) {
            break;
        }
        *last = scratch_copy(ctx, entry.data, entry.size);
        const leat_record result = {stored_after(*last, prefix_size),
                                    .timestamp_ms = right->timestamp_ms};
        status = joined_row(join->tables[JOINED_LEFT], stored_key_of(result.key), &left);
        size += left.size + right->value.size;
        status =
            status == LEAT_OK ? report(join, ctx, &result, before, left, right->value) : status;
    }
    leat_cursor_close(cursor);
    return status;
}

static leat_status change_right(struct join_tables *join, leat_context *ctx,
                                const leat_record *record)
{
    leat_bytes old;
    TRY(joined_row(join->tables[JOINED_RIGHT], record->key, &old));
    if (record->key.size == 0 || (old.data == NULL && record->value.data == NULL)) {
        return LEAT_OK;
    }
    bool removes = record->value.data == NULL;
    count_change(join, ctx, (old.data == NULL) - removes);
    leat_report_key(ctx, record->key, removes ? LEAT_KEY_ROW_REMOVED : LEAT_KEY_ROW);
    if (old.data != NULL && !removes && leat_bytes_equal(old, record->value)) {
        return LEAT_OK;
    }
    if (old.data == NULL) { /* If a left row names it, the report of that row says so. */
        matching_new_row(&join->matching, ctx, true, record->key);
    }
    struct stored_key head = {leat_scratch(ctx, HEAD_SIZE), 0};
    stored_key_add_time(&head, record->timestamp_ms);
    head.data[head.size++] = old.data != NULL;
    TRY(leat_put(join->tables[JOINED_RIGHT], record->key, record->value));
    struct stored_key entries = stored_key_begin(ctx, record->key, 0);
    leat_bytes last = stored_key_bytes(&entries);
    leat_status status = join->stops_at_failure
                             ? report_at_once(join, ctx, record, old.data != NULL, &last)
                             : LEAT_OK;
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    return set_reports(join, ctx, stored_key_bytes(&head), record->key, last);
}

/* Reports what a change of the right row made of one left row. `result` has the left key. */
static leat_status report_left(struct join_tables *join, leat_context *ctx,
                               const leat_record *result, leat_bytes entry, leat_bytes right_key,
                               bool before)
{
    leat_record left = {.key = result->key};
    struct link link;
    leat_status status =
        joined_row(join->tables[JOINED_LEFT], stored_key_of(left.key), &left.value);
    if (status == LEAT_OK) {
        status = find_link(join, ctx, NULL, &left, &link);
    }
    if (status != LEAT_OK || leat_bytes_equal(link.entry, entry)) {
        return status == LEAT_OK ? report(join, ctx, result, before, left.value, link.right)
                                 : status;
    }
    /* The left row has changed in between, and reported what it is now. But if the right row had
       gone, it did not see that there was a result which ended. */
    leat_bytes right;
    status = joined_row(join->tables[JOINED_RIGHT], right_key, &right);
    bool unseen =
        join->needed[JOINED_RIGHT] && right.data == NULL && !exists(join, left.value, link.right);
    return status == LEAT_OK && unseen
               ? report(join, ctx, result, before, (leat_bytes){0}, (leat_bytes){0})
               : status;
}

static leat_status tables_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    struct join_tables *join = self;
    leat_record result = {0};
    leat_bytes head = {timer->key.data, HEAD_SIZE}, rest = timer->key, right_key;
    if (!stored_take_time(&rest, &result.timestamp_ms) || rest.size == 0) {
        return LEAT_OK; /* one of an operator that the node had before */
    }
    bool before = *(const unsigned char *)rest.data != 0;
    leat_bytes entry = {(const char *)rest.data + 1, rest.size - 1};
    result.key = entry;
    if (!stored_key_take(ctx, &result.key, &right_key)) {
        return LEAT_OK; /* the same */
    }
    return timer->id == TIMER_MORE ? set_reports(join, ctx, head, right_key, entry)
                                   : report_left(join, ctx, &result, entry, right_key, before);
}

/* A key that both tables have is reported with the left one. */
static leat_status rewrite_row(void *self, leat_context *ctx, const leat_record *cause,
                               size_t store, leat_bytes *key, size_t *rows)
{
    struct join_tables *join = self;
    leat_record left = *cause;
    struct link link = {0};
    left.key = stored_record_key(*key);
    *rows += 1;
    TRY(joined_row(join->tables[JOINED_LEFT], *key, &left.value));
    if (store == JOINED_RIGHT && left.value.data != NULL) {
        return LEAT_OK;
    }
    if (join->key[0] != 0) {
        TRY(find_link(join, ctx, NULL, &left, &link));
    } else if (left.key.size > 0 || left.value.data == NULL) {
        TRY(joined_row(join->tables[JOINED_RIGHT], *key, &link.right));
    }
    return report(join, ctx, &left, true, left.value, link.right);
}

static leat_status tables_resume(void *self, leat_context *ctx, const leat_record *record,
                                 leat_bytes position)
{
    const struct join_tables *join = self;
    const struct rewrite rewrite = {join->tables, join->key[0] != 0 ? 1 : 2, rewrite_row, self};
    return rewrite_step(&rewrite, ctx, record, position);
}

static leat_status tables_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct join_tables *join = self;
    bool foreign = join->key[0] != 0, is_left = record->input == JOINED_LEFT;
    leat_status status = stored_check_key(ctx, record->key, "a row of a table needs one");
    if (status == LEAT_OK && record->value.data != NULL && !(foreign && is_left)) {
        status = joined_check_json(ctx, record->value);
    }
    leat_record completed;
    if (status == LEAT_OK && unchanged_note(record).data != NULL) {
        leat_bytes old;
        status = joined_row(join->tables[record->input], stored_key_of(record->key), &old);
        completed = *record;
        completed.value = status == LEAT_OK ? unchanged_complete(ctx, record, old) : record->value;
        record = &completed;
    }
    if (status != LEAT_OK) {
        return status;
    }
    return !foreign  ? change_row(join, ctx, record)
           : is_left ? change_left(join, ctx, record)
                     : change_right(join, ctx, record);
}

static const leat_param params[] = {
    {"type", LEAT_PARAM_ENUM, "inner",
     "inner|left|outer: a result exists if both rows do, the left one does, or either"},
    {"key", LEAT_PARAM_STRING, "",
     "foreign key: field of the left value that names the right row; not with outer"},
    MATCHING_PARAMETER,
    {0},
};

static const leat_port inputs[] = {
    {"left", LEAT_TABLE "the newest JSON value of each key; null removes the row"},
    {"right", LEAT_TABLE "the same"},
    {0},
};

static const leat_port outputs[] = {
    {"out", LEAT_TABLE "{\"left\":...,\"right\":...}; null when a result ceases to exist"},
    {0},
};

static const leat_store_spec stores[] = {
    {"left", "the record key -> the left row", 0},
    {"right", "the record key -> the right row", 0},
    {"by_key", "foreign key, left key -> empty; only with `key`", 0},
    {0},
};

LEAT_OPERATOR(.name = "join_tables", .version = "0.1.0",
              .summary = "joins two tables into one, by key or by a foreign key", .params = params,
              .inputs = inputs, .outputs = outputs, .stores = stores, .init = tables_init,
              .process = tables_process, .timer = tables_timer, .close = free);
