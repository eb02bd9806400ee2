/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/inputs.h"

#include "engine/parts.h"

#include <stdlib.h>
#include <string.h>

enum {
    BUFFER_RECORDS = 10000,
    BUFFER_SIZE = 1 << 20,
    RESTORES = 2 /* changelogs read at a time */
};

/* Row: from; column: to. A consumer that is replaced begins with nothing, whatever was. */
static const bool legal[MEMBERSHIP_COUNT][MEMBERSHIP_COUNT] = {
    [MEMBERSHIP_NONE] = {[MEMBERSHIP_NONE] = true, [MEMBERSHIP_OFFERED] = true},
    [MEMBERSHIP_OFFERED] = {[MEMBERSHIP_NONE] = true,
                            [MEMBERSHIP_OWNED] = true,
                            [MEMBERSHIP_REVOKED] = true,
                            [MEMBERSHIP_LOST] = true},
    [MEMBERSHIP_OWNED] = {[MEMBERSHIP_NONE] = true,
                          [MEMBERSHIP_OWNED] = true,
                          [MEMBERSHIP_REVOKED] = true,
                          [MEMBERSHIP_LOST] = true},
    [MEMBERSHIP_REVOKED] = {[MEMBERSHIP_NONE] = true, [MEMBERSHIP_LOST] = true},
    [MEMBERSHIP_LOST] = {[MEMBERSHIP_NONE] = true},
};

void inputs_set_membership(struct inputs *inputs, enum membership membership)
{
    ensure(legal[inputs->membership][membership]);
    inputs->membership = membership;
    if (membership == MEMBERSHIP_OFFERED) {
        inputs->met = inputs->stale = true;
    } else if (!inputs_leaving(inputs)) {
        inputs->stale = false;
    }
}

enum status inputs_open(struct worker *worker, struct error *error)
{
    ensure(worker->inputs.consumer == NULL);
    const struct graph *graph = worker->graph;
    const char **topics = NULL;
    size_t count = 0;
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        for (uint32_t i = 0; i < graph->sub_topologies[s].input_count; i++) {
            topics = memory_resize(topics, (count + 1) * sizeof *topics);
            topics[count++] = graph->topics[graph->sub_topologies[s].inputs[i]].name;
        }
    }
    struct consumer_options options = {
        .group = worker->config->application,
        .instance_id = worker->config->broker.static_membership ? worker->instance_id : NULL,
        .topics = topics,
        .topic_count = count,
    };
    enum status status =
        consumer_open(worker->options.broker, &options, &worker->inputs.consumer, error);
    free(topics);
    return status;
}

struct broker_offset *inputs_offsets(struct broker_offset *offsets, size_t *count,
                                     const struct grant *grant)
{
    ensure(grant->input_count > 0);
    offsets = memory_resize(offsets, (*count + grant->input_count) * sizeof *offsets);
    for (size_t i = 0; i < grant->input_count; i++) {
        offsets[(*count)++] = (struct broker_offset){
            grant->inputs[i].topic, grant->inputs[i].partition, BROKER_NO_OFFSET, ""};
    }
    return offsets;
}

/* ---- Slots ---- */

static uint32_t take_slot(struct inputs *inputs, struct grant *grant, int32_t input)
{
    ensure(input >= -1 && input < (int32_t)grant->input_count);
    uint32_t slot = 0;
    while (slot < inputs->slot_count && inputs->slots[slot].grant != NULL) {
        slot++;
    }
    ensure(slot < ORIGIN_TIMER_SLOT);
    if (slot == inputs->slot_count) {
        inputs->slot_count += 1;
        inputs->slots = memory_resize(inputs->slots, inputs->slot_count * sizeof *inputs->slots);
    }
    inputs->slots[slot] = (struct slot){grant, input};
    return slot;
}

void inputs_free_slot(struct inputs *inputs, uint32_t slot)
{
    ensure(slot < inputs->slot_count && inputs->slots[slot].grant != NULL);
    inputs->slots[slot] = (struct slot){NULL, 0};
}

struct input *inputs_of_slot(const struct inputs *inputs, uint32_t slot, struct grant **grant)
{
    if (slot >= inputs->slot_count || inputs->slots[slot].grant == NULL ||
        inputs->slots[slot].input < 0) {
        return NULL;
    }
    *grant = inputs->slots[slot].grant;
    return (*grant)->state == GRANT_RUNNING ? &(*grant)->inputs[inputs->slots[slot].input] : NULL;
}

void inputs_release(struct inputs *inputs, struct grant *grant)
{
    ensure(grant->input_count > 0);
    for (size_t i = 0; i < grant->input_count; i++) {
        inputs_release_records(inputs, &grant->inputs[i]);
        if (grant->inputs[i].slot != UINT32_MAX) {
            inputs_free_slot(inputs, grant->inputs[i].slot);
            grant->inputs[i].slot = UINT32_MAX;
        }
    }
}

/* ---- The assignment ---- */

static bool is_assigned(const struct grant *grant, const struct input *input)
{
    return (grant->state == GRANT_RUNNING || grant->state == GRANT_READY) && input->fetched >= 0 &&
           grant->replacement == NULL;
}

/* If there is room for one more restore, the shortest gets it: that task runs soonest. */
static void admit_restore(struct worker *worker)
{
    int under_way = 0;
    struct grant *shortest = NULL;
    int64_t least = INT64_MAX;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        const struct replay *replay = &grant->replay;
        if (grant->state == GRANT_RESTORING && replay->slot != UINT32_MAX) {
            under_way += 1;
        } else if (grant->state == GRANT_RESTORING && replay->target - replay->next < least) {
            shortest = grant;
            least = replay->target - replay->next;
        }
    }
    if (shortest != NULL && under_way < RESTORES) {
        shortest->replay.slot = take_slot(&worker->inputs, shortest, -1);
        shortest->replay.progress_us = worker->now.us;
    }
}

enum status inputs_assign(struct worker *worker, struct error *error)
{
    struct inputs *inputs = &worker->inputs;
    ensure(inputs->membership != MEMBERSHIP_LOST && inputs->consumer != NULL);
    struct consumer_assignment *list = NULL;
    size_t count = 0;
    for (int i = 0; i < RESTORES; i++) {
        admit_restore(worker);
    }
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        list = memory_resize(list, (count + grant->input_count + 1) * sizeof *list);
        const struct task *task = grant->task;
        struct replay *replay = &grant->replay;
        if (grant->state == GRANT_RESTORING && replay->slot != UINT32_MAX) {
            list[count++] = (struct consumer_assignment){
                task->sub->changelog, task->partition, replay->slot, replay->next, true, false};
        }
        for (size_t i = 0; i < grant->input_count; i++) {
            struct input *input = &grant->inputs[i];
            if (!is_assigned(grant, input)) {
                continue; /* not yet; the next assignment has it */
            }
            if (input->slot == UINT32_MAX) {
                input->slot = take_slot(inputs, grant, (int32_t)i);
            }
            input->end = -1;
            list[count++] = (struct consumer_assignment){
                input->topic, input->partition, input->slot, input->fetched, false, input->paused};
        }
    }
    enum status status = consumer_assign(inputs->consumer, list, count, error);
    free(list);
    if (status == STATUS_OK) {
        inputs_set_membership(inputs, MEMBERSHIP_OWNED);
    }
    now_tick(&worker->now);
    return status;
}

/* ---- Records that wait ---- */

void inputs_release_records(struct inputs *inputs, struct input *input)
{
    ensure(inputs->consumer != NULL || input->buffer_count == 0);
    while (input->buffer_count > 0) {
        consumer_release(inputs->consumer, &input->buffer[input->buffer_first].record);
        input->buffer_first = (input->buffer_first + 1) % input->buffer_capacity;
        input->buffer_count -= 1;
    }
    input->buffer_size = 0;
    input->paused = false;
    input->end = -1;
}

static void grow(struct input *input)
{
    ensure(input->buffer_count == input->buffer_capacity);
    size_t capacity = input->buffer_capacity == 0 ? 64 : input->buffer_capacity * 2;
    struct waiting *grown = memory_allocate(capacity * sizeof *grown);
    for (size_t i = 0; i < input->buffer_count; i++) {
        grown[i] = input->buffer[(input->buffer_first + i) % input->buffer_capacity];
    }
    free(input->buffer);
    input->buffer = grown;
    input->buffer_capacity = capacity;
    input->buffer_first = 0;
}

enum status inputs_push(struct inputs *inputs, struct input *input,
                        const struct broker_record *record, int64_t time_ms, struct error *error)
{
    if (input->buffer_count == input->buffer_capacity) {
        grow(input);
    }
    input->buffer[(input->buffer_first + input->buffer_count) % input->buffer_capacity] =
        (struct waiting){*record, time_ms};
    input->buffer_count += 1;
    input->buffer_size += (int64_t)(record->key.size + record->value.size);
    if (input->paused ||
        (input->buffer_count < BUFFER_RECORDS && input->buffer_size < BUFFER_SIZE)) {
        return STATUS_OK;
    }
    input->paused = true;
    return consumer_pause(inputs->consumer, input->slot, true, error);
}

enum status inputs_resume(struct inputs *inputs, struct input *input, struct error *error)
{
    if (!input->paused || input->buffer_count > BUFFER_RECORDS / 2 ||
        input->buffer_size > BUFFER_SIZE / 2) {
        return STATUS_OK;
    }
    input->paused = false;
    return consumer_pause(inputs->consumer, input->slot, false, error);
}

static struct input *earliest(const struct worker *worker, struct grant *grant)
{
    ensure(grant->input_count > 1);
    struct input *best = NULL;
    bool first = watermark_reads_first(grant, NULL);
    for (size_t i = 0; i < grant->input_count; i++) {
        struct input *input = &grant->inputs[i];
        if (first && !watermark_reads_first(grant, input)) {
            continue; /* its turn comes later */
        }
        if (input->buffer_count == 0) {
            bool at_end = input->end >= 0 && worker->now.us - input->end_us >= input->idle_us;
            if (!at_end) {
                return NULL;
            }
            continue;
        }
        if (best == NULL ||
            input->buffer[input->buffer_first].time_ms < best->buffer[best->buffer_first].time_ms) {
            best = input;
        }
    }
    return best;
}

struct input *inputs_next(struct worker *worker, struct grant *grant, struct waiting *next)
{
    struct input *input = earliest(worker, grant);
    if (input != NULL) {
        *next = input->buffer[input->buffer_first];
        input->buffer_first = (input->buffer_first + 1) % input->buffer_capacity;
        input->buffer_count -= 1;
        input->buffer_size -= (int64_t)(next->record.key.size + next->record.value.size);
    }
    return input;
}

void inputs_pass_end(struct input *input)
{
    ensure(input->next <= input->fetched);
    if (input->buffer_count == 0 && input->end > input->next) {
        input->next = input->end;
        input->fetched = input->end > input->fetched ? input->end : input->fetched;
    }
}
