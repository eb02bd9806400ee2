/* SPDX-License-Identifier: Apache-2.0 */
#include "memory_outlet.h"

#include "base/clock.h"
#include "base/status.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct memory memory = {.lock = PTHREAD_MUTEX_INITIALIZER};
static struct memory saved;

struct instance {
    char application[104], sink[104];
};

void memory_clear(void)
{
    pthread_mutex_lock(&memory.lock);
    memory.row_count = memory.place_count = 0;
    memory.calls = 0;
    memory.flaw = MEMORY_RIGHT;
    memory.no_number = false;
    atomic_store(&memory.cut, false);
    memory.before = memory.after = NULL;
    pthread_mutex_unlock(&memory.lock);
}

static void copy_content(struct memory *to, const struct memory *from)
{
    memcpy(to->rows, from->rows, from->row_count * sizeof *from->rows);
    memcpy(to->places, from->places, from->place_count * sizeof *from->places);
    to->row_count = from->row_count;
    to->place_count = from->place_count;
}

void memory_save(void)
{
    pthread_mutex_lock(&memory.lock);
    copy_content(&saved, &memory);
    pthread_mutex_unlock(&memory.lock);
}

void memory_restore(void)
{
    pthread_mutex_lock(&memory.lock);
    copy_content(&memory, &saved);
    pthread_mutex_unlock(&memory.lock);
}

void memory_forget(int32_t partition)
{
    size_t kept = 0;
    pthread_mutex_lock(&memory.lock);
    for (size_t i = 0; i < memory.place_count; i++) {
        if (partition >= 0 && memory.places[i].position.partition != partition) {
            memory.places[kept++] = memory.places[i];
        }
    }
    memory.place_count = kept;
    pthread_mutex_unlock(&memory.lock);
}

leat_position memory_position(const char *topic, int32_t partition)
{
    leat_position found = {.topic = topic, .partition = partition, .offset = -1};
    pthread_mutex_lock(&memory.lock);
    for (size_t i = 0; i < memory.place_count; i++) {
        const struct memory_place *place = &memory.places[i];
        if (place->position.partition == partition && strcmp(place->topic, topic) == 0) {
            found.offset = place->position.offset;
            found.hash = place->position.hash;
        }
    }
    pthread_mutex_unlock(&memory.lock);
    return found;
}

/* ---- The outlet ---- */

static leat_status open_memory(leat_context *ctx, void **self)
{
    struct instance *instance = calloc(1, sizeof *instance);
    ensure(instance != NULL);
    (void)snprintf(instance->application, sizeof instance->application, "%s",
                   leat_param_string(ctx, "application"));
    (void)snprintf(instance->sink, sizeof instance->sink, "%s", leat_node(ctx));
    atomic_store(&memory.cut, false); /* this one has a connection */
    *self = instance;
    return LEAT_OK;
}

static void close_memory(void *self)
{
    pthread_mutex_lock(&memory.lock);
    if (memory.flaw == MEMORY_FORGETS_POSITIONS) {
        memory.place_count = 0;
    }
    pthread_mutex_unlock(&memory.lock);
    free(self);
}

/* With the lock held. NULL if it has no position. */
static struct memory_place *find(const struct instance *instance, const leat_position *at)
{
    for (size_t i = 0; i < memory.place_count; i++) {
        struct memory_place *place = &memory.places[i];
        bool topic = memory.flaw == MEMORY_IGNORES_CASE ? strcasecmp(place->topic, at->topic) == 0
                                                        : strcmp(place->topic, at->topic) == 0;
        bool partition =
            memory.flaw == MEMORY_SHARES_POSITIONS || place->position.partition == at->partition;
        if (topic && partition && strcmp(place->sink, instance->sink) == 0 &&
            strcmp(place->application, instance->application) == 0) {
            return place;
        }
    }
    return NULL;
}

static leat_status read_position(void *self, leat_context *ctx, leat_position *position)
{
    (void)ctx;
    pthread_mutex_lock(&memory.lock);
    const struct memory_place *place = find(self, position);
    if (place != NULL) {
        position->offset = place->position.offset;
        position->hash = place->position.hash;
    }
    pthread_mutex_unlock(&memory.lock);
    return LEAT_OK;
}

static void store_position(const struct instance *instance, const leat_position *to)
{
    struct memory_place *place = find(instance, to);
    if (place == NULL) {
        ensure(memory.place_count < sizeof memory.places / sizeof *memory.places);
        place = &memory.places[memory.place_count++];
        memcpy(place->application, instance->application, sizeof place->application);
        memcpy(place->sink, instance->sink, sizeof place->sink);
        (void)snprintf(place->topic, sizeof place->topic, "%s", to->topic);
    }
    place->position = *to;
    place->position.topic = NULL; /* places are moved and copied */
    if (memory.flaw == MEMORY_CUTS_OFFSETS) {
        place->position.offset = (int32_t)to->offset;
    }
}

static bool is_at(const struct instance *instance, const leat_position *from)
{
    const struct memory_place *place = find(instance, from);
    if (from->offset == LEAT_NOT_KEPT || memory.flaw == MEMORY_COMPARES_NOTHING) {
        return true;
    }
    if (place == NULL || from->offset < 0) {
        return place == NULL && from->offset < 0;
    }
    return place->position.offset == from->offset &&
           (place->position.hash == from->hash || memory.flaw == MEMORY_COMPARES_NO_HASH);
}

/* ---- Records ---- */

static bool is_bad(const leat_record *record)
{
    return record->value.size == 3 && memcmp(record->value.data, "bad", 3) == 0;
}

static bool comes_again(const leat_batch *batch, size_t index)
{
    for (size_t i = index + 1; i < batch->count; i++) {
        if (memcmp(batch->records[i].key.data, batch->records[index].key.data, 1) == 0) {
            return true;
        }
    }
    return false;
}

static void add_row(const leat_record *record)
{
    ensure(memory.row_count < sizeof memory.rows / sizeof *memory.rows);
    struct memory_row *row = &memory.rows[memory.row_count++];
    *row = (struct memory_row){.partition = record->partition, .offset = record->offset};
    (void)snprintf(row->key, sizeof row->key, "%.*s", (int)record->key.size,
                   (const char *)record->key.data);
    (void)snprintf(row->value, sizeof row->value, "%.*s", (int)record->value.size,
                   record->value.data == NULL ? "" : (const char *)record->value.data);
}

/* Writes up to the first bad one. */
static leat_status add_rows(leat_context *ctx, leat_batch *batch)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; i < batch->count; i++) {
        if (is_bad(&batch->records[i])) {
            size_t named = memory.flaw == MEMORY_NAMES_ANOTHER_BAD ? i + 1 : i;
            batch->bad = memory.no_number ? batch->count : named;
            status = leat_fail(ctx, LEAT_ERR_RECORD, "it is bad");
            if (memory.flaw != MEMORY_PASSES_BAD) {
                return status;
            }
        } else if (memory.flaw != MEMORY_MERGES_KEYS || !comes_again(batch, i)) {
            add_row(&batch->records[i]);
        }
    }
    return status;
}

static leat_status write_all(const struct instance *instance, leat_context *ctx, leat_batch *batch)
{
    size_t before = memory.row_count;
    if (!is_at(instance, &batch->from)) {
        return LEAT_MOVED;
    }
    if (memory.flaw == MEMORY_COMPARES_BEFORE) {
        pthread_mutex_unlock(&memory.lock);
        clock_sleep_ms(clock_system(), 1);
        pthread_mutex_lock(&memory.lock);
    }
    leat_status status = memory.flaw == MEMORY_WRITES_NOTHING ? LEAT_OK : add_rows(ctx, batch);
    bool kept = batch->from.offset != LEAT_NOT_KEPT || memory.flaw == MEMORY_KEEPS_NOT_KEPT;
    if (status != LEAT_OK && memory.flaw != MEMORY_KEEPS_AFTER_BAD) {
        memory.row_count = before;
    }
    if (kept && (status == LEAT_OK || memory.flaw == MEMORY_MOVES_AFTER_BAD) &&
        (batch->count > 0 || batch->from.offset < 0 || memory.flaw != MEMORY_SKIPS_EMPTY)) {
        store_position(instance, &batch->to);
    }
    return status;
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    pthread_mutex_lock(&memory.lock);
    memory.calls++;
    leat_status status = memory.before == NULL ? LEAT_OK : memory.before(ctx, batch);
    bool cut = atomic_exchange(&memory.cut, false);
    if (status == LEAT_OK && (!cut || memory.calls % 2 == 0)) {
        status = write_all(self, ctx, batch);
    }
    if (cut && memory.flaw == MEMORY_SENDS_AGAIN) {
        (void)add_rows(ctx, batch);
    }
    if (status == LEAT_OK && memory.after != NULL) {
        status = memory.after(ctx, batch);
    }
    pthread_mutex_unlock(&memory.lock);
    return cut ? leat_fail(ctx, LEAT_ERR_RETRY, "the connection was cut") : status;
}

/* One after the other, as a request each: what was written stays. */
static leat_status write_plain(void *self, leat_context *ctx, leat_batch *batch)
{
    (void)self;
    pthread_mutex_lock(&memory.lock);
    memory.calls++;
    size_t before = memory.row_count;
    leat_status status = memory.before == NULL ? LEAT_OK : memory.before(ctx, batch);
    status = status == LEAT_OK ? add_rows(ctx, batch) : status;
    batch->written = memory.row_count - before;
    if (status != LEAT_OK && memory.flaw == MEMORY_KEEPS_AFTER_BAD) {
        memory.row_count =
            before; /* here undoing is the flaw: the host thinks that they are there */
    }
    pthread_mutex_unlock(&memory.lock);
    return status;
}

const leat_outlet memory_outlet = {
    LEAT_OUTLET_SIZES,     .flags = LEAT_OUTLET_POSITIONS, .name = "memory",
    .open = open_memory,   .position = read_position,      .write = write_batch,
    .close = close_memory,
};
const leat_outlet memory_plain_outlet = {
    LEAT_OUTLET_SIZES,    .name = "memory_plain", .open = open_memory,
    .write = write_plain, .close = close_memory,
};
