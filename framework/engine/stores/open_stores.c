/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/stores/open_stores.h"

#include "base/log.h"
#include "task/task.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SAMPLE_US = 1000000, STOP_CHECK_MS = 50, OFFSETS_TIMEOUT_MS = 1000, PENDING_MOST = 32 };

#define NEVER INT64_MIN

struct sample {
    int64_t asked_us;
    int64_t end;
    int64_t sequence; /* or METADATA_NO_SEQUENCE */
    bool settled;     /* The sample before it had the same end. */
};

struct entry {
    struct open_stores *stores;
    struct store *store; /* NULL: it is not listed */
    uint64_t sequence;
    int64_t offset;
    int64_t current_us;                  /* or NEVER */
    struct sample pending[PENDING_MOST]; /* The store has not reached these; the oldest is first. */
    size_t pending_count;
    int64_t stable_end;
    char owner[TRANSACTIONAL_ID_SIZE];
};

struct open_stores {
    const struct graph *graph;
    struct clock *clock;
    struct broker *broker;
    int64_t sampled_us; /* Only the caller of open_stores_sample uses it. */

    /* No store is unlisted while a snapshot begins. It is taken before `lock`. */
    pthread_mutex_t beginning;

    pthread_mutex_t lock;   /* of all that follows */
    int32_t *partitions;    /* by sub-topology; 0 if it is stateless */
    struct entry **entries; /* by sub-topology and partition */
};

static void lock(struct open_stores *stores)
{
    ensure(pthread_mutex_lock(&stores->lock) == 0);
}

static void unlock(struct open_stores *stores)
{
    ensure(pthread_mutex_unlock(&stores->lock) == 0);
}

struct open_stores *open_stores_create(const struct program *program, struct clock *clock)
{
    size_t count = program->graph->sub_topology_count + 1;
    struct open_stores *stores = memory_allocate(sizeof *stores);
    *stores = (struct open_stores){.graph = program->graph,
                                   .clock = clock,
                                   .sampled_us = NEVER,
                                   .partitions = memory_allocate(count * sizeof(int32_t)),
                                   .entries = memory_allocate(count * sizeof(struct entry *))};
    ensure(pthread_mutex_init(&stores->beginning, NULL) == 0);
    ensure(pthread_mutex_init(&stores->lock, NULL) == 0);
    return stores;
}

void open_stores_destroy(struct open_stores *stores)
{
    if (stores == NULL) {
        return;
    }
    for (uint32_t s = 0; s < stores->graph->sub_topology_count; s++) {
        free(stores->entries[s]);
    }
    ensure(pthread_mutex_destroy(&stores->beginning) == 0);
    ensure(pthread_mutex_destroy(&stores->lock) == 0);
    free((void *)stores->entries);
    free(stores->partitions);
    free(stores);
}

void open_stores_start(struct open_stores *stores, struct broker *broker,
                       const struct topic_facts *topics)
{
    ensure(stores->broker == NULL);
    stores->broker = broker;
    lock(stores);
    for (uint32_t s = 0; s < stores->graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &stores->graph->sub_topologies[s];
        if (!sub->stateful) {
            continue;
        }
        int32_t count = topics[sub->inputs[0]].partition_count;
        stores->partitions[s] = count;
        stores->entries[s] = memory_allocate((size_t)count * sizeof(struct entry));
        for (int32_t p = 0; p < count; p++) {
            stores->entries[s][p] =
                (struct entry){.stores = stores, .current_us = NEVER, .stable_end = -1};
        }
    }
    unlock(stores);
}

/* ---- Age ---- */

/* An owner does not read its changelog, so it cannot tell what lies after its last marker. The
   offsets can: they name the last committed transaction. But Kafka makes the partitions of a
   transaction visible one by one, so the offsets may lag for a moment. They count only if there is
   no room for more than the marker's control record, or if the end has stood still for a sample. */
static bool holds(const struct entry *entry, const struct sample *sample)
{
    if (sample->sequence > (int64_t)entry->sequence) {
        return false;
    }
    return sample->end <= entry->offset || (sample->sequence != METADATA_NO_SEQUENCE &&
                                            (sample->end == entry->offset + 1 || sample->settled));
}

static void update_age(struct entry *entry)
{
    size_t passed = entry->store == NULL ? 0 : entry->pending_count;
    while (passed > 0 && !holds(entry, &entry->pending[passed - 1])) {
        passed--;
    }
    if (passed > 0) {
        entry->current_us = larger(entry->current_us, entry->pending[passed - 1].asked_us);
        entry->pending_count -= passed;
        memmove(entry->pending, entry->pending + passed,
                entry->pending_count * sizeof *entry->pending);
    }
}

/* A store that lags far is measured by every other sample, so its age is too high and never too
   low. */
static void add_sample(struct entry *entry, struct sample sample)
{
    if (entry->store == NULL) {
        entry->pending_count = 0;
    } else if (entry->pending_count == PENDING_MOST) {
        entry->pending_count = PENDING_MOST / 2;
        for (size_t i = 0; i < entry->pending_count; i++) {
            entry->pending[i] = entry->pending[2 * i];
        }
    }
    sample.settled = sample.end == entry->stable_end;
    entry->stable_end = sample.end;
    entry->pending[entry->pending_count++] = sample;
    update_age(entry);
}

/* ---- Holders ---- */

static struct entry *entry_of(const struct open_stores *stores, const struct task *task)
{
    ensure(task->partition < stores->partitions[task->sub_index]);
    return &stores->entries[task->sub_index][task->partition];
}

static void unlist(void *self)
{
    struct entry *entry = self;
    ensure(pthread_mutex_lock(&entry->stores->beginning) == 0);
    lock(entry->stores);
    entry->store->closing = NULL;
    entry->store = NULL;
    entry->sequence = 0;
    entry->current_us = NEVER;
    unlock(entry->stores);
    ensure(pthread_mutex_unlock(&entry->stores->beginning) == 0);
}

void open_stores_note(struct open_stores *stores, const struct task *task, uint64_t sequence,
                      int64_t offset)
{
    if (stores == NULL) {
        return;
    }
    lock(stores);
    struct entry *entry = entry_of(stores, task);
    ensure(task->store != NULL && (entry->store == NULL || entry->store == task->store));
    entry->store = task->store;
    entry->store->closing = unlist;
    entry->store->closing_self = entry;
    entry->sequence = sequence;
    entry->offset = offset;
    update_age(entry);
    unlock(stores);
}

void open_stores_note_current(struct open_stores *stores, const struct task *task, int64_t at_us)
{
    if (stores == NULL) {
        return;
    }
    lock(stores);
    struct entry *entry = entry_of(stores, task);
    ensure(entry->store == task->store);
    entry->current_us = larger(entry->current_us, at_us);
    unlock(stores);
}

void open_stores_withdraw(struct open_stores *stores, const struct task *task)
{
    if (stores != NULL && task->store != NULL && task->store->closing != NULL) {
        unlist(task->store->closing_self);
    }
}

/* ---- Samples ---- */

/* Takes the sample of one task, whose `offsets` are those of its inputs. */
static void take_sample(struct entry *entry, struct sample sample,
                        const struct broker_offset *offsets, size_t count)
{
    const char *application = entry->stores->graph->config->application;
    entry->owner[0] = 0;
    for (size_t i = 0; i < count; i++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, offsets[i].metadata, application);
        if (offsets[i].offset != BROKER_NO_OFFSET && metadata.known &&
            metadata.sequence >= sample.sequence) {
            char name[BROKER_METADATA_SIZE];
            metadata_instance(&metadata, name);
            (void)snprintf(entry->owner, sizeof entry->owner, "%.*s", TRANSACTIONAL_ID_SIZE - 1,
                           name);
            sample.sequence = metadata.sequence;
        }
    }
    add_sample(entry, sample);
}

/* The offsets are asked for after the ends, so they know of each transaction below these. */
static enum status sample_tasks(struct open_stores *stores, uint32_t index, struct error *error)
{
    const struct graph *graph = stores->graph;
    const struct graph_sub_topology *sub = &graph->sub_topologies[index];
    size_t count = (size_t)stores->partitions[index];
    size_t inputs = sub->input_count;
    AUTO_FREE struct broker_partition *changelogs = memory_allocate(count * sizeof *changelogs);
    AUTO_FREE int64_t *ends = memory_allocate(count * sizeof *ends);
    AUTO_FREE struct broker_offset *offsets = memory_allocate(count * inputs * sizeof *offsets);
    for (size_t p = 0; p < count; p++) {
        changelogs[p] = (struct broker_partition){sub->changelog, (int32_t)p};
        for (size_t i = 0; i < inputs; i++) {
            offsets[p * inputs + i].topic = graph->topics[sub->inputs[i]].name;
            offsets[p * inputs + i].partition = (int32_t)p;
        }
    }
    int64_t asked_us = clock_monotonic_us(stores->clock);
    TRY(broker_stable_ends(stores->broker, changelogs, count, ends, error));
    TRY(broker_committed_unstable(stores->broker, graph->config->application, offsets,
                                  count * inputs, OFFSETS_TIMEOUT_MS, error));
    lock(stores);
    for (size_t p = 0; p < count; p++) {
        take_sample(&stores->entries[index][p],
                    (struct sample){asked_us, ends[p], METADATA_NO_SEQUENCE, false},
                    offsets + p * inputs, inputs);
    }
    unlock(stores);
    return STATUS_OK;
}

void open_stores_sample(struct open_stores *stores)
{
    int64_t now_us = clock_monotonic_us(stores->clock);
    if (now_us - SAMPLE_US < stores->sampled_us) {
        return;
    }
    stores->sampled_us = now_us;
    for (uint32_t s = 0; s < stores->graph->sub_topology_count; s++) {
        struct error error;
        if (stores->partitions[s] > 0 && sample_tasks(stores, s, &error) != STATUS_OK) {
            log_debug("state", "the age of the stores is not known: %s", error.text);
        }
    }
}

enum status open_stores_run(void *self, const atomic_int *stop, const atomic_bool *fed,
                            struct error *error)
{
    (void)error;
    struct open_stores *stores = self;
    while (atomic_load(stop) == 0 && !atomic_load(fed)) {
        open_stores_sample(stores);
        clock_sleep_ms(stores->clock, STOP_CHECK_MS);
    }
    return STATUS_OK;
}

/* ---- Readers ---- */

int32_t open_stores_partitions(struct open_stores *stores, uint32_t sub_topology)
{
    lock(stores);
    int32_t count = stores->partitions[sub_topology];
    unlock(stores);
    return count;
}

/* With the lock held. Returns the store if it has an age. */
static struct store *describe(const struct open_stores *stores, uint32_t sub_topology,
                              int32_t partition, struct open_store *found)
{
    *found = (struct open_store){.age_ms = OPEN_STORES_NO_AGE, .stable_end = -1};
    if (partition < 0 || partition >= stores->partitions[sub_topology]) {
        return NULL;
    }
    const struct entry *entry = &stores->entries[sub_topology][partition];
    found->listed = entry->store != NULL;
    found->sequence = entry->sequence;
    found->stable_end = entry->stable_end;
    memcpy(found->owner, entry->owner, sizeof found->owner);
    if (entry->current_us == NEVER) {
        return NULL;
    }
    found->age_ms = (larger(clock_monotonic_us(stores->clock) - entry->current_us, 0) + 999) / 1000;
    return entry->store;
}

void open_stores_find(struct open_stores *stores, uint32_t sub_topology, int32_t partition,
                      struct open_store *found)
{
    lock(stores);
    (void)describe(stores, sub_topology, partition, found);
    unlock(stores);
}

/* A snapshot waits while its store is mapped anew. Each commit of each worker takes `lock`, so that
   must be free meanwhile. */
enum status open_stores_snapshot(struct open_stores *stores, uint32_t sub_topology,
                                 int32_t partition, struct open_store *found,
                                 struct store **snapshot, struct error *error)
{
    ensure(pthread_mutex_lock(&stores->beginning) == 0);
    lock(stores);
    struct store *store = describe(stores, sub_topology, partition, found);
    unlock(stores);
    enum status status = store == NULL ? STATUS_NOT_FOUND : store_snapshot(store, snapshot, error);
    ensure(pthread_mutex_unlock(&stores->beginning) == 0);
    return status;
}
