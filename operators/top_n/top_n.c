/* SPDX-License-Identifier: Apache-2.0 */
/* top_n: the first rows of each group of a table, a stream or a window. See README.md. */
#include "base/joined.h"
#include "base/rewrite.h"
#include "base/try.h"
#include "groups.h"
#include "record/extensions/flags.h"
#include "record/extensions/notes.h"
#include "record/extensions/parts.h"
#include "record/extensions/timer_roles.h"
#include "record/extensions/wording.h"

#include <stdlib.h>

enum { OUT, LATE };
/* A timer's key is the prefix of its group. A failure downstream drops the timer that reports a
 * window, and then another one removes it. */
enum { TIMER_REPORT, TIMER_REMOVE, TIMER_EXPIRE };

struct top_n {
    struct ranking ranking;
    leat_store *store;
    leat_store *duplicates; /* It is NULL unless the ranking is unique. */
};

/* Loads the group with whose prefix `place` begins. */
static leat_status load_at(struct top_n *top, leat_context *ctx, leat_bytes place,
                           struct group *group, int64_t *end_ms)
{
    *group = (struct group){&top->ranking, ctx, top->store};
    *end_ms = 0;
    if (!stored_key_take(ctx, &place, &group->key) ||
        (top->ranking.has_windows && !stored_take_time(&place, end_ms))) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "its state is that of other parameters; give the node a new name");
    }
    return group_load(group, *end_ms);
}

/* ---- The ttl ---- */

/* A record does not move the timer, which would cost two writes. The timer moves itself. */
static leat_status set_expiry(struct group *group)
{
    group->timer_ms = group->newest_ms + group->ranking->ttl_ms;
    return leat_timer_set(group->ctx, LEAT_STREAM_TIME, TIMER_EXPIRE, group->timer_ms,
                          group->prefix);
}

static leat_status expire_if_due(struct group *group, int64_t time_ms)
{
    if (group->timer_ms == 0 || group->newest_ms + group->ranking->ttl_ms > time_ms) {
        return LEAT_OK;
    }
    TRY(group_withdraw(group, time_ms));
    return group_remove(group);
}

static leat_status handle_expiry(struct group *group, int64_t time_ms)
{
    if (group->timer_ms != time_ms) {
        return LEAT_OK; /* A record has found the group expired. */
    }
    if (group->ranking->ttl_ms == 0) {
        group->timer_ms = 0;
        return group_save(group);
    }
    TRY(expire_if_due(group, time_ms));
    TRY(group->count > 0 ? set_expiry(group) : LEAT_OK);
    return group_save(group);
}

static leat_status apply_ttl(struct group *group, const leat_record *record)
{
    if (group->ranking->ttl_ms == 0 && group->timer_ms == 0) {
        return LEAT_OK;
    }
    if (group->ranking->ttl_ms == 0) { /* The node had a `ttl`, and may get one again. */
        group->timer_ms = 0;
        return group_save(group);
    }
    int64_t time_ms = record->timestamp_ms;
    if (time_ms < 0 || time_ms > INT64_MAX - group->ranking->ttl_ms) {
        return leat_fail(group->ctx, LEAT_ERR_RECORD,
                         "the record has no valid timestamp; a ttl needs one");
    }
    TRY(expire_if_due(group, time_ms));
    group->newest_ms = time_ms > group->newest_ms ? time_ms : group->newest_ms;
    TRY(group->timer_ms == 0 ? set_expiry(group) : LEAT_OK);
    return group_save(group);
}

/* ---- Records and timers ---- */

static leat_status process_change(const struct top_n *top, struct group *group,
                                  const leat_record *record)
{
    struct change change;
    if (!ranking_unpack(record->value, &change.removed, &change.added, &change.row)) {
        return leat_fail(group->ctx, LEAT_ERR_FATAL,
                         "a record is not a change of a table, so `table` was added while records "
                         "were on their way; give the node a new name or restore its parameters");
    }
    TRY(group_load(group, 0));
    bool was_empty = group->count == 0;
    TRY(group_change(group, change, (record->flags & RECORD_WITHOUT_RESULT) != 0 ? NULL : record));
    bool is_update = change.removed.size > 0 && change.added.size > 0;
    return top->duplicates == NULL || was_empty || is_update
               ? LEAT_OK
               : group_note_duplicates(group, top->duplicates);
}

static leat_status process_row(struct group *group, const leat_record *record)
{
    struct ranking *ranking = group->ranking;
    leat_context *ctx = group->ctx;
    struct change change = {.row = record->value};
    int64_t end_ms = 0;
    TRY(ranking_read_row(ranking, ctx, record, &change.added));
    TRY(ranking->has_windows ? ranking_read_window(ranking, ctx, &end_ms) : LEAT_OK);
    int64_t close_ms = end_ms + ranking->grace_ms;
    if (ranking->has_windows && close_ms <= leat_stream_time(ctx)) {
        leat_count(ctx, "late", 1);
        leat_report_late(ctx, LATE, leat_stream_time(ctx) - end_ms + 1);
        return leat_forward(ctx, LATE, record);
    }
    TRY(ranking_check_size(ctx, group->key, change.added));
    TRY(group_load(group, end_ms));
    TRY(apply_ttl(group, record));
    change.added = joined_bytes(ctx, change.added, order_of_record(ctx, record, group->serial));
    if (ranking->has_windows && group->count == 0) {
        TRY(leat_timer_set(ctx, LEAT_STREAM_TIME, TIMER_REPORT, close_ms, group->prefix));
        TRY(leat_timer_set(ctx, LEAT_STREAM_TIME, TIMER_REMOVE, close_ms, group->prefix));
    }
    return group_change(group, change, ranking->has_windows ? NULL : record);
}

static leat_status top_n_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct top_n *top = self;
    struct group group = {&top->ranking, ctx, top->store, record->key};
    if (record->value.data == NULL) {
        if (!leat_param_given(ctx, "table")) {
            return leat_fail(
                ctx, LEAT_ERR_RECORD,
                "the value is null; if the input is a table, in which that deletes a row, %s, "
                "which needs a reset. To leave such records out, %s",
                leat_is_view(ctx)
                    ? "declare its PRIMARY KEY"
                    : leat_words_advise(ctx, "table", "true", "write \"table\": true on the node")
                          .text,
                leat_words_advise(ctx, "table", "false", "write \"table\": false").text);
        }
        leat_count_filtered(ctx);
        return LEAT_OK;
    }
    TRY(record->key.data == NULL ? stored_refuse_null_key(ctx, "top_n")
                                 : stored_check_key(ctx, record->key, ""));
    TRY(top->ranking.is_table ? process_change(top, &group, record) : process_row(&group, record));
    leat_report_key(ctx, record->key, LEAT_KEY_STATE);
    return LEAT_OK;
}

static leat_status top_n_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    struct group group;
    int64_t end_ms = 0;
    TRY(load_at(self, ctx, timer->key, &group, &end_ms));
    if (timer->id == TIMER_EXPIRE) {
        return handle_expiry(&group, timer->time_ms);
    }
    int64_t close_ms = end_ms + group.ranking->grace_ms;
    if (timer->time_ms < close_ms) { /* The node has got a longer `grace`. */
        return leat_timer_set(ctx, LEAT_STREAM_TIME, timer->id, close_ms, timer->key);
    }
    if (timer->id == TIMER_REPORT) {
        TRY(group_show(&group, end_ms - 1));
        TRY(leat_timer_cancel(ctx, LEAT_STREAM_TIME, TIMER_REMOVE, timer->time_ms, timer->key));
    }
    return group_remove(&group);
}

/* ---- State from outside ---- */

static leat_bytes bound_of(leat_context *ctx, leat_bytes key)
{
    const struct stored_key bound = stored_key_begin(ctx, key, 0);
    return key.data == NULL ? key : stored_key_bytes(&bound);
}

/* Returns the least key after all that have the prefix, which has a byte 00. */
static leat_bytes after_prefix(leat_context *ctx, leat_bytes prefix)
{
    unsigned char *next = memcpy(leat_scratch(ctx, prefix.size), prefix.data, prefix.size);
    while (++next[prefix.size - 1] == 0) {
        prefix.size--;
    }
    return (leat_bytes){next, prefix.size};
}

static leat_status top_n_read(void *self, leat_context *ctx, leat_bytes from, leat_bytes to)
{
    struct top_n *top = self;
    to = bound_of(ctx, to);
    for (from = bound_of(ctx, from);;) {
        leat_cursor *cursor = NULL;
        leat_bytes place, summary;
        struct group group;
        TRY(leat_scan(top->store, from, to, 0, &cursor));
        leat_status status = leat_next(cursor, &place, &summary);
        leat_cursor_close(cursor);
        if (status != LEAT_OK) {
            return status == LEAT_NOT_FOUND ? LEAT_OK : status;
        }
        TRY(load_at(top, ctx, place, &group, &(int64_t){0}));
        TRY(group_show(&group, -1));
        from = after_prefix(ctx, group.prefix);
    }
}

static leat_status rewrite_group(void *self, leat_context *ctx, const leat_record *cause,
                                 size_t store, leat_bytes *key, size_t *rows)
{
    struct group group;
    (void)store;
    TRY(load_at(self, ctx, *key, &group, &(int64_t){0}));
    *key = after_prefix(ctx, group.prefix);
    *rows += group.ranking->limit;
    return group_rewrite(&group, cause);
}

static leat_status top_n_resume(void *self, leat_context *ctx, const leat_record *record,
                                leat_bytes position)
{
    struct top_n *top = self;
    return rewrite_step(&(struct rewrite){&top->store, 1, rewrite_group, self}, ctx, record,
                        position);
}

static leat_status top_n_find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    return stored->store != NULL && strcmp(stored->store, "duplicates") == 0
               ? stored_find_plain_key(self, ctx, stored)
               : stored_find_escaped_key(ctx, stored, stored->key);
}

/* ---- Opening and closing ---- */

static void declare_ports(const struct ranking *ranking, leat_context *ctx)
{
    /* With "table": false, the file says that each update is meant to count. */
    uint32_t input = (ranking->is_table ? LEAT_PORT_TABLE : 0) |
                     (leat_param_given(ctx, "table") ? 0 : LEAT_PORT_ADDS_UP) |
                     (ranking->ttl_ms > 0 ? LEAT_PORT_NEEDS_ORDER : 0);
    uint32_t no_rows = ranking->has_windows || ranking->ttl_ms > 0 ? LEAT_PARTS_NO_ROWS : 0;
    leat_declare_parts(ctx, LEAT_PARTS_RANKS | (ranking->is_table ? LEAT_PARTS_ROWS : no_rows), 0);
    leat_declare_parts(ctx, leat_param_given(ctx, "table") ? 0 : LEAT_PARTS_ASKS_TABLE, 0);
    leat_declare_parts(ctx, ranking->emits_at_commit ? LEAT_PARTS_AT_COMMIT : 0, 0);
    leat_declare_timer_roles(ctx, (struct leat_timer_roles){.first_expiry_id = TIMER_REMOVE,
                                                            .first_late_output = LATE,
                                                            .has_grace = ranking->has_windows,
                                                            .grace_ms = ranking->grace_ms});
    if (ranking->has_windows) {
        leat_declare_time(ctx, LEAT_TIME_RELEASES, 0);
        leat_declare_input(ctx, 0, input, ranking->grace_ms);
        leat_declare_output(ctx, OUT, LEAT_PORT_AT_CLOSE | LEAT_PORT_KEEPS_KEY, ranking->grace_ms);
    } else {
        leat_declare_time(ctx, ranking->ttl_ms > 0 ? LEAT_TIME_EXPIRES : LEAT_TIME_UNUSED, 0);
        leat_declare_input(ctx, 0, input, INT64_MAX);
        leat_declare_output(ctx, OUT, LEAT_PORT_TABLE, 0);
    }
    leat_declare_output(ctx, LATE, LEAT_PORT_KEEPS_KEY, 0);
    if (!ranking->is_unique) {
        leat_declare_field(ctx, LEAT_FIELD_GIVEN, ranking->rank, "");
    }
    leat_declare_passes_fields(ctx, OUT);
    leat_declare_passes_fields(ctx, LATE);
}

static void top_n_close(void *self)
{
    struct top_n *top = self;
    ranking_finish(&top->ranking);
    free(top);
}

static leat_status top_n_init(leat_context *ctx, void **self)
{
    struct top_n *top = calloc(1, sizeof *top);
    if (top == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = ranking_init(&top->ranking, ctx);
    declare_ports(&top->ranking, ctx);
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE |
                                (top->ranking.ttl_ms > 0 ? NODE_IGNORES_TIES : 0));
    status = status == LEAT_OK ? leat_store_open(ctx, "ranks", &top->store) : status;
    if (status == LEAT_OK && top->ranking.is_unique) {
        leat_declare_flags(ctx, NODE_HAS_PRIMARY_KEY);
        status = leat_store_open(ctx, "duplicates", &top->duplicates);
    }
    if (status != LEAT_OK) {
        top_n_close(top);
        return status;
    }
    ranking_declare_state(&top->ranking, ctx);
    leat_name_state_parameters(ctx, "order_by, limit, table, rank, rank_in_key, window_end");
    leat_declare_keys(ctx, top->ranking.ttl_ms);
    leat_declare_reader(ctx, top_n_read);
    if (!top->ranking.has_windows) {
        rewrite_declare(ctx, top_n_resume);
    }
    leat_declare_split(ctx, top_n_find_key);
    *self = top;
    return LEAT_OK;
}

static const leat_port outputs[] = {
    {"out", "the ranked rows"},
    {"late", "records whose window was closed, unchanged"},
    {0},
};

static const leat_store_spec stores[] = {
    {"ranks", "a group and the order of a row -> the row", 0},
    {"duplicates", "without a rank: each group that has several rows", 0},
    {0},
};

LEAT_OPERATOR(.name = "top_n", .version = "0.1.0",
              .summary = "ranks the first rows of each group of a table, a stream or a window",
              .params = ranking_parameters, .outputs = outputs, .stores = stores,
              .init = top_n_init, .process = top_n_process, .timer = top_n_timer,
              .close = top_n_close);
