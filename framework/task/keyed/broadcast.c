/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The newest version of each row has an entry of its own, so a step through a table that is not
 * ahead of the records takes one search:
 *
 *   'n', the row's key                                    its newest version
 *   'o', the size of the key in 4 bytes, the key, a time  an older version
 *
 * A version is the row's value, its time in 8 bytes, and its kind in 1 byte.
 *
 * A step that meets many deleted or future rows makes later steps use absent_rows.h. A write only
 * takes knowledge from that cache, and nothing is learnt from a write that may still be undone.
 */
#include "task/keyed/broadcast.h"

#include "base/try.h"
#include "base/wording.h"
#include "task/keyed/expiry.h"
#include "task/time/timer.h"
#include "task/work.h"

enum { TIME_SIZE = 8, TAIL_SIZE = TIME_SIZE + 1 };
/* A replaced version is kept for so long, for records that are out of order. */
enum { HISTORY_MS = 3600 * 1000 };
/* The cache is made once a step has passed over so many rows, and is dropped at this size. */
enum { MANY_ABSENT = 8, CACHE_SIZE_LIMIT = 32 << 20, STEPS_AFTER_DROP = 10000 };

/* The numbers are stored. A deletion is a tombstone without an event time of its own. */
enum version_kind { VERSION_NONE, VERSION_ROW, VERSION_TOMBSTONE, VERSION_DELETION };

struct version {
    enum version_kind kind;
    int64_t time_ms;
    leat_bytes value; /* It is null unless the version is a row. */
};

/* ---- Entries of the store ---- */

static struct bytes newest_key(struct buffer *buffer, leat_bytes name)
{
    buffer->size = 0;
    buffer_append(buffer, "n", 1);
    buffer_append(buffer, name.data, name.size);
    return (struct bytes){buffer_text(buffer), buffer->size};
}

static struct bytes older_key(struct buffer *buffer, leat_bytes name, uint64_t time_ms)
{
    buffer->size = 0;
    buffer_append(buffer, "o", 1);
    put_u32(buffer_extend(buffer, 4), (uint32_t)name.size);
    buffer_append(buffer, name.data, name.size);
    put_u64(buffer_extend(buffer, TIME_SIZE), time_ms);
    return (struct bytes){buffer->data, buffer->size};
}

static struct version decode(leat_bytes stored)
{
    if (stored.size < TAIL_SIZE) {
        return (struct version){VERSION_NONE};
    }
    const leat_bytes value = {stored.data, stored.size - TAIL_SIZE};
    const uint8_t *tail = (const uint8_t *)value.data + value.size;
    return (struct version){tail[TIME_SIZE], (int64_t)get_u64(tail),
                            tail[TIME_SIZE] == VERSION_ROW ? value : (leat_bytes){0}};
}

static struct version find_newest(struct key_state *key, leat_bytes name)
{
    struct bytes value;
    enum status status = task_read(key->instance->task, key_table(key, BROADCAST_STORE),
                                   newest_key(&key->item_keys[0], name), &value);
    return decode(status == STATUS_OK ? loans_lend(key->instance, value.data, value.size)
                                      : (leat_bytes){0});
}

/* Finds the last of the older versions up to and including a time. */
static struct version find_older(struct key_state *key, leat_bytes name, int64_t time_ms)
{
    leat_bytes found, value = {0};
    (void)key_seek(key, BROADCAST_STORE, older_key(&key->item_keys[0], name, 0),
                   older_key(&key->item_keys[1], name, (uint64_t)time_ms + 1), STORE_REVERSE, 0,
                   &found, &value);
    return decode(value);
}

/* Makes the next step look at the row. Returns false if the cache has become too large. */
static bool forget_absence(struct key_state *key, leat_bytes name)
{
    absent_rows_set(&key->absent, name, NO_ABSENCE);
    if (key->absent.size > CACHE_SIZE_LIMIT) {
        absent_rows_clear(&key->absent);
        key->steps_to_wait = STEPS_AFTER_DROP;
    }
    return key->absent.root != NULL;
}

/* Writes a version, or removes the entry for one of VERSION_NONE. */
static void write_version(struct key_state *key, leat_bytes name, bool is_newest,
                          struct version version)
{
    AUTO(buffer_finish) struct buffer value = {0};
    if (key->absent.root != NULL) {
        (void)forget_absence(key, name);
    }
    if (version.kind != VERSION_NONE) {
        buffer_append(&value, version.value.data, version.value.size);
        put_u64(buffer_extend(&value, TIME_SIZE), (uint64_t)version.time_ms);
        *buffer_extend(&value, 1) = (uint8_t)version.kind;
    }
    struct bytes place = is_newest ? newest_key(&key->item_keys[0], name)
                                   : older_key(&key->item_keys[0], name, (uint64_t)version.time_ms);
    (void)task_write(key->instance->task, key_table(key, BROADCAST_STORE), place,
                     (struct bytes){value.data, value.size});
}

/* ---- Changes ---- */

/* Lets the versions before `time_ms` be removed once no record can need them. */
static void set_timer(struct key_state *key, leat_bytes name, int64_t time_ms)
{
    const leat_timer timer = {TIMER_EXPIRY, EXPIRY_OF_VERSIONS,
                              smaller(time_ms, INT64_MAX - 1 - HISTORY_MS) + HISTORY_MS, name};
    timer_write_expiry(key->instance, &timer, true);
}

/* A deletion never precedes the row that it deletes, and never outlasts a row that follows it. */
static void add_version(struct key_state *key, leat_bytes name, struct version change)
{
    struct version newest = find_newest(key, name);
    if (change.kind == VERSION_DELETION && newest.kind != VERSION_ROW) {
        return;
    }
    if (change.kind == VERSION_DELETION) {
        change.time_ms = larger(change.time_ms, newest.time_ms);
    }
    if (change.time_ms < newest.time_ms && newest.kind == VERSION_DELETION) {
        if (change.time_ms < find_older(key, name, newest.time_ms).time_ms) {
            write_version(key, name, false, change);
            change.time_ms = newest.time_ms;
        }
    } else if (change.time_ms < newest.time_ms) {
        write_version(key, name, false, change);
        set_timer(key, name, newest.time_ms);
        return;
    } else if (change.time_ms > newest.time_ms && newest.kind != VERSION_NONE) {
        write_version(key, name, false, newest);
    }
    write_version(key, name, true, change);
    if (newest.kind != VERSION_NONE || change.kind != VERSION_ROW) {
        set_timer(key, name, change.time_ms);
    }
}

leat_status broadcast_put(struct key_state *key, const leat_record *row)
{
    struct instance *instance = key->instance;
    const char *input = instance->plugin->keyed.broadcast;
    if (row->key.data == NULL) {
        return leat_fail(
            &instance->context, LEAT_ERR_RECORD,
            "a row of the broadcast table \"%s\" has no key; write the rows with keys, as with "
            "--key of produce and try, or give them one in a node before",
            input);
    }
    const leat_bytes value = row->value.data == NULL ? (leat_bytes){0} : row->value;
    if (row->key.size > TASK_KEY_LIMIT || value.size > STORE_VALUE_LIMIT - TAIL_SIZE) {
        return leat_fail(&instance->context, LEAT_ERR_RECORD,
                         "a row of the broadcast table \"%s\" has a key of %zu and a value of %zu "
                         "bytes; the limits are %d and %d",
                         input, row->key.size, value.size, TASK_KEY_LIMIT,
                         STORE_VALUE_LIMIT - TAIL_SIZE);
    }
    if (!instance->graph_node->keeps_versions) {
        write_version(key, row->key, true,
                      (struct version){value.data == NULL ? VERSION_NONE : VERSION_ROW, 0, value});
        return LEAT_OK;
    }
    enum version_kind kind = value.data != NULL                     ? VERSION_ROW
                             : leat_is_deletion(&instance->context) ? VERSION_DELETION
                                                                    : VERSION_TOMBSTONE;
    add_version(key, row->key, (struct version){kind, larger(row->timestamp_ms, 0), value});
    return LEAT_OK;
}

void broadcast_expire(struct key_state *key, const leat_timer *timer)
{
    int64_t time_ms = timer->time_ms - HISTORY_MS;
    struct version newest = find_newest(key, timer->key);
    bool is_current = newest.time_ms <= time_ms;
    int64_t last_ms = is_current ? time_ms : find_older(key, timer->key, time_ms).time_ms - 1;
    for (struct version old; (old = find_older(key, timer->key, last_ms)).kind != VERSION_NONE;) {
        write_version(key, timer->key, false, (struct version){VERSION_NONE, old.time_ms});
    }
    if (is_current && newest.kind != VERSION_ROW) {
        write_version(key, timer->key, true, (struct version){VERSION_NONE});
    }
}

/* ---- Reading ---- */

/* Returns the time whose versions a read sees, and warns if some of them may be removed. */
static int64_t reading_time(const struct key_state *key, int64_t time_ms)
{
    const struct instance *instance = key->instance;
    if (!instance->graph_node->keeps_versions || time_ms < 0) {
        return INT64_MAX;
    }
    int64_t fired_ms =
        instance_time(instance, node_times_fired(instance->task->times, instance->node));
    if (time_ms < larger(fired_ms, 0) - HISTORY_MS &&
        time_ms + HISTORY_MS < expiry_time(instance)) {
        warnings_once(instance->task->program->warnings, instance->graph_node->name,
                      "old_broadcast_read",
                      "a record is more than an hour behind the watermark, and may miss rows of "
                      "the broadcast table that have changed since; set %s on this node to how far "
                      "records are out of order",
                      wording_key("order"));
    }
    return time_ms;
}

static leat_bytes value_at(struct key_state *key, leat_bytes name, struct version newest,
                           int64_t time_ms)
{
    return newest.time_ms <= time_ms ? newest.value : find_older(key, name, time_ms).value;
}

leat_bytes broadcast_find(struct key_state *key, leat_bytes name, int64_t time_ms)
{
    return name.data == NULL || name.size > TASK_KEY_LIMIT
               ? (leat_bytes){0}
               : value_at(key, name, find_newest(key, name), reading_time(key, time_ms));
}

/* ---- Steps ---- */

/* Goes to the next row of the store, and gives it its newest version as the value. */
static bool seek_next(struct key_state *key, leat_entry *row)
{
    struct bytes from = newest_key(&key->item_keys[0], row->name);
    from.size += row->name.data != NULL; /* With its NUL it is the next possible key. */
    return key_seek(key, BROADCAST_STORE, from, bytes_of("o"), 0, 1, &row->name, &row->value);
}

static bool may_learn(const struct key_state *key)
{
    return !key_is_queried(key) && !key_has_failed(key) &&
           !task_has_written(key->instance->task, key_table(key, BROADCAST_STORE), 0);
}

static void make_cache(struct key_state *key)
{
    if (key->steps_to_wait > 0) {
        key->steps_to_wait--;
    } else if (may_learn(key)) {
        for (leat_entry row = {0}; seek_next(key, &row) && forget_absence(key, row.name);) {
        }
    }
}

/* Returns the span from the version that counts at the time until the next one. */
static struct absence find_absence(struct key_state *key, leat_bytes name, struct version newest,
                                   int64_t time_ms)
{
    if (newest.time_ms <= time_ms) {
        return (struct absence){newest.time_ms, INT64_MAX};
    }
    leat_bytes found, later = {0};
    (void)key_seek(key, BROADCAST_STORE, older_key(&key->item_keys[0], name, (uint64_t)time_ms + 1),
                   older_key(&key->item_keys[1], name, UINT64_MAX), 0, 0, &found, &later);
    int64_t next_ms = later.data == NULL ? newest.time_ms : decode(later).time_ms;
    return (struct absence){find_older(key, name, time_ms).time_ms,
                            smaller(next_ms, newest.time_ms) - 1};
}

static bool step_by_cache(struct key_state *key, leat_entry *row, int64_t time_ms)
{
    while (row->value.data == NULL) {
        const leat_bytes name = absent_rows_next(&key->absent, row->name, time_ms);
        if (name.data == NULL) {
            return false;
        }
        row->name = loans_lend(key->instance, name.data, name.size);
        const struct version newest = find_newest(key, row->name);
        row->value = value_at(key, row->name, newest, time_ms);
        if (row->value.data != NULL || !may_learn(key)) {
            continue;
        }
        if (newest.kind == VERSION_NONE) {
            absent_rows_remove(&key->absent, row->name);
        } else {
            absent_rows_set(&key->absent, row->name, find_absence(key, row->name, newest, time_ms));
        }
    }
    return true;
}

static bool step_by_store(struct key_state *key, leat_entry *row, int64_t time_ms)
{
    int64_t passed = 0;
    for (; seek_next(key, row); passed++) {
        row->value = value_at(key, row->name, decode(row->value), time_ms);
        if (row->value.data != NULL) {
            break;
        }
    }
    if (passed >= MANY_ABSENT) {
        make_cache(key);
    }
    return row->value.data != NULL;
}

bool broadcast_next(struct key_state *key, leat_entry *entry, int64_t time_ms)
{
    time_ms = reading_time(key, time_ms);
    leat_entry row = {entry->name};
    /* No stored key is longer than the limit, so a longer name has the same successor. */
    row.name.size =
        row.name.data == NULL ? 0 : (size_t)smaller((int64_t)row.name.size, TASK_KEY_LIMIT);
    bool found = key->absent.root != NULL ? step_by_cache(key, &row, time_ms)
                                          : step_by_store(key, &row, time_ms);
    if (found) {
        *entry = row;
    }
    return found;
}
