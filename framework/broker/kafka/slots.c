/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/slots.h"

#include "base/bytes.h"

#include <stdlib.h>

static int compare_slots(const void *a, const void *b)
{
    const struct kafka_slot *left = a;
    const struct kafka_slot *right = b;
    if (left->topic != right->topic) {
        return (uintptr_t)left->topic < (uintptr_t)right->topic ? -1 : 1;
    }
    return (left->partition > right->partition) - (left->partition < right->partition);
}

void kafka_slots_init(struct kafka_slots *slots, const struct consumer_assignment *assignment,
                      size_t count, rd_kafka_t *rk, rd_kafka_t *reader)
{
    *slots = (struct kafka_slots){.count = count};
    if (count == 0) {
        return;
    }
    slots->items = memory_allocate(count * sizeof *slots->items);
    for (size_t i = 0; i < count; i++) {
        const struct consumer_assignment *from = &assignment[i];
        rd_kafka_t *handle = from->restore || rk == NULL ? reader : rk;
        ensure(handle != NULL && from->offset >= 0 && from->partition >= 0);
        slots->items[i] =
            (struct kafka_slot){.slot = from->slot,
                                .topic = rd_kafka_topic_new(handle, from->topic, NULL),
                                .partition = from->partition,
                                .next = from->offset,
                                .committed = from->has_committed ? 0 : BROKER_NO_OFFSET,
                                .restore = from->restore,
                                .paused = from->paused};
        slots->slot_end = from->slot < slots->slot_end ? slots->slot_end : (size_t)from->slot + 1;
    }
    qsort(slots->items, count, sizeof *slots->items, compare_slots);
    slots->by_slot = memory_allocate(slots->slot_end * sizeof(struct kafka_slot *));
    for (struct kafka_slot *slot = slots->items; slot < slots->items + count; slot++) {
        ensure(slot->topic != NULL && slots->by_slot[slot->slot] == NULL);
        ensure(slot == slots->items || compare_slots(slot - 1, slot) != 0);
        slots->by_slot[slot->slot] = slot;
    }
}

void kafka_slots_finish(struct kafka_slots *slots)
{
    for (size_t i = 0; i < slots->count; i++) {
        ensure(slots->items[i].queue == NULL);
        rd_kafka_topic_destroy(slots->items[i].topic);
    }
    free(slots->items);
    free(slots->by_slot);
    *slots = (struct kafka_slots){0};
}

struct kafka_slot *kafka_slots_get(const struct kafka_slots *slots, uint32_t slot)
{
    ensure(slots->slot_end == 0 || slots->by_slot != NULL);
    return slot < slots->slot_end ? slots->by_slot[slot] : NULL;
}

struct kafka_slot *kafka_slots_find(struct kafka_slots *slots, rd_kafka_topic_t *topic,
                                    int32_t partition)
{
    const struct kafka_slot *last = slots->last;
    if (slots->count > 0 &&
        (last == NULL || last->partition != partition || last->topic != topic)) {
        const struct kafka_slot wanted = {.topic = topic, .partition = partition};
        slots->last = bsearch(&wanted, slots->items, slots->count, sizeof wanted, compare_slots);
    }
    return slots->last;
}
