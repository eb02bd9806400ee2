/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merges the records that a transaction sends with one key to one repartition topic, so that the
 * aggregate downstream reads and writes the key's state once for all of them. A merged record is
 * held until the commit, until it is large, or until a record of its key comes that cannot be
 * merged.
 *
 *   partials     a value that lists items, each with what the aggregate needs of one record. Two
 *                are merged by appending the items.
 *   record time  the largest timestamp in a record's source partition, up to that record
 */
#include "task/outputs/combiner.h"

#include "record/extensions/partials.h"
#include "task/output.h"
#include "task/stores/changes.h"

#include <stdlib.h>
#include <string.h>

enum { VALUE_LIMIT = 32 * 1024 }; /* A combined record is sent when it has this size. */

/* Holds a merged record, with the smallest timestamp and record time of its items. No item was late
   by its own record time, so none is late by the smallest. The first item's times need not be the
   smallest: a task may have several inputs, and a repartition topic several producers. */
struct combined {
    struct task_output output;
    size_t capacity; /* This many bytes are allocated for the value. */
};

struct combiner {
    const struct graph *graph;
    struct changes keys;    /* This numbers each (topic, key). Its arena holds the records. */
    struct combined **open; /* Each such number has its held record here, or NULL. */
    size_t open_capacity;
};

struct combiner *combiner_create(const struct graph *graph, uint32_t sub_topology)
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        if (topic->takes_partials && graph->nodes[topic->node].sub_topology == sub_topology) {
            struct combiner *combiner = memory_allocate(sizeof *combiner);
            combiner->graph = graph;
            changes_init(&combiner->keys);
            return combiner;
        }
    }
    return NULL;
}

void combiner_destroy(struct combiner *combiner)
{
    if (combiner != NULL) {
        changes_finish(&combiner->keys);
        free((void *)combiner->open);
        free(combiner);
    }
}

void combiner_clear(struct combiner *combiner)
{
    if (combiner != NULL) {
        changes_reset(&combiner->keys);
    }
}

/* Returns the number of the output's topic and key, and assigns one if they are new. */
static size_t key_number(struct combiner *combiner, const struct task_output *output)
{
    size_t count = combiner->keys.count;
    const struct bytes key = {output->record.key.data, output->record.key.size};
    size_t number = changes_at(&combiner->keys, output->topic, key);
    if (combiner->open_capacity < combiner->keys.capacity) {
        combiner->open_capacity = combiner->keys.capacity;
        combiner->open = (struct combined **)memory_resize(
            (void *)combiner->open, combiner->open_capacity * sizeof(struct combined *));
    }
    if (number == count) {
        combiner->open[number] = NULL;
    }
    return number;
}

/* Appends bytes to the value of a merged record. */
static void append(struct arena *arena, struct combined *combined, const char *data, size_t size)
{
    leat_bytes *value = &combined->output.record.value;
    if (value->size + size > combined->capacity) {
        combined->capacity = 2 * value->size + size;
        char *larger = arena_take(arena, combined->capacity);
        value->data = value->size == 0 ? larger : memcpy(larger, value->data, value->size);
    }
    memcpy((char *)(uintptr_t)value->data + value->size, data, size);
    value->size += size;
}

/* Adds the items of an output to the merged record of its key, or begins that record. */
static void add_partials(struct combiner *combiner, size_t number, const struct task_output *output)
{
    struct arena *arena = &combiner->keys.arena;
    struct combined *combined = combiner->open[number];
    size_t skipped = combined == NULL ? 0 : PARTIALS_HEAD_SIZE;
    if (combined == NULL) {
        struct bytes key = combiner->keys.items[number].key;
        combined = combiner->open[number] = arena_take(arena, sizeof *combined);
        *combined = (struct combined){*output};
        combined->output.sort_key = (struct carried_key){0};
        combined->output.record =
            (leat_record){.key = {key.data, key.size}, .timestamp_ms = output->record.timestamp_ms};
    }
    if (output->time_ms < combined->output.time_ms) {
        combined->output.time_ms = output->time_ms;
    }
    if (output->record.timestamp_ms < combined->output.record.timestamp_ms) {
        combined->output.record.timestamp_ms = output->record.timestamp_ms;
    }
    append(arena, combined, (const char *)output->record.value.data + skipped,
           output->record.value.size - skipped);
}

/* Inserts the held record of key `number`, if any, before `*link`. Returns the link after it. */
static struct task_output **emit_combined(struct combiner *combiner, size_t number,
                                          struct task_output **link)
{
    struct combined *combined = combiner->open[number];
    if (combined == NULL) {
        return link;
    }
    combiner->open[number] = NULL;
    combined->output.next = *link;
    *link = &combined->output;
    return &combined->output.next;
}

/* Moves the outputs that can be merged out of the list. A held record goes back into the list
   before any other record of its key, so that the key keeps its order. */
size_t combiner_absorb(struct combiner *combiner, struct task_output **outputs)
{
    size_t before = combiner->keys.arena.total;
    for (struct task_output **link = outputs; *link != NULL;) {
        struct task_output *output = *link;
        bool keyed =
            combiner->graph->topics[output->topic].takes_partials && output->record.key.size > 0;
        if (keyed && partials_kind_of(output->record.value) == PARTIALS_COMBINABLE) {
            size_t number = key_number(combiner, output);
            add_partials(combiner, number, output);
            *link = output->next;
            if (combiner->open[number]->output.record.value.size >= VALUE_LIMIT) {
                link = emit_combined(combiner, number, link);
            }
            continue;
        }
        if (keyed && combiner->keys.count > 0) {
            (void)emit_combined(combiner, key_number(combiner, output), link);
        }
        link = &output->next;
    }
    return combiner->keys.arena.total - before;
}

struct task_output *combiner_drain(struct combiner *combiner)
{
    struct task_output *outputs = NULL;
    struct task_output **link = &outputs;
    for (size_t number = 0; number < combiner->keys.count; number++) {
        link = emit_combined(combiner, number, link);
    }
    return outputs;
}
