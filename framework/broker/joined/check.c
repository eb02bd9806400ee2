/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the stand-ins and their offsets still belong to the remote topics. See joined.h. */
#include "broker/joined/reader.h"

#include <inttypes.h>

enum { POLL_MS = 10, PATIENCE_MS = 10000 };

enum status joined_check_count(struct broker *broker, const char *topic, int32_t count,
                               struct error *error)
{
    const struct remote_topic *remote = joined_find(joined_of(broker), topic);
    ensure(remote != NULL);
    struct broker_topic stand_in;
    TRY(broker_topic_get(broker, remote->given.stand_in, &stand_in, error));
    if (count > stand_in.partition_count) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "topic %s has grown from %" PRId32 " to %" PRId32
                         " partitions; give %s %" PRId32 " too: %s --partitions %" PRId32,
                         topic, stand_in.partition_count, count, remote->given.stand_in, count,
                         remote->given.grow_command, count);
    }
    if (count < stand_in.partition_count) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "topic %s has %" PRId32 " partitions, but %s has %" PRId32
                         ": it was created anew, or is on another cluster than before. Correct the "
                         "address, or delete topic %s and run topology reset",
                         topic, count, remote->given.stand_in, stand_in.partition_count,
                         remote->given.stand_in);
    }
    return STATUS_OK;
}

/* Assigns the partitions of the cluster whose offsets have a fingerprint. They are paused, so the
   reader delivers no record. */
static enum status assign_noted(struct joined *joined, uint32_t cluster,
                                struct remote_reader *reader,
                                const struct broker_group_offset *offsets, size_t count,
                                struct error *error)
{
    AUTO_FREE struct consumer_assignment *list = memory_allocate(count * sizeof *list);
    uint32_t listed = 0;
    const struct remote_topic *described = NULL;
    struct broker_topic facts = {0};
    for (size_t i = 0; i < count; i++) {
        const struct remote_topic *topic =
            joined_find(joined, joined_from_stand_in(joined, offsets[i].topic));
        if (topic == NULL || topic->cluster != cluster) {
            continue;
        }
        AUTO_FREE char *metadata = memory_text(offsets[i].metadata);
        struct offset_note note = offset_note_take(metadata);
        TRY(remote_reader_expect(reader, topic, offsets[i].partition, note, error));
        if (topic != described) {
            described = topic;
            facts.partition_count = 0;
            enum status status = broker_topic_get(&joined->base, topic->given.name, &facts, error);
            TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
        }
        if (note.last.known && offsets[i].partition < facts.partition_count) {
            list[listed] = (struct consumer_assignment){topic->given.name, offsets[i].partition,
                                                        listed, offsets[i].offset, .paused = true};
            listed++;
        }
    }
    return remote_reader_assign(reader, list, listed, error);
}

/* A partition that cannot be read now is left to the check of its consumer. */
static enum status await_checks(struct clock *clock, struct remote_reader *reader,
                                struct error *error)
{
    int64_t until_ms = clock_monotonic_ms(clock) + PATIENCE_MS;
    while (remote_reader_is_checking(reader) && clock_monotonic_ms(clock) < until_ms) {
        struct consumer_event event;
        enum status status = remote_reader_poll(reader, POLL_MS, &event, error);
        TRY(status == STATUS_RETRY ? STATUS_OK : status);
    }
    return STATUS_OK;
}

enum status joined_check_offsets(struct broker *broker, const char *group, struct error *error)
{
    struct joined *joined = joined_of(broker);
    const struct broker_group_offset *offsets = NULL;
    size_t count = 0;
    AUTO(arena_finish) struct arena arena = {0};
    arena_init(&arena, 0);
    enum status status =
        broker_group_offsets(joined_home(joined), group, &arena, &offsets, &count, error);
    for (uint32_t c = 1; c < joined->cluster_count && status == STATUS_OK; c++) {
        struct remote_reader *reader = NULL;
        TRY(remote_reader_open(joined, c, &(struct consumer_options){0}, &reader, error));
        status = assign_noted(joined, c, reader, offsets, count, error);
        if (status == STATUS_OK) {
            status = await_checks(joined->clock, reader, error);
        }
        remote_reader_close(reader);
    }
    return status;
}
