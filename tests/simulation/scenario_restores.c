/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Restores across a rebalance (A6). A suspended restore gets a new target only if its worker misses
 * a whole generation, which chance seldom brings about. So in some seeds a rebalance begins just as
 * a build has read its changelog, and the instance then stands still for longer than its session.
 */
#include "scenario.h"

enum { MOST_INTERRUPTIONS = 4 };

/* The broker's operations have no context, and a seed has a process of its own. */
static struct {
    struct world *world;
    const struct broker_ops *broker;
    const struct consumer_ops *consumer;
    const struct consumer *builder, *victim;
    uint32_t build_slot;
    int interruptions;
} plain;

static enum status poll_restore(struct consumer *consumer, uint32_t slot, int64_t timeout_ms,
                                struct consumer_event *event, struct error *error)
{
    struct world *world = plain.world;
    TRY(plain.consumer->poll_restore(consumer, slot, timeout_ms, event, error));
    if (event->kind == CONSUMER_RECORD && event->record.offset == 0) {
        plain.builder = consumer;
        plain.build_slot = slot;
    }
    if (event->kind == CONSUMER_END && consumer == plain.builder && slot == plain.build_slot &&
        !world->healed && plain.interruptions < MOST_INTERRUPTIONS) {
        plain.builder = NULL;
        plain.interruptions += 1;
        plain.victim = consumer;
        sim_group_rebalance(world->cluster, "app");
        sim_wait_us(world->sim, SCENARIO_SESSION_MS * INT64_C(500));
    }
    return STATUS_OK;
}

static void pause_own_instance(struct world *world)
{
    for (struct instance *own = world->instances;
         own < world->instances + world->options.instance_count; own++) {
        for (uint32_t f = 0; f < own->fiber_count; f++) {
            if (own->fibers[f] == sim_current(world->sim)) {
                world_pause(own, SCENARIO_SESSION_MS * INT64_C(3000));
                return;
            }
        }
    }
}

static enum status unassign(struct consumer *consumer, struct error *error)
{
    TRY(plain.consumer->unassign(consumer, error));
    if (consumer == plain.victim && !plain.world->healed) {
        plain.victim = NULL;
        pause_own_instance(plain.world);
    }
    return STATUS_OK;
}

static enum status open_consumer(struct broker *broker, const struct consumer_options *options,
                                 struct consumer **consumer, struct error *error)
{
    static struct consumer_ops watched;
    TRY(plain.broker->consumer_open(broker, options, consumer, error));
    if (options->group != NULL && strcmp(options->group, "app") == 0) {
        plain.builder = plain.victim = NULL; /* The new one may have a dead one's address. */
        plain.consumer = (*consumer)->ops;
        watched = *plain.consumer;
        watched.poll_restore = poll_restore;
        watched.unassign = unassign;
        (*consumer)->ops = &watched;
    }
    return STATUS_OK;
}

/* With standby, followers make the builds. */
void scenario_interrupt_restores(struct instance *instance)
{
    static struct broker_ops watched;
    uint64_t seed = instance->world->options.seed;
    if (seed % 7 == 5 && instance->world->options.instance_count > 1 && !standby_in(seed, 0)) {
        plain.world = instance->world;
        plain.broker = instance->broker->ops;
        watched = *plain.broker;
        watched.consumer_open = open_consumer;
        instance->broker->ops = &watched;
    }
}
