/* SPDX-License-Identifier: Apache-2.0 */
#include "spy.h"

#include "tests/unit/outlet/writer_case.h"

struct spy spy;
static const struct broker_ops *real_broker_ops;
static struct consumer *real;

static enum status pass_poll(struct consumer *consumer, int64_t timeout_ms,
                             struct consumer_event *event, struct error *error)
{
    (void)consumer;
    enum status status = consumer_poll(real, timeout_ms, event, error);
    if (status == STATUS_OK && event->kind == CONSUMER_NOTHING) {
        case_pass_ms(spy.idle_ms);
    }
    return status;
}

static void pass_release(struct consumer *consumer, struct broker_record *record)
{
    (void)consumer;
    consumer_release(real, record);
}

static enum status pass_assign(struct consumer *consumer, const struct consumer_assignment *all,
                               size_t count, struct error *error)
{
    (void)consumer;
    return consumer_assign(real, all, count, error);
}

static enum status pass_unassign(struct consumer *consumer, struct error *error)
{
    (void)consumer;
    return consumer_unassign(real, error);
}

static enum status pass_committed(struct consumer *consumer, struct broker_offset *offsets,
                                  size_t count, int64_t timeout_ms, struct error *error)
{
    (void)consumer;
    if (spy.failing_lookups > 0) {
        spy.failing_lookups--;
        return error_set(error, STATUS_RETRY, ERROR_NO_BROKER, "no broker answers");
    }
    return consumer_committed(real, offsets, count, timeout_ms, error);
}

static enum status pass_commit(struct consumer *consumer, const struct broker_offset *offsets,
                               size_t count, int64_t timeout_ms, struct error *error)
{
    (void)consumer;
    return consumer_commit(real, offsets, count, timeout_ms, error);
}

static void pass_close(struct consumer *consumer)
{
    (void)consumer;
    consumer_close(real);
}

static enum status open_consumer(struct broker *broker, const struct consumer_options *options,
                                 struct consumer **consumer, struct error *error)
{
    static const struct consumer_ops ops = {.poll = pass_poll,
                                            .release = pass_release,
                                            .assign = pass_assign,
                                            .unassign = pass_unassign,
                                            .committed = pass_committed,
                                            .commit = pass_commit,
                                            .close = pass_close};
    static struct consumer front = {.ops = &ops};
    *consumer = &front;
    broker->ops = real_broker_ops; /* The embedded broker accepts no others. */
    return consumer_open(broker, options, &real, error);
}

void spy_on_consumer(struct broker *broker)
{
    static struct broker_ops ops;
    real_broker_ops = broker->ops;
    ops = *real_broker_ops;
    ops.consumer_open = open_consumer;
    broker->ops = &ops;
}
