/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A partition with a fingerprint is fetched from that record on. Usually the next record follows
 * it. Otherwise the partition needs a seek. A consumer can only be assigned as a whole, so seeks
 * wait for the checks of the other partitions.
 *
 *   CHECKING --> READING
 *       |           ^
 *       +--> SEEKING
 */
#include "broker/joined/reader.h"

#include "base/log.h"

#include <inttypes.h>

enum {
    SKIP_LIMIT = 64,      /* Skipping up to so many offsets is cheaper than a seek. */
    SEEK_WAIT_US = 500000 /* A partition without a leader delays the others no longer. */
};

#define OTHER_CLUSTER                                                                              \
    "cluster \"%s\" is not the one that the offsets belong to; nothing was processed. Correct "    \
    "its address, or run topology reset"

/* A partition keeps its fingerprint while it is not assigned, for the commits of that time. */
struct partition {
    const struct remote_topic *topic;
    int32_t number;
    struct fingerprint last;
    enum { UNASSIGNED, CHECKING, SEEKING, READING } state;
    uint32_t slot;
    int64_t next; /* The caller has all records below this offset. */
    bool paused;
    /* librdkafka resumes after the last record that it has delivered. So the consumer is paused
       only when it has `delivered` one since the assignment, which may have to be `held`. */
    bool delivered, holds;
    struct broker_record held;
};

struct remote_reader {
    const struct joined *joined;
    uint32_t cluster;
    struct consumer *consumer; /* Its slots are indexes into `partitions`. */
    struct partition *partitions;
    uint32_t count, assigned_count, held_count;
    bool seeks; /* A partition has been SEEKING since `seeks_since_us`. */
    int64_t seeks_since_us;
};

static enum status named(const struct remote_reader *reader, enum status status,
                         struct error *error)
{
    return joined_name_error(reader->joined, reader->cluster, status, error);
}

static struct partition *find_or_add(struct remote_reader *reader, const struct remote_topic *topic,
                                     int32_t number)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        if (reader->partitions[i].topic == topic && reader->partitions[i].number == number) {
            return &reader->partitions[i];
        }
    }
    reader->partitions =
        memory_resize(reader->partitions, (reader->count + 1) * sizeof *reader->partitions);
    reader->partitions[reader->count] = (struct partition){topic, number};
    return &reader->partitions[reader->count++];
}

/* Returns the index of the partition, or their count if none has this slot of the caller. */
static uint32_t find_slot(const struct remote_reader *reader, uint32_t slot)
{
    uint32_t i = 0;
    while (i < reader->count &&
           (reader->partitions[i].state == UNASSIGNED || reader->partitions[i].slot != slot)) {
        i++;
    }
    return i;
}

static void drop_held(struct remote_reader *reader)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        if (reader->partitions[i].holds) {
            consumer_release(reader->consumer, &reader->partitions[i].held);
            reader->partitions[i].holds = false;
        }
    }
    reader->held_count = 0;
}

enum status remote_reader_open(const struct joined *joined, uint32_t cluster,
                               const struct consumer_options *options,
                               struct remote_reader **reader, struct error *error)
{
    struct remote_reader opened = {joined, cluster};
    const struct consumer_options plain = {.uncommitted = options->uncommitted,
                                           .partition_count = options->partition_count};
    TRY(named(&opened,
              consumer_open(joined->clusters[cluster].broker, &plain, &opened.consumer, error),
              error));
    *reader = memory_copy(&opened, sizeof opened);
    return STATUS_OK;
}

void remote_reader_close(struct remote_reader *reader)
{
    if (reader != NULL) {
        drop_held(reader);
        consumer_close(reader->consumer);
        free(reader->partitions);
        free(reader);
    }
}

struct consumer *remote_reader_consumer(const struct remote_reader *reader)
{
    return reader->consumer;
}

/* ---- The assignment ---- */

bool remote_reader_has_partitions(const struct remote_reader *reader)
{
    return reader->assigned_count > 0;
}

bool remote_reader_has_slot(const struct remote_reader *reader, uint32_t slot)
{
    return find_slot(reader, slot) < reader->count;
}

/* Starts each partition at its fingerprint or at its next offset, as its state says. */
static enum status start_fetching(struct remote_reader *reader, struct error *error)
{
    AUTO_FREE struct consumer_assignment *list = memory_allocate(reader->count * sizeof *list);
    uint32_t count = 0;
    drop_held(reader);
    for (uint32_t i = 0; i < reader->count; i++) {
        struct partition *partition = &reader->partitions[i];
        partition->state = partition->state == SEEKING ? READING : partition->state;
        partition->delivered = false;
        if (partition->state != UNASSIGNED) {
            int64_t offset =
                partition->state == CHECKING ? partition->last.offset : partition->next;
            list[count++] =
                (struct consumer_assignment){partition->topic->bare, partition->number, i, offset};
        }
    }
    enum status status = consumer_assign(reader->consumer, list, count, error);
    reader->assigned_count = status == STATUS_OK ? count : 0;
    reader->seeks = false;
    if (status == STATUS_RETRY) {
        status = error->status = STATUS_ABORT; /* Polling on would read nothing. */
    }
    return named(reader, status, error);
}

enum status remote_reader_check_again(struct remote_reader *reader, struct error *error)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        struct partition *partition = &reader->partitions[i];
        if (partition->state != UNASSIGNED && partition->last.known) {
            partition->state = CHECKING;
        }
    }
    return start_fetching(reader, error);
}

enum status remote_reader_assign(struct remote_reader *reader,
                                 const struct consumer_assignment *assignment, size_t count,
                                 struct error *error)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        reader->partitions[i].state = UNASSIGNED;
    }
    for (size_t i = 0; i < count; i++) {
        const struct remote_topic *topic = joined_find(reader->joined, assignment[i].topic);
        if (topic != NULL && topic->cluster == reader->cluster) {
            ensure(!assignment[i].restore);
            struct partition *partition = find_or_add(reader, topic, assignment[i].partition);
            partition->state = READING;
            partition->slot = assignment[i].slot;
            partition->next = assignment[i].offset;
            partition->paused = assignment[i].paused;
        }
    }
    return remote_reader_check_again(reader, error);
}

enum status remote_reader_pause(struct remote_reader *reader, uint32_t slot, bool paused,
                                struct error *error)
{
    uint32_t index = find_slot(reader, slot);
    ensure(index < reader->count);
    reader->partitions[index].paused = paused;
    return reader->partitions[index].delivered
               ? named(reader, consumer_pause(reader->consumer, index, paused, error), error)
               : STATUS_OK;
}

int64_t remote_reader_lag(struct remote_reader *reader, uint32_t slot)
{
    uint32_t index = find_slot(reader, slot);
    ensure(index < reader->count);
    return reader->partitions[index].delivered ? consumer_lag(reader->consumer, index) : 0;
}

/* ---- Fingerprints ---- */

enum status remote_reader_expect(struct remote_reader *reader, const struct remote_topic *topic,
                                 int32_t partition, struct offset_note note, struct error *error)
{
    const struct joined_cluster *cluster = &reader->joined->clusters[reader->cluster];
    if (note.known && note.identity != cluster->identity) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH, OTHER_CLUSTER, cluster->name);
    }
    struct partition *found = find_or_add(reader, topic, partition);
    if (found->state == UNASSIGNED) {
        found->last = note.last;
    }
    return STATUS_OK;
}

struct fingerprint remote_reader_last(struct remote_reader *reader,
                                      const struct remote_topic *topic, int32_t partition)
{
    return find_or_add(reader, topic, partition)->last;
}

bool remote_reader_is_checking(const struct remote_reader *reader)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        if (reader->partitions[i].state == CHECKING) {
            return true;
        }
    }
    return false;
}

/* An embedded broker has no id, so its records alone tell that the directory is another one. */
static enum status refuse_log(const struct remote_reader *reader, const struct partition *partition,
                              struct error *error)
{
    const struct joined_cluster *cluster = &reader->joined->clusters[reader->cluster];
    AUTO_FREE char *rest =
        cluster->identity == 0
            ? memory_format("or " OTHER_CLUSTER, cluster->name)
            : memory_text(
                  "so its offsets are void; nothing of it was processed. Run topology reset");
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "topic %s was created anew (partition %" PRId32 " lacks the record that was "
                     "read at offset %" PRId64 "), %s. For a sink plugin, delete topic %s first",
                     partition->topic->given.name, partition->number, partition->last.offset, rest,
                     partition->topic->given.stand_in);
}

/* The log does not deliver the record of the fingerprint. Retention or compaction may have removed
   the record, and then the fingerprint is forgotten. If the log has not `passed` its offset, a new
   leader may also be behind for a moment. */
static enum status explain_absence(const struct remote_reader *reader, struct partition *partition,
                                   bool passed, struct error *error)
{
    struct broker *broker = reader->joined->clusters[reader->cluster].broker;
    const struct remote_topic *topic = partition->topic;
    struct broker_topic facts = {0};
    int64_t start = 0;
    int64_t end = 0;
    enum status status =
        broker_log_range(broker, topic->bare, partition->number, &start, &end, error);
    if (status == STATUS_OK && passed) {
        status = broker_topic_get(broker, topic->bare, &facts, error);
    }
    if (status == STATUS_NOT_FOUND) {
        return refuse_log(reader, partition, error);
    }
    TRY(named(reader, status, error));
    bool retained = partition->last.offset >= start;
    bool shorter = partition->last.offset >= end;
    bool accepted = topic->given.accepts_loss && partition->next > end;
    if (shorter ? !accepted : passed && retained && facts.deleted && !facts.compacted) {
        return refuse_log(reader, partition, error);
    }
    if (passed && retained && !facts.deleted && !facts.compacted) {
        log_warn("consumer",
                 "topic %s was compacted or created anew (partition %" PRId32 " lacks the record "
                 "that was read at offset %" PRId64 "). If it is new, its earlier records are "
                 "skipped, so run topology reset. With the right DescribeConfigs, Leat stops here "
                 "unless the topic is compacted",
                 topic->given.name, partition->number, partition->last.offset);
    }
    partition->last.known = retained && !shorter && !passed;
    return STATUS_OK;
}

static void request_seek(struct remote_reader *reader)
{
    if (!reader->seeks) {
        reader->seeks = true;
        reader->seeks_since_us = clock_monotonic_us(reader->joined->clock);
    }
}

/* Takes an event of a partition that is CHECKING. The caller gets none of these. */
static enum status check_event(struct remote_reader *reader, struct partition *partition,
                               const struct consumer_event *event, struct error *error)
{
    int64_t offset = event->kind == CONSUMER_RECORD ? event->record.offset : event->offset;
    if (event->kind == CONSUMER_RECORD && offset == partition->last.offset) {
        if (fingerprint_of(&event->record).hash != partition->last.hash) {
            return refuse_log(reader, partition, error);
        }
        bool near = offset < partition->next && partition->next - offset <= SKIP_LIMIT;
        partition->state = near ? READING : SEEKING;
    } else {
        TRY(explain_absence(reader, partition, offset > partition->last.offset, error));
        partition->state = partition->last.known ? CHECKING : SEEKING;
    }
    if (partition->state == SEEKING || event->kind == CONSUMER_OFFSET_LOST) {
        request_seek(reader);
    }
    return STATUS_OK;
}

/* ---- Polling ---- */

static void deliver(const struct remote_reader *reader, struct partition *partition,
                    struct consumer_event *event)
{
    partition->last = fingerprint_of(&event->record);
    partition->next = event->record.offset + 1;
    event->slot = event->record.slot = partition->slot;
    event->record.cluster = reader->cluster;
}

static bool deliver_held(struct remote_reader *reader, struct consumer_event *event)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        struct partition *partition = &reader->partitions[i];
        if (partition->holds && !partition->paused) {
            *event = (struct consumer_event){CONSUMER_RECORD, .offset = partition->held.offset,
                                             .record = partition->held};
            partition->holds = false;
            reader->held_count--;
            deliver(reader, partition, event);
            return true;
        }
    }
    return false;
}

/* These two leave the event for the caller, or make it CONSUMER_NOTHING. */
static enum status take_record(struct remote_reader *reader, struct consumer_event *event,
                               struct error *error)
{
    struct partition *partition = &reader->partitions[event->slot];
    bool wanted = partition->state == READING && event->record.offset >= partition->next;
    partition->delivered = true;
    if (wanted && !partition->paused) {
        deliver(reader, partition, event);
        return STATUS_OK;
    }
    enum status status =
        partition->state == CHECKING ? check_event(reader, partition, event, error) : STATUS_OK;
    if (wanted) {
        ensure(!partition->holds);
        partition->held = event->record;
        partition->holds = true;
        reader->held_count++;
    } else {
        consumer_release(reader->consumer, &event->record);
    }
    event->kind = CONSUMER_NOTHING;
    TRY(status);
    return partition->paused ? remote_reader_pause(reader, partition->slot, true, error)
                             : STATUS_OK;
}

static enum status take_position(struct remote_reader *reader, struct consumer_event *event,
                                 struct error *error)
{
    struct partition *partition = &reader->partitions[event->slot];
    const struct consumer_event given = *event;
    event->kind = CONSUMER_NOTHING;
    if (partition->state != READING) {
        return partition->state == CHECKING ? check_event(reader, partition, &given, error)
                                            : STATUS_OK;
    }
    if (given.kind == CONSUMER_OFFSET_LOST && partition->last.known) {
        TRY(explain_absence(reader, partition, false, error));
    }
    if (given.offset < partition->next || partition->holds) {
        /* This is not the caller's position, which a fetch from there will tell. */
        partition->state = SEEKING;
        request_seek(reader);
        return STATUS_OK;
    }
    partition->next = given.offset;
    event->kind = given.kind;
    event->slot = partition->slot;
    return STATUS_OK;
}

static bool is_seek_due(const struct remote_reader *reader)
{
    return !remote_reader_is_checking(reader) ||
           clock_monotonic_us(reader->joined->clock) - reader->seeks_since_us >= SEEK_WAIT_US;
}

enum status remote_reader_poll(struct remote_reader *reader, int64_t timeout_ms,
                               struct consumer_event *event, struct error *error)
{
    if (reader->held_count > 0 && deliver_held(reader, event)) {
        return STATUS_OK;
    }
    for (;; timeout_ms = 0) {
        if (reader->seeks && is_seek_due(reader)) {
            TRY(start_fetching(reader, error));
        }
        enum status status = consumer_poll(reader->consumer, timeout_ms, event, error);
        if (status != STATUS_OK || event->kind == CONSUMER_NOTHING) {
            return named(reader, status, error);
        }
        status = event->kind == CONSUMER_RECORD ? take_record(reader, event, error)
                                                : take_position(reader, event, error);
        if (status == STATUS_RETRY) { /* The event is gone, so it must be fetched again. */
            TRY(remote_reader_check_again(reader, error));
        }
        if (status != STATUS_OK || event->kind != CONSUMER_NOTHING) {
            return status;
        }
    }
}
