/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The stored table is "placement FORMAT " and the base64 of these fields, since Kafka takes the
 * metadata for UTF-8. Each number has 16 bits, and each list begins with its length.
 *
 *   kind
 *   members:         name, present
 *   sub-topologies:  name, stateful, topics (name, partition count), then for each task
 *                    owner + 1 and home + 1
 *   CRC-32C of all that, in 32 bits
 *
 * A name is the size of the beginning that it shares with the name before it, the size of the rest,
 * and the rest. So the workers of an instance and the topics of a pattern take a few bytes each.
 */
#include "engine/placement/table.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "base/text_list.h"
#include "record/base64.h"

#include <stdio.h>

#define PREFIX "placement "

enum { PART_SIZE = 4000, CHECKSUM_SIZE = 4, TASK_SIZE = 4 };

/* ---- In memory ---- */

void placement_table_finish(struct placement_table *table)
{
    free(table->members);
    free(table->sub_topologies);
    arena_finish(&table->arena);
    *table = (struct placement_table){0};
}

static const char *copy_name(struct placement_table *table, const char *name)
{
    return arena_copy(&table->arena, name, strlen(name) + 1);
}

uint32_t placement_instance_hash(struct bytes instance)
{
    return hash_crc32c(0, instance.data, instance.size);
}

static int32_t add_member(struct placement_table *table, const char *name, bool present)
{
    struct bytes instance = broker_member_instance(&(struct broker_member){.instance = name});
    table->members =
        memory_resize(table->members, ((size_t)table->member_count + 1) * sizeof *table->members);
    table->members[table->member_count] = (struct placement_member){
        copy_name(table, name), placement_instance_hash(instance), present};
    return table->member_count++;
}

void placement_table_set_members(struct placement_table *table, const char **names, size_t count)
{
    ensure(table->member_count == 0);
    if (count > 1) {
        qsort((void *)names, count, sizeof *names, texts_compare);
    }
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || strcmp(names[i], names[i - 1]) != 0) {
            add_member(table, names[i], true);
        }
    }
}

int32_t placement_table_member(const struct placement_table *table, const char *name)
{
    for (int32_t m = 0; m < table->member_count; m++) {
        if (strcmp(table->members[m].name, name) == 0) {
            return m;
        }
    }
    return PLACEMENT_NOBODY;
}

int32_t placement_table_add_home(struct placement_table *table, const char *name)
{
    int32_t member = placement_table_member(table, name);
    return member != PLACEMENT_NOBODY ? member : add_member(table, name, false);
}

const struct placement_sub_topology *
placement_table_sub_topology(const struct placement_table *table, const char *name)
{
    for (int32_t s = 0; s < table->sub_topology_count; s++) {
        if (strcmp(table->sub_topologies[s].name, name) == 0) {
            return &table->sub_topologies[s];
        }
    }
    return NULL;
}

struct placement_task *placement_table_task(const struct placement_table *table, const char *topic,
                                            int32_t partition)
{
    for (int32_t s = 0; s < table->sub_topology_count && partition >= 0; s++) {
        const struct placement_sub_topology *sub = &table->sub_topologies[s];
        for (int32_t t = 0; t < sub->topic_count; t++) {
            if (partition < sub->topics[t].partition_count &&
                strcmp(sub->topics[t].name, topic) == 0) {
                return &sub->tasks[partition];
            }
        }
    }
    return NULL;
}

void placement_table_add_sub_topology(struct placement_table *table, const char *name,
                                      bool stateful, const struct placement_topic *topics,
                                      int32_t topic_count)
{
    struct placement_topic *own = arena_take(&table->arena, (size_t)topic_count * sizeof *own);
    int32_t task_count = 0;
    for (int32_t t = 0; t < topic_count; t++) {
        ensure(topics[t].partition_count >= 0);
        ensure(placement_table_task(table, topics[t].name, 0) == NULL);
        own[t] =
            (struct placement_topic){copy_name(table, topics[t].name), topics[t].partition_count};
        task_count = (int32_t)larger(task_count, topics[t].partition_count);
    }
    struct placement_task *tasks = arena_take(&table->arena, (size_t)task_count * sizeof *tasks);
    for (int32_t p = 0; p < task_count; p++) {
        tasks[p] = (struct placement_task){PLACEMENT_NOBODY, PLACEMENT_NOBODY};
    }
    size_t count = (size_t)table->sub_topology_count + 1;
    table->sub_topologies =
        memory_resize(table->sub_topologies, count * sizeof *table->sub_topologies);
    table->sub_topologies[table->sub_topology_count++] = (struct placement_sub_topology){
        copy_name(table, name), stateful, own, topic_count, tasks, task_count};
}

struct broker_offset *placement_offsets_create(const char *topic)
{
    struct broker_offset *offsets = memory_allocate(PLACEMENT_PARTITIONS * sizeof *offsets);
    for (int32_t p = 0; p < PLACEMENT_PARTITIONS; p++) {
        offsets[p].topic = topic;
        offsets[p].partition = p;
        offsets[p].offset = BROKER_NO_OFFSET;
    }
    return offsets;
}

/* ---- Encoding ---- */

/* Each number counts or indexes what is written too, so one beyond 16 bits belongs to a table that
   is refused for its size. */
static void write_number(struct buffer *out, int64_t number)
{
    put_u16(buffer_extend(out, 2), (uint16_t)number);
}

static void write_name(struct buffer *out, const char *name, const char **last)
{
    int64_t shared = 0;
    while (name[shared] != '\0' && name[shared] == (*last)[shared]) {
        shared++;
    }
    write_number(out, shared);
    write_number(out, (int64_t)strlen(name + shared));
    buffer_append_text(out, name + shared);
    *last = name;
}

static void write_fields(struct buffer *out, const struct placement_table *table)
{
    const char *last = "";
    write_number(out, table->kind);
    write_number(out, table->member_count);
    for (int32_t m = 0; m < table->member_count; m++) {
        write_name(out, table->members[m].name, &last);
        write_number(out, table->members[m].present);
    }
    write_number(out, table->sub_topology_count);
    for (int32_t s = 0; s < table->sub_topology_count; s++) {
        const struct placement_sub_topology *sub = &table->sub_topologies[s];
        write_name(out, sub->name, &last);
        write_number(out, sub->stateful);
        write_number(out, sub->topic_count);
        for (int32_t t = 0; t < sub->topic_count; t++) {
            write_name(out, sub->topics[t].name, &last);
            write_number(out, sub->topics[t].partition_count);
        }
        for (int32_t p = 0; p < sub->task_count; p++) {
            write_number(out, sub->tasks[p].owner + 1);
            write_number(out, sub->tasks[p].home + 1);
        }
    }
    uint32_t checksum = hash_crc32c(0, out->data, out->size);
    put_u32(buffer_extend(out, CHECKSUM_SIZE), checksum);
}

bool placement_table_encode(const struct placement_table *table, struct broker_offset *offsets)
{
    ensure(table->generation >= 0);
    AUTO(buffer_finish) struct buffer fields = {0};
    AUTO(buffer_finish) struct buffer text = {0};
    write_fields(&fields, table);
    buffer_format(&text, PREFIX "%d ", PLACEMENT_FORMAT);
    leat_base64_encode((leat_bytes){fields.data, fields.size},
                       (char *)buffer_extend(&text, leat_base64_size(fields.size)));
    if (text.size > (size_t)PLACEMENT_PARTITIONS * PART_SIZE) {
        return false;
    }
    const char *rest = buffer_text(&text);
    for (int32_t p = 0; p < PLACEMENT_PARTITIONS; p++) {
        offsets[p].offset = table->generation;
        rest += snprintf(offsets[p].metadata, sizeof offsets[p].metadata, "%.*s", PART_SIZE, rest);
    }
    return true;
}

/* ---- Decoding ---- */

struct decoder {
    struct bytes_reader reader; /* Any violation makes it `bad`, and then all numbers read as 0. */
    struct placement_table *table;
    struct arena scratch;
    const char *last_name;
};

static int32_t read_number(struct decoder *decoder, size_t most)
{
    uint16_t number = get_u16(bytes_read(&decoder->reader, 2));
    decoder->reader.bad |= number > most;
    return decoder->reader.bad ? 0 : number;
}

static const char *read_name(struct decoder *decoder)
{
    size_t shared = (size_t)read_number(decoder, strlen(decoder->last_name));
    size_t size = (size_t)read_number(decoder, UINT16_MAX);
    decoder->reader.bad |= size > decoder->reader.left;
    if (decoder->reader.bad) {
        return "";
    }
    char *name = arena_take(&decoder->scratch, shared + size + 1);
    memcpy(name, decoder->last_name, shared);
    memcpy(name + shared, bytes_read(&decoder->reader, size), size);
    name[shared + size] = '\0';
    decoder->reader.bad |= strlen(name) != shared + size;
    decoder->last_name = name;
    return name;
}

static void read_task(struct decoder *decoder, struct placement_task *task)
{
    const struct placement_table *table = decoder->table;
    task->owner = read_number(decoder, (size_t)table->member_count) - 1;
    task->home = read_number(decoder, (size_t)table->member_count) - 1;
    decoder->reader.bad |= task->owner == PLACEMENT_NOBODY ? table->kind == PLACEMENT_OWNERS
                                                           : !table->members[task->owner].present;
}

static void read_sub_topology(struct decoder *decoder)
{
    struct placement_table *table = decoder->table;
    const char *name = read_name(decoder);
    bool stateful = read_number(decoder, 1) == 1;
    int32_t count = read_number(decoder, decoder->reader.left);
    struct placement_topic *topics = arena_take(&decoder->scratch, (size_t)count * sizeof *topics);
    for (int32_t t = 0; t < count && !decoder->reader.bad; t++) {
        topics[t].name = read_name(decoder);
        topics[t].partition_count = read_number(decoder, decoder->reader.left / TASK_SIZE);
        decoder->reader.bad |= placement_table_task(table, topics[t].name, 0) != NULL;
    }
    decoder->reader.bad |= placement_table_sub_topology(table, name) != NULL;
    if (decoder->reader.bad) {
        return;
    }
    placement_table_add_sub_topology(table, name, stateful, topics, count);
    struct placement_sub_topology *sub = &table->sub_topologies[table->sub_topology_count - 1];
    for (int32_t p = 0; p < sub->task_count; p++) {
        read_task(decoder, &sub->tasks[p]);
    }
}

static bool read_fields(struct placement_table *table, const uint8_t *fields, size_t size)
{
    struct decoder decoder = {.reader = {fields, size, false}, .table = table, .last_name = ""};
    table->kind = (enum placement_kind)read_number(&decoder, PLACEMENT_OWNERS);
    for (int32_t left = read_number(&decoder, size); left > 0 && !decoder.reader.bad; left--) {
        const char *name = read_name(&decoder);
        decoder.reader.bad |= placement_table_member(table, name) != PLACEMENT_NOBODY;
        add_member(table, name, read_number(&decoder, 1) == 1);
    }
    for (int32_t left = read_number(&decoder, size); left > 0 && !decoder.reader.bad; left--) {
        read_sub_topology(&decoder);
    }
    arena_finish(&decoder.scratch);
    return !decoder.reader.bad && decoder.reader.left == 0;
}

static enum placement_decoded read_text(struct placement_table *table, const char *text)
{
    if (strncmp(text, PREFIX, strlen(PREFIX)) != 0) {
        return PLACEMENT_DAMAGED;
    }
    const char *format = text + strlen(PREFIX);
    size_t digits = strspn(format, "0123456789");
    if (digits == 0 || format[digits] != ' ') {
        return PLACEMENT_DAMAGED;
    }
    if (strtol(format, NULL, 10) != PLACEMENT_FORMAT) {
        return PLACEMENT_UNKNOWN_FORMAT;
    }
    leat_bytes encoded = {format + digits + 1, strlen(format + digits + 1)};
    AUTO_FREE uint8_t *fields = memory_allocate(encoded.size + 1);
    leat_bytes decoded = leat_base64_decode(encoded, LEAT_BASE64_EXACT, fields);
    if (decoded.data == NULL || decoded.size < CHECKSUM_SIZE) {
        return PLACEMENT_DAMAGED;
    }
    size_t size = decoded.size - CHECKSUM_SIZE;
    bool intact = get_u32(fields + size) == hash_crc32c(0, fields, size);
    return intact && read_fields(table, fields, size) ? PLACEMENT_DECODED : PLACEMENT_DAMAGED;
}

enum placement_decoded placement_table_decode(struct placement_table *table,
                                              const struct broker_offset *offsets)
{
    placement_table_finish(table);
    table->generation = BROKER_NO_OFFSET;
    AUTO(buffer_finish) struct buffer text = {0};
    for (int32_t p = 0; p < PLACEMENT_PARTITIONS; p++) {
        if (offsets[p].offset != offsets[0].offset) {
            return PLACEMENT_TORN;
        }
        buffer_append_text(&text, offsets[p].metadata);
    }
    if (offsets[0].offset < 0 || text.size == 0) {
        return PLACEMENT_ABSENT;
    }
    enum placement_decoded result = read_text(table, buffer_text(&text));
    if (result != PLACEMENT_DECODED) {
        placement_table_finish(table);
    }
    table->generation = offsets[0].offset;
    return result;
}
