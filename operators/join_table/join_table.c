/* SPDX-License-Identifier: Apache-2.0 */
/* join_table: joins each record of a stream with a row of a table. See README.md. */
#include "base/expiry.h"
#include "base/joined.h"
#include "base/try.h"
#include "record/extensions/parts.h"
#include "record/extensions/wording.h"
#include "versions.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { OUT, LATE };
enum { WAIT_TIMER = 0 };
enum { SIGNATURE_ROWS = 1, SIGNATURE_VERSIONS = 2 }; /* Rows can go on as versions of time 0. */

struct join_table {
    leat_store *table, *waiting;
    const char *key;       /* field of the left value that names the row; "" = the record key */
    int64_t wait, history; /* Without `history` it is 0, and there are no versions. */
    struct versions versions;
    struct expiry expiry;
    bool inner;
    bool versions_match; /* The node has found a version, or has warned that all are too late. */
    bool warned_behind;
    struct field_watch watch;
    struct matching matching;
};

#define AS_OF "FOR SYSTEM_TIME AS OF the stream's time column"

static const char *name_wait(leat_context *ctx)
{
    return leat_is_view(ctx) ? "the interval in the table's WATERMARK"
                             : leat_words_either(ctx, "\"wait\"", "params.wait");
}

static leat_status open_versions(struct join_table *join, leat_context *ctx)
{
    leat_cursor *cursor = NULL;
    leat_bytes key;
    join->versions.table = join->table;
    /* A left record that waits still needs the version of its time. */
    join->versions.keep_ms = join->history > join->wait ? join->history : join->wait;
    leat_status status = leat_store_open(ctx, "versions", &join->versions.store);
    if (status == LEAT_OK) {
        status = leat_store_open(ctx, "deletions", &join->versions.deletions);
    }
    if (status == LEAT_OK) {
        status = versions_any(&join->versions, &cursor, &key);
    }
    if (status == LEAT_OK && join->history == 0) {
        status = leat_fail(
            ctx, LEAT_ERR_FATAL,
            "the table was stored with %s, which cannot be removed; put it back, or read the input "
            "again after topology reset",
            leat_is_view(ctx) ? AS_OF : leat_words_either(ctx, "\"history\"", "params.history"));
    } else if (status == LEAT_OK) {
        matching_right(&join->matching, ctx, key);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static void declare_note(const struct join_table *join, leat_context *ctx)
{
    bool is_view = leat_is_view(ctx);
    const char *history = leat_words_either(ctx, "\"history\"", "params.history");
    char note[400];
    if (leat_param_int(ctx, "ttl") > 0) {
        (void)snprintf(note, sizeof note,
                       "a record is joined with the row that has arrived by then; to join the row "
                       "of its time, %s, which keeps the newest rows for ever",
                       is_view ? "leave params.ttl out, and write " AS_OF
                               : leat_words_either(ctx, "replace \"ttl\" by \"history\"",
                                                   "replace params.ttl by params.history"));
    } else if (join->history == 0) {
        (void)snprintf(note, sizeof note,
                       "a record is joined with the row that has arrived by then, which is right "
                       "for a fixed table that is loaded before the first run; if rows change, %s "
                       "%s to join the row of its time",
                       is_view ? "declare WATERMARK FOR in both inputs, and write"
                               : "and have the timestamp from which they hold, set",
                       is_view ? AS_OF : history);
    } else if (join->wait > 0) {
        (void)snprintf(note, sizeof note,
                       "with %s, the time of the table releases records too, so a result can "
                       "depend on which input was read first; remove %s unless rows come late",
                       name_wait(ctx), name_wait(ctx));
    } else {
        return;
    }
    leat_declare_note(ctx, note);
}

static void declare_ports(const struct join_table *join, leat_context *ctx)
{
    leat_declare_input(ctx, JOINED_LEFT, 0, join->history > 0 ? join->history : INT64_MAX);
    uint32_t any_key = join->key[0] != 0 ? LEAT_PORT_ANY_KEY : 0;
    leat_declare_input(ctx, JOINED_RIGHT, LEAT_PORT_TABLE | any_key, INT64_MAX);
    leat_declare_output(ctx, OUT, LEAT_PORT_KEEPS_KEY, join->wait);
    leat_declare_output(ctx, LATE, LEAT_PORT_KEEPS_KEY, 0);
    if (!leat_param_given(ctx, "history") && leat_param_int(ctx, "ttl") == 0) {
        leat_declare_parts(ctx, LEAT_PARTS_ASKS_HISTORY, 0);
    }
    declare_note(join, ctx);
}

static void declare_time(leat_context *ctx)
{
    bool waits = leat_param_int(ctx, "wait") > 0;
    if (leat_param_int(ctx, "history") > 0 || leat_param_int(ctx, "ttl") > 0) {
        leat_declare_time(ctx, LEAT_TIME_EXPIRES, 0);
    } else if (!waits) {
        leat_declare_time(ctx, LEAT_TIME_UNUSED, 0);
    }
    if (waits) {
        leat_declare_time(ctx, LEAT_TIME_RELEASES, 0);
    }
    leat_declare_time(ctx, LEAT_TIME_LOOKUP, JOINED_RIGHT);
}

/* Records may still wait after `wait` was removed, and their timers give results. */
static leat_status declare_timer_roles(const struct join_table *join, leat_context *ctx)
{
    leat_status status = stored_find_any(join->waiting);
    bool expires = join->expiry.ttl_ms > 0 || join->history > 0;
    uint32_t expiry_id = join->history > 0 ? VERSIONS_TIMER : EXPIRY_TIMER_CHECK;
    bool only_removes = expires && join->wait == 0 && status == LEAT_NOT_FOUND;
    leat_declare_timer_roles(ctx, (struct leat_timer_roles){.first_expiry_id = expiry_id,
                                                            .may_lag = only_removes,
                                                            .first_late_output = LATE});
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status table_read(void *self, leat_context *ctx, leat_bytes from, leat_bytes to)
{
    const struct join_table *join = self;
    return expiry_read(&join->expiry, ctx, from, to);
}

static leat_status table_find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    const leat_timer *timer = stored->timer;
    (void)self;
    if (expiry_is_for_all_keys(stored)) {
        return LEAT_NOT_FOUND;
    }
    bool waits = timer != NULL ? timer->id == WAIT_TIMER : stored_is_in(stored, "waiting");
    bool is_version = timer != NULL
                          ? timer->id == VERSIONS_TIMER
                          : stored_is_in(stored, "versions") || stored_is_in(stored, "deletions");
    stored->input = waits ? JOINED_LEFT : JOINED_RIGHT;
    if (waits) {
        return joined_find_key(ctx, stored, stored->key);
    }
    return is_version ? stored_find_escaped_key(ctx, stored, stored->key) : LEAT_OK;
}

static void table_close(void *self)
{
    struct join_table *join = self;
    expiry_close(&join->expiry);
    free(join);
}

static leat_status table_init(leat_context *ctx, void **self)
{
    joined_declare_fields(ctx);
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE);
    declare_time(ctx);
    if (leat_param_int(ctx, "history") == 0) {
        leat_declare_reader(ctx, table_read);
    } else if (leat_param_int(ctx, "ttl") > 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "`ttl` does not work with `history`, which keeps the newest version of "
                         "each row for ever; remove one of them");
    }
    struct join_table *join = calloc(1, sizeof *join);
    if (join == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    join->key = leat_param_string(ctx, "key");
    join->wait = joined_duration(ctx, "wait");
    join->history = joined_duration(ctx, "history");
    join->inner = strcmp(leat_param_string(ctx, "type"), "inner") == 0;
    leat_declare_keys(ctx, 0);
    leat_declare_split(ctx, table_find_key);
    leat_declare_state(ctx, join->history > 0 ? SIGNATURE_VERSIONS : SIGNATURE_ROWS,
                       &(uint32_t){SIGNATURE_ROWS}, join->history > 0 ? 1 : 0);
    leat_name_state_parameters(ctx, "history");
    declare_ports(join, ctx);
    leat_status status = leat_store_open(ctx, "table", &join->table);
    if (status == LEAT_OK) {
        status = leat_store_open(ctx, "waiting", &join->waiting);
    }
    if (status == LEAT_OK) {
        status = expiry_open(&join->expiry, ctx, join->table);
    }
    if (status == LEAT_OK) {
        status = declare_timer_roles(join, ctx);
    }
    if (status == LEAT_OK) {
        status = matching_restore(&join->matching, join->table);
    }
    if (status == LEAT_OK) {
        status = open_versions(join, ctx);
    }
    if (status != LEAT_OK) {
        table_close(join);
        return status;
    }
    *self = join;
    return LEAT_OK;
}

static leat_status complete_row(const struct join_table *join, leat_context *ctx, leat_record *row)
{
    leat_bytes old;
    bool too_early = false;
    leat_status status = join->history > 0 ? versions_get(&join->versions, ctx, row->key,
                                                          row->timestamp_ms, &old, &too_early)
                                           : joined_row(join->table, row->key, &old);
    int64_t expired_ms = EXPIRY_ALIVE;
    if (status == LEAT_OK && join->expiry.ttl_ms > 0) { /* Its removal may lag. */
        status = expiry_check(&join->expiry, ctx, row->key, &expired_ms);
    }
    if (status == LEAT_OK) {
        row->value =
            unchanged_complete(ctx, row, expired_ms == EXPIRY_ALIVE ? old : (leat_bytes){0});
    }
    return status;
}

static leat_status change_row(struct join_table *join, leat_context *ctx, const leat_record *record)
{
    bool removes = record->value.data == NULL;
    leat_status status = stored_check_key(ctx, record->key, "a row of a table needs one");
    if (status == LEAT_OK && record->key.size == 0) {
        leat_count_filtered(
            ctx); /* An empty key matches nothing, so no record will need the row. */
        return LEAT_OK;
    }
    if (status == LEAT_OK && !removes) {
        status = joined_check_json(ctx, record->value);
    }
    if (status == LEAT_OK && join->history > 0) {
        status = joined_check_time(ctx, record);
    }
    if (status == LEAT_OK && join->history > 0) {
        status = versions_expire_overdue(&join->versions, ctx, record->key, record->timestamp_ms);
    }
    leat_record row = *record;
    if (status == LEAT_OK && unchanged_note(record).data != NULL) {
        status = complete_row(join, ctx, &row);
    }
    if (status == LEAT_OK && join->expiry.ttl_ms > 0) {
        status = removes ? expiry_forget(&join->expiry, ctx, record->key)
                         : expiry_touch(&join->expiry, ctx, record->key, record->timestamp_ms,
                                        &(int64_t){0});
    }
    if (status != LEAT_OK) {
        return status;
    }
    bool newest = true;
    status = join->history > 0 ? versions_put(&join->versions, ctx, &row, &newest)
                               : leat_put(join->table, row.key, row.value);
    if (status == LEAT_OK && newest) {
        leat_report_key(ctx, record->key, removes ? LEAT_KEY_ROW_REMOVED : LEAT_KEY_ROW);
    }
    matching_right(&join->matching, ctx, record->key);
    return status;
}

/* A table that was loaded from a file has the time of its loading, which no older record sees. */
static void observe_version(struct join_table *join, leat_context *ctx, leat_bytes key, bool found)
{
    if (join->versions_match) {
        return;
    }
    if (!found) {
        leat_expect_text(
            ctx, "no_version",
            "the join has matched no left record, since the rows, such as '%s', are all later than "
            "the records; give the table's source a %s from which each row holds, or %s",
            leat_utf8_excerpt(key.data, key.size).text,
            leat_words_either(ctx, "\"timestamp\"", "WATERMARK FOR a time"),
            leat_is_view(ctx)
                ? "write FOR SYSTEM_TIME AS OF PROCTIME()"
                : leat_words_either(ctx, "leave out \"history\"", "leave out params.history"));
    }
    join->versions_match = !leat_expect(ctx, "no_version", found);
}

static leat_status remove_expired(struct join_table *join, leat_context *ctx, leat_bytes key)
{
    matching_expired(&join->matching);
    leat_report_key(ctx, key, LEAT_KEY_ROW_REMOVED);
    return leat_remove(join->table, key);
}

/* Sets `*row` to null if the row that a record has found has expired. */
static leat_status check_expiry(struct join_table *join, leat_context *ctx, leat_bytes key,
                                leat_bytes *row)
{
    int64_t expired_ms = EXPIRY_ALIVE;
    leat_status status = expiry_look_up(&join->expiry, ctx, key, &expired_ms);
    if (status != LEAT_OK || expired_ms == EXPIRY_ALIVE) {
        return status;
    }
    *row = (leat_bytes){0};
    matching_expired(&join->matching);
    return LEAT_OK;
}

/* Warns if a record without a row is far behind the node's time. With `wait` the table advances
   that time too, so rows can expire while the left input is quiet. */
static void warn_if_behind(struct join_table *join, leat_context *ctx, const leat_record *record)
{
    int64_t behind_ms = leat_stream_time(ctx) - record->timestamp_ms - join->wait;
    if (!join->warned_behind && behind_ms > join->expiry.ttl_ms / EXPIRY_STEPS_PER_TTL) {
        join->warned_behind = true;
        leat_warn_once(ctx, "behind_ttl",
                       "a left record came %" PRId64
                       " s after its wait had ended and found no row; the row may have expired "
                       "meanwhile. Raise %s by that much, or remove %s, with which the time of the "
                       "table expires rows too",
                       (behind_ms - 1) / 1000 + 1, leat_words_either(ctx, "\"ttl\"", "params.ttl"),
                       name_wait(ctx));
    }
}

static leat_status join_row(struct join_table *join, leat_context *ctx, const leat_record *record,
                            leat_bytes key)
{
    leat_bytes row;
    bool too_early = false;
    leat_status status = join->history > 0 ? versions_get(&join->versions, ctx, key,
                                                          record->timestamp_ms, &row, &too_early)
                                           : joined_row(join->table, key, &row);
    if (join->expiry.ttl_ms > 0 && status == LEAT_OK && row.data != NULL) {
        status = check_expiry(join, ctx, key, &row);
    }
    if (status != LEAT_OK) {
        return status;
    }
    if (join->history > 0 && (row.data != NULL || too_early)) {
        observe_version(join, ctx, key, !too_early);
    }
    if (row.data != NULL || too_early) {
        matching_found(&join->matching, ctx);
    } else {
        leat_report_key(ctx, key, LEAT_KEY_MISSED);
        matching_missed(&join->matching, ctx, key);
    }
    if (row.data == NULL && key.size > 0 && join->wait > 0 && join->expiry.ttl_ms > 0) {
        warn_if_behind(join, ctx, record);
    }
    if (row.data == NULL && join->inner) {
        leat_count(ctx, "unmatched", 1);
        leat_count_filtered(ctx);
        return LEAT_OK;
    }
    return joined_forward(ctx, record, joined_side(ctx, record), row);
}

static leat_status wait_for_rows(const struct join_table *join, leat_context *ctx,
                                 const leat_record *record)
{
    leat_bytes place;
    TRY(joined_place(ctx, join->waiting, record, &place));
    TRY(leat_put(join->waiting, place, stored_record(ctx, record, 0)));
    return leat_timer_set(ctx, LEAT_STREAM_TIME, WAIT_TIMER, record->timestamp_ms + join->wait,
                          place);
}

static leat_status table_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct join_table *join = self;
    TRY(join->expiry.active ? expiry_take_record(&join->expiry, ctx, record) : LEAT_OK);
    if (record->input == JOINED_RIGHT) {
        return change_row(join, ctx, record);
    }
    leat_bytes key;
    leat_status status = joined_partner(ctx, join->key, &join->watch, record, &key);
    if (status == LEAT_OK && join->key[0] == 0 && key.size > 0) {
        status = stored_check_key(ctx, key, "a join needs one");
    } else if (status == LEAT_OK && join->key[0] == 0 && join->inner) {
        status = joined_drop_keyless(ctx, key);
    }
    if (status == LEAT_OK && (join->wait > 0 || join->history > 0)) {
        status = joined_check_time(ctx, record);
    }
    if (status != LEAT_OK) {
        return status;
    }
    if (join->history > 0 && key.size > 0 &&
        leat_stream_time(ctx) > record->timestamp_ms + join->history) {
        leat_count(ctx, "late", 1);
        leat_report_late(ctx, LATE, leat_stream_time(ctx) - record->timestamp_ms);
        return leat_forward(ctx, LATE, record);
    }
    bool waits = join->wait > 0 && leat_stream_time(ctx) < record->timestamp_ms + join->wait;
    return waits ? wait_for_rows(join, ctx, record) : join_row(join, ctx, record, key);
}

static leat_status table_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    struct join_table *join = self;
    if (timer->id == VERSIONS_TIMER) {
        return versions_expire(&join->versions, ctx, timer);
    }
    if (expiry_owns(timer)) {
        bool expires = false;
        leat_status status = expiry_timer(&join->expiry, ctx, timer, &expires);
        return status == LEAT_OK && expires ? remove_expired(join, ctx, timer->key) : status;
    }
    leat_bytes stored, key;
    leat_record record;
    leat_status status = leat_get(join->waiting, timer->key, &stored);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    TRY(joined_held(ctx, timer->key, stored, &record));
    TRY(joined_partner(ctx, join->key, NULL, &record, &key));
    TRY(join_row(join, ctx, &record, key));
    return leat_remove(join->waiting, timer->key);
}

static const leat_param params[] = {
    {"type", LEAT_PARAM_ENUM, "inner",
     "inner|left: a left record without a row gives nothing, or \"right\":null"},
    {"key", LEAT_PARAM_STRING, "",
     "field of the left value that names the row; \"\" is the record key"},
    {"wait", LEAT_PARAM_DURATION, "0ms",
     "how long a left record is held for rows that come late, in event time"},
    {"history", LEAT_PARAM_DURATION, "0ms",
     "a left record joins the row of its time, and may be this far out of order; 0ms = the newest "
     "row"},
    {"ttl", LEAT_PARAM_DURATION, "0ms",
     "how long a row is kept after its last change, in event time; 0ms = for ever"},
    {0},
};

static const leat_port inputs[] = {
    {"left", "a stream of JSON values"},
    {"right", LEAT_TABLE "the newest JSON value of each key; null removes the row", .first = true},
    {0},
};

static const leat_port outputs[] = {
    [OUT] = {"out", "{\"left\":...,\"right\":...} for each left record"},
    [LATE] = {"late", "left records that are more than history behind, unchanged"},
    {0},
};

static const leat_store_spec stores[] = {
    {"table", "the record key -> the newest row", 0},
    {"waiting", "key, time, number -> a left record that waits for late rows", 0},
    {"versions", "key, time -> with history, the row from that time on", 0},
    {"touched", EXPIRY_TOUCHED, 0},
    {"settings", EXPIRY_SETTINGS, 0},
    {"deletions", "key, time -> with history, marks the version of a deletion", 0},
    {0},
};

LEAT_OPERATOR(.name = "join_table", .version = "0.1.0",
              .summary = "joins each record of a stream with a row of a table", .params = params,
              .inputs = inputs, .outputs = outputs, .stores = stores, .init = table_init,
              .process = table_process, .timer = table_timer, .close = table_close);
