/* SPDX-License-Identifier: Apache-2.0 */
/*
 * distinct: passes the first record with a key, or with a value of a JSON field. See README.md.
 *
 * With a ttl the ids lie in buckets, by the stream time at which they were passed. So a whole
 * bucket is over at once, and one timer removes it. That may lag, since lookups compare times.
 */
#include "base/fields.h"
#include "base/plain_number.h"
#include "base/stored.h"
#include "base/try.h"
#include "record/bytes.h"
#include "record/extensions/fields.h"
#include "record/extensions/notes.h"
#include "record/extensions/parts.h"
#include "record/extensions/timer_roles.h"
#include "record/extensions/wording.h"

#include <stdlib.h>
#include <string.h>

enum { KEY_LIMIT = 64 * 1024, TIME_SIZE = 8, REMOVED_AT_ONCE = 250 };

struct distinct {
    leat_json_field field; /* name "" = the record key */
    int64_t ttl;           /* 0 = for ever */
    struct field_watch watch;
    leat_store *seen, *recent, *settings;
    bool is_strict; /* The value of an id ends with the timestamp of the record that passed. */
    bool note_ttl;  /* The store `settings` does not have this ttl yet. */
    /* No id lies in a bucket outside this range. It never shrinks, so an undo leaves it right. */
    uint64_t first_bucket, last_bucket;
};

static const leat_bytes ttl_key = {"ttl", 3};

/* The ttl with which the ids were stored, or -1 for another one than now. An older release has
 * noted none, and neither has a node that never had one. */
static leat_status find_stored_ttl(const struct distinct *distinct, int64_t *ttl, bool *noted)
{
    leat_bytes value;
    leat_status status = leat_get(distinct->settings, ttl_key, &value);
    *noted = status == LEAT_OK && stored_take_time(&value, ttl);
    if (status != LEAT_NOT_FOUND) {
        return status;
    }
    status = stored_find_any(distinct->ttl > 0 ? distinct->seen : distinct->recent);
    *ttl = status == LEAT_OK ? -1 : distinct->ttl;
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status check_ttl(struct distinct *distinct, leat_context *ctx)
{
    int64_t before = 0;
    bool noted = false;
    leat_status status = leat_store_open(ctx, "settings", &distinct->settings);
    if (status == LEAT_OK) {
        status = find_stored_ttl(distinct, &before, &noted);
    }
    leat_declare_premise(ctx, distinct->ttl < INT64_MAX ? distinct->ttl + 1 : INT64_MAX,
                         status == LEAT_OK && before != distinct->ttl,
                         "its ttl was changed, so it forgets the state of what it has seen, and "
                         "duplicates of earlier records pass");
    distinct->note_ttl = before != distinct->ttl || (!noted && distinct->ttl > 0);
    return status;
}

static void include_bucket(struct distinct *distinct, uint64_t bucket)
{
    distinct->first_bucket = bucket < distinct->first_bucket ? bucket : distinct->first_bucket;
    distinct->last_bucket = bucket > distinct->last_bucket ? bucket : distinct->last_bucket;
}

/* Includes the first bucket of the store, or with LEAT_REVERSE its last. */
static leat_status include_stored_bucket(struct distinct *distinct, uint32_t flags)
{
    leat_cursor *cursor = NULL;
    leat_bytes key, value;
    uint64_t bucket = 0;
    TRY(leat_scan(distinct->recent, (leat_bytes){0}, (leat_bytes){0}, flags, &cursor));
    leat_status status = leat_next(cursor, &key, &value);
    if (status == LEAT_OK && stored_take(&key, &bucket, TIME_SIZE)) {
        include_bucket(distinct, bucket);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status open_stores(struct distinct *distinct, leat_context *ctx)
{
    TRY(leat_store_open(ctx, "seen", &distinct->seen));
    TRY(leat_store_open(ctx, "recent", &distinct->recent));
    distinct->first_bucket = UINT64_MAX;
    TRY(include_stored_bucket(distinct, 0));
    TRY(include_stored_bucket(distinct, LEAT_REVERSE));
    return check_ttl(distinct, ctx);
}

/* Forwards a record that is the first of its id. */
static leat_status pass(struct distinct *distinct, leat_context *ctx, const leat_record *record)
{
    TRY(leat_forward(ctx, 0, record));
    if (!distinct->note_ttl) {
        return LEAT_OK;
    }
    unsigned char value[TIME_SIZE];
    stored_put(value, (uint64_t)distinct->ttl, TIME_SIZE);
    distinct->note_ttl = false; /* If the record is undone, the next start notes it. */
    return leat_put(distinct->settings, ttl_key, (leat_bytes){value, sizeof value});
}

/* An id of `field` does not tell the key of its record, so every task gets it. A timer is that of a
   whole bucket. */
static leat_status distinct_find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    const struct distinct *distinct = self;
    (void)ctx;
    if (distinct->field.name[0] != 0 || stored->timer != NULL || stored_is_in(stored, "settings")) {
        return LEAT_NOT_FOUND;
    }
    stored->record_key = stored_is_in(stored, "seen") ? stored_record_key(stored->key)
                                                      : stored_after(stored->key, TIME_SIZE);
    return LEAT_OK;
}

static leat_status distinct_init(leat_context *ctx, void **self)
{
    leat_declare_flags(ctx, LEAT_NODE_SHORT_VIEWS | LEAT_NODE_NO_CACHE | NODE_FINDS_LATE_ROWS);
    leat_declare_time(ctx, leat_param_int(ctx, "ttl") > 0 ? LEAT_TIME_EXPIRES : LEAT_TIME_UNUSED,
                      0);
    leat_declare_timer_roles(ctx, (struct leat_timer_roles){.may_lag = true});
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    leat_declare_passes_fields(ctx, 0);
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY, 0);
    const char *field = leat_param_string(ctx, "field");
    if (field[0] != 0) {
        leat_declare_flags(ctx, NODE_STATE_BY_FIELD);
        leat_name_id_field(ctx, fields_without_root(field));
    } else {
        leat_declare_parts(ctx, LEAT_PARTS_NEEDS_KEY, 0);
    }
    struct distinct *distinct = calloc(1, sizeof *distinct);
    if (distinct == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    distinct->field = (leat_json_field){.name = field};
    distinct->ttl = leat_param_int(ctx, "ttl");
    distinct->is_strict = leat_is_strict(ctx);
    leat_declare_keys(ctx, distinct->ttl);
    leat_declare_split(ctx, distinct_find_key);
    leat_declare_state(ctx, 1, NULL, 0); /* Another `field` may well hold the same ids. */
    leat_status status = open_stores(distinct, ctx);
    if (status != LEAT_OK) {
        free(distinct);
        return status;
    }
    *self = distinct;
    return LEAT_OK;
}

/* What two records must share to be the same. A number such as 21.0 is stored as 21, but the store
   may have its `spelling` too, from a string or from 0.6.0. That is null for any other id. */
static leat_status identity_of(struct distinct *distinct, leat_context *ctx,
                               const leat_record *record, leat_bytes *identity,
                               leat_bytes *spelling)
{
    *identity = record->key;
    leat_json_field field = distinct->field;
    bool by_field = field.name[0] != 0;
    if (by_field) {
        TRY(fields_require(ctx, record, record->value, &field, &distinct->watch, 1));
        *identity = leat_json_bytes(ctx, &field);
    }
    if (by_field && field.kind == LEAT_JSON_NUMBER && field.text.size <= KEY_LIMIT - TIME_SIZE) {
        char *plain = leat_scratch(ctx, field.text.size + PLAIN_NUMBER_GROWTH);
        *identity = (leat_bytes){plain, plain_number_write(field.text, plain)};
        *spelling = leat_bytes_equal(*identity, field.text) ? (leat_bytes){0} : field.text;
    }
    const char *what = by_field ? "the field" : "the key";
    if (identity->data == NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s is null; distinct has nothing to tell it by%s",
                         what,
                         by_field ? ""
                                  : leat_words_either(ctx, ", so give the node \"by\" with a field",
                                                      ", so write by = 'FIELD' in the WITH"));
    }
    int limit = distinct->ttl > 0 ? KEY_LIMIT - TIME_SIZE : KEY_LIMIT;
    if (identity->size > (size_t)limit) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "%s has %zu bytes; a store takes 1 to %d", what,
                         identity->size, limit);
    }
    return LEAT_OK;
}

/* Drops a repeat. It is late if it is older than the record that has passed, whose timestamp may be
   in `rest`. */
static leat_status drop(leat_context *ctx, const leat_record *record, leat_bytes rest)
{
    enum { NO_OUTPUT = 1 };
    int64_t passed_ms = 0;
    if (stored_take_time(&rest, &passed_ms) && record->timestamp_ms >= 0 &&
        record->timestamp_ms < passed_ms && leat_is_strict(ctx)) {
        leat_report_late(ctx, NO_OUTPUT, passed_ms - record->timestamp_ms);
    } else {
        leat_count_filtered(ctx);
    }
    return LEAT_OK;
}

/* ---- For a time ---- */

static leat_status set_timer(const struct distinct *distinct, leat_context *ctx, uint64_t bucket)
{
    unsigned char key[TIME_SIZE];
    int64_t end = 0;
    if (__builtin_add_overflow(bucket, distinct->ttl, &end)) {
        end = INT64_MAX;
    }
    stored_put(key, bucket, TIME_SIZE);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, end, (leat_bytes){key, sizeof key});
}

/* Whether the id was passed less than ttl from `now`. Partitions may be ahead of each other, so the
   next bucket counts too. The record's bucket comes last, which saves the put that follows a
   search. `key` has room for the bucket in front. */
static leat_status find_recent(const struct distinct *distinct, uint64_t bucket, uint64_t now,
                               unsigned char *key, size_t size, bool *found, leat_bytes *rest)
{
    const uint64_t ttl = (uint64_t)distinct->ttl, buckets[] = {bucket - ttl, bucket + ttl, bucket};
    *found = false;
    for (int i = 0; i < 3 && !*found; i++) {
        if (buckets[i] < distinct->first_bucket || buckets[i] > distinct->last_bucket) {
            continue;
        }
        leat_bytes value;
        uint64_t passed = 0;
        stored_put(key, buckets[i], TIME_SIZE);
        leat_status status = leat_get(distinct->recent, (leat_bytes){key, size}, &value);
        if (status == LEAT_OK && stored_take(&value, &passed, TIME_SIZE)) {
            *found = (now > passed ? now - passed : passed - now) < ttl;
            *rest = value;
        } else if (status != LEAT_NOT_FOUND) {
            return status;
        }
    }
    return LEAT_OK;
}

/* Returns the event time of a record. A timer's result comes 1 ms before the stream time reaches
   its timestamp. */
static int64_t event_time(leat_context *ctx, const leat_record *record)
{
    int64_t now = leat_stream_time(ctx);
    return now == record->timestamp_ms - 1 ? record->timestamp_ms : now;
}

static leat_status pass_recent(struct distinct *distinct, leat_context *ctx,
                               const leat_record *record, leat_bytes identity, leat_bytes spelling)
{
    if (record->timestamp_ms < 0) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the record has no timestamp; a ttl needs one");
    }
    const uint64_t ttl = (uint64_t)distinct->ttl, now = (uint64_t)event_time(ctx, record);
    const uint64_t bucket = (now + ttl - 1) / ttl * ttl;
    size_t size = TIME_SIZE + identity.size;
    unsigned char *key = leat_scratch(ctx, size + spelling.size), value[2 * TIME_SIZE];
    leat_bytes rest = {0};
    bool found = false;
    if (spelling.data != NULL) {
        memcpy(key + TIME_SIZE, spelling.data, spelling.size);
        TRY(find_recent(distinct, bucket, now, key, TIME_SIZE + spelling.size, &found, &rest));
    }
    memcpy(key + TIME_SIZE, identity.data, identity.size);
    TRY(found ? LEAT_OK : find_recent(distinct, bucket, now, key, size, &found, &rest));
    if (found) {
        return drop(ctx, record, rest);
    }
    stored_put(key, bucket, TIME_SIZE);
    stored_put(value, now, TIME_SIZE);
    stored_put(value + TIME_SIZE, (uint64_t)record->timestamp_ms, TIME_SIZE);
    include_bucket(distinct, bucket);
    TRY(leat_put(distinct->recent, (leat_bytes){key, size},
                 (leat_bytes){value, distinct->is_strict ? sizeof value : TIME_SIZE}));
    TRY(set_timer(distinct, ctx, bucket));
    return pass(distinct, ctx, record);
}

/* Removes a bucket that is over, in steps, so that a large one is no long callback. */
static leat_status distinct_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    const struct distinct *distinct = self;
    leat_cursor *cursor = NULL;
    leat_bytes found, value;
    char *key = leat_scratch(ctx, KEY_LIMIT);
    leat_status status =
        leat_scan(distinct->recent, timer->key, (leat_bytes){0}, LEAT_PREFIX, &cursor);
    for (int i = 0; status == LEAT_OK && i < REMOVED_AT_ONCE; i++) {
        status = leat_next(cursor, &found, &value);
        if (status == LEAT_OK) {
            memcpy(key, found.data, found.size); /* a view ends with the write */
            status = leat_remove(distinct->recent, (leat_bytes){key, found.size});
        }
    }
    if (status == LEAT_OK) { /* perhaps more are left */
        status = leat_timer_set(ctx, timer->kind, timer->id, timer->time_ms, timer->key);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* ---- For ever ---- */

static leat_status distinct_process(void *self, leat_context *ctx, const leat_record *record)
{
    struct distinct *distinct = self;
    leat_bytes identity, spelling = {0};
    leat_bytes before;
    TRY(identity_of(distinct, ctx, record, &identity, &spelling));
    leat_report_key(ctx, identity, LEAT_KEY_STATE);
    if (distinct->ttl > 0) {
        return pass_recent(distinct, ctx, record, identity, spelling);
    }
    identity = stored_key_of(identity);
    leat_status status =
        spelling.data == NULL ? LEAT_NOT_FOUND : leat_get(distinct->seen, spelling, &before);
    status = status == LEAT_NOT_FOUND ? leat_get(distinct->seen, identity, &before) : status;
    if (status != LEAT_NOT_FOUND) {
        return status == LEAT_OK ? drop(ctx, record, before) : status;
    }
    unsigned char time[TIME_SIZE];
    stored_put(time, (uint64_t)record->timestamp_ms, TIME_SIZE);
    bool keeps_time = distinct->is_strict && record->timestamp_ms >= 0;
    TRY(leat_put(distinct->seen, identity, (leat_bytes){time, keeps_time ? sizeof time : 0}));
    return pass(distinct, ctx, record);
}

static const leat_param params[] = {
    {"field", LEAT_PARAM_STRING, "",
     "field of the JSON value that tells records apart; \"\" is the record key"},
    {"ttl", LEAT_PARAM_DURATION, "0ms",
     "how long a record is remembered once it was passed, in event time; 0ms = for ever"},
    {0},
};

static const leat_store_spec stores[] = {
    {"seen", "without ttl: the key or field -> empty, for every one seen", 0},
    {"recent", "with ttl: a time and the key or field -> when it was passed", 0},
    {"settings", "\"ttl\" -> the ttl of the last record that was passed, if it ever had one", 0},
    {0},
};

LEAT_OPERATOR(.name = "distinct", .version = "0.2.0",
              .summary = "passes the first record with a key or JSON field, unchanged",
              .params = params, .stores = stores, .init = distinct_init,
              .process = distinct_process, .timer = distinct_timer, .close = free);
