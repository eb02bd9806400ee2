/* SPDX-License-Identifier: Apache-2.0 */
#include "task/outputs/origins.h"

#include <stdlib.h>
#include <string.h>

enum { PARTITION_DIGITS = 10 };

/* The name of a topic outlives its record, as it does for a source. The last one used comes
   first. */
struct origin_name {
    struct origin_name *next;
    size_t size;
    char text[];
};

static const char *keep_name(struct task *task, const char *text, size_t size)
{
    struct origin_name **link = &task->origin_names;
    while (*link != NULL && ((*link)->size != size || memcmp((*link)->text, text, size) != 0)) {
        link = &(*link)->next;
    }
    struct origin_name *name = *link;
    if (name == NULL) {
        name = memory_allocate(sizeof *name + size + 1);
        name->size = size;
        memcpy(name->text, text, size);
    } else {
        *link = name->next;
    }
    name->next = task->origin_names;
    task->origin_names = name;
    return name->text;
}

void origins_finish(struct task *task)
{
    while (task->origin_names != NULL) {
        struct origin_name *name = task->origin_names;
        task->origin_names = name->next;
        free(name);
    }
}

static bool has_header(const leat_record *record)
{
    return record->header_count > 0 && strcmp(record->headers[0].name, ORIGIN_HEADER) == 0;
}

static const char *default_topic(const struct graph_topic *input)
{
    return input->origin != NULL ? input->origin : input->name;
}

/* ---- Reading ---- */

/* Returns -1 unless the text is a number of partitions. */
static int32_t read_partition(const char *at, const char *end)
{
    int64_t partition = at < end && end - at <= PARTITION_DIGITS ? 0 : -1;
    for (; at < end && partition >= 0; at++) {
        partition = *at >= '0' && *at <= '9' ? 10 * partition + (*at - '0') : -1;
    }
    return partition <= INT32_MAX ? (int32_t)partition : -1;
}

int32_t origins_reveal(struct task *task, const struct graph_topic *input,
                       const leat_record *stored, leat_record *visible)
{
    *visible = *stored;
    visible->topic = default_topic(input);
    if (!has_header(stored)) {
        return -1;
    }
    const char *text = stored->headers[0].value.data;
    size_t size = stored->headers[0].value.size;
    visible->header_count -= 1;
    visible->headers = visible->header_count == 0 ? NULL : stored->headers + 1;
    if (text == NULL) {
        visible->topic = NULL;
        return -1;
    }
    const char *colon = memchr(text, ':', size);
    size_t name_size = colon == NULL ? size : (size_t)(colon - text);
    if (name_size > 0) {
        visible->topic = keep_name(task, text, name_size);
    }
    return colon == NULL ? -1 : read_partition(colon + 1, text + size);
}

const struct graph_topic *origins_input(const struct task *task, uint32_t position)
{
    return position < task->sub->input_count
               ? &task->program->graph->topics[task->sub->inputs[position]]
               : NULL;
}

/* ---- Writing ---- */

static leat_bytes encode(struct task *task, const char *topic, int32_t partition)
{
    size_t size = strlen(topic);
    if (partition < 0) {
        return arena_copy_bytes(&task->arena, (leat_bytes){topic, size});
    }
    char *end =
        (char *)arena_take(&task->arena, size + 1 + PARTITION_DIGITS) + size + 1 + PARTITION_DIGITS;
    char *at = end;
    do {
        *--at = (char)('0' + partition % 10);
        partition /= 10;
    } while (partition > 0);
    *--at = ':';
    /* NOLINTNEXTLINE(bugprone-not-null-terminated-result): the colon follows the name. */
    at = memcpy(at - size, topic, size);
    return (leat_bytes){at, (size_t)(end - at)};
}

/* `known` is the topic of a record without the header, or NULL if no node needs the topic. A user's
   header of that name is no origin, so it gets one in front. */
static void add(struct task *task, const char *known, int32_t partition, leat_record *record)
{
    const char *topic = task->work->origin == NULL ? NULL : task->work->source_topic;
    bool is_known = known == NULL || topic == known || (topic != NULL && strcmp(topic, known) == 0);
    if (is_known && partition < 0 && !has_header(record)) {
        return;
    }
    leat_header *headers = arena_take(&task->arena, (record->header_count + 1) * sizeof *headers);
    headers[0] = (leat_header){ORIGIN_HEADER};
    if (is_known || topic != NULL) {
        headers[0].value = encode(task, is_known ? "" : topic, partition);
    }
    for (uint32_t i = 0; i < record->header_count; i++) {
        headers[i + 1] = record->headers[i];
    }
    record->headers = headers;
    record->header_count += 1;
}

void origins_add_for_topic(struct task *task, const struct graph_topic *topic, leat_record *record)
{
    bool has_partition = topic->carries_partition && task->work->origin != NULL;
    add(task, topic->shows_origin ? default_topic(topic) : NULL,
        has_partition ? task->work->source_partition : -1, record);
}

void origins_add_for_waiting(struct task *task, leat_record *record)
{
    const struct graph_topic *input = origins_input(task, node_times_input(task->times));
    if (task->work->origin != NULL && input != NULL) {
        add(task, input->shows_origin ? default_topic(input) : NULL, -1, record);
    }
}
