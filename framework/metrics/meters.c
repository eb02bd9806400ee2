/* SPDX-License-Identifier: Apache-2.0 */
#include "metrics/meters.h"

#include "base/bytes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void meters_init(struct meters *meters, uint32_t node_count)
{
    *meters = (struct meters){.node_count = node_count,
                              .slot_count = node_count * METER_COUNT + METER_NAMES + 1};
    meters->committed = memory_allocate(meters->slot_count * sizeof *meters->committed);
    meters->open = memory_allocate(meters->slot_count * sizeof *meters->open);
    meters->names = memory_allocate((METER_NAMES + 1) * sizeof *meters->names);
    meters->names[METER_NAMES] = (struct meter_name){UINT32_MAX, "other"};
    atomic_init(&meters->busy, BUSY_IDLE);
}

void meters_finish(struct meters *meters)
{
    free(meters->committed);
    free(meters->open);
    free(meters->names);
    free(meters->work);
    *meters = (struct meters){0};
}

void meters_grow_work(struct meters *meters)
{
    ensure(meters->work_count == meters->work_capacity);
    meters->work_capacity = meters->work_capacity == 0 ? 64 : meters->work_capacity * 2;
    meters->work = memory_resize(meters->work, meters->work_capacity * sizeof *meters->work);
}

uint32_t meters_find(const struct meters *meters, uint32_t node, const char *name)
{
    size_t count = atomic_load_explicit(&meters->name_count, memory_order_acquire);
    for (size_t i = 0; i < count; i++) {
        if (meters->names[i].node == node &&
            strncmp(meters->names[i].text, name, METER_NAME_SIZE - 1) == 0) {
            return meters_named(meters, i);
        }
    }
    uint32_t beyond = meters_named(meters, METER_NAMES);
    return node == UINT32_MAX && meters_read(meters, beyond) != 0 ? beyond : UINT32_MAX;
}

uint32_t meters_name(struct meters *meters, uint32_t node, const char *name)
{
    uint32_t known = meters_find(meters, node, name);
    if (known != UINT32_MAX) {
        return known;
    }
    size_t count = atomic_load_explicit(&meters->name_count, memory_order_relaxed);
    if (count == METER_NAMES) {
        return meters_named(meters, METER_NAMES);
    }
    meters->names[count].node = node;
    (void)snprintf(meters->names[count].text, METER_NAME_SIZE, "%s", name);
    /* The name is complete before a reader can see it. */
    atomic_store_explicit(&meters->name_count, count + 1, memory_order_release);
    return meters_named(meters, count);
}

void meters_end_unit(struct meters *meters, bool clean)
{
    for (size_t i = 0; clean && i < meters->work_count; i++) {
        meters->open[meters->work[i].slot] += meters->work[i].delta;
    }
    meters->work_count = 0;
}

void meters_commit(struct meters *meters)
{
    ensure(meters->work_count == 0);
    for (uint32_t i = 0; i < meters->slot_count; i++) {
        if (meters->open[i] != 0) {
            meters_publish(meters, i, meters->open[i]);
            meters->open[i] = 0;
        }
    }
}

void meters_abort(struct meters *meters)
{
    meters->work_count = 0;
    memset(meters->open, 0, meters->slot_count * sizeof *meters->open);
}

size_t meters_name_count(const struct meters *meters)
{
    size_t count = atomic_load_explicit(&meters->name_count, memory_order_acquire);
    bool beyond = meters_read(meters, meters_named(meters, METER_NAMES)) != 0;
    return beyond ? METER_NAMES + 1 : count;
}
