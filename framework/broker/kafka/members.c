/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka members: a group as others see it: who is in it, and its offsets.
 */
#include "broker/kafka/error.h"
#include "broker/kafka/handle.h"
#include "broker/kafka/request.h"

#include <string.h>

/* RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND: brokers and librdkafkas that are new say it of a group that
   others call dead. */
enum { GROUP_UNKNOWN = 69 };

static const char *copy_text(struct arena *arena, const char *text)
{
    return text == NULL ? "" : arena_copy(arena, text, strlen(text) + 1);
}

static bool has_mark(const char *client_id)
{
    const char *last = client_id == NULL ? NULL : strrchr(client_id, KAFKA_MEMBER_MARK[0]);
    return last != NULL && strcmp(last, KAFKA_MEMBER_MARK) == 0;
}

static void copy_member(struct broker_member *member, const rd_kafka_MemberDescription_t *from,
                        struct arena *arena)
{
    const rd_kafka_MemberAssignment_t *assignment = rd_kafka_MemberDescription_assignment(from);
    const rd_kafka_topic_partition_list_t *list =
        assignment == NULL ? NULL : rd_kafka_MemberAssignment_partitions(assignment);
    size_t count = list == NULL ? 0 : (size_t)list->cnt;
    struct broker_partition *partitions = arena_take(arena, count * sizeof *partitions);
    for (size_t i = 0; i < count; i++) {
        partitions[i] = (struct broker_partition){copy_text(arena, list->elems[i].topic),
                                                  list->elems[i].partition};
    }
    *member = (struct broker_member){
        copy_text(arena, rd_kafka_MemberDescription_group_instance_id(from)), partitions, count,
        has_mark(rd_kafka_MemberDescription_client_id(from))};
}

enum status kafka_group(struct broker *base, const char *group, struct arena *arena,
                        const struct broker_member **members, size_t *count, struct error *error)
{
    ensure(group != NULL);
    *count = 0;
    AUTO_FREE char *what = memory_format("members of group %s", group);
    AUTO(kafka_request_finish)
    struct kafka_request request = kafka_request_begin(
        kafka_of(base), RD_KAFKA_ADMIN_OP_DESCRIBECONSUMERGROUPS, KAFKA_REQUEST_MS);
    rd_kafka_DescribeConsumerGroups(kafka_of(base)->probe.rk, &group, 1, request.options,
                                    request.queue);
    TRY(kafka_request_wait(&request, what, error));
    size_t answered = 0;
    const rd_kafka_ConsumerGroupDescription_t *found =
        rd_kafka_DescribeConsumerGroups_result_groups(
            rd_kafka_event_DescribeConsumerGroups_result(request.answer), &answered)[0];
    ensure(answered == 1);
    const rd_kafka_error_t *refusal = rd_kafka_ConsumerGroupDescription_error(found);
    int code = refusal == NULL ? 0 : (int)rd_kafka_error_code(refusal);
    *count = code == 0 ? rd_kafka_ConsumerGroupDescription_member_count(found) : 0;
    struct broker_member *all = arena_take(arena, *count * sizeof *all);
    for (size_t i = 0; i < *count; i++) {
        copy_member(&all[i], rd_kafka_ConsumerGroupDescription_member(found, i), arena);
    }
    *members = all;
    return code == GROUP_UNKNOWN ? STATUS_OK : kafka_status(error, code, NULL, "%s", what);
}

static enum status copy_offsets(const rd_kafka_topic_partition_list_t *list, struct arena *arena,
                                const struct broker_group_offset **offsets, size_t *count,
                                const char *what, struct error *error)
{
    TRY(kafka_offsets_read(NULL, 0, list, what, error));
    struct broker_group_offset *all = arena_take(arena, (size_t)list->cnt * sizeof *all);
    for (int i = 0; i < list->cnt; i++) {
        const rd_kafka_topic_partition_t *item = &list->elems[i];
        size_t size = item->metadata == NULL ? 0 : item->metadata_size;
        char *metadata = arena_take(arena, size + 1);
        memcpy(metadata, size == 0 ? "" : item->metadata, size);
        metadata[size] = 0;
        if (item->offset >= 0) {
            all[(*count)++] = (struct broker_group_offset){copy_text(arena, item->topic),
                                                           item->partition, item->offset, metadata};
        }
    }
    *offsets = all;
    return STATUS_OK;
}

/* rd_kafka_ListConsumerGroupOffsets crashes if it finds no coordinator (offsets.c). So it is called
   only after the coordinator has just described the group to the same handle. */
enum status kafka_group_offsets(struct broker *base, const char *group, struct arena *arena,
                                const struct broker_group_offset **offsets, size_t *count,
                                struct error *error)
{
    const struct broker_member *members = NULL;
    TRY(kafka_group(base, group, arena, &members, count, error));
    *offsets = NULL;
    *count = 0;
    AUTO_FREE char *what = memory_format("committed offsets of group %s", group);
    AUTO(kafka_request_finish)
    struct kafka_request request = kafka_request_begin(
        kafka_of(base), RD_KAFKA_ADMIN_OP_LISTCONSUMERGROUPOFFSETS, KAFKA_REQUEST_MS);
    rd_kafka_ListConsumerGroupOffsets_t *all = rd_kafka_ListConsumerGroupOffsets_new(group, NULL);
    rd_kafka_ListConsumerGroupOffsets(kafka_of(base)->probe.rk, &all, 1, request.options,
                                      request.queue);
    rd_kafka_ListConsumerGroupOffsets_destroy(all);
    TRY(kafka_request_wait(&request, what, error));
    size_t answered = 0;
    const rd_kafka_group_result_t *result = rd_kafka_ListConsumerGroupOffsets_result_groups(
        rd_kafka_event_ListConsumerGroupOffsets_result(request.answer), &answered)[0];
    ensure(answered == 1);
    const rd_kafka_error_t *refusal = rd_kafka_group_result_error(result);
    int code = refusal == NULL ? 0 : (int)rd_kafka_error_code(refusal);
    TRY(code == GROUP_UNKNOWN ? STATUS_OK : kafka_status(error, code, NULL, "%s", what));
    const rd_kafka_topic_partition_list_t *list = rd_kafka_group_result_partitions(result);
    return list == NULL ? STATUS_OK : copy_offsets(list, arena, offsets, count, what, error);
}

enum status kafka_set_offsets(struct broker *base, const char *group,
                              const struct broker_offset *offsets, size_t count,
                              struct error *error)
{
    ensure(group != NULL);
    AUTO_FREE char *what = memory_format("setting the offsets of group %s", group);
    AUTO(kafka_list_finish)
    rd_kafka_topic_partition_list_t *list = kafka_offset_list(offsets, count);
    rd_kafka_AlterConsumerGroupOffsets_t *change =
        rd_kafka_AlterConsumerGroupOffsets_new(group, list);
    AUTO(kafka_request_finish)
    struct kafka_request request = kafka_request_begin(
        kafka_of(base), RD_KAFKA_ADMIN_OP_ALTERCONSUMERGROUPOFFSETS, KAFKA_REQUEST_MS);
    rd_kafka_AlterConsumerGroupOffsets(kafka_of(base)->probe.rk, &change, 1, request.options,
                                       request.queue);
    rd_kafka_AlterConsumerGroupOffsets_destroy(change);
    TRY(kafka_request_wait(&request, what, error));
    size_t answered = 0;
    const rd_kafka_group_result_t *result = rd_kafka_AlterConsumerGroupOffsets_result_groups(
        rd_kafka_event_AlterConsumerGroupOffsets_result(request.answer), &answered)[0];
    ensure(answered == 1);
    /* The errors stand at the partitions. */
    return kafka_offsets_read(NULL, 0, rd_kafka_group_result_partitions(result), what, error);
}
