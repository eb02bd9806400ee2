/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The clusters are polled in turns, and every second turn is that of the home consumer, which must
 * serve its group. When all are empty, one consumer waits and the others wake it.
 *
 * The readers know nothing of the group. So this file keeps the rule of broker.h for them: no
 * record is delivered between a rebalance event and its answer.
 */
#include "broker/joined/consumer.h"

#include "broker/joined/reader.h"
#include "broker/joined/watch.h"

enum {
    TURN_EVENTS = 1024,
    TURN_US = 5000,
    SLICE_MS = 10 /* The longest wait beside a reader that can wake nobody. */
};

struct remote {
    struct remote_reader *reader;
    struct cluster_watch *watch; /* NULL unless the consumer subscribes to the cluster. */
    uint32_t interruptions, disconnections; /* of its consumer, as far as they are passed on */
    bool relays;                            /* The reader wakes another consumer. */
};

struct joined_consumer {
    struct consumer base;
    struct joined *joined;
    struct consumer *home;
    bool is_member, reads_home;
    bool rebalancing;                 /* An event of the group has no answer yet. */
    struct broker_partition *offered; /* The partitions of the last CONSUMER_ASSIGNED. */
    uint32_t turn, turn_events;
    int64_t turn_began_us;
    struct remote remotes[]; /* By cluster; that of the home broker has only counts. */
};

static struct joined_consumer *of(struct consumer *base)
{
    return (struct joined_consumer *)(void *)base;
}

static struct consumer *consumer_of(const struct joined_consumer *consumer, uint32_t cluster)
{
    return cluster == JOINED_HOME ? consumer->home
                                  : remote_reader_consumer(consumer->remotes[cluster].reader);
}

struct consumer *joined_consumer_home(struct consumer *base)
{
    return of(base)->home;
}

/* ---- Polling ---- */

static bool is_polled(const struct joined_consumer *consumer, uint32_t cluster)
{
    if (cluster == JOINED_HOME) {
        return consumer->is_member || consumer->reads_home;
    }
    return !consumer->rebalancing &&
           remote_reader_has_partitions(consumer->remotes[cluster].reader);
}

static enum status poll_home(struct joined_consumer *consumer, int64_t timeout_ms,
                             struct consumer_event *event, struct error *error)
{
    TRY(consumer_poll(consumer->home, timeout_ms, event, error));
    event->record.cluster = JOINED_HOME;
    consumer->rebalancing |= event->kind >= CONSUMER_ASSIGNED;
    if (event->kind == CONSUMER_ASSIGNED) {
        free(consumer->offered);
        consumer->offered = memory_allocate(event->partition_count * sizeof *consumer->offered);
        for (size_t i = 0; i < event->partition_count; i++) {
            consumer->offered[i] = event->partitions[i];
            consumer->offered[i].topic =
                joined_from_stand_in(consumer->joined, event->partitions[i].topic);
        }
        event->partitions = consumer->offered;
    }
    return STATUS_OK;
}

static enum status poll_cluster(struct joined_consumer *consumer, uint32_t cluster,
                                int64_t timeout_ms, struct consumer_event *event,
                                struct error *error)
{
    const struct consumer *part = consumer_of(consumer, cluster);
    struct remote *passed = &consumer->remotes[cluster];
    enum status status =
        cluster == JOINED_HOME
            ? poll_home(consumer, timeout_ms, event, error)
            : remote_reader_poll(consumer->remotes[cluster].reader, timeout_ms, event, error);
    if (part->interruptions != passed->interruptions) {
        consumer->base.interruptions++;
        consumer->base.disconnections += part->disconnections - passed->disconnections;
        passed->interruptions = part->interruptions;
        passed->disconnections = part->disconnections;
    }
    return status;
}

static enum status watch_clusters(struct joined_consumer *consumer, int64_t now_us,
                                  struct error *error)
{
    for (uint32_t c = 1; c < consumer->joined->cluster_count; c++) {
        bool was_blind = false;
        if (consumer->remotes[c].watch != NULL) {
            TRY(cluster_watch_step(consumer->remotes[c].watch, now_us, &was_blind, error));
        }
        consumer->base.interruptions += was_blind;
    }
    return STATUS_OK;
}

static uint32_t turns_per_round(const struct joined_consumer *consumer)
{
    return 2 * (consumer->joined->cluster_count - 1);
}

static void next_turn(struct joined_consumer *consumer)
{
    consumer->turn = consumer->turn + 1 < turns_per_round(consumer) ? consumer->turn + 1 : 0;
    consumer->turn_events = 0;
}

/* Does not wait. CONSUMER_NOTHING: no cluster has an event. */
static enum status poll_round(struct joined_consumer *consumer, struct consumer_event *event,
                              struct error *error)
{
    int64_t now_us = clock_coarse_us(consumer->joined->clock);
    event->kind = CONSUMER_NOTHING;
    if (++consumer->turn_events > TURN_EVENTS || now_us - consumer->turn_began_us >= TURN_US) {
        consumer->turn_began_us = now_us;
        next_turn(consumer);
        TRY(watch_clusters(consumer, now_us, error));
    }
    for (uint32_t left = turns_per_round(consumer); left > 0; left--) {
        uint32_t cluster = consumer->turn % 2 == 0 ? JOINED_HOME : 1 + consumer->turn / 2;
        if (is_polled(consumer, cluster)) {
            TRY(poll_cluster(consumer, cluster, 0, event, error));
        }
        if (event->kind != CONSUMER_NOTHING) {
            break;
        }
        next_turn(consumer);
    }
    return STATUS_OK;
}

/* Lets the readers wake `sleeper`, or with NULL nobody. Returns false if one of them cannot. */
static bool relay_to(struct joined_consumer *consumer, struct consumer *sleeper)
{
    bool all = true;
    for (uint32_t c = 1; c < consumer->joined->cluster_count; c++) {
        struct consumer *reader = consumer_of(consumer, c);
        struct remote *remote = &consumer->remotes[c];
        bool needed = sleeper != NULL && sleeper != reader && is_polled(consumer, c);
        bool relays = needed && reader->ops->relay != NULL && sleeper->ops->wake != NULL;
        if (reader->ops->relay != NULL && (relays || remote->relays)) {
            reader->ops->relay(reader, relays ? sleeper : NULL);
        }
        remote->relays = relays;
        all = all && relays == needed;
    }
    return all;
}

/* An event that has come before the relays were set wakes nobody, so a round follows them. */
static enum status wait_once(struct joined_consumer *consumer, int64_t timeout_ms,
                             struct consumer_event *event, struct error *error)
{
    uint32_t sleeper = JOINED_HOME;
    for (uint32_t c = 1; c < consumer->joined->cluster_count && !is_polled(consumer, sleeper);
         c++) {
        sleeper = c;
    }
    if (!relay_to(consumer, consumer_of(consumer, sleeper)) && timeout_ms > SLICE_MS) {
        timeout_ms = SLICE_MS;
    }
    enum status status = poll_round(consumer, event, error);
    if (status == STATUS_OK && event->kind == CONSUMER_NOTHING) {
        status = poll_cluster(consumer, sleeper, timeout_ms, event, error);
    }
    (void)relay_to(consumer, NULL);
    return status;
}

static enum status joined_poll(struct consumer *base, int64_t timeout_ms,
                               struct consumer_event *event, struct error *error)
{
    struct joined_consumer *consumer = of(base);
    if (timeout_ms <= 0) {
        return poll_round(consumer, event, error);
    }
    struct clock *clock = consumer->joined->clock;
    int64_t until_us = clock_monotonic_us(clock) + timeout_ms * 1000;
    do {
        TRY(wait_once(consumer, timeout_ms, event, error));
        timeout_ms = (until_us - clock_monotonic_us(clock) + 999) / 1000;
    } while (event->kind == CONSUMER_NOTHING && timeout_ms > 0);
    return STATUS_OK;
}

static enum status joined_poll_restore(struct consumer *base, uint32_t slot, int64_t timeout_ms,
                                       struct consumer_event *event, struct error *error)
{
    enum status status = consumer_poll_restore(of(base)->home, slot, timeout_ms, event, error);
    event->record.cluster = JOINED_HOME;
    return status;
}

static void joined_release(struct consumer *base, struct broker_record *record)
{
    consumer_release(consumer_of(of(base), record->cluster), record);
}

/* ---- The assignment ---- */

static enum status assign_readers(struct joined_consumer *consumer,
                                  const struct consumer_assignment *assignment, size_t count,
                                  struct error *error)
{
    for (uint32_t c = 1; c < consumer->joined->cluster_count; c++) {
        TRY(remote_reader_assign(consumer->remotes[c].reader, assignment, count, error));
    }
    return STATUS_OK;
}

/* The stand-ins are left out, since nothing is fetched of them. */
static enum status joined_assign(struct consumer *base,
                                 const struct consumer_assignment *assignment, size_t count,
                                 struct error *error)
{
    struct joined_consumer *consumer = of(base);
    AUTO_FREE struct consumer_assignment *home = memory_allocate(count * sizeof *home);
    size_t home_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (joined_find(consumer->joined, assignment[i].topic) == NULL) {
            home[home_count++] = assignment[i];
        }
    }
    TRY(consumer_assign(consumer->home, home, home_count, error));
    consumer->reads_home = home_count > 0;
    TRY(assign_readers(consumer, assignment, count, error));
    consumer->rebalancing = false;
    return STATUS_OK;
}

static enum status joined_unassign(struct consumer *base, struct error *error)
{
    TRY(assign_readers(of(base), NULL, 0, error));
    return consumer_unassign(of(base)->home, error);
}

static bool joined_resume(struct consumer *base)
{
    return consumer_resume(of(base)->home);
}

static enum status joined_pause(struct consumer *base, uint32_t slot, bool paused,
                                struct error *error)
{
    struct joined_consumer *consumer = of(base);
    for (uint32_t c = 1; c < consumer->joined->cluster_count; c++) {
        if (remote_reader_has_slot(consumer->remotes[c].reader, slot)) {
            return remote_reader_pause(consumer->remotes[c].reader, slot, paused, error);
        }
    }
    return consumer_pause(consumer->home, slot, paused, error);
}

static int64_t joined_lag(struct consumer *base, uint32_t slot)
{
    struct joined_consumer *consumer = of(base);
    for (uint32_t c = 1; c < consumer->joined->cluster_count; c++) {
        if (remote_reader_has_slot(consumer->remotes[c].reader, slot)) {
            return remote_reader_lag(consumer->remotes[c].reader, slot);
        }
    }
    return consumer_lag(consumer->home, slot);
}

static bool joined_owns(struct consumer *base)
{
    return consumer_owns(of(base)->home);
}

/* ---- Offsets ---- */

static enum status joined_committed(struct consumer *base, struct broker_offset *offsets,
                                    size_t count, int64_t timeout_ms, struct error *error)
{
    struct joined_consumer *consumer = of(base);
    AUTO_FREE struct broker_offset *stored = offsets_to_stand_ins(consumer->joined, offsets, count);
    TRY(consumer_committed(consumer->home, stored, count, timeout_ms, error));
    for (size_t i = 0; i < count; i++) {
        TRY(offset_from_stand_in(consumer->joined, &offsets[i], &stored[i], error));
    }
    return STATUS_OK;
}

struct broker_offset *joined_consumer_offsets(struct consumer *base,
                                              const struct broker_offset *offsets, size_t count)
{
    return offsets_to_stand_ins(of(base)->joined, offsets, count);
}

static enum status joined_commit(struct consumer *base, const struct broker_offset *offsets,
                                 size_t count, int64_t timeout_ms, struct error *error)
{
    AUTO_FREE struct broker_offset *stored = joined_consumer_offsets(base, offsets, count);
    return consumer_commit(of(base)->home, stored, count, timeout_ms, error);
}

/* ---- Opening and closing ---- */

static void joined_close(struct consumer *base)
{
    struct joined_consumer *consumer = of(base);
    consumer_close(consumer->home);
    for (uint32_t c = 1; c < consumer->joined->cluster_count; c++) {
        cluster_watch_destroy(consumer->remotes[c].watch);
        remote_reader_close(consumer->remotes[c].reader);
    }
    free(consumer->offered);
    free(consumer);
}

static void joined_leave(struct consumer *base)
{
    consumer_leave(of(base)->home);
    of(base)->home = NULL;
    joined_close(base);
}

static const struct consumer_ops consumer_ops = {
    .poll = joined_poll,
    .poll_restore = joined_poll_restore,
    .release = joined_release,
    .assign = joined_assign,
    .unassign = joined_unassign,
    .pause = joined_pause,
    .committed = joined_committed,
    .commit = joined_commit,
    .owns = joined_owns,
    .close = joined_close,
    .leave = joined_leave,
    .lag = joined_lag,
    .resume = joined_resume,
};

static enum status open_parts(struct joined_consumer *consumer, struct consumer_options options,
                              struct error *error)
{
    struct joined *joined = consumer->joined;
    for (uint32_t c = 1; c < joined->cluster_count; c++) {
        TRY(remote_reader_open(joined, c, &options, &consumer->remotes[c].reader, error));
    }
    AUTO_FREE const char **topics =
        (const char **)memory_allocate(options.topic_count * sizeof *topics);
    for (size_t i = 0; i < options.topic_count; i++) {
        uint32_t cluster = joined_route(joined, options.topics[i]).cluster;
        if (cluster != JOINED_HOME && consumer->remotes[cluster].watch == NULL) {
            consumer->remotes[cluster].watch = cluster_watch_create(joined, cluster);
        }
        topics[i] = joined_to_stand_in(joined, options.topics[i]);
    }
    options.topics = topics;
    return consumer_open(joined_home(joined), &options, &consumer->home, error);
}

enum status joined_consumer_open(struct broker *broker, const struct consumer_options *options,
                                 struct consumer **opened, struct error *error)
{
    struct joined *joined = joined_of(broker);
    ensure(joined->cluster_count > 1);
    struct joined_consumer *consumer =
        memory_allocate(sizeof *consumer + joined->cluster_count * sizeof *consumer->remotes);
    consumer->base.ops = &consumer_ops;
    consumer->joined = joined;
    consumer->is_member = options->group != NULL;
    enum status status = open_parts(consumer, *options, error);
    if (status != STATUS_OK) {
        joined_close(&consumer->base);
        return status;
    }
    *opened = &consumer->base;
    return STATUS_OK;
}
