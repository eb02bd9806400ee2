/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_keyed: runs SQL on each record and on a state of its key, which may end. See README.md.
 *
 * Invariants
 *  - When a state ends depends on itself and its key alone, so that it can be found out again.
 *  - A state that ends has a timer at that time or earlier. The timer may be too early, or be left
 *    from a state that is gone: its callback looks.
 */
#include "base/stored.h"
#include "base/try.h"
#include "record/extensions/notes.h"
#include "record/extensions/parts.h"
#include "record/extensions/store_format.h"
#include "record/extensions/timer_roles.h"
#include "sql_base/compile/tombstones.h"
#include "sql_base/statement.h"
#include "state_text.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define NEVER INT64_MAX

struct keyed {
    struct database database;
    struct statement state, select, until, end; /* but for `state` they may be missing */
    leat_store *store;
    bool has_open_fields; /* `until` or `end` may read a field that no state has had yet. */
    bool settled_fields[FIELD_LIMIT];
};

static void keyed_close(void *self)
{
    struct keyed *keyed = self;
    statement_finish(&keyed->state);
    statement_finish(&keyed->select);
    statement_finish(&keyed->until);
    statement_finish(&keyed->end);
    database_close(&keyed->database);
    free(keyed);
}

static bool is_given(leat_context *ctx, const char *name)
{
    return leat_param_string(ctx, name)[0] != 0;
}

static leat_status prepare_all(struct keyed *keyed, leat_context *ctx)
{
    struct database *database = &keyed->database;
    database->purpose = PURPOSE_COPY;
    leat_status status = statement_prepare_expression(&keyed->state, database, ctx, "state");
    database->purpose = PURPOSE_OPERAND;
    if (status == LEAT_OK && is_given(ctx, "select")) {
        status = statement_prepare(&keyed->select, database, ctx, "select");
    }
    if (status == LEAT_OK && is_given(ctx, "until")) {
        database->state_alone = true;
        status = statement_prepare_expression(&keyed->until, database, ctx, "until");
        database->state_alone = false;
        keyed->has_open_fields = true;
    }
    if (status == LEAT_OK && is_given(ctx, "end")) {
        database->without_record = true;
        status = is_given(ctx, "until")
                     ? statement_prepare(&keyed->end, database, ctx, "end")
                     : leat_fail(ctx, LEAT_ERR_FATAL, "\"end\" has no effect without \"until\"");
    }
    return status;
}

static leat_status keyed_read(void *self, leat_context *ctx, leat_bytes from, leat_bytes to);

static leat_status keyed_init(leat_context *ctx, void **self)
{
    leat_declare_older_formats(ctx);
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE | NODE_QUERIES_AT_TIMERS);
    leat_declare_time(ctx,
                      is_given(ctx, "end")     ? LEAT_TIME_RELEASES
                      : is_given(ctx, "until") ? LEAT_TIME_EXPIRES
                                               : LEAT_TIME_UNUSED,
                      0);
    leat_declare_timer_roles(ctx, (struct leat_timer_roles){.may_lag = !is_given(ctx, "end")});
    struct keyed *keyed = calloc(1, sizeof *keyed);
    if (keyed == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_declare_keys(ctx, 0);
    leat_declare_parts(ctx, LEAT_PARTS_NEEDS_KEY, 0);
    leat_declare_reader(ctx, keyed_read);
    leat_declare_split(ctx, stored_find_plain_key);
    leat_declare_state(ctx, 1, NULL, 0); /* Only the user knows what a state's text means. */
    leat_status status = database_open(&keyed->database, ctx, true);
    if (status == LEAT_OK) {
        status = prepare_all(keyed, ctx);
    }
    if (status == LEAT_OK) {
        status = leat_store_open(ctx, "state", &keyed->store);
    }
    if (status != LEAT_OK) {
        keyed_close(keyed);
        return status;
    }
    if ((keyed->select.tree == NULL) != (keyed->end.tree == NULL)) {
        statement_declare_fields(keyed->end.tree == NULL ? &keyed->select : &keyed->end, ctx);
    }
    statement_declare_time_column(&keyed->select, ctx, false);
    statement_declare_time_column(&keyed->end, ctx, true);
    if (keyed->select.tree != NULL) {
        leat_declare_parts(ctx, tombstones_parts(&keyed->select), 0);
    }
    if (keyed->end.tree != NULL) {
        leat_declare_parts(ctx, tombstones_parts(&keyed->end) & LEAT_PARTS_MAKES_TOMBSTONES, 0);
    }
    if (keyed->select.assigns_time || keyed->end.assigns_time) {
        leat_declare_parts(ctx, LEAT_PARTS_SETS_TIMESTAMPS, 0);
    }
    bool sets_key = keyed->select.names_key || keyed->end.names_key;
    leat_declare_flags(
        ctx, keyed->select.computes_key || keyed->end.computes_key ? NODE_COMPUTES_KEY : 0);
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, -1);
    leat_declare_output(ctx, 0,
                        (sets_key ? 0 : LEAT_PORT_KEEPS_KEY) |
                            (is_given(ctx, "select") ? 0 : LEAT_PORT_AT_CLOSE),
                        0);
    *self = keyed;
    return LEAT_OK;
}

/* ---- The next state. A state is passed in its stored form, and null is none. ---- */

static void show_state(struct keyed *keyed, leat_bytes state)
{
    struct database_row *row = &keyed->database.row;
    row->state = state_text_read(state, &row->state_mark);
}

static leat_status keep_value(struct keyed *keyed, leat_context *ctx, struct sql_value *value,
                              leat_bytes *state)
{
    if (value->kind == KIND_BYTES || (value->kind == KIND_REAL && isinf(value->real))) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "state is %s; expected a text or a number",
                         value->kind == KIND_BYTES ? "a BLOB" : "infinite");
    }
    return state_text_write(&keyed->database.context, *value, state)
               ? LEAT_OK
               : statement_fail(&keyed->state);
}

/* Decides on a state for which `state` has given NULL. It stays if a computation with it lacked a
 * value. Where the NULL may be meant but need not be, the record fails. */
static leat_status take_null(struct keyed *keyed, leat_context *ctx, leat_bytes before,
                             leat_bytes *state)
{
    const struct database *database = &keyed->database;
    const struct statement_nulls *nulls = &keyed->state.nulls;
    const struct missing *missing = &database->missing;
    bool is_null_field = keyed->state.columns->field >= 0 && !missing->is_absent;
    if (missing->wrote_null || database->row.record->value.data == NULL || is_null_field ||
        (nulls->is_implied && !missing->has_field)) {
        return LEAT_OK;
    }
    if (nulls->reads_state && !nulls->is_implied &&
        (!nulls->copies || (nulls->computes && missing->is_absent))) {
        *state = before;
        return LEAT_OK;
    }
    char cause[256] = "although it has no NULL";
    if (missing->has_field) {
        (void)snprintf(cause, sizeof cause, "since the field %.200s is %s",
                       record_fields_name(database->fields, ctx, missing->field),
                       missing->is_absent ? "absent" : "null");
    }
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "state: the expression gives NULL, %s, which would remove the key's state; "
                     "write coalesce(..., state) to keep the state, or CASE WHEN ... THEN NULL "
                     "ELSE ... END to remove it",
                     cause);
}

/* What the parameter `state` makes of the record and of the state before. */
static leat_status find_state(struct keyed *keyed, leat_context *ctx, leat_bytes before,
                              leat_bytes *state)
{
    struct sql_value value;
    keyed->database.missing = (struct missing){keyed->state.nulls.needs_field};
    leat_status status = statement_compute(&keyed->state, &value);
    *state = (leat_bytes){0};
    if (status == LEAT_OK && value.kind != KIND_NULL) {
        status = keep_value(keyed, ctx, &value, state);
    } else if (status == LEAT_OK && before.data != NULL) {
        status = take_null(keyed, ctx, before, state);
    }
    statement_reset(&keyed->state);
    return status;
}

/* ---- The end of a state ---- */

/* A misspelt field of the state would be NULL, and no state would ever end. */
static void observe_end_fields(struct keyed *keyed, leat_context *ctx)
{
    struct database *database = &keyed->database;
    keyed->has_open_fields = false;
    for (int field = 0; record_fields_source(database->fields, field) != FIELD_SOURCES; field++) {
        const struct leat_json_pick *found = NULL;
        bool is_read = keyed->until.reads_field[field] ||
                       (keyed->end.tree != NULL && keyed->end.reads_field[field]);
        if (!is_read || keyed->settled_fields[field] ||
            record_fields_source(database->fields, field) != FIELD_OF_STATE) {
            continue;
        }
        const char *name = record_fields_name(database->fields, ctx, field);
        char id[256];
        (void)snprintf(id, sizeof id, "state_field:%.200s", name);
        (void)record_fields_read(database->fields, field, database->row.state, &found);
        if (found == NULL) {
            leat_expect_text(ctx, id,
                             "%s: no state had the field \"%.200s\", so state.%.200s is "
                             "NULL; write the name that the parameter state gives it",
                             keyed->until.reads_field[field] ? "until" : "end", name, name);
        }
        keyed->settled_fields[field] = !leat_expect(ctx, id, found != NULL);
        keyed->has_open_fields |= !keyed->settled_fields[field];
    }
}

/* When `state` ends, of the record's key. */
static leat_status find_end(struct keyed *keyed, leat_context *ctx, leat_bytes state,
                            int64_t *end_ms)
{
    struct database *database = &keyed->database;
    *end_ms = NEVER;
    if (keyed->until.tree == NULL || state.data == NULL) {
        return LEAT_OK;
    }
    show_state(keyed, state);
    database->context.clock_read = false;
    struct sql_value value;
    leat_status status = statement_compute(&keyed->until, &value);
    if (database->context.clock_read) {
        status =
            leat_fail(ctx, LEAT_ERR_RECORD,
                      "until asks for the present time, which is another one when it is looked "
                      "at again; keep the time in the state");
    } else if (status == LEAT_OK && !statement_make_ms(&keyed->until, "until", &value)) {
        status = leat_fail(ctx, LEAT_ERR_RECORD, "%s", database->context.error);
    } else if (status == LEAT_OK && value.kind != KIND_NULL) {
        *end_ms = value.integer;
    }
    statement_reset(&keyed->until);
    return status;
}

/* Forwards what the parameter `end` makes of a state, and removes it. */
static leat_status end_state(struct keyed *keyed, leat_context *ctx, leat_bytes key,
                             leat_bytes state, int64_t end_ms)
{
    const leat_record last = {.key = key, .timestamp_ms = end_ms > 0 ? end_ms : -1};
    leat_status status = LEAT_OK;
    uint64_t count;
    if (keyed->end.tree != NULL) {
        keyed->database.row = (struct database_row){.ctx = ctx, .record = &last};
        show_state(keyed, state);
        status = statement_forward(&keyed->end, ctx, &last, &count);
    }
    return status == LEAT_OK ? leat_remove(keyed->store, stored_key_of(key)) : status;
}

/* The state that the record finds, and its end. If that has come, the state ends first, as by its
 * timer. */
static leat_status find_before(struct keyed *keyed, leat_context *ctx, const leat_record *record,
                               leat_bytes *before, int64_t *end_ms)
{
    leat_bytes found;
    leat_status status = leat_get(keyed->store, stored_key_of(record->key), &found);
    *before = (leat_bytes){0};
    *end_ms = NEVER;
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    *before = scratch_copy(ctx, found.data, found.size);
    status = find_end(keyed, ctx, *before, end_ms);
    if (status == LEAT_OK && *end_ms != NEVER && *end_ms <= leat_stream_time(ctx)) {
        status = end_state(keyed, ctx, record->key, *before, *end_ms);
        *before = (leat_bytes){0};
        *end_ms = NEVER;
    }
    return status;
}

/* Puts the new state, and sets its timer unless there is one that is early enough. */
static leat_status put_state(struct keyed *keyed, leat_context *ctx, leat_bytes key,
                             leat_bytes state, int64_t timer_ms)
{
    int64_t end_ms;
    uint8_t mark;
    (void)state_text_read(state, &mark);
    if (mark != STATE_UNMARKED) { /* A release without marks must stop at this store. */
        TRY(leat_raise_format(ctx, keyed->store, 1));
    }
    TRY(leat_put(keyed->store, stored_key_of(key), state));
    TRY(find_end(keyed, ctx, state, &end_ms));
    if (keyed->has_open_fields && state.data != NULL) {
        observe_end_fields(keyed, ctx);
    }
    if (end_ms < timer_ms) {
        TRY(leat_timer_set(ctx, LEAT_STREAM_TIME, 0, end_ms, key));
    }
    return LEAT_OK;
}

static bool is_same(leat_bytes state, leat_bytes before)
{
    return state.data != NULL && before.data != NULL && state.size == before.size &&
           memcmp(state.data, before.data, state.size) == 0;
}

/* ---- Callbacks ---- */

static leat_status keyed_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct keyed *keyed = self;
    struct database_row *row = &keyed->database.row;
    leat_bytes before;
    leat_bytes state;
    int64_t end_ms;
    uint64_t count;
    if (record->key.data == NULL) {
        return stored_refuse_null_key(ctx, "sql_keyed");
    }
    if (keyed->until.tree != NULL && record->timestamp_ms < 0) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the record has no timestamp; \"until\" needs one");
    }
    TRY(database_bind(&keyed->database, ctx, record));
    leat_report_key(ctx, record->key, LEAT_KEY_STATE);
    leat_status status = find_before(keyed, ctx, record, &before, &end_ms);
    if (status == LEAT_OK) {
        *row = (struct database_row){.ctx = ctx, .record = record};
        show_state(keyed, before);
        row->before = row->state;
        row->before_mark = row->state_mark;
        status = find_state(keyed, ctx, before, &state);
    }
    if (status == LEAT_OK && !is_same(state, before)) {
        status = put_state(keyed, ctx, record->key, state, end_ms);
    }
    if (status == LEAT_OK && keyed->select.tree != NULL) {
        show_state(keyed, state);
        status = statement_forward(&keyed->select, ctx, record, &count);
    }
    return status;
}

static leat_status keyed_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    struct keyed *keyed = self;
    const leat_record record = {.key = timer->key, .timestamp_ms = -1};
    leat_bytes state;
    int64_t end_ms;
    leat_status status = leat_get(keyed->store, stored_key_of(timer->key), &state);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    state = scratch_copy(ctx, state.data, state.size);
    database_show(&keyed->database, ctx, &record);
    status = find_end(keyed, ctx, state, &end_ms);
    if (status != LEAT_OK || end_ms == NEVER) {
        return status;
    }
    return end_ms > timer->time_ms ? leat_timer_set(ctx, LEAT_STREAM_TIME, 0, end_ms, timer->key)
                                   : end_state(keyed, ctx, timer->key, state, end_ms);
}

/* Leaves out a state whose end has come, although its timer has not fired yet. */
static leat_status keyed_read(void *self, leat_context *ctx, leat_bytes from, leat_bytes to)
{
    struct keyed *keyed = self;
    leat_cursor *cursor = NULL;
    leat_record row = {.timestamp_ms = -1};
    leat_status status = leat_scan(keyed->store, from, to, 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &row.key, &row.value)) == LEAT_OK) {
        int64_t end_ms = NEVER;
        row.key = stored_record_key(row.key);
        const leat_record record = {.key = row.key, .timestamp_ms = -1};
        if (keyed->until.tree != NULL) {
            database_show(&keyed->database, ctx, &record);
            status =
                find_end(keyed, ctx, scratch_copy(ctx, row.value.data, row.value.size), &end_ms);
        }
        if (status == LEAT_OK && (end_ms == NEVER || end_ms > leat_stream_time(ctx))) {
            row.value = state_text_read(row.value, &(uint8_t){0});
            status = leat_forward(ctx, 0, &row);
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static const leat_param params[] = {
    {"state", LEAT_PARAM_STRING, NULL,
     "expression: the key's new state; it sees the old one as state. NULL removes it"},
    {"select", LEAT_PARAM_STRING, "SELECT * FROM record",
     "what is forwarded; sees state (new) and before (old). \"\" is nothing"},
    {"until", LEAT_PARAM_STRING, "",
     "expression over key and state: the time in ms at which the state ends; NULL is never"},
    {"end", LEAT_PARAM_STRING, "", "SELECT that runs at that time, before the state is removed"},
    {0},
};

static const leat_store_spec stores[] = {
    {"state", "the key -> its state as text", 1},
    {0},
};

LEAT_OPERATOR(.name = "sql_keyed", .version = "0.1.0",
              .summary =
                  "runs SQL on each record and on a value kept per key, which may end at a time",
              .params = params, .stores = stores, .init = keyed_init, .process = keyed_process,
              .timer = keyed_timer, .close = keyed_close);
