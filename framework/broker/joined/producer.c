/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/joined/producer.h"

#include "broker/joined/consumer.h"
#include "broker/joined/counter.h"

struct joined_producer {
    struct producer base;
    struct producer *home;
    struct joined_counter *counter;
};

static struct joined_producer *of(struct producer *base)
{
    return (struct joined_producer *)(void *)base;
}

static enum status joined_ready(struct producer *base, int64_t timeout_ms, struct error *error)
{
    return producer_ready(of(base)->home, timeout_ms, error);
}

static enum status joined_add_output(struct producer *base, const char *name, uint32_t *topic,
                                     int32_t *partition_count, struct error *error)
{
    return producer_topic(of(base)->home, name, topic, partition_count, error);
}

static enum status joined_begin(struct producer *base, struct error *error)
{
    return producer_begin(of(base)->home, error);
}

static enum status joined_send(struct producer *base, const struct broker_output *output,
                               struct error *error)
{
    return producer_send(of(base)->home, output, error);
}

static enum status joined_flush(struct producer *base, int64_t timeout_ms, struct error *error)
{
    return producer_flush(of(base)->home, timeout_ms, error);
}

static bool joined_refused(struct producer *base, uint64_t *origin, struct error *error)
{
    return producer_refused(of(base)->home, origin, error);
}

static int64_t joined_last_offset(struct producer *base, uint32_t topic, int32_t partition)
{
    return producer_last_offset(of(base)->home, topic, partition);
}

static enum status joined_abort(struct producer *base, int64_t timeout_ms, struct error *error)
{
    return producer_abort(of(base)->home, timeout_ms, error);
}

static bool joined_suspect(struct producer *base)
{
    return producer_suspect(of(base)->home);
}

static enum status joined_send_offsets(struct producer *base, struct consumer *consumer,
                                       const struct broker_offset *offsets, size_t count,
                                       struct error *error)
{
    if (consumer == NULL) {
        return producer_send_offsets(of(base)->home, NULL, offsets, count, error);
    }
    AUTO_FREE struct broker_offset *stored = joined_consumer_offsets(consumer, offsets, count);
    return producer_send_offsets(of(base)->home, joined_consumer_home(consumer), stored, count,
                                 error);
}

static enum status joined_commit(struct producer *base, int64_t timeout_ms, struct error *error)
{
    enum status status = producer_commit(of(base)->home, timeout_ms, error);
    base->gap_us = of(base)->home->gap_us;
    return status;
}

static void joined_ask_counts(struct producer *base, const char *const *topics, size_t count)
{
    joined_counter_ask(of(base)->counter, topics, count);
}

static enum status joined_counts(struct producer *base, int32_t *counts, int64_t timeout_ms,
                                 struct error *error)
{
    return joined_counter_take(of(base)->counter, counts, timeout_ms, error);
}

static void joined_close(struct producer *base)
{
    producer_close(of(base)->home);
    joined_counter_destroy(of(base)->counter);
    free(base);
}

static const struct producer_ops producer_ops = {
    .ready = joined_ready,
    .topic = joined_add_output,
    .begin = joined_begin,
    .send = joined_send,
    .flush = joined_flush,
    .refused = joined_refused,
    .last_offset = joined_last_offset,
    .abort = joined_abort,
    .suspect = joined_suspect,
    .send_offsets = joined_send_offsets,
    .commit = joined_commit,
    .ask_counts = joined_ask_counts,
    .counts = joined_counts,
    .close = joined_close,
};

enum status joined_producer_open(struct broker *broker, const char *transactional_id,
                                 struct producer **opened, struct error *error)
{
    const struct joined *joined = joined_of(broker);
    struct producer *home = NULL;
    TRY(producer_open(joined_home(joined), transactional_id, &home, error));
    struct joined_producer *producer = memory_allocate(sizeof *producer);
    *producer = (struct joined_producer){
        {&producer_ops, home->gap_us}, home, joined_counter_create(joined)};
    *opened = &producer->base;
    return STATUS_OK;
}
